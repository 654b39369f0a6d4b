//! What processes have asked and were answered, in the list-append format of Elle: one map of EDN in each line.

use std::sync::{Mutex, MutexGuard};

use tokio::time::Instant;

/// A part of an operation.
#[derive(Clone, Debug)]
pub(super) enum Step {
    /// To the list under a key, this element.
    Append(u64, u64),
    /// Under a key, this list. A missing item is an empty one.
    Read(u64, Vec<u64>),
}

/// The type of an event.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Kind {
    Invoke,
    Ok,
    /// It is not done, and never will be.
    Fail,
    /// It may be done, now or later. Its process invokes nothing after it.
    Info,
}

pub(super) struct History {
    began: Instant,
    events: Mutex<Vec<(Kind, String)>>,
}

impl History {
    pub(super) fn new() -> Self {
        Self { began: Instant::now(), events: Mutex::default() }
    }

    /// Adds an event that happens now.
    pub(super) fn note(&self, process: u64, kind: Kind, steps: &[Step]) {
        let value: Vec<String> = steps.iter().map(|step| step.edn(kind)).collect();
        let (name, value) = (format!("{kind:?}").to_lowercase(), value.join(" "));
        let mut events = self.events();
        let (index, time) = (events.len(), self.began.elapsed().as_nanos());
        let line = format!(
            "{{:index {index}, :time {time}, :type :{name}, :process {process}, :f :txn, :value [{value}]}}\n"
        );
        events.push((kind, line));
    }

    pub(super) fn count(&self, kind: Kind) -> usize {
        self.events().iter().filter(|(it, _)| *it == kind).count()
    }

    pub(super) fn edn(&self) -> String {
        self.events().iter().map(|(_, line)| line.as_str()).collect()
    }

    fn events(&self) -> MutexGuard<'_, Vec<(Kind, String)>> {
        self.events.lock().expect("no thread has panicked")
    }
}

impl Step {
    /// Only an operation that has succeeded has read something.
    fn edn(&self, kind: Kind) -> String {
        match self {
            Self::Append(key, element) => format!("[:append {key} {element}]"),
            Self::Read(key, list) if kind == Kind::Ok && !list.is_empty() => {
                let list: Vec<String> = list.iter().map(u64::to_string).collect();
                format!("[:r {key} [{}]]", list.join(" "))
            }
            Self::Read(key, _) => format!("[:r {key} nil]"),
        }
    }
}
