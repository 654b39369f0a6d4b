//! What this node's replicas begin with.

use std::time::Duration;

use bytes::Bytes;
use stator_log::{Record, RecoveredGroup};
use stator_model::{LogIndex, PartitionId, ReplicaId, StartNumber, TabletId, Term};
use stator_store::KEYSPACES;
use stator_store::state::PartitionState;

use crate::group::{GroupSettings, GroupStart, Installed, Past};
use crate::machine::{ChangeLimits, Machine, TableMachine};

/// See the module.
pub(super) struct ReplicaFactory {
    start: StartNumber,
    /// Counts tablets of this start.
    next_tablet: u32,
    settings: GroupSettings,
    /// What change logs may come to.
    change_limits: ChangeLimits,
}

impl ReplicaFactory {
    /// That of a node that has started so often.
    pub(super) fn new(
        start: StartNumber,
        settings: GroupSettings,
        change_limits: ChangeLimits,
    ) -> Self {
        Self { start, next_tablet: 0, settings, change_limits }
    }

    /// A blank replica with a new tablet, and its record for the log.
    pub(super) fn install(
        &mut self,
        (partition, replica): (PartitionId, ReplicaId),
        state: &PartitionState,
        now: Duration,
    ) -> (GroupStart, Record) {
        let tablet = self.mint_tablet();
        self.begin(((partition, replica), tablet), state, Past::New, now)
    }

    /// A replica of what was split off another partition, whose tablet it shares, and its record for the log.
    pub(super) fn split_off(
        &self,
        place: ((PartitionId, ReplicaId), TabletId),
        state: &PartitionState,
        stands_first: bool,
        now: Duration,
    ) -> (GroupStart, Record) {
        self.begin(place, state, Past::SplitOff { stands_first }, now)
    }

    fn begin(
        &self,
        ((partition, replica), tablet): ((PartitionId, ReplicaId), TabletId),
        state: &PartitionState,
        past: Past,
        now: Duration,
    ) -> (GroupStart, Record) {
        let encoded = Bytes::from(state.encode());
        let (index, term) = (state.applied, state.applied_term);
        let installed = Installed { tablet, index, term, state: encoded };
        let record = installed.record(partition, replica);
        let start = GroupStart {
            partition,
            replica,
            installed,
            hard_state: stator_log::HardState::default(),
            applied: (index, term),
            durable: index,
            entries: Vec::new(),
            past,
            now,
            settings: self.settings,
        };
        (start, record)
    }

    /// A replica that was here before the process was started again. Its store has it up to `applied`.
    pub(super) fn reopen(
        &self,
        group: RecoveredGroup,
        applied: (LogIndex, Term),
        now: Duration,
    ) -> GroupStart {
        let (index, term) = group.installed;
        GroupStart {
            partition: group.group,
            replica: group.replica,
            installed: Installed { tablet: group.tablet, index, term, state: group.state },
            hard_state: group.hard_state,
            applied,
            durable: group.durable_applied,
            entries: group.entries,
            past: Past::Restarted,
            now,
            settings: self.settings,
        }
    }

    /// What evaluates commands on the items of a partition.
    pub(super) fn table_machine(&self, partition: PartitionId) -> Machine {
        Machine::Table(Box::new(TableMachine::new(partition, self.change_limits)))
    }

    pub(super) fn change_limits(&self) -> ChangeLimits {
        self.change_limits
    }

    fn mint_tablet(&mut self) -> TabletId {
        let counter = self.next_tablet;
        self.next_tablet = counter.checked_add(1).expect("no process makes 2^32 tablets");
        // Each start of a node begins at another keyspace: else the first table of each would share the catalog's.
        let [.., low] = counter.wrapping_add(self.start.0).to_be_bytes();
        TabletId {
            keyspace: low % KEYSPACES,
            prefix: u64::from(self.start.0) << 32 | u64::from(counter),
        }
    }
}
