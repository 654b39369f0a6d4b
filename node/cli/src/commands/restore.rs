//! `stator restore`: creates a Table object with `restoreFrom`.

use clap::Args;
use k8s_openapi::jiff::Timestamp;
use kube::api::{DeleteParams, PostParams, Preconditions};
use kube::{Api, ResourceExt};
use stator_admin::TableSpec;
use stator_operator::kinds::{
    Backup, PointInTime, Reason, Reference, RestoreFrom, Table, TableObjectSpec,
};
use stator_operator::names::object_name;

use crate::error::{Error, Result};
use crate::kubernetes::{Namespace, State, Wait, not_found, table_name};
use crate::options::Global;
use crate::output::yaml;

#[derive(Args)]
pub(crate) struct Options {
    /// The name of the new table
    table: String,
    /// The Backup to restore
    #[arg(long, value_name = "NAME", required_unless_present = "from", conflicts_with_all = ["from", "at"])]
    backup: Option<String>,
    /// Or a table with point-in-time recovery
    #[arg(long, value_name = "TABLE")]
    from: Option<String>,
    /// Its second, such as 2026-11-20T10:00:00Z [default: the latest]
    #[arg(long, value_name = "TIME")]
    at: Option<Timestamp>,
    /// Only print the object
    #[arg(long)]
    dry_run: bool,
    #[command(flatten)]
    wait: Wait,
}

pub(crate) async fn run(global: &Global, options: Options) -> Result {
    let namespace = global.namespace().await?;
    let mut from = RestoreFrom { backup_ref: None, point_in_time: None, object_store: None };
    let source = if let Some(name) = options.backup {
        let spec = spec_in_backup(namespace, &name).await?;
        from.backup_ref = Some(Reference { name });
        spec
    } else {
        let source = namespace.table(&options.from.unwrap_or_default()).await?;
        let restore_date_time = options.at.map(|at| at.to_string());
        from.point_in_time =
            Some(PointInTime { table_name: table_name(&source), restore_date_time });
        source.spec.table
    };
    let name = object_name(&options.table);
    let spec = TableObjectSpec {
        table: restored(source, options.table),
        restore_from: Some(from),
        deletion_policy: None,
    };
    let (table, api) = (Table::new(&name, spec), namespace.api::<Table>());
    if options.dry_run {
        global.output.show(&table, || yaml(&table));
        return Ok(());
    }
    match api.get_opt(&name).await? {
        None => drop(api.create(&PostParams::default(), &table).await?),
        Some(there) if there.spec == table.spec && State::of(&there) != State::Ready => {}
        Some(there) if is_refused(&there) => {
            replace(&api, &there, &table, options.wait).await?;
        }
        Some(_) => return Err(Error::NameTaken { kind: "Table", name }),
    }
    let outcome =
        options.wait.follow("is restored", async || Ok(State::of(&api.get(&name).await?))).await?;
    global.output.show(&api.get(&name).await?, || format!("Table {name} {outcome}"));
    Ok(())
}

/// Whether an object is of an earlier restore that had no source, and so has no table.
fn is_refused(object: &Table) -> bool {
    let reason = format!("{}: ", Reason::Unrestorable.name());
    object.spec.deletion_policy.is_none()
        && matches!(State::of(object), State::Stalled(why) if why.starts_with(&reason))
}

/// `restoreFrom` cannot be changed.
async fn replace(api: &Api<Table>, old: &Table, new: &Table, wait: Wait) -> Result {
    let (name, same) = (old.name_any(), Preconditions { uid: old.uid(), resource_version: None });
    api.delete(&name, &DeleteParams::default().preconditions(same)).await?;
    let is_gone = async || {
        let going = State::Working(format!("the Table {name} of the failed restore is deleted"));
        Ok(api.get_opt(&name).await?.map_or(State::Ready, |_| going))
    };
    wait.until_ready(is_gone).await?;
    Ok(api.create(&PostParams::default(), new).await.map(drop)?)
}

/// The Table that was backed up may be gone. The nodes then know how it was.
async fn spec_in_backup(namespace: &Namespace, name: &str) -> Result<TableSpec> {
    let all = namespace.all::<Backup>().await?;
    let backup = all
        .iter()
        .find(|it| it.name_any() == name)
        .ok_or_else(|| not_found("Backup", name, &all))?;
    let id = backup.status.as_ref().and_then(|it| it.backup_id.as_ref());
    match (namespace.table(&backup.spec.table_ref.name).await, id) {
        (Err(gone @ Error::NotFound { .. }), Some(id)) => {
            namespace.admin_ports().await?.any().backup(id).await?.spec.ok_or(gone)
        }
        (table, _) => Ok(table?.spec.table),
    }
}

/// Without what a restore leaves out in DynamoDB. With a TTL, the restored items could expire before a user has seen them.
fn restored(source: TableSpec, name: String) -> TableSpec {
    TableSpec {
        table_name: Some(name),
        time_to_live: None,
        stream_specification: None,
        continuous_backups: None,
        deletion_protection_enabled: None,
        resource_policy: None,
        tags: None,
        ..source
    }
}
