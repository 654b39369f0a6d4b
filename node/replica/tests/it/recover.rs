//! One node of three is left, and goes on.

use std::collections::BTreeSet;

use stator_catalog::NodeState;
use stator_model::NodeId;
use stator_replica::recover::Fate;
use stator_replica::{CatalogAnswer, Event, rebuild};

use crate::long_entries::INDEXED;
use crate::rig::{create_body, create_command_of, is_done};
use crate::trio::Trio;

/// The nodes but the one at this place.
pub(crate) fn others(at: usize) -> BTreeSet<NodeId> {
    let here = at as u64 + 1;
    (1..=3).filter(|id| *id != here).map(NodeId::new).collect()
}

fn put(trio: &mut Trio, at: usize, key: &str) {
    let answer = trio.members[at].put(key, "1");
    trio.run();
    assert!(is_done(&answer), "{key}");
}

/// A table with an item, and one more that the node at this place has and does not know to be committed.
fn with_items(at: usize) -> Trio {
    let mut trio = Trio::with_table_and(at as u64);
    let (leader, _) = trio.roles();
    put(&mut trio, leader, "first");
    // The entry reaches all nodes. That most have synced it the leader alone learns.
    let answer = trio.members[leader].put("second", "1");
    trio.flush(leader);
    trio.sync(leader);
    trio.deliver_all();
    for other in (0..3).filter(|other| *other != leader) {
        trio.flush(other);
        trio.sync(other);
    }
    if leader != at {
        trio.deliver_all();
        trio.flush(leader);
        trio.members[leader].apply_all();
        assert!(is_done(&answer));
    }
    trio.wire.clear();
    trio
}

#[test]
fn one_that_is_left_has_all_that_reached_it_and_takes_writes() {
    for at in 0..3 {
        let mut trio = with_items(at);
        let gone = others(at);
        trio.survivor(at).go_on_without(&gone).unwrap();
        // To say it again does nothing more.
        let again = trio.survivor(at);
        assert_eq!((again.lost(), again.voters_left(&gone).len()), (gone.clone(), 1));
        again.go_on_without(&gone).unwrap();
        trio.power_loss(at, at as u64);
        // Killed before its log has it, and after.
        trio.flush(at);
        trio.power_loss(at, 7);
        trio.flush(at);
        trio.sync(at);
        trio.power_loss(at, 8);
        trio.until("it leads", |trio| trio.members[at].leads("tab"));
        assert_eq!(trio.members[at].stored("first").as_deref(), Some("1"));
        assert_eq!(trio.members[at].stored("second").as_deref(), Some("1"));
        put(&mut trio, at, "third");

        trio.join();
        trio.join();
        trio.until("new nodes have replicas", |trio| {
            trio.members[3..].iter().all(|it| it.picture.is_some() && it.knows("tab"))
                && trio.members[3..].iter().all(|it| it.stored("third").is_some())
        });
        let catalog = &trio.members[4].picture.as_ref().unwrap().catalog;
        assert_eq!(catalog.voters().count(), 3);
        assert!(gone.iter().all(|id| catalog.node(*id).unwrap().state == NodeState::Lost));
    }
}

#[test]
fn those_that_were_given_up_have_no_say_if_they_come_back() {
    for at in 0..3 {
        let mut trio = with_items(at);
        trio.survivor(at).go_on_without(&others(at)).unwrap();
        trio.power_loss(at, 1);
        trio.until("it leads", |trio| trio.members[at].leads("tab"));
        put(&mut trio, at, "third");
        // Most of the old group, and they reach each other.
        trio.members.iter_mut().for_each(|member| member.is_stopped = false);
        for _ in 0..60 {
            trio.tick();
            assert!(trio.members[at].leads("tab"), "it leads for ever");
            assert!(trio.members[at].catalog_handle().is_serving());
        }
        put(&mut trio, at, "fourth");
        for key in ["first", "second", "third"] {
            assert!(trio.members[at].stored(key).is_some(), "{key}");
        }
    }
}

/// The tables that a node knows.
fn tables(trio: &Trio, at: usize) -> Vec<String> {
    let picture = trio.members[at].picture.as_ref().unwrap();
    picture.catalog.tables().map(|table| table.name.clone()).collect()
}

