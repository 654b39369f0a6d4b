//! What sidecars and nodes say to each other beyond the API: four headers and two operations. docs/guides/sidecar.md says what they are for.
//!
//! IMPORTANT: a sidecar lives as long as its pod, so every version must work with every other. Words at the end of a header and members of
//! JSON that are not known are passed over.

mod frame;
mod routes;

use std::fmt;
use std::time::Duration;

use stator_model::{KeyHash, NodeId, PartitionId};

pub use self::frame::Frame;
pub use self::routes::{IndexRoutes, NodeRoute, PartitionRoute, RouteKeys, Routes, RoutesInput};

/// The header of each request of a sidecar, with a [`Mode`].
pub const MODE: &str = "x-stator-sidecar";
/// The header of an answer that may be cached, with a [`Keep`].
pub const KEEP: &str = "x-stator-keep";
/// The header with the [`Leader`] of the partition that a request begins in.
pub const LEADER: &str = "x-stator-leader";
/// The header of the answer to `GET /`, with the [`identity`] of the node.
pub const NODE: &str = "x-stator-node";

/// The target of the operation that takes a [`RoutesInput`] and returns [`Routes`].
pub const DESCRIBE_ROUTES: &str = "Stator_20261226.DescribeRoutes";
/// The target of the operation that answers with [`Frame`]s without end, for the subscriber in its mode.
pub const WATCH: &str = "Stator_20261226.Watch";

/// A stream has a frame at least so often.
pub const BEAT: Duration = Duration::from_secs(5);
/// How long an answer is cached that no leader watches.
pub const UNWATCHED: Duration = Duration::from_secs(1);

/// One stream of frames. Its sidecar draws it, and never uses it again.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct SubscriberId(pub u128);

/// How an eventually consistent read is to be done. It is charged the same in each case.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Mode {
    /// As for any client.
    Any,
    /// As a consistent read.
    Leader,
    /// Likewise, and this subscriber gets a frame when what was read changes.
    Watch(SubscriberId),
}

/// For how long an answer may be cached, from when its request was sent.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Keep {
    /// Whole milliseconds.
    pub lifetime: Duration,
    /// What the leader watches, and in which partition.
    pub watched: Option<(KeyHash, PartitionId)>,
}

/// The node that leads a partition, as far as the node that answers knows.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Leader {
    /// The partition.
    pub partition: PartitionId,
    /// The node.
    pub node: NodeId,
}

/// What a node adds to an answer for a sidecar.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Hints {
    /// `None`: the answer must not be cached.
    pub keep: Option<Keep>,
    /// `None`: it is not known, or the request is not about the items of a partition.
    pub leader: Option<Leader>,
}

/// What tells a node from all others. An address may lead elsewhere from where a sidecar runs.
pub fn identity(cluster: &str, node: NodeId) -> String {
    format!("{cluster} {}", node.get())
}

impl Mode {
    /// Reads a header. A mode of a later version gets the newest answer that there is.
    pub fn parse(text: &str) -> Self {
        let mut words = text.split(' ');
        match (words.next(), words.next().and_then(|id| u128::from_str_radix(id, 16).ok())) {
            (Some("any"), _) => Self::Any,
            (Some("watch"), Some(id)) => Self::Watch(SubscriberId(id)),
            _ => Self::Leader,
        }
    }
}

impl fmt::Display for Mode {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Any => f.write_str("any"),
            Self::Leader => f.write_str("leader"),
            Self::Watch(SubscriberId(id)) => write!(f, "watch {id:032x}"),
        }
    }
}

impl Keep {
    /// That of an answer that no leader watches.
    pub const BRIEFLY: Self = Self { lifetime: UNWATCHED, watched: None };

    /// Reads a header.
    pub fn parse(text: &str) -> Option<Self> {
        let mut numbers = numbers(text);
        let lifetime = Duration::from_millis(numbers.next()?);
        let watched = numbers.next().map(KeyHash).zip(numbers.next().map(PartitionId::new));
        Some(Self { lifetime, watched })
    }
}

impl fmt::Display for Keep {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.lifetime.as_millis())?;
        self.watched
            .map_or(Ok(()), |(hash, partition)| write!(f, " {} {}", hash.0, partition.get()))
    }
}

impl Leader {
    /// Reads a header.
    pub fn parse(text: &str) -> Option<Self> {
        let mut numbers = numbers(text);
        let partition = PartitionId::new(numbers.next()?);
        Some(Self { partition, node: NodeId::new(numbers.next()?) })
    }
}

impl fmt::Display for Leader {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {}", self.partition.get(), self.node.get())
    }
}

fn numbers(text: &str) -> impl Iterator<Item = u64> {
    text.split(' ').map_while(|word| word.parse().ok())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_headers_never_change_and_may_grow() {
        let watch = format!("watch {:0>32}", "ff");
        let modes = [(Mode::Any, "any"), (Mode::Leader, "leader")];
        for (mode, text) in modes.into_iter().chain([(Mode::Watch(SubscriberId(255)), &*watch)]) {
            assert_eq!(mode.to_string(), text);
            assert_eq!(Mode::parse(&format!("{text} more")), mode);
        }
        assert_eq!(Mode::parse("later"), Mode::Leader);

        let partition = PartitionId::new(7);
        let watched = Keep { watched: Some((KeyHash(9), partition)), ..Keep::BRIEFLY };
        for (keep, text) in [(Keep::BRIEFLY, "1000"), (watched, "1000 9 7")] {
            assert_eq!(keep.to_string(), text);
            assert_eq!(Keep::parse(&format!("{text} more")), Some(keep));
        }
        let leader = Leader { partition, node: NodeId::new(3) };
        assert_eq!(leader.to_string(), "7 3");
        assert_eq!((Leader::parse("7 3 1"), Leader::parse("7")), (Some(leader), None));
    }
}
