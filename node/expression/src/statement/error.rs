//! Why a statement is refused. All texts are the message of a ValidationException.

use std::fmt;

use crate::{Fault, limits};

/// Where a token stands, in characters. Shown as `line:column:length`, counted from 1.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Position {
    pub(super) line: u32,
    pub(super) column: u32,
    pub(super) length: u32,
}

impl fmt::Display for Position {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:{}:{}", self.line, self.column, self.length)
    }
}

/// What is wrong with a statement. Each variant is described by its text.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[expect(missing_docs, reason = "the text of each variant says what it is")]
pub enum StatementError {
    /// The detail is empty if the text cannot be split into tokens.
    #[error("Statement wasn't well formed, can't be processed: {0}")]
    Syntax(&'static str),
    #[error("The statement is longer than {} characters", limits::STATEMENT_CHARS)]
    TooLong,
    #[error(
        "The statement is nested too deeply: it may have {} levels of operators, and {} of lists, maps \
         and functions",
        limits::OPERATORS,
        limits::STATEMENT_LEVELS
    )]
    TooDeep,
    #[error("Unsupported operation: {0}")]
    Operation(&'static str),
    #[error("Unsupported clause: {0}")]
    Clause(&'static str),
    #[error("EXISTS can only be used in ExecuteTransaction write requests.")]
    CheckOutsideTransaction,
    #[error("Number of parameters in request and statement don't match.")]
    ParameterCount,
    #[error("Parameters exceeds max size")]
    LargeParameters,
    #[error("Aliasing is not supported")]
    Alias,
    #[error("A path may contain at most 2 components in the FROM clause")]
    LongSource,
    #[error("Path component cannot be an empty string")]
    EmptyName,
    #[error(
        "Table name should be within the length [3, 255] and only contain 'a-z', 'A-Z', '0-9', '-', \
         '_', '.'."
    )]
    TableName,
    #[error("Unexpected path component at {0}")]
    PathComponent(Position),
    #[error("List index is not within the allowable range; index: [{0}] at {1}")]
    IndexRange(String, Position),
    #[error("Duplicate identifiers in select clause: {0}")]
    SelectedTwice(String),
    #[error("Must have WHERE clause in the statement when using ORDER BY clause.")]
    OrderWithoutWhere,
    #[error(
        "Invalid returning clause: RETURNING {0}. Only RETURNING ALL OLD * is allowed in DELETE \
         statements."
    )]
    DeleteReturning(&'static str),

    /// What is wrong with a number, and where it lies in its value.
    #[error("{0} under {1}")]
    Number(&'static str, String),
    #[error("Unsupported data type: {0} under key {1} at {2}")]
    NoValue(String, String, Position),
    #[error("Empty bags are not supported")]
    EmptyBag,
    #[error(
        "Unsupported data type in Bag. DynamoDB only supports either numbers or strings in bags at {0}"
    )]
    BagMember(Position),
    #[error("The members of a bag must all have the same type at {0}")]
    MixedBag(Position),
    #[error(
        "One or more parameter values were invalid: Input collection [{0}] contains duplicates."
    )]
    MemberTwice(String),
    #[error("A name in a map must be a string in single quotes at {0}")]
    MapName(Position),
    #[error("A map has the name {0} twice at {1}")]
    NameTwice(String, Position),
    #[error("Empty attribute name")]
    EmptyAttributeName,
    #[error(
        "Nesting Levels have exceeded supported limits: Attributes in the item have nested levels \
         beyond supported limit"
    )]
    DeepValue,
    #[error("The value of an INSERT must be a map, such as {{'name': 'value'}}, at {0}")]
    NoItem(Position),

    #[error("Unrecognized function: {0} at {1}")]
    UnknownFunction(String, Position),
    #[error("A condition is expected at {0}")]
    NoCondition(Position),
    #[error(
        "IN operator must have a left hand argument of type Variable Reference and right hand \
         argument of type Seq with at least one member"
    )]
    NoOptions,
    #[error(
        "A list in the parentheses of IN is ambiguous at {0}. Write IN [1, 2] for its members, or \
         IN [[1, 2]] for the list itself"
    )]
    ListInParentheses(Position),
    #[error("The left hand side argument to IS must be a Variable Reference, Literal, or Path")]
    IsOperand,
    #[error(
        "Unsupported data type for IS operator: {0}. Supported data types are [MISSING, NULL, BOOLEAN, \
         BLOB, STRING, NUMERIC, STRUCT, TUPLE, LIST] at {1}"
    )]
    IsType(&'static str, Position),
    #[error("Unsupported operator in Condition Expression. Operator: {0}")]
    ConditionOperator(&'static str),
    #[error("Unsupported operator in Update Expression. Operator: {0}")]
    UpdateOperator(&'static str),
    #[error("{0} must have exactly two arguments at {1}")]
    SetArguments(&'static str, Position),
    #[error("The first argument to {0} must equal the assignment value at {1}")]
    SetTarget(&'static str, Position),
    #[error("The second argument to {0} must be a value with type SET at {1}")]
    SetMembers(&'static str, Position),
    /// What would be wrong with an expression, too.
    #[error(transparent)]
    Fault(#[from] Fault),

    #[error("Where clause does not contain a mandatory equality on all key attributes")]
    KeyMissing,
    #[error(
        "Multiple conditions on same key {0}. Only single item Update/Insert/Delete are supported"
    )]
    KeyTwice(String),
    #[error("Too many decomposed read operations for a given query.")]
    TooManyReads,
}
