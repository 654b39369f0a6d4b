//! What the catalog says of the archive: which tables go into it, backups of them, and tables that are filled from it.

use std::fmt;
use std::str::FromStr;
use std::sync::Arc;

use crate::{
    DescriptionVersion, Hidden, PartitionId, TableDescription, TableId, Timestamp, UnixMillis,
};

/// Milliseconds of a day.
pub const DAY_MILLIS: u64 = 24 * 60 * 60 * 1000;

/// `RecoveryPeriodInDays`: how far back a table can be restored.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RecoveryDays(u8);

impl RecoveryDays {
    /// The most, and the default.
    pub const MOST: Self = Self(35);

    /// So many days; `None` unless they are 1 to 35.
    pub fn new(days: u64) -> Option<Self> {
        u8::try_from(days).ok().filter(|days| (1..=Self::MOST.0).contains(days)).map(Self)
    }

    /// The number.
    pub const fn get(self) -> u8 {
        self.0
    }

    /// The moment that is so many days before another.
    pub const fn before(self, now: UnixMillis) -> UnixMillis {
        UnixMillis(now.0.saturating_sub(self.0 as u64 * DAY_MILLIS))
    }
}

/// The changes of a table go to the archive: for point-in-time recovery, or until a backup is complete.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Archiving {
    /// The version of the table's description from which on partitions record for it.
    pub since: DescriptionVersion,
    /// When point-in-time recovery was enabled, if it is.
    pub recovery_enabled: Option<UnixMillis>,
}

/// A proof has found that a table and its archive differ (ADR 55).
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Difference {
    /// The table.
    pub table: TableId,
    /// The items lie between these two hashes of partition keys.
    pub hashes: (u64, u64),
    /// The last second that is restored from the older base. It stays restorable until an operator releases it.
    pub second: UnixMillis,
    /// The keys of some of the items, in DynamoDB JSON. Long ones are cut.
    pub keys: Hidden<Vec<String>>,
}

impl Difference {
    /// Keys that it names, at most.
    pub const KEYS: usize = 5;

    /// With a later finding in the same table.
    pub fn merge(&mut self, later: &Self) {
        self.hashes = (self.hashes.0.min(later.hashes.0), self.hashes.1.max(later.hashes.1));
        self.second = self.second.min(later.second);
        for key in &later.keys.0 {
            if self.keys.0.len() < Self::KEYS && !self.keys.0.contains(key) {
                self.keys.0.push(key.clone());
            }
        }
    }

    /// Its hashes, for people.
    pub fn range(&self) -> String {
        format!("{:016x}-{:016x}", self.hashes.0, self.hashes.1)
    }
}

/// The id of a cluster.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct ClusterId(pub [u8; 16]);

/// As 32 hexadecimal digits.
impl fmt::Display for ClusterId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        uuid::Uuid::from_bytes(self.0).simple().fmt(f)
    }
}

/// A text that is no id.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("this is no id")]
pub struct NoId;

impl FromStr for ClusterId {
    type Err = NoId;

    fn from_str(text: &str) -> Result<Self, NoId> {
        uuid::Uuid::try_parse(text).map(|id| Self(id.into_bytes())).map_err(|_| NoId)
    }
}

impl FromStr for TableId {
    type Err = NoId;

    fn from_str(text: &str) -> Result<Self, NoId> {
        uuid::Uuid::try_parse(text).map(|id| Self::from_bytes(id.into_bytes())).map_err(|_| NoId)
    }
}

/// Where the archive of one life of a table is.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ArchivedTable {
    /// The cluster that wrote it.
    pub cluster: ClusterId,
    /// The table's name.
    pub name: String,
    /// Its id.
    pub id: TableId,
}

impl ArchivedTable {
    /// That of a table of this cluster.
    pub fn of(cluster: ClusterId, table: &TableDescription) -> Self {
        Self { cluster, name: table.name.clone(), id: table.id }
    }
}

/// Which changes count.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Until {
    /// Those up to this timestamp.
    At(Timestamp),
    /// All that the archive has of each partition. They may end at different moments.
    End,
}

impl Until {
    /// The state before the first millisecond of the second in which this moment lies.
    pub fn second(moment: UnixMillis) -> Self {
        let moment =
            if crate::planted!(SecondIncluded) { UnixMillis(moment.0 + 1000) } else { moment };
        Self::At(Timestamp::before(moment.whole_second()))
    }
}

/// A table gets its first items from elsewhere. It is CREATING until it has all.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Loading {
    /// From the archive.
    Restore(Box<Restore>),
    /// From the files of an import.
    Import,
    /// From the other members of a global table.
    Replica,
}

/// The restore of a table.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Restore {
    /// The name of the object store.
    pub store: String,
    /// The table that is read there.
    pub source: ArchivedTable,
    /// Its state that is wanted.
    pub until: Until,
    /// `RestoreDateTime`.
    pub moment: UnixMillis,
    /// The backup that was named, if one was.
    pub backup: Option<BackupId>,
    /// About how many items there will be.
    pub items: u64,
    /// The partitions that lack items. The catalog fills this in.
    pub left: Vec<PartitionId>,
    /// Why it does not go on, as a leader said last. It is tried again and again.
    pub problem: Option<String>,
    /// The attribute of the time to live that the table is to get back when an operator says so.
    pub paused_expiry: Option<String>,
}

