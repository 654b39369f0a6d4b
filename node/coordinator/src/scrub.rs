//! Looks for damage that no read has met: in the files of this node, and between the replicas of the partitions that it leads. If
//! an operator asks, these partitions are compared with their archives, too.
//!
//! Each file and each partition has its hour of the week, by its id. So the work is spread, and a restart loses no schedule.

mod compare;
pub(crate) mod patches;
mod question;

use std::collections::BTreeSet;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use stator_admin::api::ScrubProgress;
use stator_catalog::FeatureLevel;
use stator_model::PartitionId;
use stator_store::TableFile;

use self::compare::Outcome;
pub(crate) use self::question::healthy_replicas;
pub use self::question::{answer, begin, progress};
use crate::base::task::with_table;
use crate::{Environment, Task};

const HOURS_OF_WEEK: u64 = 7 * 24;
const HOUR_MILLIS: u64 = 60 * 60 * 1_000;
const BYTES_A_SECOND: f64 = 32.0 * 1024.0 * 1024.0;
/// Lines of each kind that a report keeps.
const LINES: usize = 100;

/// The last scrub that an operator has asked this node for.
#[derive(Default)]
struct Requested(Mutex<Option<ScrubProgress>>);

fn requested(env: &impl Environment) -> MutexGuard<'_, Option<ScrubProgress>> {
    env.shared().state::<Requested>().0.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Has this node scrub all that it has, unless it does.
pub fn begin_here(env: &impl Environment) {
    let mut requested = requested(env);
    if requested.as_ref().is_none_or(|it| !it.is_running) {
        *requested = Some(ScrubProgress { is_running: true, ..ScrubProgress::default() });
    }
}

/// What one round checks.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Scope {
    /// Everything, for an operator.
    All,
    /// What is due in this hour since 1970.
    Hour(u64),
}

impl Scope {
    fn has(self, id: u64) -> bool {
        match self {
            Self::All => true,
            Self::Hour(hour) => id % HOURS_OF_WEEK == hour % HOURS_OF_WEEK,
        }
    }
}

/// In how many items a partition differs from its archive, or why that is not known.
type Differing = Result<u64, String>;

/// Scrubs, for ever. `prove` compares a partition with its archive.
pub(crate) async fn run<F: Future<Output = Differing>>(
    env: &impl Environment,
    prove: impl Fn(PartitionId) -> F,
) {
    let hour = || env.wall().0 / HOUR_MILLIS;
    let (mut done, mut undecided) = (hour(), BTreeSet::new());
    loop {
        env.sleep(env.settings().intervals.short()).await;
        let is_requested = requested(env).as_ref().is_some_and(|it| it.is_running);
        let scope = match is_requested {
            true => Scope::All,
            false if done < hour() => Scope::Hour(done + 1),
            false => continue,
        };
        Task::Scrub.round(env, round(env, scope, &mut undecided, &prove)).await;
        if let Scope::Hour(scrubbed) = scope {
            // A clock that jumps makes one week due at most.
            done = scrubbed.max(hour().saturating_sub(HOURS_OF_WEEK));
        }
    }
}

/// `undecided` are the partitions whose replicas differ without a majority. They are compared in every round.
async fn round<F: Future<Output = Differing>>(
    env: &impl Environment,
    scope: Scope,
    undecided: &mut BTreeSet<PartitionId>,
    prove: &impl Fn(PartitionId) -> F,
) {
    let mut files = env.read_apart(|engine| engine.table_files()).await.unwrap_or_default();
    files.retain(|file| scope.has(file.id));
    let partitions: Vec<_> = env.view(|view| {
        let is_known = view.catalog.has_level(FeatureLevel::SCRUB);
        let led = view.led().filter(|(_, table)| is_known && table.deleted().is_none());
        let led = led.map(|(handle, _)| handle.partition());
        led.filter(|id| scope.has(id.get()) || undecided.contains(id)).collect()
    });
    undecided.clear();
    let total = (files.len() + partitions.len()) as u64;
    let mut progress = ScrubProgress { is_running: true, total, ..ScrubProgress::default() };
    show(env, scope, &progress);
    for file in files {
        count(&mut progress, check(env, file).await);
        show(env, scope, &progress);
    }
    for partition in partitions {
        let outcome = compare::replicas(env, partition).await;
        if let Outcome::Undecided(why) = &outcome {
            undecided.insert(partition);
            Task::Scrub.retries(env, why.clone());
        }
        // A leader that differs from its followers would differ from the archive, too.
        let outcome = match scope == Scope::All && matches!(outcome, Outcome::Sound) {
            true => judge_proof(env, partition, prove(partition).await),
            false => outcome,
        };
        count(&mut progress, outcome);
        show(env, scope, &progress);
    }
    show(env, scope, &ScrubProgress { is_running: false, ..progress });
}

fn judge_proof(env: &impl Environment, partition: PartitionId, differing: Differing) -> Outcome {
    let name = env.view(|view| with_table(&view.catalog, partition));
    match differing {
        Ok(0) => Outcome::Sound,
        Ok(items) => Outcome::Undecided(format!(
            "{name} differs from its archive in {items} of its items: `admin status` has keys"
        )),
        Err(why) => Outcome::Unchecked(format!("{name} was not compared with its archive: {why}")),
    }
}

fn count(progress: &mut ScrubProgress, outcome: Outcome) {
    progress.done += 1;
    let (lines, line) = match outcome {
        Outcome::Sound => return,
        Outcome::Damaged(line) => (&mut progress.found, line),
        Outcome::Unchecked(line) | Outcome::Undecided(line) => (&mut progress.problems, line),
    };
    lines.extend((lines.len() < LINES).then_some(line));
}

fn show(env: &impl Environment, scope: Scope, progress: &ScrubProgress) {
    Task::Scrub.update(env, |it| (it.done, it.total) = (progress.done, Some(progress.total)));
    if scope == Scope::All {
        *requested(env) = Some(progress.clone());
    }
}

/// The store remembers a damaged file, and the repair finds it there.
async fn check(env: &impl Environment, file: TableFile) -> Outcome {
    let (path, bytes) = (file.path.display().to_string(), file.bytes);
    let is_sound = env.read_apart(move |engine| engine.is_sound(&file)).await;
    rest_after(env, bytes).await;
    match is_sound {
        Some(Ok(true)) => Outcome::Sound,
        Some(Ok(false)) => Outcome::Damaged(format!("{path} is damaged")),
        Some(Err(_)) | None => Outcome::Unchecked(format!("{path} cannot be opened")),
    }
}

/// Leaves the disk to clients for as long as reading so many bytes may take.
async fn rest_after(env: &impl Environment, bytes: u64) {
    env.sleep(Duration::from_secs_f64(bytes as f64 / BYTES_A_SECOND)).await;
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn everything_is_due_once_in_any_week() {
        for id in [0, 1, 167, 168, 99_999] {
            let week = 490_001..490_001 + HOURS_OF_WEEK;
            assert_eq!(week.filter(|hour| Scope::Hour(*hour).has(id)).count(), 1);
        }
    }
}
