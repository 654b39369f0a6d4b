//! The reports of health that go with greetings. Field numbers never change, like those of [`crate::message`].

use prost::Message;
use stator_model::{NodeId, UnixMillis};

use super::{Cause, Trouble};

/// What a node tells one other.
#[derive(Clone, PartialEq, Eq, Message)]
pub struct HealthMessage {
    /// When it was sent, in microseconds on the sender's clock.
    #[prost(uint64, tag = "1")]
    pub stamp: u64,
    /// The receiver's last stamp, plus the time since that has arrived; 0 if none has.
    #[prost(uint64, tag = "2")]
    pub echo: u64,
    /// That of the sender, and those of nodes from which the receiver gets nothing.
    #[prost(message, repeated, tag = "3")]
    pub reports: Vec<Report>,
}

/// What a node says of itself.
#[derive(Clone, PartialEq, Eq, Message)]
pub struct Report {
    /// The node.
    #[prost(fixed64, tag = "1")]
    pub node: u64,
    /// For how long the sender has had it.
    #[prost(uint64, tag = "2")]
    pub age_micros: u64,
    /// The nodes from which it receives nothing.
    #[prost(fixed64, repeated, tag = "3")]
    pub missed: Vec<u64>,
    /// Its median sync.
    #[prost(uint64, tag = "4")]
    pub sync_micros: u64,
    /// Its round trip to the nearest majority of nodes.
    #[prost(uint64, tag = "5")]
    pub round_trip_micros: u64,
    /// What has lasted.
    #[prost(message, repeated, tag = "6")]
    pub troubles: Vec<ReportedTrouble>,
    /// Why it turns clients away.
    #[prost(message, optional, tag = "7")]
    pub unable: Option<ReportedTrouble>,
    /// It has no symptom that keeps it from serving clients.
    #[prost(bool, tag = "8")]
    pub can_serve: bool,
    /// It has none that keeps it from leading.
    #[prost(bool, tag = "9")]
    pub can_lead: bool,
    /// It was unfit a short while ago, and gets leadership only from a node that is unfit now.
    #[prost(bool, tag = "10")]
    pub is_on_probation: bool,
    /// It leads some group.
    #[prost(bool, tag = "11")]
    pub leads: bool,
    /// Up to where it has applied the catalog.
    #[prost(uint64, tag = "12")]
    pub catalog_index: u64,
    /// The nodes of voters that lag in groups which it leads.
    #[prost(fixed64, repeated, tag = "13")]
    pub lagging_nodes: Vec<u64>,
    /// How many partitions those are.
    #[prost(uint64, tag = "14")]
    pub lagging_partitions: u64,
}

/// A [`Trouble`].
#[derive(Clone, Copy, PartialEq, Eq, Message)]
pub struct ReportedTrouble {
    /// The number of its cause.
    #[prost(uint32, tag = "1")]
    pub cause: u32,
    /// The other end of a link.
    #[prost(fixed64, tag = "2")]
    pub peer: u64,
    /// Milliseconds since the Unix epoch.
    #[prost(uint64, tag = "3")]
    pub since: u64,
}

/// The place of a cause here is its number. New ones go to the end.
const fn causes(peer: NodeId) -> [Cause; 9] {
    [
        Cause::Silent,
        Cause::CutOff,
        Cause::DiskStalled,
        Cause::SlowDisk,
        Cause::SlowLinks,
        Cause::LinkCut(peer),
        Cause::StaleCatalog,
        Cause::Lagging,
        Cause::Diverged,
    ]
}

impl From<Trouble> for ReportedTrouble {
    fn from(Trouble { cause, since }: Trouble) -> Self {
        let peer = cause.peer().unwrap_or(NodeId::new(0));
        let number = (0..).zip(causes(peer)).find(|(_, listed)| *listed == cause);
        let number = number.map_or(u32::MAX, |(number, _)| number);
        Self { cause: number, peer: peer.get(), since: since.0 }
    }
}

impl ReportedTrouble {
    /// `None` if its cause is of a later version.
    pub(super) fn known(self) -> Option<Trouble> {
        let cause = *causes(NodeId::new(self.peer)).get(usize::try_from(self.cause).ok()?)?;
        Some(Trouble { cause, since: UnixMillis(self.since) })
    }
}
