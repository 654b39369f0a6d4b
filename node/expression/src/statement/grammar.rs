//! The clauses of statements.
//!
//! ```text
//! SELECT {* | term, …} FROM source [WHERE term] [ORDER BY term [ASC | DESC], …]
//! EXISTS(SELECT …)
//! INSERT INTO source VALUE term
//! UPDATE source changes [WHERE term] [returning]
//! FROM source [WHERE term] changes [returning]
//! DELETE FROM source [WHERE term] [returning]
//!
//! changes    {SET path = term, … | REMOVE path, …} …
//! returning  RETURNING {ALL | MODIFIED} {OLD | NEW} *
//! ```

use super::term::{Form, Term, unexpected};
use super::token::{Cursor, Token};
use super::{Returning, StatementError, Template};

use StatementError::Syntax;

const NO_NAME: &str = "Expected identifier for simple path";
const LEFT_OVER: &str = "Unexpected token after expression";
const SEVERAL_ITEMS: &str = "Inserting multiple items in a single statement is not supported, use \
                             \"INSERT INTO tableName VALUE item\" instead";

/// The table, and what else is written with it.
#[derive(Debug)]
pub(super) struct Source {
    /// What stands between the dots.
    pub(super) names: Vec<String>,
    /// Whether the table or a selected path is given another name.
    pub(super) has_alias: bool,
}

/// A statement without its table.
#[derive(Debug)]
pub(super) enum Clauses<'a> {
    Select {
        /// `None` is `*`.
        columns: Option<Vec<Term<'a>>>,
        condition: Option<Term<'a>>,
        /// Each with whether it is descending.
        order: Vec<(Term<'a>, bool)>,
        /// Whether it stands in EXISTS.
        is_check: bool,
    },
    Insert(Term<'a>),
    Update {
        changes: Vec<Change<'a>>,
        condition: Option<Term<'a>>,
        returning: Option<Returning>,
    },
    Delete {
        condition: Option<Term<'a>>,
        returning: Option<Returning>,
    },
}

/// A path, and what it is set to; nothing if it is removed.
pub(super) type Change<'a> = (Term<'a>, Option<Term<'a>>);

type Read<'a> = Result<(Source, Clauses<'a>), StatementError>;

pub(super) fn statement(text: &str) -> Result<Template<'_>, StatementError> {
    let mut cursor = Cursor::new(text)?;
    let (source, clauses) = match (cursor.fixed(), cursor.ahead(1), cursor.ahead(2)) {
        ("select", ..) => cursor.select(false)?,
        ("exists", Token::Fixed("("), Token::Fixed("select")) => cursor.exists()?,
        ("insert", ..) => cursor.insert()?,
        ("update" | "from", ..) => cursor.update()?,
        ("delete", ..) => cursor.delete()?,
        _ => {
            let term = cursor.term()?;
            cursor.end()?;
            return Err(no_statement(&term));
        }
    };
    cursor.end()?;
    Ok(Template { source, clauses, parameters: cursor.parameters })
}

/// What the service says of a term that stands alone.
fn no_statement(term: &Term<'_>) -> StatementError {
    StatementError::Operation(match term.form {
        Form::Name(_) if term.parts.is_empty() => "Id",
        Form::Name(_) => "Path",
        Form::Text(_) | Form::Number { .. } | Form::Word(_) => "Lit",
        Form::Parameter(_) => "Parameter",
        Form::List => "List",
        Form::Bag => "Bag",
        Form::Map => "Struct",
        Form::Is(_) => "IsType",
        Form::Call(_) | Form::Operator(_) => return StatementError::CheckOutsideTransaction,
    })
}

impl<'a> Cursor<'a> {
    fn end(&mut self) -> Result<(), StatementError> {
        self.eat(";");
        if self.is_at_end() { Ok(()) } else { Err(Syntax(LEFT_OVER)) }
    }

