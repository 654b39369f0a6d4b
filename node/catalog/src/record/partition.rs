//! The record of a partition.

use std::collections::BTreeSet;

use bytes::Bytes;
use stator_model::{DescriptionVersion, Epoch, KeyRange, NodeId, PartitionId, ReplicaId, TableId};

use super::{array, open, parse, seal};
use crate::partition::following;
use crate::{Error, PartitionDescription, PlannedSplit, RecordKind, ReplicaChange};

const KIND: RecordKind = RecordKind::Partition;

mod v1 {
    use bytes::Bytes;

    pub(super) const VERSION: u8 = 1;

    #[derive(Clone, PartialEq, prost::Message)]
    pub(super) struct Partition {
        /// 16 bytes.
        #[prost(bytes = "bytes", tag = "1")]
        pub(super) table: Bytes,
        /// Empty: from the beginning.
        #[prost(bytes = "bytes", tag = "2")]
        pub(super) start: Bytes,
        /// Absent: to the end.
        #[prost(bytes = "bytes", optional, tag = "3")]
        pub(super) end: Option<Bytes>,
        #[prost(uint64, tag = "4")]
        pub(super) epoch: u64,
        #[prost(message, repeated, tag = "5")]
        pub(super) replicas: Vec<Replica>,
        #[prost(bool, tag = "6")]
        pub(super) ready: bool,
    }

    #[derive(Clone, Copy, PartialEq, prost::Message)]
    pub(super) struct Replica {
        #[prost(uint64, tag = "1")]
        pub(super) node: u64,
        #[prost(uint64, tag = "2")]
        pub(super) id: u64,
    }
}

/// A partition whose replicas are being changed, or were so that their ids do not say which is next. A version
/// of its own, so that a program that knows nothing of changes refuses the partition instead of minting an id
/// again.
mod v2 {
    pub(super) use super::v1::{Partition as Plain, Replica};

    pub(super) const VERSION: u8 = 2;

    #[derive(Clone, PartialEq, prost::Message)]
    pub(super) struct Partition {
        /// What version 1 says.
        #[prost(message, optional, tag = "1")]
        pub(super) plain: Option<Plain>,
        #[prost(uint64, tag = "2")]
        pub(super) next_replica: u64,
        /// Absent: none is under way.
        #[prost(message, optional, tag = "3")]
        pub(super) change: Option<Change>,
    }

    #[derive(Clone, Copy, PartialEq, prost::Message)]
    pub(super) struct Change {
        #[prost(message, optional, tag = "1")]
        pub(super) add: Option<Replica>,
        #[prost(message, optional, tag = "2")]
        pub(super) remove: Option<Replica>,
    }
}

/// A partition that runs under another version of its table's description than the first.
mod v3 {
    use bytes::Bytes;

    pub(super) const VERSION: u8 = 3;

    #[derive(Clone, PartialEq, prost::Message)]
    pub(super) struct Partition {
        /// The record of the partition under the first, of an earlier version.
        #[prost(bytes = "bytes", tag = "1")]
        pub(super) partition: Bytes,
        #[prost(uint64, tag = "2")]
        pub(super) version: u64,
    }
}

/// A partition that is being split, or that waits for its parent.
mod v4 {
    use bytes::Bytes;

    pub(super) const VERSION: u8 = 4;

    #[derive(Clone, PartialEq, prost::Message)]
    pub(super) struct Partition {
        /// The record of the partition without the plan, of an earlier version.
        #[prost(bytes = "bytes", tag = "1")]
        pub(super) partition: Bytes,
        #[prost(bytes = "bytes", tag = "2")]
        pub(super) border: Bytes,
        /// 0: no split is planned.
        #[prost(uint64, tag = "3")]
        pub(super) child: u64,
        #[prost(bool, tag = "4")]
        pub(super) waits_for_parent: bool,
    }
}

/// A partition that is weighed or pinned.
mod v5 {
    use bytes::Bytes;

    pub(super) const VERSION: u8 = 5;

