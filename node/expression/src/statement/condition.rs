//! From a WHERE to a condition. Its predicates are built, and so checked, like those of expressions.

use std::sync::Arc;

use stator_model::AttributeValue;

use super::StatementError;
use super::term::{Form, Term};
use super::value::Binder;
use crate::condition::Operator;
use crate::function::Function;
use crate::{Comparator, Condition, Fault, Operand, limits};

impl Binder {
    /// A condition of at most so many levels. Other nodes take none of more than [`limits::OPERATORS`].
    pub(super) fn condition(
        &mut self,
        term: &Term<'_>,
        levels: usize,
    ) -> Result<Condition, StatementError> {
        let below = levels.checked_sub(1).ok_or(StatementError::TooDeep)?;
        match (&term.form, term.parts.as_slice()) {
            (Form::Operator("and"), parts) => self.conditions(parts, below).map(Condition::And),
            (Form::Operator("or"), parts) => self.conditions(parts, below).map(Condition::Or),
            (Form::Operator("not"), [part]) => self.condition(part, below).map(not),
            (Form::Operator("between"), parts) => self.predicate(Operator::Between, parts),
            (Form::Operator("in"), [value, options]) => self.one_of(value, options),
            (Form::Operator(symbol), parts) => {
                let comparator = comparator(symbol);
                self.compare(
                    comparator.ok_or(StatementError::ConditionOperator(symbol))?,
                    parts,
                    below,
                )
            }
            (Form::Is(name), [value]) => self.is(value, name),
            (Form::Call(name), parts) => {
                let function = function(name, term)?;
                if !function.is_condition() {
                    return Err(StatementError::NoCondition(term.at));
                }
                self.predicate(Operator::Call(function), parts)
            }
            _ => Err(StatementError::NoCondition(term.at)),
        }
    }

    fn conditions(
        &mut self,
        terms: &[Term<'_>],
        levels: usize,
    ) -> Result<Vec<Condition>, StatementError> {
        let mut conditions = Vec::with_capacity(terms.len());
        for term in terms {
            conditions.push(self.condition(term, levels)?);
        }
        Ok(conditions)
    }

    fn predicate<'t>(
        &mut self,
        operator: Operator,
        terms: impl IntoIterator<Item = &'t Term<'t>>,
    ) -> Result<Condition, StatementError> {
        let operands = terms.into_iter().map(|term| self.operand(term));
        Ok(operator.build(operands.collect::<Result<_, _>>()?)?)
    }

    /// A condition may be compared with a boolean: `begins_with(a, 'x') = true`.
    fn compare(
        &mut self,
        comparator: Comparator,
        parts: &[Term<'_>],
        levels: usize,
    ) -> Result<Condition, StatementError> {
        let is_equality = matches!(comparator, Comparator::Equal | Comparator::NotEqual);
        let (condition, flag) = match parts {
            [left, right] if is_equality && left.is_condition() => (left, right),
            [left, right] if is_equality && right.is_condition() => (right, left),
            _ => return self.predicate(Operator::Compare(comparator), parts),
        };
        let condition = self.condition(condition, levels)?;
        let AttributeValue::Bool(flag) = self.value(flag)? else {
            return Err(StatementError::NoCondition(flag.at));
        };
        Ok(if flag == (comparator == Comparator::Equal) { condition } else { not(condition) })
    }

    fn one_of(&mut self, value: &Term<'_>, list: &Term<'_>) -> Result<Condition, StatementError> {
        let is_list = matches!(list.form, Form::List | Form::Bag);
        let options = if is_list { list.parts.as_slice() } else { &[] };
        match options.len() {
            0 => Err(StatementError::NoOptions),
            1..=limits::IN_OPERANDS => {
                self.predicate(Operator::In, std::iter::once(value).chain(options))
            }
            count => Err(Fault::TooManyInOperands { count }.into()),
        }
    }

    fn is(&mut self, term: &Term<'_>, name: &'static str) -> Result<Condition, StatementError> {
        if matches!(term.form, Form::Call(_) | Form::Operator(_) | Form::Is(_)) {
            return Err(StatementError::IsOperand);
        }
        let type_name = match name {
            "missing" => {
                return self.predicate(Operator::Call(Function::AttributeNotExists), [term]);
            }
            "null" => "NULL",
            "bool" | "boolean" => "BOOL",
            "blob" => "B",
            "string" => "S",
            "numeric" => "N",
            "struct" | "tuple" => "M",
            "list" => "L",
            other => return Err(StatementError::IsType(other, term.at)),
        };
        let wanted = Operand::Value(Arc::new(AttributeValue::S(type_name.to_owned())));
        Ok(Operator::Call(Function::AttributeType).build(vec![self.operand(term)?, wanted])?)
    }

    fn operand(&mut self, term: &Term<'_>) -> Result<Operand, StatementError> {
        match (&term.form, term.parts.as_slice()) {
            (Form::Name(_), _) => term.path().map(Operand::Path),
            (Form::Operator(symbol), _) => Err(StatementError::ConditionOperator(symbol)),
            (Form::Call(name), parts) => match (function(name, term)?, parts) {
                (Function::Size, [of]) => Ok(Operand::Size(Box::new(self.operand(of)?))),
                (Function::Size, _) => {
                    Err(Fault::OperandCount { operator: name.clone(), count: parts.len() }.into())
                }
                (other, _) => Err(other.misused().into()),
            },
            _ => Ok(Operand::Value(Arc::new(self.value(term)?))),
        }
    }
}

impl Term<'_> {
    /// Whether it holds or does not, and has no value.
    fn is_condition(&self) -> bool {
        match (&self.form, self.parts.as_slice()) {
            (Form::Operator("and" | "or" | "not" | "between" | "in") | Form::Is(_), _) => true,
            (Form::Operator(symbol), _) => comparator(symbol).is_some(),
            (Form::Call(name), _) => Function::named(name).is_ok_and(Function::is_condition),
            _ => false,
        }
    }
}

/// The function of conditions that a call names.
fn function(name: &str, call: &Term<'_>) -> Result<Function, StatementError> {
    let known = Function::named(name).ok().filter(|function| !function.is_of_updates());
    known.ok_or_else(|| StatementError::UnknownFunction(name.to_owned(), call.at))
}

fn comparator(symbol: &str) -> Option<Comparator> {
    Some(match symbol {
        "=" => Comparator::Equal,
        "<>" | "!=" => Comparator::NotEqual,
        "<" => Comparator::Less,
        "<=" => Comparator::LessOrEqual,
        ">" => Comparator::Greater,
        ">=" => Comparator::GreaterOrEqual,
        _ => return None,
    })
}

fn not(condition: Condition) -> Condition {
    Condition::Not(Box::new(condition))
}
