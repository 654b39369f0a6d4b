//! In the record of a table: its members in other regions. Timestamps are raw.

use stator_model::region::is_region_name;
use stator_model::{self as model, Link, Phase, SettingsChanged, TableId, Timestamp};

use super::overrides::Override;

#[derive(Clone, PartialEq, prost::Message)]
pub(super) struct Replication {
    #[prost(message, repeated, tag = "1")]
    members: Vec<Member>,
    #[prost(bool, tag = "2")]
    is_open: bool,
    #[prost(fixed64, tag = "3")]
    horizon: u64,
    #[prost(fixed64, tag = "4")]
    floor: u64,
    #[prost(fixed64, tag = "5")]
    shipped: u64,
    #[prost(bool, tag = "6")]
    is_shipped_current: bool,
    #[prost(fixed64, tag = "7")]
    billing_changed: u64,
    #[prost(fixed64, tag = "8")]
    indexes_changed: u64,
    #[prost(fixed64, tag = "9")]
    time_to_live_changed: u64,
    #[prost(fixed64, tag = "10")]
    class_changed: u64,
    /// From feature level 14 on, like all below.
    #[prost(fixed64, tag = "11")]
    encryption_changed: u64,
    #[prost(message, repeated, tag = "12")]
    overrides: Vec<Override>,
    #[prost(bool, tag = "13")]
    may_disassociate: bool,
}

#[derive(Clone, PartialEq, prost::Message)]
struct Member {
    #[prost(string, tag = "1")]
    region: String,
    #[prost(uint32, tag = "2")]
    life: u32,
    #[prost(bytes = "vec", optional, tag = "3")]
    table: Option<Vec<u8>>,
    /// 1 joining, 2 active, 3 leaving, 4 leaving and deleted then, 5 gone.
    #[prost(uint32, tag = "4")]
    phase: u32,
    #[prost(uint32, tag = "5")]
    copy: u32,
    #[prost(bool, tag = "6")]
    has_copy: bool,
    #[prost(string, optional, tag = "7")]
    problem: Option<String>,
    #[prost(string, optional, tag = "8")]
    differs: Option<String>,
    #[prost(bool, tag = "9")]
    is_refused: bool,
    /// From feature level 14 on, like all below.
    #[prost(bool, tag = "10")]
    is_protected: bool,
    #[prost(bool, tag = "11")]
    is_updating: bool,
}

impl From<&model::Replication> for Replication {
    fn from(it: &model::Replication) -> Self {
        let member = |(_, member, link): (_, &model::Member, &Link)| Member {
            region: member.region.clone(),
            life: member.life,
            table: member.table.map(|id| id.as_bytes().to_vec()),
            phase: match member.phase {
                Phase::Joining => 1,
                Phase::Active => 2,
                Phase::Leaving { deletes: false } => 3,
                Phase::Leaving { deletes: true } => 4,
                Phase::Gone => 5,
            },
            copy: link.copy,
            has_copy: link.has_copy,
            problem: link.problem.clone(),
            differs: link.differs.clone(),
            is_refused: link.is_refused,
            is_protected: link.is_protected,
            is_updating: link.is_updating,
        };
        Self {
            members: it.members().map(member).collect(),
            is_open: it.is_open,
            horizon: it.horizon.bits(),
            floor: it.floor.bits(),
            shipped: it.shipped.bits(),
            is_shipped_current: it.is_shipped_current,
            billing_changed: it.changed.billing,
            indexes_changed: it.changed.indexes,
            time_to_live_changed: it.changed.time_to_live,
            class_changed: it.changed.class,
            encryption_changed: it.changed.encryption,
            overrides: it.overrides.0.iter().map(Override::new).collect(),
            may_disassociate: it.may_disassociate,
        }
    }
}

impl Replication {
    /// `None` if a field holds what cannot be.
    pub(super) fn replication(self) -> Option<model::Replication> {
        // Partitions go beyond them: there must be room behind.
        let timestamp = |bits: u64| (bits >> 63 == 0).then_some(Timestamp::from_bits(bits));
        let members = self.members.into_iter().map(Member::member).collect::<Option<_>>()?;
        let mut it = model::Replication::with_members(members)?;
        (it.is_open, it.is_shipped_current) = (self.is_open, self.is_shipped_current);
        (it.horizon, it.floor) = (timestamp(self.horizon)?, timestamp(self.floor)?);
        it.shipped = timestamp(self.shipped)?;
        it.overrides.0 = self.overrides.into_iter().map(Override::read).collect::<Option<_>>()?;
        it.may_disassociate = self.may_disassociate;
        it.changed = SettingsChanged {
            billing: self.billing_changed,
            indexes: self.indexes_changed,
            time_to_live: self.time_to_live_changed,
            class: self.class_changed,
            encryption: self.encryption_changed,
        };
        Some(it)
    }
}

impl Member {
    fn member(self) -> Option<(model::Member, Link)> {
        let Self {
            region,
            life,
            table,
            phase,
            copy,
            has_copy,
            problem,
            differs,
            is_refused,
            is_protected,
            is_updating,
        } = self;
        let table = table.map(|id| id.try_into().map(TableId::from_bytes)).transpose().ok()?;
        let phase = match phase {
            1 => Phase::Joining,
            2 => Phase::Active,
            3 => Phase::Leaving { deletes: false },
            4 => Phase::Leaving { deletes: true },
            5 => Phase::Gone,
            _ => return None,
        };
        let link = Link { copy, has_copy, problem, is_refused, differs, is_protected, is_updating };
        is_region_name(&region).then_some((model::Member { region, life, table, phase }, link))
    }
}
