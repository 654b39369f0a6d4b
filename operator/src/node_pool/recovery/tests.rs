use stator_admin::api::Partition;

use super::*;
use crate::node_pool::plan::tests::well;

/// A cluster of so many nodes, of which these run with empty disks. `n1` to `n3` vote, and `n1` has led the catalog.
fn after_losing(nodes: i32, gone: &[&str]) -> Observed {
    let mut observed = well(nodes);
    for name in gone {
        observed.node(name).reached = false;
        observed.pod(name).is_blank = true;
    }
    observed
}

fn accept(observed: &Observed, value: &str) -> Option<Recovery> {
    Loss::suspect(observed, &[])?.accepted_by(Some(&value.to_owned()))
}

fn commands(recovery: &Recovery) -> Vec<String> {
    recovery.runs("c").iter().map(|it| format!("{} {}", it.node, it.options.join(" "))).collect()
}

fn outputs(ends: &[&str]) -> Vec<String> {
    ends.iter().map(|end| format!("a log\nnode: its catalog ends at {end}\nmore")).collect()
}

#[test]
fn only_the_very_nodes_that_are_gone_accept_a_loss_and_only_once() {
    assert!(Loss::suspect(&after_losing(3, &["default-a-0"]), &[]).is_none());
    let observed = after_losing(3, &["default-a-0", "default-b-0"]);
    let verdict = Loss::suspect(&observed, &[]).unwrap().verdict(None);
    assert!(verdict.message.ends_with("stator.dev/accept-loss=n1,n2"), "{verdict:?}");
    for wrong in ["true", "n1", "n1,n3", &"0".repeat(32)] {
        assert_eq!(accept(&observed, wrong), None);
    }
    let mut recovery = accept(&observed, "n1,n2").unwrap();
    recovery.advance(&outputs(&["2/6"])).unwrap();
    assert_eq!(
        commands(&recovery),
        ["default-c-0 --lost=n1 --lost=n2 --seen=default-c-0=2/6 --accept-loss=c"]
    );
    recovery.advance(&[]).unwrap();
    assert_eq!(recovery.step, Step::Done);
    assert!(Loss::suspect(&observed, &recovery.lost).is_none());
}

#[test]
fn a_node_that_is_only_silent_is_never_given_up() {
    let mut observed = after_losing(6, &["default-a-0", "default-b-0"]);
    observed.node("default-c-1").reached = false;
    assert_eq!(accept(&observed, "n1,n2"), None);
    assert!(
        Loss::suspect(&observed, &[]).unwrap().verdict(None).message.contains("start default-c-1")
    );
}

#[test]
fn the_catalog_goes_on_at_the_one_node_that_has_most_of_it() {
    let mut recovery = accept(&after_losing(6, &["default-a-0", "default-b-0"]), "n1,n2").unwrap();
    assert!(commands(&recovery).iter().all(|it| !it.contains("--accept-loss")));
    assert!(recovery.advance(&outputs(&["2/99", "", "3/10", "3/10"])).is_err());
    recovery.advance(&outputs(&["2/99", "3/9", "3/10", "3/10"])).unwrap();
    let commands = commands(&recovery);
    assert!(commands.len() == 1 && commands[0].starts_with("default-b-1 "), "{commands:?}");
    recovery.advance(&[]).unwrap();
    assert_eq!(recovery.step, Step::Declare);
}

#[test]
fn partitions_may_lose_their_majority_while_the_catalog_has_one() {
    let observed = after_losing(6, &["default-a-1", "default-b-1"]);
    let on = |replicas: [&str; 3]| -> [Partition; 1] {
        serde_json::from_value(
            json!([{"id": "p1", "table": "t", "start": "", "epoch": 1, "replicas": replicas}]),
        )
        .unwrap()
    };
    let loss = Loss::suspect(&observed, &[]).unwrap();
    assert!(!loss.has_catalog && !loss.has_any(&on(["n1", "n5", "n3"])));
    assert!(loss.has_any(&on(["n4", "n5", "n3"])));
    let (recovery, mut plan) = (accept(&observed, "n4,n5").unwrap(), steps::stopped(3, &observed));
    recovery.declare(&mut plan, &observed);
    assert_eq!((recovery.step, plan.actions.len()), (Step::Declare, 2));
}

#[test]
fn a_leader_that_a_learner_remembers_is_no_majority() {
    let observed = after_losing(4, &["default-b-0", "default-c-0"]);
    assert_eq!(accept(&observed, "n2,n3").unwrap().step, Step::Compare);
    assert!(!observed.cluster.unwrap().reaches_majority());
    assert!(after_losing(4, &["default-b-0"]).cluster.unwrap().reaches_majority());
}
