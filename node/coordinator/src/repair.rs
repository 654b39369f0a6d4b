//! Marks the replicas that have keys in a damaged file, and follows them until they are rebuilt and the file is gone.
//!
//! The leader of each group does the rebuilding, and the store drops the file with its last tablet (ADR 34).

use std::sync::Arc;

use stator_model::PartitionId;
use stator_replica::ReplicaHandle;
use stator_store::TableFile;

use crate::base::damage::{self, Damaged};
use crate::{Environment, Observation, Task};

/// Partitions that a message names, at most.
const NAMED: usize = 5;
/// For so many rounds a replica keeps the view of a digest that no scrub asks for. It holds old files on the disk.
const DIGEST_ROUNDS: u32 = 30;

/// Looks for damage, for ever.
pub(crate) async fn run(env: &impl Environment) {
    loop {
        env.sleep(env.settings().intervals.short()).await;
        let files = env.engine().damaged_files();
        mark(env, &files);
        env.view(|view| view.replicas.values().for_each(|it| it.expire_digest(DIGEST_ROUNDS)));
        let (rebuilt, waiting) = {
            let mut known = env.shared().state::<Damaged>().lock();
            let ended: Vec<_> = known.extract_if(.., |handle| handle.has_ended()).collect();
            (ended, known.iter().map(|handle| handle.partition()).collect::<Vec<_>>())
        };
        for handle in &rebuilt {
            env.note(Observation::ReplicaRebuilt(handle.partition()));
        }
        Task::Repair.update(env, |status| {
            status.done += rebuilt.len() as u64;
            status.total = Some(status.done + waiting.len() as u64);
        });
        match problem(&waiting, &files) {
            Some(why) => Task::Repair.retries(env, why),
            None => Task::Repair.succeeded(env),
        }
    }
}

/// The file can only go with all of them, so also those count whose own blocks are sound.
fn mark(env: &impl Environment, files: &[TableFile]) {
    let cause = |handle: &Arc<ReplicaHandle>| {
        // One that waits for its first snapshot holds nothing.
        let holds =
            |file: &&TableFile| file.may_hold(handle.tablet()) && handle.applied().get() > 0;
        let why = match files.iter().find(holds) {
            Some(file) => format!("it has keys in {}, which is damaged", file.path.display()),
            None if handle.is_damaged() => "it was split off a damaged replica".to_owned(),
            None => return None,
        };
        Some((Arc::clone(handle), why))
    };
    let found: Vec<_> = env.view(|view| view.replicas.values().filter_map(cause).collect());
    found.iter().for_each(|(handle, why)| damage::found(env, handle, why));
}

fn problem(waiting: &[PartitionId], files: &[TableFile]) -> Option<String> {
    if waiting.is_empty() {
        return files
            .first()
            .map(|file| format!("{} is damaged, and about to be deleted", file.path.display()));
    }
    let named: Vec<_> = waiting.iter().take(NAMED).map(ToString::to_string).collect();
    let more = if waiting.len() > NAMED { " and more" } else { "" };
    Some(format!(
        "damaged replicas wait to be rebuilt, which needs two others that are up, one of them healthy: {}{more}",
        named.join(", ")
    ))
}
