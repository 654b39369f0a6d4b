//! What the controllers share: the client of the API server, and what they know of the clusters.

use std::collections::{BTreeMap, HashMap};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use k8s_openapi::NamespaceResourceScope;
use k8s_openapi::api::core::v1::{Namespace, ObjectReference};
use kube::api::{ApiResource, DynamicObject, Patch, PatchParams, PostParams};
use kube::runtime::controller::Action;
use kube::runtime::events::{Event, EventType, Recorder};
use kube::{Api, Client, Resource, ResourceExt};
use serde::Serialize;
use serde_json::json;

use crate::cli::Cli;
use crate::clusters::Clusters;
use crate::error::{Chain, Error};
use crate::kinds::{NodePoolSpec, ObjectStoreSpec};
use crate::metrics::Metrics;
use crate::node_pool::Rollout;
use crate::objects::{Object, Platform, Sent};
use crate::scaling::Scalers;

/// The field manager of all that the operator writes.
pub(crate) const MANAGER: &str = "stator-operator";
/// How long to wait after the first failure, and after many.
const PAUSES: (Duration, Duration) = (Duration::from_secs(1), Duration::from_secs(120));
/// The longest for an object that only waits, such as a deleted one for its nodes.
const WAITING_PAUSE: Duration = Duration::from_secs(15);

/// See the module.
pub(crate) struct Context {
    pub(crate) client: Client,
    pub(crate) clusters: Clusters,
    pub(crate) scalers: Scalers,
    pub(crate) metrics: Metrics,
    /// The image of nodes whose pool names none.
    pub(crate) image: String,
    pub(crate) migration_image: String,
    pub(crate) region: String,
    pub(crate) rollout: Rollout,
    pub(crate) platform: Platform,
    /// The namespace of the operator's pod, if it runs in one.
    pub(crate) namespace: Option<String>,
    /// The `spec` of pools that the operator creates for tables, if it does.
    pub(crate) pool_defaults: Option<NodePoolSpec>,
    /// The `spec` of the stores that it creates, if it does.
    pub(crate) store_defaults: Option<ObjectStoreSpec>,
    /// Whether the tables of clients get objects.
    pub(crate) mirrors_tables: bool,
    recorder: Recorder,
    /// What admission webhooks change in objects of the operator, by namespace and object.
    rewritten: Mutex<BTreeMap<(String, String), String>>,
    /// How often in a row it failed to reconcile an object.
    failures: Mutex<HashMap<String, u32>>,
}

impl Context {
    pub(crate) fn new(
        client: Client,
        metrics: Metrics,
        cli: &Cli,
        (pool_defaults, store_defaults): (NodePoolSpec, Option<ObjectStoreSpec>),
    ) -> Self {
        let nodes = &cli.nodes;
        Self {
            recorder: Recorder::new(client.clone(), MANAGER.into()),
            client,
            clusters: Clusters::default(),
            scalers: Scalers::default(),
            metrics,
            image: nodes.image.clone(),
            migration_image: nodes.migration_image.clone(),
            region: nodes.region.clone(),
            platform: if nodes.openshift { Platform::OpenShift } else { Platform::Kubernetes },
            rollout: Rollout::new(cli),
            namespace: cli.pod_namespace.clone(),
            pool_defaults: nodes.create_default_pool.then_some(pool_defaults),
            store_defaults,
            mirrors_tables: cli.mirror_tables,
            rewritten: Mutex::default(),
            failures: Mutex::default(),
        }
    }

    /// The objects of a kind in a namespace, or in all. Those of stator.dev are read by `driver::read`.
    pub(crate) fn api<K>(&self, namespace: Option<&str>) -> Api<K>
    where
        K: Resource<DynamicType = (), Scope = NamespaceResourceScope>,
    {
        match namespace {
            Some(namespace) => Api::namespaced(self.client.clone(), namespace),
            None => Api::all(self.client.clone()),
        }
    }

    /// Whether a namespace is being deleted.
    pub(crate) async fn is_namespace_deleted(&self, namespace: &str) -> Result<bool, Error> {
        let found = Api::<Namespace>::all(self.client.clone()).get_metadata_opt(namespace).await?;
        Ok(found.is_none_or(|it| it.metadata.deletion_timestamp.is_some()))
    }

    /// Writes an object unless it is there already as it is to be. Returns whether it was written.
    pub(crate) async fn apply(&self, namespace: &str, object: &Object) -> Result<bool, Error> {
        let api = self.api_of(namespace, object);
        let there = api.get_opt(object.name()).await?;
        let sent = there.map_or(Sent::Outdated, |there| object.compare(&there));
        self.report_changes(namespace, object, &sent).await;
        if matches!(sent, Sent::Same | Sent::Rewritten { .. }) {
            return Ok(false);
        }
        let (kind, name) = (&object.resource.kind, object.name());
        tracing::info!(namespace, kind, name, "applying");
        let how = PatchParams::apply(MANAGER).force().validation_strict();
        api.patch(name, &how, &Patch::Apply(&object.value)).await?;
        self.metrics.wrote(kind);
        Ok(true)
    }

    /// Reports by an Event if something else changes an object. A webhook is reported once.
    async fn report_changes(&self, namespace: &str, object: &Object, sent: &Sent) {
        let what = format!("{} {}", object.resource.kind, object.name());
        let key = (namespace.to_owned(), what.clone());
        let (reason, note) = match sent {
            Sent::Same | Sent::Outdated => {
                self.rewritten.lock().unwrap_or_else(PoisonError::into_inner).remove(&key);
                return;
            }
            Sent::Rewritten { field } => {
                let note = format!(
                    "an admission webhook changes {field} of {what} whenever it is written: exclude this object from the \
                     webhook, or nodes are not as the NodePool says"
                );
                let mut all = self.rewritten.lock().unwrap_or_else(PoisonError::into_inner);
                if all.insert(key, note.clone()).as_ref() == Some(&note) {
                    return;
                }
                ("ChangedByWebhook", note)
            }
            Sent::Edited { field, by } => {
                let by = by.as_deref().unwrap_or("another program");
                let note = format!(
                    "{by} changed {field} of {what}, which is put back: change the NodePool instead"
                );
                ("ChangeUndone", note)
            }
        };
        publish(&self.recorder, &object.subject(namespace), EventType::Warning, reason, &note)
            .await;
    }

