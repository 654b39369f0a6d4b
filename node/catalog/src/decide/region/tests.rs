use stator_model::{ClusterId, Member, TimeToLiveUpdate};

use super::super::testing::{NOW, formed, new_table};
use super::*;
use crate::{Claim, Command, NewTable};

const TABLE: &str = "table 1";
const PEER: RegionId = RegionId(1);

/// A catalog with one table, and the records that it has written.
struct Rig(Catalog, std::collections::BTreeMap<bytes::Bytes, bytes::Bytes>);

impl Rig {
    fn with(table: NewTable) -> Self {
        let catalog = formed(FeatureLevel::REGIONS);
        let meta = Change::PutMeta(Arc::clone(catalog.meta().unwrap()));
        let (key, value) = meta.encode(FeatureLevel::REGIONS);
        let mut rig = Self(catalog, [(key, value.unwrap())].into());
        rig.run(Command::CreateTable(Box::new(table))).unwrap();
        rig
    }

    /// Its table has a member in region `b`, which has come so far.
    fn global(phase: Phase) -> Self {
        let mut rig = Self::with(new_table(1, 1));
        let mut to = Replication::alone("a", rig.table().id);
        to.learn(&Replication::beginning_with(member("b", 9, phase)));
        rig.set(to).unwrap();
        rig
    }

    /// Decides and applies, and has all partitions report. What is written is read back as the same catalog.
    fn run(&mut self, command: Command) -> Result<(), Refusal> {
        self.decide(&command)?;
        let version = self.table().version;
        for partition in self.0.partitions().map(|it| it.id).collect::<Vec<_>>() {
            let _ = self.decide(&Command::PartitionReady { partition });
            let _ = self.decide(&Command::PartitionConfigured { partition, version });
        }
        Ok(())
    }

    fn decide(&mut self, command: &Command) -> Result<(), Refusal> {
        for change in self.0.decide(command, NOW)?.changes {
            self.0.apply(&change);
            match change.encode(FeatureLevel::REGIONS) {
                (key, Some(value)) => self.1.insert(key, value),
                (key, None) => self.1.remove(&key),
            };
        }
        assert_eq!(Catalog::load(&self.1).as_ref(), Ok(&self.0));
        Ok(())
    }

    fn table(&self) -> Arc<TableDescription> {
        Arc::clone(self.0.table_by_name(TABLE).unwrap())
    }

    fn members(&self) -> Replication {
        Replication::clone(self.table().replication.as_ref().unwrap())
    }

    fn set(&mut self, to: Replication) -> Result<(), Refusal> {
        let (table, from) = (self.table().id, self.table().replication.clone());
        self.run(Command::Region(RegionCommand::SetMembers { table, from, to }))
    }

    fn advance(&mut self, id: RegionId, phase: Phase) {
        let mut to = self.members();
        to.advance(id, phase);
        self.set(to).unwrap();
    }

    fn update(&mut self, claim: Claim, update: TableUpdate) -> Result<(), Refusal> {
        self.run(Command::UpdateTable { name: TABLE.to_owned(), claim, update: update.into() })
    }
}

fn member(region: &str, table: u8, phase: Phase) -> Member {
    let (region, table) = (region.to_owned(), Some(TableId::from_bytes([table; 16])));
    Member { region, life: 0, table, phase }
}

fn expiring(attribute: &str) -> TableUpdate {
    let time_to_live = Some(TimeToLiveUpdate::Declared(Some(attribute.to_owned())));
    TableUpdate { time_to_live, ..TableUpdate::default() }
}

#[test]
fn a_global_table_gets_a_stream_and_keeps_it() {
    let mut rig = Rig::global(Phase::Active);
    assert_eq!(rig.table().stream().map(|it| it.view), Some(StreamView::NewAndOldImages));
    let disable = TableUpdate { stream: Some(StreamUpdate::Disable), ..TableUpdate::default() };
    assert_eq!(rig.update(Claim::Client, disable.clone()), Err(RegionRefusal::StreamNeeded.into()));
    rig.advance(PEER, Phase::Gone);
    assert_eq!(rig.update(Claim::Client, disable), Ok(()));
}

