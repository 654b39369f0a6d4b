//! The controller of `ObjectStore` objects: declares each store with its secrets to the nodes, and reports whether they reach it.
//!
//! Secrets are watched by their metadata alone, and read when they are declared: no pod mounts them, so a change restarts no node.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use futures_util::{Stream, StreamExt};
use k8s_openapi::api::core::v1::Secret;
use k8s_openapi::jiff::Timestamp;
use kube::ResourceExt;
use kube::core::PartialObjectMeta;
use kube::runtime::controller::{Action, Config};
use kube::runtime::finalizer::Event;
use kube::runtime::reflector::{ObjectRef, Store};
use kube::runtime::{Controller, watcher};
use stator_admin::Problem;
use stator_admin::api::{DeclareStore, SecretKey, is_credential_of};
use stator_model::StoreUri;

use super::{AT_ONCE, Reconciler, api};
use crate::context::{MANAGER, is_paused, requeue, requeue_for};
use crate::error::Error;
use crate::kinds::{
    ObjectStore, ObjectStoreSpec, ObjectStoreStatus, Phase, Reason, Reference, Verdict,
};
use crate::table::{ABANDON, failed};
use crate::{key_secrets, objects, obstacles};

/// The object waits until the nodes have forgotten the store.
const FINALIZER: &str = "stator.dev/object-store";
/// How often a store that works is probed.
const PROBE_EVERY: Duration = Duration::from_secs(60);

/// The fields of a Secret.
type Fields = BTreeMap<String, SecretKey>;

pub(super) async fn run(
    reconciler: &Arc<Reconciler>,
    scope: Option<&str>,
    (stores, changed): (
        Store<ObjectStore>,
        impl Stream<Item = watcher::Result<ObjectStore>> + Send + 'static,
    ),
    stop: impl Future<Output = ()> + Send + Sync + 'static,
) {
    let known = stores.clone();
    let users = move |secret: PartialObjectMeta<Secret>| {
        let uses = move |store: &Arc<ObjectStore>| {
            let named = [&store.spec.credentials_secret_ref, &store.spec.key_ring_secret_ref];
            store.namespace() == secret.namespace()
                && named.into_iter().flatten().any(|it| it.name == secret.name_any())
        };
        known.state().into_iter().filter(uses).map(|store| ObjectRef::from_obj(&*store))
    };
    Controller::for_stream(changed, stores)
        .watches(api(&reconciler.context, scope), watcher::Config::default(), users)
        .with_config(Config::default().concurrency(AT_ONCE))
        .graceful_shutdown_on(stop)
        .run(reconcile, |it, error, all| all.context.retry(&*it, error), Arc::clone(reconciler))
        .for_each(async |_| {})
        .await;
}

async fn reconcile(store: Arc<ObjectStore>, reconciler: Arc<Reconciler>) -> Result<Action, Error> {
    let handle = |event| async {
        match event {
            Event::Apply(store) => reconciler.apply_store(&store).await,
            Event::Cleanup(store) => reconciler.forget_store(&store).await,
        }
    };
    reconciler.context.finalized(store, FINALIZER, handle).await
}

impl Reconciler {
    async fn apply_store(&self, store: &ObjectStore) -> Result<Action, Error> {
        let namespace = store.namespace().unwrap_or_default();
        if self.databases.is_early(&namespace) {
            return Ok(requeue(Phase::Reconciling));
        }
        let mut status = store.status.clone().unwrap_or_default();
        let done = match is_paused(store) {
            true => Ok(Verdict::paused()),
            false => self.declare_store(store, &namespace, &mut status).await,
        };
        let verdict = done.as_ref().map_or_else(Error::verdict, Verdict::clone);
        self.report_store(store, &verdict, status).await?;
        Ok(match done?.phase {
            Phase::Ready => Action::requeue(PROBE_EVERY),
            Phase::Reconciling | Phase::Stalled => requeue_for(&verdict),
        })
    }

