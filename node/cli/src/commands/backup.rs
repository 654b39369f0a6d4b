//! `stator backup`: creates a Backup object.

use clap::Args;
use k8s_openapi::jiff::Timestamp;
use kube::ResourceExt;
use kube::api::PostParams;
use stator_operator::kinds::{Backup, BackupSettings, BackupSpec, ObjectStore, Reference};

use crate::error::{Error, Result};
use crate::kubernetes::{State, Wait, not_found};
use crate::options::Global;
use crate::output::yaml;

#[derive(Args)]
pub(crate) struct Options {
    /// The table
    table: String,
    /// The name of the Backup [default: that of the Table, and the time]
    #[arg(long)]
    name: Option<String>,
    /// The ObjectStore that holds it [default: default]
    #[arg(long, value_name = "NAME")]
    object_store: Option<String>,
    /// How long it is kept, such as 30d [default: until it is deleted]
    #[arg(long, value_name = "TIME")]
    retention: Option<String>,
    /// Only print the object
    #[arg(long)]
    dry_run: bool,
    #[command(flatten)]
    wait: Wait,
}

pub(crate) async fn run(global: &Global, options: Options) -> Result {
    let namespace = global.namespace().await?;
    let table = namespace.table(&options.table).await?.name_any();
    let name = options
        .name
        .unwrap_or_else(|| format!("{table}-{}", Timestamp::now().strftime("%Y%m%d-%H%M%S")));
    let object_store_ref = options.object_store.map(|name| Reference { name });
    let settings =
        BackupSettings { object_store_ref, retention: options.retention, deadline_seconds: None };
    let backup = Backup::new(
        &name,
        BackupSpec { table_ref: Reference { name: table }, settings, deletion_policy: None },
    );
    if options.dry_run {
        global.output.show(&backup, || yaml(&backup));
        return Ok(());
    }
    // The operator would wait for it.
    let (store, stores) = (backup.spec.settings.store(), namespace.all::<ObjectStore>().await?);
    if stores.iter().all(|it| it.name_any() != store) {
        return Err(not_found("ObjectStore", store, &stores));
    }
    let api = namespace.api::<Backup>();
    // An old backup of this name must not pass for a new one.
    if api.get_opt(&name).await?.is_some() {
        return Err(Error::NameTaken { kind: "Backup", name });
    }
    api.create(&PostParams::default(), &backup).await?;
    let outcome = options
        .wait
        .follow("can be restored", async || Ok(State::of(&api.get(&name).await?)))
        .await?;
    global.output.show(&api.get(&name).await?, || format!("Backup {name} {outcome}"));
    Ok(())
}
