//! Marks the replicas that have keys in a damaged file, and follows them until they are rebuilt and the file is gone.
//!
//! The leader of each group does the rebuilding, and the store drops the file with its last tablet (ADR 34). A replica with undecodable
//! items is also sound again once clients have replaced all of them (ADR 49).

use std::collections::BTreeMap;
use std::sync::Arc;

use stator_model::{PartitionId, TabletId};
use stator_replica::{Damage, ReplicaHandle, undecodable};
use stator_store::{Engine, TableFile};

use crate::base::damage::{self, Damaged};
use crate::base::task;
use crate::{Environment, Observation, Task};

/// Partitions that a message names, at most.
const NAMED: usize = 5;
/// For so many rounds a replica keeps the view of a digest that no scrub asks for. It holds old files on the disk.
const DIGEST_ROUNDS: u32 = 30;
/// Bytes of a replica with undecodable items that are decoded in a round.
const DECODED_BYTES: usize = 16 << 20;

/// For each such replica, the key before which all of its items can be decoded. It goes with the replica's mark.
type Positions = BTreeMap<(PartitionId, TabletId), Vec<u8>>;

/// Looks for damage, for ever.
pub(crate) async fn run(env: &impl Environment) {
    let mut positions = Positions::new();
    loop {
        env.sleep(env.settings().intervals.short()).await;
        let files = env.engine().damaged_files();
        mark(env, &files);
        env.view(|view| view.replicas.values().for_each(|it| it.expire_digest(DIGEST_ROUNDS)));
        positions = decode_on(env, positions).await;
        let (rebuilt, waiting) = {
            let mut known = env.shared().state::<Damaged>().lock();
            let ended: Vec<_> = known.extract_if(.., |handle| handle.has_ended()).collect();
            known.retain(|handle| handle.is_damaged());
            (ended, known.clone())
        };
        for handle in &rebuilt {
            env.note(Observation::ReplicaRebuilt(handle.partition()));
        }
        Task::Repair.update(env, |status| {
            status.done += rebuilt.len() as u64;
            status.total = Some(status.done + waiting.len() as u64);
        });
        match problem(env, &waiting, &files) {
            Some(why) => Task::Repair.retries(env, why),
            None => Task::Repair.succeeded(env),
        }
    }
}

/// The file can only go with all of them, so also those count whose own blocks are sound. Those that a split, a snapshot or a backfill
/// has marked are reported here too.
fn mark(env: &impl Environment, files: &[TableFile]) {
    let cause = |handle: &Arc<ReplicaHandle>| {
        // One that waits for its first snapshot holds nothing.
        let holds =
            |file: &&TableFile| file.may_hold(handle.tablet()) && handle.applied().get() > 0;
        let file = files.iter().find(holds);
        let damage = file.map(|_| Damage::Lasting).or(handle.damage())?;
        let why = match (file, damage) {
            (Some(file), _) => format!("it has keys in {}, which is damaged", file.path.display()),
            (None, Damage::Lasting | Damage::Diverged) => {
                "it was split off a damaged replica".to_owned()
            }
            (None, Damage::Undecodable) => damage::UNDECODABLE.to_owned(),
        };
        Some((Arc::clone(handle), damage, why))
    };
    let found: Vec<_> = env.view(|view| view.replicas.values().filter_map(cause).collect());
    found.iter().for_each(|(handle, damage, why)| damage::found(env, handle, *damage, why));
}

/// Goes on through each replica with undecodable items, up to the first that is left. Takes the mark from one that has none.
async fn decode_on(env: &impl Environment, mut before: Positions) -> Positions {
    let (damaged, mut after) = (env.shared().state::<Damaged>().lock().clone(), Positions::new());
    for handle in damaged.into_iter().filter(|it| it.damage() == Some(Damage::Undecodable)) {
        let replica = (handle.partition(), handle.tablet());
        let (from, own) = (before.remove(&replica).unwrap_or_default(), Arc::clone(&handle));
        let step =
            move |engine: &dyn Engine| undecodable::decode_from(engine, &own, &from, DECODED_BYTES);
        let Some(next) = env.read_apart(step).await else { break };
        match env.readable(handle.partition(), "a damaged replica cannot be read", next) {
            Some(Some(key)) => _ = after.insert(replica, key),
            Some(None) if !handle.has_ended() => handle.mark_decodable(),
            Some(None) | None => {}
        }
    }
    after
}

fn problem(
    env: &impl Environment,
    waiting: &[Arc<ReplicaHandle>],
    files: &[TableFile],
) -> Option<String> {
    let is_lost = |handle: &&Arc<ReplicaHandle>| {
        handle.is_last_copy() && handle.damage() == Some(Damage::Undecodable)
    };
    if let Some(lost) = named(env, waiting.iter().filter(is_lost)) {
        return Some(format!(
            "no replica can decode some items of {lost}: put or delete those that a Scan names, create a global index again, or restore a backup"
        ));
    }
    if let Some(waiting) = named(env, waiting.iter()) {
        return Some(format!(
            "damaged replicas wait to be rebuilt, which needs two others that are up, and a sound copy of each item: {waiting}"
        ));
    }
    files.first().map(|file| format!("{} is damaged, and about to be deleted", file.path.display()))
}

/// The first of these replicas, each by its table and its partition; `None` if there is none.
fn named<'a>(
    env: &impl Environment,
    mut replicas: impl Iterator<Item = &'a Arc<ReplicaHandle>>,
) -> Option<String> {
    let name = |handle: &Arc<ReplicaHandle>| {
        env.view(|view| task::with_table(&view.catalog, handle.partition()))
    };
    let names: Vec<_> = replicas.by_ref().take(NAMED).map(name).collect();
    let more = if replicas.next().is_some() { " and more" } else { "" };
    (!names.is_empty()).then(|| names.join(", ") + more)
}
