//! Terms: conditions, values and paths as they are written. One grammar reads them all, as in the service, so that an error of
//! syntax anywhere comes before an error of meaning.

use super::operators::LEVELS;
use super::token::{Cursor, Token};
use super::{Position, StatementError};
use crate::{Fault, Path, PathElement, limits};

use StatementError::Syntax;

/// A node of the tree, which is walked by recursion. [`Term::new`] bounds its height.
#[derive(Debug)]
pub(super) struct Term<'a> {
    /// Its first token.
    pub(super) at: Position,
    pub(super) form: Form<'a>,
    pub(super) parts: Vec<Term<'a>>,
    /// Levels below it.
    height: usize,
}

#[derive(Debug)]
pub(super) enum Form<'a> {
    /// An attribute. The parts are the steps into it: names and numbers.
    Name(String),
    Text(String),
    Number {
        is_negative: bool,
        digits: &'a str,
    },
    /// `true`, `false`, `null`, `missing`, or the `*` of `count(*)`.
    Word(&'static str),
    /// A `?`, counted from 0.
    Parameter(usize),
    List,
    Bag,
    /// The parts are names and values in turn.
    Map,
    /// A function, by its name in lower case.
    Call(String),
    /// A keyword or symbol with its operands.
    Operator(&'static str),
    /// `part IS type`
    Is(&'static str),
}

pub(super) type Read<'a> = Result<Term<'a>, StatementError>;

impl<'a> Cursor<'a> {
    /// A term without operators or parentheses around it.
    pub(super) fn primary(&mut self) -> Read<'a> {
        let at = self.position();
        let token = self.take();
        let is_call = self.fixed() == "(";
        let (form, parts) = match token {
            Token::Name(name) if is_call => (Form::Call(name.to_lowercase()), self.arguments()?),
            Token::Name(name) => (Form::Name(name), self.steps()?),
            Token::Text(text) => (Form::Text(text), Vec::new()),
            Token::Number(digits) => (Form::Number { is_negative: false, digits }, Vec::new()),
            Token::Fixed("@") => return self.path("Unexpected term"),
            Token::Fixed("[") => (Form::List, self.list("]", "Expected RIGHT_BRACKET")?),
            Token::Fixed("<<") => {
                (Form::Bag, self.list(">>", "Expected RIGHT_DOUBLE_ANGLE_BRACKET")?)
            }
            Token::Fixed("{") => (Form::Map, self.deeper(Self::members)?),
            Token::Fixed("?") => {
                self.parameters += 1;
                (Form::Parameter(self.parameters - 1), Vec::new())
            }
            Token::Fixed(word @ ("true" | "false" | "null" | "missing")) => {
                (Form::Word(word), Vec::new())
            }
            Token::Fixed(word) => match unexpected(word) {
                KEYWORD if is_call => (Form::Call(word.to_owned()), self.arguments()?),
                detail => return Err(Syntax(detail)),
            },
            Token::End => return Err(Syntax("Unexpected term")),
        };
        Term::new(at, form, parts)
    }

    /// A path, where nothing else may stand.
    pub(super) fn path(&mut self, otherwise: &'static str) -> Read<'a> {
        let (at, name) = (self.position(), self.name(otherwise)?);
        Term::new(at, Form::Name(name), self.steps()?)
    }

    fn steps(&mut self) -> Result<Vec<Term<'a>>, StatementError> {
        let mut steps = Vec::new();
        loop {
            if self.eat(".") {
                let (at, name) = (self.position(), self.name("Invalid path dot component")?);
                steps.push(Term::new(at, Form::Text(name), Vec::new())?);
            } else if self.eat("[") {
                steps.push(self.deeper(Self::term)?);
                self.expect("]", "Expected RIGHT_BRACKET")?;
            } else {
                return Ok(steps);
            }
        }
    }

    fn arguments(&mut self) -> Result<Vec<Term<'a>>, StatementError> {
        self.take();
        let at = self.position();
        if self.eat("*") {
            self.expect(")", "Expected RIGHT_PAREN")?;
            return Ok(vec![Term::new(at, Form::Word("*"), Vec::new())?]);
        }
        self.list(")", "Expected RIGHT_PAREN")
    }

    /// Terms with commas between them, up to a closing symbol.
    fn list(
        &mut self,
        close: &str,
        otherwise: &'static str,
    ) -> Result<Vec<Term<'a>>, StatementError> {
        let mut terms = Vec::new();
        while !self.eat(close) {
            if !terms.is_empty() {
                self.expect(",", otherwise)?;
            }
            terms.push(self.deeper(Self::term)?);
        }
        Ok(terms)
    }

    fn members(&mut self) -> Result<Vec<Term<'a>>, StatementError> {
        let mut terms = Vec::new();
        while !self.eat("}") {
            if !terms.is_empty() {
                self.expect(",", "Expected RIGHT_CURLY")?;
            }
            terms.push(self.term()?);
            self.expect(":", "Expected COLON")?;
            terms.push(self.term()?);
        }
        Ok(terms)
    }
}