    async fn declare_store(
        &self,
        store: &ObjectStore,
        namespace: &str,
        status: &mut ObjectStoreStatus,
    ) -> Result<Verdict, Error> {
        let (name, spec) = (store.name_any(), &store.spec);
        let credentials = self.secret(namespace, spec.credentials_secret_ref.as_ref()).await?;
        let key_ring = self.secret(namespace, spec.key_ring_secret_ref.as_ref()).await?;
        let declared = match declaration(&name, spec, credentials, key_ring) {
            Ok(declared) => declared,
            Err(verdict) => return Ok(verdict),
        };
        let cluster = match self.databases.cluster(namespace).await? {
            Ok(cluster) => cluster,
            Err(verdict) => return Ok(verdict),
        };
        let policy = objects::store_egress(store, declared.credentials.keys().map(String::as_str));
        obstacles::let_out_by(&policy, namespace, &self.context).await?;
        let probed = async {
            cluster.client.declare_store(&name, &declared).await?;
            cluster.client.store(&name).await
        };
        let there = match probed.await {
            Ok(there) => there,
            Err(error) => return failed(error),
        };
        // Only now: the nodes refuse a ring that lacks a key, and the earlier one is still needed then.
        let ring = spec.key_ring_secret_ref.as_ref().map(|it| it.name.as_str());
        key_secrets::protect(
            &key_secrets::key_ring(&name),
            ring.as_slice(),
            namespace,
            &self.context,
        )
        .await?;
        status.current_key = there.keys.iter().max().map(|key| i64::from(*key));
        status.keys_needed = there.keys_needed.into_iter().map(i64::from).collect();
        Ok(match there.problem {
            None => Verdict::ready(Reason::StoreReady, "nodes can write and read there"),
            Some(problem) => Verdict::stalled(Reason::StoreFailing, problem),
        })
    }

    /// The fields of a Secret; none if no Secret is named, or it does not exist.
    async fn secret(&self, namespace: &str, named: Option<&Reference>) -> Result<Fields, Error> {
        let Some(Reference { name }) = named else { return Ok(Fields::new()) };
        let found = api::<Secret>(&self.context, Some(namespace)).get_opt(name).await?;
        // Files and `echo` end with a line break.
        let text = |bytes: &[u8]| SecretKey(String::from_utf8_lossy(bytes).trim().to_owned());
        let fields = found.and_then(|it| it.data).unwrap_or_default().into_iter();
        Ok(fields.map(|(field, value)| (field, text(&value.0))).collect())
    }

    async fn forget_store(&self, store: &ObjectStore) -> Result<Action, Error> {
        let (name, namespace) = (store.name_any(), store.namespace().unwrap_or_default());
        let refusal =
            self.databases.let_go(store, async |it| it.client.delete_store(&name).await).await?;
        let Some(why) = refusal else {
            // Nodes go on using a store that is abandoned.
            if !store.annotations().contains_key(ABANDON) {
                key_secrets::protect(&key_secrets::key_ring(&name), &[], &namespace, &self.context)
                    .await?;
            }
            return Ok(Action::await_change());
        };
        // Kubernetes cannot take a deletion back, so this may last: the nodes still need new credentials and keys.
        let mut status = store.status.clone().unwrap_or_default();
        let declared = match is_paused(store) {
            true => Verdict::paused(),
            false => self.declare_store(store, &namespace, &mut status).await?,
        };
        let text = format!(
            "it is to be deleted, but {why}: end that first, or to keep the store set the annotation {ABANDON} and apply it again; {}",
            declared.message
        );
        self.report_store(store, &Verdict::stalled(Reason::InUse, text), status).await?;
        Err(Error::Stays)
    }

    async fn report_store(
        &self,
        store: &ObjectStore,
        verdict: &Verdict,
        mut status: ObjectStoreStatus,
    ) -> Result<(), Error> {
        let (generation, before) = (store.metadata.generation, status.conditions.clone());
        status.observed_generation = generation;
        status.conditions = verdict.conditions(&before, generation, Timestamp::now());
        if store.status.as_ref() != Some(&status) {
            self.context.write_status(store, MANAGER, &status).await?;
            self.context.announce(store, verdict, &before).await;
        }
        Ok(())
    }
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
