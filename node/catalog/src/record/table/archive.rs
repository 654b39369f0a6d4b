//! In the record of a table: that it is archived, and that it is loaded.

use stator_model::{
    self as model, ArchivedTable, BackupId, ClusterId, DescriptionVersion, PartitionId, TableId,
    Timestamp, UnixMillis, Until,
};

#[derive(Clone, Copy, PartialEq, prost::Message)]
pub(super) struct Archiving {
    #[prost(uint64, tag = "1")]
    since: u64,
    #[prost(uint64, optional, tag = "2")]
    recovery_enabled: Option<u64>,
}

impl From<model::Archiving> for Archiving {
    fn from(it: model::Archiving) -> Self {
        Self { since: it.since.get(), recovery_enabled: it.recovery_enabled.map(|at| at.0) }
    }
}

impl From<Archiving> for model::Archiving {
    fn from(it: Archiving) -> Self {
        let since = DescriptionVersion::new(it.since);
        Self { since, recovery_enabled: it.recovery_enabled.map(UnixMillis) }
    }
}

#[derive(Clone, PartialEq, prost::Message)]
pub(super) struct Loading {
    /// Absent: an import, or a replica.
    #[prost(message, optional, tag = "1")]
    restore: Option<Restore>,
    #[prost(bool, tag = "2")]
    is_replica: bool,
}

#[derive(Clone, PartialEq, prost::Message)]
pub(super) struct Restore {
    #[prost(string, tag = "1")]
    store: String,
    #[prost(bytes = "vec", tag = "2")]
    cluster: Vec<u8>,
    #[prost(string, tag = "3")]
    name: String,
    #[prost(bytes = "vec", tag = "4")]
    id: Vec<u8>,
    /// Absent: the end of the archive.
    #[prost(fixed64, optional, tag = "5")]
    until: Option<u64>,
    #[prost(uint64, tag = "6")]
    moment: u64,
    #[prost(string, optional, tag = "7")]
    backup: Option<String>,
    #[prost(uint64, tag = "8")]
    items: u64,
    #[prost(uint64, repeated, tag = "9")]
    left: Vec<u64>,
    #[prost(string, optional, tag = "10")]
    problem: Option<String>,
    /// From [`FeatureLevel::PAUSED_EXPIRY`](crate::FeatureLevel::PAUSED_EXPIRY) on.
    #[prost(string, optional, tag = "11")]
    paused_expiry: Option<String>,
}

impl From<&model::Loading> for Loading {
    fn from(loading: &model::Loading) -> Self {
        let is_replica = *loading == model::Loading::Replica;
        let model::Loading::Restore(it) = loading else {
            return Self { restore: None, is_replica };
        };
        Self { restore: Some(Restore::from(&**it)), is_replica }
    }
}

impl From<&model::Restore> for Restore {
    fn from(it: &model::Restore) -> Self {
        Self {
            store: it.store.clone(),
            cluster: it.source.cluster.0.to_vec(),
            name: it.source.name.clone(),
            id: it.source.id.as_bytes().to_vec(),
            until: match it.until {
                Until::At(at) => Some(at.bits()),
                Until::End => None,
            },
            moment: it.moment.0,
            backup: it.backup.map(|id| id.to_string()),
            items: it.items,
            left: it.left.iter().map(|id| id.get()).collect(),
            problem: it.problem.clone(),
            paused_expiry: it.paused_expiry.clone(),
        }
    }
}

impl Loading {
    /// `None` if an id is none.
    pub(super) fn loading(self) -> Option<model::Loading> {
        if self.is_replica {
            return Some(model::Loading::Replica);
        }
        let Some(it) = self.restore else { return Some(model::Loading::Import) };
        Some(model::Loading::Restore(Box::new(it.restore()?)))
    }
}

impl Restore {
    /// `None` if an id is none.
    pub(super) fn restore(self) -> Option<model::Restore> {
        let cluster = ClusterId(self.cluster.try_into().ok()?);
        let id = TableId::from_bytes(self.id.try_into().ok()?);
        Some(model::Restore {
            store: self.store,
            source: ArchivedTable { cluster, name: self.name, id },
            until: self.until.map(Timestamp::from_bits).map_or(Until::End, Until::At),
            moment: UnixMillis(self.moment),
            backup: self.backup.map(|id| id.parse::<BackupId>()).transpose().ok()?,
            items: self.items,
            left: self.left.into_iter().map(PartitionId::new).collect(),
            problem: self.problem,
            paused_expiry: self.paused_expiry,
        })
    }
}
