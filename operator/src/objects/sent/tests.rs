use k8s_openapi::api::apps::v1::StatefulSet;

use super::super::merge;
use super::*;

/// A set whose pods have this image.
fn set(image: &str) -> Object {
    let ports = json!([{"name": "dynamodb", "containerPort": 80, "protocol": "TCP"}]);
    let pod = json!({
        "nodeSelector": {"disk": "fast"},
        "containers": [{"name": "node", "image": image, "ports": ports}],
    });
    Object::new::<StatefulSet>("it", json!({"spec": {"replicas": 3, "template": {"spec": pod}}}))
}

/// The set as an API server 1.34 returns it, with further fields: some that the operator wrote, some of `by`.
fn there(sent: &Object, changes: Value, by: Value) -> DynamicObject {
    let mut object = sent.value.clone();
    let ours = json!({
        "f:metadata": {
            "f:annotations": {"f:stator.dev/rendered": {}},
            "f:labels": {"f:app.kubernetes.io/name": {}, "f:app.kubernetes.io/managed-by": {}},
        },
        "f:spec": {"f:replicas": {}, "f:template": {"f:spec": {
            "f:nodeSelector": {},
            "f:containers": {r#"k:{"name":"node"}"#: {
                ".": {}, "f:image": {}, "f:name": {},
                "f:ports": {r#"k:{"containerPort":80,"protocol":"TCP"}"#: {
                    ".": {}, "f:containerPort": {}, "f:name": {}, "f:protocol": {},
                }},
            }},
        }}},
    });
    let entry = |manager: &str, operation: &str, fields: Value| json!({"manager": manager, "operation": operation, "apiVersion": "apps/v1", "fieldsV1": fields});
    let mut managers = vec![entry(MANAGER, "Apply", ours)];
    if by.is_object() {
        // A field that another manager writes no longer belongs to the operator.
        let replicas = managers[0].pointer_mut("/fieldsV1/f:spec").and_then(Value::as_object_mut);
        replicas.expect("there is one").remove("f:replicas");
        managers.push(entry("kubectl-edit", "Update", by));
    }
    merge(&mut object, json!({"metadata": {"managedFields": managers}, "status": {"replicas": 3}}));
    merge(&mut object, changes);
    serde_json::from_value(object).expect("an object")
}

#[test]
fn an_object_that_came_back_as_it_was_sent_is_left_alone() {
    let sent = set("node:1");
    let more =
        json!({"spec": {"revisionHistoryLimit": 10}, "metadata": {"labels": {"team": "shop"}}});
    assert_eq!(sent.compare(&there(&sent, more, Value::Null)), Sent::Same);
}

#[test]
fn what_a_webhook_changes_on_the_way_is_not_written_again() {
    let sent = set("node:1");
    let container = |image: &str| json!({"name": "node", "image": image, "ports": [{"name": "dynamodb", "containerPort": 80, "protocol": "TCP"}]});
    let pod =
        |containers: Value| json!({"spec": {"template": {"spec": {"containers": containers}}}});
    let rewritten = there(&sent, pod(json!([container("mirror/node:1")])), Value::Null);
    let field = "spec.template.spec.containers.image".to_owned();
    assert_eq!(sent.compare(&rewritten), Sent::Rewritten { field });
    let label = json!({"metadata": {"labels": {"app.kubernetes.io/name": "other"}}});
    let field = "metadata.labels.app.kubernetes.io/name".to_owned();
    assert_eq!(sent.compare(&there(&sent, label, Value::Null)), Sent::Rewritten { field });
    // A webhook adds a container before that of the operator.
    let more = json!([{"name": "proxy", "image": "proxy:1"}, container("node:1")]);
    assert_eq!(sent.compare(&there(&sent, pod(more), Value::Null)), Sent::Same);
}

#[test]
fn what_was_changed_since_is_put_back() {
    let sent = set("node:1");
    let edited =
        there(&sent, json!({"spec": {"replicas": 0}}), json!({"f:spec": {"f:replicas": {}}}));
    let (field, by) = ("spec.replicas".to_owned(), Some("kubectl-edit".to_owned()));
    assert_eq!(sent.compare(&edited), Sent::Edited { field, by });
}

#[test]
fn what_is_new_is_written_whatever_webhooks_do() {
    let old = there(&set("node:1"), json!({}), Value::Null);
    assert_eq!(set("node:2").compare(&old), Sent::Outdated);
}

#[test]
fn an_empty_value_that_the_api_server_drops_is_no_change() {
    let mut back = set("");
    let container = back.value.pointer_mut("/spec/template/spec/containers/0");
    container.and_then(Value::as_object_mut).expect("there is one").remove("image");
    assert_eq!(set("").compare(&there(&back, json!({}), Value::Null)), Sent::Same);
}
