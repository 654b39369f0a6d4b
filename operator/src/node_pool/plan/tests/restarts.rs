//! When nodes restart, and when they do not.

use super::*;

#[test]
fn nodes_restart_one_after_the_other_and_the_leader_of_the_catalog_last() {
    let mut observed = well(6);
    for pod in &mut observed.pods {
        pod.revision = Some("old".to_owned());
    }
    let mut order = Vec::new();
    while let [PoolAction::Restart { pod, .. }] = decide(6, &observed).actions.as_slice() {
        order.push(pod.clone());
        observed.pod(pod).revision = Some("new".to_owned());
    }
    let wanted = ["a-1", "b-1", "b-0", "c-1", "c-0", "a-0"];
    assert_eq!(order, wanted.map(|name| format!("default-{name}")));
}

#[test]
fn nothing_restarts_while_something_is_amiss() {
    let mut old = well(3);
    old.pod("default-a-0").revision = Some("old".to_owned());
    check(3, &old, [1, 1, 1], &["restart default-a-0"], Reason::NodesRestarting);
    let problems: [fn(&mut Observed); 5] = [
        |observed| observed.pod("default-b-0").is_ready = false,
        |observed| observed.node("default-b-0").reached = false,
        |observed| observed.cluster.as_mut().expect("one").status.partitions.under_replicated = 1,
        |observed| observed.cluster.as_mut().expect("one").status.partitions.without_leader = 1,
        |observed| observed.cluster.as_mut().expect("one").status.partitions.changing = 1,
    ];
    for (case, problem) in problems.into_iter().enumerate() {
        let mut observed = old.clone();
        problem(&mut observed);
        assert_eq!(actions(&decide(3, &observed)), [""; 0], "{case}");
    }
}

#[test]
fn all_is_not_well_until_it_is_known_what_nodes_are_to_be() {
    let mut observed = well(3);
    observed.sets[1].revision = None;
    check(3, &observed, [1, 1, 1], &[], Reason::NodesRestarting);
}

#[test]
fn a_pod_that_does_not_run_is_replaced_at_once() {
    let mut observed = well(3);
    let pod = observed.pod("default-b-0");
    (pod.is_ready, pod.trouble) = (false, Some("ImagePullBackOff".to_owned()));
    check(3, &observed, [1, 1, 1], &[], Reason::NodeCannotRun);
    assert!(decide(3, &observed).verdict.message.contains("default-b-0: ImagePullBackOff"));
    observed.pod("default-b-0").revision = Some("old".to_owned());
    check(3, &observed, [1, 1, 1], &["delete default-b-0"], Reason::NodeCannotRun);
}

#[test]
fn outdated_nodes_that_do_not_serve_are_replaced_one_at_a_time_after_a_while() {
    let mut observed = well(3);
    for name in ["default-b-0", "default-c-0"] {
        let pod = observed.pod(name);
        (pod.is_ready, pod.revision) = (false, Some("old".to_owned()));
    }
    check(3, &observed, [1, 1, 1], &[], Reason::NodesStarting);
    observed.pod("default-c-0").is_stuck = true;
    check(3, &observed, [1, 1, 1], &[], Reason::NodesStarting);
    observed.pod("default-b-0").is_stuck = true;
    check(3, &observed, [1, 1, 1], &["delete default-b-0"], Reason::NodesStarting);
}

impl Observed {
    fn ail(&mut self, name: &str, cause: &str) {
        let (cause, message) = (cause.to_owned(), format!("it has {cause}"));
        let trouble = stator_admin::api::Trouble { cause, peer: None, since: 0, message };
        self.node(name).troubles.push(trouble);
    }
}

#[test]
fn a_node_in_trouble_is_named_and_no_other_is_restarted_unless_it_is_only_slow() {
    for (cause, restarts) in [("disk-stalled", &[][..]), ("slow-disk", &["restart default-c-0"])] {
        let mut observed = well(3);
        observed.ail("default-b-0", cause);
        check(3, &observed, [1, 1, 1], &[], Reason::ClusterDegraded);
        let message = decide(3, &observed).verdict.message;
        assert!(
            message.starts_with(&format!("default-b-0: it has {cause}, since 1970")),
            "{message}"
        );
        observed.pod("default-c-0").revision = Some("old".to_owned());
        check(3, &observed, [1, 1, 1], restarts, Reason::NodesRestarting);
    }
}

#[test]
fn a_node_in_trouble_does_not_block_its_own_restart_but_a_second_one_does() {
    let mut observed = well(3);
    observed.pods.iter_mut().for_each(|pod| pod.revision = Some("old".to_owned()));
    observed.cluster.as_mut().unwrap().status.partitions.under_replicated = 2;
    observed.ail("default-a-0", "lagging");
    check(3, &observed, [1, 1, 1], &["restart default-a-0"], Reason::NodesRestarting);

    observed.node("default-a-0").unable = true;
    let pod = observed.pod("default-a-0");
    (pod.is_ready, pod.is_stuck) = (false, true);
    check(3, &observed, [1, 1, 1], &["delete default-a-0"], Reason::ClusterDegraded);
    observed.ail("default-b-0", "link-cut");
    check(3, &observed, [1, 1, 1], &[], Reason::ClusterDegraded);
}

#[test]
fn a_node_that_cannot_run_for_minutes_needs_a_user() {
    let mut observed = well(3);
    let pod = observed.pod("default-b-0");
    (pod.is_ready, pod.trouble) = (false, Some("no host has room".to_owned()));
    assert_eq!(decide(3, &observed).verdict.phase, Phase::Reconciling);
    observed.pod("default-b-0").is_overdue = true;
    let verdict = decide(3, &observed).verdict;
    assert_eq!((verdict.phase, verdict.reason), (Phase::Stalled, Reason::NodeCannotRun));
}

#[test]
fn a_node_restarts_to_be_fenced_and_to_come_back_and_no_other_meanwhile() {
    let (mut observed, name) = (well(3), "default-b-0");
    observed.asked.fenced = Some(name.to_owned());
    check(3, &observed, [1, 1, 1], &["restart default-b-0"], Reason::NodesRestarting);
    (observed.pod(name).is_ready, observed.node(name).reached) = (false, false);
    check(3, &observed, [1, 1, 1], &[], Reason::NodesRestarting);
    observed.pod(name).crashes = true;
    check(3, &observed, [1, 1, 1], &["delete default-b-0"], Reason::NodesRestarting);
    observed.pod(name).standing = Standing::Fenced;
    observed.pod("default-a-0").revision = Some("old".to_owned());
    check(3, &observed, [1, 1, 1], &[], Reason::NodeFenced);
    observed.asked.fenced = None;
    check(3, &observed, [1, 1, 1], &["delete default-b-0"], Reason::NodesStarting);
}

#[test]
fn no_node_is_restarted_while_a_disk_key_is_missing() {
    let mut observed = well(3);
    observed.pod("default-b-0").revision = Some("old".to_owned());
    let mut plan = decide(3, &observed);
    assert_eq!(plan.actions.len(), 1);
    plan.lack_key("disk-key");
    assert_eq!((plan.actions, plan.verdict.phase), (vec![], Phase::Stalled));
}