    /// What admission webhooks change in this namespace, if they change anything.
    pub(crate) fn rewritten(&self, namespace: &str) -> Option<String> {
        let all = self.rewritten.lock().unwrap_or_else(PoisonError::into_inner);
        all.iter().find(|((place, _), _)| place == namespace).map(|(_, note)| note.clone())
    }

    /// Creates an object that never changes. Fails if there is one of its name.
    pub(crate) async fn create(&self, namespace: &str, object: &Object) -> Result<(), Error> {
        let (kind, name) = (&object.resource.kind, object.name());
        let made: DynamicObject =
            serde_json::from_value(object.value.clone()).map_err(kube::Error::SerdeError)?;
        tracing::info!(namespace, kind, name, "creating");
        let how = PostParams { field_manager: Some(MANAGER.to_owned()), ..PostParams::default() };
        self.api_of(namespace, object).create(&how, &made).await?;
        self.metrics.wrote(kind);
        Ok(())
    }

    fn api_of(&self, namespace: &str, object: &Object) -> Api<DynamicObject> {
        Api::namespaced_with(self.client.clone(), namespace, &object.resource)
    }

    /// Writes the part of an object's status that belongs to this field manager.
    pub(crate) async fn write_status<K: Resource<DynamicType = ()>>(
        &self,
        object: &K,
        manager: &str,
        status: &impl Serialize,
    ) -> Result<(), Error> {
        let (namespace, kind) =
            (object.namespace().unwrap_or_default(), ApiResource::erase::<K>(&()));
        // Without its type: the answer has the whole object, which may be unreadable.
        let api: Api<DynamicObject> = Api::namespaced_with(self.client.clone(), &namespace, &kind);
        let patch = json!({
            "apiVersion": K::api_version(&()),
            "kind": K::kind(&()),
            "status": status,
        });
        let how = PatchParams::apply(manager).force();
        api.patch_status(&object.name_any(), &how, &Patch::Apply(patch)).await?;
        self.metrics.wrote(&K::kind(&()));
        Ok(())
    }

    /// Reports by an Event what the operator does about an object, or what is wrong with it.
    pub(crate) async fn record_event<K>(
        &self,
        object: &K,
        type_: EventType,
        reason: &str,
        note: &str,
    ) where
        K: Resource<DynamicType = ()>,
    {
        publish(&self.recorder, &object.object_ref(&()), type_, reason, note).await;
    }

    /// Reports a decision by an Event of its own. Others with the same reason are counted in the first, whose text stays.
    pub(crate) async fn record_decision(&self, about: &ObjectReference, reason: &str, note: &str) {
        let recorder = Recorder::new(self.client.clone(), MANAGER.into());
        publish(&recorder, about, EventType::Normal, reason, note).await;
    }

    /// Counts how a reconciliation has ended, and how long it took.
    pub(crate) fn reconciled<K>(&self, object: &K, failure: Option<&Error>, took: Duration)
    where
        K: Resource<DynamicType = ()>,
    {
        self.metrics.reconciled(&K::kind(&()), failure.map_or("ok", Error::kind), took);
        if failure.is_none() {
            self.failures.lock().unwrap_or_else(PoisonError::into_inner).remove(&key(object));
        }
    }

    /// When to try again after a failure: later each time, and not all at once.
    pub(crate) fn retry<K: Resource<DynamicType = ()>>(&self, object: &K, error: &Error) -> Action {
        let mut failures = self.failures.lock().unwrap_or_else(PoisonError::into_inner);
        let count = failures.entry(key(object)).or_default();
        *count = count.saturating_add(1);
        let pause = PAUSES.0.saturating_mul(1 << (*count - 1).min(7)).min(PAUSES.1);
        drop(failures);
        let (kind, name, namespace) = (K::kind(&()), object.name_any(), object.namespace());
        if matches!(error, Error::Stays) {
            return Action::requeue(spread(pause.min(WAITING_PAUSE)));
        }
        tracing::warn!(%kind, name, namespace, error = %Chain(error), "will try again");
        Action::requeue(spread(pause))
    }
}

async fn publish(
    recorder: &Recorder,
    about: &ObjectReference,
    type_: EventType,
    reason: &str,
    note: &str,
) {
    // The API server accepts at most a kilobyte.
    let event = Event {
        type_,
        reason: reason.to_owned(),
        note: Some(note.chars().take(1000).collect()),
        action: "Reconcile".to_owned(),
        secondary: None,
    };
    // The work goes on without the Event.
    if let Err(error) = recorder.publish(&event, about).await {
        tracing::warn!(error = %Error::from(error), reason, "cannot publish an event");
    }
}

/// This time or up to a quarter less, so that objects are not reconciled all at once.
pub(crate) fn spread(time: Duration) -> Duration {
    time.mul_f64(1.0 - fastrand::f64() / 4.0)
}

fn key<K: Resource<DynamicType = ()>>(object: &K) -> String {
    let namespace = object.namespace().unwrap_or_default();
    format!("{}/{namespace}/{}", K::kind(&()), object.name_any())
}

/// The context, as controllers take it.
pub(crate) type Shared = Arc<Context>;
