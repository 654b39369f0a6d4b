//! The record of the catalog itself.

use bytes::Bytes;
use stator_model::clock::ClockStep;
use stator_model::{
    Difference, Hidden, NodeId, PartitionId, ReplicaId, TableId, ThroughputMode, UnixMillis,
};

use super::{array, open, parse, seal};
use crate::{Error, FeatureLevel, FeatureRange, LaterClaim, Meta, RecordKind};

const KIND: RecordKind = RecordKind::Meta;

mod v1 {
    use bytes::Bytes;

    pub(super) const VERSION: u8 = 1;

    #[derive(Clone, PartialEq, prost::Message)]
    pub(super) struct Meta {
        /// The format of the catalog as a whole; a build refuses one that it does not know.
        #[prost(uint32, tag = "1")]
        pub(super) format: u32,
        /// 16 bytes.
        #[prost(bytes = "bytes", tag = "2")]
        pub(super) cluster: Bytes,
        #[prost(uint64, tag = "3")]
        pub(super) node: u64,
        #[prost(uint64, tag = "4")]
        pub(super) replica: u64,
        #[prost(uint64, tag = "5")]
        pub(super) next_partition: u64,
    }
}

/// All of version 1, under the same numbers, and what came with records of nodes. A version of its own, so
/// that a program that knows nothing of them refuses the catalog.
mod v2 {
    use bytes::Bytes;

    pub(super) const VERSION: u8 = 2;

    #[derive(Clone, PartialEq, prost::Message)]
    pub(super) struct Meta {
        #[prost(uint32, tag = "1")]
        pub(super) format: u32,
        /// 16 bytes.
        #[prost(bytes = "bytes", tag = "2")]
        pub(super) cluster: Bytes,
        #[prost(uint64, tag = "3")]
        pub(super) node: u64,
        #[prost(uint64, tag = "4")]
        pub(super) replica: u64,
        #[prost(uint64, tag = "5")]
        pub(super) next_partition: u64,
        #[prost(uint32, tag = "6")]
        pub(super) level: u32,
        #[prost(uint64, tag = "7")]
        pub(super) next_catalog_replica: u64,
        /// 0 ignore, 1 enforce, 2 strict. Only at a level that programs without it refuse.
        #[prost(uint32, tag = "8")]
        pub(super) throughput: u32,
        /// Likewise.
        #[prost(bool, tag = "9")]
        pub(super) is_balance_paused: bool,
        /// Likewise. Ids of 16 bytes.
        #[prost(bytes = "bytes", repeated, tag = "10")]
        pub(super) unchecked_tables: Vec<Bytes>,
        /// Likewise.
        #[prost(message, repeated, tag = "11")]
        pub(super) later_claims: Vec<LaterClaim>,
        /// Likewise.
        #[prost(message, repeated, tag = "12")]
        pub(super) clock_steps: Vec<ClockStep>,
        /// Likewise.
        #[prost(message, repeated, tag = "13")]
        pub(super) differences: Vec<Difference>,
    }

    #[derive(Clone, PartialEq, prost::Message)]
    pub(super) struct Difference {
        /// 16 bytes.
        #[prost(bytes = "bytes", tag = "1")]
        pub(super) table: Bytes,
        #[prost(uint64, tag = "2")]
        pub(super) first_hash: u64,
        #[prost(uint64, tag = "3")]
        pub(super) last_hash: u64,
        /// Unix milliseconds.
        #[prost(uint64, tag = "4")]
        pub(super) second: u64,
        #[prost(string, repeated, tag = "5")]
        pub(super) keys: Vec<String>,
    }

    /// Unix milliseconds.
    #[derive(Clone, Copy, PartialEq, prost::Message)]
    pub(super) struct ClockStep {
        #[prost(uint64, tag = "1")]
        pub(super) began: u64,
        #[prost(uint64, tag = "2")]
        pub(super) from: u64,
        #[prost(uint64, tag = "3")]
        pub(super) to: u64,
    }

