//! A node as tests want it: what the service takes a while for is there once it is answered.
//!
//! Suites that were written for other test databases go on at once after CreateTable, and read an index right after a write. So `dev`
//! answers a change of a table, a backup or a restore when that is done, and reads a global index when it has all that was acknowledged before. What it answers
//! is the same. With `--eventual`, and always with `serve`, it waits for nothing.

use std::sync::Arc;
use std::time::Duration;

use stator_admin::api::{Failure, Reset};
use stator_catalog::AccessKey;
use stator_coordinator::{indexes, transactions};
use stator_model::{RemoteCluster, TableId, TableStatus, UnixMillis};
use stator_operation::{BackupChange, ItemRequest, Reply, Request, TableReference};
use stator_protocol::ApiError;

use crate::clock;
use crate::edge::{Sent, Service};
use crate::node::Node;
use crate::reset::reset;

/// How long a table or an index is waited for. An index of many items takes longer: clients look again, as they have to with the
/// service.
const PATIENCE: Duration = Duration::from_secs(5);
/// How often to look again.
const LOOK_EVERY: Duration = Duration::from_millis(1);

/// See the module.
pub(crate) struct AtOnce {
    node: Arc<Node>,
    /// All nodes of the cluster, which are waited for; none if none are.
    nodes: Vec<Arc<Node>>,
    /// Whether one request may delete all items.
    resets: bool,
}

/// What is waited for after a change.
enum After {
    /// There is a table of this name, with its indexes, and it serves.
    Serves(String),
    /// This table is gone, and the shards of its stream have ended.
    Gone(TableId),
    /// No backup of the table of this name is under way.
    BackedUp(String),
}

impl AtOnce {
    /// A node that waits for what all `nodes` of its cluster have to do. If it `resets`, one request may delete all items.
    pub(crate) const fn new(node: Arc<Node>, nodes: Vec<Arc<Node>>, resets: bool) -> Self {
        Self { node, nodes, resets }
    }

    /// The node itself.
    pub(crate) const fn node(&self) -> &Arc<Node> {
        &self.node
    }

    /// What is to be there once this is answered.
    fn after(&self, request: &Request) -> Option<After> {
        let name = |table: &TableReference| self.node.name_of(table);
        match request {
            Request::CreateTable(input) => name(input.table()).map(After::Serves),
            Request::Alter(alteration) => name(alteration.table()).map(After::Serves),
            Request::DeleteTable(input) => {
                let name = name(input.table())?;
                let id = self.node.look(|catalog| Some(catalog.table_by_name(&name)?.id));
                id.map(After::Gone)
            }
            Request::BackupChange(BackupChange::Restore(input)) => {
                Some(After::Serves(input.target().to_owned()))
            }
            Request::BackupChange(BackupChange::CreateBackup(input)) => {
                name(input.table()).map(After::BackedUp)
            }
            // A restore may follow at once: it waits for what is not in the archive yet.
            Request::BackupChange(
                BackupChange::UpdateContinuousBackups(_) | BackupChange::DeleteBackup(_),
            )
            | Request::BackupLook(_)
            | Request::Transfer(_)
            | Request::DescribeTable(_)
            | Request::ListTables(_)
            | Request::Look(_)
            | Request::Items(_)
            | Request::Stream(_) => None,
        }
    }

    async fn wait(&self, after: After) {
        let is_there = |node: &Arc<Node>| {
            node.look(|catalog| match &after {
                After::Gone(id) => catalog.table(id).is_none_or(|table| {
                    table.deleted().is_some() && catalog.runs_under(*id, table.target_version())
                }),
                After::BackedUp(name) => {
                    catalog.backups_under_way().all(|it| it.table.name != *name)
                }
                After::Serves(name) => catalog.table_by_name(name).is_none_or(|table| {
                    let mut indexes = table.global_indexes.iter();
                    table.status == TableStatus::Active && indexes.all(|it| it.filling.is_none())
                }),
            })
        };
        let until = clock::running() + PATIENCE;
        for node in &self.nodes {
            while !is_there(node) && clock::running() < until {
                node.changed(LOOK_EVERY).await;
            }
        }
    }

    /// Finishes the transactions that have committed. They are answered before that, and only then do indexes, streams and the counts
    /// of a table get their writes.
    async fn finish_transactions(&self) {
        let all = async {
            for node in &self.nodes {
                transactions::settle_tables(&**node).await;
            }
        };
        _ = tokio::time::timeout(PATIENCE, Box::pin(all)).await;
    }

    /// Waits until a global index has all that its table has, if it is one.
    async fn catch_up(&self, table: &TableReference, index: &str) {
        let Some(name) = self.node.name_of(table) else { return };
        let index = self.node.look(|catalog| {
            let table = catalog.table_by_name(&name)?;
            let index = table.global_indexes.iter().find(|it| it.name == index)?;
            Some((table.id, index.id))
        });
        let Some((table, index)) = index else { return };
        self.finish_transactions().await;
        let until = clock::running() + PATIENCE;
        // Of all replicas: while a partition changes its leader, none leads.
        let changes = self.nodes.iter().flat_map(|node| indexes::changes_of(&**node, table));
        for change in changes.collect::<Vec<_>>() {
            let is_fed = || self.nodes.iter().any(|node| indexes::has_fed(&**node, change, index));
            while !is_fed() && clock::running() < until {
                tokio::time::sleep(LOOK_EVERY).await;
            }
        }
    }
}

impl Service for AtOnce {
    async fn call(&self, request: Request, sent: Sent<'_>) -> Result<Reply, ApiError> {
        if self.nodes.is_empty() {
            return self.node.call(request, sent).await;
        }
        if let Request::Items(items) = &request
            && let Some((table, index)) = ItemRequest::index(items)
        {
            self.catch_up(table, index).await;
        }
        if matches!(request, Request::Stream(_) | Request::DescribeTable(_) | Request::Alter(_)) {
            self.finish_transactions().await;
        }
        let after = self.after(&request);
        let reply = self.node.call(request, sent).await?;
        if let Some(after) = after {
            self.wait(after).await;
        }
        Ok(reply)
    }

    async fn reset(&self) -> Option<Result<Reset, Failure>> {
        if self.resets { Some(reset(&self.node).await) } else { None }
    }

    fn remote_cluster<'a>(
        &self,
        region: impl FnOnce() -> Option<&'a str>,
    ) -> Option<Arc<RemoteCluster>> {
        self.node.remote_cluster(region)
    }

    async fn forward(&self, remote: &RemoteCluster, sent: Sent<'_>) -> Result<Vec<u8>, ApiError> {
        self.node.forward(remote, sent).await
    }

    fn unable(&self) -> Option<String> {
        self.node.unable()
    }

    fn agreed(&self, wall: UnixMillis) -> UnixMillis {
        self.node.agreed(wall)
    }

    fn steady(&self) -> UnixMillis {
        self.node.steady()
    }

    fn access_key(&self, id: &str) -> Option<Arc<AccessKey>> {
        self.node.access_key(id)
    }

    fn roles(&self, name: &str) -> Vec<Arc<AccessKey>> {
        self.node.roles(name)
    }
}
