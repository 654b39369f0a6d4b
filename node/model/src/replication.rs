//! What a cluster knows of the members of a global table, and the rules by which that changes.
//!
//! ```text
//! Joining ──it has a copy from all──► Active ──it is removed──► Leaving ──all have its writes──► Gone
//! ```
//!
//! No member rules. Each sends the others all [`Member`]s that it knows, and of two phases the later one counts.

use crate::overrides::{Overrides, Setting, SettingValue};
use crate::{
    Access, LastWrite, RegionId, Stamp, TableDefinition, TableDescription, TableId, Timestamp,
    UnixMillis,
};

#[cfg(test)]
mod tests;

/// Members of a table, at most, those that are gone included: their stamps stay in its items.
pub const MEMBERS: usize = 1000;

/// Where a member is in its life.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Phase {
    /// Its table is made, and gets the items of the others.
    Joining,
    /// It has them.
    Active,
    /// It gets nothing any more, and ships what it has left. Then its table is deleted, or stays as a table of one region.
    Leaving {
        /// Whether the table is deleted.
        deletes: bool,
    },
    /// It has left, or is lost.
    Gone,
}

/// `ReplicaStatus`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ReplicaStatus {
    /// It is made, and gets its items.
    Creating,
    /// Its cluster refuses to make it, and is asked again and again.
    CreationFailed,
    /// It serves.
    Active,
    /// It leaves.
    Deleting,
}

impl ReplicaStatus {
    /// Its name on the wire.
    pub const fn name(self) -> &'static str {
        match self {
            Self::Creating => "CREATING",
            Self::CreationFailed => "CREATION_FAILED",
            Self::Active => "ACTIVE",
            Self::Deleting => "DELETING",
        }
    }
}

/// A replica of a global table, as all members know it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Member {
    /// The name of its region.
    pub region: String,
    /// How many members that region has had before.
    pub life: u32,
    /// Its table, once that is made.
    pub table: Option<TableId>,
    /// How far it is.
    pub phase: Phase,
}

/// What only this cluster knows of a member.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Link {
    /// The number of the copy that it is to get. With a new one, all partitions pass over their items again.
    pub copy: u32,
    /// Whether it has got that copy.
    pub has_copy: bool,
    /// Why the last exchange with it has failed.
    pub problem: Option<String>,
    /// Whether its cluster has answered that it does not make the replica.
    pub is_refused: bool,
    /// The settings of it that the table here does not follow.
    pub differs: Option<String>,
    /// Whether its table had deletion protection when it answered last.
    pub is_protected: bool,
    /// Whether its table has yet to be seen with its overrides.
    pub is_updating: bool,
}

/// When the settings that all members share were changed last, each group for itself. The greater number is the later change.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct SettingsChanged {
    /// The billing mode, units, caps and auto-scaling.
    pub billing: u64,
    /// The global indexes.
    pub indexes: u64,
    /// The time to live.
    pub time_to_live: u64,
    /// The class.
    pub class: u64,
    /// The type of encryption. 0 until it is changed in a global table, and below feature level 14.
    pub encryption: u64,
}

impl SettingsChanged {
    /// Of settings that are older than the global table. A table that joins with settings of its own has 0, and follows them.
    pub const BEFORE_JOINING: u64 = 1;
    const FIRST: Self = Self {
        billing: Self::BEFORE_JOINING,
        indexes: Self::BEFORE_JOINING,
        time_to_live: Self::BEFORE_JOINING,
        class: Self::BEFORE_JOINING,
        encryption: 0,
    };
}

/// See the module. A table keeps it when it is global no more.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Replication {
    /// By their [`RegionId`]s, so the first is the table here. None is ever removed.
    members: Vec<(Member, Link)>,
    /// The table may join another global table with its items. It was empty when that was allowed, and has met no member since.
    pub is_open: bool,
    /// All members have all writes up to this timestamp, and none makes another.
    pub horizon: Timestamp,
    /// Writes of this table count as made at this timestamp, at the earliest. No member had a later horizon when it joined.
    pub floor: Timestamp,
    /// This table has reported that the others have all its writes up to this timestamp.
    pub shipped: Timestamp,
    /// Whether that was found with the members and copies of now.
    pub is_shipped_current: bool,
    /// When shared settings were changed.
    pub changed: SettingsChanged,
    /// The settings in which members differ.
    pub overrides: Overrides,
    /// Whether the table here is not protected against disassociation.
    pub may_disassociate: bool,
}