    #[derive(Clone, PartialEq, prost::Message)]
    pub(super) struct LaterClaim {
        #[prost(uint64, tag = "1")]
        pub(super) node: u64,
        /// 16 bytes.
        #[prost(bytes = "bytes", tag = "2")]
        pub(super) life: Bytes,
    }
}

/// The same, as a version to come may write it: see [`FeatureLevel::NEXT`].
const NEXT_VERSION: u8 = 3;

/// A catalog of version 1 has one node, and so one replica.
impl From<v1::Meta> for v2::Meta {
    fn from(meta: v1::Meta) -> Self {
        Self {
            format: meta.format,
            cluster: meta.cluster,
            node: meta.node,
            replica: meta.replica,
            next_partition: meta.next_partition,
            level: FeatureLevel::ONE_NODE.get(),
            next_catalog_replica: meta.replica.saturating_add(1),
            throughput: 0,
            is_balance_paused: false,
            unchecked_tables: Vec::new(),
            later_claims: Vec::new(),
            differences: Vec::new(),
            clock_steps: Vec::new(),
        }
    }
}

/// The only format of the catalog so far.
const FORMAT: u32 = 1;

pub(crate) fn encode(meta: &Meta) -> Bytes {
    let format = FORMAT;
    let cluster = Bytes::copy_from_slice(&meta.cluster);
    let (node, replica) = (meta.node.get(), meta.replica.get());
    let next_partition = meta.next_partition.get();
    if meta.level < FeatureLevel::NODES {
        let message = v1::Meta { format, cluster, node, replica, next_partition };
        return seal(v1::VERSION, &message);
    }
    let level = meta.level.get();
    let next_catalog_replica = meta.next_catalog_replica.get();
    let throughput = match meta.throughput {
        ThroughputMode::Ignore => 0,
        ThroughputMode::Enforce => 1,
        ThroughputMode::Strict => 2,
    };
    let claim = |claim: &LaterClaim| v2::LaterClaim {
        node: claim.node.get(),
        life: Bytes::copy_from_slice(&claim.life),
    };
    let step = |it: &ClockStep| v2::ClockStep { began: it.began.0, from: it.from.0, to: it.to.0 };
    let difference = |it: &Difference| v2::Difference {
        table: Bytes::copy_from_slice(it.table.as_bytes()),
        first_hash: it.hashes.0,
        last_hash: it.hashes.1,
        second: it.second.0,
        keys: it.keys.0.clone(),
    };
    let message = v2::Meta {
        differences: meta.differences.iter().map(difference).collect(),
        clock_steps: meta.clock_steps.iter().map(step).collect(),
        later_claims: meta.later_claims.iter().map(claim).collect(),
        format,
        cluster,
        node,
        replica,
        next_partition,
        level,
        next_catalog_replica,
        throughput,
        is_balance_paused: meta.is_balance_paused,
        unchecked_tables: meta
            .unchecked_tables
            .iter()
            .map(|id| Bytes::copy_from_slice(id.as_bytes()))
            .collect(),
    };
    let is_next = cfg!(next_format) && meta.level >= FeatureLevel::NEXT;
    seal(if is_next { NEXT_VERSION } else { v2::VERSION }, &message)
}

pub(crate) fn decode(value: &[u8]) -> Result<Meta, Error> {
    match open(KIND, value)? {
        (v1::VERSION, message) => v2::Meta::from(parse::<v1::Meta>(KIND, message)?).try_into(),
        (version, message)
            if version == v2::VERSION || cfg!(next_format) && version == NEXT_VERSION =>
        {
            let meta: Meta = parse::<v2::Meta>(KIND, message)?.try_into()?;
            // A lower level is written as version 1: each record has one form.
            let is_next = version == NEXT_VERSION;
            if meta.level < FeatureLevel::NODES || is_next != (meta.level >= FeatureLevel::NEXT) {
                return Err(Error::Field { record: KIND, field: "level" });
            }
            Ok(meta)
        }
        (version, _) => Err(Error::UnknownVersion { record: KIND, version }),
    }
}