    #[derive(Clone, PartialEq, prost::Message)]
    pub(super) struct Partition {
        /// The record of the partition that is neither, of an earlier version.
        #[prost(bytes = "bytes", tag = "1")]
        pub(super) partition: Bytes,
        #[prost(bool, tag = "2")]
        pub(super) is_weighed: bool,
        #[prost(bool, tag = "3")]
        pub(super) is_pinned: bool,
    }
}

pub(crate) fn encode(partition: &PartitionDescription) -> Bytes {
    let PartitionDescription { is_weighed, is_pinned, .. } = *partition;
    let partition = encode_unmarked(partition);
    match is_weighed || is_pinned {
        true => seal(v5::VERSION, &v5::Partition { partition, is_weighed, is_pinned }),
        false => partition,
    }
}

fn encode_unmarked(partition: &PartitionDescription) -> Bytes {
    let whole = encode_whole(partition);
    let waits_for_parent = partition.waits_for_parent;
    let (border, child) = match &partition.split {
        Some(PlannedSplit { border, child }) => (border.clone(), child.get()),
        None if waits_for_parent => (Bytes::new(), 0),
        None => return whole,
    };
    seal(v4::VERSION, &v4::Partition { partition: whole, border, child, waits_for_parent })
}

fn encode_whole(partition: &PartitionDescription) -> Bytes {
    let first = encode_first(partition);
    if partition.version == DescriptionVersion::FIRST {
        return first;
    }
    seal(v3::VERSION, &v3::Partition { partition: first, version: partition.version.get() })
}

fn encode_first(partition: &PartitionDescription) -> Bytes {
    let plain = v1::Partition {
        table: Bytes::copy_from_slice(partition.table.as_bytes()),
        start: partition.range.start.clone(),
        end: partition.range.end.clone(),
        epoch: partition.epoch.get(),
        replicas: partition.replicas.iter().copied().map(replica_message).collect(),
        ready: partition.ready,
    };
    if is_plain(partition) {
        return seal(v1::VERSION, &plain);
    }
    let change = partition.change.map(|change| v2::Change {
        add: change.add.map(replica_message),
        remove: change.remove.map(replica_message),
    });
    let next_replica = partition.next_replica.get();
    seal(v2::VERSION, &v2::Partition { plain: Some(plain), next_replica, change })
}

/// Whether version 1 says all there is to say.
fn is_plain(partition: &PartitionDescription) -> bool {
    partition.change.is_none() && partition.next_replica == following(&partition.replicas)
}

const fn replica_message((node, id): (NodeId, ReplicaId)) -> v1::Replica {
    v1::Replica { node: node.get(), id: id.get() }
}

const fn replica(message: v1::Replica) -> (NodeId, ReplicaId) {
    (NodeId::new(message.node), ReplicaId::new(message.id))
}

pub(crate) fn decode(id: PartitionId, value: &[u8]) -> Result<PartitionDescription, Error> {
    let (v5::VERSION, message) = open(KIND, value)? else { return decode_unmarked(id, value) };
    let v5::Partition { partition, is_weighed, is_pinned } = parse(KIND, message)?;
    Ok(PartitionDescription { is_weighed, is_pinned, ..decode_unmarked(id, &partition)? })
}

fn decode_unmarked(id: PartitionId, value: &[u8]) -> Result<PartitionDescription, Error> {
    let (v4::VERSION, message) = open(KIND, value)? else { return decode_whole(id, value) };
    let v4::Partition { partition, border, child, waits_for_parent } = parse(KIND, message)?;
    let whole = PartitionDescription { waits_for_parent, ..decode_whole(id, &partition)? };
    if waits_for_parent && child == 0 {
        return Ok(whole);
    }
    let is_possible = child > id.get() && whole.change.is_none();
    if !is_possible || whole.range.cut(&border).is_none() {
        return Err(Error::Field { record: KIND, field: "split" });
    }
    let child = PartitionId::new(child);
    Ok(PartitionDescription { split: Some(PlannedSplit { border, child }), ..whole })
}

