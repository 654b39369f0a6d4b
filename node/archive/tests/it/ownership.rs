//! Formings of a cluster that have the same id.

use stator_archive::{Bucket, Error, Forming, Ownership};
use stator_model::lives::{Life, Lives, LogProgress};
use stator_model::{NodeId, StartNumber};

use crate::table::{Table, done};

fn forming(founder: u64, nodes: &[u64]) -> Forming {
    let nodes = nodes.iter().copied().map(NodeId::new).collect();
    Forming { founder: NodeId::new(founder), nodes, tables: [].into() }
}

#[test]
fn the_first_forming_that_marks_a_folder_keeps_it() {
    let table = Table::new(1, &[1]);
    let (first, second) = (forming(1, &[2]), forming(3, &[2]));
    done(table.archive.put_probe(NodeId::new(3))).unwrap();
    assert_eq!(done(table.archive.ownership(&first)), Ok(Ownership::Empty));
    done(table.archive.own(&first)).unwrap();
    let (before, mark) = (table.objects(""), table.objects("/formings/").remove(0));
    assert_eq!(done(table.archive.own(&second)), Err(Error::Foreign(mark)));
    assert_eq!(done(table.archive.ownership(&first)), Ok(Ownership::Marked));
    assert_eq!(table.objects(""), before);
}

#[test]
fn a_folder_without_a_mark_is_claimed_only_by_a_catalog_that_knows_a_node_or_a_table_in_it() {
    let mut table = Table::new(1, &[]);
    claim(&table, 2, &[life(1, 1, 0)], 5).unwrap();
    let is_foreign = |table: &Table, forming: &Forming| {
        matches!(done(table.archive.own(forming)), Err(Error::Foreign(_)))
    };
    assert!(is_foreign(&table, &forming(7, &[8])));
    table.bases(true);
    for known in [forming(1, &[2]), forming(2, &[])] {
        assert_eq!(done(table.archive.ownership(&known)), Ok(Ownership::Evident));
    }

    done(table.bucket.delete(&table.objects("/nodes/")[0])).unwrap();
    let with_table =
        |id| Forming { tables: [("orders".to_owned(), id)].into(), ..forming(1, &[2]) };
    assert!(is_foreign(&table, &with_table(table.name.id.nth(1))));
    assert!(!is_foreign(&table, &with_table(table.name.id)));
    assert_eq!(table.objects("/formings/").len(), 1);
}

fn life(start: u32, id: u8, began_at: u64) -> Life {
    Life { start: StartNumber(start), id: [id; 16], began_at }
}

fn claim(table: &Table, node: u64, lives: &[Life], synced: u64) -> Result<(), Error> {
    let (current, earlier) = lives.split_last().expect("there is one");
    let progress = LogProgress::new(Lives::new(earlier.to_vec(), *current), synced);
    done(table.archive.claim(NodeId::new(node), progress.lives(), &progress.mark()))
}

#[test]
fn only_a_disk_that_has_passed_a_claim_replaces_it() {
    let (table, first) = (Table::new(1, &[]), life(1, 1, 0));
    assert_eq!([claim(&table, 1, &[first], 5), claim(&table, 1, &[first], 9)], [Ok(()), Ok(())]);
    let name = table.objects("/nodes/").remove(0);
    let past = Err(Error::PastState(name.clone()));
    let snapshot = [first, life(2, 2, 8), life(3, 3, 99)];
    assert_eq!(claim(&table, 1, &snapshot[..2], 99), past);
    assert_eq!(claim(&table, 1, &snapshot, 100), past);
    assert_eq!(claim(&table, 1, &[first, life(2, 4, 9)], 10), Ok(()));
    assert_eq!(claim(&table, 1, &[first, life(2, 5, 9)], 10), past);
    done(table.bucket.delete(&name)).unwrap();
    assert_eq!(claim(&table, 1, &snapshot, 100), Ok(()));
}
