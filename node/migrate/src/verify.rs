//! Compares two tables. Each is scanned, and its keys are looked up in the other: two databases do not scan in the same order.

use std::collections::{BTreeSet, HashMap, HashSet};
use std::fmt;
use std::ops::AddAssign;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use stator_commands::output::printable;
use stator_model::{AttributeValue, Item};
use stator_transfer::text::dynamodb_json;
use tokio::sync::watch;

use crate::error::{Error, Result};
use crate::scan::{self, Limits, Visitor};
use crate::side::Side;
use crate::state::{Names, Stage, State, remove_folder};
use crate::status::{Phase, Progress, Status, TableStatus};
use crate::table::{Pair, Table};
use crate::values::{SdkItem, from_table};
use crate::{now, prepare, stream};

/// Differences that are named, for each table. All are counted.
const NAMED: usize = 100;
/// How often an item that differs is looked at again.
const ROUNDS: u32 = 3;
/// DynamoDB does not expire an item whose time is more than five years ago.
const EXPIRY_SECONDS: f64 = 5.0 * 365.0 * 86_400.0;

/// An item that is not the same on both sides.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Difference {
    /// Its key, in DynamoDB JSON.
    pub key: String,
    /// `missing` or `extra` at the target, `changed` with the names of attributes, or `changing`.
    pub problem: String,
}

/// What the comparison of a table has found.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Findings {
    /// Items of the source.
    pub source_items: u64,
    /// Items of the target.
    pub target_items: u64,
    /// Items that differ.
    pub different: u64,
    /// Items that changed too often to be compared.
    pub changing: u64,
    /// The first of both.
    pub differences: Vec<Difference>,
}

impl AddAssign for Findings {
    fn add_assign(&mut self, other: Self) {
        self.source_items += other.source_items;
        self.target_items += other.target_items;
        self.different += other.different;
        self.changing += other.changing;
        self.differences.extend(other.differences);
        self.differences.sort_by_key(|it| it.problem == "changing");
        self.differences.truncate(NAMED);
    }
}

impl fmt::Display for Difference {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {}", printable(&self.key), printable(&self.problem))
    }
}

/// Compares tables, beside a migration or without one. It goes on where a comparison of the same tables was interrupted.
pub async fn verify(
    (from, to): (&Side, &Side),
    tables: &[Names],
    state: &State,
    limits: &Arc<Limits>,
    status: &watch::Sender<Status>,
) -> Result<Vec<Findings>> {
    let (_lock, folder) = (state.lock("verify").await?, state.0.join("verify"));
    let record = state.record()?;
    record.iter().try_for_each(|record| state.check_copied(record))?;
    let stage = record.as_ref().map(|it| it.stage);
    let mut pairs = Vec::new();
    for names in tables {
        let pair = prepare::open((from, to), names).await.map_err(Error::table(&names.source))?;
        pairs.push(if stage == Some(Stage::Reverse) { pair.reversed() } else { pair });
    }
    status.send_modify(|status| {
        status.cutover = Some(Phase::Verifying);
        status.tables = pairs.iter().map(|pair| TableStatus::of(&pair.source)).collect();
    });
    let mut findings = Vec::new();
    for (table, pair) in pairs.iter().enumerate() {
        let progress = Progress { status: status.clone(), table };
        let comparison = Comparison {
            pair: pair.clone(),
            state: state.clone(),
            limits: Arc::clone(limits),
            progress,
            repairs: false,
        };
        findings.push(comparison.run(&folder).await.map_err(Error::table(&pair.source.name))?);
    }
    remove_folder(&folder)?;
    Ok(findings)
}

#[derive(Clone)]
pub(crate) struct Comparison {
    pub(crate) pair: Pair,
    pub(crate) state: State,
    pub(crate) limits: Arc<Limits>,
    pub(crate) progress: Progress,
    /// Whether items that differ are written as the source has them.
    pub(crate) repairs: bool,
}

impl Comparison {
    pub(crate) async fn run(self, folder: &Path) -> Result<Findings> {
        let Pair { source, target } = &self.pair;
        let ttl_attribute = source.ttl_attribute().await?;
        let id = crc32fast::hash((source.identity() + &target.identity()).as_bytes());
        let mut findings = Findings::default();
        for scanned in [Scanned::Source, Scanned::Target] {
            let pass = Pass {
                comparison: self.clone(),
                scanned,
                ttl_attribute: ttl_attribute.clone(),
                items_before: findings.source_items,
            };
            findings +=
                scan::run(pass, &self.limits, folder.join(format!("{id:08x}-{scanned:?}.json")))
                    .await?;
        }
        Ok(findings)
    }