/// The id of a backup, as its ARN ends: `01489602797149-73d8d5bc`. Ids are in the order in which backups were made.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct BackupId {
    /// `BackupCreationDateTime`.
    pub created: UnixMillis,
    /// Random; 0 in the backup of a deleted table.
    pub tag: u32,
}

impl fmt::Display for BackupId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:014}-{:08x}", self.created.0, self.tag)
    }
}

impl FromStr for BackupId {
    type Err = NoId;

    fn from_str(text: &str) -> Result<Self, NoId> {
        let (created, tag) = text.split_once('-').ok_or(NoId)?;
        let created = UnixMillis(created.parse().map_err(|_| NoId)?);
        let id = Self { created, tag: u32::from_str_radix(tag, 16).map_err(|_| NoId)? };
        (id.to_string() == text).then_some(id).ok_or(NoId)
    }
}

/// A backup: an instant of a table's archive. What that needs is kept as long as the backup is.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Backup {
    /// Its id.
    pub id: BackupId,
    /// Its name. Several may have the same.
    pub name: String,
    /// Why it was made.
    pub kind: BackupKind,
    /// The name of the object store that holds it.
    pub store: String,
    /// The table, as it was.
    pub table: Arc<TableDescription>,
    /// How much that held.
    pub size: TableSize,
    /// How far it is.
    pub state: BackupState,
    /// When it goes by itself, if ever.
    pub expires: Option<UnixMillis>,
    /// Why the last check could not restore it, though it is complete. Its objects are kept, for the missing ones may come back.
    pub damage: Option<String>,
    /// When its object was deleted. Another one may adopt it for a while.
    pub released: Option<UnixMillis>,
}

/// How much a table holds.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct TableSize {
    /// Its partitions.
    pub partitions: u32,
    /// Its items.
    pub items: u64,
    /// Their bytes, by the service's rule.
    pub bytes: u64,
}

/// Why a backup was made.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum BackupKind {
    /// A client asked for it.
    User,
    /// An object of Kubernetes did, which is known by this text. It has one backup, however often it asks.
    Object(String),
    /// A table with point-in-time recovery was deleted.
    System,
}

/// How far a backup is.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum BackupState {
    /// Its instant is not fixed yet.
    Begun,
    /// It has the changes up to this timestamp, once the archive does.
    Fixed(Timestamp),
    /// It can be restored.
    Available(Until),
    /// It never will be, and why.
    Failed(String),
}

impl Backup {
    /// For how many days a backup outlives its object.
    pub const RELEASED_DAYS: u64 = 7;

    /// When it is deleted, if ever: at its expiry, or some days after its release.
    pub fn ends(&self) -> Option<UnixMillis> {
        let after_release =
            self.released.map(|at| UnixMillis(at.0 + Self::RELEASED_DAYS * DAY_MILLIS));
        self.expires.into_iter().chain(after_release).min()
    }

    /// Whether a user can delete it, and has not. Only such a one keeps its store where it is.
    pub fn is_kept(&self) -> bool {
        self.kind != BackupKind::System && self.released.is_none()
    }

    /// Whether it is still being made.
    pub const fn is_under_way(&self) -> bool {
        matches!(self.state, BackupState::Begun | BackupState::Fixed(_))
    }
}

impl TableDescription {
    /// Whether its partitions are to be destroyed. One that is DELETING keeps them until its last backups are made, other
    /// regions have its last writes, and its streams have ended.
    pub fn is_doomed(&self) -> bool {
        self.status == crate::TableStatus::Deleting
            && self.archiving.is_none()
            && self.global().is_none()
            && self.deleted().is_none()
    }

    /// Whether its replicas are repaired and moved.
    pub fn is_maintained(&self) -> bool {
        self.status != crate::TableStatus::Deleting || self.deleted().is_some()
    }

    /// The restore that fills it, if one does.
    pub fn restore(&self) -> Option<&Restore> {
        match self.loading.as_ref()? {
            Loading::Restore(restore) => Some(restore),
            Loading::Import | Loading::Replica => None,
        }
    }

    /// The earliest moment that its settings allow to be restored; `None` without point-in-time recovery.
    pub fn window_start(&self, now: UnixMillis) -> Option<UnixMillis> {
        Some(self.settings.recovery?.before(now).max(self.archiving?.recovery_enabled?))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_id_of_a_backup_has_one_spelling() {
        let id = BackupId { created: UnixMillis(1_489_602_797_149), tag: 0x73d8_d5bc };
        assert_eq!(id.to_string(), "01489602797149-73d8d5bc");
        assert_eq!("01489602797149-73d8d5bc".parse(), Ok(id));
        for text in ["", "1489602797149-73d8d5bc", "01489602797149-73D8D5BC", "+1489602797149-0"] {
            assert_eq!(text.parse::<BackupId>(), Err(NoId), "{text}");
        }
    }

    #[test]
    fn a_second_is_the_state_before_its_first_millisecond() {
        let Until::At(until) = Until::second(UnixMillis(5_999)) else { panic!("no instant") };
        assert!(until < Timestamp::ZERO.after(UnixMillis(5_000)));
        assert_eq!(until.after(UnixMillis(0)).millis(), UnixMillis(5_000));
    }
}
