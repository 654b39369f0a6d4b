//! Objects that are damaged or missing are named, and never give wrong items.

use stator_archive::{Bucket, Error, Promises};
use stator_model::{KeyRange, Timestamp, Until};

use crate::table::{Items, Table, done, open, seeds};

fn archived(seed: u64, ring: &[u32]) -> (Table, Timestamp) {
    let mut table = Table::new(seed, ring);
    let opened = table.highest;
    for step in 0..8 {
        table.wait(2000);
        table.write(10);
        if step % 5 == 0 { table.bases(true) } else { table.upload() }
    }
    (table, opened)
}

/// As a restore does it: again with a new plan, as long as that finds damage that it did not know.
fn restored_in_the_end(table: &Table, until: Timestamp) -> Result<Items, Error> {
    loop {
        match table.restored(&KeyRange::ALL, Until::At(until)) {
            Err(Error::Damaged { .. } | Error::Missing(_)) => {}
            outcome => return outcome,
        }
    }
}

#[test]
fn a_check_names_each_damaged_object_and_what_can_still_be_restored() {
    for seed in seeds(60) {
        let (mut table, opened) = archived(seed, if seed % 2 == 0 { &[] } else { &[1] });
        let names = table.objects("/tables/");
        let name = table.random.choice(&names).unwrap();
        let mut bytes = table.bytes(name).to_vec();
        let at = table.random.usize(..bytes.len());
        if seed % 3 == 0 {
            bytes.truncate(at)
        } else {
            bytes[at] ^= 1 << table.random.u8(..8)
        }
        table.replace(name, bytes.into());

        // Object by object.
        let (mut after, mut unreadable) = (String::new(), Vec::new());
        let spans = loop {
            let findings =
                done(table.archive.check(&table.name, &Promises::default(), &after, || false))
                    .unwrap();
            unreadable.extend(findings.unreadable);
            let Some(next) = findings.next else { break findings.verdict.spans };
            after = next;
        };
        assert!(
            matches!(&*unreadable, [Error::Damaged { object, .. }] if object == name),
            "{name}: {unreadable:?}, STATOR_SEED={seed}"
        );
        for _ in 0..10 {
            let until = table.instant(opened);
            let is_promised = spans.iter().any(|span| (span.from..=span.to).contains(&until));
            table.archive = open(&table.bucket, if seed % 2 == 0 { &[] } else { &[1] }, 1);
            match restored_in_the_end(&table, until) {
                Ok(items) => {
                    assert_eq!(items, table.expected(&KeyRange::ALL, until), "STATOR_SEED={seed}")
                }
                Err(error) => {
                    assert!(!is_promised, "{error}, STATOR_SEED={seed}");
                    assert!(error.to_string().contains(name), "{error}, STATOR_SEED={seed}");
                }
            }
        }
    }
}

#[test]
fn another_base_serves_in_the_place_of_one_that_lacks_a_part() {
    let (table, _) = archived(1, &[]);
    let parts = table.objects("/000001");
    let [first, second] = parts.as_slice() else { panic!("{parts:?}") };
    done(table.bucket.delete(first)).unwrap();
    table.assert_restores(table.highest, 1);
    let findings =
        done(table.archive.check(&table.name, &Promises::default(), "", || true)).unwrap();
    assert_eq!(
        (findings.unreadable, findings.verdict.spans.len()),
        (vec![Error::Missing(first.clone())], 1)
    );
    done(table.bucket.delete(second)).unwrap();
    let text = table.restored(&KeyRange::ALL, Until::End).unwrap_err().to_string();
    assert!(text.contains(first) && text.contains(second) && text.contains("no second"), "{text}");
}

#[test]
fn the_end_is_not_taken_for_the_end_if_the_last_pack_is_damaged() {
    let (mut table, _) = archived(1, &[]);
    table.wait(2000);
    table.write(3);
    let before = table.objects(".pack");
    table.upload();
    let last = table.objects(".pack").into_iter().find(|name| !before.contains(name)).unwrap();
    table.replace(&last, "something else".into());
    let text = table.restored(&KeyRange::ALL, Until::End).unwrap_err().to_string();
    assert!(text.contains(&last) && text.contains("can be restored from"), "{text}");
}
