//! The partitions of the tables in use, and the nodes that have them.
//!
//! An old map costs a hop, never an answer: a node that does not lead forwards the request, and names the leader. No request waits for
//! a map. One is fetched when an answer names a partition that it lacks, and every five minutes of use.
//!
//! Maps go by the names of tables. One that is made again has other partitions, so its first answer has the map fetched.

use std::collections::BTreeMap;
use std::time::Duration;

use serde_json::value::RawValue;
use stator_model::key::encode_partition;
use stator_model::{HashSecret, KeyAttributes, KeyHash};
use stator_operation::query;
use stator_protocol::sidecar::{Leader, PartitionRoute, Routes};

use crate::footprint::Part;
use crate::keys::key_of;
use crate::send::LIMIT;

/// A map that is in use is fetched again after so long.
const KEPT: Duration = Duration::from_secs(300);
/// Maps of more tables are all forgotten.
pub(crate) const TABLES: usize = 1_000;
/// What nodes allow unless they are set otherwise.
const STALENESS: Duration = Duration::from_secs(1);
/// Older nodes may pass over a transaction until its partitions have finished it. That takes milliseconds, or seconds if nodes fail.
const UNFINISHED: Duration = Duration::from_secs(60);

/// See the module.
#[derive(Default)]
pub(crate) struct Map {
    tables: BTreeMap<String, Slot>,
    staleness: Option<Duration>,
    staleness_covers_transactions: bool,
    /// Rises whenever a key may get another hash than it had.
    generation: u64,
}

#[derive(Default)]
struct Slot {
    table: Option<Table>,
    /// From then on it is to be fetched again.
    due: Duration,
    /// It is not fetched before then.
    not_before: Duration,
}

/// The map of one table.
pub(crate) struct Table {
    pub(crate) keys: KeyAttributes,
    pub(crate) secret: HashSecret,
    partitions: Vec<PartitionRoute>,
    indexes: BTreeMap<String, Index>,
}

struct Index {
    keys: KeyAttributes,
    partitions: Option<Vec<PartitionRoute>>,
}

impl Map {
    pub(crate) fn table(&self, name: &str) -> Option<&Table> {
        self.tables.get(name)?.table.as_ref()
    }

    pub(crate) const fn generation(&self) -> u64 {
        self.generation
    }

    /// For how long a replica may lack a write. It has room for the slow clock of a node.
    pub(crate) fn staleness(&self) -> Duration {
        self.staleness.unwrap_or(STALENESS).saturating_mul(5) / 4
    }

    /// For how long a read may lack a transaction; `None` if that is as for any write.
    pub(crate) fn transaction_lag(&self) -> Option<Duration> {
        (!self.staleness_covers_transactions).then_some(UNFINISHED)
    }

    /// The nodes that have these items, the leader first.
    pub(crate) fn replicas(&self, part: &Part) -> Option<&[u64]> {
        let (table, hash) = (self.table(&part.table)?, part.hash?);
        let index = part.index.as_ref().and_then(|name| table.indexes.get(name));
        let partitions = index.and_then(|it| it.partitions.as_ref()).unwrap_or(&table.partitions);
        let behind = partitions.partition_point(|partition| partition.start <= hash.0);
        Some(&partitions.get(behind.checked_sub(1)?)?.nodes)
    }

    /// Notes the leader that the answer to a request about these parts has named. Returns the tables that are to be fetched now.
    pub(crate) fn learn(&mut self, parts: &[Part], leader: Leader, now: Duration) -> Vec<String> {
        let mut is_known = false;
        for part in parts {
            let table = self.tables.get_mut(&part.table).and_then(|slot| slot.table.as_mut());
            is_known = is_known || table.is_some_and(|table| table.lead(leader));
        }
        let mut due = Vec::new();
        for Part { table, .. } in parts {
            let is_due = |it: &Slot| now >= it.not_before && (!is_known || now >= it.due);
            if self.tables.get(table).is_none_or(is_due) {
                self.slot(table).not_before = now + LIMIT;
                due.push(table.clone());
            }
        }
        due
    }

    /// The map of this table is wrong.
    pub(crate) fn distrust(&mut self, table: &str) {
        self.tables.get_mut(table).into_iter().for_each(|slot| slot.due = Duration::ZERO);
    }

