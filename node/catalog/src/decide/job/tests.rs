use bytes::Bytes;
use stator_model::transfer::{
    Compression, CsvOptions, ExportFormat, ExportView, InputFormat, Listed, Place,
};
use stator_model::{Archiving, RecoveryDays, Timestamp};

use super::super::testing::{formed, new_table};
use super::*;
use crate::record::table;
use crate::{ArchiveCommand, Command};

const START: u64 = 100 * DAY_MILLIS;
const HOUR: u64 = 3_600_000;

/// A catalog in which `table 1` has had point-in-time recovery for two days, and the time.
struct Rig(Catalog, u64);

impl Rig {
    fn new() -> Self {
        let mut rig = Self(formed(FeatureLevel::ARCHIVE), START - 3 * DAY_MILLIS);
        rig.run(&Command::CreateTable(Box::new(new_table(1, 1)))).unwrap();
        let mut table = TableDescription::clone(rig.0.table_by_name("table 1").unwrap());
        let recovery_enabled = Some(UnixMillis(START - 2 * DAY_MILLIS));
        table.archiving = Some(Archiving { since: table.version, recovery_enabled });
        table.settings.recovery = RecoveryDays::new(35);
        rig.0.apply(&Change::PutTable(Arc::new(table)));
        Self(rig.0, START)
    }

    /// Decides and applies. What is written is read back as the same.
    fn run(&mut self, command: &Command) -> Result<Outcome, Refusal> {
        let Decision { changes, outcome } = self.0.decide(command, UnixMillis(self.1))?;
        for change in changes {
            let (key, value) = change.encode(FeatureLevel::ARCHIVE);
            assert_eq!(Change::decode(&key, value.as_deref()).as_ref(), Ok(&change));
            self.0.apply(&change);
        }
        Ok(outcome)
    }

    fn job(&mut self, command: JobCommand) -> Result<Arc<Job>, Refusal> {
        let Outcome::Job(job) = self.run(&Command::Job(command))? else { panic!("no job") };
        Ok(job)
    }

    fn export(&mut self, token: Option<&str>, extent: Extent) -> Result<Arc<Job>, Refusal> {
        let export = Export {
            filter: None,
            kms_key: None,
            format: ExportFormat::Ion,
            extent,
            is_typed: true,
            is_timed: false,
        };
        let (table, shortest) = ("table 1".to_owned(), Duration::from_secs(900));
        self.job(JobCommand::Export { new: new(token), table, export, shortest })
    }

    fn import(&mut self, token: Option<&str>, table: u8) -> Result<Arc<Job>, Refusal> {
        let csv = CsvOptions { delimiter: Some(b';'), header: Some(vec!["pk".to_owned()]) };
        let import = Import { format: InputFormat::Csv(csv), compression: Compression::Zstd };
        self.job(JobCommand::Import { new: new(token), table: new_table(table, 1).into(), import })
    }

    fn end(&mut self, job: &Job, ending: Ending) -> Ending {
        let ended = self.job(JobCommand::End(job.id, parts(1), ending)).unwrap();
        ended.end.clone().unwrap().1
    }
}

fn new(token: Option<&str>) -> NewJob {
    let place = Place { bucket: "b".to_owned(), owner: None, prefix: Some("p".to_owned()) };
    NewJob { token: token.map(str::to_owned), requester: None, place, tag: 5 }
}

fn parts(parts: u32) -> Progress {
    Progress { parts, items: 7, ..Progress::default() }
}

fn period(from: u64, to: u64) -> Extent {
    Extent::Incremental { from: UnixMillis(from), to: UnixMillis(to), view: ExportView::NewImage }
}

#[test]
fn an_export_lies_in_the_window_and_its_period_is_15_minutes_to_a_day() {
    let (created, enabled) = (START - 3 * DAY_MILLIS, START - 2 * DAY_MILLIS);
    for (extent, refusal) in [
        (Extent::Full(UnixMillis(enabled)), None),
        (Extent::Full(UnixMillis(enabled - 1000)), Some(JobRefusal::OutsideWindow)),
        (Extent::Full(UnixMillis(START + 3000)), Some(JobRefusal::OutsideWindow)),
        (period(START - 900_000, START), None),
        (period(START - 899_000, START), Some(JobRefusal::ShortPeriod)),
        (period(START, START - HOUR), Some(JobRefusal::ShortPeriod)),
        (period(START - DAY_MILLIS, START), None),
        (period(START - DAY_MILLIS - 1000, START), Some(JobRefusal::LongPeriod)),
        (period(created, created + HOUR), Some(JobRefusal::OutsideWindow)),
        (
            period(created - 1000, created + HOUR),
            Some(JobRefusal::BeforeCreation(UnixMillis(created))),
        ),
    ] {
        assert_eq!(Rig::new().export(None, extent).err(), refusal.map(Into::into), "{extent:?}");
    }
}

#[test]
fn a_token_names_its_job_until_8_hours_after_its_end() {
    let mut rig = Rig::new();
    let first = rig.export(Some("t"), Extent::Full(UnixMillis(START))).unwrap();
    rig.1 += 9 * HOUR;
    let later = Extent::Full(UnixMillis(rig.1));
    assert_eq!(rig.export(Some("t"), later), Ok(Arc::clone(&first)));
    assert_eq!(rig.export(Some("t"), period(START, rig.1)), Err(JobRefusal::Conflict.into()));
    let import = rig.import(Some("t"), 2).unwrap();
    assert_eq!(rig.import(Some("t"), 2), Ok(import));
    assert_eq!(rig.import(Some("t"), 3), Err(JobRefusal::Conflict.into()));
    rig.end(&first, Ending::Completed);
    rig.1 += 8 * HOUR - 1;
    assert_eq!(rig.export(Some("t"), later).unwrap().id, first.id);
    rig.1 += 1;
    assert_ne!(rig.export(Some("t"), later).unwrap().id, first.id);
}

