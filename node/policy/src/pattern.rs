//! Texts with wildcards and variables, and ARNs that are made of them.

use std::borrow::Cow;
use std::iter::once;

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

#[derive(Debug, Default)]
pub(crate) struct Pattern {
    /// What comes before the first variable.
    head: Vec<Token<'static>>,
    variables: Vec<Variable>,
}

#[derive(Debug)]
struct Variable {
    key: Key,
    default: Option<String>,
    /// What follows, up to the next variable.
    after: Vec<Token<'static>>,
}

#[derive(Debug)]
enum Token<'a> {
    Text(Cow<'a, str>),
    /// `?`
    One,
    /// `*`
    Any,
}

impl Token<'_> {
    fn borrowed(&self) -> Token<'_> {
        match self {
            Self::Text(text) => Token::Text(Cow::Borrowed(text)),
            Self::One => Token::One,
            Self::Any => Token::Any,
        }
    }
}

impl Pattern {
    pub(crate) fn parse(mut text: &str, syntax: Syntax) -> Result<Self, Malformed> {
        let mut pattern = Self::default();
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
                '*' if syntax.wildcards => pattern.push_any(),
                '?' if syntax.wildcards => pattern.last_tokens().push(Token::One),
                _ => pattern.push_text(character),
            }
            text = rest;
        }
        Ok(pattern)
    }

    fn last_tokens(&mut self) -> &mut Vec<Token<'static>> {
        self.variables.last_mut().map_or(&mut self.head, |variable| &mut variable.after)
    }

    /// A run of `*` is one token, so that a match ends with its text, however long the pattern is.
    fn push_any(&mut self) {
        let tokens = self.last_tokens();
        if !matches!(tokens.last(), Some(Token::Any)) {
            tokens.push(Token::Any);
        }
    }

    fn push_text(&mut self, more: &str) {
        let tokens = self.last_tokens();
        match tokens.last_mut() {
            Some(Token::Text(text)) => text.to_mut().push_str(more),
            Some(_) | None => tokens.push(Token::Text(more.to_owned().into())),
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
        self.variables.push(Variable { key, default, after: Vec::new() });
        Ok(())
    }

    /// Those of its variables.
    pub(crate) fn keys(&self) -> impl Iterator<Item = &Key> {
        self.variables.iter().map(|variable| &variable.key)
    }

    /// Whether it matches any text of a shape with [`ANY_NAME`], for some values of its variables.
    fn can_match(&self, shape: &str) -> bool {
        // Most parts of an ARN are one of these.
        match (self.head.as_slice(), self.variables.as_slice()) {
            ([Token::Any], []) => return true,
            ([Token::Text(only)], []) if !shape.contains(ANY_NAME) => return only == shape,
            _ => {}
        }
        let mut places = Places::new(shape);
        let goes_on = |token: &Token<'_>| match token {
            Token::Any => places.skip_any(),
            Token::One => places.advance(None),
            Token::Text(text) => text.chars().all(|next| places.advance(Some(next))),
        };
        let variables = self.variables.iter();
        let rest = variables.flat_map(|variable| once(&Token::Any).chain(&variable.after));
        self.head.iter().chain(rest).all(goes_on) && places.has_end()
    }

    pub(crate) fn matches(&self, text: &str, context: &dyn Context) -> bool {
        match (self.head.as_slice(), self.variables.as_slice()) {
            ([Token::Text(only)], []) => only == text,
            (tokens, []) => matches(tokens, text),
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
        let mut tokens: Vec<Token<'a>> = self.head.iter().map(Token::borrowed).collect();
        for Variable { key, default, after } in &self.variables {
            let mut values = context.values(key);
            let value = values.pop().or_else(|| default.as_deref().map(Cow::Borrowed));
            tokens.push(Token::Text(value.filter(|_| values.is_empty())?));
            tokens.extend(after.iter().map(Token::borrowed));
        }
        Some(tokens)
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
