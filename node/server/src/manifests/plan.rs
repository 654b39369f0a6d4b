//! What is to be done so that the tables are as their manifests say. Pure: data in, data out.

use std::collections::{HashMap, HashSet};

use stator_admin::Manifest;
use stator_catalog::Catalog;
use stator_coordinator::declared::compare;
use stator_model::{Mismatch, TableDescription, TableOwner, TableStatus, TableUpdate};
use stator_policy::Inadmissible;

#[cfg(test)]
mod tests;

/// What manifests are for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Mode {
    /// They say how their tables are, always.
    Own,
    /// They say how their tables begin, where there are none.
    Seed,
}

/// What is to be done about one manifest.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Action<'a> {
    /// The table is as it should be.
    Keep,
    /// Its table is to be made.
    Create(&'a Manifest),
    /// Its table is to be changed.
    Update(&'a Manifest, Box<TableUpdate>),
    /// Its table cannot be what it says; it stays as it is.
    Refuse(&'a Manifest, Reason),
    /// Nothing can be done before something else has happened.
    Wait(&'static str),
}

/// Why a table cannot be as its manifest says, and what to do.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub(super) enum Reason {
    /// The table that there is has what cannot be changed.
    #[error(
        "{0}, or, to replace the table, take the document out, delete the table and put the document back"
    )]
    Mismatch(#[from] Mismatch),
    /// AWS would refuse its resource policy.
    #[error("spec.resourcePolicy: {0}")]
    Policy(Inadmissible),
    /// The table has another owner.
    #[error("it belongs to {0}: take this document out, or delete that object")]
    Owned(TableOwner),
    /// The object described another table before.
    #[error(
        "spec.tableName was {was:?} before and cannot be changed: put it back, or describe the new \
         table in an object with another metadata.name"
    )]
    Renamed {
        /// The table that it described.
        was: String,
    },
}

/// What is to be done, in the order of the manifests, so that each table is as its manifest says.
pub(super) fn plan<'a>(
    catalog: &Catalog,
    mode: Mode,
    manifests: &'a [Manifest],
) -> Vec<Action<'a>> {
    let decide = |manifest: &'a Manifest| match catalog.table_by_name(&manifest.table.name) {
        None => refused_policy(manifest, None).unwrap_or(Action::Create(manifest)),
        Some(table) => match (table.status, mode) {
            (TableStatus::Creating, _) => Action::Wait("tables are being created"),
            (TableStatus::Updating, Mode::Own) => Action::Wait("tables are being changed"),
            (TableStatus::Deleting, _) => {
                Action::Wait("tables of the same names are being deleted")
            }
            (TableStatus::Active | TableStatus::Updating, Mode::Seed) => Action::Keep,
            (TableStatus::Active, Mode::Own) => {
                keep(manifest, table, catalog.partitions_of(table.id).len())
            }
        },
    };
    manifests.iter().map(decide).collect()
}

/// What keeps a table as its manifest says.
fn keep<'a>(manifest: &'a Manifest, table: &TableDescription, partitions: usize) -> Action<'a> {
    if let owner @ TableOwner::Object(_) = &table.owner {
        return Action::Refuse(manifest, Reason::Owned(owner.clone()));
    }
    if let Some(refusal) = refused_policy(manifest, Some(table)) {
        return refusal;
    }
    match compare(&manifest.table, table, partitions) {
        Ok(update) if update.is_empty() => Action::Keep,
        Ok(update) if update.has_to_wait(table) => Action::Wait("an index is being filled"),
        Ok(update) => Action::Update(manifest, update.into()),
        Err(mismatch) => Action::Refuse(manifest, mismatch.into()),
    }
}

fn refused_policy<'a>(
    manifest: &'a Manifest,
    table: Option<&TableDescription>,
) -> Option<Action<'a>> {
    let (wanted, stored) = (&manifest.table, table.map(|it| &it.settings.policies));
    let why = wanted.definition.settings.policies.admit(&wanted.name, stored).err()?;
    Some(Action::Refuse(manifest, Reason::Policy(why)))
}

/// What becomes of the manifests that were in force when others are read.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Succession {
    /// The manifests that are in force from now on.
    pub(super) accepted: Vec<Manifest>,
    /// Those of them that describe a table that none described before.
    pub(super) new: Vec<Manifest>,
    /// Manifests that want another table to be theirs. Their earlier selves stay in force.
    pub(super) renamed: Vec<(Manifest, Reason)>,
    /// Manifests that are gone.
    pub(super) released: Vec<Manifest>,
}

/// Replaces the manifests `before` by `now`.
pub(super) fn succeed(before: &[Manifest], now: Vec<Manifest>) -> Succession {
    let earlier: HashMap<_, _> =
        before.iter().map(|manifest| (object(manifest), manifest)).collect();
    let (before_names, now_names) = (names(before), names(&now));
    let (mut accepted, mut new, mut renamed) = (Vec::new(), Vec::new(), Vec::new());
    for manifest in &now {
        // A table that another object describes now has changed hands; it is not lost.
        let lost = |earlier: &&&Manifest| !now_names.contains(earlier.table.name.as_str());
        if let Some(earlier) = earlier.get(&object(manifest)).filter(lost) {
            let was = earlier.table.name.clone();
            accepted.push(Manifest { table: earlier.table.clone(), ..manifest.clone() });
            renamed.push((manifest.clone(), Reason::Renamed { was }));
            continue;
        }
        if !before_names.contains(manifest.table.name.as_str()) {
            new.push(manifest.clone());
        }
        accepted.push(manifest.clone());
    }
    let kept = names(&accepted);
    let is_gone = |manifest: &&Manifest| !kept.contains(manifest.table.name.as_str());
    let released = before.iter().filter(is_gone).cloned().collect();
    Succession { accepted, new, renamed, released }
}

/// Which object of Kubernetes a manifest is.
fn object(manifest: &Manifest) -> (Option<&str>, &str) {
    (manifest.metadata.namespace.as_deref(), &manifest.metadata.name)
}

fn names(manifests: &[Manifest]) -> HashSet<&str> {
    manifests.iter().map(|manifest| manifest.table.name.as_str()).collect()
}
