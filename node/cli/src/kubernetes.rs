//! A namespace, and the objects of its database.

mod access;
mod flags;
mod tunnel;
mod wait;

use k8s_openapi::NamespaceResourceScope;
use k8s_openapi::api::core::v1::Pod;
use kube::api::{ApiResource, DynamicObject, GroupVersionKind, ListParams};
use kube::{Api, Resource, ResourceExt};
use serde::de::DeserializeOwned;
use stator_operator::kinds::{self, NodePool, Table, read_object};
use stator_operator::names;

pub(crate) use self::flags::Flags;
pub(crate) use self::wait::{State, Wait};
use crate::error::{Error, Result};

#[derive(Clone)]
pub(crate) struct Namespace {
    pub(crate) client: kube::Client,
    pub(crate) name: String,
}

impl Namespace {
    pub(crate) fn api<K: Resource<Scope = NamespaceResourceScope, DynamicType = ()>>(
        &self,
    ) -> Api<K> {
        Api::namespaced(self.client.clone(), &self.name)
    }

    /// The objects of a kind of stator.dev. One that its type cannot hold does not fail the others.
    pub(crate) async fn all<K: Resource<DynamicType = ()> + DeserializeOwned>(
        &self,
    ) -> Result<Vec<K>> {
        let found = self.list(&ApiResource::erase::<K>(&()), "").await?.into_iter();
        Ok(found
            .map(read_object)
            .collect::<serde_json::Result<_>>()
            .map_err(kube::Error::SerdeError)?)
    }

    /// The pool of the database. Any other in the namespace has no cluster.
    pub(crate) async fn pool(&self) -> Result<NodePool> {
        let pools = self.all::<NodePool>().await?;
        let has_cluster =
            |pool: &NodePool| pool.status.as_ref().is_some_and(|it| it.cluster.is_some());
        pools
            .into_iter()
            .max_by_key(has_cluster)
            .ok_or_else(|| Error::NoDatabase(self.name.clone()))
    }

    /// The pods of the nodes.
    pub(crate) async fn nodes(&self) -> Result<Vec<Pod>> {
        Ok(self
            .api::<Pod>()
            .list(&ListParams::default().labels(&names::selector_text()))
            .await?
            .items)
    }

    /// The Table with this name, or else that of the table with this name.
    pub(crate) async fn table(&self, name: &str) -> Result<Table> {
        let all = self.all::<Table>().await?;
        let found = all
            .iter()
            .find(|it| it.name_any() == name)
            .or_else(|| all.iter().find(|it| table_name(it) == name));
        found.cloned().ok_or_else(|| not_found("Table", name, &all))
    }

    pub(crate) async fn list(
        &self,
        kind: &ApiResource,
        selector: &str,
    ) -> Result<Vec<DynamicObject>> {
        let api: Api<DynamicObject> = Api::namespaced_with(self.client.clone(), &self.name, kind);
        match api.list(&ListParams::default().labels(selector)).await {
            // An earlier release lacks the kind.
            Err(kube::Error::Api(status)) if status.code == 404 => Ok(Vec::new()),
            listed => Ok(listed?.items),
        }
    }
}

/// All kinds of Stator.
pub(crate) fn own_kinds() -> impl Iterator<Item = ApiResource> {
    kinds::definitions().into_iter().map(|it| it.spec.names).map(|names| {
        let kind = GroupVersionKind::gvk(kinds::GROUP, &Table::version(&()), &names.kind);
        ApiResource::from_gvk_with_plural(&kind, &names.plural)
    })
}

pub(crate) fn not_found(kind: &'static str, name: &str, known: &[impl Resource]) -> Error {
    Error::NotFound {
        kind,
        name: name.to_owned(),
        known: known.iter().map(ResourceExt::name_any).collect(),
    }
}

pub(crate) fn table_name(object: &Table) -> String {
    object.spec.table.table_name.clone().unwrap_or_else(|| object.name_any())
}

pub(crate) fn is_ready(pod: &Pod) -> bool {
    let mut conditions = pod.status.iter().flat_map(|status| status.conditions.iter().flatten());
    pod.metadata.deletion_timestamp.is_none()
        && conditions.any(|it| it.type_ == "Ready" && it.status == "True")
}
