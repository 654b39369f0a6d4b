//! The values of DynamoDB's condition keys ("Using IAM policy conditions for fine-grained access control", developer guide). They are
//! worked out only if a condition asks for them.

use std::borrow::Cow;
use std::sync::Arc;

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use stator_expression::{Condition, Projection, Update};
use stator_model::{AttributeMap, AttributeValue, TableDescription, Tags};
use stator_policy::{Key, Policy};

use crate::options::{Choice, ReturnValues, Select};
use crate::statement::Named;
use crate::{ReturnConsumedCapacity, query, search_vectors};

/// The parts of a request that one demand is about.
#[derive(Clone, Copy, Default)]
pub(crate) struct Facts<'a> {
    /// Keys, or whole items.
    pub(crate) items: &'a [&'a AttributeMap],
    pub(crate) query: Option<&'a query::Input>,
    pub(crate) search: Option<&'a search_vectors::Input>,
    pub(crate) statement: Option<&'a Named>,
    pub(crate) projection: Option<&'a Projection>,
    /// A condition or a filter.
    pub(crate) condition: Option<&'a Condition>,
    pub(crate) update: Option<&'a Update>,
    pub(crate) select: Option<Select>,
    pub(crate) return_values: Option<ReturnValues>,
    pub(crate) capacity: Option<ReturnConsumedCapacity>,
    pub(crate) transaction: Option<&'static str>,
    pub(crate) new_tags: Option<&'a Tags>,
    pub(crate) removed_tags: &'a [String],
    /// A resource policy that counts instead of the one that is attached.
    pub(crate) proposed: Option<&'a Policy>,
}

type Values<'a> = Vec<Cow<'a, str>>;

impl<'a> Facts<'a> {
    pub(super) fn values(&self, key: &Key, table: Option<&'a Arc<TableDescription>>) -> Values<'a> {
        let one = |value: Option<&'a str>| value.map(Cow::Borrowed).into_iter().collect();
        match key {
            Key::PartitionKey(at) => {
                table.map(|table| self.partition_keys(table, *at)).unwrap_or_default()
            }
            Key::Attributes => self.attributes(table),
            Key::Select => one(word(self.select)),
            Key::ReturnValues => one(word(self.return_values)),
            Key::ReturnConsumedCapacity => one(word(self.capacity)),
            Key::EnclosingOperation => one(self.transaction),
            Key::FullTableScan => {
                let select = self.statement.filter(|_| self.select.is_some()).zip(table);
                let scans = select.map(|(select, table)| select.partition_keys(table).is_empty());
                one(scans.map(|scans| if scans { "true" } else { "false" }))
            }
            Key::SearchHash => {
                // A search that no HASH limits has the empty text, which is no key. Without a value it would pass `ForAllValues`.
                let hash = |search: &'a search_vectors::Input| text(search.hash_value(table?)?);
                self.search.map(|search| hash(search).unwrap_or_default()).into_iter().collect()
            }
            Key::ResourceTag(key) => {
                table.map(|table| table.settings.tags.values_in_any_case(key)).unwrap_or_default()
            }
            Key::RequestTag(key) => {
                self.new_tags.map(|tags| tags.values_in_any_case(key)).unwrap_or_default()
            }
            Key::TagKeys => {
                let new = self.new_tags.into_iter().flat_map(Tags::iter).map(|(key, _)| key.into());
                new.chain(self.removed_tags.iter().map(Cow::from)).collect()
            }
            // The caller's and the connection's.
            Key::CurrentTime
            | Key::EpochTime
            | Key::SecureTransport
            | Key::SourceIp
            | Key::UserAgent
            | Key::RequestedRegion
            | Key::PrincipalArn
            | Key::PrincipalAccount
            | Key::PrincipalType
            | Key::PrincipalIsAwsService
            | Key::ViaAwsService
            | Key::ResourceAccount
            | Key::TokenIssueTime
            | Key::UserName
            | Key::UserId
            | Key::ScaledService
            | Key::Subject(_)
            | Key::PrincipalTag(_) => Vec::new(),
        }
    }

    /// Of a query of an index, they are those of the index. A request whose keys cannot be found is refused by its validation.
    fn partition_keys(&self, table: &Arc<TableDescription>, at: usize) -> Values<'a> {
        let owned = |value: AttributeValue| Some(Cow::Owned(text(&value)?.into_owned()));
        if let Some(query) = self.query {
            let partition = query.keys(table).map(|(partition, _)| partition).unwrap_or_default();
            return partition
                .into_iter()
                .nth(at)
                .and_then(|key| owned(key.into_attribute()))
                .into_iter()
                .collect();
        }
        // Only global indexes have partition keys of several attributes.
        if at > 0 {
            return Vec::new();
        }
        match self.statement {
            Some(statement) => {
                statement.partition_keys(table).into_iter().filter_map(owned).collect()
            }
            None => self
                .items
                .iter()
                .filter_map(|item| text(item.get(&table.key_schema.partition.name)?))
                .collect(),
        }
    }

    /// All attributes at the top of an item that the request names.
    fn attributes(&self, table: Option<&Arc<TableDescription>>) -> Values<'a> {
        let mut names: Vec<&str> =
            self.items.iter().flat_map(|item| item.iter().map(|(name, _)| name)).collect();
        names.extend(self.projection.into_iter().flat_map(Projection::attributes));
        names.extend(self.condition.into_iter().flat_map(Condition::attributes));
        let paths =
            self.update.into_iter().flat_map(|update| update.written().chain(update.read()));
        names.extend(paths.map(|path| &*path.head));
        let keys = self.query.zip(table).and_then(|(query, table)| query.keys(table));
        let keys = keys.into_iter().flat_map(|(_, names)| names).map(Cow::Owned);
        names.into_iter().map(Cow::Borrowed).chain(keys).collect()
    }
}

fn word<T: Choice + PartialEq>(choice: Option<T>) -> Option<&'static str> {
    T::WORDS.iter().find(|(_, meaning)| Some(*meaning) == choice).map(|(word, _)| *word)
}

/// A number has one form, however the request writes it.
fn text(value: &AttributeValue) -> Option<Cow<'_, str>> {
    if let AttributeValue::S(text) = value {
        Some(text.into())
    } else if let AttributeValue::N(number) = value {
        Some(number.to_string().into())
    } else if let AttributeValue::B(bytes) = value {
        Some(BASE64_STANDARD.encode(bytes).into())
    } else {
        None
    }
}