fn decode_whole(id: PartitionId, value: &[u8]) -> Result<PartitionDescription, Error> {
    let (v3::VERSION, message) = open(KIND, value)? else { return decode_first(id, value) };
    let message: v3::Partition = parse(KIND, message)?;
    let version = DescriptionVersion::new(message.version);
    if version <= DescriptionVersion::FIRST {
        return Err(Error::Field { record: KIND, field: "description version" });
    }
    Ok(PartitionDescription { version, ..decode_first(id, &message.partition)? })
}

fn decode_first(id: PartitionId, value: &[u8]) -> Result<PartitionDescription, Error> {
    match open(KIND, value)? {
        (v1::VERSION, message) => from_v1(id, parse(KIND, message)?),
        (v2::VERSION, message) => from_v2(id, parse(KIND, message)?),
        (version, _) => Err(Error::UnknownVersion { record: KIND, version }),
    }
}

fn from_v1(id: PartitionId, message: v1::Partition) -> Result<PartitionDescription, Error> {
    let invalid = |field| Err(Error::Field { record: KIND, field });
    let v1::Partition { table, start, end, epoch, replicas, ready } = message;
    if id == PartitionId::CATALOG {
        return invalid("id");
    }
    if end.as_ref().is_some_and(|end| *end <= start) {
        return invalid("range");
    }
    if replicas.is_empty() {
        return invalid("replicas");
    }
    let replicas: Vec<_> = replicas.into_iter().map(replica).collect();
    Ok(PartitionDescription {
        id,
        table: TableId::from_bytes(array(KIND, "table", &table)?),
        range: KeyRange { start, end },
        epoch: Epoch::new(epoch),
        next_replica: following(&replicas),
        replicas,
        ready,
        version: DescriptionVersion::FIRST,
        change: None,
        split: None,
        waits_for_parent: false,
        is_weighed: false,
        is_pinned: false,
    })
}

fn from_v2(id: PartitionId, message: v2::Partition) -> Result<PartitionDescription, Error> {
    let invalid = |field| Error::Field { record: KIND, field };
    let plain = from_v1(id, message.plain.ok_or(invalid("version 1"))?)?;
    let change = message.change.map(|change| ReplicaChange {
        add: change.add.map(replica),
        remove: change.remove.map(replica),
    });
    let next_replica = ReplicaId::new(message.next_replica);
    let partition = PartitionDescription { change, next_replica, ..plain };
    if partition.members().iter().any(|(_, id)| *id >= next_replica) {
        return Err(invalid("next replica"));
    }
    // What version 1 can say is written so: each record has one form.
    if is_plain(&partition) || !is_possible(&partition) {
        return Err(invalid("change"));
    }
    Ok(partition)
}

/// Whether no node has two replicas, now or after the change, and at least one is left.
fn is_possible(partition: &PartitionDescription) -> bool {
    let members = partition.members();
    let (nodes, ids): (BTreeSet<_>, BTreeSet<_>) = members.iter().copied().unzip();
    let replaces = partition.change.is_none_or(|change| {
        let removes_another = |removed| !partition.replicas.contains(&removed);
        change.add.is_none() || !change.remove.is_some_and(removes_another)
    });
    let once = nodes.len() == members.len() && ids.len() == members.len();
    once && replaces && !partition.target().is_empty()
}

#[cfg(test)]
mod tests {
    use bytes::Bytes;
    use stator_model::{
        DescriptionVersion, Epoch, KeyRange, NodeId, PartitionId, ReplicaId, TableId,
    };

    use super::{decode, encode};
    use crate::{Error, PartitionDescription, PlannedSplit, RecordKind, ReplicaChange};

    const ID: PartitionId = PartitionId::new(9);

