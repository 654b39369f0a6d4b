use proptest::prelude::*;

use super::*;

fn full() -> PartitionState {
    PartitionState {
        applied: LogIndex::new(300),
        applied_term: Term::new(2),
        conf_state: ConfState {
            voters: vec![ReplicaId::new(1), ReplicaId::new(2)],
            learners: vec![ReplicaId::new(3)],
            voters_outgoing: vec![ReplicaId::new(4)],
            learners_next: vec![ReplicaId::new(5)],
            auto_leave: true,
            sealed: 7,
        },
        epoch: Epoch::new(6),
        range: KeyRange { start: Bytes::from_static(b"a"), end: Some(Bytes::new()) },
        table: Some(TableId::from_bytes([9; 16])),
        description_version: DescriptionVersion::new(7),
        highest: Timestamp::from_bits(8),
        origin: Some(Origin { parent: PartitionId::new(0), at: Timestamp::ZERO }),
        last_split: None,
        next: None,
        items: 9,
        bytes: 10,
        local_indexes: vec![
            IndexTotals { index: LocalIndexId(1), entries: 11, bytes: 12 },
            IndexTotals { index: LocalIndexId(2), entries: 0, bytes: 0 },
        ],
        shard: Some(OpenShard {
            shard: Shard {
                stream: UnixMillis(13),
                started: Timestamp::from_bits(14),
                parent: Some(Timestamp::from_bits(15)),
                ended: None,
            },
            bytes: 16,
        }),
    }
}

#[test]
fn the_bytes_of_a_state_never_change() {
    let bytes = [
        &[1][..],                        // version
        &[0x08, 0xac, 0x02, 0x10, 2],    // applied, its term
        &[0x1a, 17],                     // members
        &[0x0a, 2, 1, 2, 0x12, 1, 3],    // voters, learners
        &[0x1a, 1, 4, 0x22, 1, 5],       // outgoing voters, next learners
        &[0x28, 1, 0x30, 7],             // left by itself, sealed
        &[0x20, 6],                      // epoch
        &[0x2a, 1, b'a', 0x32, 0],       // range
        &[0x3a, 16],                     // table
        &[9; 16],                        //
        &[0x40, 7],                      // description version
        &[0x49, 8, 0, 0, 0, 0, 0, 0, 0], // highest timestamp
        &[0x50, 0],                      // parent
        &[0x58, 9, 0x60, 10],            // items, their bytes
    ]
    .concat();
    let indexes = [
        &[0x6a, 6, 8, 1, 0x10, 11, 0x18, 12][..], // an index, its entries, their bytes
        &[0x6a, 2, 8, 2],                         // another, empty
    ];
    let indexed = [&bytes[..], &indexes.concat()].concat();
    let shard = [
        &[0x72, 22, 8, 13][..],           // a shard, its stream
        &[0x11, 14, 0, 0, 0, 0, 0, 0, 0], // when it started
        &[0x19, 15, 0, 0, 0, 0, 0, 0, 0], // when its parent did
        &[0x20, 16],                      // bytes of its records
    ];
    let listened = [&indexed[..], &shard.concat()].concat();
    assert_eq!(full().encode(), listened);
    assert_eq!(PartitionState::decode(&listened), Ok(full()));
    let (index, term, at) = (LogIndex::new(18), Term::new(19), Timestamp::from_bits(20));
    let split = PartitionState {
        origin: Some(Origin { parent: PartitionId::new(0), at: Timestamp::from_bits(17) }),
        last_split: Some(LastSplit { index, term, at }),
        next: Some(PartitionId::new(21)),
        ..full()
    };
    let of_split = [
        &listened[..],
        &[0x79, 17, 0, 0, 0, 0, 0, 0, 0], // when it was split off
        &[0x82, 1, 13, 8, 18, 16, 19],    // its last split: index, term
        &[0x19, 20, 0, 0, 0, 0, 0, 0, 0], // timestamp
        &[0x88, 1, 21],                   // the next partition
    ];
    assert_eq!(split.encode(), of_split.concat());
    assert_eq!(PartitionState::decode(&of_split.concat()), Ok(split));
    // What was written before there were streams, and before there were indexes.
    let before = PartitionState { shard: None, ..full() };
    assert_eq!(before.encode(), indexed);
    assert_eq!(PartitionState::decode(&indexed), Ok(before.clone()));
    let before = PartitionState { local_indexes: Vec::new(), ..before };
    assert_eq!(before.encode(), bytes);
    assert_eq!(PartitionState::decode(&bytes), Ok(before));
    let blank = PartitionState::blank();
    assert_eq!(blank.encode(), [1, 0x1a, 0]);
    assert_eq!(PartitionState::decode(&[1, 0x1a, 0]), Ok(blank));
}

