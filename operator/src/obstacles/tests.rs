use serde::de::DeserializeOwned;
use serde_json::{Value, json};

use super::*;

fn read<K: DeserializeOwned>(objects: Value) -> Vec<K> {
    serde_json::from_value(objects).expect("objects")
}

/// A pool with a memory request and zones.
fn pool() -> NodePool {
    let spec = json!({
        "replicas": 3,
        "zones": ["a", "b", "c"],
        "storage": {"size": "2Gi"},
        "resources": {"requests": {"memory": "1Gi"}},
    });
    NodePool::new("default", serde_json::from_value(spec).expect("a spec"))
}

/// Pods on these hosts, in the order of their zones.
fn pods(hosts: &[&str]) -> Vec<Pod> {
    let pod = |(zone, host): (char, &&str)| {
        json!({
            "metadata": {"name": format!("default-{zone}-0"), "labels": objects::selector(None)},
            "spec": {"nodeName": host, "containers": []},
        })
    };
    read(('a'..).zip(hosts).map(pod).collect())
}

/// The obstacle or risk of a pool whose surroundings differ from good ones in this alone.
fn said(surroundings: Surroundings) -> Option<String> {
    let pods = if surroundings.pods.is_empty() {
        pods(&["one", "two", "three"])
    } else {
        surroundings.pods
    };
    let surroundings = Surroundings { pods, ..surroundings };
    obstacle(&pool(), &surroundings).or_else(|| risk(&pool(), &surroundings))
}

#[track_caller]
fn says(surroundings: Surroundings, parts: &[&str]) {
    let said = said(surroundings).expect("there is an obstacle");
    assert!(parts.iter().all(|part| said.contains(part)), "{said}");
}

/// An Event of the controller of StatefulSets.
fn failed(reason: &str) -> Vec<Event> {
    let note = format!(
        "create Pod default-c-0 in StatefulSet default-c failed error: pods \"default-c-0\" is forbidden: {reason}"
    );
    let about = json!({"kind": "StatefulSet", "name": "default-c"});
    read(
        json!([{"eventTime": null, "metadata": {}, "reason": "FailedCreate", "regarding": about, "note": note}]),
    )
}

#[test]
fn nothing_is_said_where_nothing_is_in_the_way() {
    assert_eq!(said(Surroundings::default()), None);
}

#[test]
fn a_refused_pod_names_the_quota_until_it_is_there() {
    let quota = "exceeded quota: small, requested: pods=1, used: pods=2, limited: pods=2";
    let two = || pods(&["one", "two"]);
    says(
        Surroundings { pods: two(), events: failed(quota), ..Surroundings::default() },
        &[quota, "raise the ResourceQuota"],
    );
    let limits = "failed quota: cpu: must specify limits.cpu for: node";
    says(
        Surroundings { pods: two(), events: failed(limits), ..Surroundings::default() },
        &[limits, "spec.resources"],
    );
    assert_eq!(said(Surroundings { events: failed(quota), ..Surroundings::default() }), None);
}

#[test]
fn a_disk_in_another_zone_names_the_storage_class() {
    let mut pods = pods(&["one", "two", "three"]);
    let condition = json!({
        "type": "PodScheduled", "status": "False",
        "message": "0/3 nodes are available: 3 node(s) didn't match PersistentVolume's node affinity.",
    });
    pods[0].status = serde_json::from_value(json!({"conditions": [condition]})).expect("a status");
    let claims = read(
        json!([{"metadata": {"name": "data-default-a-0"}, "spec": {"storageClassName": "fast"}}]),
    );
    says(
        Surroundings { pods, claims, ..Surroundings::default() },
        &["default-a-0", "WaitForFirstConsumer", "fast"],
    );
}

#[test]
fn a_disk_that_grows_only_unused_says_to_suspend() {
    let claim = |conditions: Value| {
        read(json!([{
            "metadata": {"name": "data-default-a-0"},
            "spec": {"resources": {"requests": {"storage": "2Gi"}}},
            "status": {"capacity": {"storage": "1Gi"}, "conditions": conditions},
        }]))
    };
    let error = json!([{"type": "ControllerResizeError", "status": "True"}]);
    says(
        Surroundings { claims: claim(error), ..Surroundings::default() },
        &["data-default-a-0", "suspend", "2Gi"],
    );
    let about = json!({"kind": "PersistentVolumeClaim", "name": "data-default-a-0"});
    let events = read(
        json!([{"eventTime": null, "metadata": {}, "reason": "VolumeResizeFailed", "regarding": about}]),
    );
    says(
        Surroundings { claims: claim(json!([])), events, ..Surroundings::default() },
        &["suspend"],
    );
    assert_eq!(
        said(Surroundings { claims: claim(json!([])), ..Surroundings::default() }),
        None,
        "it is on its way"
    );
}

#[test]
fn a_second_budget_for_the_same_pods_is_named() {
    let budget = |name: &str, labels: Value| {
        read(json!([{"metadata": {"name": name}, "spec": {"selector": {"matchLabels": labels}}}]))
    };
    let all = json!({});
    says(
        Surroundings { budgets: budget("mine", all.clone()), ..Surroundings::default() },
        &["mine", "delete"],
    );
    assert_eq!(said(Surroundings { budgets: budget(NODES, all), ..Surroundings::default() }), None);
    assert_eq!(
        said(Surroundings {
            budgets: budget("app", json!({"app": "shop"})),
            ..Surroundings::default()
        }),
        None
    );
}

#[test]
fn a_host_with_several_nodes_is_named_unless_they_share_no_partition() {
    let surroundings =
        Surroundings { pods: pods(&["one", "one", "one"]), ..Surroundings::default() };
    let with = |zones: &[&str]| one_host(&layout::tests::spec(6, zones), &surroundings);
    for zones in [&[][..], &["a", "b"]] {
        assert!(with(zones).is_some_and(|it| it.starts_with("3 of them on host one")));
    }
    assert_eq!(with(&["a", "b", "c"]), None);
}

#[test]
fn nodes_that_ask_for_no_memory_are_reported() {
    let mut pool = pool();
    pool.spec.resources = None;
    let surroundings =
        Surroundings { pods: pods(&["one", "two", "three"]), ..Surroundings::default() };
    assert!(risk(&pool, &surroundings).is_some_and(|it| it.contains("resources.requests.memory")));
}

#[test]
fn nodes_are_let_out_only_where_they_are_kept_in() {
    let policy =
        |name: &str, spec: Value| read(json!([{"metadata": {"name": name}, "spec": spec}]));
    let cases = [
        ("deny", json!({"podSelector": {}, "policyTypes": ["Egress"]}), true),
        ("deny", json!({"podSelector": {}, "egress": []}), true),
        ("deny", json!({"podSelector": {}, "policyTypes": ["Ingress"]}), false),
        (
            "deny",
            json!({"podSelector": {"matchLabels": {"app": "shop"}}, "policyTypes": ["Egress"]}),
            false,
        ),
        // The policy of the operator itself does not count.
        (EGRESS, json!({"podSelector": {}, "policyTypes": ["Egress"]}), false),
        ("stator-nodes-egress-default", json!({"podSelector": {}, "egress": []}), false),
    ];
    for (name, spec, is_denied) in cases {
        assert_eq!(is_egress_limited(&policy(name, spec.clone())), is_denied, "{name} {spec}");
    }
}
