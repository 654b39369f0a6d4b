//! `ObjectStore`: a bucket that the cluster of a namespace keeps archives and backups in.

use k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition;
use kube::CustomResource;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use stator_admin::api::StoreSettings;

use super::Reference;
use super::crd::{Column, Rule};

/// Where the store is, and how nodes get in.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema, CustomResource)]
#[serde(rename_all = "camelCase")]
#[kube(
    group = "stator.dev",
    version = "v1alpha1",
    kind = "ObjectStore",
    doc = "A bucket for the backups of the database of its namespace. The one named default also has the archive for point-in-time recovery.",
    namespaced,
    status = "ObjectStoreStatus",
    shortname = "sos",
    category = "stator",
    derive = "PartialEq"
)]
pub struct ObjectStoreSpec {
    /// All that is no secret.
    #[serde(flatten)]
    pub settings: StoreSettings,
    /// A Secret with AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY and perhaps AWS_SESSION_TOKEN; with AZURE_STORAGE_ACCOUNT_NAME and
    /// AZURE_STORAGE_ACCOUNT_KEY or AZURE_STORAGE_SAS_KEY; or with GOOGLE_SERVICE_ACCOUNT_KEY. If absent, nodes use the identity of their pods.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub credentials_secret_ref: Option<Reference>,
    /// A Secret with the keys that encrypt what nodes upload, named 1, 2, 3, of 64 hexadecimal digits each. The highest encrypts what is
    /// new. If absent, nothing is encrypted.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub key_ring_secret_ref: Option<Reference>,
}

/// How an object store is.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct ObjectStoreStatus {
    /// The generation of the object that this status belongs to.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub observed_generation: Option<i64>,
    /// The highest number of the key ring that the nodes have.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub current_key: Option<i64>,
    /// The keys that the archive of this cluster needs. Others may be removed from the Secret.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub keys_needed: Vec<i64>,
    /// How the object is: Ready, Reconciling and Stalled.
    #[serde(default)]
    #[schemars(extend("x-kubernetes-list-type" = "map", "x-kubernetes-list-map-keys" = ["type"]))]
    pub conditions: Vec<Condition>,
}

/// What the deletion of an object destroys.
pub(super) const PRUNING: &str =
    "Nothing: the bucket stays, and the nodes go on using a store that tables or backups need.";

/// What `kubectl get` shows.
pub(super) const COLUMNS: &[Column] = &[
    Column::new("URI", "string", ".spec.uri"),
    Column::READY,
    Column::REASON,
    Column::AGE,
    Column::new("Key", "integer", ".status.currentKey").wide(),
    Column::MESSAGE,
];

/// What the API server refuses.
pub(super) const RULES: &[Rule] = &[Rule {
    field: ".spec",
    rule: "self.metadata.name.size() <= 63",
    message: "the name of an ObjectStore has at most 63 characters",
}];
