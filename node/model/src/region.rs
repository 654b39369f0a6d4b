//! Regions: the other clusters that this one trusts, and the stamps by which all agree on the last write of an item.

use crate::{ClusterId, Timestamp};

/// A member of a table, as the table here numbers them: see [`Replication`](crate::Replication).
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct RegionId(pub u16);

impl RegionId {
    /// The table in this cluster.
    pub const HERE: Self = Self(0);
}

/// When and where an item was written.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Stamp {
    /// When.
    pub at: Timestamp,
    /// Where.
    pub region: RegionId,
}

impl Stamp {
    /// That of a write in this cluster.
    pub const fn here(at: Timestamp) -> Self {
        Self { at, region: RegionId::HERE }
    }
}

/// The last write of a key in a global table.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LastWrite {
    /// Its stamp. The delete of an item that has expired has the stamp of that item.
    pub stamp: Stamp,
    /// Whether it left no item.
    pub is_delete: bool,
}

/// Another cluster, which may hold replicas of tables.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RemoteCluster {
    /// The name of its region.
    pub region: String,
    /// Its id.
    pub cluster: ClusterId,
    /// `host:port` of its port for regions.
    pub address: String,
    /// The certificates of its authorities, in PEM. `None` where nodes have no certificates.
    pub ca: Option<String>,
    /// Whether its clients may use the tables here, by requests that they sign for this region.
    pub accepts_clients: bool,
}

/// Whether a region can have this name: it becomes a part of ARNs and texts.
pub fn is_region_name(name: &str) -> bool {
    let is_plain = |byte: u8| byte.is_ascii_lowercase() || byte.is_ascii_digit() || byte == b'-';
    (1..=32).contains(&name.len()) && name.bytes().all(is_plain)
}
