//! A year of roll-up and retention.

use std::collections::BTreeSet;

use stator_archive::{Bucket, Error, Needs};
use stator_model::{KeyRange, RecoveryDays, Timestamp, Until};

use crate::table::{DAY, HOUR, START, Table, done, open, seeds};

/// Between two rounds of housekeeping. Nodes take an hour; with the time that objects are spared this stays within a day.
const ROUND: u64 = 8 * HOUR;

fn keep_house(table: &Table, needs: &Needs) {
    done(table.archive.retain(&table.name, needs, table.now())).expect("it is whole");
    table.roll_up();
}

#[test]
fn after_a_year_with_late_packs_all_restores_and_nothing_stays_once_nothing_is_needed() {
    for seed in seeds(1) {
        let mut table = Table::new(seed, &[1]);
        let days = RecoveryDays::new(table.random.u64(1..=7)).expect("it is in range");
        let (opened, mut needs, mut late) = (table.highest, Needs::default(), None);
        table.bases(true);
        let (mut instants, mut most) = (0, 0);
        while table.now().0 < START + 365 * DAY {
            for _ in 0..3 {
                let (millis, writes) = (table.random.u64(..HOUR / 6), table.random.usize(..4));
                table.wait(millis);
                table.write(writes);
                table.upload();
            }
            match table.random.u8(..60) {
                0 => table.split(),
                1..=3 => table.bases(true),
                4 | 11 => needs.instants.push(Until::At(table.highest)),
                5 if !needs.instants.is_empty() => {
                    _ = needs.instants.remove(table.random.usize(..needs.instants.len()))
                }
                // It comes when its hour is rolled up already.
                6..=10 => {
                    table.write(3);
                    late = Some(table.hold_back());
                }
                _ => {}
            }
            table.wait(ROUND - table.now().0 % HOUR);
            needs.from = Some(days.before(table.now()));
            keep_house(&table, &needs);
            late.take().iter().for_each(|sections| table.put(sections));
            table.upload();
            let from = Timestamp::before(days.before(table.now())).max(opened);
            let until = table.instant(from);
            table.assert_restores(until, seed);
            instants += 1;
            most = most.max(table.objects("").len());
        }
        for until in needs.instants.clone() {
            let Until::At(until) = until else { continue };
            table.assert_restores(until, seed);
        }
        let from = Timestamp::before(days.before(table.now()));
        table.assert_restores(from, seed);
        assert!(instants >= 1000, "{instants}");

        let last =
            |name: &String, from_end| name.rsplit(['/', '-']).nth(from_end).map(str::to_owned);
        let with_parts: BTreeSet<_> =
            table.objects("/parts/").iter().map(|it| last(it, 1)).collect();
        assert_eq!(with_parts, table.objects("/bases/").iter().map(|it| last(it, 0)).collect());
        println!(
            "seed {seed}: {instants} instants, {} backups, at most {most} objects",
            needs.instants.len()
        );

        table.wait(DAY);
        keep_house(&table, &Needs::default());
        assert_eq!(table.objects("/tables/"), [""; 0], "STATOR_SEED={seed}");
    }
}

#[test]
fn small_packs_go_an_hour_after_they_were_rolled_up_and_a_late_one_stays() {
    let mut table = Table::new(1, &[]);
    let opened = table.highest;
    table.bases(true);
    let mut late = Vec::new();
    for step in 0..20 {
        table.wait(5000);
        table.write(1);
        if step == 10 { late = table.hold_back() } else { table.upload() }
    }
    let counts = |table: &Table| (table.objects(".pack").len(), table.objects(".rolled").len());
    let roll_up_after = |table: &mut Table, millis| {
        table.wait(millis);
        table.roll_up();
        counts(table)
    };
    let (end, (small, _)) = (table.highest, counts(&table));
    assert_eq!(roll_up_after(&mut table, HOUR / 2), (small, 0), "the hour is not over");
    assert_eq!(roll_up_after(&mut table, HOUR), (small, 1));
    table.put(&late);
    assert_eq!(roll_up_after(&mut table, HOUR / 2), (small + 1, 1), "readers may be at them");
    let (left, rolled) = roll_up_after(&mut table, HOUR);
    assert!((1..=2).contains(&left) && rolled == 1, "the late one, and one that is large: {left}");
    [opened, late[0].2, end].into_iter().for_each(|until| table.assert_restores(until, 1));
}

#[test]
fn nothing_is_deleted_while_something_that_is_needed_is_damaged() {
    let mut table = Table::new(1, &[]);
    table.bases(true);
    let needs = Needs { instants: vec![Until::At(table.highest)], ..Needs::default() };
    table.write(10);
    table.upload();
    done(table.bucket.delete(&table.objects("/parts/")[0])).unwrap();
    table.wait(2 * DAY);
    let before = table.objects("");
    let outcome = done(open(&table.bucket, &[], 1).retain(&table.name, &needs, table.now()));
    assert!(matches!(outcome, Err(Error::Unrestorable { .. })), "{outcome:?}");
    assert_eq!(table.objects(""), before);
}

#[test]
fn an_archive_whose_uploads_stand_still_keeps_its_end() {
    let mut table = Table::new(1, &[]);
    table.bases(true);
    table.write(10);
    table.upload();
    let expected = table.expected(&KeyRange::ALL, table.highest);
    table.wait(100 * DAY);
    keep_house(&table, &Needs { from: Some(table.now()), ..Needs::default() });
    assert_eq!(table.restored(&KeyRange::ALL, Until::End), Ok(expected));
}
