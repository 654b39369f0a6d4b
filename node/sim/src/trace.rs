//! What happened, step by step, for the replay of a seed.

use std::cell::RefCell;
use std::fmt::Arguments;
use std::rc::Rc;

/// Collects lines, or nothing: runs by the thousand must not pay for what is never read.
#[derive(Clone, Debug, Default)]
pub struct Trace {
    lines: Option<Rc<RefCell<Vec<String>>>>,
    /// What each line begins with.
    prefix: String,
}

impl Trace {
    /// Keeps nothing.
    pub fn silent() -> Self {
        Self::default()
    }

    /// Keeps every line.
    pub fn kept() -> Self {
        Self { lines: Some(Rc::default()), ..Self::default() }
    }

    /// Adds to the same lines, and begins each with the name of a region.
    #[must_use]
    pub fn of_region(&self, name: &str) -> Self {
        Self { prefix: format!("{name}: "), ..self.clone() }
    }

    /// Notes a line.
    pub fn note(&self, line: Arguments<'_>) {
        if let Some(lines) = &self.lines {
            lines.borrow_mut().push(format!("{}{line}", self.prefix));
        }
    }

    /// Takes the lines out.
    pub fn take_lines(&self) -> Vec<String> {
        self.lines.as_deref().map(RefCell::take).unwrap_or_default()
    }
}
