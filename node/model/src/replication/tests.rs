use super::*;

fn table(number: u8) -> TableId {
    TableId::from_bytes([number; 16])
}

/// The table of `region`, as it joins after `source` has added it. The source learns of it.
fn join(source: &mut Replication, region: &str, number: u8) -> Replication {
    source.add(region).expect("it has no replica");
    let (_, member, _) = source.members().last().expect("it was added");
    let member = Member { table: Some(table(number)), ..member.clone() };
    let mut joined = Replication::joining(member, source);
    joined.advance(RegionId::HERE, Phase::Active);
    source.learn(&joined);
    joined
}

fn three() -> [Replication; 3] {
    let mut a = Replication::alone("a", table(1));
    let (mut b, c) = (join(&mut a, "b", 2), join(&mut a, "c", 3));
    b.learn(&a);
    [a, b, c]
}

fn write(of: &Replication, at: u64, region: &str, is_delete: bool) -> LastWrite {
    let region = of.id_of(region, 0).expect("a member");
    LastWrite { stamp: Stamp { at: Timestamp::from_bits(at), region }, is_delete }
}

#[test]
fn all_members_put_writes_in_one_order() {
    let order = [(5, "a", false), (5, "a", true), (5, "b", false), (5, "c", true), (6, "a", false)];
    for member in three() {
        let writes = order.map(|(at, region, is_delete)| write(&member, at, region, is_delete));
        for (place, one) in writes.iter().enumerate() {
            for (other_place, other) in writes.iter().enumerate() {
                assert_eq!(member.takes(*one, Some(*other)), place > other_place, "{one:?}");
            }
        }
    }
}

#[test]
fn a_put_from_below_the_horizon_brings_nothing_back() {
    let [mut a, ..] = three();
    a.horizon = Timestamp::from_bits(10);
    let takes = |at, is_delete| a.takes(write(&a, at, "b", is_delete), None);
    assert_eq!([takes(10, false), takes(11, false), takes(10, true)], [false, true, true]);
    let repeated_delete = write(&a, 9, "c", true);
    assert!(!a.takes(write(&a, 10, "b", false), Some(repeated_delete)));
}

#[test]
fn the_writes_of_a_new_member_count_above_all_that_was_promised() {
    let mut a = Replication::alone("a", table(1));
    a.shipped = Timestamp::from_bits(100);
    let b = join(&mut a, "b", 2);
    assert_eq!(b.counted(Stamp::here(Timestamp::from_bits(7))).at.bits(), 101);
    assert!(!b.takes(write(&b, 100, "a", false), Some(write(&b, 7, "b", false))));
}

#[test]
fn a_member_that_is_gone_starts_one_new_copy_for_each_of_the_rest() {
    let [mut a, mut b, _] = three();
    assert!(a.agrees_with(&b) && a.is_steady());
    a.is_shipped_current = true;
    a.advance(a.id_of("c", 0).expect("a member"), Phase::Gone);
    assert!(!a.agrees_with(&b) && !a.is_shipped_current);
    b.learn(&a);
    b.learn(&a);
    for member in [&a, &b] {
        assert_eq!(member.peers().map(|(.., link)| link.copy).collect::<Vec<_>>(), [1]);
    }
    a.add("c").expect("it is gone");
    assert!(a.id_of("c", 1).is_some());
    assert_eq!(a.add("c"), Err(MemberRefusal::Exists("c".to_owned())));
}

#[test]
fn a_member_whose_table_was_made_twice_is_gone() {
    let mut a = Replication::alone("a", table(1));
    let mut other = a.clone();
    join(&mut a, "b", 2);
    a.learn(&join(&mut other, "b", 3));
    other.learn(&a);
    assert!(!a.is_global() && a.agrees_with(&other));
}

#[test]
fn a_table_that_has_left_is_another_member_of_no_other() {
    let [a, mut b, _] = three();
    b.advance(RegionId::HERE, Phase::Gone);
    b.detach_if_alone(table(2));
    assert!(!b.is_global());
    assert_eq!(a.id_of("b", b.here().life), None);
    assert_eq!(b.remove("b", true), Err(MemberRefusal::NotFound("b".to_owned())));
}

#[test]
fn a_table_that_joins_withdraws_its_own_offers() {
    let (mut empty, mut source) =
        (Replication::alone("a", table(1)), Replication::alone("b", table(2)));
    for (offering, region) in [(0, "b"), (0, "c"), (1, "a"), (1, "c")] {
        [&mut empty, &mut source][offering].add(region).expect("it has no replica");
    }
    let (_, offered, _) = source.peers().next().expect("it was added");
    let joined = empty.after_joining(Member { table: Some(table(1)), ..offered.clone() }, &source);
    let phases: Vec<_> = joined.members().map(|(_, it, _)| (&*it.region, it.phase)).collect();
    assert_eq!(phases, [("a", Phase::Joining), ("b", Phase::Active), ("c", Phase::Gone)]);
}