const KEYWORD: &str = "Unexpected keyword";

/// What the service says of a keyword or symbol with which no term begins.
pub(super) fn unexpected(fixed: &str) -> &'static str {
    match fixed {
        // The service takes it for the beginning of `FROM … SET`.
        "from" => "Expected data manipulation",
        "as" | "at" | "by" | "asc" | "desc" | "for" | "nulls" | "first" | "last" => {
            "Unexpected term"
        }
        "not" | "union" | "except" | "intersect" => "Unexpected operator",
        _ if LEVELS.iter().any(|operators| operators.contains(&fixed)) => "Unexpected operator",
        _ if fixed.starts_with(char::is_alphabetic) => KEYWORD,
        _ => "Unexpected term",
    }
}

impl<'a> Term<'a> {
    /// Operators and parentheses make the tree higher without any recursion of the parser.
    pub(super) fn new(at: Position, form: Form<'a>, parts: Vec<Self>) -> Read<'a> {
        let height = parts.iter().map(|part| part.height + 1).max().unwrap_or(0);
        let operators = if matches!(form, Form::Operator(_)) { limits::OPERATORS } else { 0 };
        if height > limits::STATEMENT_LEVELS + operators {
            return Err(StatementError::TooDeep);
        }
        Ok(Self { at, form, parts, height })
    }

    /// The path that it is. `a['b']` and `a[b]` are `a.b`.
    pub(super) fn path(&self) -> Result<Path, StatementError> {
        let Form::Name(head) = &self.form else {
            return Err(StatementError::PathComponent(self.at));
        };
        let head = named(head)?;
        let rest = self.parts.iter().map(Self::step).collect::<Result<_, _>>()?;
        let path = Path { head, rest };
        match path.elements() {
            ..=limits::PATH_ELEMENTS => Ok(path),
            levels => Err(Fault::TooManyLevels { levels }.into()),
        }
    }

    fn step(&self) -> Result<PathElement, StatementError> {
        match (&self.form, self.parts.as_slice()) {
            (Form::Text(name) | Form::Name(name), []) => named(name).map(PathElement::Name),
            (Form::Number { is_negative, digits }, _)
                if digits.bytes().all(|byte| byte.is_ascii_digit()) =>
            {
                let written = format!("{}{digits}", if *is_negative { "-" } else { "" });
                let index = written.parse::<i32>().ok().and_then(|index| index.try_into().ok());
                index.map(PathElement::Index).ok_or(StatementError::IndexRange(written, self.at))
            }
            _ => Err(StatementError::PathComponent(self.at)),
        }
    }
}

fn named(name: &str) -> Result<std::sync::Arc<str>, StatementError> {
    if name.is_empty() { Err(StatementError::EmptyName) } else { Ok(name.into()) }
}
