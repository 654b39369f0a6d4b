//! The pod that runs `stator-node recover` on the disk of a stopped node.

use k8s_openapi::api::core::v1::Pod;
use serde_json::{Value, json};

use super::nodes::pod_template;
use super::{Frame, Object, merge, without_nulls};
use crate::kinds::GROUP;
use crate::layout::Set;

/// It is the pod of that node with another command, so that it gets the same keys, hosts and network policies. It has no ports, so no
/// Service sends it clients.
pub(crate) fn recovery_pod(
    frame: Frame<'_>,
    (set, node): (&Set, &str),
    name: &str,
    options: &[String],
    (image, region): (&str, &str),
) -> Object {
    let mut pod = pod_template(frame, set, image, region);
    let command = ["recover", "--config", "/etc/stator/node.yaml"].map(str::to_owned);
    let arguments = [&command, options].concat();
    if let Some(Value::Array(containers)) = pod.pointer_mut("/spec/containers") {
        // With those of the user the pod would never end.
        containers.truncate(1);
    }
    if let Some(container) = pod.pointer_mut("/spec/containers/0") {
        let fields = json!({
            "args": arguments,
            "terminationMessagePolicy": "FallbackToLogsOnError",
            "ports": null, "startupProbe": null, "livenessProbe": null, "readinessProbe": null,
        });
        merge(container, fields);
    }
    if let Some(variable) = pod.pointer_mut("/spec/containers/0/env/0") {
        *variable = json!({"name": "POD_NAME", "value": node});
    }
    if let Some(Value::Array(volumes)) = pod.pointer_mut("/spec/volumes") {
        volumes.push(
            json!({"name": "data", "persistentVolumeClaim": {"claimName": format!("data-{node}")}}),
        );
    }
    let labels = json!({format!("{GROUP}/set"): null});
    merge(
        &mut pod,
        json!({"metadata": {"labels": labels}, "spec": {"restartPolicy": "OnFailure"}}),
    );
    Object::owned::<Pod>(frame, name, without_nulls(pod))
}
