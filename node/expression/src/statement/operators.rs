//! Joins terms by their operators and parentheses.
//!
//! ```text
//! loosest  OR  │  AND  │  NOT  │  = <> < <= > >= IS IN BETWEEN LIKE  │  + - ||  │  * / %  │  a sign  tightest
//! ```
//!
//! A statement may open thousands of parentheses, so what is open lies in a list, and nothing here recurses.

use super::term::{Form, Read, Term};
use super::token::{Cursor, Token};
use super::{Position, StatementError};

use StatementError::Syntax;

/// The operators of each level, the loosest first. NOT stands before its operand.
pub(super) const LEVELS: [&[&str]; 6] = [
    &["or"],
    &["and"],
    &[],
    &["=", "<>", "!=", "<", "<=", ">", ">=", "is", "in", "between", "like"],
    &["+", "-", "||"],
    &["*", "/", "%"],
];
const NOT_LEVEL: usize = 2;

/// What may stand behind IS.
const TYPES: [&str; 36] = [
    "missing",
    "null",
    "bool",
    "boolean",
    "blob",
    "string",
    "numeric",
    "struct",
    "tuple",
    "list",
    "any",
    "bag",
    "bigint",
    "char",
    "character",
    "clob",
    "date",
    "dec",
    "decimal",
    "double",
    "float",
    "int",
    "int2",
    "int4",
    "int8",
    "integer",
    "integer2",
    "integer4",
    "integer8",
    "real",
    "sexp",
    "smallint",
    "symbol",
    "time",
    "timestamp",
    "varchar",
];

/// A term that waits for an operand.
struct Open<'a> {
    at: Position,
    kind: Kind,
    /// Operators of this level, and tighter ones, belong to the operand.
    least: usize,
    /// As in `NOT IN` and `IS NOT`.
    is_negated: bool,
    parts: Vec<Term<'a>>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Kind {
    /// NOT, or a sign.
    Prefix(&'static str),
    Infix(&'static str),
    /// IS, with its type.
    Is(&'static str),
    /// Parentheses. Around several terms they are a list.
    Group,
    /// The parentheses behind IN, which are a list around one term too.
    Options,
}

impl<'a> Cursor<'a> {
    pub(super) fn term(&mut self) -> Read<'a> {
        let mut open = Vec::new();
        let mut term = self.operand(&mut open)?;
        loop {
            let least = open.last().map_or(0, |it| it.least);
            let around = match self.level().filter(|level| *level >= least) {
                Some(level) => Some(self.operator(term.at, level)?),
                None => open.pop(),
            };
            let Some(mut around) = around else { return Ok(term) };
            around.parts.push(term);
            term = if self.goes_on(&around)? {
                open.push(around);
                self.operand(&mut open)?
            } else {
                around.close()?
            };
        }
    }

    /// The next term that has no operator. What stands before it is opened.
    fn operand(&mut self, open: &mut Vec<Open<'a>>) -> Read<'a> {
        loop {
            let around = open.last();
            let (kind, least) = match self.fixed() {
                "not" if around.is_none_or(|it| it.least <= NOT_LEVEL) => {
                    (Kind::Prefix("not"), NOT_LEVEL)
                }
                sign @ ("-" | "+") => (Kind::Prefix(sign), LEVELS.len()),
                "(" if around.is_some_and(|it| it.kind == Kind::Infix("in")) => (Kind::Options, 0),
                "(" => (Kind::Group, 0),
                _ => return self.primary(),
            };
            open.push(Open {
                at: self.position(),
                kind,
                least,
                is_negated: false,
                parts: Vec::new(),
            });
            self.take();
        }
    }

    /// The level of the operator that comes next, if one does that stands behind an operand.
    fn level(&self) -> Option<usize> {
        let operator = match (self.fixed(), self.ahead(1)) {
            ("not", Token::Fixed(negated @ ("in" | "between" | "like"))) => *negated,
            (operator, _) => operator,
        };
        LEVELS.iter().position(|operators| operators.contains(&operator))
    }

    /// Takes that operator.
    fn operator(&mut self, at: Position, level: usize) -> Result<Open<'a>, StatementError> {
        let (is_negated, operator) = (self.eat("not"), self.fixed());
        self.take();
        let (is_negated, kind) = match operator {
            "is" => (self.eat("not"), Kind::Is(self.type_name()?)),
            _ => (is_negated, Kind::Infix(operator)),
        };
        Ok(Open { at, kind, least: level + 1, is_negated, parts: Vec::new() })
    }

    fn type_name(&mut self) -> Result<&'static str, StatementError> {
        let name = self.fixed();
        self.take();
        if !TYPES.contains(&name) || (name == "double" && !self.eat("precision")) {
            return Err(Syntax("Expected type name"));
        }
        if name == "character" {
            self.eat("varying");
        }
        Ok(name)
    }

    /// Takes what stands behind an operand, and returns whether another follows. A row of ANDs, or of ORs, is one term.
    fn goes_on(&mut self, open: &Open<'a>) -> Result<bool, StatementError> {
        let no_right_side = "Missing right-hand side expression of infix operator";
        let at_end = match (open.kind, open.parts.len()) {
            (Kind::Infix(_), 1) => no_right_side,
            (Kind::Infix(row @ ("and" | "or")), _) if self.eat(row) => no_right_side,
            (Kind::Infix("between"), 2) => {
                self.expect("and", "Expected AND keyword")?;
                "Expected expression after AND"
            }
            (Kind::Group | Kind::Options, _) if !self.eat(")") => {
                self.expect(",", "Expected RIGHT_PAREN")?;
                "Unexpected term"
            }
            _ => return Ok(false),
        };
        if self.is_at_end() { Err(Syntax(at_end)) } else { Ok(true) }
    }
}

impl<'a> Open<'a> {
    fn close(self) -> Read<'a> {
        let Self { at, kind, is_negated, mut parts, .. } = self;
        let form = match (kind, parts.as_mut_slice()) {
            // A sign before a number belongs to the number.
            (
                Kind::Prefix(sign @ ("-" | "+")),
                [Term { form: Form::Number { is_negative, .. }, .. }],
            ) => {
                *is_negative ^= sign == "-";
                return Ok(parts.remove(0));
            }
            (Kind::Prefix(operator) | Kind::Infix(operator), _) => Form::Operator(operator),
            (Kind::Is(name), _) => Form::Is(name),
            (Kind::Group, [_]) => return Ok(parts.remove(0)),
            (Kind::Options, [Term { form: Form::List | Form::Bag, .. }]) => {
                return Err(StatementError::ListInParentheses(at));
            }
            (Kind::Group | Kind::Options, _) => Form::List,
        };
        let whole = Term::new(at, form, parts)?;
        if is_negated { Term::new(at, Form::Operator("not"), vec![whole]) } else { Ok(whole) }
    }
}
