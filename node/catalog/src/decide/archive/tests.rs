use stator_model::{
    ArchivedTable, ClusterId, Loading, PartitionId, Restore, TableId, Timestamp, Until,
};

use super::super::testing::{NOW, formed, new_table};
use super::*;
use crate::{Command, NewTable, decode_backup, encode_backup};

const TABLE: &str = "table 1";
const DONE: BackupState = BackupState::Available(Until::At(Timestamp::from_bits(7)));

/// A catalog with one ACTIVE table, and the records that it has written.
struct Rig(Catalog, std::collections::BTreeMap<bytes::Bytes, bytes::Bytes>);

impl Rig {
    fn new() -> Self {
        let catalog = formed(FeatureLevel::ARCHIVE);
        let meta =
            Change::PutMeta(Arc::clone(catalog.meta().unwrap())).encode(FeatureLevel::ARCHIVE);
        let mut rig = Self(catalog, [(meta.0, meta.1.unwrap())].into());
        rig.run(Command::CreateTable(Box::new(new_table(1, 1)))).unwrap();
        rig.settle(TABLE);
        rig
    }

    /// Decides and applies. What is written is read back as the same catalog.
    fn run(&mut self, command: Command) -> Result<Outcome, Refusal> {
        let Decision { changes, outcome } = self.0.decide(&command, NOW)?;
        for change in changes {
            self.0.apply(&change);
            match change.encode(FeatureLevel::ARCHIVE) {
                (key, Some(value)) => self.1.insert(key, value),
                (key, None) => self.1.remove(&key),
            };
        }
        assert_eq!(Catalog::load(&self.1).as_ref(), Ok(&self.0));
        Ok(outcome)
    }

    fn archive(&mut self, command: ArchiveCommand) -> Result<Outcome, Refusal> {
        self.run(Command::Archive(command))
    }

    /// All partitions report all that they can.
    fn settle(&mut self, name: &str) {
        let version = self.table(name).version;
        for partition in self.partitions(name) {
            let _ = self.run(Command::PartitionReady { partition });
            let _ = self.run(Command::PartitionConfigured { partition, version });
        }
    }

    fn table(&self, name: &str) -> Arc<TableDescription> {
        Arc::clone(self.0.table_by_name(name).unwrap())
    }

    fn partitions(&self, name: &str) -> Vec<PartitionId> {
        self.0.partitions_of(self.table(name).id).iter().map(|it| it.id).collect()
    }

    fn set_recovery(&mut self, days: u64) {
        let days = RecoveryDays::new(days);
        self.archive(ArchiveCommand::SetRecovery { table: TABLE.to_owned(), days }).unwrap();
    }

    fn back_up(&mut self, kind: BackupKind) -> BackupId {
        let (table, name, store) = (TABLE.to_owned(), "b".to_owned(), DEFAULT_STORE.to_owned());
        let size = TableSize { partitions: 1, items: 2, bytes: 3 };
        let new = NewBackup { table, name, kind, store, expires: None, size, tag: 5 };
        let Ok(Outcome::Backup(backup)) = self.archive(ArchiveCommand::CreateBackup(new)) else {
            panic!("no backup");
        };
        backup.id
    }

    fn advance(&mut self, id: BackupId, state: BackupState) {
        self.archive(ArchiveCommand::AdvanceBackup { id, state, size: None }).unwrap();
    }

    fn restore(&mut self, number: u8, backup: BackupId) -> Result<Outcome, Refusal> {
        let (name, id) = (TABLE.to_owned(), TableId::from_bytes([1; 16]));
        let restore = Restore {
            store: DEFAULT_STORE.to_owned(),
            source: ArchivedTable { cluster: ClusterId([7; 16]), name, id },
            until: Until::End,
            moment: NOW,
            backup: Some(backup),
            items: 2,
            left: Vec::new(),
            paused_expiry: None,
            problem: None,
        };
        let loading = Some(Loading::Restore(Box::new(restore)));
        self.run(Command::CreateTable(Box::new(NewTable { loading, ..new_table(number, 2) })))
    }
}

#[test]
fn a_table_is_archived_as_long_as_recovery_or_a_backup_needs_it() {
    let mut rig = Rig::new();
    let plain = rig.table(TABLE).version;
    let (first, second) = (rig.back_up(BackupKind::User), rig.back_up(BackupKind::User));
    let archiving = Archiving { since: plain.next(), recovery_enabled: None };
    assert_eq!(
        (rig.table(TABLE).archiving, rig.table(TABLE).version),
        (Some(archiving), plain.next())
    );
    rig.advance(first, DONE);
    rig.set_recovery(3);
    rig.archive(ArchiveCommand::DeleteBackup(second)).unwrap();
    let with_recovery = Archiving { recovery_enabled: Some(NOW), ..archiving };
    assert_eq!(rig.table(TABLE).archiving, Some(with_recovery), "it goes on without a gap");
    rig.set_recovery(0);
    assert_eq!((rig.table(TABLE).archiving, rig.table(TABLE).version), (None, plain.next().next()));
    assert_eq!(rig.table(TABLE).status, TableStatus::Active);
}

