//! What an operator asks for, also as the node that was asked sends it to the one that carries it out.

use std::fmt;

use bytes::Bytes;
use serde::{Deserialize, Serialize};
use serde_json::json;
use stator_admin::api::{
    Command, DeclareTable, KeyChange, NewAccessKey, ReleaseTable, ScaleUnits, SecretKey,
};

use super::{ArchiveOrder, RegionOrder, TriggerOrder};
use crate::base::orders::NodeOrder;

/// See the module.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum Order {
    /// The table of this name is to be as its object says.
    DeclareTable(String, Box<DeclareTable>),
    /// An object lets the table of this name go.
    ReleaseTable(String, ReleaseTable),
    /// The streams of the deleted table with this id are to end now.
    PurgeTable(String),
    /// The table of this name is no longer unchecked.
    MarkChecked(String),
    /// The table of this name, or an index of it, is to have other units.
    ScaleTable(String, ScaleUnits),
    /// The access key of this id is to be accepted.
    PutAccessKey(String, Box<NewAccessKey>),
    /// Some fields of the access key of this id are to be changed.
    ChangeAccessKey(String, Box<KeyChange>),
    /// The access key of this id is to be accepted no more.
    DeleteAccessKey(String),
    /// Something about object stores, backups or restores.
    Backups(ArchiveOrder),
    /// Something about remote clusters, or the replicas of a table.
    Regions(RegionOrder),
    /// Something about a trigger.
    Triggers(TriggerOrder),
    /// What a task of a node asks for.
    #[serde(untagged)]
    Node(NodeOrder),
    /// In the words of the API, which are all that older nodes know.
    #[serde(untagged)]
    Command(Command),
}

/// As the log has it: short, and without secrets.
impl fmt::Display for Order {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::DeclareTable(name, table) => {
                write!(f, "table {name:?} is to be as {:?} says", table.object)
            }
            Self::PurgeTable(id) => write!(f, "deleted table {id:?} is to be purged"),
            Self::MarkChecked(name) => write!(f, "table {name:?} is checked"),
            Self::ReleaseTable(name, release) => write!(f, "table {name:?}: {release:?}"),
            Self::ScaleTable(name, units) => write!(f, "table {name:?}: {units:?}"),
            Self::PutAccessKey(id, new) => {
                write!(f, "access key {id:?} is to be accepted")?;
                new.grant.as_ref().map_or(Ok(()), |grant| {
                    let (name, policy) =
                        (grant.name.as_ref().unwrap_or(id), grant.policy.as_deref());
                    write!(f, " as {name:?}, for {}", policy.unwrap_or("everything"))?;
                    grant
                        .assumers
                        .as_ref()
                        .map_or(Ok(()), |it| write!(f, ", assumable by {}", json!(it)))
                })
            }
            Self::ChangeAccessKey(id, change) => {
                let secret = change.secret.as_ref().map(|_| SecretKey("(new)".to_owned()));
                let mut fields = json!(KeyChange { secret, ..KeyChange::clone(change) });
                let unchanged = json!(KeyChange::default());
                if let Some(fields) = fields.as_object_mut() {
                    fields.retain(|name, value| unchanged.get(name) != Some(value));
                }
                write!(f, "access key {id:?} is to be changed: {fields}")
            }
            Self::DeleteAccessKey(id) => write!(f, "access key {id:?} is to be accepted no more"),
            Self::Backups(order) => order.fmt(f),
            Self::Regions(order) => order.fmt(f),
            Self::Triggers(order) => order.fmt(f),
            Self::Node(order) => write!(f, "{order:?}"),
            Self::Command(command) => write!(f, "{command:?}"),
        }
    }
}

impl Order {
    /// The bytes that are sent.
    pub fn encode(&self) -> Bytes {
        // Has no map, and so nothing that JSON cannot say. If it were empty: an order that is not understood.
        serde_json::to_vec(self).unwrap_or_default().into()
    }

    /// What another node sent.
    ///
    /// # Errors
    /// If it makes no sense.
    pub fn decode(bytes: &[u8]) -> Result<Self, serde_json::Error> {
        serde_json::from_slice(bytes)
    }
}

#[cfg(test)]
mod tests {
    use stator_admin::api::{Fate, Id, Lead, Split};
    use stator_model::{NodeId, PartitionId};

    use super::*;
    use crate::base::orders::Report;

    #[test]
    fn other_versions_read_these_texts() {
        let (partition, to) = (Id(PartitionId::new(1)), Id(NodeId::new(2)));
        let release = ReleaseTable { object: "a/b".to_owned(), fate: Fate::Retain };
        let declared =
            r#"{"object":"a/b","adopt":true,"spec":{"attributeDefinitions":[],"keySchema":[]}}"#;
        let table: DeclareTable = serde_json::from_str(declared).expect("is read");
        let new = NewAccessKey { secret: Some(SecretKey("s".to_owned())), grant: None };
        for (order, text) in [
            (Order::PurgeTable("id".to_owned()), r#"{"purgeTable":"id"}"#),
            (
                Order::Command(Command::Lead(Lead { partition, to })),
                r#"{"lead":{"partition":"p1","to":"n2"}}"#,
            ),
            (
                Order::ReleaseTable("tab".to_owned(), release),
                r#"{"releaseTable":["tab",{"object":"a/b","fate":"Retain"}]}"#,
            ),
            (
                Order::DeclareTable("tab".to_owned(), Box::new(table)),
                &*format!(r#"{{"declareTable":["tab",{declared}]}}"#),
            ),
            (
                Order::PutAccessKey("k".to_owned(), new.into()),
                r#"{"putAccessKey":["k",{"secret":"s"}]}"#,
            ),
            (Order::Node(NodeOrder::ReleaseChild(7)), r#"{"releaseChild":7}"#),
            (
                Order::Node(NodeOrder::SplitAt(Split { partition, epoch: 2 }, vec![3])),
                r#"{"splitAt":[{"partition":"p1","epoch":2},[3]]}"#,
            ),
            (Order::Node(NodeOrder::Archive(Report::Restored(7))), r#"{"archive":{"restored":7}}"#),
            (Order::DeleteAccessKey("k".to_owned()), r#"{"deleteAccessKey":"k"}"#),
            (
                Order::Backups(ArchiveOrder::DeleteStore("s".to_owned())),
                r#"{"backups":{"deleteStore":"s"}}"#,
            ),
        ] {
            assert_eq!(order.encode(), text);
            assert_eq!(Order::decode(text.as_bytes()).expect("is read"), order);
        }
        assert!(Order::decode(b"{}").is_err());
    }

    #[test]
    fn no_log_has_a_secret() {
        let new = NewAccessKey { secret: Some(SecretKey("a secret word".to_owned())), grant: None };
        let order = Order::PutAccessKey("k".to_owned(), new.into());
        assert!(!format!("{order} {order:?}").contains("a secret word"));
        let change = serde_json::from_str(r#"{"secret": "a secret word"}"#).expect("is read");
        let order = Order::ChangeAccessKey("k".to_owned(), change);
        assert_eq!(order.to_string(), r#"access key "k" is to be changed: {"secret":"(new)"}"#);
        let store = r#"{"spec": {"uri": ""}, "credentials": {"A": "a secret word"}, "keyRing": {"1": "a secret word"}}"#;
        let order =
            ArchiveOrder::PutStore("s".to_owned(), serde_json::from_str(store).expect("is read"));
        assert!(!format!("{order} {order:?}").contains("a secret word"));
    }
}