    /// Waits until the target has the changes up to now, if a migration runs.
    async fn catch_up(&self) {
        let time = now() + stream::DELAY;
        let lags = |it: &TableStatus| it.name == self.pair.source.name && it.applied.as_of < time;
        while self
            .state
            .status()
            .is_some_and(|status| status.tables.is_empty() || status.tables.iter().any(lags))
        {
            tokio::time::sleep(Duration::from_millis(100)).await;
        }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Scanned {
    Source,
    Target,
}

struct Pass {
    comparison: Comparison,
    scanned: Scanned,
    ttl_attribute: Option<String>,
    items_before: u64,
}

impl Visitor for Pass {
    type Sum = Findings;

    fn table(&self) -> &Table {
        match self.scanned {
            Scanned::Source => &self.comparison.pair.source,
            Scanned::Target => &self.comparison.pair.target,
        }
    }

    async fn visit(&self, items: Vec<SdkItem>, units: f64) -> Result<Findings> {
        let Comparison { pair: Pair { source, target }, limits, .. } = &self.comparison;
        let items = items.into_iter().map(from_table).collect::<Result<Vec<_>>>()?;
        let mut keys: Vec<_> = items.iter().map(|item| source.key_of(item)).collect();
        let count = items.len() as u64;
        match self.scanned {
            Scanned::Source => {
                limits.pace.spend(units).await;
                let (found, mut items) = (target.get(&keys, None).await?, items.iter());
                keys.retain(|key| found.get(key) != items.next());
                Ok(Findings { source_items: count, ..self.look_again(keys).await? })
            }
            // Items that both have were compared by the first pass.
            Scanned::Target => {
                let found = source.get(&keys, Some(&limits.pace)).await?;
                keys.retain(|key| !found.contains_key(key));
                Ok(Findings { target_items: count, ..self.look_again(keys).await? })
            }
        }
    }

    fn report(&self, findings: &Findings) {
        let items = self.items_before + findings.source_items + findings.target_items;
        self.comparison.progress.update(|table| table.verified_items = items);
        self.comparison.progress.status.send_modify(|status| status.summarize(now()));
    }
}

impl Pass {
    /// An item is equal if the target has what the source had just before or after. It differs only if the source stays the same.
    async fn look_again(&self, mut keys: Vec<Item>) -> Result<Findings> {
        let Comparison { pair: Pair { source, target }, limits, repairs, .. } = &self.comparison;
        let mut wanted = source.get(&keys, Some(&limits.pace)).await?;
        let (mut found, mut changing) = (HashMap::new(), HashSet::new());
        for round in 0..=ROUNDS {
            if round > 0 && !keys.is_empty() {
                self.comparison.catch_up().await;
            }
            found = target.get(&keys, None).await?;
            let before =
                std::mem::replace(&mut wanted, source.get(&keys, Some(&limits.pace)).await?);
            keys.retain(|key| {
                [&before, &wanted]
                    .iter()
                    .all(|it| self.live(it.get(key)) != self.live(found.get(key)))
            });
            changing.extend(keys.iter().filter(|key| before.get(key) != wanted.get(key)).cloned());
        }
        let (mut findings, mut repaired) = (Findings::default(), HashMap::new());
        for key in keys {
            let problem = if changing.contains(&key) {
                findings.changing += 1;
                "changing".to_owned()
            } else {
                findings.different += 1;
                repaired.extend(repairs.then(|| (key.clone(), wanted.get(&key).cloned())));
                problem(wanted.get(&key), found.get(&key))
            };
            findings.differences.push(Difference { key: dynamodb_json(&key), problem });
        }
        target.set(repaired).await?;
        Ok(findings)
    }

    /// An item that has expired may be deleted on either side at any time.
    fn live<'a>(&self, item: Option<&'a Item>) -> Option<&'a Item> {
        let Some(AttributeValue::N(time)) =
            self.ttl_attribute.as_ref().and_then(|name| item?.get(name))
        else {
            return item;
        };
        let age = now() as f64 / 1000.0 - time.to_string().parse().unwrap_or(f64::MAX);
        item.filter(|_| !(0.0..EXPIRY_SECONDS).contains(&age))
    }
}

fn problem(wanted: Option<&Item>, found: Option<&Item>) -> String {
    match (wanted, found) {
        (None, _) => "extra".to_owned(),
        (_, None) => "missing".to_owned(),
        (Some(wanted), Some(found)) => {
            let names: BTreeSet<_> =
                wanted.iter().chain(found.iter()).map(|(name, _)| name).collect();
            let changed: Vec<_> =
                names.into_iter().filter(|it| wanted.get(it) != found.get(it)).take(10).collect();
            format!("changed: {}", changed.join(", "))
        }
    }
}