#[test]
fn a_backup_never_goes_a_step_back_and_an_object_has_one() {
    let mut rig = Rig::new();
    let kind = || BackupKind::Object("shop/nightly".to_owned());
    let id = rig.back_up(kind());
    assert_eq!(rig.back_up(kind()), id);
    let fixed = |bits| BackupState::Fixed(Timestamp::from_bits(bits));
    let failed = BackupState::Failed("late".to_owned());
    for (asked, is) in [(fixed(1), fixed(1)), (fixed(2), fixed(1)), (DONE, DONE), (failed, DONE)] {
        rig.advance(id, asked);
        assert_eq!(rig.0.backup(id).unwrap().state, is);
    }
}

#[test]
fn a_deleted_table_keeps_its_partitions_until_its_last_backup_is_made() {
    let mut rig = Rig::new();
    rig.set_recovery(35);
    for _ in 0..2 {
        rig.run(Command::DeleteTable { name: TABLE.to_owned() }).unwrap();
    }
    let backups: Vec<_> = rig.0.backups().cloned().collect();
    let [backup] = backups.as_slice() else { panic!("{backups:?}") };
    assert_eq!((backup.name.as_str(), backup.id.tag), ("table 1$DeletedTableBackup", 0));
    let destroyed = Command::PartitionDestroyed { partition: rig.partitions(TABLE)[0] };
    assert!(!rig.table(TABLE).is_doomed() && rig.run(destroyed.clone()).is_err());
    rig.advance(backup.id, DONE);
    rig.run(destroyed).unwrap();
    let (id, expires) = (backup.id, UnixMillis(NOW.0 + 35 * DAY_MILLIS));
    let refused = ArchiveRefusal::SystemBackup { id, expires };
    assert_eq!(rig.archive(ArchiveCommand::DeleteBackup(id)), Err(refused.into()));
    assert!(rig.0.decide(&Command::Archive(ArchiveCommand::DeleteBackup(id)), expires).is_ok());
}

#[test]
fn a_restored_table_is_active_once_it_has_all_items_and_refuses_late_ones() {
    let mut rig = Rig::new();
    let id = rig.back_up(BackupKind::User);
    assert_eq!(rig.restore(2, id), Err(ArchiveRefusal::BackupNotAvailable(id).into()));
    rig.advance(id, DONE);
    rig.restore(2, id).unwrap();
    let in_use = Refusal::from(ArchiveRefusal::BackupInUse { id, table: "table 2".to_owned() });
    assert_eq!(rig.restore(3, id), Err(in_use.clone()));
    assert_eq!(rig.archive(ArchiveCommand::DeleteBackup(id)), Err(in_use));
    let loaded_under = rig.table("table 2").version;
    for partition in rig.partitions("table 2") {
        rig.settle("table 2");
        rig.archive(ArchiveCommand::Restored(partition)).unwrap();
        assert_eq!(rig.table("table 2").status, TableStatus::Creating);
    }
    rig.settle("table 2");
    let table = rig.table("table 2");
    assert_eq!((table.status, table.version), (TableStatus::Active, loaded_under.next()));
    let cancel = |name: &str| ArchiveCommand::CancelLoad(name.to_owned());
    assert!(rig.archive(cancel("table 2")).is_err(), "it would be a DeleteTable");
    rig.restore(3, id).unwrap();
    rig.archive(cancel("table 3")).unwrap();
    assert!(rig.table("table 3").is_doomed());
}

#[test]
fn a_table_keeps_the_record_of_its_restore_once_all_nodes_can_read_it() {
    let mut rig = Rig::new();
    let id = rig.back_up(BackupKind::User);
    rig.advance(id, DONE);
    let restore = |rig: &mut Rig, number| {
        let name = format!("table {number}");
        rig.restore(number, id).unwrap();
        for partition in rig.partitions(&name) {
            rig.archive(ArchiveCommand::Restored(partition)).unwrap();
        }
        Arc::clone(rig.0.table_by_name(&name).unwrap())
    };
    assert_eq!(restore(&mut rig, 2).restored, None);
    let (from, to) = (FeatureLevel::ARCHIVE, FeatureLevel::VERIFIED_BACKUPS);
    rig.run(Command::Node(crate::NodeCommand::RaiseLevel { from, to })).unwrap();
    let record = Change::PutTable(restore(&mut rig, 3)).encode(to).1.unwrap();
    let golden = [
        &b"\xa2\x01\x58\n\x07default\x12\x10"[..],
        &[7; 16],
        b"\x1a\x07table 1\"\x10",
        &[1; 16],
        b"0\x80\xd0\x95\xff\xbc1:\x17",
        id.to_string().as_bytes(),
        b"@\x02",
    ]
    .concat();
    assert!(record.ends_with(&golden), "{record:?}");
}

