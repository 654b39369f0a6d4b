//! PutItem: creates an item, or replaces it whole ("PutItem", API reference).

use std::sync::Arc;

use serde::de::MapAccess;
use stator_model::binary::BinaryItem;
use stator_model::{
    Item, ItemSize, ItemView, Location, SharedItem, TableDescription, planted, to_item,
};
use stator_protocol::{ApiError, Attributes, JsonKind, Scope, Shape, parse, read_members};

use crate::capacity::{CapacityUnits, Charge};
use crate::condition::Precondition;
use crate::constraint::{Violations, enveloped_value};
use crate::local_index::LocalIndexes;
use crate::options::ReturnItemCollectionMetrics;
use crate::write_members::WriteMembers;
use crate::write_members::older::{Kind, Subject};
use crate::{
    Evaluation, ItemWrite, ReturnConsumedCapacity, TableReference, Written, index_keys, keys,
};

/// A body, as it was read.
#[derive(Default)]
struct Members {
    table_name: Option<String>,
    item: Option<Attributes>,
    write: WriteMembers,
}

impl Shape for Members {
    fn mismatch(found: JsonKind) -> String {
        found.instead_of_structure("PutItemInput")
    }

    fn from_object<'de, A: MapAccess<'de>>(object: A, scope: &Scope) -> Result<Self, A::Error> {
        let mut it = Self::default();
        read_members(object, scope, |name, member| match name {
            "TableName" => member.set(&mut it.table_name),
            "Item" => member.set(&mut it.item),
            _ => it.write.read(name, member),
        })?;
        it.write.end(scope);
        Ok(it)
    }
}

/// A PutItem request, checked by every rule that needs no table.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Input {
    pub(crate) table: TableReference,
    pub(crate) item: Item,
    pub(crate) size: ItemSize,
    pub(crate) precondition: Precondition,
    pub(crate) return_old: bool,
    pub(crate) return_capacity: ReturnConsumedCapacity,
    pub(crate) return_metrics: ReturnItemCollectionMetrics,
}

impl Input {
    /// Reads and checks a body. Expressions are checked before values, and last what is expected, as the service does.
    ///
    /// # Errors
    /// SerializationException and ValidationException.
    pub fn parse(body: &[u8]) -> Result<Self, ApiError> {
        let it: Members = parse(body)?;
        it.write.check_older(&Subject {
            table_name: it.table_name.as_deref(),
            item: ("item", it.item.is_some()),
            kind: Kind::PutOrDelete,
        })?;
        let mut violations = Violations::new();
        let table = TableReference::among_members(it.table_name, &mut violations)?;
        let words = it.write.words(&mut violations);
        violations.finish()?;
        let table = table.expect("a wrong name was a violation");
        let conditions = it.write.conditions()?;
        let Attributes(item) = it.item.expect("a request without an item was refused");
        let item = item.map_err(enveloped_value)?;
        let return_old = words.returns_old()?;
        let size = item.size();
        let precondition = conditions.precondition(&words)?;
        let (return_capacity, return_metrics) = (words.return_capacity, words.metrics);
        Ok(Self { table, item, size, precondition, return_old, return_capacity, return_metrics })
    }

    /// The table that the request names.
    pub fn table(&self) -> &TableReference {
        &self.table
    }

    /// Makes this a command on `table`: the item is not too large, the condition leaves keys whole, and the key
    /// attributes are there, of the right type and size.
    ///
    /// # Errors
    /// ValidationException.
    pub fn validate(self, table: &Arc<TableDescription>) -> Result<PutItem, ApiError> {
        if !self.size.is_allowed() {
            return Err(too_large());
        }
        self.precondition.check_paths(table)?;
        let key = keys::of_item(&self.item, &table.key_schema)?;
        index_keys::check_put(table, &self.item)?;
        let local_indexes = LocalIndexes::of(table, &self.item, self.return_metrics);
        if let Some(indexes) = &local_indexes {
            indexes.check_put(&self.item, self.size)?;
        }
        Ok(PutItem {
            table: Arc::clone(table),
            location: key.location(&table.hash_secret),
            item: BinaryItem::new(&self.item, self.size),
            precondition: self.precondition,
            return_old: self.return_old,
            charge: Charge::new(self.return_capacity, &self.table),
            local_indexes,
            is_loaded: false,
        })
    }
}

/// The refusal of an item that is too large.
pub(crate) fn too_large() -> ApiError {
    ApiError::validation("Item size has exceeded the maximum allowed size")
}

/// A PutItem on one table, validated.
#[derive(Clone, Debug)]
pub struct PutItem {
    pub(crate) table: Arc<TableDescription>,
    pub(crate) location: Location,
    /// As it will be stored: one thread writes the items of all partitions, and others have time to make them ready.
    pub(crate) item: BinaryItem,
    pub(crate) precondition: Precondition,
    pub(crate) return_old: bool,
    pub(crate) charge: Charge,
    pub(crate) local_indexes: Option<LocalIndexes>,
    /// Whether a restore or an import puts it, and no client.
    pub(crate) is_loaded: bool,
}

impl PutItem {
    /// Puts an item that a table with this key had. It may be one that does not fit an index, and is left out of that.
    pub fn restored(table: &Arc<TableDescription>, location: Location, item: BinaryItem) -> Self {
        Self {
            table: Arc::clone(table),
            location,
            item,
            precondition: Precondition::showing(None, false),
            return_old: false,
            charge: Charge::unasked(table),
            local_indexes: LocalIndexes::of(table, &Item::new(), ReturnItemCollectionMetrics::None),
            is_loaded: true,
        }
    }

    /// The same, by a restore or an import: it takes no units, and is refused once the table has all its items.
    #[must_use]
    pub fn loaded(self) -> Self {
        Self { is_loaded: true, ..self }
    }

    /// The same request on another description of the table.
    pub(crate) fn validated_again(self, table: &Arc<TableDescription>) -> Result<Self, ApiError> {
        if self.is_loaded {
            if table.loading.is_none() && !planted!(LateLoadTaken) {
                return Err(ApiError::table_not_found());
            }
            return Ok(Self::restored(table, self.location, self.item));
        }
        let input = Input {
            table: self.charge.reference()?,
            item: to_item(&self.item),
            size: self.item.size(),
            precondition: self.precondition,
            return_old: self.return_old,
            return_capacity: self.charge.wanted(),
            return_metrics: LocalIndexes::wanted(self.local_indexes.as_ref()),
        };
        input.validate(table)
    }

    /// Replaces whatever is there; returns it if that was asked for. Charged for the larger of both.
    pub(crate) fn evaluate(&self, current: Option<SharedItem>) -> Evaluation {
        let sizing = self.table.sizing();
        let before = current.as_deref().map_or(ItemSize::default(), |item| sizing.of(item));
        let write = ItemWrite::Put(Arc::new(self.item.clone()));
        let units = CapacityUnits::of_write(before, sizing.of(&self.item));
        let old = current.filter(|_| self.return_old);
        Evaluation::new(Some(write), Ok(Written::new(old, units, self.charge.clone())))
    }
}