/// Why a region cannot be added or removed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum MemberRefusal {
    /// It has a replica.
    #[error("region {0} has a replica already")]
    Exists(String),
    /// It has none.
    #[error("region {0} has no replica")]
    NotFound(String),
    /// Its table cannot have a setting that is to be overridden.
    #[error("the replica cannot override {0:?}")]
    NoSuchSetting(Setting),
    /// Its table has deletion protection.
    #[error("the table {table} has deletion protection in region {region}: disable that first")]
    Protected {
        /// The name of the table.
        table: String,
        /// The region.
        region: String,
    },
    /// It does not answer, and had deletion protection when it did.
    #[error(
        "region {0} does not answer, and its replica had deletion protection: if the region is lost, detach the replica"
    )]
    SilentAndProtected(String),
    /// The table has had as many members as it may.
    #[error("the table has had {MEMBERS} replicas, and cannot have more")]
    TooMany,
}

impl Member {
    /// Whether both are about one life of one region.
    pub fn is(&self, other: &Self) -> bool {
        (&self.region, self.life) == (&other.region, other.life)
    }

    /// How clients see it.
    pub const fn status(&self, link: &Link) -> ReplicaStatus {
        match self.phase {
            Phase::Joining if self.table.is_none() && link.is_refused => {
                ReplicaStatus::CreationFailed
            }
            Phase::Joining => ReplicaStatus::Creating,
            Phase::Active => ReplicaStatus::Active,
            Phase::Leaving { .. } | Phase::Gone => ReplicaStatus::Deleting,
        }
    }

    /// Whether it gets the writes of the others.
    pub fn receives(&self) -> bool {
        self.phase <= Phase::Active && self.table.is_some()
    }
}

impl Replication {
    /// That of a table which has never had another member.
    pub fn alone(region: &str, table: TableId) -> Self {
        let (region, table) = (region.to_owned(), Some(table));
        let here = Member { region, life: 0, table, phase: Phase::Active };
        Self { changed: SettingsChanged::FIRST, ..Self::beginning_with(here) }
    }

    /// That of a table which is this member, and knows no other.
    pub fn beginning_with(here: Member) -> Self {
        Self {
            members: vec![(here, Link::default())],
            is_open: false,
            horizon: Timestamp::ZERO,
            floor: Timestamp::ZERO,
            shipped: Timestamp::ZERO,
            is_shipped_current: false,
            changed: SettingsChanged::default(),
            overrides: Overrides::default(),
            may_disassociate: false,
        }
    }

    /// That with these members, the table here first, for codecs. `None` if there are none, or too many.
    pub fn with_members(members: Vec<(Member, Link)>) -> Option<Self> {
        let here = members.first().filter(|_| members.len() <= MEMBERS)?.0.clone();
        Some(Self { members, ..Self::beginning_with(here) })
    }

    /// That of a table which joins as `member` the global table of which another member knows this.
    pub fn joining(member: Member, offered: &Self) -> Self {
        let floor = offered.shipped.max(offered.floor).bits().saturating_add(1);
        let floor = if crate::planted!(JoinedBelowHorizon) { 0 } else { floor };
        let mut joined =
            Self { floor: Timestamp::from_bits(floor), ..Self::beginning_with(member) };
        joined.learn(offered);
        joined
    }

    /// That of this open table after it has joined as `member`. Its own offers are withdrawn: a table that takes one of them late
    /// has no floor of the global table here, and must not become a member of it.
    #[must_use]
    pub fn after_joining(&self, member: Member, offered: &Self) -> Self {
        let mut joined = Self::joining(member, offered);
        for (_, own, _) in self.members().skip(1) {
            if !joined.members().any(|(_, it, _)| it.is(own) && it.table.is_some()) {
                joined.know(&Member { phase: Phase::Gone, ..own.clone() });
            }
        }
        joined
    }

    /// All members, the table here first.
    pub fn members(&self) -> impl Iterator<Item = (RegionId, &Member, &Link)> {
        (0..).zip(&self.members).map(|(id, (member, link))| (RegionId(id), member, link))
    }

    /// The other members that are not gone.
    pub fn peers(&self) -> impl Iterator<Item = (RegionId, &Member, &Link)> {
        self.members().skip(1).filter(|(_, member, _)| member.phase != Phase::Gone)
    }

    /// A member.
    pub fn member(&self, id: RegionId) -> Option<&Member> {
        self.members.get(usize::from(id.0)).map(|(member, _)| member)
    }

    /// What is known here of a member.
    pub fn link(&self, id: RegionId) -> Option<&Link> {
        self.members.get(usize::from(id.0)).map(|(_, link)| link)
    }

    /// The same, to be changed.
    pub fn link_mut(&mut self, id: RegionId) -> Option<&mut Link> {
        self.members.get_mut(usize::from(id.0)).map(|(_, link)| link)
    }

