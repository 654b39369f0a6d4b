//! The objects of a namespace, or of all, and their databases: what a kind sees besides its own object.

use std::borrow::Cow;
use std::collections::HashMap;
use std::fmt::Debug;
use std::sync::{Arc, PoisonError};
use std::time::Duration;

use k8s_openapi::NamespaceResourceScope;
use kube::api::ListParams;
use kube::core::PartialObjectMeta;
use kube::runtime::events::EventType;
use kube::runtime::reflector::{ObjectRef, Store};
use kube::runtime::{Controller, watcher};
use kube::{Resource, ResourceExt};
use stator_admin::api::Reason as Refusal;
use stator_admin_client::Error as RequestError;
use tokio::sync::{broadcast, watch};

use super::object::Stores;
use super::sweep::Sweep;
use super::{OUTSIDE_PACE, Object, PACE};
use crate::annotations::ABANDON;
use crate::clusters::{Cluster, Feature};
use crate::context::Shared;
use crate::error::{Error, failed};
use crate::kinds::{
    Backup, BackupSchedule, ClusterRestore, NodePool, ObjectStore, Reason, Table, Verdict,
};

/// How long a deleted object waits for the nodes, if a sweep can do its work later.
const PATIENCE: Duration = Duration::from_secs(300);
/// Tables that wait for a new status, at most. Others are found again later.
const OUTDATED_TABLES: usize = 1_024;

/// See the module.
pub(crate) struct Scope {
    pub(crate) context: Shared,
    /// Tables whose status is to be renewed, although no object has changed.
    pub(crate) outdated_tables: broadcast::Sender<ObjectRef<Table>>,
    namespace: Option<String>,
    stores: Stores,
    /// By the names of kinds. A kind has no entry until the API server has answered.
    listings: watch::Sender<HashMap<Cow<'static, str>, Listing>>,
    stopped: watch::Receiver<bool>,
}

/// What has become of the request that the nodes forget a deleted object.
pub(crate) enum Parting {
    /// They have, or need not.
    Done,
    /// They still need what it stands for.
    Refused(String),
    /// They do not answer.
    Unreached(String),
}

impl Parting {
    /// Why the object stays, if it does. `refused` is the reason for a refusal.
    pub(crate) fn verdict(self, refused: Reason) -> Option<Verdict> {
        match self {
            Self::Done => None,
            Self::Refused(why) => {
                Some(Verdict::stalled(refused, format!("it is to be deleted, but {why}")))
            }
            Self::Unreached(why) => {
                let text = format!(
                    "it is deleted as soon as the nodes know that, or at once with the annotation {ABANDON}; {why}"
                );
                Some(Verdict::reconciling(Reason::WaitingForNodes, text))
            }
        }
    }
}

#[derive(Clone, Copy, PartialEq)]
enum Listing {
    /// The API server lacks the kind, or the operator lacks the right to it.
    Refused,
    /// Its store has all objects.
    Complete,
}

impl Scope {
    pub(crate) fn new(
        context: &Shared,
        namespace: Option<&str>,
        stopped: watch::Receiver<bool>,
    ) -> Arc<Self> {
        Arc::new(Self {
            context: Arc::clone(context),
            outdated_tables: broadcast::Sender::new(OUTDATED_TABLES),
            namespace: namespace.map(str::to_owned),
            stores: Stores::default(),
            listings: watch::Sender::default(),
            stopped,
        })
    }

    /// `None` for all.
    pub(crate) fn namespace(&self) -> Option<&str> {
        self.namespace.as_deref()
    }

    /// Ends when the process is to stop.
    pub(crate) fn stopped(&self) -> impl Future<Output = ()> + use<> {
        let mut stopped = self.stopped.clone();
        // If the sender is gone, the process ends anyway.
        async move { _ = stopped.wait_for(|stopped| *stopped).await }
    }

    /// Drops the work when the process is to stop.
    pub(crate) async fn unless_stopped<T>(&self, work: impl Future<Output = T>) -> Option<T> {
        tokio::select! {
            done = work => Some(done),
            () = self.stopped() => None,
        }
    }