    fn partition() -> PartitionDescription {
        PartitionDescription {
            id: ID,
            table: TableId::from_bytes(*b"0123456789abcdef"),
            range: KeyRange {
                start: Bytes::from_static(&[0x40, 0]),
                end: Some(Bytes::from_static(&[0x80])),
            },
            epoch: Epoch::new(1),
            replicas: vec![
                (NodeId::new(7), ReplicaId::new(1)),
                (NodeId::new(300), ReplicaId::new(2)),
            ],
            ready: true,
            version: DescriptionVersion::FIRST,
            change: None,
            split: None,
            waits_for_parent: false,
            is_weighed: false,
            is_pinned: false,
            next_replica: ReplicaId::new(3),
        }
    }

    #[test]
    fn the_bytes_are_golden() {
        let golden = b"\x01\x0a\x100123456789abcdef\x12\x02\x40\x00\x1a\x01\x80\x20\x01\
            \x2a\x04\x08\x07\x10\x01\x2a\x05\x08\xac\x02\x10\x02\x30\x01";
        assert_eq!(encode(&partition()), golden.as_slice());
        assert_eq!(decode(ID, golden), Ok(partition()));

        let whole = PartitionDescription {
            range: KeyRange::ALL,
            replicas: vec![(NodeId::new(7), ReplicaId::new(1))],
            ready: false,
            next_replica: ReplicaId::new(2),
            ..partition()
        };
        let golden = b"\x01\x0a\x100123456789abcdef\x20\x01\x2a\x04\x08\x07\x10\x01";
        assert_eq!(encode(&whole), golden.as_slice());
        assert_eq!(decode(ID, golden), Ok(whole));
    }

    #[test]
    fn the_bytes_of_a_partition_under_a_later_version_are_golden() {
        let later = PartitionDescription { version: DescriptionVersion::new(3), ..partition() };
        let golden = [b"\x03\x0a\x2b".as_slice(), &encode(&partition()), b"\x10\x03"].concat();
        assert_eq!(encode(&later), golden);
        assert_eq!(decode(ID, &golden), Ok(later));
        let first = [b"\x03\x0a\x2b".as_slice(), &encode(&partition()), b"\x10\x01"].concat();
        let (record, field) = (RecordKind::Partition, "description version");
        assert_eq!(decode(ID, &first), Err(Error::Field { record, field }));
    }

