//! How a table passes from a `ClusterRestore` to the `Table` object that declares it. Pure.

use std::sync::Arc;

use kube::ResourceExt;
use stator_admin::api::{self, Owner};

use super::mirrors::is_mirror;
use crate::kinds::{ClusterRestore, Reason, Table, Verdict};

/// What a restore means for a `Table` object.
#[derive(Debug, PartialEq)]
pub(crate) enum Handover {
    /// It must not create the table, or change it.
    Wait(Verdict),
    /// It takes the table over.
    Adopt,
}

/// `None` if no restore concerns the object. `there` is the table of this name, if the nodes have one.
pub(crate) fn handover(
    restores: &[Arc<ClusterRestore>],
    object: &Table,
    name: &str,
    there: Option<&api::Table>,
) -> Option<Handover> {
    if there.is_some_and(|it| it.owner != Owner::Api) || is_mirror(object) {
        return None;
    }
    let own = restores.iter().filter(|it| it.namespace() == object.namespace());
    let all = own.filter_map(|restore| by_one(restore, object, name, there));
    all.min_by_key(|it| *it == Handover::Adopt)
}

fn by_one(
    restore: &ClusterRestore,
    object: &Table,
    name: &str,
    there: Option<&api::Table>,
) -> Option<Handover> {
    let (spec, by) = (&restore.spec, restore.name_any());
    let waits = || {
        let text = format!("waits for the ClusterRestore {by}: see its conditions");
        Handover::Wait(Verdict::reconciling(Reason::WaitingForRestore, text))
    };
    let Some(status) = restore.status.as_ref().filter(|it| it.target_cluster.is_some()) else {
        let is_chosen = spec.tables.as_ref().is_none_or(|all| all.iter().any(|it| it == name));
        return (is_chosen && spec.dry_run != Some(true)).then(waits);
    };
    if !status.tables.iter().find(|it| it.table_name == name)?.phase.is_back() {
        return Some(waits());
    }
    there?.restored.as_ref().filter(|it| Some(&it.cluster) == spec.cluster.as_ref())?;
    let expires = object.spec.table.time_to_live.as_ref().is_some_and(|it| it.enabled);
    if expires && spec.release_expiry != Some(true) {
        let text = format!(
            "the table serves, and no item expires: check it, then set releaseExpiry of the ClusterRestore {by}"
        );
        return Some(Handover::Wait(Verdict::stalled(Reason::ExpiryPaused, text)));
    }
    Some(Handover::Adopt)
}
