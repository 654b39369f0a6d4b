//! `AccessKey`: what one application may do, and the credentials with which it does so.

use std::collections::BTreeMap;

use k8s_openapi::apimachinery::pkg::apis::meta::v1::{Condition, Time};
use kube::CustomResource;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::crd::{Column, Rule};

/// The names of most objects.
pub(super) const NAME: &str = r"^[a-z0-9]([-.a-z0-9]*[a-z0-9])?$";
const TIME: &str = r"^[1-9][0-9]{0,3}[smhd]$";

/// What the application may do, and how it gets its credentials.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema, CustomResource)]
#[serde(rename_all = "camelCase")]
#[kube(
    group = "stator.dev",
    version = "v1alpha1",
    kind = "AccessKey",
    doc = "The credentials and the permissions of one application. Policies know it by the name of this object.",
    namespaced,
    status = "AccessKeyStatus",
    shortname = "sak",
    category = "stator",
    derive = "PartialEq"
)]
pub struct AccessKeySpec {
    /// What it may do. A change counts at once, for all its keys and sessions.
    pub policy: KeyPolicy,
    /// The Secret that is written, for `envFrom`; the name of this object if absent.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 253), regex(pattern = NAME))]
    pub secret_name: Option<String>,
    /// Pods of these get temporary credentials, and no Secret is written. It cannot be added or removed.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 64))]
    pub service_accounts: Option<Vec<ServiceAccountName>>,
    /// Applications with these other AccessKeys get temporary credentials by AssumeRole, and no Secret is written.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub assumable_by: Option<AssumableBy>,
    /// With serviceAccounts: the ConfigMap that is written, for `envFrom`; the name of this object if absent.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 253), regex(pattern = NAME))]
    pub config_map_name: Option<String>,
    /// When the Secret gets a new key; only when it is deleted if absent.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub rotation: Option<Rotation>,
    /// From when on none of its keys and sessions is accepted.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub expires_at: Option<Time>,
    /// What policies know as aws:PrincipalTag/KEY.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(extend("maxProperties" = 50))]
    pub tags: Option<BTreeMap<String, String>>,
}

/// A whole document, or tables and actions.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct KeyPolicy {
    /// An identity policy of AWS IAM, as a text in JSON.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 20_480))]
    pub document: Option<String>,
    /// The tables, with their indexes, streams and backups. `*` stands for any characters.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(
        length(min = 1, max = 32),
        inner(length(max = 255), regex(pattern = r"^[-_.*a-zA-Z0-9]+$"))
    )]
    pub tables: Option<Vec<String>>,
    /// What it may do with them, such as dynamodb:GetItem or dynamodb:*.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(
        length(min = 1, max = 64),
        inner(length(max = 64), regex(pattern = r"^dynamodb:[*a-zA-Z]+$"))
    )]
    pub actions: Option<Vec<String>>,
}

/// The callers of AssumeRole.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct AssumableBy {
    /// The names of their AccessKeys, in this namespace.
    #[schemars(length(max = 64), inner(length(max = 253), regex(pattern = NAME)))]
    pub access_keys: Vec<String>,
    /// The keys of the tags that they may give a session; none if absent.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 50), inner(length(min = 1, max = 128)))]
    pub session_tags: Option<Vec<String>>,
}

/// A ServiceAccount.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct ServiceAccountName {
    /// Its name.
    #[schemars(length(min = 1, max = 253), regex(pattern = NAME))]
    pub name: String,
    /// Its namespace; that of this object if absent.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 63), regex(pattern = NAME))]
    pub namespace: Option<String>,
}

/// How keys follow each other.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Rotation {
    /// For how long a key stays in the Secret, such as 90d; for ever if absent.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 5), regex(pattern = TIME))]
    pub period: Option<String>,
    /// For how long it is accepted after that; 24h if absent. Pods have to be restarted in this time.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 5), regex(pattern = TIME))]
    pub overlap: Option<String>,
}

/// How an access key is.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct AccessKeyStatus {
    /// The generation of the object that this status belongs to.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub observed_generation: Option<i64>,
    /// What resource policies and the audit log call it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub principal_arn: Option<String>,
    /// The id of the key in the Secret.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub access_key_id: Option<String>,
    /// When the Secret gets a new key.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub next_rotation: Option<Time>,
    /// With serviceAccounts: the audience that their projected tokens need.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub audience: Option<String>,
    /// How the object is: Ready, Reconciling and Stalled. PolicyWarning is there while its policy has warnings, and
    /// Revoked says whether the annotation stator.dev/revoke-access-key has named a key.
    #[serde(default)]
    #[schemars(extend("x-kubernetes-list-type" = "map", "x-kubernetes-list-map-keys" = ["type"]))]
    pub conditions: Vec<Condition>,
}

/// What the deletion of an object destroys.
pub(super) const PRUNING: &str = "The access key, at once. The next object gets another.";

/// What `kubectl get` shows.
pub(super) const COLUMNS: &[Column] = &[
    Column::new("Key", "string", ".status.accessKeyId"),
    Column::READY,
    Column::REASON,
    Column::AGE,
    Column::new("Principal", "string", ".status.principalArn").wide(),
    Column::MESSAGE,
];

/// What the API server refuses.
pub(super) const RULES: &[Rule] = &[
    Rule {
        field: ".spec.policy",
        rule: "has(self.spec.policy.document) != has(self.spec.policy.tables) && \
               has(self.spec.policy.tables) == has(self.spec.policy.actions)",
        message: "a policy has either a document, or tables and actions",
    },
    Rule {
        field: ".spec.serviceAccounts",
        rule: "has(self.spec.serviceAccounts) ? !has(self.spec.secretName) && !has(self.spec.rotation) : \
               !has(self.spec.configMapName)",
        message: "serviceAccounts go with configMapName, and a Secret with secretName and rotation",
    },
    Rule {
        field: ".spec.serviceAccounts",
        rule: "has(self.spec.serviceAccounts) == has(oldSelf.spec.serviceAccounts)",
        message: "serviceAccounts cannot be added or removed: make another AccessKey",
    },
    Rule {
        field: ".spec.assumableBy",
        rule: "!has(self.spec.assumableBy) || !has(self.spec.secretName) && !has(self.spec.rotation)",
        message: "with assumableBy there is no Secret, so no secretName and no rotation",
    },
    Rule {
        field: ".spec.assumableBy",
        rule: "has(self.spec.serviceAccounts) || has(self.spec.assumableBy) == has(oldSelf.spec.assumableBy)",
        message: "a key cannot become a role, or a role a key: make another AccessKey",
    },
];