    fn select(&mut self, is_check: bool) -> Read<'a> {
        self.take();
        let mut has_alias = false;
        let column = |it: &mut Self| {
            let column = it.term()?;
            has_alias |= it.alias()?;
            Ok(column)
        };
        let columns = if self.eat("*") { None } else { Some(self.separated(column)?) };
        self.expect("from", "Expected FROM after SELECT list")?;
        let mut source = self.source(unexpected(self.fixed()))?;
        source.has_alias = self.alias()? || has_alias;
        let condition = self.where_clause()?;
        let mut order = Vec::new();
        if !is_check && self.eat("order") {
            self.expect("by", "Expected BY")?;
            order = self.separated(|it| Ok((it.term()?, !it.eat("asc") && it.eat("desc"))))?;
        }
        let clause = match self.fixed() {
            "order" if is_check => "ORDER BY",
            "limit" => "LIMIT",
            "offset" => "OFFSET",
            "group" => "GROUP BY",
            "having" => "HAVING",
            "," | "join" | "inner" | "left" | "right" | "full" | "cross" => "JOIN",
            _ => return Ok((source, Clauses::Select { columns, condition, order, is_check })),
        };
        Err(StatementError::Clause(clause))
    }

    fn exists(&mut self) -> Read<'a> {
        self.take();
        self.take();
        let select = self.select(true)?;
        self.expect(")", "Expected RIGHT_PAREN")?;
        Ok(select)
    }

    fn insert(&mut self) -> Read<'a> {
        self.take();
        self.expect("into", "Expected INTO")?;
        let source = self.source(NO_NAME)?;
        if !self.eat("value") {
            self.eat("values");
            self.term()?;
            self.end()?;
            return Err(StatementError::Operation(SEVERAL_ITEMS));
        }
        let item = self.term()?;
        match self.fixed() {
            "returning" => Err(StatementError::Clause("RETURNING")),
            "on" => Err(StatementError::Clause("ON CONFLICT")),
            _ => Ok((source, Clauses::Insert(item))),
        }
    }

    fn update(&mut self) -> Read<'a> {
        let is_where_first = self.take() == Token::Fixed("from");
        let mut source = self.source(NO_NAME)?;
        source.has_alias = self.alias()?;
        let mut condition = if is_where_first { self.where_clause()? } else { None };
        let changes = self.changes()?;
        if !is_where_first {
            condition = self.where_clause()?;
        }
        Ok((source, Clauses::Update { changes, condition, returning: self.returning()? }))
    }

    fn changes(&mut self) -> Result<Vec<Change<'a>>, StatementError> {
        let mut changes = Vec::new();
        loop {
            if self.eat("set") {
                changes.extend(self.separated(|it| {
                    let target = it.path(NO_NAME)?;
                    it.expect("=", "Expected =")?;
                    Ok((target, Some(it.term()?)))
                })?);
            } else if self.eat("remove") {
                changes.extend(self.separated(|it| Ok((it.path(NO_NAME)?, None)))?);
            } else if changes.is_empty() {
                return Err(Syntax("Expected data manipulation"));
            } else {
                return Ok(changes);
            }
        }
    }

    fn delete(&mut self) -> Read<'a> {
        self.take();
        self.expect("from", "Expected FROM")?;
        let mut source = self.source(NO_NAME)?;
        source.has_alias = self.alias()?;
        let condition = self.where_clause()?;
        Ok((source, Clauses::Delete { condition, returning: self.returning()? }))
    }

    fn source(&mut self, otherwise: &'static str) -> Result<Source, StatementError> {
        let mut names = vec![self.name(otherwise)?];
        while self.eat(".") {
            names.push(self.name("Invalid path dot component")?);
        }
        Ok(Source { names, has_alias: false })
    }

    /// Takes another name, if one follows.
    fn alias(&mut self) -> Result<bool, StatementError> {
        let is_announced = self.eat("as") || self.eat("at") || self.eat("by");
        if !is_announced && !matches!(self.ahead(0), Token::Name(_)) {
            return Ok(false);
        }
        self.name("Expected identifier for AS-alias").map(|_| true)
    }

    fn where_clause(&mut self) -> Result<Option<Term<'a>>, StatementError> {
        self.eat("where").then(|| self.term()).transpose()
    }

    fn returning(&mut self) -> Result<Option<Returning>, StatementError> {
        if !self.eat("returning") {
            return Ok(None);
        }
        let words = [(); 3].map(|()| {
            let word = self.fixed();
            self.take();
            word
        });
        Ok(Some(match words {
            ["all", "old", "*"] => Returning::AllOld,
            ["all", "new", "*"] => Returning::AllNew,
            ["modified", "old", "*"] => Returning::ModifiedOld,
            ["modified", "new", "*"] => Returning::ModifiedNew,
            _ => return Err(Syntax("Expected ( MODIFIED | ALL ) ( NEW | OLD ) * after RETURNING")),
        }))
    }

    /// One thing or more, with commas between them.
    fn separated<T>(
        &mut self,
        mut read: impl FnMut(&mut Self) -> Result<T, StatementError>,
    ) -> Result<Vec<T>, StatementError> {
        let mut all = vec![read(self)?];
        while self.eat(",") {
            all.push(read(self)?);
        }
        Ok(all)
    }
}
