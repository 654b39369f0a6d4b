//! TransactGetItems: reads up to 100 items of any tables as they were at one moment ("TransactGetItems", API reference).

use std::sync::Arc;

use serde::de::MapAccess;
use stator_catalog::Catalog;
use stator_model::{AttributeMap, TableDescription};
use stator_protocol::{ApiError, Attributes, JsonKind, Scope, Shape, parse, read_members};

use super::get::TransactGet;
use super::{ACTIONS, Action, check_count, validate_all};
use crate::constraint::Violations;
use crate::expressions::PlaceholderMembers;
use crate::get_item::{self, GetItem};
use crate::{ServiceInfo, TableReference, keys};

/// A body, as it was read.
#[derive(Default)]
struct Members {
    transact_items: Option<Vec<ItemMembers>>,
    return_consumed_capacity: Option<String>,
}

impl Shape for Members {
    fn mismatch(found: JsonKind) -> String {
        found.instead_of_structure("TransactGetItemsInput")
    }

    fn from_object<'de, A: MapAccess<'de>>(object: A, scope: &Scope) -> Result<Self, A::Error> {
        let mut it = Self::default();
        read_members(object, scope, |name, member| match name {
            "TransactItems" => member.set(&mut it.transact_items),
            "ReturnConsumedCapacity" => member.set(&mut it.return_consumed_capacity),
            _ => member.ignore(),
        })?;
        Ok(it)
    }
}

/// `TransactGetItem`.
struct ItemMembers(Option<Box<GetMembers>>);

impl Shape for ItemMembers {
    fn mismatch(found: JsonKind) -> String {
        found.instead_of_structure("TransactGetItem")
    }

    fn from_object<'de, A: MapAccess<'de>>(object: A, scope: &Scope) -> Result<Self, A::Error> {
        let mut get = None;
        read_members(object, scope, |name, member| {
            if name == "Get" { member.set(&mut get) } else { member.ignore() }
        })?;
        Ok(Self(get))
    }
}

#[derive(Default)]
struct GetMembers {
    table_name: Option<String>,
    key: Option<Attributes>,
    projection_expression: Option<String>,
    placeholders: PlaceholderMembers,
}

impl Shape for Box<GetMembers> {
    fn mismatch(found: JsonKind) -> String {
        found.instead_of_structure("Get")
    }

    fn from_object<'de, A: MapAccess<'de>>(object: A, scope: &Scope) -> Result<Self, A::Error> {
        let mut it = Self::default();
        read_members(object, scope, |name, member| match name {
            "TableName" => member.set(&mut it.table_name),
            "Key" => member.set(&mut it.key),
            "ProjectionExpression" => member.set(&mut it.projection_expression),
            "ExpressionAttributeNames" => it.placeholders.read(name, member),
            _ => member.ignore(),
        })?;
        Ok(it)
    }
}

impl Action for get_item::Input {
    type Validated = GetItem;

    fn table(&self) -> &TableReference {
        &self.table
    }

    fn key(&self) -> &AttributeMap {
        &self.key
    }

    fn validate(self, table: &Arc<TableDescription>) -> Result<GetItem, ApiError> {
        Self::validate(self, table)
    }
}

/// A TransactGetItems request, checked by every rule that needs no table.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Input(pub(crate) Vec<get_item::Input>);

impl Input {
    /// Reads and checks a body.
    ///
    /// # Errors
    /// SerializationException and ValidationException.
    pub fn parse(body: &[u8]) -> Result<Self, ApiError> {
        let it: Members = parse(body)?;
        let mut violations = Violations::new();
        check_count(it.transact_items.as_ref(), &mut violations);
        let capacity =
            violations.choice("returnConsumedCapacity", it.return_consumed_capacity.as_deref());
        let mut gets = Vec::new();
        for (number, item) in (1..).zip(it.transact_items.into_iter().flatten()).take(ACTIONS + 1) {
            let path = format_args!("transactItems.{number}.member.get");
            let Some(get) = violations.required(path, item.0) else { continue };
            let mut own = Violations::new();
            let key = own.required("key", get.key);
            let table = TableReference::of_action(get.table_name, &mut own);
            if !own.is_empty() {
                violations.append(own.within(&format!("{path}.")));
            }
            let (projection, placeholders) = (get.projection_expression, get.placeholders);
            gets.extend(table.zip(key).map(|it| (it, projection, placeholders)));
        }
        violations.finish()?;
        let mut inputs = Vec::new();
        for ((table, Attributes(key)), projection, placeholders) in gets {
            let projection = placeholders.only_projection(projection.as_deref())?;
            let (key, return_capacity) = (key?, capacity.unwrap_or_default());
            keys::check_none_empty(&key)?;
            inputs.push(get_item::Input {
                table,
                key,
                projection,
                consistent: true,
                return_capacity,
            });
        }
        Ok(Self(inputs))
    }

    /// Finds the tables that are meant and checks the keys against them.
    ///
    /// # Errors
    /// ValidationException, ResourceNotFoundException, TransactionCanceledException.
    pub fn validate(
        self,
        catalog: &Catalog,
        service: &ServiceInfo,
    ) -> Result<TransactGet, ApiError> {
        validate_all(self.0, catalog, service).map(TransactGet::new)
    }
}