    /// Notes what was fetched, if anything was, and for how long nothing more is to be.
    pub(crate) fn set(
        &mut self,
        name: &str,
        routes: Option<Routes>,
        now: Duration,
        pause: Duration,
    ) {
        self.slot(name).not_before = now + pause;
        let Some(routes) = routes else { return };
        self.staleness = Some(Duration::from_millis(routes.staleness_millis));
        self.staleness_covers_transactions = routes.staleness_covers_transactions;
        let (table, slot) = (Table::new(routes), self.slot(name));
        let secret = |table: &Option<Table>| table.as_ref().map(|table| table.secret);
        let has_other_hashes = slot.table.is_some() && secret(&slot.table) != secret(&table);
        (slot.table, slot.due) = (table, now + KEPT);
        self.generation += u64::from(has_other_hashes);
    }

    fn slot(&mut self, table: &str) -> &mut Slot {
        if self.tables.len() >= TABLES && !self.tables.contains_key(table) {
            self.tables.clear();
            self.generation += 1;
        }
        self.tables.entry(table.to_owned()).or_default()
    }
}

impl Table {
    fn new(routes: Routes) -> Option<Self> {
        let indexes = routes.indexes.into_iter().map(|index| {
            Some((
                index.name,
                Index { keys: index.keys.attributes()?, partitions: index.partitions },
            ))
        });
        Some(Self {
            keys: routes.keys.attributes()?,
            secret: HashSecret::from_bytes(routes.hash_secret),
            partitions: routes.partitions,
            indexes: indexes.collect::<Option<_>>()?,
        })
    }

    /// The hash of the partition key of an item or key.
    pub(crate) fn hash(&self, item: &RawValue) -> Option<KeyHash> {
        let key = key_of(item, &self.keys)?.attributes;
        Some(KeyHash::at(&self.keys.place(&key, &self.secret)?))
    }

    /// The hash of the partition key that a query asks for.
    pub(crate) fn hash_of_query(&self, query: query::Input) -> Option<KeyHash> {
        let keys = match query.index() {
            Some(index) => &self.indexes.get(index)?.keys,
            None => &self.keys,
        };
        let mut place = Vec::new();
        encode_partition(&query.partition_key(keys)?, &self.secret, &mut place);
        Some(KeyHash::at(&place))
    }

    /// Puts the leader first. Returns whether the partition is one of this table, with a replica on that node.
    fn lead(&mut self, Leader { partition, node }: Leader) -> bool {
        let of_indexes =
            self.indexes.values_mut().filter_map(|it| it.partitions.as_mut()).flatten();
        let mut all = self.partitions.iter_mut().chain(of_indexes);
        let Some(found) = all.find(|it| it.id == partition.get()) else { return false };
        let at = found.nodes.iter().position(|replica| *replica == node.get());
        at.inspect(|at| found.nodes.swap(0, *at)).is_some()
    }
}

#[cfg(test)]
pub(crate) mod tests {
    use super::*;

    /// The routes of a cluster of two nodes, with these members beside those that all versions send.
    pub(crate) fn routes(more: &str) -> Routes {
        let text = format!(
            r#"{{{more}"Cluster":"c","StalenessMillis":1000,"HashSecret":{:?},"Partitions":[],"Indexes":[],
            "Nodes":[{{"Id":1,"Address":"a:1","Zone":"a"}},{{"Id":2,"Address":"b:1","Zone":"b"}}],
            "Keys":{{"Partition":[["pk","S"]],"Sort":[]}}}}"#,
            [0; 16]
        );
        serde_json::from_str(&text).expect("they are routes")
    }

    #[test]
    fn transactions_lag_for_a_minute_unless_the_cluster_says_otherwise() {
        let mut map = Map::default();
        assert_eq!(map.transaction_lag(), Some(UNFINISHED));
        for (more, lag) in [
            (r#""OfALaterVersion":1,"#, Some(UNFINISHED)),
            (r#""StalenessCoversTransactions":false,"#, Some(UNFINISHED)),
            (r#""StalenessCoversTransactions":true,"#, None),
        ] {
            map.set("notes", Some(routes(more)), Duration::ZERO, Duration::ZERO);
            assert_eq!(map.transaction_lag(), lag, "{more}");
        }
    }
}
