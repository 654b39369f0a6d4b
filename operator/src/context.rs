//! What the controllers share: the client of the API server, and what they know of the clusters.

use std::collections::{BTreeMap, HashMap};
use std::fmt::Debug;
use std::future::Future;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use k8s_openapi::NamespaceResourceScope;
use k8s_openapi::api::core::v1::ObjectReference;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition;
use kube::api::{DynamicObject, Patch, PatchParams, PostParams};
use kube::runtime::controller::Action;
use kube::runtime::events::{Event, EventType, Recorder};
use kube::runtime::finalizer::{self, finalizer};
use kube::{Api, Client, Resource, ResourceExt};
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::json;
use tokio::time::Instant;

use crate::cli::Cli;
use crate::clusters::Clusters;
use crate::error::{Chain, Error};
use crate::kinds::{NodePoolSpec, ObjectStoreSpec, Phase, Reason, Verdict};
use crate::metrics::Metrics;
use crate::node_pool::Rollout;
use crate::objects::{Object, Platform, Sent};
use crate::scaling::Scalers;

/// The field manager of all that the operator writes.
pub(crate) const MANAGER: &str = "stator-operator";
/// The operator does nothing about an object with this annotation, unless its value is "false".
pub(crate) const PAUSED: &str = "stator.dev/paused";
/// When an object is reconciled again if nothing is to be done.
pub(crate) const RESYNC: Duration = Duration::from_secs(600);
/// When an object is reconciled again while work is under way.
const PACE: Duration = Duration::from_secs(2);
/// When an object is reconciled again that depends on an object store, another region or a load balancer. No watch reports a change there.
const OUTSIDE_PACE: Duration = Duration::from_secs(10);
/// How long to wait after the first failure, and after many.
const PAUSES: (Duration, Duration) = (Duration::from_secs(1), Duration::from_secs(120));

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
    has_backup_kinds: AtomicBool,
    has_restore_kind: AtomicBool,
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
            has_backup_kinds: AtomicBool::new(false),
            has_restore_kind: AtomicBool::new(false),
            rewritten: Mutex::default(),
            failures: Mutex::default(),
        }
    }

    /// Whether the API server has the kinds for backups. If not, its `Table` is of an earlier release, too: it refuses a status with the
    /// fields for backups, and drops them from a `spec`.
    pub(crate) fn has_backup_kinds(&self) -> bool {
        self.has_backup_kinds.load(Ordering::Relaxed)
    }

    pub(crate) fn note_backup_kinds(&self) {
        self.has_backup_kinds.store(true, Ordering::Relaxed);
    }

    /// Whether it has the kind ClusterRestore. If not, its `Table` lacks some fields of `restoreSummary`, too.
    pub(crate) fn has_restore_kind(&self) -> bool {
        self.has_restore_kind.load(Ordering::Relaxed)
    }

    pub(crate) fn note_restore_kind(&self) {
        self.has_restore_kind.store(true, Ordering::Relaxed);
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
    pub(crate) async fn write_status<K>(
        &self,
        object: &K,
        manager: &str,
        status: &impl Serialize,
    ) -> Result<(), Error>
    where
        K: Resource<DynamicType = (), Scope = NamespaceResourceScope>
            + Clone
            + Debug
            + DeserializeOwned,
    {
        let namespace = object.namespace().unwrap_or_default();
        let api: Api<K> = Api::namespaced(self.client.clone(), &namespace);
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

    /// Reports a verdict by an Event if the conditions had another reason before.
    pub(crate) async fn announce<K>(&self, object: &K, verdict: &Verdict, before: &[Condition])
    where
        K: Resource<DynamicType = ()>,
    {
        if verdict.differs_from(before) {
            let lasting =
                [Reason::NodeCannotRun, Reason::RemoteUnreachable, Reason::ReplicaUnreachable];
            let is_trouble = verdict.phase == Phase::Stalled || lasting.contains(&verdict.reason);
            let kind = if is_trouble { EventType::Warning } else { EventType::Normal };
            self.record_event(object, kind, verdict.reason.name(), &verdict.message).await;
        }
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

    /// Reconciles an object, and counts how that ends and how long it takes.
    pub(crate) async fn measure<K>(
        &self,
        object: &K,
        reconcile: impl Future<Output = Result<Action, Error>>,
    ) -> Result<Action, Error>
    where
        K: Resource<DynamicType = ()>,
    {
        let began = Instant::now();
        let result = reconcile.await;
        let outcome = result.as_ref().map_or_else(Error::kind, |_| "ok");
        self.metrics.reconciled(&K::kind(&()), outcome, began.elapsed());
        if result.is_ok() {
            self.failures.lock().unwrap_or_else(PoisonError::into_inner).remove(&key(object));
        }
        result
    }

    /// The same for an object with a finalizer, which is removed once `handle` has cleaned up.
    pub(crate) async fn finalized<K, F>(
        &self,
        object: Arc<K>,
        name: &str,
        handle: impl FnOnce(finalizer::Event<K>) -> F,
    ) -> Result<Action, Error>
    where
        K: Resource<DynamicType = (), Scope = NamespaceResourceScope>
            + Clone
            + Debug
            + Serialize
            + DeserializeOwned,
        F: Future<Output = Result<Action, Error>>,
    {
        let api = Api::namespaced(self.client.clone(), &object.namespace().unwrap_or_default());
        let reconciled = async {
            finalizer(&api, name, Arc::clone(&object), handle).await.map_err(|error| match error {
                finalizer::Error::ApplyFailed(error) | finalizer::Error::CleanupFailed(error) => {
                    error
                }
                finalizer::Error::AddFinalizer(error)
                | finalizer::Error::RemoveFinalizer(error) => error.into(),
                finalizer::Error::UnnamedObject | finalizer::Error::InvalidFinalizer => {
                    Error::Unreadable { what: format!("{} {}", K::kind(&()), object.name_any()) }
                }
            })
        };
        self.measure(&*object, reconciled).await
    }

    /// When to try again after a failure: later each time, and not all at once.
    pub(crate) fn retry<K: Resource<DynamicType = ()>>(&self, object: &K, error: &Error) -> Action {
        let mut failures = self.failures.lock().unwrap_or_else(PoisonError::into_inner);
        let count = failures.entry(key(object)).or_default();
        *count = count.saturating_add(1);
        let pause = PAUSES.0.saturating_mul(1 << (*count - 1).min(7)).min(PAUSES.1);
        drop(failures);
        let (kind, name, namespace) = (K::kind(&()), object.name_any(), object.namespace());
        if !matches!(error, Error::Stays) {
            tracing::warn!(%kind, name, namespace, error = %Chain(error), "will try again");
        }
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

/// When to reconcile an object again that is in this phase.
pub(crate) fn requeue(phase: Phase) -> Action {
    match phase {
        Phase::Ready | Phase::Stalled => Action::requeue(spread(RESYNC)),
        Phase::Reconciling => Action::requeue(spread(PACE)),
    }
}

/// When to reconcile an object again that has this verdict.
pub(crate) fn requeue_for(verdict: &Verdict) -> Action {
    let outside = [
        Reason::ArchiveFound,
        Reason::Unrestorable,
        Reason::RestoreFailing,
        Reason::ExpiryPaused,
        Reason::WaitingForRestore,
        Reason::NotRestored,
        Reason::KeyMissing,
        Reason::DisksLost,
        Reason::StoreFailing,
        Reason::WaitingForSecret,
        Reason::WaitingForTable,
        Reason::WaitingForUpgrade,
        Reason::UpgradeQueued,
        Reason::WaitingForAddress,
        Reason::WaitingForRemoteCluster,
        Reason::RemoteUnreachable,
        Reason::Replicating,
        Reason::Detached,
        Reason::ReplicaUnreachable,
        Reason::ClockSkew,
        Reason::SettingsDiffer,
        Reason::CreationFailed,
    ];
    match outside.contains(&verdict.reason) {
        true => Action::requeue(spread(OUTSIDE_PACE)),
        false => requeue(verdict.phase),
    }
}

/// Whether a user paused an object.
pub(crate) fn is_paused(object: &impl ResourceExt) -> bool {
    object.annotations().get(PAUSED).is_some_and(|value| value != "false")
}

/// This time or up to a quarter less, so that objects are not reconciled all at once.
fn spread(time: Duration) -> Duration {
    time.mul_f64(1.0 - fastrand::f64() / 4.0)
}

fn key<K: Resource<DynamicType = ()>>(object: &K) -> String {
    let namespace = object.namespace().unwrap_or_default();
    format!("{}/{namespace}/{}", K::kind(&()), object.name_any())
}

/// The context, as controllers take it.
pub(crate) type Shared = Arc<Context>;