#[test]
fn only_what_partitions_go_by_makes_a_new_version() {
    let mut rig = Rig::global(Phase::Active);
    let (before, mut to) = (rig.table(), rig.members());
    to.link_mut(PEER).unwrap().problem = Some("cut off".to_owned());
    rig.set(to.clone()).unwrap();
    assert_eq!(rig.table().version, before.version);
    to.horizon = stator_model::Timestamp::from_bits(5);
    rig.set(to.clone()).unwrap();
    assert_eq!(rig.table().version, before.version.next());
    let stale =
        RegionCommand::SetMembers { table: before.id, from: before.replication.clone(), to };
    assert_eq!(rig.run(Command::Region(stale)), Err(RegionRefusal::Stale.into()));
}

#[test]
fn clients_wait_while_a_member_joins() {
    let mut rig = Rig::global(Phase::Joining);
    let under_way = Err(RegionRefusal::UnderWay.into());
    assert_eq!(rig.update(Claim::Client, expiring("at")), under_way);
    assert_eq!(rig.run(Command::DeleteTable { name: TABLE.to_owned() }), under_way);
}

#[test]
fn a_deleted_member_keeps_its_partitions_until_it_has_left() {
    let mut rig = Rig::global(Phase::Active);
    rig.run(Command::DeleteTable { name: TABLE.to_owned() }).unwrap();
    assert_eq!(rig.members().here().phase, Phase::Leaving { deletes: true });
    assert!(!rig.table().is_doomed());
    rig.advance(RegionId::HERE, Phase::Gone);
    assert!(rig.table().is_doomed());
}

#[test]
fn a_member_that_is_removed_is_deleted_only_if_it_can_ship_first() {
    let phases = [Phase::Leaving { deletes: true }, Phase::Leaving { deletes: false }, Phase::Gone];
    let statuses = phases.map(|phase| {
        let mut rig = Rig::global(Phase::Active);
        rig.advance(RegionId::HERE, phase);
        rig.table().status
    });
    assert_eq!(statuses, [TableStatus::Deleting, TableStatus::Active, TableStatus::Active]);
}

#[test]
fn a_replica_serves_once_it_has_its_copy_and_goes_without_it() {
    let replica = || {
        let new = new_table(1, 1);
        let here = Member { table: Some(new.id), ..member("a", 0, Phase::Joining) };
        let source = Replication::beginning_with(member("b", 9, Phase::Active));
        let replication = Some(Arc::new(Replication::joining(here, &source)));
        Rig::with(NewTable { loading: Some(Loading::Replica), replication, ..new })
    };
    let (mut copied, mut left) = (replica(), replica());
    assert_eq!(copied.table().status, TableStatus::Creating);
    copied.advance(RegionId::HERE, Phase::Active);
    left.advance(PEER, Phase::Gone);
    assert_eq!(copied.table().status, TableStatus::Active);
    assert!(left.table().is_doomed());
}

#[test]
fn a_change_that_came_from_another_region_does_not_travel_on() {
    let mut rig = Rig::global(Phase::Active);
    let before = rig.members().changed;
    rig.update(Claim::Region, expiring("one")).unwrap();
    assert_eq!(rig.members().changed, before);
    rig.update(Claim::Client, expiring("other")).unwrap();
    let changed = rig.members().changed;
    assert_eq!((changed.time_to_live >> 16, changed.indexes), (NOW.0, before.indexes));
}

#[test]
fn a_cluster_is_that_of_one_region() {
    let mut rig = Rig::with(new_table(1, 1));
    let own = rig.0.cluster().unwrap();
    let mut put = |region: &str, cluster| {
        let (region, address) = (region.to_owned(), "a:1".to_owned());
        let remote = RemoteCluster { region, cluster, address, ca: None, accepts_clients: false };
        rig.run(Command::Region(RegionCommand::PutRemote(Arc::new(remote))))
    };
    let taken = |by: &str| Err(RegionRefusal::ClusterTaken(by.to_owned()).into());
    assert_eq!(put("b", ClusterId([0xee; 16])), Ok(()));
    assert_eq!(put("c", ClusterId([0xee; 16])), taken("that of region b"));
    assert_eq!(put("c", own), taken("this one"));
}

#[test]
fn below_its_level_a_change_of_encryption_is_not_noted() {
    let mut rig = Rig::global(Phase::Active);
    let mut update = TableUpdate::default();
    update.settings.encryption = Some(stator_model::Encryption::Kms { key: None });
    rig.update(Claim::Client, update).unwrap();
    assert_eq!(rig.members().changed.encryption, 0);
}
