//! The objects for each StatefulSet of nodes: its configuration, its certificates, and the set itself.

use std::collections::BTreeMap;

use k8s_openapi::api::apps::v1::StatefulSet;
use k8s_openapi::api::core::v1::{ConfigMap, Secret};
use k8s_openapi::jiff::civil::Date;
use kube::ResourceExt;
use serde_json::{Value, json};
use xxhash_rust::xxh3::xxh3_64;

use super::cluster::{ADMIN_PORT, CLIENT_PORT, NODES, PEER_PORT};
use super::{CLIENT_CERTIFICATE, TLS_PORT, clients, encryption, without_nulls};
use super::{Frame, Object, Platform, REGION_PORT, encoded, extend, host, merge, selector};
use crate::authority::Leaf;
use crate::kinds::GROUP;
use crate::layout::Set;

/// The annotation with the day on which the certificates in a Secret are renewed.
pub(crate) const RENEW: &str = "stator.dev/renew";

/// Where nodes find the certificate for clients.
const CLIENT_TLS: &str = "/etc/stator/client-tls";
/// The user of the image.
const USER: i64 = 65532;
/// How long a node may take to stop: it hands its partitions over to other leaders, and completes its requests.
const STOP_SECONDS: i64 = 120;
/// How long a node may take to open its data, which takes longest after a crash.
const START_SECONDS: i32 = 600;

