//! `admin hot-keys`.

use stator_admin::api::{HotKey, HotKeys, KeyRankings};

use crate::error::Error;
use crate::output::printable;
use crate::{AdminCli, plain, show};

/// Keys of a ranking that people see. JSON has all.
const SHOWN: usize = 10;
const NOT_COUNTED: &str = "No keys are counted. Set `contributorInsights: ENABLED` in the spec of a Table, or run:\n  \
    aws dynamodb update-contributor-insights --contributor-insights-action ENABLE --table-name";

impl AdminCli {
    pub(crate) async fn hot_keys(&self, table: Option<&str>) -> Result<(), Error> {
        let names = match table {
            Some(table) => vec![plain(table)?.to_owned()],
            None => self.client.tables_by_name().await?.into_keys().collect(),
        };
        let mut all = Vec::new();
        for name in names {
            all.push(self.client.hot_keys(&name).await?);
        }
        all.retain(|keys| !keys.counted.is_empty());
        self.show(&all, || match all.is_empty() {
            true => format!("{NOT_COUNTED} {}", table.unwrap_or("TABLE")),
            false => all.iter().flat_map(paragraphs).collect::<Vec<_>>().join("\n\n"),
        });
        Ok(())
    }
}

fn paragraphs(keys: &HotKeys) -> Vec<String> {
    let HotKeys { table, counted, missing_nodes } = keys;
    let mut all: Vec<_> = counted.iter().flat_map(|it| rankings(table, it)).collect();
    if all.is_empty() {
        all.push(format!("{table}: no key was counted in the last minute"));
    }
    if !missing_nodes.is_empty() {
        all.push(format!("{table}: the counts of {} are missing", missing_nodes.join(", ")));
    }
    all
}

fn rankings(table: &str, all: &KeyRankings) -> Vec<String> {
    let name =
        all.index.as_ref().map_or_else(|| table.to_owned(), |index| format!("{table}/{index}"));
    let lists = [
        (["READ UNITS", "WRITE UNITS", "PARTITION KEY"], &all.accessed_partition_keys),
        (["READ UNITS", "WRITE UNITS", "KEY"], &all.accessed_keys),
        (["THROTTLED READS", "THROTTLED WRITES", "PARTITION KEY"], &all.throttled_partition_keys),
        (["THROTTLED READS", "THROTTLED WRITES", "KEY"], &all.throttled_keys),
    ];
    let list = |(head, keys): ([&str; 3], &Vec<HotKey>)| {
        let rows = std::iter::once(head.map(str::to_owned).to_vec())
            .chain(keys.iter().take(SHOWN).map(row));
        format!("{name}, in the last minute:\n{}", show::table(rows.collect()))
    };
    lists.into_iter().filter(|(_, keys)| !keys.is_empty()).map(list).collect()
}

fn row(key: &HotKey) -> Vec<String> {
    let text = printable(&key.values.join(" | ")) + if key.is_truncated { "…" } else { "" };
    vec![key.reads.to_string(), key.writes.to_string(), text]
}
