//! The clusters whose nodes answer, at most one for each namespace. The controller of pools finds them, that of tables uses them.

use std::collections::{HashMap, HashSet};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use kube::ResourceExt;
use serde::Serialize;
use serde_json::json;
use stator_admin::api::POLICIES_LEVEL;
use stator_admin::api::{ARCHIVE_LEVEL, AWS_POLICIES_LEVEL, REGIONS_LEVEL, RELEASE_LEVEL, Table};
use stator_admin_client::{Client, Error, Tls};
use tokio::time::Instant;
use xxhash_rust::xxh3::xxh3_64;

use crate::kinds::{Reason, Verdict};

/// How long the list of tables is used again: many tables are reconciled at the same time, and nodes count all items for each list.
const LIST_TIME: Duration = Duration::from_secs(1);

/// After so long an object is declared again in any case: the nodes do not show its secrets, and a user may have changed them there.
const DECLARED_TIME: Duration = Duration::from_secs(600);

/// A node that takes longer to be connected is not there: others can answer.
const CONNECT_TIME: Duration = Duration::from_secs(2);

/// See the module. A namespace has no cluster if no node answered when its pool was last reconciled.
#[derive(Default)]
pub(crate) struct Clusters(Mutex<HashMap<String, Option<Arc<Cluster>>>>);

/// A cluster whose nodes answer.
pub(crate) struct Cluster {
    pub(crate) client: Client,
    tables: tokio::sync::Mutex<Option<TableList>>,
    /// A hash of what was last declared for an object, and when, by its uid.
    declared: Arc<Mutex<HashMap<String, (u64, Instant)>>>,
}

/// The tables as the nodes listed them.
struct TableList {
    at: Instant,
    tables: Arc<Vec<Table>>,
    /// The names of those that the operator has declared since.
    declared: HashSet<String>,
}

/// Something that nodes have from a feature level on.
#[derive(Clone, Copy)]
pub(crate) struct Feature {
    name: &'static str,
    level: u32,
}

impl Feature {
    pub(crate) const BACKUPS: Self = Self { name: "backups", level: ARCHIVE_LEVEL };
    pub(crate) const VERIFIED_BACKUPS: Self =
        Self { name: "verified backups and restores of clusters", level: RELEASE_LEVEL };
    pub(crate) const POLICIES: Self =
        Self { name: "access keys, clientTls and audit", level: POLICIES_LEVEL };
    pub(crate) const AWS_POLICIES: Self =
        Self { name: "account and assumableBy", level: AWS_POLICIES_LEVEL };
    pub(crate) const TRIGGERS: Self =
        Self { name: "triggers", level: stator_admin::api::trigger::TRIGGERS_LEVEL };
    pub(crate) const REGIONS: Self = Self { name: "global tables", level: REGIONS_LEVEL };

    /// What objects wait for, if nodes at the level `now` lack it.
    pub(crate) fn missing_at(self, now: u32) -> Option<Verdict> {
        let Self { name, level } = self;
        let text = format!(
            "{name} need feature level {level}, and the nodes are at {now}: upgrade them, without holdFeatureLevel"
        );
        (now < level).then(|| Verdict::reconciling(Reason::WaitingForUpgrade, text))
    }
}

/// A client of the nodes with these addresses.
pub(crate) fn client(nodes: Vec<String>, tls: Tls) -> Client {
    Client { nodes, tls: Some(tls), connect_time: CONNECT_TIME }
}

impl Clusters {
    pub(crate) fn get(&self, namespace: &str) -> Option<Arc<Cluster>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).get(namespace).cloned().flatten()
    }

    /// Whether the pool of this namespace was reconciled since the process started.
    pub(crate) fn is_known(&self, namespace: &str) -> bool {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).contains_key(namespace)
    }

    /// Has the next look at this table ask the nodes. By an earlier list its object would be Ready before the change has begun.
    pub(crate) async fn note_declared(&self, namespace: &str, table: &str) {
        if let Some(cluster) = self.get(namespace)
            && let Some(list) = &mut *cluster.tables.lock().await
        {
            list.declared.insert(table.to_owned());
        }
    }

    /// Notes that no node answers, unless something is known of this namespace.
    pub(crate) fn note_unless_known(&self, namespace: &str) {
        self.0
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
            .entry(namespace.to_owned())
            .or_default();
    }

    /// Sets the client for the cluster of this namespace; `None` if no node answers.
    pub(crate) fn set(&self, namespace: &str, client: Option<Client>) {
        let declared = self.get(namespace).map(|it| Arc::clone(&it.declared)).unwrap_or_default();
        let tables = tokio::sync::Mutex::default();
        let cluster = client.map(|client| Arc::new(Cluster { client, tables, declared }));
        let mut all = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        all.insert(namespace.to_owned(), cluster);
    }
}

