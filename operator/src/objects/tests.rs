use k8s_openapi::api::apps::v1::StatefulSet;
use k8s_openapi::api::core::v1::{ConfigMap, Secret, Service, ServiceAccount};
use k8s_openapi::api::networking::v1::{NetworkPolicy, NetworkPolicyPeer};
use k8s_openapi::api::policy::v1::PodDisruptionBudget;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::LabelSelector;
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

fn frame<'a>(pool: &'a NodePool, identity: &'a Identity) -> Frame<'a> {
    Frame {
        namespace: "shop",
        pool,
        identity,
        platform: Platform::Kubernetes,
        has_region_port: pool.spec.region_service.is_some(),
        has_ipv6: false,
        operator_namespace: Some("stator-system"),
    }
}

fn nodes_with(replicas: i32, disk: &str) -> Nodes<'_> {
    Nodes { replicas, disk, class: None, restart_mark: None }
}

#[test]
fn a_restart_makes_a_set_outdated_and_not_edited() {
    let hash = |restart_mark| {
        let nodes = Nodes { restart_mark, ..nodes_with(3, "1Gi") };
        let set = render(json!({}), |frame, set| stateful_set(frame, set, nodes, "node", "eu"));
        set.value["metadata"]["annotations"][RENDERED].clone()
    };
    assert_ne!(hash(None), hash(Some(("stator.dev/restart", "1"))));
}