/// The configuration that all nodes of a set share. Each node inserts its own name.
fn node_yaml(frame: Frame<'_>, set: &Set, region: &str, initial: &[String]) -> String {
    let Frame { namespace, identity, pool, .. } = frame;
    let (id, initial, pool) = (&identity.id, initial.join(", "), pool.name_any());
    let zone = set.zone.as_deref().unwrap_or_default();
    let host = host("${POD_NAME}", namespace);
    let any = if frame.has_ipv6 { "[::]" } else { "0.0.0.0" };
    let regions = frame.has_region_port.then(|| format!(r#", regions: "{any}:{REGION_PORT}""#));
    let regions = regions.unwrap_or_default();
    let client = if frame.pool.allows_plain() { CLIENT_PORT } else { TLS_PORT };
    let tls = frame.pool.spec.client_tls.as_ref().map(|_| {
        let listen = (client != TLS_PORT).then(|| format!("{any}:{TLS_PORT}"));
        json!({"certificate": format!("{CLIENT_TLS}/tls.crt"), "key": format!("{CLIENT_TLS}/tls.key"), "listen": listen})
    });
    let audit = frame.pool.spec.audit.as_ref().map(|audit| json!(audit));
    let account = frame.pool.spec.account.as_ref().map(|account| json!(account));
    // JSON is YAML.
    let line = |(field, value): (&str, Option<Value>)| {
        Some(format!("{field}: {}\n", without_nulls(value?)))
    };
    let more: String = [
        ("clientTls", tls),
        ("encryption", encryption::config(frame)),
        ("audit", audit),
        ("account", account),
    ]
    .into_iter()
    .filter_map(line)
    .collect();
    format!(
        r#"cluster:
  id: "{id}"
  initialNodes: [{initial}]
node: {{name: "${{POD_NAME}}", zone: "{zone}", pool: "{pool}"}}
data: /var/lib/stator
listen: {{client: "{any}:{client}", peer: "{any}:{PEER_PORT}", admin: "{any}:{ADMIN_PORT}"{regions}}}
advertise: {{client: "{host}:{client}", peer: "{host}:{PEER_PORT}"}}
seeds: ["{NODES}.{namespace}.svc:{PEER_PORT}"]
tls:
  certificate: "/etc/stator/tls/${{POD_NAME}}.crt"
  key: "/etc/stator/tls/${{POD_NAME}}.key"
  authority: /etc/stator/tls/ca.crt
region: {region}
{more}"#
    )
}

/// The configuration of the nodes of a set.
pub(crate) fn config(frame: Frame<'_>, set: &Set, region: &str, fenced: Option<&str>) -> Object {
    let mut text = node_yaml(frame, set, region, &frame.identity.configured_nodes());
    // The template of pods does not depend on it, so no other node restarts.
    text.extend(fenced.map(|node| format!("fenced: {}\n", json!([node]))));
    Object::owned::<ConfigMap>(frame, &set.name, json!({"data": {"node.yaml": text}}))
}

/// The certificates of the nodes of a set, which are renewed on the day `renew`.
pub(crate) fn certificates(
    frame: Frame<'_>,
    set: &Set,
    authority: &str,
    leaves: &BTreeMap<String, Leaf>,
    renew: Date,
) -> Object {
    let mut files = BTreeMap::from([("ca.crt".to_owned(), authority.to_owned())]);
    for (node, leaf) in leaves {
        files.insert(format!("{node}.crt"), leaf.certificate.clone());
        files.insert(format!("{node}.key"), leaf.key.clone());
    }
    let fields = json!({
        "metadata": {"annotations": {RENEW: renew.to_string()}},
        "type": "Opaque",
        "data": encoded(files),
    });
    Object::owned::<Secret>(frame, &set.name, fields)
}

/// How a StatefulSet is now, on the way to what its pool says.
#[derive(Clone, Copy)]
pub(crate) struct Nodes<'a> {
    pub(crate) replicas: i32,
    /// The size of new disks.
    pub(crate) disk: &'a str,
    /// Their StorageClass.
    pub(crate) class: Option<&'a str>,
    /// An annotation of pods, and its value.
    pub(crate) restart_mark: Option<(&'a str, &'a str)>,
}

/// The nodes of a set.
pub(crate) fn stateful_set(
    frame: Frame<'_>,
    set: &Set,
    Nodes { replicas, disk, class, restart_mark }: Nodes<'_>,
    image: &str,
    region: &str,
) -> Object {
    let mut template = pod_template(frame, set, image, region);
    if let Some((annotation, value)) = restart_mark {
        merge(&mut template, json!({"metadata": {"annotations": {annotation: value}}}));
    }
    let mut claim = json!({
        "accessModes": ["ReadWriteOnce"],
        "resources": {"requests": {"storage": disk}},
    });
    if let Some(class) = class {
        merge(&mut claim, json!({"storageClassName": class}));
    }
    let fields = json!({"spec": {
        "replicas": replicas,
        "serviceName": NODES,
        "podManagementPolicy": "Parallel",
        // The operator restarts pods itself, when the cluster can do without one.
        "updateStrategy": {"type": "OnDelete"},
        "selector": {"matchLabels": selector(Some(set))},
        "template": template,
        "volumeClaimTemplates": [{"metadata": {"name": "data"}, "spec": claim}],
    }});
    Object::owned::<StatefulSet>(frame, &set.name, fields)
}

/// The pod of a node, without its disk.
pub(super) fn pod_template(frame: Frame<'_>, set: &Set, image: &str, region: &str) -> Value {
    let spec = &frame.pool.spec;
    let mut pod_labels = selector(Some(set));
    pod_labels.insert(format!("{GROUP}/pool"), json!(frame.pool.name_any()));
    // Only nodes that start need to know that the cluster is formed: no node restarts because of that.
    let config = node_yaml(frame, set, region, &frame.identity.initial_nodes);
    let config = format!("{:016x}", xxh3_64(config.as_bytes()));
    let mut pod = json!({
        "serviceAccountName": NODES,
        "automountServiceAccountToken": false,
        "enableServiceLinks": false,
        "terminationGracePeriodSeconds": STOP_SECONDS,
        "securityContext": pod_security(frame.platform),
        "topologySpreadConstraints": [{
            "maxSkew": 1,
            "topologyKey": "kubernetes.io/hostname",
            "whenUnsatisfiable": "ScheduleAnyway",
            "labelSelector": {"matchLabels": selector(None)},
        }],
        "containers": [container(frame, image)],
        "volumes": volumes(frame, set),
    });
    let mut hosts = spec.node_selector.clone().unwrap_or_default();
    if let Some(zone) = &set.zone {
        hosts.insert("topology.kubernetes.io/zone".to_owned(), zone.clone());
    }
    let plugins = encryption::plugins(frame, &restricted());
    let optional = [
        ("initContainers", (!plugins.is_empty()).then(|| json!(plugins))),
        ("nodeSelector", (!hosts.is_empty()).then(|| json!(hosts))),
        ("tolerations", spec.tolerations.as_ref().map(|it| json!(it))),
        ("priorityClassName", spec.priority_class_name.as_ref().map(|it| json!(it))),
    ];
    for (field, value) in optional {
        if let Some(value) = value {
            merge(&mut pod, json!({field: value}));
        }
    }
    let template = spec.template.clone().unwrap_or_default();
    let lists = ["volumes", "initContainers", "containers"];
    extend(&mut pod, &lists, json!(template.spec.unwrap_or_default()));
    // The labels that select nodes come last. A rule of the CRD refuses other values.
    let mut metadata = template.metadata.map_or_else(|| json!({}), |metadata| json!(metadata));
    let ours = json!({"labels": pod_labels, "annotations": {"stator.dev/config": config}});
    merge(&mut metadata, ours);
    json!({"metadata": metadata, "spec": pod})
}

fn volumes(frame: Frame<'_>, set: &Set) -> Vec<Value> {
    let secret = |name: &str, secret: &str| json!({"name": name, "secret": {"secretName": secret, "defaultMode": 0o440}});
    let mut all = vec![
        json!({"name": "config", "configMap": {"name": set.name}}),
        secret("certificates", &set.name),
    ];
    let tls = frame.pool.spec.client_tls.as_ref();
    all.extend(
        tls.map(|tls| {
            secret("client-tls", tls.secret_name.as_deref().unwrap_or(CLIENT_CERTIFICATE))
        }),
    );
    all.extend(encryption::volumes(frame));
    all
}

/// What the Pod Security Standard `restricted` asks of a container, and more.
pub(super) fn restricted() -> Value {
    json!({"allowPrivilegeEscalation": false, "readOnlyRootFilesystem": true, "capabilities": {"drop": ["ALL"]}})
}

pub(super) fn pod_security(platform: Platform) -> Value {
    let mut security = json!({
        "runAsNonRoot": true,
        "fsGroupChangePolicy": "OnRootMismatch",
        "seccompProfile": {"type": "RuntimeDefault"},
    });
    if platform == Platform::Kubernetes {
        merge(&mut security, json!({"runAsUser": USER, "runAsGroup": USER, "fsGroup": USER}));
    }
    security
}

fn container(frame: Frame<'_>, image: &str) -> Value {
    let mut mounts = vec![
        json!({"name": "data", "mountPath": "/var/lib/stator"}),
        json!({"name": "config", "mountPath": "/etc/stator/node.yaml", "subPath": "node.yaml", "readOnly": true}),
        json!({"name": "certificates", "mountPath": "/etc/stator/tls", "readOnly": true}),
    ];
    let tls = frame.pool.spec.client_tls.as_ref();
    mounts.extend(
        tls.map(|_| json!({"name": "client-tls", "mountPath": CLIENT_TLS, "readOnly": true})),
    );
    mounts.extend(encryption::mounts(frame));
    let mut ports = clients::ports(frame.pool);
    ports.extend([("peer", PEER_PORT), ("admin", ADMIN_PORT)]);
    ports.extend(frame.has_region_port.then_some(("regions", REGION_PORT)));
    let port = |(name, port)| json!({"name": name, "protocol": "TCP", "containerPort": port});
    let ports: Vec<Value> = ports.into_iter().map(port).collect();
    let probe = |path: &str, period: i32, failures: i32| {
        json!({
            "httpGet": {"path": path, "port": "admin", "scheme": "HTTPS"},
            "periodSeconds": period,
            "timeoutSeconds": 5,
            "failureThreshold": failures,
        })
    };
    let mut container = json!({
        "name": "node",
        "image": image,
        "args": ["serve", "--config", "/etc/stator/node.yaml"],
        "env": [
            {"name": "POD_NAME", "valueFrom": {"fieldRef": {"fieldPath": "metadata.name"}}},
            {"name": "STATOR_MEMORY_REQUEST", "valueFrom": {"resourceFieldRef": {"resource": "requests.memory"}}},
        ],
        "ports": ports,
        "startupProbe": probe("/healthz", 2, START_SECONDS / 2),
        "livenessProbe": probe("/healthz", 10, 6),
        "readinessProbe": probe("/readyz", 2, 2),
        "securityContext": restricted(),
        "volumeMounts": mounts,
    });
    if let Some(resources) = &frame.pool.spec.resources {
        merge(&mut container, json!({"resources": resources}));
    }
    if let Some(fields) = frame.pool.spec.template.as_ref().and_then(|it| it.node.as_ref()) {
        extend(&mut container, &["env", "volumeMounts"], json!(fields));
    }
    container
}
