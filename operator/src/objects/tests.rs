use k8s_openapi::api::apps::v1::StatefulSet;
use k8s_openapi::api::core::v1::{ConfigMap, Secret, Service, ServiceAccount};
use k8s_openapi::api::networking::v1::{NetworkPolicy, NetworkPolicyPeer};
use k8s_openapi::api::policy::v1::PodDisruptionBudget;
use k8s_openapi::apimachinery::pkg::util::intstr::IntOrString;
use k8s_openapi::jiff::civil::date;
use serde::Serialize;
use serde::de::DeserializeOwned;

use super::sent::has_all;
use super::*;
use crate::authority::Authority;
use crate::layout;
use crate::layout::tests::spec;

fn typed<K: DeserializeOwned + Serialize>(value: &Value) -> Value {
    let object: K = serde_json::from_value(value.clone()).expect("an object of its kind");
    json!(object)
}

/// All objects of a cluster in the namespace `shop`.
fn objects() -> Vec<Object> {
    let mut pool = NodePool::new("default", spec(3, &["a", "b", "c"]));
    pool.metadata.uid = Some("1234".to_owned());
    let sets = layout::sets("default", &pool.spec);
    let cluster = Identity::mint([7; 16], "default", &sets).expect("enough nodes");
    let platform = Platform::Kubernetes;
    let frame = Frame {
        namespace: "shop",
        pool: &pool,
        identity: &cluster,
        platform,
        has_region_port: pool.spec.region_service.is_some(),
    };
    let today = date(2026, 12, 18);
    let ca = Authority::make(&cluster.id, today).expect("there is randomness");
    let leaf = ca.node("default-a-0", "default-a-0.stator-nodes.shop.svc", today);
    let leaves = [("default-a-0".to_owned(), leaf.expect("there is randomness"))].into();
    let set = &sets[0];
    let mut all = network(frame);
    all.extend([
        budget(frame, 3),
        egress(frame),
        identity(&cluster),
        authority(&ca, json!({})),
        key("us-east-1", "secret"),
        config(frame, set, "us-east-1"),
        certificates(frame, set, ca.certificate(), &leaves, today),
        stateful_set(frame, set, (1, "1024Mi"), "stator.dev/node:1", "us-east-1"),
    ]);
    all
}

#[test]
fn every_field_is_one_of_kubernetes() {
    for object in objects() {
        let value = &object.value;
        let typed = match object.resource.kind.as_str() {
            "ConfigMap" => typed::<ConfigMap>(value),
            "NetworkPolicy" => typed::<NetworkPolicy>(value),
            "PodDisruptionBudget" => typed::<PodDisruptionBudget>(value),
            "Secret" => typed::<Secret>(value),
            "Service" => typed::<Service>(value),
            "ServiceAccount" => typed::<ServiceAccount>(value),
            "StatefulSet" => typed::<StatefulSet>(value),
            other => panic!("{other}"),
        };
        assert!(has_all(&typed, value), "{}: {value:#}\n{typed:#}", object.name());
    }
}

#[test]
fn what_outlives_the_pool_has_no_owner() {
    let owned = |object: &Object| object.value.pointer("/metadata/ownerReferences").is_some();
    let mut lasting: Vec<_> = objects().into_iter().filter(|it| !owned(it)).collect();
    lasting.sort_by(|a, b| a.name().cmp(b.name()));
    let names: Vec<&str> = lasting.iter().map(Object::name).collect();
    assert_eq!(names, ["stator-access-key", "stator-ca", "stator-cluster"]);
}

#[test]
fn quantities_are_the_same_however_they_are_spelled() {
    let object = objects().pop().expect("the last one");
    let mut there = object.value.clone();
    let size = "/spec/volumeClaimTemplates/0/spec/resources/requests/storage";
    *there.pointer_mut(size).expect("a disk has a size") = json!("1Gi");
    let there = serde_json::from_value(there).expect("an object");
    assert_eq!(object.compare(&there), Sent::Same);
}

