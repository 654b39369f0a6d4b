//! Brings a table of a lost cluster back with its settings, in steps that may be repeated.
//!
//! Nothing records that a step was taken. A restored table has the hash secret of its source, which is random in any other, and its
//! settings show the rest.

use std::sync::Arc;

use stator_admin::api::{
    ArchivedState, Failure, Reason, RestoreArchived, RestoreCheck, RestoreStep,
};
use stator_catalog::{Claim, Command, FeatureLevel};
use stator_model::{
    ArchivedTable, Attachment, DEFAULT_STORE, StreamUpdate, TableDefinition, TableDescription,
    TableOwner, TableUpdate, TimeToLiveUpdate, Timestamp, Until,
};
use stator_operation::{Operation, TableKeys};

use super::first_items::failure;
use super::stores::{cluster, failing, in_time, open};
use super::{CATCH_UP_TIME, backups, catalog, in_its_words};
use crate::Environment;
use crate::archive::{
    Source, Store, Unrestorable, Wanted, by_id, described, find, inventory, recorded,
};
use crate::base::catalog::catch_up;

/// Makes the checks of a step, and changes nothing. Any node answers.
///
/// # Errors
/// What the step would be refused with.
pub async fn check(
    here: &impl Environment,
    name: &str,
    order: &RestoreArchived,
) -> Result<RestoreCheck, Failure> {
    catch_up(here, here.now() + CATCH_UP_TIME).await;
    if let Some(command) = command(here, name, order).await? {
        let (current, now) = (here.view(|picture| Arc::clone(&picture.catalog)), here.wall());
        current.decide(&command, now).map_err(|refusal| catalog::refused(&refusal))?;
    }
    let (store, archived) = (open(here, &order.object_store)?, archived(name, order)?);
    let was = in_time(here, original(&store, &archived, &order.state)).await?;
    // The last step would fail.
    if was.settings.recovery.is_some() {
        open(here, DEFAULT_STORE)?;
    }
    let service = here.service();
    let mut policies = was.settings.policies.clone();
    policies.0.retain(|attachment, _| *attachment == Attachment::Table);
    let mut warnings = policies.warnings(name, &service.region, &service.account);
    if !matches!(service.keys, TableKeys::Named(_)) {
        let listed = async { inventory(&store, archived.cluster).await.map_err(failing) };
        if in_time(here, listed).await?.is_some_and(|it| it.is_encrypted) {
            warnings.push("it was encrypted on disk, and these nodes do not encrypt".to_owned());
        }
    }
    Ok(RestoreCheck { warnings })
}

fn archived(name: &str, order: &RestoreArchived) -> Result<ArchivedTable, Failure> {
    let id = order.table_id.parse();
    let id = id.map_err(|_| Failure::new(Reason::BadRequest, "tableId: is a UUID"))?;
    Ok(ArchivedTable { cluster: cluster(&order.cluster)?, name: name.to_owned(), id })
}

/// What is to be decided for a step; `None` if it was taken.
pub(super) async fn command(
    here: &impl Environment,
    name: &str,
    order: &RestoreArchived,
) -> Result<Option<Command>, Failure> {
    let (store, archived) = (open(here, &order.object_store)?, archived(name, order)?);
    let was = in_time(here, original(&store, &archived, &order.state)).await?;
    let table = here.view(|picture| picture.catalog.table_by_name(name).cloned());
    match (order.step, table) {
        (_, Some(table)) if table.hash_secret != was.hash_secret || table.id == was.id => {
            let message = format!(
                "there is a table {name:?} that was not restored from there: delete it (its Table object needs deletionPolicy: Delete), and keep \
                 applications from creating it again"
            );
            Err(Failure::new(Reason::Conflict, message))
        }
        (RestoreStep::Begin, Some(table)) if has_other_state(&table, &order.state) => {
            let message = format!(
                "the table {name:?} was restored to another instant: delete it, or leave it out"
            );
            Err(Failure::new(Reason::Conflict, message))
        }
        (RestoreStep::Begin, Some(_)) => Ok(None),
        (RestoreStep::Begin, None) => {
            let source = in_time(here, source(here, &store, &archived, &order.state)).await?;
            create(here, source).map(Some)
        }
        (RestoreStep::Finish, Some(table)) => {
            let mut update = TableUpdate::default();
            let stream = was.stream().filter(|_| table.stream().is_none());
            update.stream = stream.map(|it| StreamUpdate::Declared(Some(it.view)));
            if was.settings.recovery.is_some() && table.settings.recovery.is_none() {
                open(here, DEFAULT_STORE)?;
                update.settings.recovery = Some(was.settings.recovery);
            }
            Ok(updating(name, update))
        }
        (RestoreStep::ReleaseExpiry, Some(table)) => {
            let attribute = table.paused_expiry().or_else(|| was.expiry_attribute());
            let attribute = attribute.filter(|_| table.expiry_attribute().is_none());
            let time_to_live = attribute.map(|it| TimeToLiveUpdate::Declared(Some(it.to_owned())));
            Ok(updating(name, TableUpdate { time_to_live, ..TableUpdate::default() }))
        }
        (RestoreStep::Finish | RestoreStep::ReleaseExpiry, None) => {
            Err(Failure::new(Reason::NotFound, format!("there is no table {name:?}")))
        }
    }
}

