//! Mirrors: objects for the tables that clients created, so that `kubectl get tables` lists all tables.
//!
//! A mirror only shows its table. Its label holds a hash of the `spec` that the operator wrote. Once a user changes the `spec`, or sets the
//! annotation to adopt the table, the object belongs to the user, and the operator never changes or deletes it. A mirror that is deleted is
//! created again, and its table stays as it is.

use std::sync::Arc;
use std::time::Duration;

use futures_util::StreamExt;
use kube::api::{DeleteParams, PostParams, Preconditions};
use kube::runtime::events::EventType;
use kube::{Api, Resource, ResourceExt};
use stator_admin::TableSpec;
use stator_admin::api::Owner;
use xxhash_rust::xxh3::xxh3_64;

use super::owner;
use crate::annotations::ADOPT;
use crate::clusters::Cluster;
use crate::context::{Context, MANAGER};
use crate::driver::{Object, Scope, every};
use crate::error::{Chain, Error, is_silence};
use crate::kinds::{NodePool, Table, TableObjectSpec};

/// The label of mirrors.
const LABEL: &str = "stator.dev/mirror";
/// How often tables and mirrors are compared. That sends requests to nodes, but not to the API server.
const INTERVAL: Duration = Duration::from_secs(10);
/// The longest name of an object: names of other objects may be longer by a suffix.
const NAME_CHARS: usize = 200;

/// A mirror that is to be written or deleted.
#[derive(Debug, PartialEq)]
enum MirrorChange {
    Create(Box<Table>),
    /// The table has changed.
    Replace(Box<Table>),
    /// The table is gone, or has another owner.
    Delete(Arc<Table>),
}

/// Whether an object only shows its table.
pub(crate) fn is_mirror(object: &Table) -> bool {
    let is_adopted = object.annotations().get(ADOPT).is_some_and(|value| value == "true");
    !is_adopted && object.labels().get(LABEL).is_some_and(|hash| *hash == hash_of(&object.spec))
}

/// Whether the operator created an object as a mirror, even if a user has changed it since.
pub(crate) fn was_mirror(object: &Table) -> bool {
    object.labels().contains_key(LABEL)
}

/// Keeps mirrors of all tables that clients create, for ever.
pub(super) async fn keep(scope: &Scope) {
    scope.until_listed().await;
    let mut ticks = every(INTERVAL);
    while scope.context.mirrors_tables && ticks.next().await.is_some() {
        for namespace in scope.store::<NodePool>().state().iter().map(|pool| pool.home()) {
            let Some(cluster) = scope.context.clusters.get(&namespace) else { continue };
            match compare(scope, &namespace, &cluster).await {
                Ok(()) => {}
                // The conditions of the pool report that already.
                Err(Error::Cluster(error)) if is_silence(&error) => {}
                Err(error) => {
                    let error = Chain(&error);
                    tracing::warn!(namespace, %error, "tables of clients may not be shown");
                }
            }
        }
    }
}

async fn compare(scope: &Scope, namespace: &str, cluster: &Cluster) -> Result<(), Error> {
    let (context, mut there) = (&scope.context, cluster.tables().await?);
    if !scope.has_backup_kinds() {
        // The API server would drop the field, and the mirror would look as if a user had changed it.
        let specs = Arc::make_mut(&mut there).iter_mut().filter_map(|table| table.spec.as_mut());
        specs.for_each(|spec| spec.continuous_backups = None);
    }
    let api = context.api::<Table>(Some(namespace));
    for change in plan(&there, &scope.all(namespace)) {
        match write(change, &api, context).await {
            Ok(()) => context.metrics.wrote(&Table::kind(&())),
            // Another write was faster, and wins: the object was changed, or there is another one of its name.
            Err(kube::Error::Api(status)) if matches!(status.code, 404 | 409) => {}
            Err(error) => tracing::warn!(namespace, %error, "a table of clients may not be shown"),
        }
    }
    Ok(())
}