fn key(region: &str, secret: &str) -> Object {
    let settings = Settings { endpoint: &endpoint("shop", true), region };
    access_key(ACCESS_KEY, ("id", secret), &settings, None)
}

#[test]
fn no_annotation_depends_on_a_secret() {
    let hash = |key: &Object| key.value.pointer("/metadata/annotations").cloned();
    assert_eq!(hash(&key("us-east-1", "one")), hash(&key("us-east-1", "other")));
    assert_ne!(hash(&key("us-east-1", "one")), hash(&key("eu-west-1", "one")));
}

/// The pods of a pool with these fields.
fn pod(fields: Value, platform: Platform) -> Value {
    let mut pool = json!({"replicas": 3, "storage": {"size": "1Gi"}});
    merge(&mut pool, fields);
    let pool = NodePool::new("default", serde_json::from_value(pool).expect("a spec"));
    let sets = layout::sets("default", &pool.spec);
    let cluster = Identity::mint([7; 16], "default", &sets).expect("enough nodes");
    let frame = Frame {
        namespace: "shop",
        pool: &pool,
        identity: &cluster,
        platform,
        has_region_port: pool.spec.region_service.is_some(),
    };
    let set = stateful_set(frame, &sets[0], (3, "1Gi"), "stator.dev/node:1", "us-east-1").value;
    set.pointer("/spec/template").cloned().expect("a set has a template")
}

#[test]
fn pods_have_what_the_template_of_the_pool_says() {
    let template = json!({"template": {
        "metadata": {"labels": {"team": "shop"}, "annotations": {"sidecar.istio.io/inject": "false"}},
        "spec": {
            "imagePullSecrets": [{"name": "registry"}],
            "securityContext": {"supplementalGroups": [7]},
            "affinity": {"podAntiAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": [
                {"topologyKey": "kubernetes.io/hostname", "labelSelector": {"matchLabels": {"team": "shop"}}},
            ]}},
        },
    }});
    let (plain, pod) =
        (pod(json!({}), Platform::Kubernetes), pod(template.clone(), Platform::Kubernetes));
    assert!(has_all(&pod, &template["template"]), "{pod:#}");
    // It also has all that a node needs.
    assert!(has_all(&pod, &plain), "{pod:#}");
}

#[test]
fn on_openshift_pods_name_no_user_and_no_group() {
    let security = |platform| pod(json!({}), platform)["spec"]["securityContext"].clone();
    let fields = |context: Value| context.as_object().expect("fields").keys().cloned().collect();
    let named: Vec<String> = fields(security(Platform::OpenShift));
    assert!(!named.iter().any(|it| ["runAsUser", "runAsGroup", "fsGroup"].contains(&it.as_str())));
    assert_eq!(security(Platform::Kubernetes)["runAsUser"], 65532);
}

#[test]
fn the_configuration_names_the_cluster_and_leaves_the_node_to_its_pod() {
    let config = objects().into_iter().find(|it| it.name() == "default-a").expect("there is one");
    let text = config.value.pointer("/data/node.yaml").and_then(Value::as_str).expect("a text");
    let wanted = r#"cluster:
  id: "07070707070707070707070707070707"
  initialNodes: [default-a-0, default-b-0, default-c-0]
node: {name: "${POD_NAME}", zone: "a", pool: "default"}
data: /var/lib/stator
listen: {client: "0.0.0.0:8000", peer: "0.0.0.0:7000", admin: "0.0.0.0:9000"}
advertise: {client: "${POD_NAME}.stator-nodes.shop.svc:8000", peer: "${POD_NAME}.stator-nodes.shop.svc:7000"}
seeds: ["stator-nodes.shop.svc:7000"]
tls:
  certificate: "/etc/stator/tls/${POD_NAME}.crt"
  key: "/etc/stator/tls/${POD_NAME}.key"
  authority: /etc/stator/tls/ca.crt
region: us-east-1
"#;
    assert_eq!(text, wanted);
}

