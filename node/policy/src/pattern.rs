//! Texts with wildcards and variables, and ARNs that are made of them.

use std::borrow::Cow;

use crate::{Context, Key, Malformed};

/// The parts of an ARN. The last may have colons.
const ARN_PARTS: usize = 6;
/// In the shape of an ARN, it stands for any name, label or id.
pub(crate) const ANY_NAME: char = '#';

/// Which characters mean more than themselves.
#[derive(Clone, Copy)]
pub(crate) struct Syntax {
    pub(crate) wildcards: bool,
    pub(crate) variables: bool,
}

#[derive(Debug)]
pub(crate) struct Pattern(Vec<Piece>);

#[derive(Debug)]
enum Piece {
    Plain(Token<'static>),
    Variable { key: Key, default: Option<String> },
}

#[derive(Debug)]
enum Token<'a> {
    Text(Cow<'a, str>),
    /// `?`
    One,
    /// `*`
    Any,
}

impl Pattern {
    pub(crate) fn parse(mut text: &str, syntax: Syntax) -> Result<Self, Malformed> {
        let mut pattern = Self(Vec::new());
        while let Some(next) = text.chars().next() {
            if let Some(rest) = text.strip_prefix("${").filter(|_| syntax.variables) {
                let unclosed = || Malformed(format!("the variable in {text:?} has no }}"));
                let (variable, rest) = rest.split_once('}').ok_or_else(unclosed)?;
                pattern.push_variable(variable)?;
                text = rest;
                continue;
            }
            let (character, rest) = text.split_at(next.len_utf8());
            match next {
                '*' if syntax.wildcards => pattern.0.push(Piece::Plain(Token::Any)),
                '?' if syntax.wildcards => pattern.0.push(Piece::Plain(Token::One)),
                _ => pattern.push_text(character),
            }
            text = rest;
        }
        Ok(pattern)
    }

    fn push_text(&mut self, more: &str) {
        match self.0.last_mut() {
            Some(Piece::Plain(Token::Text(text))) => text.to_mut().push_str(more),
            Some(_) | None => self.0.push(Piece::Plain(Token::Text(more.to_owned().into()))),
        }
    }

    fn push_variable(&mut self, variable: &str) -> Result<(), Malformed> {
        if matches!(variable, "*" | "?" | "$") {
            self.push_text(variable);
            return Ok(());
        }
        let (name, default) =
            variable.split_once(',').map_or((variable, None), |(name, it)| (name, Some(it)));
        let unquoted = |default: &str| {
            let inside = default.trim().strip_prefix('\'').and_then(|it| it.strip_suffix('\''));
            let problem =
                || Malformed(format!("the default of ${{{variable}}} is not in single quotes"));
            inside.map(str::to_owned).ok_or_else(problem)
        };
        let (key, default) = (Key::named(name.trim())?, default.map(unquoted).transpose()?);
        self.0.push(Piece::Variable { key, default });
        Ok(())
    }

    /// Those of its variables.
    pub(crate) fn keys(&self) -> impl Iterator<Item = &Key> {
        self.0.iter().filter_map(|piece| match piece {
            Piece::Variable { key, .. } => Some(key),
            Piece::Plain(_) => None,
        })
    }

    /// Whether it matches any text of a shape with [`ANY_NAME`], for some values of its variables.
    fn can_match(&self, shape: &str) -> bool {
        // Most parts of an ARN are one of these.
        match self.0.as_slice() {
            [Piece::Plain(Token::Any)] => return true,
            [Piece::Plain(Token::Text(only))] if !shape.contains(ANY_NAME) => return only == shape,
            _ => {}
        }
        let mut places = Places::new(shape);
        let goes_on = |piece: &Piece| match piece {
            Piece::Variable { .. } | Piece::Plain(Token::Any) => places.skip_any(),
            Piece::Plain(Token::One) => places.advance(None),
            Piece::Plain(Token::Text(text)) => text.chars().all(|next| places.advance(Some(next))),
        };
        self.0.iter().all(goes_on) && places.has_end()
    }

    pub(crate) fn matches(&self, text: &str, context: &dyn Context) -> bool {
        match self.0.as_slice() {
            [Piece::Plain(Token::Text(only))] => only == text,
            _ => self.tokens(context).is_some_and(|tokens| matches(&tokens, text)),
        }
    }

    /// The text of a pattern without wildcards; `None` if a variable has no value.
    pub(crate) fn text(&self, context: &dyn Context) -> Option<String> {
        let tokens = self.tokens(context)?;
        let texts = tokens.iter().map(|token| match token {
            Token::Text(text) => text,
            Token::One | Token::Any => "",
        });
        Some(texts.collect())
    }

    /// `None` if a variable has no value, or several. A value is never a wildcard.
    fn tokens<'a>(&'a self, context: &'a dyn Context) -> Option<Vec<Token<'a>>> {
        let token = |piece: &'a Piece| match piece {
            Piece::Plain(Token::Text(text)) => Some(Token::Text(Cow::Borrowed(&**text))),
            Piece::Plain(Token::One) => Some(Token::One),
            Piece::Plain(Token::Any) => Some(Token::Any),
            Piece::Variable { key, default } => {
                let mut values = context.values(key);
                let value = values.pop().or_else(|| default.as_deref().map(Cow::Borrowed));
                value.filter(|_| values.is_empty()).map(Token::Text)
            }
        };
        self.0.iter().map(token).collect()
    }
}

