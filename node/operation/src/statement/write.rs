//! INSERT, UPDATE, DELETE and EXISTS as actions on one item.

use std::sync::Arc;

use stator_expression::statement::{Addressed, Returning, Verb};
use stator_expression::{Condition, Path};
use stator_model::{AttributeMap, ItemView as _, KeySchema, TableDescription};
use stator_protocol::ApiError;

use super::{Named, Options, refused, wrong_key_type};
use crate::condition::Precondition;
use crate::options::{ReturnItemCollectionMetrics, ReturnValues};
use crate::transaction::Action as _;
use crate::transaction::transact_write_items::Write;
use crate::update_item::Form;
use crate::{ItemCommand, delete_item, put_item, update_item};

/// The command of a statement that stands for itself.
///
/// # Errors
/// ValidationException.
pub(super) fn command(
    statement: Named,
    table: &Arc<TableDescription>,
    options: Options,
) -> Result<ItemCommand, ApiError> {
    if statement.index.is_some() {
        return Err(ApiError::validation(ON_INDEX));
    }
    let action = action(statement, &table.key_schema, options)?;
    check_key(action.key(), &table.key_schema)?;
    action.validate(table)
}

/// Why a write may not name an index.
pub(super) const ON_INDEX: &str = "This operation is not supported on an index";

/// What a statement that is no SELECT does on a table with this key.
///
/// # Errors
/// ValidationException, unless its WHERE names one item.
pub(super) fn action(
    Named { table, verb, .. }: Named,
    schema: &KeySchema,
    options: Options,
) -> Result<Write, ApiError> {
    let (return_capacity, return_metrics) = (options.capacity, ReturnItemCollectionMetrics::None);
    let precondition = |condition| Precondition::showing(condition, options.shows_item);
    let addressed = |condition| Addressed::new(condition, schema).map_err(refused);
    let partition_key = || Path::attribute(&*schema.partition.name);
    let is_there_and = |rest| all([vec![Condition::Exists(partition_key())], rest].concat());
    let keyed = |table, key, condition, return_old| {
        let precondition = precondition(condition);
        delete_item::Input { table, key, precondition, return_old, return_capacity, return_metrics }
    };
    Ok(match verb {
        Verb::Insert(item) => Write::Put(put_item::Input {
            table,
            size: item.size(),
            item,
            precondition: precondition(Some(Condition::NotExists(partition_key()))),
            return_old: false,
            return_capacity,
            return_metrics,
        }),
        Verb::Update { update, condition, returning } => {
            let Addressed { key, rest } = addressed(condition)?;
            Write::Update(update_item::Input {
                table,
                key,
                update,
                form: Form::Expression,
                precondition: precondition(is_there_and(rest)),
                return_values: returning.map_or(ReturnValues::None, return_values),
                return_capacity,
                return_metrics,
            })
        }
        Verb::Delete { condition, returns_old } => {
            let Addressed { key, rest } = addressed(condition)?;
            let is_missing_or =
                |rest| Condition::Or(vec![Condition::NotExists(partition_key()), rest]);
            Write::Delete(keyed(table, key, all(rest).map(is_missing_or), returns_old))
        }
        Verb::Exists(condition) => {
            let Addressed { key, rest } = addressed(condition)?;
            Write::Check(keyed(table, key, is_there_and(rest), false))
        }
        Verb::Select(_) => return Err(ApiError::internal()),
    })
}

/// Whether these attributes have the key, in the words of PartiQL. The service looks at the type of the sort key first.
fn check_key(attributes: &AttributeMap, schema: &KeySchema) -> Result<(), ApiError> {
    if let Some(key) = schema.attributes().find(|key| attributes.get(&key.name).is_none()) {
        let name = &key.name;
        let text = format!("Key attribute should be present in the item: Key {name}");
        return Err(ApiError::validation(text));
    }
    let wrong = schema.attributes().filter(|key| {
        attributes.get(&key.name).is_some_and(|value| value.type_name() != key.key_type.name())
    });
    wrong.last().map_or(Ok(()), |key| Err(wrong_key_type(&key.name)))
}

/// That all these hold. Other nodes take no AND of fewer than two.
pub(super) fn all(mut parts: Vec<Condition>) -> Option<Condition> {
    if parts.len() < 2 { parts.pop() } else { Some(Condition::And(parts)) }
}

pub(super) const fn return_values(returning: Returning) -> ReturnValues {
    match returning {
        Returning::AllOld => ReturnValues::AllOld,
        Returning::AllNew => ReturnValues::AllNew,
        Returning::ModifiedOld => ReturnValues::UpdatedOld,
        Returning::ModifiedNew => ReturnValues::UpdatedNew,
    }
}
