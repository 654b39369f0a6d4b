//! The members that every statement of a request has: its text, its parameters, and what a failed condition shows.

use serde::de::{MapAccess, SeqAccess};
use stator_expression::limits::STATEMENT_CHARS;
use stator_expression::statement::Template;
use stator_model::AttributeValue;
use stator_protocol::{ApiError, JsonKind, Member, Scope, Shape, ValueError};

use super::{Named, refused};
use crate::constraint::Violations;
use crate::options::ReturnValuesOnConditionCheckFailure;

/// A statement, as it was read.
#[derive(Default)]
pub(super) struct Given {
    statement: Option<String>,
    parameters: Option<Parameters>,
    on_failure: Option<String>,
}

/// The values, and the first thing that is wrong with one.
#[derive(Default)]
struct Parameters {
    values: Vec<AttributeValue>,
    refusal: Option<ValueError>,
}

impl Shape for Parameters {
    fn mismatch(found: JsonKind) -> String {
        found.instead_of_list()
    }

    fn from_array<'de, A: SeqAccess<'de>>(array: A, scope: &Scope) -> Result<Self, A::Error> {
        Ok(Self { values: Vec::from_array(array, scope)?, refusal: scope.take_refusal() })
    }
}

impl Given {
    /// Reads a member that is one of these, and ignores any other.
    pub(super) fn read<'de, A: MapAccess<'de>>(
        &mut self,
        name: &str,
        member: Member<'_, A>,
    ) -> Result<(), A::Error> {
        match name {
            "Statement" => member.set(&mut self.statement),
            "Parameters" => member.set(&mut self.parameters),
            "ReturnValuesOnConditionCheckFailure" => member.set(&mut self.on_failure),
            _ => member.ignore(),
        }
    }

    /// Notes the constraints of the model that it breaks, at paths that begin with `within`. Returns whether a failed condition
    /// shows the item.
    pub(super) fn check(&self, within: &str, violations: &mut Violations) -> bool {
        let path = format_args!("{within}statement");
        if let Some(text) = violations.required(path, self.statement.as_ref()) {
            violations.length(path, text, 1, STATEMENT_CHARS);
        }
        if self.parameters.as_ref().is_some_and(|it| it.values.is_empty()) {
            let constraint = "have length greater than or equal to 1";
            violations.add("[]", format_args!("{within}parameters"), constraint);
        }
        let path = format_args!("{within}returnValuesOnConditionCheckFailure");
        let on_failure = violations.choice(path, self.on_failure.as_deref());
        matches!(on_failure, Some(ReturnValuesOnConditionCheckFailure::AllOld))
    }

    /// Text and parameters as bytes that no others have.
    pub(super) fn put_bytes(&self, out: &mut Vec<u8>) {
        let text = self.statement.as_deref().unwrap_or_default();
        let values = self.parameters.as_ref().map_or(&[][..], |it| &it.values);
        out.extend((text.len() as u64).to_be_bytes());
        out.extend(text.as_bytes());
        out.extend((values.len() as u64).to_be_bytes());
        values.iter().for_each(|value| stator_model::binary::put_value(value, out));
    }

    /// What it counts for in the size of a transaction.
    pub(super) fn bytes(&self) -> usize {
        let values = self.parameters.iter().flat_map(|it| &it.values).map(AttributeValue::size);
        self.statement.as_ref().map_or(0, String::len) + values.sum::<usize>()
    }

    /// The refusal of a parameter. PartiQL has the older words.
    pub(super) fn bad_parameter(&self) -> Option<ApiError> {
        let refusal = self.parameters.as_ref()?.refusal.as_ref()?;
        Some(ApiError::validation(refusal.in_old_words()))
    }

    /// The statement. First its syntax is checked, then its parameters, then its operands and paths.
    pub(super) fn parse(self) -> Result<Named, ApiError> {
        let template = Template::parse(self.statement.as_deref().unwrap_or_default());
        let template = template.map_err(refused)?;
        if let Some(refusal) = self.bad_parameter() {
            return Err(refusal);
        }
        Named::new(template.bind(self.parameters.unwrap_or_default().values).map_err(refused)?)
    }
}

/// Notes if a list of statements is absent, empty or too long.
pub(super) fn check_count<T>(
    (path, most): (&str, usize),
    list: Option<Vec<T>>,
    violations: &mut Violations,
) -> Vec<T> {
    let list = violations.required(path, list);
    match list.as_ref().map(Vec::len) {
        Some(0) => violations.add("[]", path, "have length greater than or equal to 1"),
        Some(count) if count > most => {
            violations.add_unshown(path, &format!("have length less than or equal to {most}"));
        }
        Some(_) | None => {}
    }
    list.unwrap_or_default()
}
