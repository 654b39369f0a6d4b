//! Reads the stream of a table into its spool.

mod lineage;
mod requests;

use std::collections::HashMap;
use std::path::{Path, PathBuf};
use std::time::Duration;

use futures_util::{StreamExt, TryStreamExt, stream};
use serde::{Deserialize, Serialize};
use tokio::task::block_in_place;

use self::lineage::{HOUR, Lineage};
use self::requests::Stream;
use crate::error::{Error, Result};
use crate::spool::{Spool, Writer};
use crate::state::{load, save};
use crate::status::{Mark, Phase, Progress, TableStatus};
use crate::table::Table;
use crate::{Millis, now};

/// A write is in the stream this long after it was acknowledged.
pub(crate) const DELAY: Millis = 1000;
/// Records last 24 hours. TRIM_HORIZON skips older ones without an error, so the age of the position is checked too.
const RETENTION: Millis = 23 * HOUR;
const SHARDS_AT_ONCE: usize = 16;
/// After pages with less than this the reader pauses: the stream has other readers, and AWS charges for each request.
const BUSY_PAGE_BYTES: u64 = 64 << 10;
const PAUSE: Duration = Duration::from_millis(400);
/// How often the position is saved while there are no records.
const IDLE_SAVE: Millis = 60_000;
/// Lists in a row that may lack the parent of a shard.
const INCOMPLETE_LISTS: u32 = 10;
const FILE: &str = "stream.json";

#[derive(Serialize, Deserialize)]
struct Position {
    arn: String,
    lineage: Lineage,
    spooled: Mark,
}

/// Where a reader begins.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Start {
    /// Not later than now, since a copy follows.
    BeforeCopy,
    FirstRecord,
}

/// Saves the position from which the stream will be read.
pub(crate) async fn begin(table: &Table, folder: &Path, start: Start) -> Result {
    let arn = table.stream_arn().ok_or(Error::NoStream)?.to_owned();
    let (stream, as_of) = (Stream { side: table.side.clone(), arn }, now());
    let listed = stream.list().await?;
    let mut lineage = Lineage::from_start(&listed, as_of);
    if start == Start::BeforeCopy {
        lineage.skip_closed(&listed);
    }
    save(
        &folder.join(FILE),
        &Position { arn: stream.arn, lineage, spooled: Mark { offset: 0, as_of } },
    )
}

pub(crate) struct Reader {
    stream: Stream,
    path: PathBuf,
    position: Position,
    spool: Writer,
    iterators: HashMap<String, String>,
    saved_at: Millis,
}

impl Reader {
    pub(crate) fn open(table: &Table, folder: &Path) -> Result<Self> {
        let path = folder.join(FILE);
        let position: Position = load(&path)?.ok_or_else(|| Error::Damaged(path.clone()))?;
        if table.stream_arn() != Some(&position.arn) {
            return Err(Error::StreamReplaced);
        }
        let spool = Spool::of(folder).writer(position.spooled.offset)?;
        let stream = Stream { side: table.side.clone(), arn: position.arn.clone() };
        Ok(Self { stream, path, position, spool, iterators: HashMap::new(), saved_at: 0 })
    }

    pub(crate) const fn spooled(&self) -> Mark {
        self.position.spooled
    }

    /// Ends only with an error. `limit` is for the spools of all tables together.
    pub(crate) async fn run(mut self, progress: &Progress, limit: u64) -> Result {
        let (mut next_list, mut incomplete_lists) = (0, 0);
        loop {
            wait_for_room(progress, limit).await?;
            let began = now();
            if began >= next_list {
                match self.position.lineage.update(&self.stream.list().await?, began) {
                    Ok(()) => incomplete_lists = 0,
                    Err(_) if incomplete_lists < INCOMPLETE_LISTS => incomplete_lists += 1,
                    Err(parent) => return Err(Error::Trimmed(format!("{parent} is gone"))),
                }
                next_list = began + (2 * now().saturating_sub(began)).max(750);
            }
            if !self.read_shards(progress).await? {
                tokio::time::sleep(PAUSE).await;
            }
        }
    }

    /// Spools a page of each shard that may be read. True if there is probably more.
    async fn read_shards(&mut self, progress: &Progress) -> Result<bool> {
        let Self { stream, position, spool, iterators, .. } = self;
        let mut reads = Vec::new();
        for (id, shard) in position.lineage.readable() {
            reads.push(stream.read(id.clone(), shard, iterators.remove(&id)));
        }
        let mut pages = stream::iter(reads).buffer_unordered(SHARDS_AT_ONCE);
        let (before, mut client_writes) = (position.spooled, 0);
        let (mut has_changes, mut has_ended) = (false, false);
        while let Some(page) = pages.try_next().await? {
            page.changes.iter().try_for_each(|change| spool.append(change))?;
            has_changes |= !page.changes.is_empty();
            has_ended |= page.shard.has_ended;
            client_writes += page.client_writes;
            iterators.extend(page.iterator.map(|iterator| (page.id.clone(), iterator)));
            position.lineage.shards.insert(page.id, page.shard);
        }
        // After the reads, since the machine may have been suspended during them.
        if before.as_of + RETENTION < now() {
            return Err(Error::Trimmed("it was not read for 23 hours".to_owned()));
        }
        position.spooled.as_of = before.as_of.max(position.lineage.as_of());
        if has_changes || self.saved_at + IDLE_SAVE < now() {
            position.spooled.offset = block_in_place(|| spool.sync())?;
            save(&self.path, position)?;
            self.saved_at = now();
        }
        progress.update(|table| {
            table.spooled = position.spooled;
            table.client_writes += client_writes;
        });
        Ok(has_ended || position.spooled.offset - before.offset >= BUSY_PAGE_BYTES)
    }
}

/// Only the spools of tables that are copied already get shorter.
async fn wait_for_room(progress: &Progress, limit: u64) -> Result {
    let of_copy = |it: &TableStatus| if it.phase == Phase::Copying { it.spool_bytes() } else { 0 };
    let held = progress.status.borrow().sum(of_copy);
    if held > limit {
        return Err(Error::SpoolFull(held));
    }
    crate::status::until(&progress.status, |all| all.sum(TableStatus::spool_bytes) <= limit).await;
    Ok(())
}
