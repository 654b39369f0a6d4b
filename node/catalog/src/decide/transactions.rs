//! The table in which transactions are decided. The first transaction of a cluster has it made, and it stays.

use std::num::NonZeroU32;
use std::sync::Arc;

use stator_model::{
    HashSecret, KeyAttribute, KeySchema, KeyType, TableDefinition, TableId, UnixMillis,
};

use crate::{Catalog, Decision, FeatureLevel, Outcome, Refusal};

/// What operators see it as. No table of a client can have this name.
const NAME: &str = "(transactions)";
/// It begins with a partition for each node, and so many at most. Heat splits it like any table.
const PARTITIONS: usize = 16;

impl Catalog {
    pub(super) fn create_transaction_table(
        &self,
        secret: HashSecret,
        now: UnixMillis,
    ) -> Result<Decision, Refusal> {
        self.check_level(true, FeatureLevel::TRANSACTIONS)?;
        if let Some(table) = self.table(&TableId::TRANSACTIONS) {
            let outcome = Outcome::Creating(Arc::clone(table));
            return Ok(Decision { changes: Vec::new(), outcome });
        }
        let partition = KeyAttribute { name: "k".to_owned(), key_type: KeyType::B };
        let definition = TableDefinition::new(KeySchema { partition, sort: None });
        let table = definition.into_table(TableId::TRANSACTIONS, NAME.to_owned(), secret, now);
        let table = Arc::new(table);
        let nodes = self.nodes().filter(|node| node.is_open()).take(PARTITIONS).count();
        let partitions = u32::try_from(nodes).ok().and_then(NonZeroU32::new);
        let partitions = partitions.unwrap_or(NonZeroU32::MIN);
        let changes = self.with_partitions(vec![(Arc::clone(&table), partitions)])?;
        Ok(Decision { changes, outcome: Outcome::Creating(table) })
    }
}