    /// Waits until the API server lists a kind: the chart may be installed without its definition.
    pub(crate) async fn until_served<K: Object>(&self) {
        let (kind, namespace) = (K::kind(&()), self.namespace());
        let (api, one) = (self.context.api::<K>(namespace), ListParams::default().limit(1));
        let mut is_logged = false;
        while let Err(error) = api.list_metadata(&one).await {
            let code = if let kube::Error::Api(status) = &error { status.code } else { 0 };
            if code != 404 {
                self.context.metrics.watch_failed(&kind);
            }
            let is_refused = matches!(code, 403 | 404);
            if is_refused {
                self.listings.send_modify(|all| _ = all.insert(kind.clone(), Listing::Refused));
            }
            if !std::mem::replace(&mut is_logged, true) {
                let error = Error::from(error);
                tracing::warn!(%kind, namespace, %error, "waiting for this kind of stator.dev: install its definition");
            }
            tokio::time::sleep(if is_refused { OUTSIDE_PACE } else { PACE }).await;
        }
    }

    /// Takes over what the watch of a kind shows.
    pub(super) fn note<K: Object>(&self, event: &watcher::Event<K>) {
        let writer = K::writer(&self.stores);
        writer.lock().unwrap_or_else(PoisonError::into_inner).apply_watcher_event(event);
        if matches!(event, watcher::Event::InitDone) {
            self.listings.send_modify(|all| _ = all.insert(K::kind(&()), Listing::Complete));
        }
    }

    /// Waits for the kinds that others look at. Before, it could seem that a namespace has no pool, or a table no restore.
    pub(crate) async fn until_listed(&self) {
        let needed = [Table::kind(&()), NodePool::kind(&())];
        let optional =
            [ObjectStore::kind, Backup::kind, BackupSchedule::kind, ClusterRestore::kind];
        let mut listings = self.listings.subscribe();
        // The sender is a part of `self`.
        let _ = listings
            .wait_for(|all| {
                needed.iter().all(|kind| all.get(kind) == Some(&Listing::Complete))
                    && optional.iter().all(|kind| all.contains_key(&kind(&())))
            })
            .await;
    }

    /// Whether the API server has a kind, and all its objects are known.
    pub(crate) fn has_kind<K: Object>(&self) -> bool {
        self.listings.borrow().get(&K::kind(&())) == Some(&Listing::Complete)
    }

    /// Whether the API server has the kinds for backups. If not, its `Table` is of an earlier release, too: it refuses a status with the
    /// fields for backups, and drops them from a `spec`.
    pub(crate) fn has_backup_kinds(&self) -> bool {
        self.has_kind::<ObjectStore>()
            && self.has_kind::<Backup>()
            && self.has_kind::<BackupSchedule>()
    }

    pub(crate) fn store<K: Object>(&self) -> Store<K> {
        K::writer(&self.stores).lock().unwrap_or_else(PoisonError::into_inner).as_reader()
    }

    pub(crate) fn get<K: Object>(&self, namespace: &str, name: &str) -> Option<Arc<K>> {
        self.store().get(&ObjectRef::new(name).within(namespace))
    }

    /// The objects of a kind in a namespace.
    pub(crate) fn all<K: Object>(&self, namespace: &str) -> Vec<Arc<K>> {
        self.store().state_filter(|it: &K| it.meta().namespace.as_deref() == Some(namespace))
    }

    /// Has an object be reconciled when one of another kind changes in its namespace, and `concerns` it by its name.
    pub(crate) fn on_change<Other, K: Object>(
        &self,
        controller: Controller<K>,
        concerns: fn(&K, &str) -> bool,
    ) -> Controller<K>
    where
        Other: Resource<DynamicType = (), Scope = NamespaceResourceScope>
            + Clone
            + Debug
            + Send
            + 'static,
    {
        let known = controller.store();
        let concerned = move |other: PartialObjectMeta<Other>| {
            let name = other.name_any();
            let found = known.state_filter(|it| {
                it.meta().namespace == other.metadata.namespace && concerns(it, &name)
            });
            found.into_iter().map(|it| ObjectRef::from_obj(&*it))
        };
        controller.watches(self.context.api(self.namespace()), Default::default(), concerned)
    }

