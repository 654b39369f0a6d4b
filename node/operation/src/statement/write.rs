//! INSERT, UPDATE and DELETE as commands on one item.

use std::sync::Arc;

use stator_expression::statement::{Addressed, Returning, StatementError, Verb};
use stator_expression::{Condition, Path};
use stator_model::{AttributeMap, ItemView as _, KeySchema, TableDescription};
use stator_protocol::ApiError;

use super::outcome::Finish;
use super::{Named, Options, Plan, refused, wrong_key_type};
use crate::condition::Precondition;
use crate::options::{ReturnItemCollectionMetrics, ReturnValues};
use crate::update_item::Form;
use crate::{ItemCommand, delete_item, put_item, update_item};

/// A statement that writes, as the input of its operation.
pub(super) enum Write {
    Put(put_item::Input),
    Update(update_item::Input),
    Delete(delete_item::Input),
}

impl Write {
    /// The request that a statement is on a table with this key.
    ///
    /// # Errors
    /// ValidationException, unless it names one item of the table.
    pub(super) fn new(
        Named { table, index, verb }: Named,
        schema: &KeySchema,
        options: Options,
    ) -> Result<Self, ApiError> {
        if index.is_some() {
            return Err(ApiError::validation("This operation is not supported on an index"));
        }
        let (return_capacity, return_metrics) =
            (options.capacity, ReturnItemCollectionMetrics::None);
        let precondition = |condition| Precondition::showing(condition, options.shows_item);
        let is_missing = || Condition::NotExists(Path::attribute(&*schema.partition.name));
        Ok(match verb {
            Verb::Insert(item) => {
                check_key(&item, schema)?;
                Self::Put(put_item::Input {
                    table,
                    size: item.size(),
                    item,
                    precondition: precondition(Some(is_missing())),
                    return_old: false,
                    return_capacity,
                    return_metrics,
                })
            }
            Verb::Update { update, condition, returning } => {
                let Addressed { key, rest } = addressed(condition, schema)?;
                Self::Update(update_item::Input {
                    table,
                    key,
                    update,
                    form: Form::Expression,
                    precondition: precondition(is_there_and(rest, schema)),
                    return_values: returning.map_or(ReturnValues::None, return_values),
                    return_capacity,
                    return_metrics,
                })
            }
            Verb::Delete { condition, returns_old } => {
                let Addressed { key, rest } = addressed(condition, schema)?;
                let condition = all(rest).map(|rest| Condition::Or(vec![is_missing(), rest]));
                Self::Delete(delete_item::Input {
                    table,
                    key,
                    precondition: precondition(condition),
                    return_old: returns_old,
                    return_capacity,
                    return_metrics,
                })
            }
            Verb::Select(_) | Verb::Exists(_) => {
                return Err(refused(StatementError::CheckOutsideTransaction));
            }
        })
    }

    /// The command, and what becomes of its result. The client sees the item of a failed condition if `shows_item`.
    ///
    /// # Errors
    /// Those of the operation.
    pub(super) fn validate(
        self,
        table: &Arc<TableDescription>,
        shows_item: bool,
    ) -> Result<(ItemCommand, Finish), ApiError> {
        let (command, plan) = match self {
            Self::Put(input) => (ItemCommand::Put(input.validate(table)?), Plan::PutItem),
            Self::Update(input) => (ItemCommand::Update(input.validate(table)?), Plan::UpdateItem),
            Self::Delete(input) => (ItemCommand::Delete(input.validate(table)?), Plan::DeleteItem),
        };
        Ok((command, Finish { shows_item, ..Finish::of(plan) }))
    }
}

/// The key that a WHERE names, and the rest of it.
pub(super) fn addressed(
    condition: Option<Condition>,
    schema: &KeySchema,
) -> Result<Addressed, ApiError> {
    let addressed = Addressed::new(condition, schema).map_err(refused)?;
    check_key(&addressed.key, schema)?;
    Ok(addressed)
}

/// Whether these attributes have the key. The service looks at the type of the sort key first.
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

/// That the item is there, and all these hold for it.
pub(super) fn is_there_and(mut rest: Vec<Condition>, schema: &KeySchema) -> Option<Condition> {
    rest.insert(0, Condition::Exists(Path::attribute(&*schema.partition.name)));
    all(rest)
}

/// Other nodes take no AND of fewer than two.
pub(super) fn all(mut parts: Vec<Condition>) -> Option<Condition> {
    if parts.len() < 2 { parts.pop() } else { Some(Condition::And(parts)) }
}

const fn return_values(returning: Returning) -> ReturnValues {
    match returning {
        Returning::AllOld => ReturnValues::AllOld,
        Returning::AllNew => ReturnValues::AllNew,
        Returning::ModifiedOld => ReturnValues::UpdatedOld,
        Returning::ModifiedNew => ReturnValues::UpdatedNew,
    }
}