/// What `make` makes for the first set of a pool with these fields.
fn render<T>(fields: Value, make: impl FnOnce(Frame<'_>, &Set) -> T) -> T {
    let mut pool = json!({"replicas": 3, "storage": {"size": "1Gi"}});
    merge(&mut pool, fields);
    let mut pool = NodePool::new("default", serde_json::from_value(pool).expect("a spec"));
    pool.metadata.uid = Some("1234".to_owned());
    let sets = layout::sets("default", &pool.spec);
    let identity = Identity::mint([7; 16], "default", &sets).expect("enough nodes");
    make(frame(&pool, &identity), &sets[0])
}

/// All objects of a cluster in the namespace `shop`.
fn objects() -> Vec<Object> {
    let mut pool = NodePool::new("default", spec(3, &["a", "b", "c"]));
    pool.metadata.uid = Some("1234".to_owned());
    let sets = layout::sets("default", &pool.spec);
    let cluster = Identity::mint([7; 16], "default", &sets).expect("enough nodes");
    let frame = frame(&pool, &cluster);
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
        config(frame, set, "us-east-1", None),
        certificates(frame, set, ca.certificate(), &leaves, today),
        stateful_set(frame, set, nodes_with(1, "1024Mi"), "stator.dev/node:1", "us-east-1"),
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
    render(fields, |frame, set| {
        nodes::pod_template(Frame { platform, ..frame }, set, "localhost/node:1", "us-east-1")
    })
}

fn names(list: &Value) -> Vec<&str> {
    list.as_array().expect("a list").iter().filter_map(|it| it["name"].as_str()).collect()
}

#[test]
fn variables_volumes_and_containers_follow_those_of_the_node() {
    let mounts = json!([{"name": "files", "mountPath": "/files"}]);
    let plugin = json!({"image": "kms", "socket": "/run/kms/socket", "volumeMounts": mounts});
    let fields = json!({
        "encryption": {"keys": [{"name": "kms", "plugin": plugin}]},
        "template": {
            "node": {"env": [{"name": "HTTPS_PROXY", "value": "proxy"}], "volumeMounts": mounts},
            "spec": {
                "volumes": [{"name": "files", "emptyDir": {}}],
                "initContainers": [{"name": "before"}],
                "containers": [{"name": "beside"}],
            },
        },
    });
    let pod = &pod(fields.clone(), Platform::Kubernetes)["spec"];
    assert_eq!(names(&pod["containers"]), ["node", "beside"]);
    assert_eq!(names(&pod["initContainers"]), ["key-kms", "before"]);
    assert_eq!(names(&pod["initContainers"][0]["volumeMounts"]), ["key-kms", "files"]);
    assert_eq!(names(&pod["volumes"]), ["config", "certificates", "key-kms", "files"]);
    let node = &pod["containers"][0];
    assert_eq!(names(&node["env"]), ["POD_NAME", "STATOR_MEMORY_REQUEST", "HTTPS_PROXY"]);
    assert_eq!(
        names(&node["volumeMounts"]),
        ["data", "config", "certificates", "key-kms", "files"]
    );
    let recovery =
        render(fields, |frame, set| recovery_pod(frame, (set, "n"), "r", &[], ("i", "eu")).value);
    assert_eq!(names(&recovery["spec"]["containers"]), ["node"]);
}

#[test]
fn a_login_to_vault_has_a_token_of_the_service_account() {
    let login = json!({"role": "shop", "audience": "vault"});
    let vault = json!({"address": "https://v", "key": "k", "login": login, "secretName": "ca", "privateAuthority": true});
    let fields = json!({"encryption": {"keys": [{"name": "v", "vault": vault}]}});
    let sources = json!([
        {"serviceAccountToken": {"path": "token", "audience": "vault"}},
        {"secret": {"name": "ca", "items": [{"key": "ca.crt", "path": "ca.crt"}]}},
    ]);
    let pod = pod(fields.clone(), Platform::Kubernetes);
    assert_eq!(pod["spec"]["volumes"][2]["projected"]["sources"], sources);
    let config = render(fields, |frame, _| encryption::config(frame)).expect("there is one");
    assert_eq!(config["keys"][0]["vault"]["login"], json!({"role": "shop"}));
}

#[test]
fn with_ipv6_no_port_is_of_ipv4_alone() {
    let fields = json!({"clientTls": {}, "regionService": {"type": "ClusterIP"}});
    let (config, service) = render(fields, |frame, set| {
        let frame = Frame { has_ipv6: true, ..frame };
        (config(frame, set, "eu", None).value.to_string(), network(frame).remove(0).value)
    });
    assert_eq!((config.matches("[::]:").count(), config.contains("0.0.0.0")), (5, false));
    assert_eq!(service["spec"]["ipFamilyPolicy"], "PreferDualStack");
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

/// Which of the ports dynamodb, peer, admin and regions the policy of a pool lets a pod with these labels reach from this namespace.
fn reached(fields: &Value, labels: &Value, namespace: &str) -> Vec<&'static str> {
    let policy = render(fields.clone(), |frame, _| ingress::policy(frame).value);
    let policy: NetworkPolicy = serde_json::from_value(policy).expect("a policy");
    let selects = |selector: &LabelSelector, labels: &Value| {
        selector.match_labels.as_ref().is_none_or(|wanted| has_all(labels, &json!(wanted)))
    };
    let is_meant = |peer: &NetworkPolicyPeer| {
        let name = json!({"kubernetes.io/metadata.name": namespace});
        peer.namespace_selector.as_ref().map_or(namespace == "shop", |it| selects(it, &name))
            && peer.pod_selector.as_ref().is_none_or(|it| selects(it, labels))
    };
    let lets_in = |port: &&str| {
        policy.spec.iter().flat_map(|spec| spec.ingress.iter().flatten()).any(|rule| {
            let (mut ports, from) = (rule.ports.iter().flatten(), rule.from.as_deref());
            ports.any(|it| it.port == Some(IntOrString::String((*port).to_owned())))
                && from.is_none_or(|from| from.is_empty() || from.iter().any(is_meant))
        })
    };
    ["dynamodb", "peer", "admin", "regions"].into_iter().filter(lets_in).collect()
}

#[test]
fn only_nodes_reach_the_port_of_nodes() {
    let (pool, node, other) = (json!({}), json!(selector(None)), json!({"app": "shop"}));
    assert_eq!(reached(&pool, &node, "shop"), ["dynamodb", "peer", "admin"]);
    for (labels, namespace) in [(&node, "elsewhere"), (&other, "shop"), (&other, "elsewhere")] {
        assert_eq!(reached(&pool, labels, namespace), ["dynamodb", "admin"]);
    }
}

#[test]
fn a_narrow_policy_lets_in_the_listed_peers_the_nodes_and_the_operator() {
    let app = json!({"app": "shop"});
    let pool = json!({
        "regionService": {"type": "ClusterIP"},
        "networkPolicy": {"clientsFrom": [{"podSelector": {"matchLabels": app}}], "metricsFrom": [], "regionsFrom": []},
    });
    let operator =
        json!({"app.kubernetes.io/name": "stator", "app.kubernetes.io/component": "operator"});
    assert_eq!(reached(&pool, &app, "shop"), ["dynamodb"]);
    assert_eq!(reached(&pool, &json!(selector(None)), "shop"), ["peer", "admin"]);
    assert_eq!(reached(&pool, &operator, "stator-system"), ["admin"]);
    for labels in [&app, &operator] {
        assert_eq!(reached(&pool, labels, "elsewhere"), [""; 0]);
    }
}

#[test]
fn only_a_pool_with_a_service_for_regions_has_their_port() {
    let rendered = |fields: &Value| {
        render(fields.clone(), |frame, set| {
            let nodes = stateful_set(frame, set, nodes_with(3, "1Gi"), "localhost/node:1", "eu");
            [config(frame, set, "eu", None), nodes, ingress::policy(frame)].map(|it| it.value)
        })
    };
    assert!(!json!(rendered(&json!({}))).to_string().contains("regions"));
    let pool = json!({"regionService": {"type": "ClusterIP"}});
    let [config, set, _] = rendered(&pool);
    assert!(
        config["data"]["node.yaml"].as_str().unwrap().contains(r#", regions: "0.0.0.0:7100"}"#)
    );
    let port = &set["spec"]["template"]["spec"]["containers"][0]["ports"][3];
    assert_eq!(*port, json!({"name": "regions", "protocol": "TCP", "containerPort": 7100}));
    assert_eq!(reached(&pool, &json!({}), "elsewhere"), ["dynamodb", "admin", "regions"]);
}