#[test]
fn a_part_counts_once_and_none_after_the_end() {
    let mut rig = Rig::new();
    let id = rig.export(None, Extent::Full(UnixMillis(START))).unwrap().id;
    let advance = |rig: &mut Rig, part| rig.job(JobCommand::Advance(id, parts(part))).is_ok();
    assert_eq!([2, 1, 1, 2].map(|part| advance(&mut rig, part)), [false, true, false, true]);
    assert!(rig.job(JobCommand::End(id, parts(2), Ending::Completed)).is_err());
    assert!(rig.job(JobCommand::End(id, parts(3), Ending::Completed)).is_ok());
    assert!(!advance(&mut rig, 4));
}

#[test]
fn an_import_leaves_its_table_only_if_it_has_read_all_files() {
    let mut rig = Rig::new();
    for (number, ending, status) in [
        (2, Ending::Completed, TableStatus::Creating),
        (3, Ending::failed(Ending::BAD_ROWS, "some"), TableStatus::Creating),
        (4, Ending::failed("S3NoSuchBucket", "none"), TableStatus::Deleting),
    ] {
        let job = rig.import(None, number).unwrap();
        assert_eq!(rig.0.table(&job.table.id).unwrap().loading, Some(Loading::Import));
        assert_eq!(rig.end(&job, ending.clone()), ending);
        let table = rig.0.table(&job.table.id).unwrap();
        assert_eq!((table.status, &table.loading), (status, &None));
    }
    let job = rig.import(None, 5).unwrap();
    rig.run(&Command::Archive(ArchiveCommand::CancelLoad("table 5".to_owned()))).unwrap();
    assert_eq!(rig.end(&job, Ending::Completed), Ending::Cancelled);
}

#[test]
fn exports_under_way_are_limited_and_records_go_90_days_after_their_end() {
    let mut rig = Rig::new();
    let now = Extent::Full(UnixMillis(START));
    let jobs: Vec<_> = (0..EXPORTS).map(|_| rig.export(None, now).unwrap()).collect();
    assert_eq!(rig.export(None, now), Err(JobRefusal::TooManyExports.into()));
    rig.end(&jobs[0], Ending::Completed);
    for (later, left) in [(90 * DAY_MILLIS - 1, EXPORTS), (1, EXPORTS - 1)] {
        rig.1 += later;
        rig.run(&Command::Job(JobCommand::Expire)).unwrap();
        assert_eq!(rig.0.jobs().count(), left);
    }
}

#[test]
fn a_job_is_these_bytes_for_ever() {
    let mut rig = Rig::new();
    let export = rig.export(Some("t"), period(START - HOUR, START)).unwrap();
    let (cursor, files) = (Bytes::from_static(b"c"), vec![Listed { items: 6, md5: [b'm'; 16] }]);
    let period = Some((Timestamp::from_bits(7), Timestamp::from_bits(8)));
    let progress =
        Progress { parts: 1, items: 2, bytes: 3, errors: 4, cursor, rows: 5, period, files };
    let export = rig.job(JobCommand::Advance(export.id, progress)).unwrap();
    let import = rig.import(None, 2).unwrap();
    let import = rig.job(JobCommand::End(import.id, parts(1), Ending::failed("c", "m"))).unwrap();
    let records: [(Arc<Job>, &[u8], &[u8]); 2] = [
        (export, b"\x0800008640000000-00000005", b"\x01\x0a\x01t\x12\x01b\x22\x01p\
              \x2a\x12\x08\x02\x10\x02\x18\x80\x83\x94\x96\x20\x20\x80\xe0\xef\x97\x20\x28\x01\
              \x3a\x35\x08\x01\x10\x02\x18\x03\x20\x04\x2a\x01c\x30\x05\x3a\x14\x08\x06\x12\x10mmmmmmmmmmmmmmmm\
              \x42\x10\x07\0\0\0\0\0\0\0\x08\0\0\0\0\0\0\0\
              \x4a\x10\x01\x01\x01\x01\x01\x01\x01\x01\x01\x01\x01\x01\x01\x01\x01\x01\x52"),
        (import, b"\x0800008640000000-00000006", b"\x01\x12\x01b\x22\x01p\x32\x0b\x08\x03\x10\x03\x1a\x01;\x22\x02pk\x3a\x04\x08\x01\x10\x07\
              \x42\x0e\x08\x80\xe0\xef\x97\x20\x10\x03\x1a\x01c\x22\x01m\
              \x4a\x10\x02\x02\x02\x02\x02\x02\x02\x02\x02\x02\x02\x02\x02\x02\x02\x02\x52"),
    ];
    for (job, key, start) in records {
        let table = table::encode(&job.table, FeatureLevel::ARCHIVE);
        let (found, value) = Change::PutJob(job).encode(FeatureLevel::ARCHIVE);
        assert_eq!(found, key);
        let length = u8::try_from(table.len()).unwrap();
        assert_eq!(value.unwrap(), [start, &[length], &table].concat());
    }
}

#[test]
fn the_bytes_of_a_requester_are_golden() {
    use crate::record::job::{decode, encode};

    let without = Rig::new().import(None, 2).unwrap();
    let job = Job { requester: Some("{}".to_owned()), ..Job::clone(&without) };
    let golden = [&encode(&without)[..], b"\x5a\x02{}"].concat();
    assert_eq!(encode(&job), golden);
    assert_eq!(decode(job.id, &golden), Ok(job));
}