#[test]
fn another_node_that_is_left_follows_even_if_it_knew_more() {
    for seed in 0..10 {
        let mut trio = Trio::founded_by(4, seed);
        trio.until("the cluster is formed", |trio| {
            let mut pictures = trio.members.iter().map(|member| member.picture.as_ref());
            pictures.all(|it| it.is_some_and(|it| it.ready && it.catalog.meta().is_some()))
        });
        trio.create_table("tab");
        let catalog = &trio.members[0].picture.as_ref().unwrap().catalog;
        let voters: Vec<_> = catalog.voters().map(|(node, _)| node).collect();
        let place = |id: NodeId| trio.members.iter().position(|member| member.id == id).unwrap();
        let follows = |id: &&NodeId| !trio.members[place(**id)].catalog_handle().is_serving();
        let at = place(*voters.iter().find(follows).unwrap());
        let besides = (0..4).find(|at| !voters.contains(&trio.members[*at].id)).unwrap();
        let here = trio.members[at].id;
        let gone: BTreeSet<_> = voters.into_iter().filter(|id| *id != here).collect();

        // One does not learn of a table that the other knows, and perhaps has.
        let others = (1..=4).filter(|other| *other != here.get());
        trio.cuts = others.flat_map(|it| [(here.get(), it), (it, here.get())]).collect();
        let answer = trio.decide(create_command_of(&create_body("unknown"), 77));
        trio.run();
        assert!(matches!(&*answer.lock().unwrap(), Some(CatalogAnswer::Done(Ok(_)))));
        trio.until("it is known besides", |trio| tables(trio, besides).len() == 2);

        trio.survivor(at).go_on_without(&gone).unwrap();
        trio.power_loss(at, seed);
        trio.cuts.clear();
        trio.members[besides].is_stopped = false;
        trio.until("both know the same", |trio| {
            trio.members[at].picture.is_some() && tables(trio, besides) == ["tab"]
        });
        assert_eq!(tables(&trio, at), ["tab"]);
        let answer = trio.decide(create_command_of(&create_body("newer"), 78));
        trio.until("the next table serves", |trio| {
            [at, besides].into_iter().any(|at| trio.members[at].leads("newer"))
                && [at, besides].into_iter().all(|at| trio.members[at].knows("newer"))
        });
        assert!(matches!(&*answer.lock().unwrap(), Some(CatalogAnswer::Done(Ok(_)))));
        assert!(trio.members[at].handle("newer").partition().get() > 1 << 20, "a new id");
    }
}

#[test]
fn what_can_have_a_majority_is_left_alone() {
    let mut trio = with_items(0);
    let survivor = trio.survivor(0);
    let partition = survivor.catalog().partitions().next().unwrap();
    for one in others(0) {
        let gone = BTreeSet::from([one]);
        assert_eq!(survivor.voters_left(&gone).len(), 2);
        assert_eq!(survivor.fate(partition, &gone), Fate::Whole);
    }
    assert!(survivor.voters_left(&others(0)).is_empty());
    assert!(matches!(survivor.fate(partition, &others(0)), Fate::Here(_)));
    let all = others(9);
    assert!(!matches!(survivor.fate(partition, &all), Fate::Here(_)));
}

#[test]
fn global_indexes_are_made_anew_as_they_recover_to_another_end_than_their_table() {
    let mut trio = Trio::with_table();
    trio.create_table_of("indexed", INDEXED);
    trio.survivor(0).go_on_without(&others(0)).unwrap();
    trio.power_loss(0, 1);
    let index = |trio: &Trio| {
        let picture = trio.members[0].picture.as_ref()?;
        Some(picture.catalog.table_by_name("indexed")?.global_indexes.first()?.clone())
    };
    trio.until("all is led again", |trio| {
        trio.members[0].leads("indexed") && trio.members[0].picture.as_ref().unwrap().ready
    });
    let before = index(&trio).expect("the index");
    // The table says so, and the index itself.
    let wanted = |trio: &Trio| {
        let (member, mut found) = (&trio.members[0], Vec::new());
        for (handle, table) in member.picture.as_ref().unwrap().led() {
            let wanted = rebuild::wanted(&*member.engine, handle, table).unwrap();
            found.extend(wanted.into_iter().map(|index| (handle.partition(), index)));
        }
        found
    };
    let found = wanted(&trio);
    assert!(found.len() == 2 && found.iter().all(|(_, index)| *index == before.id), "{found:?}");
    for (partition, index) in found {
        trio.members[0].core.step(Event::RebuildIndex { partition, index });
    }
    trio.until("another index is there", |trio| {
        index(trio).is_some_and(|now| now.id != before.id && now.filling.is_some())
            && trio.members[0].leads("indexed")
    });
    trio.until("the first is gone", |trio| wanted(trio).is_empty());
    let now = index(&trio).expect("the index");
    assert_eq!((now.name, now.key_schema), (before.name, before.key_schema));
}
