//! What operators are shown of deleted tables that are kept for their streams, and how they purge one.

use std::sync::Arc;
use std::time::Duration;

use stator_admin::api::{DeletedTable, DeletedTables, Failure, Reason};
use stator_catalog::{Catalog, Command};
use stator_model::TableDescription;

use super::{Answer, CATCH_UP_TIME, decide, not_leader};
use crate::base::catalog::{catch_up, leads_catalog};
use crate::{Environment, upkeep};

/// Tables in an answer, at most.
const PAGE: usize = 100;

/// Those whose ids follow this text.
pub async fn page(here: &impl Environment, after: &str) -> DeletedTables {
    catch_up(here, here.now() + CATCH_UP_TIME).await;
    let catalog = here.view(|picture| Arc::clone(&picture.catalog));
    let all = catalog.deleted_tables().filter_map(|table| described(here, table));
    let mut tables: Vec<_> = all.filter(|table| table.id.as_str() > after).collect();
    tables.sort_by(|one, other| one.id.cmp(&other.id));
    let more = tables.len() > PAGE;
    tables.truncate(PAGE);
    DeletedTables { tables, more }
}

fn described(here: &impl Environment, table: &TableDescription) -> Option<DeletedTable> {
    let streams = table.readable_streams(here.wall());
    Some(DeletedTable {
        id: table.id.to_string(),
        name: table.name.clone(),
        deleted: table.deleted()?.0,
        expires: upkeep::end_of_remains(here, table)?.0,
        streams: streams.map(|it| here.service().stream_arn(&table.name, it.enabled)).collect(),
    })
}

/// Ends the streams of the one with this id, if the catalog is led here.
pub(super) async fn purge(here: &impl Environment, id: &str, deadline: Duration) -> Answer {
    if !leads_catalog(here, deadline).await {
        return not_leader(here, None);
    }
    let find = |catalog: &Catalog| {
        catalog.deleted_tables().map(|table| table.id).find(|it| it.to_string() == id)
    };
    let Some(table) = here.view(|picture| find(&picture.catalog)) else {
        let message = format!(
            "no deleted table has the id {id:?}: `stator-node admin deleted-table list` shows them"
        );
        return Answer::Refused(Failure::new(Reason::NotFound, message));
    };
    decide(here, Command::PurgeTable(table), |catalog| find(catalog).is_none(), deadline).await
}
