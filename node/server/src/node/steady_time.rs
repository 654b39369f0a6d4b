//! Keeps the steady time of a node across its starts, and says what is wrong with its clocks (ADR 54).
//!
//! The file TIME has that time in Unix milliseconds and its checksum, as text. It is not synced: without it, a node believes its clock at the start.

use std::fs;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use stator_admin::api::{self, Id};
use stator_coordinator::Environment as _;
use stator_coordinator::tasks::clock::pending_step;
use stator_model::UnixMillis;
use stator_model::clock::LEAST_STEP_MILLIS;
use stator_replica::Event;

use super::Node;

const NAME: &str = "TIME";
const LOOK_EVERY: Duration = Duration::from_secs(5);
const LOOKS_IN_A_NOTE: u64 = 12;

/// The time that was noted last in a data directory.
pub(super) fn noted(directory: &Path) -> Option<UnixMillis> {
    let text = fs::read_to_string(directory.join(NAME)).ok()?;
    let (time, checksum) = text.trim_end().split_once(' ')?;
    (checksum.parse() == Ok(crc32c::crc32c(time.as_bytes())))
        .then(|| time.parse().ok().map(UnixMillis))?
}

/// A failure costs at most a step that is held after the next start.
fn note(directory: &Path, time: UnixMillis) {
    let (temporary, time) = (directory.join(format!("{NAME}.new")), time.0.to_string());
    let text = format!("{time} {}\n", crc32c::crc32c(time.as_bytes()));
    let _ = fs::write(&temporary, text).and_then(|()| fs::rename(&temporary, directory.join(NAME)));
}

/// Notes the time each minute, and logs when a step begins and ends. Runs for ever, on a thread that may block.
pub(super) async fn keep(node: Arc<Node>, directory: Option<PathBuf>) {
    let mut was_held = false;
    for look in 0_u64.. {
        let step = pending_step(&*node);
        // A start goes on from the note while a step is held.
        let is_due = look.is_multiple_of(LOOKS_IN_A_NOTE) || step.is_some() || was_held;
        if let Some(directory) = directory.as_ref().filter(|_| is_due) {
            note(directory, node.wall());
        }
        match (step, was_held) {
            (Some(step), false) => tracing::warn!(
                clocks = %step.to, steady = %step.from,
                "the clocks have made a step, which is held; if they are right, `stator-node admin clock accept` ends the wait"
            ),
            (None, true) => tracing::info!("no step of the clocks is held any more"),
            (Some(_), true) | (None, false) => {}
        }
        // The core of a node that is alone has no ticks.
        if step.is_some() || was_held {
            node.send(Event::LookAtClock);
        }
        was_held = step.is_some();
        tokio::time::sleep(LOOK_EVERY).await;
    }
}

impl Node {
    /// What is wrong with the clocks, as far as this node knows.
    pub(crate) fn clocks(&self) -> api::Clocks {
        let (picture, now) = (self.picture.load(), self.wall());
        let (own, others) = (picture.clock.own_offset(), picture.clock.wrong_clocks());
        let own = (own.unsigned_abs() > LEAST_STEP_MILLIS).then_some((self.id, own));
        let wrong = |(node, ahead_millis)| api::WrongClock { node: Id(node), ahead_millis };
        let latest = picture.catalog.clock_steps().iter().map(|step| step.from).max();
        api::Clocks {
            step_millis: pending_step(self)
                .and_then(|step| step.to.0.checked_signed_diff(step.from.0)),
            timestamps_ahead_until: latest.filter(|latest| *latest > now).map(|latest| latest.0),
            wrong: own.into_iter().chain(others).map(wrong).collect(),
        }
    }
}