impl TryFrom<v2::Meta> for Meta {
    type Error = Error;

    fn try_from(message: v2::Meta) -> Result<Self, Error> {
        let invalid = |field| Err(Error::Field { record: KIND, field });
        if message.format != FORMAT {
            return invalid("format");
        }
        if message.next_partition == PartitionId::CATALOG.get() {
            return invalid("next partition");
        }
        let level = FeatureLevel::new(message.level);
        if !FeatureRange::SUPPORTED.contains(level) {
            return Err(Error::UnknownLevel { level });
        }
        let table = |id: &Bytes| array(KIND, "unchecked table", id).map(TableId::from_bytes);
        let claim = |claim: &v2::LaterClaim| {
            let life = array(KIND, "later claim", &claim.life)?;
            Ok(LaterClaim { node: NodeId::new(claim.node), life })
        };
        let step = |it: &v2::ClockStep| ClockStep {
            began: UnixMillis(it.began),
            from: UnixMillis(it.from),
            to: UnixMillis(it.to),
        };
        let difference = |it: &v2::Difference| {
            Ok(Difference {
                table: TableId::from_bytes(array(KIND, "difference", &it.table)?),
                hashes: (it.first_hash, it.last_hash),
                second: UnixMillis(it.second),
                keys: Hidden(it.keys.clone()),
            })
        };
        Ok(Self {
            differences: message
                .differences
                .iter()
                .map(difference)
                .collect::<Result<_, Error>>()?,
            clock_steps: message.clock_steps.iter().map(step).collect(),
            later_claims: message.later_claims.iter().map(claim).collect::<Result<_, Error>>()?,
            unchecked_tables: message
                .unchecked_tables
                .iter()
                .map(table)
                .collect::<Result<_, _>>()?,
            cluster: array(KIND, "cluster", &message.cluster)?,
            node: NodeId::new(message.node),
            replica: ReplicaId::new(message.replica),
            next_partition: PartitionId::new(message.next_partition),
            level,
            next_catalog_replica: ReplicaId::new(message.next_catalog_replica),
            is_balance_paused: message.is_balance_paused,
            throughput: match message.throughput {
                0 => ThroughputMode::Ignore,
                1 => ThroughputMode::Enforce,
                2 => ThroughputMode::Strict,
                _ => return invalid("throughput"),
            },
        })
    }
}

#[cfg(test)]
mod tests {
    use stator_model::{NodeId, PartitionId, ReplicaId};

    use super::{
        ClockStep, Difference, Hidden, TableId, ThroughputMode, UnixMillis, decode, encode,
    };
    use crate::{Error, FeatureLevel, LaterClaim, Meta, RecordKind};

