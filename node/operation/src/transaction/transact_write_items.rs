//! TransactWriteItems: puts, updates, deletes and checks up to 100 items of any tables, all or none ("TransactWriteItems", API
//! reference).

use std::sync::Arc;

use serde::de::MapAccess;
use stator_catalog::Catalog;
use stator_expression::Kind as ExpressionKind;
use stator_model::{AttributeMap, ItemView as _, TableDescription};
use stator_protocol::{ApiError, Attributes, JsonKind, Scope, Shape, parse, read_members};

use super::write::TransactWrite;
use super::{Action, check_bytes, check_count, validate_all};
use crate::condition::Precondition;
use crate::constraint::Violations;
use crate::expressions::{PlaceholderMembers, Wording};
use crate::options::{
    ReturnItemCollectionMetrics, ReturnValues, ReturnValuesOnConditionCheckFailure,
};
use crate::update_item::Form;
use crate::{
    ItemCommand, ReturnConsumedCapacity, ServiceInfo, TableReference, delete_item, keys, put_item,
    update_item,
};

/// Characters of a token, at most.
const TOKEN_CHARS: usize = 36;

/// A body, as it was read.
#[derive(Default)]
struct Members {
    transact_items: Option<Vec<ItemMembers>>,
    client_request_token: Option<String>,
    return_consumed_capacity: Option<String>,
    return_item_collection_metrics: Option<String>,
}

impl Shape for Members {
    fn mismatch(found: JsonKind) -> String {
        found.instead_of_structure("TransactWriteItemsInput")
    }

    fn from_object<'de, A: MapAccess<'de>>(object: A, scope: &Scope) -> Result<Self, A::Error> {
        let mut it = Self::default();
        read_members(object, scope, |name, member| match name {
            "TransactItems" => member.set(&mut it.transact_items),
            "ClientRequestToken" => member.set(&mut it.client_request_token),
            "ReturnConsumedCapacity" => member.set(&mut it.return_consumed_capacity),
            "ReturnItemCollectionMetrics" => member.set(&mut it.return_item_collection_metrics),
            _ => member.ignore(),
        })?;
        Ok(it)
    }
}

/// What an action does.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Kind {
    Check,
    Put,
    Delete,
    Update,
}

/// Each kind, its name in requests and in errors.
const KINDS: [(Kind, &str, &str); 4] = [
    (Kind::Check, "ConditionCheck", "conditionCheck"),
    (Kind::Put, "Put", "put"),
    (Kind::Delete, "Delete", "delete"),
    (Kind::Update, "Update", "update"),
];

/// `TransactWriteItem`, which should have one action, by the places of their kinds.
#[derive(Default)]
struct ItemMembers([Option<Box<ActionMembers>>; 4]);

impl Shape for ItemMembers {
    fn mismatch(found: JsonKind) -> String {
        found.instead_of_structure("TransactWriteItem")
    }

    fn from_object<'de, A: MapAccess<'de>>(object: A, scope: &Scope) -> Result<Self, A::Error> {
        let mut it = Self::default();
        read_members(object, scope, |name, member| {
            match KINDS.iter().zip(&mut it.0).find(|((_, known, _), _)| *known == name) {
                Some((_, action)) => member.set(action),
                None => member.ignore(),
            }
        })?;
        Ok(it)
    }
}

/// The members that any action may have.
#[derive(Default)]
struct ActionMembers {
    table_name: Option<String>,
    key: Option<Attributes>,
    item: Option<Attributes>,
    condition_expression: Option<String>,
    update_expression: Option<String>,
    placeholders: PlaceholderMembers,
    on_failure: Option<String>,
}

impl Shape for Box<ActionMembers> {
    fn mismatch(found: JsonKind) -> String {
        found.instead_of_structure("TransactWriteItem")
    }

    fn from_object<'de, A: MapAccess<'de>>(object: A, scope: &Scope) -> Result<Self, A::Error> {
        let mut it = Self::default();
        read_members(object, scope, |name, member| match name {
            "TableName" => member.set(&mut it.table_name),
            "Key" => member.set(&mut it.key),
            "Item" => member.set(&mut it.item),
            "ConditionExpression" => member.set(&mut it.condition_expression),
            "UpdateExpression" => member.set(&mut it.update_expression),
            "ReturnValuesOnConditionCheckFailure" => member.set(&mut it.on_failure),
            _ => it.placeholders.read(name, member),
        })?;
        Ok(it)
    }
}