/// Whether a table is known to be restored to another state. Its transactions would not fit those of the other tables.
fn has_other_state(table: &TableDescription, state: &ArchivedState) -> bool {
    table.restore().or(table.restored.as_deref()).is_some_and(|restore| match state {
        ArchivedState::Instant(at) => restore.until != Until::At(Timestamp::from_bits(*at)),
        ArchivedState::Latest => restore.until != Until::End,
        ArchivedState::Backup(id) => backups::id(id).is_ok_and(|id| id.created != restore.moment),
    })
}

/// The table in the lost cluster.
async fn original(
    store: &Store,
    table: &ArchivedTable,
    state: &ArchivedState,
) -> Result<Arc<TableDescription>, Failure> {
    let found = match state {
        ArchivedState::Backup(id) => {
            recorded(store, table.cluster, backups::id(id)?).await.map(|backup| backup.table)
        }
        ArchivedState::Instant(_) | ArchivedState::Latest => {
            described(store, table).await.map(|(table, _)| Arc::new(table))
        }
    };
    let found = found.map_err(|error| failure(Unrestorable::Archive(error)))?;
    let other = || Failure::new(Reason::Unrestorable, "the backup is of another table");
    Some(found).filter(|it| it.id == table.id && it.name == table.name).ok_or_else(other)
}

async fn source(
    here: &impl Environment,
    store: &Store,
    table: &ArchivedTable,
    state: &ArchivedState,
) -> Result<Source, Failure> {
    let found = match state {
        ArchivedState::Instant(at) => {
            by_id(here, store, table, Until::At(Timestamp::from_bits(*at))).await
        }
        ArchivedState::Latest => by_id(here, store, table, Until::End).await,
        ArchivedState::Backup(id) => {
            let (store, id) = (store.declared.name.clone(), backups::id(id)?);
            find(here, Wanted::ArchivedBackup { store, cluster: table.cluster, id }).await
        }
    };
    found.map_err(failure)
}

fn create(here: &impl Environment, mut source: Source) -> Result<Command, Failure> {
    let (name, mut definition) = (source.table.name.clone(), TableDefinition::of(&source.table));
    here.may_change(Operation::CreateTable, &name)
        .map_err(|it| in_its_words(Reason::Conflict, &it))?;
    here.has_room().map_err(|error| in_its_words(Reason::Unavailable, &error))?;
    let lacks_key =
        |why| Failure::new(Reason::Unrestorable, format!("the table was encrypted: {why}"));
    here.service().keys.check(&definition.settings.encryption).map_err(lacks_key)?;
    // The new table has other streams.
    definition.settings.policies.0.retain(|attachment, _| *attachment == Attachment::Table);
    if here.view(|picture| picture.catalog.has_level(FeatureLevel::PAUSED_EXPIRY)) {
        let attribute = source.table.expiry_attribute().or_else(|| source.table.paused_expiry());
        source.restore.paused_expiry = attribute.map(str::to_owned);
    }
    let new = source.new_table(name, definition, TableOwner::Api, here.secret());
    Ok(Command::CreateTable(Box::new(new)))
}

fn updating(name: &str, update: TableUpdate) -> Option<Command> {
    let (name, claim) = (name.to_owned(), Claim::Client);
    (!update.is_empty()).then(|| Command::UpdateTable { name, claim, update: Box::new(update) })
}