impl Cluster {
    /// What objects wait for if the nodes lack a feature. Those of earlier releases do not know its requests.
    pub(crate) async fn lacks(&self, feature: Feature) -> Result<Option<Verdict>, Error> {
        Ok(feature.missing_at(self.client.status().await?.feature_level))
    }

    /// Returns what `probe` finds of an object on the nodes. First it has them `declare` it, unless they have just that already: each
    /// declaration is a line of their audit log.
    pub(crate) async fn keep_declared<T, Probe: Future<Output = Result<Option<T>, Error>>>(
        &self,
        object: &impl ResourceExt,
        declaration: &impl Serialize,
        declare: impl Future<Output = Result<(), Error>>,
        probe: impl Fn() -> Probe,
    ) -> Result<Option<T>, Error> {
        let (uid, hash) =
            (object.uid().unwrap_or_default(), xxh3_64(json!(declaration).to_string().as_bytes()));
        let all = || self.declared.lock().unwrap_or_else(PoisonError::into_inner);
        all().retain(|_, (_, at)| at.elapsed() < DECLARED_TIME);
        let is_known = all().get(&uid).is_some_and(|(known, _)| *known == hash);
        if is_known && let Ok(Some(found)) = probe().await {
            return Ok(Some(found));
        }
        all().remove(&uid);
        declare.await?;
        all().insert(uid, (hash, Instant::now()));
        probe().await
    }

    /// The table of this name as it is, or was a second ago; never as it was before it was declared.
    pub(crate) async fn table(&self, name: &str) -> Result<Option<Table>, Error> {
        self.tables.lock().await.take_if(|list| list.declared.contains(name));
        Ok(self.tables().await?.iter().find(|table| table.name == name).cloned())
    }

    /// All tables as they are, or were a second ago.
    pub(crate) async fn tables(&self) -> Result<Arc<Vec<Table>>, Error> {
        let mut seen = self.tables.lock().await;
        if let Some(list) = seen.as_ref().filter(|list| list.at.elapsed() < LIST_TIME) {
            return Ok(Arc::clone(&list.tables));
        }
        let tables = Arc::new(self.client.tables().await?.tables);
        let list = TableList { at: Instant::now(), tables, declared: HashSet::new() };
        Ok(Arc::clone(&seen.insert(list).tables))
    }
}

#[cfg(test)]
mod tests {
    use k8s_openapi::api::core::v1::Secret;

    use super::*;

    #[tokio::test]
    async fn an_object_is_declared_again_only_if_it_has_changed_or_is_missing() {
        let clusters = Clusters::default();
        let client = Client { nodes: Vec::new(), tls: None, connect_time: CONNECT_TIME };
        clusters.set("shop", Some(client));
        let (cluster, object) = (clusters.get("shop").unwrap(), Secret::default());
        for (declaration, found, is_due) in [
            ("a", Some(()), true),
            ("a", Some(()), false),
            ("b", Some(()), true),
            ("b", None, true),
        ] {
            let mut is_declared = false;
            let declare = async {
                is_declared = true;
                Ok(())
            };
            cluster
                .keep_declared(&object, &declaration, declare, || async { Ok(found) })
                .await
                .unwrap();
            assert_eq!(is_declared, is_due, "{declaration} {found:?}");
        }
    }

    #[tokio::test]
    async fn a_list_does_not_answer_for_a_table_that_was_declared_since() {
        let clusters = Clusters::default();
        let client = Client { nodes: Vec::new(), tls: None, connect_time: CONNECT_TIME };
        clusters.set("shop", Some(client));
        let (cluster, at) = (clusters.get("shop").unwrap(), Instant::now() + LIST_TIME * 3600);
        let (tables, declared) = Default::default();
        *cluster.tables.lock().await = Some(TableList { at, tables, declared });
        assert!(cluster.table("orders").await.is_ok());
        clusters.note_declared("shop", "orders").await;
        assert!(cluster.table("notes").await.is_ok());
        assert!(cluster.table("orders").await.is_err(), "it asks the nodes, and there are none");
    }
}
