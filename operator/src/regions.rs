//! The controllers of `RemoteCluster` and `GlobalTable` objects.
//!
//! The nodes ship the writes, and need no operator for it. These controllers declare what the objects say, and report. They never ask the
//! API server of another region, and begin once this one knows their kinds.

use std::sync::Arc;

use kube::api::ListParams;
use kube::runtime::reflector::Store;
use tokio::sync::watch;

use crate::clusters::Feature;
use crate::context::{Context, Shared};
use crate::databases::{Databases, api, until_known, watched};
use crate::error::Error;
use crate::kinds::{GlobalTable, NodePool, RemoteCluster, Table};
use crate::process::until;

mod global_table;
mod remote_cluster;

/// Objects of a kind that are reconciled at the same time.
const AT_ONCE: u16 = 8;

/// What the controllers work with.
struct Reconciler {
    context: Shared,
    databases: Databases,
    tables: Store<Table>,
    remotes: Store<RemoteCluster>,
    globals: Store<GlobalTable>,
}

/// Reconciles the objects of a namespace, or of all, until the process stops.
pub(crate) async fn run(
    context: &Shared,
    scope: Option<&str>,
    (pools, tables): (Store<NodePool>, Store<Table>),
    stopped: &watch::Receiver<bool>,
) {
    let stop = || until(stopped.clone());
    let begin = async {
        until_known("RemoteCluster and GlobalTable", || look_for_kinds(context, scope)).await;
        // This fails only if a controller ends, and then the process ends, too.
        let _ = tokio::join!(pools.wait_until_ready(), tables.wait_until_ready());
    };
    tokio::select! {
        () = begin => {}
        () = stop() => return,
    }
    let (remotes, changed_remotes) = watched::<RemoteCluster>(context, scope);
    let (globals, changed_globals) = watched::<GlobalTable>(context, scope);
    context.metrics.count(remotes.clone(), |it| it.status.as_ref().map(|it| &it.conditions));
    context.metrics.count(globals.clone(), |it| it.status.as_ref().map(|it| &it.conditions));
    let databases = Databases { context: Arc::clone(context), pools, feature: Feature::REGIONS };
    let context = Arc::clone(context);
    let reconciler = Arc::new(Reconciler { context, databases, tables, remotes, globals });
    tokio::join!(
        remote_cluster::run(&reconciler, scope, changed_remotes, stop()),
        global_table::run(&reconciler, scope, changed_globals, stop()),
    );
}

async fn look_for_kinds(context: &Context, scope: Option<&str>) -> Result<(), Error> {
    let one = ListParams::default().limit(1);
    api::<RemoteCluster>(context, scope).list_metadata(&one).await?;
    api::<GlobalTable>(context, scope).list_metadata(&one).await?;
    Ok(())
}
