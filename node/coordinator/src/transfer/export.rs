//! An export: the records of the archive in the order of their locations, cut into files. The first part fixes its
//! timestamps, once the archive has them. After that each file is a part.
//!
//! IMPORTANT: a file depends only on where the one before it ended. So a node that no longer leads writes the same bytes as its
//! successor, and the manifest is right whichever of them wrote last.

use std::time::Duration;

use bytes::Bytes;
use stator_archive::{Archive, Bucket, Change, Error, NetChanges, Walk};
use stator_model::binary::BinaryItem;
use stator_model::transfer::{Ending, Export, ExportView, Extent, Job, Progress};
use stator_model::{
    ArchivedTable, DEFAULT_STORE, ItemView, KeyRange, KeySchema, Location, Timestamp, Until,
    is_same_item, planted, to_item,
};
use stator_operation::transfer::{ExportFilter, job_arn};
use stator_transfer::{DataFile, Layout, NetChange, Summary};

use super::rights::Rights;
use super::{Noting, Stop, place};
use crate::{Environment, archive};

/// How often the size of a file is doubled: up to 256 MiB.
const DOUBLINGS: usize = 8;
/// The length at which any file ends. It is put in one piece.
const FILE_BYTES: usize = 24 << 20;

pub(super) async fn run(
    here: &impl Environment,
    job: &Job,
    export: &Export,
    noted: &mut Noting,
) -> Result<(), Stop> {
    let opened = place::open(here, &job.place).await?.with_key(here, export.kms_key.as_deref())?;
    // The table may have been replaced between the check of the request and the decision.
    let filter = ExportFilter::new(export.filter.as_deref(), &job.table).map_err(|error| {
        Stop::Ended(Ending::failed("ValidationError", error.message().unwrap_or_default()))
    })?;
    let (id, bucket) = (job.id.to_string(), &*opened.bucket);
    let Export { format, extent, .. } = *export;
    let layout = Layout { prefix: job.place.prefix.as_deref(), id: &id, format, extent };
    if opened.is_archive(&layout.started()) {
        return Err(place::denied("S3Prefix lies in the archive of a cluster".to_owned()));
    }
    if let Some(rights) = Rights::of(here, job)? {
        rights.check_export(&layout.sample_keys())?;
    }
    let store = archive::store(here, DEFAULT_STORE)?;
    let period = match noted.progress.period {
        Some(period) => period,
        None => {
            let (from, to) = export.extent.span();
            for second in [from, to].into_iter().filter(|_| export.is_timed || from != to) {
                archive::check_clear(&archive::own_unclear(here), Some(second)).map_err(|why| {
                    Stop::Ended(Ending::failed("InvalidExportTime", why.to_string()))
                })?;
            }
            bucket.put(&layout.started(), Bytes::new()).await.map_err(place::at_first)?;
            let period = archive::period(here, &store.archive, &job.table, export).await;
            let period = period.map_err(|problem| problem.map_or(Stop::Later, Stop::Problem))?;
            noted.part(here, Progress { period: Some(period), ..Progress::default() }).await?;
            period
        }
    };
    let left =
        filter.range.intersect(&KeyRange { start: noted.progress.cursor.clone(), end: None });
    let mut source = Source::open(&store.archive, job, (extent, period), left).await?;
    let mut part = Part::new(job, export, noted.progress.clone());
    while let Some(records) = source.next().await? {
        for record in records {
            part.add(record, &filter);
            if part.is_full(here.settings().transfer.first_file_bytes) {
                noted.part(here, part.store(bucket, &layout).await?).await?;
                part = Part::new(job, export, noted.progress.clone());
            }
        }
        // Other jobs share the thread.
        here.sleep(Duration::ZERO).await;
    }
    // An export without records has one empty file, as in the service.
    let progress = match part.file.text_bytes() > 0 || part.progress.files.is_empty() {
        true => part.store(bucket, &layout).await?,
        false => part.progress,
    };
    let summary = Summary {
        export_arn: &job_arn(job, here.service()),
        table_arn: &here.service().table_arn(&job.table.name),
        table_id: &job.table.id.to_string(),
        bucket: &job.place.bucket,
        kms_key: export.kms_key.as_deref(),
        started: job.id.started,
        ended: here.wall(),
        items: progress.items,
        bytes: progress.bytes,
    };
    for (key, bytes) in layout.manifests(&summary, &progress.files) {
        bucket.put(&key, bytes).await?;
    }
    noted.end(here, progress, Ending::Completed).await
}

