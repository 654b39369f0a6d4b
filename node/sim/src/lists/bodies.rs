//! What clients of lists ask, as the bodies of requests.

use serde_json::{Value, json};
use stator_operation::Operation;

use super::{Action, Ask, Deed, Form, Key, Lists, Way};
use crate::client::{kind_of, table_name};
use crate::content::{BY_WRITE, KeyKind, UNTIL};

/// The attribute that has the list.
pub const NUMBERS: &str = "numbers";
/// The attribute that says which list of its table an item is.
pub const SLOT: &str = "slot";
/// The attribute that has the money of an account.
pub(super) const BALANCE: &str = "balance";

/// Whether an item is a list.
pub fn is_list(item: &Value) -> bool {
    item.get(SLOT).is_some()
}

/// Which lists of a table have one partition key: those with the same number.
pub(super) fn group(key: Key) -> u64 {
    match kind_of(key.name) {
        KeyKind::Simple => key.slot,
        KeyKind::Composite => key.slot % 3,
    }
}

fn number(value: impl ToString) -> Value {
    json!({ "N": value.to_string() })
}

fn partition(key: Key) -> Value {
    json!({ "S": format!("list-{}", group(key)) })
}

fn attributes(key: Key) -> Value {
    match kind_of(key.name) {
        KeyKind::Simple => json!({ "pk": partition(key) }),
        KeyKind::Composite => json!({ "pk": partition(key), "sk": number(key.slot) }),
    }
}

/// With the members of another object.
fn with(mut object: Value, more: Value) -> Value {
    if let (Some(members), Value::Object(more)) = (object.as_object_mut(), more) {
        members.extend(more);
    }
    object
}

impl Lists {
    /// The operation and the body that asks for this.
    pub fn body(&self, ask: &Ask) -> Option<(Operation, Value)> {
        let (change, number) = match ask {
            Ask::Write { number, .. } => (self.changes.get(number)?, *number),
            Ask::Read(way, keys) => return read(*way, keys),
        };
        let Form::Transaction(token) = change.form else {
            let action = change.actions.first()?;
            let operation = match action.deed {
                Deed::Append(_) => Operation::UpdateItem,
                Deed::Put => Operation::PutItem,
                Deed::Delete | Deed::Check => Operation::DeleteItem,
            };
            return Some((operation, action.body(number).1));
        };
        let actions = change.actions.iter().map(|it| it.body(number));
        let actions: Vec<_> = actions.map(|(kind, body)| json!({ kind: body })).collect();
        let token = token.map(|token| format!("token-{token}"));
        let body = json!({ "TransactItems": actions, "ClientRequestToken": token });
        Some((Operation::TransactWriteItems, body))
    }
}

fn read(way: Way, keys: &[Key]) -> Option<(Operation, Value)> {
    let get = |key: Key| json!({ "TableName": table_name(key.name), "Key": attributes(key) });
    let first = *keys.first()?;
    Some(match way {
        Way::Together => {
            let gets: Vec<_> = keys.iter().map(|key| json!({ "Get": get(*key) })).collect();
            (Operation::TransactGetItems, json!({ "TransactItems": gets }))
        }
        Way::Get { consistent } => {
            (Operation::GetItem, with(get(first), json!({ "ConsistentRead": consistent })))
        }
        Way::Query { by_write } => {
            let body = json!({
                "TableName": table_name(first.name),
                "IndexName": by_write.then_some(BY_WRITE),
                "KeyConditionExpression": "pk = :pk",
                "ExpressionAttributeValues": { ":pk": partition(first) },
                "Select": "ALL_ATTRIBUTES",
                "ConsistentRead": true,
            });
            (Operation::Query, body)
        }
    })
}

impl Action {
    /// What a transaction calls it, and its members, in the change with this number.
    fn body(self, change: u64) -> (&'static str, Value) {
        let (key, slot) = (attributes(self.key), number(self.key.slot));
        let (list, turn) =
            (json!({ "L": [number(change)] }), json!({ "S": format!("turn-{}", change % 5) }));
        let until =
            if self.key.expires_with(change) { 1_650_000_000 } else { 2_000_000_000 + change };
        let (write, until, mut values) = (number(change), number(until), json!({}));
        let (kind, members) = match self.deed {
            Deed::Append(amount) => {
                values = json!({
                    ":none": { "L": [] }, ":list": list, ":slot": slot, ":write": write,
                    ":turn": turn, ":until": until, ":amount": number(amount),
                });
                let update = format!(
                    "SET {NUMBERS} = list_append(if_not_exists({NUMBERS}, :none), :list), \
                     {SLOT} = :slot, #write = :write, turn = :turn, #until = :until \
                     ADD {BALANCE} :amount"
                );
                let names = json!({ "#write": "write", "#until": UNTIL });
                let members = json!({ "Key": key, "UpdateExpression": update, "ExpressionAttributeNames": names });
                ("Update", members)
            }
            Deed::Put => {
                let rest = json!({ NUMBERS: list, SLOT: slot, "write": write, "turn": turn, UNTIL: until });
                ("Put", json!({ "Item": with(key, rest) }))
            }
            Deed::Delete => ("Delete", json!({ "Key": key })),
            Deed::Check => ("ConditionCheck", json!({ "Key": key })),
        };
        let condition = self.expects.map(|last| match last {
            None => json!({ "ConditionExpression": "attribute_not_exists(pk)" }),
            Some(last) => {
                values = with(values.take(), json!({ ":last": number(last) }));
                let names = members.get("ExpressionAttributeNames").cloned();
                let names = names.unwrap_or_else(|| json!({ "#write": "write" }));
                json!({ "ConditionExpression": "#write = :last", "ExpressionAttributeNames": names })
            }
        });
        let common = json!({
            "TableName": table_name(self.key.name),
            "ExpressionAttributeValues": (values != json!({})).then_some(values),
            "ReturnValuesOnConditionCheckFailure": "ALL_OLD",
        });
        (kind, with(with(members, common), condition.unwrap_or_default()))
    }
}
