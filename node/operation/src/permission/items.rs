//! The demands of requests about items. A batch has one for each table, a transaction one for each of its actions.

use stator_expression::Projection;
use stator_model::AttributeMap;
use stator_protocol::ApiError;

use super::{Facts, Judge, Resource};
use crate::options::{ReturnValues, Select};
use crate::page::Shown;
use crate::page_members::Asked;
use crate::transaction::transact_write_items::Write;
use crate::{ItemRequest, Kind, delete_item, get_item, put_item, query, update_item};

type Checked = Result<(), ApiError>;

const DELETE: &str = "dynamodb:DeleteItem";

impl Judge<'_> {
    /// Judges a request about items. Statements of a batch that are denied get their errors, and the others go on.
    ///
    /// # Errors
    /// AccessDeniedException.
    pub fn items(self, request: &mut ItemRequest) -> Checked {
        if !self.catalog.has_resource_policies() && !self.guard.watches_items() {
            return Ok(());
        }
        match request {
            ItemRequest::GetItem(input) => self.get(input, None),
            ItemRequest::PutItem(input) => self.put(input, None),
            ItemRequest::UpdateItem(input) => self.update(input, None),
            ItemRequest::DeleteItem(input) => self.keyed(DELETE, input, None),
            ItemRequest::Query(input) => {
                self.page("dynamodb:Query", &input.asked, &input.shown, Some(input))
            }
            ItemRequest::Scan(input) => {
                self.page("dynamodb:Scan", &input.asked, &input.shown, None)
            }
            ItemRequest::SearchVectors(input) => self.ask(
                ("dynamodb:SearchVectors", Kind::Read),
                Resource::Index(input.table.name(), &input.index),
                &Facts {
                    search: Some(input),
                    capacity: Some(input.return_capacity),
                    ..Facts::default()
                },
            ),
            ItemRequest::BatchGetItem(input) => input.tables.iter().try_for_each(|wanted| {
                let keys: Vec<&AttributeMap> = wanted.keys.iter().collect();
                let projection = wanted.projection.as_ref().map(|given| &given.projection);
                let facts = Facts {
                    items: &keys,
                    capacity: Some(input.return_capacity),
                    ..selected(projection)
                };
                self.ask(
                    ("dynamodb:BatchGetItem", Kind::Read),
                    Resource::Table(wanted.table.name()),
                    &facts,
                )
            }),
            ItemRequest::BatchWriteItem(input) => input.items().try_for_each(|(table, items)| {
                let facts = Facts {
                    items: &items,
                    capacity: Some(input.return_capacity),
                    ..Facts::default()
                };
                self.ask(
                    ("dynamodb:BatchWriteItem", Kind::Write),
                    Resource::Table(table.name()),
                    &facts,
                )
            }),
            ItemRequest::TransactGetItems(input) => {
                input.0.iter().try_for_each(|get| self.get(get, Some("TransactGetItems")))
            }
            ItemRequest::TransactWriteItems(input) => {
                let transaction = Some("TransactWriteItems");
                input.actions.iter().try_for_each(|action| match action {
                    Write::Check(input) => {
                        self.keyed("dynamodb:ConditionCheckItem", input, transaction)
                    }
                    Write::Put(input) => self.put(input, transaction),
                    Write::Delete(input) => self.keyed(DELETE, input, transaction),
                    Write::Update(input) => self.update(input, transaction),
                })
            }
            ItemRequest::Statements(request) => request.judge(self),
        }
    }

    fn get(self, input: &get_item::Input, transaction: Option<&'static str>) -> Checked {
        let capacity = Some(input.return_capacity);
        let facts = Facts {
            items: &[&input.key],
            capacity,
            transaction,
            ..selected(input.projection.as_ref())
        };
        self.ask(("dynamodb:GetItem", Kind::Read), Resource::Table(input.table.name()), &facts)
    }

    fn put(self, input: &put_item::Input, transaction: Option<&'static str>) -> Checked {
        let facts = Facts {
            items: &[&input.item],
            condition: input.precondition.condition(),
            return_values: returned(
                ReturnValues::None,
                input.return_old || input.precondition.shows_item(),
            ),
            capacity: Some(input.return_capacity),
            transaction,
            ..Facts::default()
        };
        self.ask(("dynamodb:PutItem", Kind::Write), Resource::Table(input.table.name()), &facts)
    }

    fn update(self, input: &update_item::Input, transaction: Option<&'static str>) -> Checked {
        let facts = Facts {
            items: &[&input.key],
            condition: input.precondition.condition(),
            update: Some(&input.update),
            return_values: returned(input.return_values, input.precondition.shows_item()),
            capacity: Some(input.return_capacity),
            transaction,
            ..Facts::default()
        };
        self.ask(("dynamodb:UpdateItem", Kind::Write), Resource::Table(input.table.name()), &facts)
    }

    /// A delete or a check.
    fn keyed(
        self,
        action: &'static str,
        input: &delete_item::Input,
        transaction: Option<&'static str>,
    ) -> Checked {
        let facts = Facts {
            items: &[&input.key],
            condition: input.precondition.condition(),
            return_values: returned(
                ReturnValues::None,
                input.return_old || input.precondition.shows_item(),
            ),
            capacity: Some(input.return_capacity),
            transaction,
            ..Facts::default()
        };
        self.ask((action, Kind::Write), Resource::Table(input.table.name()), &facts)
    }

    fn page(
        self,
        action: &'static str,
        asked: &Asked,
        shown: &Shown,
        query: Option<&query::Input>,
    ) -> Checked {
        let (select, projection) = match shown {
            Shown::Count => (Select::Count, None),
            Shown::Projected if asked.index.is_some() => (Select::AllProjectedAttributes, None),
            Shown::All | Shown::Projected => (Select::AllAttributes, None),
            Shown::Parts(projection) => (Select::SpecificAttributes, Some(projection)),
        };
        let facts = Facts {
            query,
            projection,
            condition: asked.filter.as_ref().map(|filter| filter.condition()),
            select: Some(select),
            capacity: Some(asked.return_capacity),
            ..Facts::default()
        };
        self.ask(
            (action, Kind::Read),
            Resource::of_page(asked.table.name(), asked.index.as_deref()),
            &facts,
        )
    }
}

/// A read without a projection selects all attributes, though it has no `Select`.
pub(crate) fn selected(projection: Option<&Projection>) -> Facts<'_> {
    let select = projection.map_or(Select::AllAttributes, |_| Select::SpecificAttributes);
    Facts { projection, select: Some(select), ..Facts::default() }
}

/// A failed condition that shows the item counts as `ALL_OLD`. Else it would be a way around `dynamodb:Attributes`.
pub(crate) const fn returned(asked: ReturnValues, shows_old_item: bool) -> Option<ReturnValues> {
    Some(if shows_old_item { ReturnValues::AllOld } else { asked })
}
