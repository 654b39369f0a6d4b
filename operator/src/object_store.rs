//! `ObjectStore`: declares each store with its secrets to the nodes, and reports whether they reach it.
//!
//! Secrets are watched by their metadata alone, and read when they are declared: no pod mounts them, so a change restarts no node.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use k8s_openapi::api::core::v1::Secret;
use kube::ResourceExt;
use kube::runtime::Controller;
use kube::runtime::events::EventType;
use stator_admin::Problem;
use stator_admin::api::{DeclareStore, SecretKey, is_credential_of};
use stator_model::StoreUri;

use crate::annotations::{ABANDON, pause};
use crate::clusters::{Cluster, Feature};
use crate::context::Context;
use crate::driver::{Kind, Object, Outcome, Parting, Scope};
use crate::error::{Error, failed};
use crate::kinds::{
    ObjectStore, ObjectStoreSpec, ObjectStoreStatus, Phase, Reason, Reference, Verdict,
};
use crate::{key_secrets, objects, obstacles};

mod default;

/// How often a store that works is probed.
const PROBE_EVERY: Duration = Duration::from_secs(60);

/// How long a deleted store waits for tables and backups that are deleted together with it.
const RETAINED_AFTER: Duration = Duration::from_secs(120);

/// The fields of a Secret.
type Fields = BTreeMap<String, SecretKey>;

impl Kind for ObjectStore {
    const FINALIZER: Option<&'static str> = Some("stator.dev/object-store");

    async fn advance(
        &self,
        scope: &Scope,
        status: &mut ObjectStoreStatus,
    ) -> Result<Outcome, Error> {
        let verdict = declare(self, scope, status).await?;
        Ok(match verdict.phase {
            Phase::Ready => Outcome::after(verdict, PROBE_EVERY),
            Phase::Reconciling | Phase::Stalled => verdict.into(),
        })
    }

    async fn release(
        &self,
        scope: &Scope,
        status: &mut ObjectStoreStatus,
    ) -> Result<Option<Verdict>, Error> {
        let name = self.name_any();
        let delete = async |it: &Cluster| it.client.delete_store(&name).await;
        let why = match scope.let_go(self, Feature::BACKUPS, delete).await? {
            // Nodes go on using a store that is abandoned, and its key ring.
            Parting::Done if !self.annotations().contains_key(ABANDON) => {
                let label = key_secrets::key_ring(&name);
                return key_secrets::protect(&label, &[], &self.home(), &scope.context)
                    .await
                    .map(|_| None);
            }
            Parting::Refused(why) => why,
            other @ (Parting::Done | Parting::Unreached(_)) => {
                return Ok(other.verdict(Reason::InUse));
            }
        };
        // Kubernetes cannot take a deletion back. Only when this object is gone can a revert in Git bring the next.
        if self.deleted_for() >= RETAINED_AFTER {
            let note = format!(
                "the nodes go on using the store, because {why}: apply the object again, or they get no new credentials and keys"
            );
            scope.context.record_event(self, EventType::Warning, "StoreRetained", &note).await;
            return Ok(None);
        }
        let declared = match pause(self) {
            Some(verdict) => verdict,
            None => declare(self, scope, status).await?,
        };
        let text = format!(
            "it is to be deleted, but {why}: unless that ends in two minutes, the object goes and the nodes keep the store; {}",
            declared.message
        );
        Ok(Some(Verdict::stalled(Reason::InUse, text)))
    }

    fn wake(controller: Controller<Self>, scope: &Arc<Scope>) -> Controller<Self> {
        scope.on_change::<Secret, _>(controller, |store, secret| {
            let named = [&store.spec.credentials_secret_ref, &store.spec.key_ring_secret_ref];
            named.into_iter().flatten().any(|it| it.name == secret)
        })
    }

    async fn background(scope: &Arc<Scope>) {
        default::keep(scope).await;
    }
}

async fn declare(
    store: &ObjectStore,
    scope: &Scope,
    status: &mut ObjectStoreStatus,
) -> Result<Verdict, Error> {
    let (name, namespace) = (store.name_any(), &store.home());
    let (spec, context) = (&store.spec, &scope.context);
    let credentials = secret(namespace, spec.credentials_secret_ref.as_ref(), context).await?;
    let key_ring = secret(namespace, spec.key_ring_secret_ref.as_ref(), context).await?;
    let declared = match declaration(&name, spec, credentials, key_ring) {
        Ok(declared) => declared,
        Err(verdict) => return Ok(verdict),
    };
    let cluster = match scope.cluster(namespace, Feature::BACKUPS).await? {
        Ok(cluster) => cluster,
        Err(verdict) => return Ok(verdict),
    };
    let policy = objects::store_egress(store, declared.credentials.keys().map(String::as_str));
    obstacles::let_out_by(&policy, namespace, context).await?;
    let declare = cluster.client.declare_store(&name, &declared);
    let probe = || async { cluster.client.store(&name).await.map(Some) };
    let there = match cluster.keep_declared(store, &declared, declare, probe).await {
        Ok(Some(there)) => there,
        Ok(None) => {
            return Ok(Verdict::reconciling(Reason::WaitingForNodes, "not all nodes know it yet"));
        }
        Err(error) => return failed(error),
    };
    // Only now: the nodes refuse a ring that lacks a key, and the earlier one is still needed then.
    let ring = spec.key_ring_secret_ref.as_ref().map(|it| it.name.as_str());
    key_secrets::protect(&key_secrets::key_ring(&name), ring.as_slice(), namespace, context)
        .await?;
    status.current_key = there.keys.iter().max().map(|key| i64::from(*key));
    status.keys_needed = there.keys_needed.into_iter().map(i64::from).collect();
    Ok(match there.problem {
        None => Verdict::ready(Reason::StoreReady, "nodes can write and read there"),
        Some(problem) => Verdict::stalled(Reason::StoreFailing, problem),
    })
}