/// An action that meets the constraints of the model.
struct Constrained {
    kind: Kind,
    table: TableReference,
    /// Its key, or its item.
    attributes: Attributes,
    condition: Option<String>,
    update: Option<String>,
    placeholders: PlaceholderMembers,
    on_failure: Option<ReturnValuesOnConditionCheckFailure>,
}

impl ActionMembers {
    /// `None` if it has noted why not.
    fn constrained(self, kind: Kind, violations: &mut Violations) -> Option<Constrained> {
        let attributes = match kind {
            Kind::Put => violations.required("item", self.item),
            Kind::Check | Kind::Delete | Kind::Update => violations.required("key", self.key),
        };
        let update = (kind == Kind::Update)
            .then(|| violations.required("updateExpression", self.update_expression))
            .flatten();
        let table = TableReference::of_action(self.table_name, violations);
        if kind == Kind::Check {
            violations.required("conditionExpression", self.condition_expression.as_ref());
        }
        let on_failure =
            violations.choice("returnValuesOnConditionCheckFailure", self.on_failure.as_deref());
        let (condition, placeholders) = (self.condition_expression, self.placeholders);
        let (table, attributes) = table.zip(attributes)?;
        Some(Constrained { kind, table, attributes, condition, update, placeholders, on_failure })
    }
}

impl ItemMembers {
    /// The actions of the item with this number, as far as they meet the constraints of the model.
    fn constrained(self, number: usize, violations: &mut Violations) -> Vec<Constrained> {
        if self.0.iter().all(Option::is_none) {
            violations.append(Violations::one(
                "Value '' at 'transactItems' failed to satisfy constraint: TransactWriteRequest \
                 should contain Delete or Put or Update or ConditionCheck"
                    .to_owned(),
            ));
        }
        let constrained = |((kind, _, name), members): (_, Option<Box<ActionMembers>>)| {
            let mut own = Violations::new();
            let action = members?.constrained(kind, &mut own);
            if !own.is_empty() {
                violations.append(own.within(&format!("transactItems.{number}.member.{name}.")));
            }
            action
        };
        KINDS.into_iter().zip(self.0).filter_map(constrained).collect()
    }
}

impl Constrained {
    /// What it counts for in the size of the request.
    fn bytes(&self) -> usize {
        let texts = [&self.condition, &self.update].into_iter().flatten().map(String::len);
        let attributes = self.attributes.0.as_ref().map_or(0, |it| it.size().0 as usize);
        attributes + texts.sum::<usize>() + self.placeholders.bytes()
    }

    fn checked(
        self,
        (return_capacity, return_metrics): (ReturnConsumedCapacity, ReturnItemCollectionMetrics),
    ) -> Result<Write, ApiError> {
        let Self { kind, table, attributes: Attributes(attributes), .. } = self;
        let given = [
            (ExpressionKind::Update, self.update.is_some()),
            (ExpressionKind::Condition, self.condition.is_some()),
        ];
        let mut expressions = self.placeholders.open(Wording::Bare, &given)?;
        let condition =
            expressions.condition(ExpressionKind::Condition, self.condition.as_deref())?;
        let update = expressions.update(self.update.as_deref())?.unwrap_or_default();
        let key = attributes?;
        expressions.finish()?;
        let precondition = Precondition::new(condition, self.on_failure);
        let return_old = false;
        if kind != Kind::Put {
            keys::check_none_empty(&key)?;
        }
        Ok(match kind {
            Kind::Put if !key.size().is_allowed() => return Err(put_item::too_large()),
            Kind::Put => Write::Put(put_item::Input {
                table,
                size: key.size(),
                item: key,
                precondition,
                return_old,
                return_capacity,
                return_metrics,
            }),
            Kind::Update => Write::Update(update_item::Input {
                table,
                key,
                update,
                form: Form::Expression,
                precondition,
                return_values: ReturnValues::None,
                return_capacity,
                return_metrics,
            }),
            Kind::Delete | Kind::Check => {
                let mut input = delete_item::Input {
                    table,
                    key,
                    precondition,
                    return_old,
                    return_capacity,
                    return_metrics,
                };
                if kind == Kind::Delete {
                    return Ok(Write::Delete(input));
                }
                input.return_metrics = ReturnItemCollectionMetrics::None;
                Write::Check(input)
            }
        })
    }
}

