//! Moves tables between two databases while they serve, with only the public DynamoDB and Streams API (ADR 40).
//!
//! ```text
//! source ── stream ──▶ spool ── replay, after the copy ──▶ target
//!    └───────────── copy: Scan or export ─────────────────────┘
//! ```
//!
//! The stream is read from before the copy, and its whole images are replayed in order. So each item ends as the source has it, whatever
//! the copy has seen, and each step may be repeated after a crash. [`State`] is the directory with all positions.

mod copy;
mod cutover;
mod definition;
mod error;
mod export;
mod pace;
mod plan;
mod prepare;
mod replay;
mod run;
mod scan;
mod side;
mod spool;
mod state;
mod status;
mod stream;
mod table;
mod values;
mod verify;

pub use cutover::{Cutover, Outcome};
pub use error::Error;
pub use export::Bucket;
pub use plan::{TablePlan, plan};
pub use run::{Migration, Settings, Until};
pub use scan::Limits;
pub use side::{AccessKey, Connection, Side};
pub use state::{Address, Lock, Names, Record, Scope, Stage, State};
pub use status::{Phase, Status, TableStatus};
pub use verify::{Difference, Findings, verify};

/// Milliseconds since 1970.
type Millis = u64;

fn now() -> Millis {
    stator_commands::system::now().0
}
