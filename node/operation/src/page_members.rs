//! The members that the bodies of Query and Scan have in common: what is read, which of the items that are
//! read are returned, and what of them. The latter can be said by expressions or in the legacy form.

pub(crate) mod older;

use serde::de::MapAccess;
use stator_expression::{Condition, KeyCondition, Kind};
use stator_model::limits::{NAME_CHARS, NAME_CHARS_LEAST};
use stator_model::{AttributeMap, KeyRange};
use stator_protocol::{ApiError, Attributes, Entries, Member};

use crate::capacity::Charge;
use crate::condition::ItemCondition;
use crate::constraint::Violations;
use crate::expressions::{PlaceholderMembers, Wording};
use crate::legacy::condition_map::{ConditionMap, ConditionMembers};
use crate::legacy::conditions::ConditionalOperator;
use crate::legacy::{LegacyError, attributes_to_get, check_mixture, filter};
use crate::page::{Page, Shown, Subject, Wanted, check_select};
use crate::projected::worded;
use crate::read::Order;
use crate::{ReturnConsumedCapacity, TableReference};

/// Common members, as they were read.
#[derive(Default)]
pub(crate) struct PageMembers {
    table_name: Option<String>,
    index_name: Option<String>,
    /// Its bounds are reported in words of the operation.
    pub(crate) limit: Option<i32>,
    select: Option<String>,
    exclusive_start_key: Option<Attributes>,
    consistent_read: Option<bool>,
    return_consumed_capacity: Option<String>,
    filter_expression: Option<String>,
    projection_expression: Option<String>,
    placeholders: PlaceholderMembers,
    attributes_to_get: Option<Vec<String>>,
    filter: Option<Entries<ConditionMembers>>,
    conditional_operator: Option<String>,
}

/// The table, and members that are words of the model. `Select` and `ConditionalOperator` are looked at later.
pub(crate) struct PageWords {
    /// `None` if its name is a violation.
    table: Option<TableReference>,
    return_capacity: ReturnConsumedCapacity,
    /// The legacy filter.
    filter: Option<ConditionMap>,
}

/// What Query has beside them: the condition on keys, in either form.
pub(crate) struct KeyMembers<'a> {
    pub(crate) legacy: bool,
    pub(crate) expression: Option<&'a str>,
}

/// Which items are returned, and what of them.
struct Passing {
    filter: Option<Condition>,
    shown: Shown,
    key_condition: Option<KeyCondition>,
}

/// What is asked for, checked by every rule that needs no table.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Asked {
    pub(crate) table: TableReference,
    pub(crate) index: Option<String>,
    pub(crate) start: Option<AttributeMap>,
    pub(crate) filter: Option<ItemCondition>,
    limit: Option<usize>,
    pub(crate) consistent: bool,
    pub(crate) return_capacity: ReturnConsumedCapacity,
}

/// What the legacy filter is called.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum FilterName {
    QueryFilter,
    ScanFilter,
}

impl FilterName {
    const fn parameter(self) -> &'static str {
        match self {
            Self::QueryFilter => "QueryFilter",
            Self::ScanFilter => "ScanFilter",
        }
    }

    const fn path(self) -> &'static str {
        match self {
            Self::QueryFilter => "queryFilter",
            Self::ScanFilter => "scanFilter",
        }
    }
}

impl PageMembers {
    /// Reads the member if it is one of these, and skips it if it is not.
    pub(crate) fn read<'de, A: MapAccess<'de>>(
        &mut self,
        name: &str,
        member: Member<'_, A>,
    ) -> Result<(), A::Error> {
        match name {
            "TableName" => member.set(&mut self.table_name),
            "IndexName" => member.set(&mut self.index_name),
            "Limit" => member.set(&mut self.limit),
            "Select" => member.set(&mut self.select),
            "ExclusiveStartKey" => member.set(&mut self.exclusive_start_key),
            "ConsistentRead" => member.set(&mut self.consistent_read),
            "ReturnConsumedCapacity" => member.set(&mut self.return_consumed_capacity),
            "FilterExpression" => member.set(&mut self.filter_expression),
            "ProjectionExpression" => member.set(&mut self.projection_expression),
            "AttributesToGet" => member.set(&mut self.attributes_to_get),
            "QueryFilter" | "ScanFilter" => member.set(&mut self.filter),
            "ConditionalOperator" => member.set(&mut self.conditional_operator),
            _ => self.placeholders.read(name, member),
        }
    }

    /// Notes a `Limit`, a list of attributes or a name that is nothing. The service looks at these before all others.
    pub(crate) fn check_amounts(&self, violations: &mut Violations) {
        if self.limit.is_some_and(|limit| limit < 1) {
            violations.add_unshown("Limit", "have value greater than or equal to 1");
        }
        if self.attributes_to_get.as_ref().is_some_and(Vec::is_empty) {
            let path = attributes_to_get::PARAMETER;
            violations.add_unshown(path, "have length greater than or equal to 1");
        }
        if self.table_name.as_ref().is_some_and(String::is_empty) {
            violations.add_unshown("TableName", "have length greater than or equal to 1");
        }
    }

    /// The table, and the words among the members, checked against the model.
    ///
    /// # Errors
    /// ValidationException if no table is named.
    pub(crate) fn words(&mut self, violations: &mut Violations) -> Result<PageWords, ApiError> {
        let table = TableReference::among_members(self.table_name.take(), violations)?;
        let return_capacity =
            violations.choice("returnConsumedCapacity", self.return_consumed_capacity.as_deref());
        self.check_index_name(violations);
        let filter = self.filter.take().map(ConditionMap::new);
        Ok(PageWords { table, return_capacity: return_capacity.unwrap_or_default(), filter })
    }