#[test]
fn a_state_that_is_none_is_refused() {
    let problem = |bytes: &[u8]| PartitionState::decode(bytes).unwrap_err().problem;
    assert_eq!(problem(&[]), Problem::CutShort);
    assert_eq!(problem(&[2, 0x1a, 0]), Problem::Version(2));
    assert_eq!(problem(&[1, 0x3a, 15]), Problem::Field);
    assert_eq!(problem(&[1, 0x6a, 3, 8, 0x80, 2]), Problem::Field);
    assert_eq!(problem(&[&[1, 0x3a, 15][..], &[9; 15]].concat()), Problem::Field);
}

fn replicas() -> impl Strategy<Value = Vec<ReplicaId>> {
    prop::collection::vec(any::<u64>().prop_map(ReplicaId::new), 0..4)
}

fn conf_states() -> impl Strategy<Value = ConfState> {
    (replicas(), replicas(), replicas(), replicas(), any::<(bool, u64)>()).prop_map(
        |(voters, learners, voters_outgoing, learners_next, (auto_leave, sealed))| ConfState {
            voters,
            learners,
            voters_outgoing,
            learners_next,
            auto_leave,
            sealed,
        },
    )
}

fn states() -> impl Strategy<Value = PartitionState> {
    let bytes = || prop::collection::vec(any::<u8>(), 0..20).prop_map(Bytes::from);
    let range = (bytes(), prop::option::of(bytes()));
    let table = prop::option::of(any::<[u8; 16]>().prop_map(TableId::from_bytes));
    let parent = prop::option::of(any::<u64>().prop_map(PartitionId::new));
    let index = (any::<u8>(), any::<u64>(), any::<u64>()).prop_map(|(index, entries, bytes)| {
        IndexTotals { index: LocalIndexId(index), entries, bytes }
    });
    let indexes = prop::collection::vec(index, 0..3);
    let shard = prop::option::of(any::<(u64, u64, Option<u64>, u64)>().prop_map(
        |(stream, started, parent, bytes)| {
            let (stream, started) = (UnixMillis(stream), Timestamp::from_bits(started));
            let parent = parent.map(Timestamp::from_bits);
            OpenShard { shard: Shard { stream, started, parent, ended: None }, bytes }
        },
    ));
    (any::<[u64; 7]>(), conf_states(), range, table, parent, indexes, shard).prop_map(
        |(
            [applied, term, epoch, version, highest, items, size],
            conf_state,
            (start, end),
            table,
            parent,
            local_indexes,
            shard,
        )| {
            PartitionState {
                applied: LogIndex::new(applied),
                applied_term: Term::new(term),
                conf_state,
                epoch: Epoch::new(epoch),
                range: KeyRange { start, end },
                table,
                description_version: DescriptionVersion::new(version),
                highest: Timestamp::from_bits(highest),
                origin: parent
                    .map(|parent| Origin { parent, at: Timestamp::from_bits(highest / 2) }),
                last_split: None,
                next: parent,
                items,
                bytes: size,
                local_indexes,
                shard,
            }
        },
    )
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(crate::cases(128)))]

    #[test]
    fn a_state_comes_back_as_it_was_stored(state in states()) {
        prop_assert_eq!(PartitionState::decode(&state.encode()), Ok(state));
    }

    #[test]
    fn any_bytes_are_a_state_or_an_error(
        state in states(),
        at in any::<prop::sample::Index>(),
        flip in any::<u8>(),
    ) {
        let mut bytes = state.encode();
        let at = at.index(bytes.len());
        bytes[at] ^= flip;
        let _ = PartitionState::decode(&bytes);
        let _ = PartitionState::decode(&bytes[..at]);
    }
}
