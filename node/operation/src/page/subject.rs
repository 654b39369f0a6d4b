//! What a page is read from: the items of a table, or the entries of one of its indexes.

use std::sync::Arc;

use stator_model::index::entry_location;
use stator_model::key::encode_partition;
use stator_model::{
    AttributeMap, GlobalIndex, KeyAttributes, KeyValue, LocalIndex, Location, SharedItem,
    TableDescription, TableId, to_item_of,
};
use stator_protocol::ApiError;

use super::Shown;
use crate::capacity::{CapacityUnits, Consumed};
use crate::condition::ItemCondition;
use crate::constraint::invalid;
use crate::keys;
use crate::read::{IndexSource, Source};

/// What is read: the items of a table, or an index of it.
#[derive(Clone)]
pub(crate) struct Subject {
    table: Arc<TableDescription>,
    index: Option<Index>,
}

#[derive(Clone)]
enum Index {
    Local(LocalIndex),
    Global(GlobalIndex),
}

impl Subject {
    /// The table, or its index of this name.
    ///
    /// # Errors
    /// ValidationException if there is no such index.
    pub(crate) fn new(
        table: &Arc<TableDescription>,
        index: Option<&str>,
    ) -> Result<Self, ApiError> {
        let find = |name: &str| {
            let local = table.local_indexes.iter().find(|index| index.name == name);
            let global = || table.global_indexes.iter().find(|index| index.name == name);
            let found = local.cloned().map(Index::Local);
            let found = found.or_else(|| global().cloned().map(Index::Global));
            let text = match &found {
                Some(Index::Global(index)) if index.vector.is_some() => {
                    "Scan operation not supported on this index type".to_owned()
                }
                Some(Index::Global(index)) if index.filling.is_some() => {
                    format!("Cannot read from backfilling global secondary index: {name}")
                }
                Some(_) => return Ok(found),
                None => format!("The table does not have the specified index: {name}"),
            };
            Err(ApiError::validation(text))
        };
        let index = index.map(find).transpose()?.flatten();
        Ok(Self { table: Arc::clone(table), index })
    }

    /// Whether it can be read so: a global index is always a little behind.
    ///
    /// # Errors
    /// ValidationException.
    pub(crate) fn check_consistent(&self, consistent: bool) -> Result<(), ApiError> {
        match &self.index {
            Some(Index::Global(_)) if consistent => Err(ApiError::validation(
                "Consistent reads are not supported on global secondary indexes",
            )),
            Some(Index::Global(_) | Index::Local(_)) | None => Ok(()),
        }
    }

    /// Whether it has what is to be shown: a global index has nothing but its entries.
    ///
    /// # Errors
    /// ValidationException.
    pub(crate) fn check_shown(&self, shown: &Shown) -> Result<(), ApiError> {
        let Some(Index::Global(GlobalIndex { name, projection, .. })) = &self.index else {
            return Ok(());
        };
        match shown {
            Shown::All if *projection != stator_model::Projection::All => Err(invalid(format!(
                "Select type ALL_ATTRIBUTES is not supported for global secondary index {name} \
                 because its projection type is not ALL",
            ))),
            Shown::Parts(parts) => match self.lacking(parts.attributes()).as_slice() {
                [] => Ok(()),
                lacking => Err(invalid(format!(
                    "Global secondary index {name} does not project [{}]",
                    lacking.join(", ")
                ))),
            },
            Shown::Count | Shown::All | Shown::Projected => Ok(()),
        }
    }

    /// Whether a query of it may have this filter: one of an index is about what its entries have.
    ///
    /// # Errors
    /// ValidationException.
    pub(crate) fn check_filter(&self, filter: &ItemCondition) -> Result<(), ApiError> {
        let name = match &self.index {
            None => return Ok(()),
            Some(Index::Local(index)) => &index.name,
            Some(Index::Global(index)) => &index.name,
        };
        match self.lacking(filter.attributes()).as_slice() {
            [] => Ok(()),
            lacking => Err(invalid(format!(
                "Secondary index {name} does not project one or more filter attributes: [{}]",
                lacking.join(", ")
            ))),
        }
    }

    pub(crate) fn table(&self) -> &Arc<TableDescription> {
        &self.table
    }

    pub(crate) fn is_index(&self) -> bool {
        self.index.is_some()
    }

