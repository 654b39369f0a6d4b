//! The tokens of a statement, and a cursor over them.

use super::keywords::keyword;
use super::{Position, StatementError};
use crate::limits;

/// Longer ones before those that they begin with.
const SYMBOLS: [&str; 27] = [
    "<<", ">>", "<=", ">=", "<>", "!=", "||", "<", ">", "=", "+", "-", "*", "/", "%", "(", ")",
    "[", "]", "{", "}", ",", ".", ":", ";", "?", "@",
];

/// What the service says of a text that it cannot split into tokens: nothing more.
const UNREADABLE: StatementError = StatementError::Syntax("");

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Token<'a> {
    /// A keyword in lower case, or a symbol.
    Fixed(&'static str),
    /// A bare word that is no keyword, or anything in double quotes.
    Name(String),
    /// What stands in single quotes.
    Text(String),
    /// Digits with a point and an exponent, without a sign.
    Number(&'a str),
    End,
}

/// The tokens of a statement, read one after the other.
pub(super) struct Cursor<'a> {
    /// Those that are left, the next one last.
    left: Vec<(Token<'a>, Position)>,
    end: Position,
    /// How many terms are open.
    levels: usize,
    /// How many `?` were read.
    pub(super) parameters: usize,
}

impl<'a> Cursor<'a> {
    pub(super) fn new(text: &'a str) -> Result<Self, StatementError> {
        if text.chars().nth(limits::STATEMENT_CHARS).is_some() {
            return Err(StatementError::TooLong);
        }
        let (mut left, mut rest) = (Vec::new(), text);
        let mut next = Position { line: 1, column: 1, length: 0 };
        while !rest.is_empty() {
            let (token, bytes) = token(rest).ok_or(UNREADABLE)?;
            let (written, after) = rest.split_at_checked(bytes).ok_or(UNREADABLE)?;
            let mut at = next;
            for character in written.chars() {
                at.length += 1;
                next.column += 1;
                if character == '\n' {
                    (next.line, next.column) = (next.line + 1, 1);
                }
            }
            left.extend(token.map(|token| (token, at)));
            rest = after;
        }
        left.reverse();
        Ok(Self { left, end: next, levels: 0, parameters: 0 })
    }

    /// The token that comes after so many others.
    pub(super) fn ahead(&self, others: usize) -> &Token<'a> {
        self.left.iter().rev().nth(others).map_or(&Token::End, |(token, _)| token)
    }

    /// The keyword or symbol that comes next; empty if something else does.
    pub(super) fn fixed(&self) -> &'static str {
        if let Token::Fixed(fixed) = self.ahead(0) { fixed } else { "" }
    }

    pub(super) fn is_at_end(&self) -> bool {
        self.left.is_empty()
    }

    /// Where the next token stands.
    pub(super) fn position(&self) -> Position {
        self.left.last().map_or(self.end, |(_, at)| *at)
    }

    pub(super) fn take(&mut self) -> Token<'a> {
        self.left.pop().map_or(Token::End, |(token, _)| token)
    }

    /// Takes this keyword or symbol, if it comes next.
    pub(super) fn eat(&mut self, fixed: &str) -> bool {
        let is_next = self.fixed() == fixed;
        if is_next {
            self.take();
        }
        is_next
    }

    pub(super) fn expect(
        &mut self,
        fixed: &str,
        otherwise: &'static str,
    ) -> Result<(), StatementError> {
        if self.eat(fixed) { Ok(()) } else { Err(StatementError::Syntax(otherwise)) }
    }

    pub(super) fn name(&mut self, otherwise: &'static str) -> Result<String, StatementError> {
        let Token::Name(name) = self.take() else { return Err(StatementError::Syntax(otherwise)) };
        Ok(name)
    }

    /// Reads something that lies one level deeper in the tree. All recursion goes through here.
    pub(super) fn deeper<T>(
        &mut self,
        read: impl FnOnce(&mut Self) -> Result<T, StatementError>,
    ) -> Result<T, StatementError> {
        if self.levels == limits::STATEMENT_LEVELS {
            return Err(StatementError::TooDeep);
        }
        self.levels += 1;
        let read = read(self);
        self.levels -= 1;
        read
    }
}

/// The token with which a text begins, none for white space and comments, and its bytes. `None` if it cannot be read.
fn token(text: &str) -> Option<(Option<Token<'_>>, usize)> {
    let is_of_word = |byte: &u8| byte.is_ascii_alphanumeric() || matches!(byte, b'_' | b'$');
    let (token, bytes) = match text.as_bytes() {
        [b' ' | b'\t' | b'\n' | b'\r' | 0x0b | 0x0c, ..] => return Some((None, 1)),
        [b'-', b'-', ..] => return Some((None, text.find(['\n', '\r']).unwrap_or(text.len()))),
        [b'/', b'*', ..] => return Some((None, text.get(2..)?.find("*/")? + 4)),
        [b'\'', ..] => quoted(text, '\'').map(|(text, bytes)| (Token::Text(text), bytes))?,
        [b'"', ..] => quoted(text, '"').map(|(name, bytes)| (Token::Name(name), bytes))?,
        [b'0'..=b'9', ..] | [b'.', b'0'..=b'9', ..] => {
            let number = number(text)?;
            (Token::Number(number), number.len())
        }
        [first, ..] if is_of_word(first) => {
            let word = text.get(..text.bytes().take_while(is_of_word).count())?;
            (keyword(word).map_or_else(|| Token::Name(word.to_owned()), Token::Fixed), word.len())
        }
        _ => {
            let symbol = SYMBOLS.into_iter().find(|symbol| text.starts_with(symbol))?;
            (Token::Fixed(symbol), symbol.len())
        }
    };
    Some((Some(token), bytes))
}

/// What stands between the quotes with which a text begins, and the bytes of it all. Two quotes inside mean one.
fn quoted(text: &str, quote: char) -> Option<(String, usize)> {
    let (mut content, mut rest) = (String::new(), text.strip_prefix(quote)?);
    loop {
        let (piece, after) = rest.split_once(quote)?;
        content.push_str(piece);
        let Some(more) = after.strip_prefix(quote) else {
            return Some((content, text.len() - after.len()));
        };
        content.push(quote);
        rest = more;
    }
}

/// The number with which a text begins. Its exponent has to fit into 32 bits.
fn number(text: &str) -> Option<&str> {
    fn behind_digits(text: &str) -> &str {
        text.trim_start_matches(|character: char| character.is_ascii_digit())
    }
    let mut rest = behind_digits(text);
    rest = rest.strip_prefix('.').map_or(rest, behind_digits);
    if let Some(exponent) = rest.strip_prefix(['e', 'E']) {
        rest = behind_digits(exponent.strip_prefix(['+', '-']).unwrap_or(exponent));
        exponent.strip_suffix(rest)?.parse::<i32>().ok()?;
    }
    text.strip_suffix(rest)
}