/// The fields of a Secret; none if no Secret is named, or it does not exist.
async fn secret(
    namespace: &str,
    named: Option<&Reference>,
    context: &Context,
) -> Result<Fields, Error> {
    let Some(Reference { name }) = named else { return Ok(Fields::new()) };
    let found = context.api::<Secret>(Some(namespace)).get_opt(name).await?;
    // Files and `echo` end with a line break.
    let text = |bytes: &[u8]| SecretKey(String::from_utf8_lossy(bytes).trim().to_owned());
    let fields = found.and_then(|it| it.data).unwrap_or_default().into_iter();
    Ok(fields.map(|(field, value)| (field, text(&value.0))).collect())
}

/// What the nodes get of an object with these fields of its Secrets, or why they get nothing.
///
/// IMPORTANT: a Secret that is missing must not be declared as empty. Nodes would stop encrypting, or use the identity of their pods.
fn declaration(
    name: &str,
    spec: &ObjectStoreSpec,
    mut credentials: Fields,
    key_ring: Fields,
) -> Result<DeclareStore, Verdict> {
    // Secrets for applications have other variables, too.
    if let Ok(StoreUri { kind, .. }) = spec.settings.uri.parse() {
        credentials.retain(|field, _| is_credential_of(kind, field));
    }
    if let Some(Reference { name }) =
        spec.key_ring_secret_ref.as_ref().filter(|_| key_ring.is_empty())
    {
        return Err(key_secrets::missing(
            name,
            "no other cluster can restore without this key ring",
        ));
    }
    if let Some(Reference { name }) =
        spec.credentials_secret_ref.as_ref().filter(|_| credentials.is_empty())
    {
        let text = format!(
            "the Secret {name} does not exist, or lacks the fields that `kubectl explain objectstore.spec.credentialsSecretRef` lists"
        );
        return Err(Verdict::reconciling(Reason::WaitingForSecret, text));
    }
    let declared = DeclareStore { spec: spec.settings.clone(), credentials, key_ring };
    match declared.validate(name) {
        Ok(_) => Ok(declared),
        Err(it) => Err(Verdict::stalled(Reason::InvalidSpec, Problem::Invalid(it).to_string())),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn declare(credentials: &[&str], key: Option<&str>) -> Result<DeclareStore, Verdict> {
        let spec = json!({
            "uri": "s3://bucket",
            "credentialsSecretRef": {"name": "bucket"},
            "keyRingSecretRef": {"name": "keys"},
        });
        let field = |name: &str, value: &str| (name.to_owned(), SecretKey(value.to_owned()));
        let credentials = credentials.iter().map(|name| field(name, "x")).collect();
        let key_ring = key.map(|key| field("1", key)).into_iter().collect();
        declaration("default", &serde_json::from_value(spec).unwrap(), credentials, key_ring)
    }

    const PAIR: [&str; 2] = ["AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY"];

    #[test]
    fn only_the_credentials_of_the_store_are_declared() {
        let fields = [PAIR[0], PAIR[1], "AWS_REGION", "AZURE_STORAGE_SAS_KEY"];
        let declared = declare(&fields, Some(&"0".repeat(64))).unwrap();
        assert_eq!(declared.credentials.keys().collect::<Vec<_>>(), PAIR);
    }

    #[test]
    fn nothing_is_declared_without_the_secrets_that_are_named() {
        let key = "0".repeat(64);
        for (verdict, reason, text) in [
            (declare(&["password"], Some(&key)), Reason::WaitingForSecret, "Secret bucket"),
            (declare(&PAIR, None), Reason::KeyMissing, "Secret keys"),
            (declare(&PAIR, Some("short")), Reason::InvalidSpec, "keyRing.1: is 64 hexadecimal"),
        ] {
            let verdict = verdict.expect_err(text);
            assert!(verdict.reason == reason && verdict.message.contains(text), "{verdict:?}");
        }
    }
}
