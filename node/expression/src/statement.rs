//! PartiQL statements ("PartiQL - a SQL-compatible query language for Amazon DynamoDB", developer guide).
//!
//! ```text
//! text ─ parse ─► Template ─ bind(parameters) ─► Statement ─ with the key of a table ─► Reach, Addressed
//! ```
//!
//! A statement comes to the same [`Condition`], [`Update`] and [`Projection`] as expressions do: there is one evaluator.
//!
//! IMPORTANT: the text is parsed before its parameters are known, and they enter as values. So no parameter can change what a
//! statement does, whatever it contains.

mod addressed;
mod condition;
mod error;
mod grammar;
mod keywords;
mod operators;
mod reach;
mod term;
mod token;
mod update;
mod value;

use stator_model::limits::{NAME_CHARS, NAME_CHARS_LEAST};
use stator_model::{AttributeValue, Item};

use self::grammar::{Clauses, Source};
use self::term::Term;
use self::value::Binder;
use crate::{Condition, Path, PathElement, Projection, Update, limits};

pub use addressed::Addressed;
pub use error::{Position, StatementError};
pub use reach::{Branch, Reach};

/// A statement whose syntax is right, without the values of its parameters.
#[derive(Debug)]
pub struct Template<'a> {
    source: Source,
    clauses: Clauses<'a>,
    /// How many `?` it has.
    parameters: usize,
}

/// A statement, checked by every rule that needs no table.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Statement {
    /// The name of the table.
    pub table: String,
    /// The name of an index of it.
    pub index: Option<String>,
    /// What is done there.
    pub verb: Verb,
}

/// What a statement does.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Verb {
    /// `SELECT`
    Select(Select),
    /// `EXISTS(SELECT … WHERE this)`
    Exists(Option<Condition>),
    /// `INSERT INTO … VALUE this`
    Insert(Item),
    /// `UPDATE`
    Update {
        /// SET and REMOVE.
        update: Update,
        /// WHERE.
        condition: Option<Condition>,
        /// RETURNING.
        returning: Option<Returning>,
    },
    /// `DELETE`
    Delete {
        /// WHERE.
        condition: Option<Condition>,
        /// Whether it has `RETURNING ALL OLD *`.
        returns_old: bool,
    },
}

/// The clauses of a SELECT.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Select {
    /// What is selected; `None` is `*`.
    pub projection: Option<Projection>,
    /// WHERE.
    pub condition: Option<Condition>,
    /// ORDER BY.
    pub order: Vec<OrderBy>,
}

/// One term of an ORDER BY.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OrderBy {
    /// The attribute.
    pub name: String,
    /// Whether it says DESC.
    pub is_descending: bool,
}

/// What a write returns.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Returning {
    /// `ALL OLD *`
    AllOld,
    /// `ALL NEW *`
    AllNew,
    /// `MODIFIED OLD *`
    ModifiedOld,
    /// `MODIFIED NEW *`
    ModifiedNew,
}

impl Select {
    /// The attributes into which it looks, which can be no keys; one may be there twice.
    pub fn nested_attributes(&self) -> Vec<&str> {
        let selected = self.projection.iter().flat_map(Projection::nested_attributes);
        selected.chain(self.condition.iter().flat_map(Condition::nested_attributes)).collect()
    }
}

impl Returning {
    const fn words(self) -> &'static str {
        match self {
            Self::AllOld => "ALL OLD *",
            Self::AllNew => "ALL NEW *",
            Self::ModifiedOld => "MODIFIED OLD *",
            Self::ModifiedNew => "MODIFIED NEW *",
        }
    }
}

impl<'a> Template<'a> {
    /// Reads a statement. Time and memory are in proportion to the text, and the stack is bounded.
    ///
    /// # Errors
    /// If the text is too long, nested too deeply, or not of the grammar.
    pub fn parse(text: &'a str) -> Result<Self, StatementError> {
        grammar::statement(text)
    }

