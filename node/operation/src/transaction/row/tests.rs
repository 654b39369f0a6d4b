use proptest::prelude::*;

use super::*;

const WITHIN: Duration = Duration::from_millis(5);
const KEPT: Duration = Duration::from_millis(10);

fn at(millis: u64) -> Timestamp {
    Timestamp::from_bits(millis << 16)
}

/// An attempt whose prepares lie between these moments.
fn commit(attempt: u8, (first, last): (u64, u64), tried: Option<Try>) -> RowChange {
    let commit = Commit { attempt: AttemptId([attempt; 16]), at: at(last), writes: 2 };
    let tables = vec![(TableId::from_bytes([3; 16]), CapacityUnits::of_halves(8))];
    let committed = Committed { commit, digest: [4; 16], tables };
    RowChange::Commit { committed, first: at(first), within: WITHIN, tried }
}

#[test]
fn the_bytes_never_change() {
    let tried = Try { call: [5; 16], number: 2 };
    let changes = [
        RowChange::Refuse(tried),
        RowChange::Cancel(AttemptId([9; 16]), at(1)),
        commit(1, (2, 3), None),
    ];
    let row = changes.iter().try_fold(Row::default(), |row, it| row.changed(it, at(4))).unwrap();
    let stamp = |tag: u8, millis: u8| vec![tag, 0, 0, millis, 0, 0, 0, 0, 0];
    let id = |tag: u8, byte: u8| [&[tag, 16][..], &[byte; 16]].concat();
    let committed =
        [id(10, 1), stamp(17, 3), vec![24, 2], id(34, 4), vec![42, 20], id(10, 3), vec![16, 8]];
    let rest = [stamp(17, 4), stamp(25, 1), vec![34, 20], id(10, 5), vec![16, 2], stamp(41, 4)];
    let bytes = [vec![1, 10, 69], committed.concat(), rest.concat()].concat();
    let item = row.item(RowKey([7; 16]));
    assert_eq!(to_item(item.as_ref()).get("r"), Some(&AttributeValue::B(bytes.into())));
    assert_eq!(Row::of(item.as_ref()), Some((RowKey([7; 16]), row)));
    for change in changes.into_iter().chain([RowChange::Forget { finished: None, kept: KEPT }]) {
        assert_eq!(ChangeMessage::from(&change).change(), Some(change));
    }
}

#[test]
fn a_try_does_not_commit_after_a_later_one_of_its_call_was_refused() {
    let tried = |call, number| Try::of_headers(call, &format!("ttl=1; attempt={number}; max=9"));
    let row = Row::default().changed(&RowChange::Refuse(tried("a", 2).unwrap()), at(1)).unwrap();
    let commits = |tried| row.clone().changed(&commit(1, (2, 2), tried), at(3)).unwrap().committed;
    assert_eq!(commits(tried("a", 1)), None);
    assert!([tried("a", 3), tried("b", 1), None].into_iter().all(|it| commits(it).is_some()));
}

proptest! {
    /// Commits, cancels and deletions come at any time and again, with prepares at any timestamps.
    #[test]
    fn an_attempt_that_was_seen_cancelled_never_commits(
        attempts in prop::array::uniform3((1..40_u64, 0..8_u64)),
        steps in prop::collection::vec((0..3_u8, 0..3_u8, any::<bool>(), 0..6_u64), 1..40),
    ) {
        let (mut row, mut now, mut cancelled) = (Row::default(), 0, Vec::new());
        for (kind, number, is_last, pause) in steps {
            now += pause;
            let (first, more) = attempts[usize::from(number)];
            let (attempt, prepared) = (AttemptId([number; 16]), at(first + more * u64::from(is_last)));
            let before = row.committed.clone();
            let change = match kind {
                0 => commit(number, (first, first + more), None),
                1 => RowChange::Cancel(attempt, prepared),
                _ => RowChange::Forget { finished: Some(attempt), kept: KEPT },
            };
            row = row.changed(&change, at(now)).unwrap_or_default();
            prop_assert!(before.is_none() || before == row.committed || kind == 2);
            match row.outcome(attempt, prepared) {
                Outcome::Committed(_) => prop_assert!(!cancelled.contains(&number)),
                Outcome::Cancelled => cancelled.push(number),
                Outcome::Undecided => prop_assert_eq!(kind, 2),
            }
        }
    }
}
