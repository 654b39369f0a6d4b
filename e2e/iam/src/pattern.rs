//! Text of a policy with its variables and wildcards.

use crate::Question;

/// What the variables of one policy stand for.
#[derive(Clone, Copy)]
pub(crate) struct Scope<'a> {
    pub(crate) question: &'a Question,
    /// False in the language of 2008, where `${` is text like any other.
    pub(crate) has_variables: bool,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Symbol {
    /// Stands in the policy, so it may be a wildcard or a colon between the parts of an ARN.
    Written(char),
    /// Comes from a variable, so it means only itself.
    Substituted(char),
}

pub(crate) struct Pattern(Vec<Symbol>);

impl Pattern {
    pub(crate) fn plain(text: &str) -> Self {
        Self(text.chars().map(Symbol::Written).collect())
    }

    /// `None` if a variable has no single value: then the text matches nothing.
    pub(crate) fn resolve(text: &str, scope: Scope<'_>) -> Option<Self> {
        let mut symbols = Vec::new();
        let mut rest = text;
        while scope.has_variables
            && let Some((before, opened)) = rest.split_once("${")
        {
            let (variable, after) = opened.split_once('}').expect("the end of a variable");
            symbols.extend(before.chars().map(Symbol::Written));
            symbols.extend(value_of(variable, scope.question)?.chars().map(Symbol::Substituted));
            rest = after;
        }
        symbols.extend(rest.chars().map(Symbol::Written));
        Some(Self(symbols))
    }

    /// For the operators that have no wildcards.
    pub(crate) fn text(&self) -> String {
        self.0.iter().map(|&(Symbol::Written(c) | Symbol::Substituted(c))| c).collect()
    }

    pub(crate) fn is_like(&self, text: &str) -> bool {
        like(&self.0, text)
    }

    /// Matches part by part. The ARN is split into as many parts as the pattern has, so the
    /// pattern's last part takes all the rest, and `*` alone matches everything.
    pub(crate) fn is_like_arn(&self, arn: &str) -> bool {
        let patterns: Vec<_> = self.0.splitn(6, |&symbol| symbol == Symbol::Written(':')).collect();
        let parts: Vec<_> = arn.splitn(patterns.len(), ':').collect();
        parts.len() == patterns.len()
            && patterns.iter().zip(parts).all(|(pattern, part)| like(pattern, part))
    }
}

fn value_of<'a>(variable: &'a str, question: &'a Question) -> Option<&'a str> {
    if ["*", "?", "$"].contains(&variable) {
        return Some(variable);
    }
    let (key, default) = match variable.split_once(", '") {
        Some((key, quoted)) => (key, quoted.strip_suffix('\'')),
        None => (variable, None),
    };
    match question.values_of(key) {
        [] => default,
        [value] => Some(value),
        _ => None,
    }
}

fn like(pattern: &[Symbol], text: &str) -> bool {
    let Some((&symbol, pattern_rest)) = pattern.split_first() else { return text.is_empty() };
    let mut characters = text.chars();
    let first = characters.next();
    let text_rest = characters.as_str();
    match symbol {
        Symbol::Written('*') => {
            like(pattern_rest, text) || (first.is_some() && like(pattern, text_rest))
        }
        Symbol::Written('?') => first.is_some() && like(pattern_rest, text_rest),
        Symbol::Written(c) | Symbol::Substituted(c) => {
            first == Some(c) && like(pattern_rest, text_rest)
        }
    }
}
