//! The objects that a NodePool consists of in Kubernetes, as data, like manifests.
//!
//! Nothing here sends a request. An object that has not changed is not written again; see [`Object::compare`].

use std::cmp::Ordering;

use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use k8s_openapi::Resource as _;
use k8s_openapi::api::core::v1::{ObjectReference, Secret};
use kube::Resource;
use kube::api::ApiResource;
use serde_json::{Map, Value, json};
use xxhash_rust::xxh3::xxh3_64;

use crate::identity::Identity;
use crate::kinds::{GROUP, NodePool};
use crate::layout::Set;
use crate::quantity::compare;

pub(crate) mod clients;
pub(crate) mod cluster;
mod egress_rules;
mod encryption;
mod ingress;
pub(crate) mod migration;
mod nodes;
mod recovery;
mod regions;
mod sent;
mod store;
mod trigger;

pub(crate) use clients::{
    ACCESS_KEY, ACCESS_KEY_ID, CLIENT_AUTHORITY, CLIENT_CERTIFICATE, CREATED, EXTERNAL, HOSTS,
    SECRET_ACCESS_KEY, Settings, TLS_PORT, access_key, client_authority, client_certificate,
    client_hosts, endpoint, external_service, role, tls_endpoint, trusted_by_clients,
};
pub(crate) use cluster::{
    ADMIN_PORT, AUTHORITY, EGRESS, NODES, authority, budget, egress, identity, network,
};
pub(crate) use nodes::{Nodes, RENEW, certificates, config, stateful_set};
pub(crate) use recovery::recovery_pod;
pub(crate) use regions::{REGION_PORT, REGIONS, region_service, remote_egress};
pub(crate) use sent::Sent;
pub(crate) use store::{FURTHER_EGRESS, store_egress};
pub(crate) use trigger::trigger_egress;

/// The value of the label that marks objects of the operator.
const MANAGER: &str = "stator-operator";
/// The annotation with a hash of what was sent, see [`Sent`]. The hash also changes when a field is removed.
const RENDERED: &str = "stator.dev/rendered";

/// An object and its kind.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Object {
    pub(crate) resource: ApiResource,
    pub(crate) value: Value,
}

/// What all objects of a pool have in common.
#[derive(Clone, Copy)]
pub(crate) struct Frame<'a> {
    pub(crate) namespace: &'a str,
    pub(crate) pool: &'a NodePool,
    pub(crate) identity: &'a Identity,
    pub(crate) platform: Platform,
    /// Whether nodes have a port for other regions.
    pub(crate) has_region_port: bool,
    /// Whether they listen on IPv6, too.
    pub(crate) has_ipv6: bool,
    /// The namespace of the operator's pods, if it runs in any.
    pub(crate) operator_namespace: Option<&'a str>,
}

/// The platform decides which fields pods may have.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Platform {
    Kubernetes,
    /// It gives each namespace users and groups of its own, and refuses pods that name others.
    OpenShift,
}

impl Object {
    /// An object with this name and these fields. It stays when the pool is deleted.
    fn new<K: Resource<DynamicType = ()>>(name: &str, fields: Value) -> Self {
        let resource = ApiResource::erase::<K>(&());
        let mut value = json!({
            "apiVersion": resource.api_version,
            "kind": resource.kind,
            "metadata": {"name": name, "labels": labels()},
        });
        merge(&mut value, fields);
        let hash = format!("{:016x}", xxh3_64(public(&value).to_string().as_bytes()));
        merge(&mut value, json!({"metadata": {"annotations": {RENDERED: hash}}}));
        Self { resource, value }
    }

    /// An object that is deleted with the pool.
    fn owned<K: Resource<DynamicType = ()>>(
        frame: Frame<'_>,
        name: &str,
        mut fields: Value,
    ) -> Self {
        let owner = frame.pool.controller_owner_ref(&());
        merge(&mut fields, json!({"metadata": {"ownerReferences": [owner]}}));
        Self::new::<K>(name, fields)
    }

    pub(crate) fn name(&self) -> &str {
        self.value.pointer("/metadata/name").and_then(Value::as_str).unwrap_or_default()
    }

