//! Tables whose status is outdated, although no object of Kubernetes has changed.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use futures_util::stream::select;
use futures_util::{Stream, StreamExt, stream};
use k8s_openapi::jiff::Timestamp;
use kube::runtime::reflector::ObjectRef;
use tokio::sync::broadcast::Receiver;

use super::{recovery, status};
use crate::driver::{OUTSIDE_PACE, Object, Scope, every};
use crate::kinds::Table;
use crate::policy_warnings;

/// How often to look for tables whose nodes no longer answer. No request is sent for it.
const SILENCE_CHECK: Duration = Duration::from_secs(3);

pub(super) fn tables(scope: &Arc<Scope>) -> impl Stream<Item = ObjectRef<Table>> + use<> {
    let (for_silence, for_archives) = (Arc::clone(scope), Arc::clone(scope));
    let silent = every(SILENCE_CHECK).map(move |()| without_nodes(&for_silence));
    let archived = every(OUTSIDE_PACE).then(move |()| with_archive_news(Arc::clone(&for_archives)));
    let found = select(silent, archived).flat_map(stream::iter).map(|it| ObjectRef::from_obj(&*it));
    let next = async |mut sent: Receiver<_>| Some((stream::iter(sent.recv().await.ok()), sent));
    select(found, stream::unfold(scope.outdated_tables.subscribe(), next).flatten())
}

/// Tables that nodes have accepted, in namespaces where no node answers any more. If their pool is gone, no event reports that.
fn without_nodes(scope: &Scope) -> Vec<Arc<Table>> {
    let clusters = &scope.context.clusters;
    let is_silent = |namespace: &str| {
        !scope.has_pool(namespace)
            || (clusters.is_known(namespace) && clusters.get(namespace).is_none())
    };
    let mut tables = scope.store::<Table>().state();
    tables.retain(|table| status::is_accepted(table) && is_silent(&table.home()));
    tables
}

/// Tables whose nodes report something new about their archive.
async fn with_archive_news(scope: Arc<Scope>) -> Vec<Arc<Table>> {
    let mut by_namespace: HashMap<String, Vec<Arc<Table>>> = HashMap::new();
    for table in scope.store::<Table>().state() {
        if scope.has_backup_kinds()
            && table.spec.table.has_recovery()
            && status::is_accepted(&table)
        {
            by_namespace.entry(table.home()).or_default().push(table);
        }
    }
    let mut found = Vec::new();
    for (namespace, objects) in by_namespace {
        let Some(cluster) = scope.context.clusters.get(&namespace) else { continue };
        let Ok(there) = cluster.tables().await else { continue };
        found.extend(objects.into_iter().filter(|object| {
            let name = object.spec.table.table_name.as_ref().or(object.metadata.name.as_ref());
            let there = there.iter().find(|it| Some(&it.name) == name);
            object.status.as_ref().zip(there).is_some_and(|(status, there)| {
                recovery::is_outdated(status, there, Timestamp::now())
                    || policy_warnings::is_outdated(&status.conditions, &there.policy_warnings)
            })
        }));
    }
    found
}