impl From<Error> for Stop {
    fn from(error: Error) -> Self {
        match error {
            Error::Unrestorable { .. } => {
                Self::Ended(Ending::failed("InvalidExportTime", error.to_string()))
            }
            // The next plan does without an object that is damaged or missing.
            Error::Missing(_)
            | Error::Damaged { .. }
            | Error::Store(_)
            | Error::Newer { .. }
            | Error::NoKey(_)
            | Error::PastState(_)
            | Error::Foreign(_)
            | Error::Scratch(_) => Self::Problem(error.to_string()),
        }
    }
}

enum Source<'a> {
    Nothing,
    Items(Box<Walk<'a>>),
    Changes(NetChanges),
}

enum Record {
    Item(Location, BinaryItem),
    Change(Change),
}

impl<'a> Source<'a> {
    /// The records of a range.
    async fn open(
        archive: &'a Archive,
        job: &Job,
        (extent, period): (Extent, (Timestamp, Timestamp)),
        range: KeyRange,
    ) -> Result<Self, Error> {
        let table = ArchivedTable::of(archive.cluster(), &job.table);

        Ok(match extent {
            _ if range.is_empty() => Self::Nothing,
            Extent::Full(_) => Self::Items(
                archive.walk(archive.plan(&table, &range, Until::At(period.1)).await?).into(),
            ),
            Extent::Incremental { .. } => {
                Self::Changes(archive.net_changes(&table, &range, period).await?)
            }
        })
    }

    async fn next(&mut self) -> Result<Option<Vec<Record>>, Error> {
        Ok(match self {
            Self::Nothing => None,
            Self::Items(walk) => {
                let record = |(location, item)| Record::Item(location, item);
                walk.next().await?.map(|items| items.into_iter().map(record).collect())
            }
            Self::Changes(changes) => changes
                .next_some()?
                .map(|changes| changes.into_iter().map(Record::Change).collect()),
        })
    }
}

/// A file while it is written.
struct Part {
    file: DataFile,
    /// That of the job, with the records of this file.
    progress: Progress,
    keys: KeySchema,
    has_old_images: bool,
}

impl Part {
    fn new(job: &Job, export: &Export, progress: Progress) -> Self {
        Self {
            file: DataFile::new(export.format),
            progress,
            keys: job.table.key_schema.clone(),
            has_old_images: matches!(
                export.extent,
                Extent::Incremental { view: ExportView::NewAndOldImages, .. }
            ),
        }
    }

    fn is_full(&self, first_bytes: usize) -> bool {
        self.file.text_bytes() >= first_bytes << self.progress.files.len().min(DOUBLINGS)
            || self.file.packed_bytes() >= FILE_BYTES
    }

    fn add(&mut self, record: Record, filter: &ExportFilter) {
        let location = match record {
            Record::Item(location, item) => {
                if filter.passes(&item) {
                    let item = filter.project(&item);
                    self.file.item(&item);
                    self.count([Some(&item), None]);
                }
                location
            }
            Record::Change(change) => {
                self.add_change(&change, filter);
                change.location
            }
        };
        self.progress.cursor = location.successor();
        if planted!(ExportRepeatsItem) {
            self.progress.cursor = Bytes::copy_from_slice(location.as_bytes());
        }
    }

    /// An item that is as it was has no net change, and no record. The filter judges the new image, or the old one of a delete.
    fn add_change(&mut self, Change { at, old, new, .. }: &Change, filter: &ExportFilter) {
        let Some(any) = new.as_ref().or(old.as_ref()).filter(|it| filter.passes(it)) else {
            return;
        };
        if old.as_ref().zip(new.as_ref()).is_some_and(|(old, new)| is_same_item(old, new)) {
            return;
        }
        let [old, new] = [old, new].map(|image| image.as_ref().map(|it| filter.project(it)));
        let images = [old.as_ref().filter(|_| self.has_old_images), new.as_ref()];
        let [old, new] = images.map(|image| image.map(|it| it as &dyn ItemView));
        let keys = &self.keys.key_attributes(&to_item(any));
        self.file.change(NetChange { written: at.millis(), keys, old, new });
        self.count(images);
    }

    fn count(&mut self, images: [Option<&BinaryItem>; 2]) {
        self.progress.items += 1;
        self.progress.bytes +=
            images.iter().flatten().map(|it| u64::from(it.size().0)).sum::<u64>();
    }

    /// Puts the file, and returns the progress with it.
    async fn store(self, bucket: &dyn Bucket, layout: &Layout<'_>) -> Result<Progress, Stop> {
        let Self { file, mut progress, .. } = self;
        let (bytes, listed) = file.finish();
        bucket.put(&layout.data(progress.files.len()), bytes).await?;
        progress.files.push(listed);
        Ok(progress)
    }
}