/// Whether a NetworkPolicy lets a pod with these labels, in a namespace of this kind, reach the port of this name.
fn lets_in(policy: &NetworkPolicy, from: &Value, is_neighbour: bool, port: &str) -> bool {
    let rules = policy.spec.iter().flat_map(|spec| spec.ingress.iter().flatten());
    rules.into_iter().any(|rule| {
        let mut ports = rule.ports.iter().flatten();
        let is_open = ports.any(|it| it.port == Some(IntOrString::String(port.to_owned())));
        let is_meant = |peer: &NetworkPolicyPeer| {
            // None of the rules names other namespaces.
            assert_eq!(peer.namespace_selector, None);
            let wanted = peer.pod_selector.as_ref().and_then(|it| it.match_labels.as_ref());
            is_neighbour && wanted.is_none_or(|wanted| has_all(from, &json!(wanted)))
        };
        is_open && rule.from.as_ref().is_none_or(|from| from.iter().any(is_meant))
    })
}

#[test]
fn only_nodes_reach_the_port_of_nodes() {
    let is_policy = |it: &Object| it.resource.kind == "NetworkPolicy" && it.name() == NODES;
    let policy = objects().into_iter().find(is_policy).expect("there is one").value;
    let policy: NetworkPolicy = serde_json::from_value(policy).expect("a policy");
    let (node, other) = (json!(selector(None)), json!({"app": "shop"}));
    let flows = [
        ("a node of the cluster", &node, true, [true, true, true]),
        ("a node of another cluster", &node, false, [true, false, true]),
        ("an application beside it", &other, true, [true, false, true]),
        ("an application or Prometheus elsewhere", &other, false, [true, false, true]),
    ];
    for (source, labels, is_neighbour, wanted) in flows {
        let allowed =
            ["dynamodb", "peer", "admin"].map(|port| lets_in(&policy, labels, is_neighbour, port));
        println!("{source}: dynamodb, peer, admin: {allowed:?}");
        assert_eq!(allowed, wanted, "{source}");
    }
}

#[test]
fn only_a_pool_with_a_service_for_regions_has_their_port() {
    let rendered = |service: Value| {
        let pool = json!({"storage": {"size": "1Gi"}, "regionService": service});
        let mut pool = NodePool::new("default", serde_json::from_value(pool).expect("a spec"));
        pool.metadata.uid = Some("1234".to_owned());
        let sets = layout::sets("default", &pool.spec);
        let identity = &Identity::mint([7; 16], "default", &sets).expect("enough nodes");
        let (platform, has_region_port) = (Platform::Kubernetes, !service.is_null());
        let frame = Frame { namespace: "shop", pool: &pool, identity, platform, has_region_port };
        let policy = network(frame).into_iter().find(|it| it.resource.kind == "NetworkPolicy");
        let set = stateful_set(frame, &sets[0], (3, "1Gi"), "stator.dev/node:1", "eu");
        [config(frame, &sets[0], "eu"), set, policy.expect("there is one")].map(|it| it.value)
    };
    assert!(!json!(rendered(Value::Null)).to_string().contains("regions"));
    let [config, set, policy] = rendered(json!({"type": "ClusterIP"}));
    assert!(
        config["data"]["node.yaml"].as_str().unwrap().contains(r#", regions: "0.0.0.0:7100"}"#)
    );
    let port = &set["spec"]["template"]["spec"]["containers"][0]["ports"][3];
    assert_eq!(*port, json!({"name": "regions", "protocol": "TCP", "containerPort": 7100}));
    let policy = serde_json::from_value(policy).expect("a policy");
    assert!(
        lets_in(&policy, &json!({}), false, "regions")
            && !lets_in(&policy, &json!({}), false, "peer")
    );
}