    /// The statement with these values in place of its `?`, in their order.
    ///
    /// # Errors
    /// If there are more or fewer values than `?`, or they are too large; then the first fault of names, operands and paths.
    pub fn bind(self, parameters: Vec<AttributeValue>) -> Result<Statement, StatementError> {
        if parameters.len() != self.parameters {
            return Err(StatementError::ParameterCount);
        }
        let is_insert = matches!(self.clauses, Clauses::Insert(_));
        // As with placeholders: conditions and updates go to other nodes. An item has a limit of its own.
        let bytes: usize = parameters.iter().map(AttributeValue::size).sum();
        if !is_insert && bytes > limits::SUBSTITUTION_BYTES {
            return Err(StatementError::LargeParameters);
        }
        let (table, index) = names(self.source, is_insert)?;
        let verb = Binder::new(parameters).verb(self.clauses)?;
        Ok(Statement { table, index, verb })
    }
}

/// The table and the index of a FROM.
fn names(source: Source, is_insert: bool) -> Result<(String, Option<String>), StatementError> {
    if source.has_alias {
        return Err(StatementError::Alias);
    }
    if source.names.len() > 2 {
        return Err(StatementError::LongSource);
    }
    if !is_insert && source.names.iter().any(String::is_empty) {
        return Err(StatementError::EmptyName);
    }
    let is_allowed = |byte: u8| byte.is_ascii_alphanumeric() || matches!(byte, b'_' | b'.' | b'-');
    let is_name = |name: &String| {
        (NAME_CHARS_LEAST..=NAME_CHARS).contains(&name.len()) && name.bytes().all(is_allowed)
    };
    if !source.names.iter().all(is_name) {
        return Err(StatementError::TableName);
    }
    let mut names = source.names.into_iter();
    Ok((names.next().unwrap_or_default(), names.next()))
}

impl Binder {
    fn verb(&mut self, clauses: Clauses<'_>) -> Result<Verb, StatementError> {
        Ok(match clauses {
            Clauses::Select { columns, condition, order, is_check } => {
                let projection = columns.as_deref().map(projection).transpose()?;
                let condition = self.where_clause(condition.as_ref(), limits::OPERATORS)?;
                let order = order.iter().map(order_by).collect::<Result<Vec<_>, _>>()?;
                match (is_check, &condition) {
                    (true, _) => Verb::Exists(condition),
                    (false, None) if !order.is_empty() => {
                        return Err(StatementError::OrderWithoutWhere);
                    }
                    (false, _) => Verb::Select(Select { projection, condition, order }),
                }
            }
            Clauses::Insert(item) => Verb::Insert(self.item(&item)?),
            Clauses::Update { changes, condition, returning } => Verb::Update {
                update: self.update(&changes)?,
                condition: self.where_clause(condition.as_ref(), limits::OPERATORS)?,
                returning,
            },
            Clauses::Delete { condition, returning } => {
                // Its command has one more level: "there is no item, or".
                let condition = self.where_clause(condition.as_ref(), limits::OPERATORS - 1)?;
                if let Some(other) = returning.filter(|it| *it != Returning::AllOld) {
                    return Err(StatementError::DeleteReturning(other.words()));
                }
                Verb::Delete { condition, returns_old: returning.is_some() }
            }
        })
    }

    fn where_clause(
        &mut self,
        term: Option<&Term<'_>>,
        levels: usize,
    ) -> Result<Option<Condition>, StatementError> {
        term.map(|term| self.condition(term, levels)).transpose()
    }
}

/// Each selected path comes under its last name and the indexes behind that: `a.b` as `b`, `a.l[1]` as `l[1]`.
fn projection(columns: &[Term<'_>]) -> Result<Projection, StatementError> {
    let mut named = std::collections::BTreeMap::new();
    let mut paths = Vec::new();
    for column in columns {
        let path: Path = column.path()?;
        let name = path.rest.iter().fold(path.head.to_string(), |name, step| match step {
            PathElement::Name(name) => name.to_string(),
            PathElement::Index(index) => format!("{name}[{index}]"),
        });
        if named.insert(name.clone(), path.clone()).is_some() {
            return Err(StatementError::SelectedTwice(name));
        }
        paths.push(path);
    }
    // The service names the later of two paths that overlap first.
    let paths: Vec<&Path> = paths.iter().rev().collect();
    Ok(Projection::of_columns(&paths, named.into_iter().collect())?)
}

fn order_by((term, is_descending): &(Term<'_>, bool)) -> Result<OrderBy, StatementError> {
    let path = term.path()?;
    if path.is_nested() {
        return Err(StatementError::PathComponent(term.at));
    }
    Ok(OrderBy { name: path.head.to_string(), is_descending: *is_descending })
}