/// The places in a shape at which the rest of a pattern may go on. Each step returns whether any is left.
struct Places {
    shape: Vec<char>,
    /// In order.
    open: Vec<usize>,
    /// Kept between steps, so that a character allocates nothing.
    scratch: Vec<usize>,
}

impl Places {
    fn new(shape: &str) -> Self {
        Self { shape: shape.chars().collect(), open: vec![0], scratch: Vec::new() }
    }

    /// Goes on by one character; `None` is any.
    fn advance(&mut self, next: Option<char>) -> bool {
        let is_of_name =
            next.is_none_or(|it| it.is_ascii_alphanumeric() || matches!(it, '_' | '.' | '-' | ':'));
        std::mem::swap(&mut self.open, &mut self.scratch);
        self.open.clear();
        for &at in &self.scratch {
            match self.shape.get(at).copied() {
                Some(ANY_NAME) if is_of_name => self.open.extend([at, at + 1]),
                Some(ANY_NAME) | None => {}
                Some(it) => self.open.extend(next.is_none_or(|next| next == it).then_some(at + 1)),
            }
        }
        self.open.dedup();
        !self.open.is_empty()
    }

    /// Goes on by any number of characters.
    fn skip_any(&mut self) -> bool {
        let Some(&first) = self.open.first() else { return false };
        self.open.clear();
        self.open.extend(first..=self.shape.len());
        true
    }

    fn has_end(&self) -> bool {
        self.open.last() == Some(&self.shape.len())
    }
}

/// Goes back only to the last `*`, so the cost is at most the product of the lengths.
fn matches(mut tokens: &[Token<'_>], mut text: &str) -> bool {
    let without_first = |text| {
        let mut rest = str::chars(text);
        rest.next().map(|_| rest.as_str())
    };
    let mut last_star = None;
    loop {
        let step = match tokens.split_first() {
            None if text.is_empty() => return true,
            None => None,
            Some((Token::Any, [])) => return true,
            Some((Token::Any, rest)) => Some(*last_star.insert((rest, text))),
            Some((Token::One, rest)) => without_first(text).map(|text| (rest, text)),
            Some((Token::Text(next), rest)) => text.strip_prefix(&**next).map(|text| (rest, text)),
        };
        let retry = || {
            let (rest, from) = last_star?;
            Some(*last_star.insert((rest, without_first(from)?)))
        };
        let Some(next) = step.or_else(retry) else { return false };
        (tokens, text) = next;
    }
}

/// `*`, or a pattern for each part of an ARN. If they are fewer, the last is for all the rest.
#[derive(Debug)]
pub(crate) struct ArnPattern(Vec<Pattern>);

impl ArnPattern {
    pub(crate) fn parse(text: &str, variables: bool) -> Result<Self, Malformed> {
        if text != "*" && !text.starts_with("arn:") {
            return Err(Malformed(format!("{text:?} is neither an ARN nor *")));
        }
        // AWS lets a wildcard stand for colons. Here such a pattern would match nothing, and a Deny with it deny nothing.
        if text != "*" && text.split(':').count() < ARN_PARTS && !text.ends_with(":*") {
            let form = "arn:aws:dynamodb:REGION:ACCOUNT:table/NAME";
            return Err(Malformed(format!("{text:?} lacks parts: an ARN has six, as in {form}")));
        }
        let part = |(at, part): (usize, &str)| {
            if variables && at + 1 < ARN_PARTS && part.contains("${") {
                return Err(Malformed(format!("{text:?} has a variable before its fifth colon")));
            }
            Pattern::parse(part, Syntax { wildcards: true, variables })
        };
        text.splitn(ARN_PARTS, ':').enumerate().map(part).collect::<Result<_, _>>().map(Self)
    }

    /// Those of its variables.
    pub(crate) fn keys(&self) -> impl Iterator<Item = &Key> {
        self.0.iter().flat_map(Pattern::keys)
    }

    /// Whether it matches any ARN of a shape with [`ANY_NAME`].
    pub(crate) fn can_match(&self, shape: &str) -> bool {
        let mut parts = shape.splitn(self.0.len(), ':');
        self.0.iter().all(|pattern| parts.next().is_some_and(|part| pattern.can_match(part)))
    }

    pub(crate) fn matches(&self, arn: &str, context: &dyn Context) -> bool {
        let mut parts = arn.splitn(self.0.len(), ':');
        self.0.iter().all(|pattern| parts.next().is_some_and(|part| pattern.matches(part, context)))
    }
}

/// For patterns without variables.
pub(crate) struct NoContext;

impl Context for NoContext {
    fn values(&self, _: &Key) -> Vec<Cow<'_, str>> {
        Vec::new()
    }
}