    /// The attributes by which it is ordered.
    pub(crate) fn keys(&self) -> KeyAttributes {
        let schema = &self.table.key_schema;
        match &self.index {
            None => schema.into(),
            Some(Index::Local(index)) => (&index.key_schema(schema)).into(),
            Some(Index::Global(index)) => index.key_schema.clone(),
        }
    }

    /// With what the locations of one partition key begin, which has these values.
    pub(crate) fn prefix(&self, partition: &[KeyValue]) -> Vec<u8> {
        let mut prefix = Vec::new();
        encode_partition(partition, &self.table.hash_secret, &mut prefix);
        if let Some(Index::Local(index)) = &self.index {
            prefix.push(index.id.0);
        }
        prefix
    }

    /// Where `ExclusiveStartKey` lies: exactly the keys of the table, and of the index if it is one.
    ///
    /// # Errors
    /// ValidationException, in the words for a `Key` parameter.
    pub(crate) fn start(&self, given: &AttributeMap) -> Result<Location, ApiError> {
        let (table, schema) = (&self.table, &self.table.key_schema);
        let of_table = schema.key_attributes(given);
        let key = if self.is_index() { &of_table } else { given };
        let item = keys::of_parameter(key, schema)?.location(&table.hash_secret);
        let of_index = self.keys().of_item(given);
        let others = of_index.iter().filter(|(name, _)| of_table.get(name).is_none()).count();
        let location = match &self.index {
            None => return Ok(item),
            Some(Index::Local(index)) => {
                let sort = keys::of_parameter(&of_index, &index.key_schema(schema))?.sort;
                let partition = schema.partition.key_type;
                sort.and_then(|sort| entry_location(&item, partition, index.id, &sort))
            }
            Some(Index::Global(index)) => {
                keys::check_parameter(&of_index, &index.key_schema)?;
                index.location(table, given)
            }
        };
        location.filter(|_| given.len() == of_table.len() + others).ok_or_else(|| {
            ApiError::validation("The provided key element does not match the schema")
        })
    }

    /// What it takes to read so much of it, and so much of the items behind its entries.
    pub(super) fn consumed(&self, units: CapacityUnits, behind: CapacityUnits) -> Consumed {
        match &self.index {
            None => units.into(),
            Some(Index::Local(index)) => {
                let mut consumed = Consumed::from(behind);
                consumed.add_local([(index.name.clone(), units)]);
                consumed
            }
            Some(Index::Global(index)) => {
                let mut consumed = Consumed::default();
                consumed.add_global([(index.name.clone(), units)]);
                consumed
            }
        }
    }

    /// The key of an item or entry: that of the table, and of the index if it is one.
    pub(super) fn key_of(&self, item: &SharedItem) -> AttributeMap {
        let (own, table) = (self.keys(), &self.table.key_schema);
        let is_key =
            |name: &str| own.attributes().chain(table.attributes()).any(|it| it.name == name);
        to_item_of(item.as_ref(), &is_key)
    }

    /// Whose partitions hold it.
    pub(super) fn place(&self) -> TableId {
        match &self.index {
            None | Some(Index::Local(_)) => self.table.id,
            Some(Index::Global(index)) => index.id,
        }
    }

    /// Where it is read. Entries of local indexes that lack what is shown are read with their items.
    pub(super) fn source(&self, shown: &Shown) -> Source {
        let Some(Index::Local(index)) = &self.index else { return Source::Items };
        let with_items = match shown {
            Shown::Count | Shown::Projected => false,
            Shown::All => index.projection != stator_model::Projection::All,
            Shown::Parts(parts) => !self.lacking(parts.attributes()).is_empty(),
        };
        Source::LocalIndex(IndexSource {
            index: index.id,
            partition: self.table.key_schema.partition.key_type,
            sort: index.sort.key_type,
            with_items,
        })
    }

    /// Which of these attributes the entries of an index are without, though their items may have them.
    fn lacking<'n>(&self, names: impl Iterator<Item = &'n str>) -> Vec<&'n str> {
        let table = &self.table.key_schema;
        let holds = |name: &str| match &self.index {
            None => true,
            Some(Index::Local(index)) => index.holds(table, name),
            Some(Index::Global(index)) => index.holds(table, name),
        };
        names.filter(|name| !holds(name)).collect()
    }
}
