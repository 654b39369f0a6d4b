//! Replicas that differ although all their checksums fit.

use std::ops::Bound;

use stator_admin::api::{Scrub, ScrubProgress};
use stator_coordinator::scrub::begin_here;
use stator_coordinator::{Task, tasks};
use stator_store::{Batch, Engine, FjallEngine, Options, keys};

use crate::cluster::Cluster;
use crate::operate::Port;
use crate::support::eventually;

/// A cluster all of whose replicas have three items.
fn filled() -> Cluster {
    let cluster = Cluster::start();
    cluster.create(0, "music");
    for key in ["a", "b", "c"] {
        cluster.put(0, "music", key, "value").expect("is put");
    }
    until_scrub(&cluster, |it| it.found.is_empty() && it.problems.is_empty());
    cluster
}

/// Deletes one item from the store of a node, if there is an `nth`. Returns how many it had.
fn take_item(cluster: &mut Cluster, at: usize, nth: usize) -> usize {
    cluster.stop(at);
    let engine = FjallEngine::open(cluster.store(at), Options::default()).expect("opens");
    let (view, mut items) = (engine.snapshot().expect("a view"), Vec::new());
    for tablet in engine.tablets().expect("are listed") {
        let all =
            view.scan(tablet, Bound::Unbounded, Bound::Unbounded).map(|it| it.expect("is read").0);
        items.extend(all.filter(|key| keys::item_location(key).is_some()).map(|key| (tablet, key)));
    }
    let mut batch = Batch::new();
    items.iter().skip(nth).take(1).for_each(|(tablet, key)| batch.delete(*tablet, key));
    engine.commit(batch).and_then(|()| engine.persist()).expect("is written");
    drop(view);
    drop(engine);
    cluster.start_again(&[at]);
    items.len()
}

/// Scrubs until the node that compares the replicas reports so.
fn until_scrub(cluster: &Cluster, is_so: impl Fn(&ScrubProgress) -> bool) {
    // These nodes run only the tasks that a test starts.
    let runtime = tokio::runtime::Runtime::new().expect("threads");
    for work in (0..3).filter_map(|at| tasks::start(cluster.node(at), Task::Scrub)) {
        runtime.spawn(work);
    }
    let port = Port::of(cluster.node(0));
    let reports = || port.get::<Scrub>("/v1/scrub").nodes.into_iter().filter_map(|it| it.progress);
    eventually("a scrub reports it", || {
        (0..3).for_each(|at| begin_here(&**cluster.node(at)));
        eventually("the scrub ends", || reports().all(|it| !it.is_running));
        reports().any(|it| it.total > 0) && reports().filter(|it| it.total > 0).all(|it| is_so(&it))
    });
}

#[test]
fn a_replica_that_lacks_an_item_is_found_and_rebuilt() {
    let mut cluster = filled();
    assert_eq!(take_item(&mut cluster, 1, 0), 3);
    until_scrub(&cluster, |it| it.found == ["p1 on node-1 differs from most of its replicas"]);
    until_scrub(&cluster, |it| it.found.is_empty() && it.problems.is_empty());
    cluster.put(1, "music", "d", "value").expect("is put");
    until_scrub(&cluster, |it| it.found.is_empty() && it.problems.is_empty());
    assert!(take_item(&mut cluster, 1, usize::MAX) >= 4);
}

#[test]
fn without_a_majority_no_replica_is_rebuilt() {
    let mut cluster = filled();
    take_item(&mut cluster, 1, 0);
    take_item(&mut cluster, 2, 1);
    until_scrub(&cluster, |it| {
        it.found.is_empty() && it.problems.iter().any(|it| it.contains("no majority agrees"))
    });
    assert_eq!([0, 1, 2].map(|at| take_item(&mut cluster, at, usize::MAX)), [3, 2, 2]);
}
