//! From SET and REMOVE to an update. `set_add` is the ADD of expressions, and `set_delete` their DELETE.

use std::sync::Arc;

use stator_model::AttributeValue;

use super::StatementError;
use super::grammar::Change;
use super::term::{Form, Term};
use super::value::Binder;
use crate::function::Function;
use crate::update::{Action, Edit, NewValue, Operand};
use crate::{Fault, Path, Update};

impl Binder {
    pub(super) fn update(&mut self, changes: &[Change<'_>]) -> Result<Update, StatementError> {
        let action = |(target, value): &Change<'_>| {
            let target = target.path()?;
            let change = value.as_ref().map(|value| self.edit(&target, value)).transpose()?;
            Ok(Action { target, change: change.unwrap_or(Edit::Remove) })
        };
        let actions = changes.iter().map(action).collect::<Result<_, StatementError>>()?;
        Ok(Update::of_actions(actions)?)
    }

    fn edit(&mut self, target: &Path, term: &Term<'_>) -> Result<Edit, StatementError> {
        let value = match (&term.form, term.parts.as_slice()) {
            (Form::Call(name), _) if name == "set_add" => {
                return self.members("SET_ADD", target, term).map(Edit::Add);
            }
            (Form::Call(name), _) if name == "set_delete" => {
                return self.members("SET_DELETE", target, term).map(Edit::Delete);
            }
            (Form::Call(name), parts) if name == Function::ListAppend.name() => {
                self.pair(name, parts, "L", NewValue::ListAppend)?
            }
            (Form::Operator("+"), parts) => self.pair("+", parts, "N", NewValue::Sum)?,
            (Form::Operator("-"), parts) => self.pair("-", parts, "N", NewValue::Difference)?,
            _ => NewValue::Operand(self.source(term)?),
        };
        Ok(Edit::Set(value))
    }

    /// What `function(target, members)` adds or takes away.
    fn members(
        &mut self,
        function: &'static str,
        target: &Path,
        call: &Term<'_>,
    ) -> Result<Arc<AttributeValue>, StatementError> {
        let [set, members] = call.parts.as_slice() else {
            return Err(StatementError::SetArguments(function, call.at));
        };
        if set.path().ok().as_ref() != Some(target) {
            return Err(StatementError::SetTarget(function, call.at));
        }
        let may_be_set = matches!(members.form, Form::Bag | Form::Parameter(_));
        let members = may_be_set.then(|| self.value(members)).transpose()?;
        let members = members.filter(|value| matches!(value.type_name(), "SS" | "NS" | "BS"));
        // The service points at the first argument.
        members.map(Arc::new).ok_or(StatementError::SetMembers(function, set.at))
    }

    /// A value made of two operands, of which literals must have this type.
    fn pair(
        &mut self,
        operator: &str,
        parts: &[Term<'_>],
        wanted: &str,
        make: fn(Operand, Operand) -> NewValue,
    ) -> Result<NewValue, StatementError> {
        let mut typed = |term| {
            let operand = self.source(term)?;
            if let Operand::Value(value) = &operand
                && value.type_name() != wanted
            {
                let (operator, operand_type) = (operator.to_owned(), value.type_name().to_owned());
                return Err(StatementError::from(Fault::OperandType { operator, operand_type }));
            }
            Ok(operand)
        };
        let [left, right] = two(operator, parts)?;
        Ok(make(typed(left)?, typed(right)?))
    }

    /// Where a value comes from.
    fn source(&mut self, term: &Term<'_>) -> Result<Operand, StatementError> {
        match (&term.form, term.parts.as_slice()) {
            (Form::Name(_), _) => term.path().map(Operand::Path),
            (Form::Operator(symbol), _) => Err(StatementError::UpdateOperator(symbol)),
            (Form::Is(_), _) => Err(StatementError::UpdateOperator("is")),
            (Form::Call(name), parts) => match Function::named(name) {
                Ok(Function::IfNotExists) => {
                    let [path, otherwise] = two(name, parts)?;
                    if !matches!(path.form, Form::Name(_)) {
                        return Err(Fault::PathRequired { operator: name.clone() }.into());
                    }
                    Ok(Operand::IfNotExists(path.path()?, Box::new(self.source(otherwise)?)))
                }
                Ok(Function::ListAppend) => Err(Function::ListAppend.misused().into()),
                Ok(_) | Err(_) => Err(StatementError::UnknownFunction(name.clone(), term.at)),
            },
            _ => Ok(Operand::Value(Arc::new(self.value(term)?))),
        }
    }
}

fn two<'t, 'a>(operator: &str, parts: &'t [Term<'a>]) -> Result<&'t [Term<'a>; 2], Fault> {
    let wrong = |_| Fault::OperandCount { operator: operator.to_owned(), count: parts.len() };
    parts.try_into().map_err(wrong)
}
