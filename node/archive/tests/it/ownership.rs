//! Formings of a cluster that have the same id.

use stator_archive::{Bucket, Error, Forming, Ownership};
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
    done(table.archive.claim(NodeId::new(2), StartNumber(1), b"process")).unwrap();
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