    /// The table here.
    ///
    /// # Panics
    /// Never: no constructor leaves it out.
    pub fn here(&self) -> &Member {
        self.member(RegionId::HERE).expect("the first member")
    }

    /// The number here of a life of a region.
    pub fn id_of(&self, region: &str, life: u32) -> Option<RegionId> {
        let mut members = self.members();
        members.find(|(_, it, _)| it.region == region && it.life == life).map(|(id, ..)| id)
    }

    /// Whether the table has other members.
    pub fn is_global(&self) -> bool {
        self.peers().next().is_some()
    }

    /// Whether it has ever had another member with a table.
    pub fn has_met_another(&self) -> bool {
        self.here().life > 0 || self.members().skip(1).any(|(_, member, _)| member.table.is_some())
    }

    /// Whether no member joins or leaves.
    pub fn is_steady(&self) -> bool {
        self.members().all(|(_, member, _)| matches!(member.phase, Phase::Active | Phase::Gone))
    }

    /// Whether another member knows the same members, in the same phases.
    pub fn agrees_with(&self, other: &Self) -> bool {
        // One that is gone because its table was made twice is known by either table.
        let is_gone = |it: &Member| it.phase == Phase::Gone;
        let is_alike = |one: &Member, other: &Member| {
            one == other || one.is(other) && is_gone(one) && is_gone(other)
        };
        let knows = |member: &Member| other.members().any(|(_, it, _)| is_alike(it, member));
        self.members.len() == other.members.len() && self.members().all(|(_, it, _)| knows(it))
    }

    /// Whether partitions do the same under both. If not, they need a new version of the table's description.
    pub fn evaluates_like(&self, other: &Self) -> bool {
        let all = self.members().map(|(_, member, link)| (member, link.copy));
        (self.horizon, self.floor) == (other.horizon, other.floor)
            && all.eq(other.members().map(|(_, member, link)| (member, link.copy)))
    }

    /// The stamp that the other members know a write by.
    pub fn counted(&self, stamp: Stamp) -> Stamp {
        if stamp.region == RegionId::HERE { Stamp::here(stamp.at.max(self.floor)) } else { stamp }
    }

    /// Whether a write of another member takes the place of what is found. The later timestamp wins, then the greater name of a
    /// region; a delete wins over the version that it names.
    pub fn takes(&self, write: LastWrite, found: Option<LastWrite>) -> bool {
        let rank = |LastWrite { stamp, is_delete }: LastWrite| {
            let Stamp { at, region } = self.counted(stamp);
            let member = self.member(region).filter(|_| !crate::planted!(TieByArrival));
            (at, member.map(|it| (&it.region, it.life)), is_delete)
        };
        // IMPORTANT: whatever is found. The put has come before, and the tombstone that stood against it may be dropped. One that is
        // found may be of an earlier delete that has come again.
        let is_late = !write.is_delete && write.stamp.at <= self.horizon;
        (!is_late || crate::planted!(LatePutTaken))
            && found.is_none_or(|found| rank(write) > rank(found))
    }

    /// The number of a change that is made here now, after that with the number `last`.
    pub fn next_change(&self, last: u64, now: UnixMillis) -> u64 {
        // Changes of one millisecond in two regions must differ.
        let region = self.here().region.bytes();
        let region =
            region.fold(0_u16, |hash, byte| hash.wrapping_mul(31).wrapping_add(byte.into()));
        now.0.max((last >> 16) + 1) << 16 | u64::from(region)
    }

    /// The same for a change of overrides.
    pub fn next_override(&self, now: UnixMillis) -> u64 {
        self.next_change(self.overrides.changed(), now)
    }

    /// Gives the replica of a region settings of its own. `table` is that of this region.
    ///
    /// # Errors
    /// If there is no such replica, or it cannot have one of them.
    pub fn set_overrides(
        &mut self,
        region: &str,
        settings: &[(Setting, SettingValue)],
        table: &TableDefinition,
        now: UnixMillis,
    ) -> Result<(), MemberRefusal> {
        let (change, is_global) = (self.next_override(now), self.is_global());
        let found = self
            .members
            .iter_mut()
            .find(|(it, _)| it.region == region && it.phase <= Phase::Active);
        let (member, link) = found
            .filter(|_| is_global)
            .ok_or_else(|| MemberRefusal::NotFound(region.to_owned()))?;
        let scaling = self.overrides.applied(member, table.clone()).settings.auto_scaling;
        for (setting, value) in settings {
            let is_scaled = matches!(setting, Setting::ReadUnits(_))
                && scaling.target(setting.index(), Access::Read).is_some();
            let shared = setting
                .of(table)
                .filter(|_| !is_scaled)
                .ok_or_else(|| MemberRefusal::NoSuchSetting(setting.clone()))?;
            self.overrides.set((setting, member), value.clone(), shared, change);
            link.is_updating = true;
        }
        Ok(())
    }

