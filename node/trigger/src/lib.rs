//! What a trigger decides. Nothing here does I/O or reads a clock (ADR 38).
//!
//! ```text
//! spec ──check──► Settings
//! change log ──► Record ──filter──► Backlog ──► Delivery ──► Call ──► the target ──► Answer ──► Delivery: go on, retry, halve or give up
//! ```
//!
//! `stator_coordinator::triggers` runs that at the leader of each partition, and `stator_trigger_client` makes the calls.

pub mod address;
mod backlog;
mod call;
mod delivery;
mod failure;
mod file;
mod filter;
mod leases;
mod record;
mod settings;
mod target;
pub mod webhook;

pub use backlog::Backlog;
pub use call::{Answer, Call, Message, Sender};
pub use delivery::{Delivery, Step};
pub use failure::{Cause, Failure, StoredBatch};
pub use filter::Filter;
pub use leases::Leases;
pub use record::Record;
pub use settings::{OnFailure, Settings, parse_time, secrets_of};
pub use target::{Aws, AwsKey, Files, Http, Kafka, Protocol, Target};

use stator_admin::Violation;

/// What is wrong with a field.
fn wrong(path: &str, problem: impl Into<String>) -> Violation {
    Violation { path: path.to_owned(), problem: problem.into() }
}

/// A number of a spec, if it is given and within its bounds.
fn within(path: &str, given: Option<i64>, least: u32, most: u32) -> Result<Option<u32>, Violation> {
    let check = |given| u32::try_from(given).ok().filter(|it| (least..=most).contains(it));
    given
        .map(|it| check(it).ok_or_else(|| wrong(path, format!("must be from {least} to {most}"))))
        .transpose()
}