    /// The pool whose nodes serve a namespace.
    pub(crate) fn pool(&self, namespace: &str) -> Option<Arc<NodePool>> {
        let serves =
            |pool: &Arc<NodePool>| pool.status.as_ref().is_some_and(|it| it.endpoint.is_some());
        self.all(namespace).into_iter().find(serves)
    }

    /// Whether a namespace has a pool that is not being deleted.
    pub(crate) fn has_pool(&self, namespace: &str) -> bool {
        self.all::<NodePool>(namespace).iter().any(|it| it.metadata.deletion_timestamp.is_none())
    }

    /// Whether it is not known yet if the nodes of a namespace answer. The first reconciliation of its pool ends that, however it goes.
    pub(super) fn is_early(&self, namespace: &str) -> bool {
        !self.context.clusters.is_known(namespace) && self.has_pool(namespace)
    }

    /// The cluster of a namespace if it has the feature; else what objects wait for.
    pub(crate) async fn cluster(
        &self,
        namespace: &str,
        feature: Feature,
    ) -> Result<Result<Arc<Cluster>, Verdict>, Error> {
        let waits = |text| Ok(Err(Verdict::reconciling(Reason::WaitingForNodes, text)));
        if !self.has_pool(namespace) {
            return waits("this namespace has no database yet: apply a Table or a NodePool");
        }
        let Some(cluster) = self.context.clusters.get(namespace) else {
            return waits("no node answers: see the NodePool");
        };
        Ok(match cluster.lacks(feature).await {
            Ok(None) => Ok(cluster),
            Ok(Some(verdict)) => Err(verdict),
            Err(error) => Err(failed(error)?),
        })
    }

    /// Has the nodes `forget` a deleted object.
    ///
    /// IMPORTANT: the deletion of a namespace deletes no backup, and waits for nothing. The object store is what outlives it.
    pub(crate) async fn let_go(
        &self,
        object: &impl Object,
        feature: Feature,
        forget: impl AsyncFnOnce(&Cluster) -> Result<(), RequestError>,
    ) -> Result<Parting, Error> {
        let namespace = object.home();
        if object.annotations().contains_key(ABANDON)
            || !self.has_pool(&namespace)
            || self.context.is_namespace_deleted(&namespace).await?
        {
            return Ok(Parting::Done);
        }
        Ok(match self.cluster(&namespace, feature).await? {
            Ok(cluster) => match forget(&cluster).await {
                Ok(()) => Parting::Done,
                Err(RequestError::Refused(it)) if it.reason == Refusal::Conflict => {
                    Parting::Refused(it.message)
                }
                Err(error) => Parting::Unreached(failed(error)?.message),
            },
            // Such nodes know nothing of the object.
            Err(verdict) if verdict.reason == Reason::WaitingForUpgrade => Parting::Done,
            Err(verdict) => Parting::Unreached(verdict.message),
        })
    }

    /// The same for a kind that has a sweep: its objects need not wait for nodes that are away. Returns why one stays, if it does.
    pub(crate) async fn let_go_or_abandon(
        &self,
        object: &impl Sweep,
        feature: Feature,
        forget: impl AsyncFnOnce(&Cluster) -> Result<(), RequestError>,
    ) -> Result<Option<Verdict>, Error> {
        match self.let_go(object, feature, forget).await? {
            Parting::Unreached(failure) => self.abandon(object, &failure).await.map(|()| None),
            parting @ (Parting::Done | Parting::Refused(_)) => Ok(parting.verdict(Reason::Refused)),
        }
    }

    /// Lets a deleted object go that the nodes still know, once it has waited long enough or has no pool.
    pub(crate) async fn abandon(&self, object: &impl Sweep, failure: &str) -> Result<(), Error> {
        if self.has_pool(&object.home()) && object.deleted_for() < PATIENCE {
            return Err(Error::Stays);
        }
        let note = format!("the object is deleted, but the nodes do not know that: {failure}");
        self.context
            .record_event(object, EventType::Warning, Reason::Abandoned.name(), &note)
            .await;
        Ok(())
    }
}