    /// Has a region join.
    ///
    /// # Errors
    /// If it has a member that is not gone.
    pub fn add(&mut self, region: &str) -> Result<(), MemberRefusal> {
        let lives = || self.members().map(|(_, it, _)| it).filter(|it| it.region == region);
        if lives().any(|it| it.phase != Phase::Gone) {
            return Err(MemberRefusal::Exists(region.to_owned()));
        }
        if self.members.len() >= MEMBERS {
            return Err(MemberRefusal::TooMany);
        }
        let life = lives().map(|it| it.life.saturating_add(1)).max().unwrap_or(0);
        self.know(&Member { region: region.to_owned(), life, table: None, phase: Phase::Joining });
        Ok(())
    }

    /// Has a region leave, also this one.
    ///
    /// # Errors
    /// If it has no member that is not gone.
    pub fn remove(&mut self, region: &str, deletes: bool) -> Result<(), MemberRefusal> {
        let is_meant = |it: &Member| it.region == region && it.phase != Phase::Gone;
        let found = self.members().find(|(_, it, _)| is_meant(it)).filter(|_| self.is_global());
        let (id, ..) = found.ok_or_else(|| MemberRefusal::NotFound(region.to_owned()))?;
        self.advance(id, Phase::Leaving { deletes });
        Ok(())
    }

    /// A member has come so far, unless it is further.
    pub fn advance(&mut self, id: RegionId, phase: Phase) {
        if let Some(member) = self.member(id) {
            self.know(&Member { phase, ..member.clone() });
        }
    }

    /// Takes in what another member knows.
    pub fn learn(&mut self, other: &Self) {
        other.members().for_each(|(_, member, _)| self.know(member));
        self.overrides.learn(&other.overrides);
    }

    fn know(&mut self, other: &Member) {
        let Some((member, _)) = self.members.iter_mut().find(|(it, _)| it.is(other)) else {
            if self.members.len() < MEMBERS {
                self.members.push((other.clone(), Link::default()));
                self.members_changed(other);
            }
            return;
        };
        // Its table was made twice, and the second one lacks what the first one got.
        let is_twice = member.table.zip(other.table).is_some_and(|(one, other)| one != other);
        let phase = if is_twice { Phase::Gone } else { member.phase.max(other.phase) };
        let table = member.table.or(other.table);
        let has_moved = (phase, table) != (member.phase, member.table);
        let was_gone = member.phase == Phase::Gone;
        (member.phase, member.table) = (phase, table);
        if has_moved && !was_gone {
            let member = member.clone();
            self.members_changed(&member);
        }
    }

    fn members_changed(&mut self, member: &Member) {
        self.is_shipped_current = false;
        let is_peer = member.table.is_some() && !member.is(self.here());
        self.is_open &= !is_peer;
        // Some members may have writes of it that others lack.
        if is_peer && member.phase == Phase::Gone && !crate::planted!(NoCopyAfterLoss) {
            let peers: Vec<_> = self.peers().map(|(id, ..)| id).collect();
            peers.into_iter().for_each(|peer| self.copy_again(peer));
        }
    }

    /// Has all partitions pass over their items again for a member.
    pub fn copy_again(&mut self, id: RegionId) {
        self.is_shipped_current = false;
        if let Some(link) = self.link_mut(id) {
            (link.copy, link.has_copy) = (link.copy.wrapping_add(1), false);
        }
    }

    /// Makes a table whose member is gone, or is the last one, a table of one region.
    pub fn detach_if_alone(&mut self, table: TableId) {
        let has_left = self.here().phase == Phase::Gone;
        if !has_left && self.is_global() {
            return;
        }
        self.members.iter_mut().for_each(|(member, _)| member.phase = Phase::Gone);
        (self.overrides, self.may_disassociate) = (Overrides::default(), false);
        let here = self.here();
        let lives = self.members().filter(|(_, it, _)| it.region == here.region);
        // IMPORTANT: in a new life, so that no former member takes it for one of theirs.
        let next = lives.map(|(_, it, _)| it.life.saturating_add(1)).max().unwrap_or(0);
        let life = if has_left { next } else { here.life };
        if let Some((here, _)) = self.members.first_mut() {
            (here.life, here.table, here.phase) = (life, Some(table), Phase::Active);
        }
    }
}

impl TableDescription {
    /// Its members, if it has any in other regions.
    #[inline]
    pub fn global(&self) -> Option<&Replication> {
        self.replication.as_deref().filter(|replication| replication.is_global())
    }
}