    /// What Events about this object refer to: the pool that it is deleted with, or else the object itself.
    pub(crate) fn subject(&self, namespace: &str) -> ObjectReference {
        let subject = self.value.pointer("/metadata/ownerReferences/0").unwrap_or(&self.value);
        let text = |field: &str| subject.pointer(field).and_then(Value::as_str).map(str::to_owned);
        ObjectReference {
            api_version: text("/apiVersion"),
            kind: text("/kind"),
            name: text("/name").or_else(|| text("/metadata/name")),
            namespace: Some(namespace.to_owned()),
            uid: text("/uid"),
            ..ObjectReference::default()
        }
    }
}

/// An object without its secrets, for the hash: more people may read annotations than Secrets. No secret changes alone: a key changes with its
/// certificate, and the operator takes an access key from the Secret itself.
fn public(object: &Value) -> Value {
    let mut object = object.clone();
    let is_secret = object.get("kind").and_then(Value::as_str) == Some(Secret::KIND);
    let files = object.get_mut("data").and_then(Value::as_object_mut).filter(|_| is_secret);
    if let Some(files) = files {
        files.retain(|file, _| {
            !file.ends_with(".key") && ![ACCESS_KEY_ID, SECRET_ACCESS_KEY].contains(&file.as_str())
        });
    }
    object
}

/// Whether two values mean the same: the API server may write a quantity in another way.
fn is_same(there: &Value, wanted: &Value) -> bool {
    match (there, wanted) {
        (Value::String(there), Value::String(wanted)) => {
            there == wanted || compare(there, wanted) == Some(Ordering::Equal)
        }
        (there, wanted) => there == wanted,
    }
}

/// Puts fields into an object. Maps are merged, all else is replaced.
fn merge(object: &mut Value, fields: Value) {
    match (object, fields) {
        (Value::Object(object), Value::Object(fields)) => {
            for (key, value) in fields {
                merge(object.entry(key).or_insert(Value::Null), value);
            }
        }
        (place, value) => *place = value,
    }
}

/// Puts fields into an object. Lists that these name are made longer; for the rest see [`merge`].
fn extend(object: &mut Value, lists: &[&str], mut fields: Value) {
    for name in lists {
        if let (Some(Value::Array(first)), Some(Value::Array(more))) =
            (object.get(name), fields.get_mut(name))
        {
            more.splice(0..0, first.iter().cloned());
        }
    }
    merge(object, fields);
}

/// A value without the fields that are absent.
fn without_nulls(value: Value) -> Value {
    match value {
        Value::Object(fields) => fields
            .into_iter()
            .filter(|(_, it)| !it.is_null())
            .map(|(name, it)| (name, without_nulls(it)))
            .collect(),
        Value::Array(all) => all.into_iter().map(without_nulls).collect(),
        Value::Null | Value::Bool(_) | Value::Number(_) | Value::String(_) => value,
    }
}

/// The content of a Secret, encoded as the API server expects it.
fn encoded<K: Into<String>, V: AsRef<[u8]>>(files: impl IntoIterator<Item = (K, V)>) -> Value {
    let file = |(name, content): (K, V)| (name.into(), json!(BASE64_STANDARD.encode(content)));
    Value::Object(files.into_iter().map(file).collect())
}

/// The labels of all objects of a cluster.
fn labels() -> Value {
    json!({"app.kubernetes.io/name": "stator", "app.kubernetes.io/managed-by": MANAGER})
}

/// The labels of the pods that are nodes: of the cluster, or of one set.
pub(crate) fn selector(set: Option<&Set>) -> Map<String, Value> {
    let mut labels = Map::from_iter([
        ("app.kubernetes.io/name".to_owned(), json!("stator")),
        ("app.kubernetes.io/component".to_owned(), json!("node")),
    ]);
    if let Some(set) = set {
        labels.insert(format!("{GROUP}/set"), json!(set.name));
    }
    labels
}

/// The labels of all nodes as a text, for requests to the API server.
pub fn selector_text() -> String {
    "app.kubernetes.io/component=node,app.kubernetes.io/name=stator".to_owned()
}

/// The host name of a node.
pub(crate) fn host(node: &str, namespace: &str) -> String {
    format!("{node}.{NODES}.{namespace}.svc")
}

/// The address of a node's admin API.
pub(crate) fn admin_address(node: &str, namespace: &str) -> String {
    format!("{}:{ADMIN_PORT}", host(node, namespace))
}

#[cfg(test)]
mod tests;