#[test]
fn a_store_that_is_needed_stays_where_it_is() {
    let mut rig = Rig::new();
    let put = |uri: &str| {
        ArchiveCommand::PutStore(ObjectStore::new(DEFAULT_STORE, uri.parse().unwrap()).into())
    };
    let delete = || ArchiveCommand::DeleteStore(DEFAULT_STORE.to_owned());
    rig.archive(put("s3://one")).unwrap();
    let id = rig.back_up(BackupKind::User);
    rig.advance(id, DONE);
    assert!(rig.archive(put("s3://two")).is_err() && rig.archive(delete()).is_err());
    rig.archive(ArchiveCommand::DeleteBackup(id)).unwrap();
    rig.archive(put("s3://two")).unwrap();
    rig.archive(delete()).unwrap();
    assert!(formed(FeatureLevel::SPLITS).decide(&Command::Archive(put("s3://one")), NOW).is_err());
}

#[test]
fn options_of_s3_wait_until_all_nodes_would_keep_them() {
    let mut store = ObjectStore::new(DEFAULT_STORE, "s3://b".parse().unwrap());
    store.s3.kms_key = Some("alias/backups".to_owned());
    for command in [ArchiveCommand::PutStore, ArchiveCommand::MoveStore] {
        let command = Command::Archive(command(store.clone().into()));
        assert!(formed(FeatureLevel::SHARED_PACKS).decide(&command, NOW).is_err());
        assert!(formed(FeatureLevel::S3_OPTIONS).decide(&command, NOW).is_ok());
    }
}

#[test]
fn the_bytes_of_a_backup_are_golden() {
    let mut rig = Rig::new();
    rig.set_recovery(3);
    let id = rig.back_up(BackupKind::Object("o".to_owned()));
    rig.advance(id, DONE);
    let backup = rig.0.backup(id).unwrap();
    let golden = b"\x01\n\x01b\x12\x01o\x1a\x07default\"b\
        \n\x10\x01\x01\x01\x01\x01\x01\x01\x01\x01\x01\x01\x01\x01\x01\x01\x01\
        \x12H\x08\n\x07table 1\x10\x02\x18\x02 \x80\xd0\x95\xff\xbc1*\x06\n\x02pk\x10\x01\
        B\x10\x01\x01\x01\x01\x01\x01\x01\x01\x01\x01\x01\x01\x01\x01\x01\x01\
        J\x02P\x03R\x07\x08\x80\xd0\x95\xff\xbc1\x8a\x01\t\x08\x02\x10\x80\xd0\x95\xff\xbc1\
        \x18\x01 \x02(\x03(\x031\x07\0\0\0\0\0\0\0";
    assert_eq!(encode_backup(backup), golden.as_slice());
    assert_eq!(decode_backup(id, golden).as_ref(), Ok(&**backup));
}

#[test]
fn damage_is_noted_of_a_complete_backup_once_all_nodes_know_it_and_can_be_taken_back() {
    let mut rig = Rig::new();
    let id = rig.back_up(BackupKind::User);
    let note = |damage: Option<&str>| ArchiveCommand::NoteDamage(id, damage.map(str::to_owned));
    assert!(matches!(rig.archive(note(Some("why"))), Err(Refusal::LevelTooLow { .. })));
    let (from, to) = (FeatureLevel::ARCHIVE, FeatureLevel::VERIFIED_BACKUPS);
    rig.run(Command::Node(crate::NodeCommand::RaiseLevel { from, to })).unwrap();
    assert_eq!(rig.archive(note(Some("why"))), Err(ArchiveRefusal::BackupNotAvailable(id).into()));
    rig.advance(id, DONE);
    let sound = encode_backup(rig.0.backup(id).unwrap());
    rig.archive(note(Some("why"))).unwrap();
    assert_eq!(encode_backup(rig.0.backup(id).unwrap()), [&sound[..], b"\x4a\x03why"].concat());
    rig.archive(note(None)).unwrap();
    assert_eq!(encode_backup(rig.0.backup(id).unwrap()), sound);
}

#[test]
fn a_backup_outlives_its_object_for_seven_days_unless_another_adopts_it() {
    let mut rig = Rig::new();
    let (from, to) = (FeatureLevel::ARCHIVE, FeatureLevel::VERIFIED_BACKUPS);
    rig.run(Command::Node(crate::NodeCommand::RaiseLevel { from, to })).unwrap();
    let kind = |object: &str| BackupKind::Object(object.to_owned());
    let (id, of_client) = (rig.back_up(kind("pruned")), rig.back_up(BackupKind::User));
    rig.advance(id, DONE);
    rig.advance(of_client, DONE);
    assert!(rig.archive(ArchiveCommand::SetBackupObject(of_client, None)).is_err());
    rig.archive(ArchiveCommand::SetBackupObject(id, None)).unwrap();
    assert_eq!(rig.0.backup(id).unwrap().ends(), Some(UnixMillis(NOW.0 + 7 * DAY_MILLIS)));
    rig.archive(ArchiveCommand::SetBackupObject(id, Some("again".to_owned()))).unwrap();
    assert_eq!((rig.0.backup(id).unwrap().ends(), rig.back_up(kind("again"))), (None, id));
}