/// An action, checked by every rule that needs no table.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Write {
    Check(delete_item::Input),
    Put(put_item::Input),
    Delete(delete_item::Input),
    Update(update_item::Input),
}

impl Action for Write {
    type Validated = ItemCommand;

    fn table(&self) -> &TableReference {
        match self {
            Self::Check(input) | Self::Delete(input) => &input.table,
            Self::Put(input) => &input.table,
            Self::Update(input) => &input.table,
        }
    }

    fn key(&self) -> &AttributeMap {
        match self {
            Self::Check(input) | Self::Delete(input) => &input.key,
            Self::Put(input) => &input.item,
            Self::Update(input) => &input.key,
        }
    }

    fn validate(self, table: &Arc<TableDescription>) -> Result<ItemCommand, ApiError> {
        match self {
            Self::Check(input) => input.validate(table).map(ItemCommand::Check),
            Self::Put(input) => input.validate(table).map(ItemCommand::Put),
            Self::Delete(input) => input.validate(table).map(ItemCommand::Delete),
            Self::Update(input) => input.validate(table).map(ItemCommand::Update),
        }
    }
}

/// A TransactWriteItems request, checked by every rule that needs no table.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Input {
    pub(crate) actions: Vec<Write>,
    token: Option<String>,
}

/// Notes a `ClientRequestToken` that is empty or too long.
pub(crate) fn check_token(token: Option<&str>, violations: &mut Violations) {
    let constraint = match token.map(|token| token.chars().count()) {
        Some(0) => "have length greater than or equal to 1".to_owned(),
        Some(chars) if chars > TOKEN_CHARS => {
            format!("have length less than or equal to {TOKEN_CHARS}")
        }
        Some(_) | None => return,
    };
    violations.add_unshown("ClientRequestToken", &constraint);
}

impl Input {
    /// Reads and checks a body. Transactions are not enveloped.
    ///
    /// # Errors
    /// SerializationException and ValidationException.
    pub fn parse(body: &[u8]) -> Result<Self, ApiError> {
        let it: Members = parse(body)?;
        let mut violations = Violations::new();
        check_token(it.client_request_token.as_deref(), &mut violations);
        check_count(it.transact_items.as_ref(), &mut violations);
        let capacity =
            violations.choice("returnConsumedCapacity", it.return_consumed_capacity.as_deref());
        let metrics = violations
            .choice("returnItemCollectionMetrics", it.return_item_collection_metrics.as_deref());
        let items = (1..).zip(it.transact_items.into_iter().flatten()).take(super::ACTIONS + 1);
        let items: Vec<_> =
            items.map(|(number, item)| item.constrained(number, &mut violations)).collect();
        violations.finish()?;
        let (mut actions, mut bytes) = (Vec::new(), 0);
        for item in items {
            let Ok([action]) = <[Constrained; 1]>::try_from(item) else {
                let text = "TransactItems can only contain one of Check, Put, Update or Delete";
                return Err(ApiError::validation(text));
            };
            bytes += action.bytes();
            actions
                .push(action.checked((capacity.unwrap_or_default(), metrics.unwrap_or_default()))?);
        }
        check_bytes(bytes)?;
        Ok(Self { actions, token: it.client_request_token })
    }

    /// Whether it may take long though it is short.
    pub(crate) fn asks_much(&self) -> bool {
        self.actions.iter().any(|action| match action {
            Write::Check(input) | Write::Delete(input) => input.precondition.asks_much(),
            Write::Put(input) => input.precondition.asks_much(),
            Write::Update(input) => {
                input.precondition.asks_much() || update_item::has_many_changes(&input.update)
            }
        }) || self.actions.len() > crate::condition::MANY
    }

    /// Finds the tables that are meant and checks the actions against them.
    ///
    /// # Errors
    /// ValidationException, ResourceNotFoundException, TransactionCanceledException.
    pub fn validate(
        self,
        catalog: &Catalog,
        service: &ServiceInfo,
    ) -> Result<TransactWrite, ApiError> {
        let actions = validate_all(self.actions, catalog, service)?;
        Ok(TransactWrite::new(actions, "TransactWriteItems", self.token.as_deref()))
    }
}
