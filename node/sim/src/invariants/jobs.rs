//! Exports and imports that are COMPLETED, however often they were interrupted.
//!
//! The files of an export have each item that the archive has at its instant, once. An imported table has the last row of each key.

use std::collections::{BTreeMap, BTreeSet};

use futures_util::FutureExt as _;
use serde_json::json;
use stator_archive::{Archive, Bucket};
use stator_catalog::Catalog;
use stator_model::binary::BinaryItem;
use stator_model::transfer::{Compression, Ending, InputFormat, Job, JobId, Task};
use stator_model::{ArchivedTable, KeyRange, Location, TableDescription, Until, is_same_item};
use stator_operation::read::{Order, PartContent, Place, Room, Source, Walk};
use stator_operation::transfer::checked_item;
use stator_transfer::{Reader, Step};

use super::agreement::Site;
use crate::violation::{Verdict, Violation};

/// Where the files of all imports are.
pub const IMPORTED: &str = "imports/";
/// Where those of exports go.
pub const EXPORTED: &str = "exports";

type Items = Vec<(Location, BinaryItem)>;

/// The objects that are imported. Each repeats two keys of the one before.
pub fn objects() -> impl Iterator<Item = (String, String)> {
    let row = |object, key: u32| {
        let item = json!({"pk": {"S": key.to_string()}, "object": {"N": format!("{object}")}});
        json!({"Item": item}).to_string() + "\n"
    };
    (0..2).map(move |object| {
        let rows = (5 * object..5 * object + 7).map(|key| row(object, key));
        (format!("{IMPORTED}{object}.json"), rows.collect())
    })
}

/// The exports that were checked.
#[derive(Default)]
pub struct Watch {
    seen: BTreeSet<JobId>,
    /// How many could be compared with the archive.
    pub exports: u64,
}

impl Watch {
    /// Checks the exports that are new in a catalog, before retention takes their instant.
    ///
    /// # Errors
    /// If the files of one have other items than the archive.
    pub fn look(
        &mut self,
        catalog: &Catalog,
        bucket: &dyn Bucket,
        archive: impl Fn() -> Archive,
    ) -> Verdict {
        for job in completed(catalog).filter(|job| matches!(job.task, Task::Export(_))) {
            if self.seen.insert(job.id)
                && let Some(wanted) = archived(&archive(), job)
            {
                same(job, &exported(bucket, job), &wanted)?;
                self.exports += 1;
            }
        }
        Ok(())
    }
}

/// Checks all imports of a cluster at rest. Returns how many there are.
///
/// # Errors
/// If a table has other items than its files.
pub fn imports_hold(sites: &[Site<'_>]) -> Result<u64, Violation> {
    let Some((_, view, _)) = sites.first() else { return Ok(0) };
    let mut count = 0;
    for job in completed(&view.catalog).filter(|job| matches!(job.task, Task::Import(_))) {
        let rows =
            objects().flat_map(|(_, text)| read(&job.table, Compression::None, text.as_bytes()));
        let wanted: Items = rows.collect::<BTreeMap<_, _>>().into_iter().collect();
        same(job, &stored(sites, &job.table), &wanted)?;
        count += 1;
    }
    Ok(count)
}

fn completed(catalog: &Catalog) -> impl Iterator<Item = &Job> {
    catalog.jobs().map(|job| &**job).filter(|job| matches!(job.end, Some((_, Ending::Completed))))
}

fn same(job: &Job, found: &Items, wanted: &Items) -> Verdict {
    let is_same = |(one, other): (&(Location, BinaryItem), &(Location, BinaryItem))| {
        one.0 == other.0 && is_same_item(&one.1, &other.1)
    };
    if found.len() == wanted.len() && found.iter().zip(wanted).all(is_same) {
        return Ok(());
    }
    let (id, counts) = (job.id, (found.len(), wanted.len()));
    Err(Violation::new("jobs", format!("{id} has other items than its source: {counts:?}")))
}

/// `None` if the archive no longer has that instant.
fn archived(archive: &Archive, job: &Job) -> Option<Items> {
    let (table, (_, at)) = (ArchivedTable::of(archive.cluster(), &job.table), job.progress.period?);
    let plan = archive.plan(&table, &KeyRange::ALL, Until::At(at)).now_or_never()?.ok()?;
    let (mut walk, mut all) = (archive.walk(plan), Vec::new());
    while let Some(items) = walk.next().now_or_never()?.ok()? {
        all.extend(items);
    }
    Some(all)
}

fn exported(bucket: &dyn Bucket, job: &Job) -> Items {
    let folder = format!("{EXPORTED}/AWSDynamoDB/{}/data", job.id);
    let files = bucket.list(&folder).now_or_never().and_then(Result::ok).unwrap_or_default();
    let bytes =
        files.iter().filter_map(|it| bucket.get(&it.name, 0..it.bytes).now_or_never()?.ok());
    let mut items: Items = bytes.flat_map(|it| read(&job.table, Compression::Gzip, &it)).collect();
    items.sort_by(|one, other| one.0.cmp(&other.0));
    items
}

fn read(table: &TableDescription, compression: Compression, bytes: &[u8]) -> Items {
    let keys: Vec<_> = table.key_schema.attributes().cloned().collect();
    let mut reader = Reader::new(&InputFormat::DynamoDbJson, compression, &keys, keys.len());
    // An item may have a key of an index with another type, if it is older than the index.
    let (table, mut items) =
        (TableDescription { global_indexes: Vec::new(), ..table.clone() }, Vec::new());
    reader.feed(bytes);
    loop {
        match reader.step() {
            Step::Row(row) => {
                items.extend(row.item.ok().and_then(|it| checked_item(&table, &it).ok()))
            }
            Step::Busy => {}
            Step::Hungry => reader.end(),
            Step::End => return items,
        }
    }
}

/// The items that the leaders of a table have.
fn stored(sites: &[Site<'_>], table: &TableDescription) -> Items {
    let mut items = Items::new();
    for (_, view, engine) in sites {
        for (handle, _) in view.led().filter(|(_, of)| of.id == table.id) {
            let (range, room) = (handle.range(), Room::new(usize::MAX, usize::MAX));
            let walk = Walk { source: Source::Items, range, order: Order::Ascending, room };
            if let Ok(PartContent::Rows(found)) =
                stator_replica::read(*engine, handle, &Place::Range(walk))
            {
                let item =
                    |row: &stator_operation::read::Row| stator_model::to_item(row.item.as_ref());
                items.extend(
                    found.rows.iter().filter_map(|row| checked_item(table, &item(row)).ok()),
                );
            }
        }
    }
    items.sort_by(|one, other| one.0.cmp(&other.0));
    items
}
