//! Deleted tables that are kept for their streams, on the command line.

use stator_admin::api::DeletedTable;
use stator_model::UnixMillis;

use super::error::Error;
use super::{AdminCli, plain, show};
use crate::options::DeletedTableCommand;

impl AdminCli {
    pub(super) async fn deleted_table(&self, command: &DeletedTableCommand) -> Result<(), Error> {
        match command {
            DeletedTableCommand::List => {
                let all = self.client.deleted_tables().await?;
                let head = ["ID", "NAME", "DELETED", "EXPIRES", "STREAMS"].map(str::to_owned);
                let rows = [head.to_vec()].into_iter().chain(all.tables.iter().map(row));
                self.show(&all, || show::table(rows.collect()));
            }
            DeletedTableCommand::Purge { id } => {
                self.client.purge_table(plain(id)?).await?;
                self.done(|| format!("the streams of {id} have ended"));
            }
        }
        Ok(())
    }
}

fn row(table: &DeletedTable) -> Vec<String> {
    let [deleted, expires] = [table.deleted, table.expires].map(|it| UnixMillis(it).to_string());
    let streams = show::or_dash(&table.streams.join(","));
    vec![table.id.clone(), table.name.clone(), deleted, expires, streams]
}
