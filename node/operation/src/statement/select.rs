//! SELECT as GetItem, Query or Scan.

mod ranges;

use std::sync::Arc;

use stator_expression::KeyTest;
use stator_expression::statement::{Reach, Select};
use stator_model::{AttributeMap, KeyRange, KeySchema, TableDescription};
use stator_protocol::ApiError;

pub(super) use self::ranges::check_order;
use super::outcome::Finish;
use super::{Options, Plan, next_token, refused};
use crate::capacity::Charge;
use crate::condition::ItemCondition;
use crate::page::{Page, Shown, Subject, Wanted};
use crate::read::Order;
use crate::{ReadCommand, TableReference, get_item, keys};

/// A SELECT that suits its table.
pub(super) struct Selection {
    reference: TableReference,
    subject: Subject,
    options: Options,
    select: Select,
    reach: Reach,
    /// The key of the table or index.
    keys: KeySchema,
    /// What is read, in this order.
    ranges: Vec<KeyRange>,
    /// The order inside of each range.
    order: Order,
}

impl Selection {
    /// Finds out what a SELECT has to read.
    ///
    /// # Errors
    /// ValidationException: the index, then ConsistentRead, then paths, keys and order.
    pub(super) fn new(
        (reference, index): (TableReference, Option<&str>),
        select: Select,
        table: &Arc<TableDescription>,
        options: Options,
    ) -> Result<Self, ApiError> {
        let (subject, keys) = subject(table, index)?;
        subject.check_consistent(options.consistent).map_err(|_| {
            ApiError::validation(
                "Strongly consistent read is not supported on Global Secondary Indexes",
            )
        })?;
        keys::must_be_scalar(&select.nested_attributes(), table)?;
        let reach = select.condition.as_ref().map(|condition| Reach::of(condition, &keys));
        let reach = reach.transpose().map_err(refused)?.unwrap_or(Reach::Everything);
        let (ranges, order) = ranges::of(&reach, &select.order, &subject, &keys)?;
        Ok(Self { reference, subject, options, select, reach, keys, ranges, order })
    }

    /// The key of the only item that it can find, if it names one of a table.
    pub(super) fn key(&self) -> Option<AttributeMap> {
        let Reach::Branches(branches) = &self.reach else { return None };
        let ([branch], false) = (branches.as_slice(), self.subject.is_index()) else { return None };
        let mut key = AttributeMap::new();
        key.insert(self.keys.partition.name.clone(), branch.partition.as_ref().clone());
        if let Some(sort) = &self.keys.sort {
            let [KeyTest::Equal(value)] = branch.sort.as_slice() else { return None };
            key.insert(sort.name.clone(), value.as_ref().clone());
        }
        Some(key)
    }

    /// What the items in the ranges must be, unless all will do.
    fn take_filter(&mut self) -> Option<ItemCondition> {
        let is_exact = match &self.reach {
            Reach::Everything => false,
            Reach::Branches(branches) => branches.iter().all(|branch| branch.is_exact),
        };
        self.select.condition.take().filter(|_| !is_exact).map(Into::into)
    }

    /// The GetItem of its [key](Self::key).
    pub(super) fn into_get(mut self, key: AttributeMap) -> (get_item::Input, Finish) {
        let filter = self.take_filter();
        let Options { consistent, capacity: return_capacity, .. } = self.options;
        let table = self.reference;
        let input = get_item::Input { table, key, projection: None, consistent, return_capacity };
        let projection = self.select.projection;
        (input, Finish { filter, projection, ..Finish::of(Plan::GetItem) })
    }

    /// The read of a page that looks at so many items, and begins behind the key of a NextToken.
    ///
    /// # Errors
    /// ValidationException if an index lacks what is asked of it, or the key is in none of the ranges.
    pub(super) fn into_read(
        mut self,
        limit: Option<usize>,
        start: Option<&AttributeMap>,
    ) -> Result<(ReadCommand, Finish), ApiError> {
        if let (Some(key), None) = (self.key(), start) {
            let table = Arc::clone(self.subject.table());
            let (input, finish) = self.into_get(key);
            return Ok((ReadCommand::GetItem(input.validate(&table)?), finish));
        }
        let filter = self.take_filter();
        let Self { subject, options, order, mut ranges, .. } = self;
        let shown = self.select.projection.map_or(Shown::Projected, Shown::Parts);
        subject.check_shown(&shown)?;
        let plan = if self.reach == Reach::Everything { Plan::Scan } else { Plan::Query };
        // In a Scan of an index, what its entries lack is missing.
        if let (Some(filter), Plan::Query) = (&filter, plan) {
            subject.check_filter(filter)?;
        }
        if let Some(start) = start {
            let start = subject.start(start).map_err(|_| next_token::invalid())?;
            ranges = ranges::behind(ranges, &start, order).ok_or_else(next_token::invalid)?;
        }
        let charge = Charge::new(options.capacity, &self.reference);
        let consistent = options.consistent;
        let wanted =
            |range| Wanted { subject, consistent, range, order, limit, filter, shown, charge };
        Ok((ReadCommand::Page(Box::new(Page::of_ranges(ranges, wanted))), Finish::of(plan)))
    }
}

/// The table or its index of this name, and the key of that.
pub(super) fn subject(
    table: &Arc<TableDescription>,
    index: Option<&str>,
) -> Result<(Subject, KeySchema), ApiError> {
    let local = table.local_indexes.iter().map(|index| &*index.name);
    let mut names = local.chain(table.global_indexes.iter().map(|index| &*index.name));
    if index.is_some_and(|index| !names.any(|name| name == index)) {
        return Err(ApiError::validation("The table does not have the specified index"));
    }
    let subject = Subject::new(table, index)?;
    let keys = subject.keys();
    let ([partition], [] | [_]) = (keys.partition.as_slice(), keys.sort.as_slice()) else {
        return Err(ApiError::validation(
            "PartiQL statements cannot be executed on tables with multi-attribute HASH keys or \
             multi-attribute RANGE keys.",
        ));
    };
    Ok((subject, KeySchema { partition: partition.clone(), sort: keys.sort.first().cloned() }))
}