    fn check_index_name(&self, violations: &mut Violations) {
        if let Some(index) = &self.index_name {
            violations.length("indexName", index, NAME_CHARS_LEAST, NAME_CHARS);
            violations.name_pattern("indexName", index);
        }
    }

    /// What is asked for, what of it is to be shown, and the condition on keys that is an expression.
    ///
    /// # Errors
    /// ValidationException.
    pub(crate) fn asked(
        mut self,
        name: FilterName,
        words: PageWords,
        keys: Option<&KeyMembers<'_>>,
    ) -> Result<(Asked, Shown, Option<KeyCondition>), ApiError> {
        let (index, start) = (self.index_name.take(), self.exclusive_start_key.take());
        let (limit, consistent) = (self.limit, self.consistent_read.unwrap_or(false));
        let PageWords { table, return_capacity, filter } = words;
        let passing = self.passing(name, (filter, index.is_some()), keys)?;
        let asked = Asked {
            table: table.expect("a wrong name was a violation"),
            index,
            start: start.map(start_key).transpose()?,
            filter: passing.filter.map(Into::into),
            limit: limit.and_then(|limit| usize::try_from(limit).ok()),
            consistent,
            return_capacity,
        };
        Ok((asked, passing.shown, passing.key_condition))
    }

    /// What they say, with the condition on keys if the operation has one. Both forms of a thing do not go
    /// together; a Scan checks its filter behind AttributesToGet, a Query before it (observed on the
    /// service).
    fn passing(
        self,
        name: FilterName,
        (filter, of_index): (Option<ConditionMap>, bool),
        keys: Option<&KeyMembers<'_>>,
    ) -> Result<Passing, ApiError> {
        self.check_forms(name, filter.is_some(), keys).map_err(worded)?;
        let given = self.given(keys);
        let mut expressions = self.placeholders.open(Wording::Bare, &given)?;
        let operator = self.conditional_operator.as_deref();
        let operator =
            ConditionalOperator::read(operator, filter.as_ref().map_or(0, ConditionMap::len));
        let operator = operator.map_err(worded)?;
        let attributes =
            || self.attributes_to_get.as_deref().map(attributes_to_get::projection).transpose();
        let conditions = || {
            filter
                .map(|filter| filter::condition(filter, operator))
                .transpose()
                .map(Option::flatten)
        };
        let (legacy_filter, attributes) = match name {
            FilterName::QueryFilter => {
                let filter = conditions().map_err(worded)?;
                (filter, attributes().map_err(worded)?)
            }
            FilterName::ScanFilter => {
                let attributes = attributes().map_err(worded)?;
                (conditions().map_err(worded)?, attributes)
            }
        };
        let filter = expressions.condition(Kind::Filter, self.filter_expression.as_deref())?;
        let projection = expressions.projection(self.projection_expression.as_deref())?;
        let key_condition = keys.and_then(|keys| keys.expression);
        let key_condition = expressions.key_condition(key_condition)?;
        expressions.finish()?;
        let mut violations = Violations::new();
        let select = violations.choice("select", self.select.as_deref());
        violations.finish()?;
        let parameter = projection.as_ref().map(|_| Kind::Projection.parameter());
        let parameter = parameter.or(attributes.as_ref().map(|_| attributes_to_get::PARAMETER));
        check_select(select, parameter, of_index)?;
        let shown = Shown::new(select, projection.or(attributes));
        Ok(Passing { filter: filter.or(legacy_filter), shown, key_condition })
    }

    /// The expressions, each with whether it is given, in the service's order.
    fn given(&self, keys: Option<&KeyMembers<'_>>) -> Vec<(Kind, bool)> {
        let mut given = vec![
            (Kind::Projection, self.projection_expression.is_some()),
            (Kind::Filter, self.filter_expression.is_some()),
        ];
        given.extend(keys.map(|keys| (Kind::KeyCondition, keys.expression.is_some())));
        given
    }

    fn check_forms(
        &self,
        name: FilterName,
        is_filtered: bool,
        keys: Option<&KeyMembers<'_>>,
    ) -> Result<(), LegacyError> {
        let both = keys.is_some_and(|keys| keys.legacy && keys.expression.is_some());
        let legacy = [
            (attributes_to_get::PARAMETER, self.attributes_to_get.is_some()),
            (name.parameter(), is_filtered),
            ("ConditionalOperator", self.conditional_operator.is_some()),
            ("KeyConditions", both),
        ];
        check_mixture(&legacy, &self.given(keys))
    }

    /// Whether the filter is said in the legacy form.
    pub(crate) fn has_legacy_filter(&self) -> bool {
        self.filter.is_some()
    }
}

/// `ExclusiveStartKey`, with what is wrong with a value that is none.
fn start_key(Attributes(start): Attributes) -> Result<AttributeMap, ApiError> {
    start.map_err(|error| {
        if error.is_enveloped() {
            return error.into();
        }
        ApiError::validation(format!("The provided starting key is invalid: {error}"))
    })
}

impl Asked {
    /// Whether it may take long to find out which large items pass the filter.
    pub(crate) fn asks_much(&self) -> bool {
        self.filter.as_ref().is_some_and(ItemCondition::asks_much)
    }

    /// The page that holds what is asked for in this range.
    pub(crate) fn page(
        self,
        subject: Subject,
        range: KeyRange,
        order: Order,
        shown: Shown,
    ) -> Page {
        Page::new(Wanted {
            subject,
            consistent: self.consistent,
            range,
            order,
            limit: self.limit,
            filter: self.filter,
            shown,
            charge: Charge::new(self.return_capacity, &self.table),
        })
    }
}
