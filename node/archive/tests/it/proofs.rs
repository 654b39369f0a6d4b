//! New bases and live items are compared with older bases and the log.

#![expect(clippy::unwrap_used, reason = "tests")]

use std::collections::BTreeSet;

use stator_archive::{Bucket, Comparison, Needs};
use stator_model::binary::BinaryItem;
use stator_model::{AttributeValue, Item, ItemView, KeyRange, Location, Until};

use crate::table::{DAY, Table, complete, done, seeds};

fn item(value: AttributeValue) -> BinaryItem {
    let item = Item::from_pairs(vec![("v".to_owned(), value)]).unwrap();
    BinaryItem::new(&item, item.size())
}

/// One that no random write touches.
fn spare(number: u8) -> Location {
    Location::from_bytes(vec![number * 6 + 1; 9].into())
}

fn live(table: &mut Table) {
    for _ in 0..table.random.usize(1..6) {
        let writes = table.random.usize(1..60);
        table.write(writes);
        table.upload();
        if table.random.u8(..3) == 0 {
            table.split();
        }
    }
}

fn prove_live(table: &mut Table) -> Comparison {
    table.upload();
    let mut sample = table.archive.sample();
    table.items.iter().for_each(|(location, item)| sample.push(location, item.bytes().clone()));
    complete(sample.proof(&table.name, KeyRange::ALL, (table.highest, table.highest)).unwrap())
}

fn differing(found: &[Comparison]) -> BTreeSet<Location> {
    assert!(found.iter().all(|it| it.is_whole && it.differing == it.first.len() as u64));
    found.iter().flat_map(|it| it.first.clone()).collect()
}

#[test]
fn a_proof_finds_exactly_the_items_that_were_changed_added_or_removed_without_a_write() {
    for seed in seeds(100) {
        let mut table = Table::new(seed, &[1]);
        let spares: Vec<_> = (0..4).map(|at| spare(at * 10 + table.random.u8(..10))).collect();
        let set = |members: [&str; 2]| item(AttributeValue::Ss(members.map(str::to_owned).into()));
        table.items.extend(spares[1..].iter().map(|at| (at.clone(), set(["a", "b"]))));
        assert!(table.proved_bases().iter().all(|it| !it.is_whole), "nothing is before the first");
        live(&mut table);
        assert_eq!(differing(&table.proved_bases()), [].into(), "STATOR_SEED={seed}");
        live(&mut table);
        table.items.insert(spares[0].clone(), set(["a", "b"]));
        table.items.insert(spares[1].clone(), set(["a", "c"]));
        table.items.remove(&spares[2]);
        // A put of the same item leaves no record.
        table.items.insert(spares[3].clone(), set(["b", "a"]));
        let expected: BTreeSet<_> = spares[..3].iter().cloned().collect();
        assert_eq!(differing(&[prove_live(&mut table)]), expected, "STATOR_SEED={seed}");
        assert_eq!(differing(&table.proved_bases()), expected, "STATOR_SEED={seed}");
        live(&mut table);
        assert_eq!(differing(&table.proved_bases()), [].into(), "STATOR_SEED={seed}");
    }
}

#[test]
fn a_proof_finds_any_change_that_is_missing_from_a_pack_even_if_later_ones_replace_it() {
    for seed in seeds(200) {
        let mut table = Table::new(seed, &[]);
        table.bases(true);
        let before = table.changes.len();
        table.write(200);
        let lost = table.changes.remove(table.random.usize(before..table.changes.len()));
        live(&mut table);
        let expected: BTreeSet<_> = [lost.location].into();
        assert_eq!(differing(&[prove_live(&mut table)]), expected, "STATOR_SEED={seed}");
        assert_eq!(differing(&table.proved_bases()), expected, "STATOR_SEED={seed}");
    }
}

#[test]
fn a_gap_or_a_damaged_base_leaves_a_proof_incomplete_and_is_no_difference() {
    let mut table = Table::new(1, &[]);
    table.bases(true);
    table.write(50);
    table.hold_back();
    let found = table.proved_bases();
    assert!(found.iter().all(|it| !it.is_whole && it.differing == 0), "{found:?}");

    table.write(50);
    table.upload();
    table.objects("/parts/").iter().for_each(|part| table.replace(part, "noise".into()));
    let at = (table.highest, table.highest);
    let mut proof = table.archive.sample().proof(&table.name, KeyRange::ALL, at).unwrap();
    let steps = std::iter::repeat_with(|| done(proof.step())).take_while(|it| *it != Ok(None));
    assert_eq!(steps.take(1_000).filter(Result::is_err).count(), 1);
    let found = proof.finish();
    assert!(!found.is_whole && found.differing == 0, "{found:?}");
}

#[test]
fn each_instant_is_restored_from_its_side_of_a_break_for_as_long_as_it_is_needed() {
    for seed in seeds(50) {
        let mut table = Table::new(seed, &[]);
        table.bases(true);
        table.wait(20 * DAY);
        live(&mut table);
        let (before, wrong) = (table.highest, spare(table.random.u8(..40)));
        table.items.insert(wrong.clone(), item(AttributeValue::Null));
        assert_eq!(differing(&table.proved_bases()), [wrong.clone()].into());
        let has_wrong = |table: &Table, until| {
            let items = table.restored(&KeyRange::ALL, until)?;
            Ok::<_, stator_archive::Error>(items.iter().any(|(location, _)| *location == wrong))
        };
        let mut needs = Needs { before_break: Some(Until::At(before)), ..Needs::default() };
        for _ in 0..4 {
            table.assert_restores(before, seed);
            assert_eq!(has_wrong(&table, Until::End), Ok(true), "STATOR_SEED={seed}");
            table.wait(2 * DAY);
            live(&mut table);
            table.proved_bases();
            needs.from = Some(table.now());
            done(table.archive.retain(&table.name, &needs, table.now())).unwrap();
        }
        needs.before_break = None;
        done(table.archive.retain(&table.name, &needs, table.now())).unwrap();
        assert!(has_wrong(&table, Until::At(before)).is_err(), "STATOR_SEED={seed}");
    }
}

#[test]
fn a_break_is_crossed_if_nothing_else_has_the_instant() {
    let mut table = Table::new(1, &[]);
    table.bases(true);
    let first = table.objects("/bases/").remove(0);
    table.write(5);
    let before = table.highest;
    table.items.insert(spare(0), item(AttributeValue::Null));
    table.proved_bases();
    done(table.bucket.delete(&first)).unwrap();
    let restored = table.restored(&KeyRange::ALL, Until::At(before)).unwrap();
    assert_eq!(restored.len(), table.expected(&KeyRange::ALL, before).len() + 1);
}