async fn write(change: MirrorChange, api: &Api<Table>, context: &Context) -> kube::Result<()> {
    let how = PostParams { field_manager: Some(MANAGER.to_owned()), ..PostParams::default() };
    match change {
        MirrorChange::Create(mirror) => {
            let made = api.create(&how, &mirror).await?;
            let note = format!(
                "clients created this table and control it: to control it by this object, set the annotation {ADOPT} to \"true\""
            );
            context.record_event(&made, EventType::Normal, "TableShown", &note).await;
        }
        MirrorChange::Replace(mirror) => _ = api.replace(&mirror.name_any(), &how, &mirror).await?,
        MirrorChange::Delete(mirror) => {
            let (uid, resource_version) = (mirror.uid(), mirror.resource_version());
            let as_seen = Preconditions { uid, resource_version };
            let how = DeleteParams::default().preconditions(as_seen);
            api.delete(&mirror.name_any(), &how).await?;
        }
    }
    Ok(())
}

/// Compares tables and objects, so that each table of clients gets a mirror. Objects of users stay as they are.
fn plan(tables: &[stator_admin::api::Table], objects: &[Arc<Table>]) -> Vec<MirrorChange> {
    let of_clients = tables.iter().filter(|table| table.owner == Owner::Api);
    let wanted: Vec<(&str, &TableSpec)> =
        of_clients.filter_map(|table| Some((&*table.name, table.spec.as_ref()?))).collect();
    // A user may have removed the annotation from an object that has adopted its table.
    let owns = |object: &Table| {
        let owner = Owner::Object(owner(object));
        tables.iter().any(|table| table.owner == owner)
    };
    let old = objects.iter().filter(|object| {
        let name = object.spec.table.table_name.as_deref();
        is_mirror(object)
            && object.metadata.deletion_timestamp.is_none()
            && !wanted.iter().any(|it| Some(it.0) == name)
            && !owns(object)
    });
    let old = old.map(|object| {
        if object.spec.table.deletion_protection_enabled != Some(true) {
            return MirrorChange::Delete(Arc::clone(object));
        }
        // The table was protected before, and the API server does not delete an object with that field.
        let mut unprotected = Table::clone(object);
        unprotected.spec.table.deletion_protection_enabled = None;
        MirrorChange::Replace(Box::new(mirror(unprotected)))
    });
    let change = |(name, spec): &(&str, &TableSpec)| {
        let spec = TableObjectSpec {
            table: TableSpec::clone(spec),
            restore_from: None,
            deletion_policy: None,
        };
        let object_name = object_name(name);
        let there = objects.iter().find(|object| object.name_any() == object_name);
        match there {
            None => Some(MirrorChange::Create(Box::new(mirror(Table::new(&object_name, spec))))),
            Some(there) if is_mirror(there) && there.spec != spec => {
                Some(MirrorChange::Replace(Box::new(mirror(Table { spec, ..Table::clone(there) }))))
            }
            Some(_) => None,
        }
    };
    old.chain(wanted.iter().filter_map(change)).collect()
}

/// Marks an object as a mirror.
fn mirror(mut object: Table) -> Table {
    let hash = hash_of(&object.spec);
    object.labels_mut().insert(LABEL.to_owned(), hash);
    object
}

fn hash_of(spec: &TableObjectSpec) -> String {
    // It was read from JSON, so it can be written as JSON.
    let text = serde_json::to_vec(spec).unwrap_or_default();
    format!("{:016x}", xxh3_64(&text))
}

/// The name of a table's mirror: that of the table, or a similar one if Kubernetes does not allow it.
pub fn object_name(table: &str) -> String {
    let is_plain = |it: char| it.is_ascii_lowercase() || it.is_ascii_digit() || it == '-';
    if table.len() <= NAME_CHARS
        && table.chars().all(is_plain)
        && !table.starts_with('-')
        && !table.ends_with('-')
    {
        return table.to_owned();
    }
    let plain = |it: char| if is_plain(it) { it } else { '-' };
    let like: String = table
        .to_ascii_lowercase()
        .chars()
        .map(plain)
        .take(NAME_CHARS - "-01234567".len())
        .collect();
    let hash = xxh3_64(table.as_bytes()) & 0xffff_ffff;
    format!("{like}-{hash:08x}").trim_start_matches('-').to_owned()
}

#[cfg(test)]
mod tests;