    #[test]
    fn the_bytes_of_a_partition_that_is_being_split_are_golden() {
        let split = |border: &'static [u8], child| {
            let border = Bytes::from_static(border);
            Some(PlannedSplit { border, child: PartitionId::new(child) })
        };
        let splitting = PartitionDescription { split: split(&[0x60], 12), ..partition() };
        let golden = [b"\x04\x0a\x2b".as_slice(), &encode(&partition()), b"\x12\x01\x60\x18\x0c"];
        assert_eq!(encode(&splitting), golden.concat());
        assert_eq!(decode(ID, &golden.concat()), Ok(splitting));
        for split in [split(&[0x80], 12), split(&[0x40, 0], 12), split(&[0x60], 9)] {
            let refused = Err(Error::Field { record: RecordKind::Partition, field: "split" });
            assert_eq!(
                decode(ID, &encode(&PartitionDescription { split, ..partition() })),
                refused
            );
        }
    }

    #[test]
    fn the_bytes_of_a_partition_that_waits_for_its_parent_are_golden() {
        let waiting = PartitionDescription { waits_for_parent: true, ..partition() };
        let golden = [b"\x04\x0a\x2b".as_slice(), &encode(&partition()), b"\x20\x01"].concat();
        assert_eq!(encode(&waiting), golden);
        assert_eq!(decode(ID, &golden), Ok(waiting));
    }

    const PLAIN: &[u8] = b"\x0a\x2a\x0a\x100123456789abcdef\x12\x02\x40\x00\x1a\x01\x80\x20\x01\
        \x2a\x04\x08\x07\x10\x01\x2a\x05\x08\xac\x02\x10\x02\x30\x01";

    const fn replica(node: u64, id: u64) -> Option<(NodeId, ReplicaId)> {
        Some((NodeId::new(node), ReplicaId::new(id)))
    }

    #[test]
    fn the_bytes_of_a_partition_whose_replicas_change_are_golden() {
        let check = |change, next, rest: &[u8]| {
            let next_replica = ReplicaId::new(next);
            let changing = PartitionDescription { change, next_replica, ..partition() };
            let golden = [b"\x02".as_slice(), PLAIN, rest].concat();
            assert_eq!(encode(&changing), golden);
            assert_eq!(decode(ID, &golden), Ok(changing));
        };
        check(None, 4, b"\x10\x04");
        let change = ReplicaChange { add: replica(9, 3), remove: replica(7, 1) };
        check(Some(change), 4, b"\x10\x04\x1a\x0c\x0a\x04\x08\x09\x10\x03\x12\x04\x08\x07\x10\x01");
        let back = ReplicaChange { add: None, remove: replica(9, 3) };
        check(Some(back), 4, b"\x10\x04\x1a\x06\x12\x04\x08\x09\x10\x03");
        check(Some(ReplicaChange::default()), 3, b"\x10\x03\x1a\x00");
    }

    #[test]
    fn a_change_that_cannot_be_is_refused() {
        let record = RecordKind::Partition;
        let check = |change, next, field| {
            let next_replica = ReplicaId::new(next);
            let partition = PartitionDescription { change, next_replica, ..partition() };
            assert_eq!(decode(ID, &encode(&partition)), Err(Error::Field { record, field }));
        };
        let change = |add, remove| Some(ReplicaChange { add, remove });
        check(None, 2, "next replica");
        check(change(replica(9, 3), None), 3, "next replica");
        check(change(replica(7, 3), None), 4, "change");
        check(change(replica(7, 3), replica(7, 1)), 4, "change");
        check(change(replica(9, 2), None), 4, "change");
        check(change(replica(9, 3), replica(8, 4)), 5, "change");
        let invalid = |field| Err(Error::Field { record, field });
        assert_eq!(
            decode(ID, &[b"\x02".as_slice(), PLAIN, b"\x10\x03"].concat()),
            invalid("change")
        );
        assert_eq!(decode(ID, b"\x02\x10\x03"), invalid("version 1"));
        let only = PartitionDescription {
            replicas: replica(7, 1).into_iter().collect(),
            change: change(None, replica(7, 1)),
            ..partition()
        };
        assert_eq!(decode(ID, &encode(&only)), invalid("change"), "none would be left");
    }

    #[test]
    fn what_cannot_be_is_refused() {
        let check = |change: fn(&mut PartitionDescription), field| {
            let mut partition = partition();
            change(&mut partition);
            let refused = Err(Error::Field { record: RecordKind::Partition, field });
            assert_eq!(decode(partition.id, &encode(&partition)), refused);
        };
        check(|partition| partition.id = PartitionId::CATALOG, "id");
        check(|partition| partition.replicas.clear(), "replicas");
        check(|partition| partition.range.end = Some(Bytes::new()), "range");
        check(|partition| partition.range.end = Some(partition.range.start.clone()), "range");
        let record = RecordKind::Partition;
        assert_eq!(decode(ID, b"\x01\x2a\x00"), Err(Error::Field { record, field: "table" }));
        assert_eq!(decode(ID, b""), Err(Error::Empty { record }));
        assert_eq!(decode(ID, b"\x07x"), Err(Error::UnknownVersion { record, version: 7 }));
        assert!(matches!(
            decode(ID, b"\x01\x0a\xff\xff\xff\xff\x0f"),
            Err(Error::Malformed { .. })
        ));
    }

    #[test]
    fn marks_of_the_balancer_wrap_the_record() {
        let marked = PartitionDescription { is_weighed: true, is_pinned: true, ..partition() };
        let plain = encode(&partition());
        let golden =
            [&[5, 0x0a, u8::try_from(plain.len()).unwrap()], &*plain, b"\x10\x01\x18\x01"].concat();
        assert_eq!(encode(&marked), golden);
        assert_eq!(decode(marked.id, &golden), Ok(marked));
    }
}
