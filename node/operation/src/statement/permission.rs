//! The demands of statements: one each ("IAM security policies with PartiQL for DynamoDB", developer guide).

use std::sync::Arc;

use stator_expression::statement::{Addressed, Reach, Verb};
use stator_model::{AttributeMap, AttributeValue, TableDescription};
use stator_protocol::ApiError;

use super::{Named, Options, StatementRequest, select, write};
use crate::Kind;
use crate::options::{ReturnValues, Select};
use crate::permission::{Facts, Judge, Resource, returned, selected};

impl StatementRequest {
    pub(crate) fn judge(&mut self, judge: Judge<'_>) -> Result<(), ApiError> {
        match self {
            Self::One(input) => input.statement.judge(judge, input.options, None),
            Self::Transaction(input) => {
                let mut members = input.members.iter();
                members.try_for_each(|(it, options)| {
                    it.judge(judge, *options, Some("ExecuteTransaction"))
                })
            }
            Self::Batch(input) => {
                for member in &mut input.members {
                    if let Ok((statement, options)) = member
                        && let Err(denied) = statement.judge(judge, *options, None)
                    {
                        *member = Err(denied);
                    }
                }
                Ok(())
            }
        }
    }
}

impl Named {
    fn judge(
        &self,
        judge: Judge<'_>,
        options: Options,
        transaction: Option<&'static str>,
    ) -> Result<(), ApiError> {
        let written = |asked| Facts {
            return_values: returned(asked, options.shows_item),
            ..Facts::default()
        };
        let inserted: [&AttributeMap; 1];
        let (action, facts) = match &self.verb {
            Verb::Select(select) => {
                let mut facts = Facts {
                    condition: select.condition.as_ref(),
                    ..selected(select.projection.as_ref())
                };
                if self.index.is_some() && select.projection.is_none() {
                    facts.select = Some(Select::AllProjectedAttributes);
                }
                ("dynamodb:PartiQLSelect", facts)
            }
            Verb::Insert(item) => {
                inserted = [item];
                (
                    "dynamodb:PartiQLInsert",
                    Facts { items: &inserted, ..written(ReturnValues::None) },
                )
            }
            Verb::Update { update, condition, returning } => {
                let facts = written(returning.map_or(ReturnValues::None, write::return_values));
                (
                    "dynamodb:PartiQLUpdate",
                    Facts { update: Some(update), condition: condition.as_ref(), ..facts },
                )
            }
            Verb::Delete { condition, returns_old } => {
                let facts =
                    written(if *returns_old { ReturnValues::AllOld } else { ReturnValues::None });
                ("dynamodb:PartiQLDelete", Facts { condition: condition.as_ref(), ..facts })
            }
            Verb::Exists(condition) => (
                "dynamodb:ConditionCheckItem",
                Facts { condition: condition.as_ref(), ..written(ReturnValues::None) },
            ),
        };
        let facts =
            Facts { statement: Some(self), capacity: Some(options.capacity), transaction, ..facts };
        let kind = if self.reads() { Kind::Read } else { Kind::Write };
        judge.ask(
            (action, kind),
            Resource::of_page(self.table.name(), self.index.as_deref()),
            &facts,
        )
    }

    /// The partition keys that it reaches, found as its plan finds them. None if it scans, or cannot be carried out.
    pub(crate) fn partition_keys(&self, table: &Arc<TableDescription>) -> Vec<AttributeValue> {
        let of = |item: &AttributeMap| {
            item.get(&table.key_schema.partition.name).cloned().into_iter().collect()
        };
        match &self.verb {
            Verb::Insert(item) => of(item),
            Verb::Update { condition, .. }
            | Verb::Delete { condition, .. }
            | Verb::Exists(condition) => Addressed::new(condition.clone(), &table.key_schema)
                .map(|it| of(&it.key))
                .unwrap_or_default(),
            Verb::Select(select) => {
                let keys = select::subject(table, self.index.as_deref()).ok();
                match select
                    .condition
                    .as_ref()
                    .zip(keys)
                    .map(|(it, (_, keys))| Reach::of(it, &keys))
                {
                    Some(Ok(Reach::Branches(all))) => {
                        all.iter().map(|it| it.partition.as_ref().clone()).collect()
                    }
                    Some(Ok(Reach::Everything) | Err(_)) | None => Vec::new(),
                }
            }
        }
    }
}