    #[test]
    fn the_bytes_are_golden() {
        let meta = Meta {
            cluster: *b"0123456789abcdef",
            node: NodeId::new(7),
            replica: ReplicaId::new(1),
            next_partition: PartitionId::new(300),
            level: FeatureLevel::ONE_NODE,
            next_catalog_replica: ReplicaId::new(2),
            throughput: ThroughputMode::Ignore,
            is_balance_paused: false,
            unchecked_tables: Vec::new(),
            later_claims: Vec::new(),
            differences: Vec::new(),
            clock_steps: Vec::new(),
        };
        let strict = Meta {
            level: FeatureLevel::THROUGHPUT,
            throughput: ThroughputMode::Strict,
            ..meta.clone()
        };
        assert!(encode(&strict).ends_with(b"\x30\x07\x38\x02\x40\x02"));
        assert_eq!(decode(&encode(&strict)), Ok(strict));
        let paused = Meta { level: FeatureLevel::BALANCE, is_balance_paused: true, ..meta.clone() };
        assert!(encode(&paused).ends_with(b"\x30\x0e\x38\x02\x48\x01"));
        assert_eq!(decode(&encode(&paused)), Ok(paused));
        let unchecked = Meta {
            level: FeatureLevel::CHECKED_COMPRESSION,
            unchecked_tables: vec![TableId::from_bytes(*b"fedcba9876543210")],
            ..meta.clone()
        };
        assert!(encode(&unchecked).ends_with(b"\x30\x0f\x38\x02\x52\x10fedcba9876543210"));
        assert_eq!(decode(&encode(&unchecked)), Ok(unchecked));
        let later_claims = vec![LaterClaim { node: NodeId::new(3), life: *b"fedcba9876543210" }];
        let past = Meta { level: FeatureLevel::LOG_MARKS, later_claims, ..meta.clone() };
        assert!(encode(&past).ends_with(b"\x38\x02\x5a\x14\x08\x03\x12\x10fedcba9876543210"));
        assert_eq!(decode(&encode(&past)), Ok(past));
        let [began, from, to] = [1, 2, 3].map(UnixMillis);
        let stepped = Meta {
            level: FeatureLevel::STEADY_TIME,
            clock_steps: vec![ClockStep { began, from, to }],
            ..meta.clone()
        };
        assert!(encode(&stepped).ends_with(b"\x38\x02\x62\x06\x08\x01\x10\x02\x18\x03"));
        assert_eq!(decode(&encode(&stepped)), Ok(stepped));
        let (table, keys) =
            (TableId::from_bytes(*b"fedcba9876543210"), Hidden(vec!["k".to_owned()]));
        let differences = vec![Difference { table, hashes: (1, 2), second: to, keys }];
        let differing = Meta { level: FeatureLevel::PROOFS, differences, ..meta.clone() };
        let end = b"\x6a\x1b\x0a\x10fedcba9876543210\x10\x01\x18\x02\x20\x03\x2a\x01k";
        assert!(encode(&differing).ends_with(end));
        assert_eq!(decode(&encode(&differing)), Ok(differing));
        let golden = b"\x01\x08\x01\x12\x100123456789abcdef\x18\x07\x20\x01\x28\xac\x02";
        assert_eq!(encode(&meta), golden.as_slice());
        assert_eq!(decode(golden), Ok(meta.clone()));

        let newer =
            Meta { level: FeatureLevel::NODES, next_catalog_replica: ReplicaId::new(5), ..meta };
        let golden =
            b"\x02\x08\x01\x12\x100123456789abcdef\x18\x07\x20\x01\x28\xac\x02\x30\x02\x38\x05";
        assert_eq!(encode(&newer), golden.as_slice());
        assert_eq!(decode(golden), Ok(newer));
    }

    #[test]
    fn what_cannot_be_is_refused() {
        let field = |field| Err(Error::Field { record: RecordKind::Meta, field });
        assert_eq!(decode(b""), Err(Error::Empty { record: RecordKind::Meta }));
        assert_eq!(
            decode(b"\x03"),
            Err(Error::UnknownVersion { record: RecordKind::Meta, version: 3 })
        );
        assert!(matches!(decode(b"\x01\x12\x7f"), Err(Error::Malformed { .. })));
        assert_eq!(decode(b"\x01"), field("format"));
        assert_eq!(decode(b"\x01\x08\x02"), field("format"));
        assert_eq!(decode(b"\x01\x08\x01"), field("next partition"));
        assert_eq!(decode(b"\x01\x08\x01\x28\x01\x12\x01x"), field("cluster"));
        let level = |raw| Err(Error::UnknownLevel { level: FeatureLevel::new(raw) });
        assert_eq!(decode(b"\x02\x08\x01\x28\x01"), level(0));
        assert_eq!(decode(b"\x02\x08\x01\x28\x01\x30\x63"), level(99));
        let first =
            b"\x02\x08\x01\x12\x100123456789abcdef\x18\x07\x20\x01\x28\xac\x02\x30\x01\x38\x05";
        assert_eq!(decode(first), field("level"));
    }
}
