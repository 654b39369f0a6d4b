//! Spreads a large table over the keyspaces of a store (ADR 51).
//!
//! The halves of a split stay in the keyspace of their parent, so one tree would grow with the table. Its last merge would take ever longer,
//! and need ever more room. So a replica in a keyspace that is too large asks to be rebuilt, and its snapshot goes to a small one.

use std::sync::Arc;

use stator_catalog::FeatureLevel;
use stator_catalog::balance::Disk;
use stator_replica::{Published, ReplicaHandle};
use stator_store::{KEYSPACES, KeyspaceUsage};

use crate::{Environment, Task};

/// The task, if the replicas of this node are large enough to matter.
pub(crate) fn task(view: &Published) -> Option<Task> {
    let has_much = view.held().map(|(handle, _)| handle.bytes()).sum::<u64>() >= LEAST_BYTES;
    (has_much && view.catalog.has_level(FeatureLevel::STORAGE)).then_some(Task::Spread)
}

/// No setting makes a smaller keyspace too large.
const LEAST_BYTES: u64 = 1 << 20;

/// A replica, by the bytes of its items.
#[derive(Clone, Copy, Debug)]
struct Weight {
    keyspace: u8,
    bytes: u64,
    can_move: bool,
    /// A leader has to hand over first.
    is_follower: bool,
}

/// Keeps one replica at a time asking for its move, for ever.
pub(crate) async fn run(env: &impl Environment) {
    let mut moving: Option<Arc<ReplicaHandle>> = None;
    loop {
        env.sleep(env.settings().intervals.short()).await;
        if let Some(handle) = moving.take_if(|handle| !env.view(|view| can_move(view, handle))) {
            handle.set_wants_move(false);
            Task::Spread.update(env, |status| status.done += u64::from(handle.has_ended()));
        }
        moving = moving.or_else(|| choose(env).inspect(|handle| handle.set_wants_move(true)));
        let under_way = u64::from(moving.is_some());
        Task::Spread.update(env, |status| status.total = Some(status.done + under_way));
    }
}

/// Its leader waits until three voters are healthy.
fn can_move(view: &Published, handle: &ReplicaHandle) -> bool {
    let replicas = view.catalog.partition(handle.partition()).map_or(0, |it| it.replicas.len());
    replicas >= 3 && !handle.is_damaged() && !handle.has_ended()
}

fn choose(env: &impl Environment) -> Option<Arc<ReplicaHandle>> {
    let Disk { size, left } = env.disk()?;
    let largest = env.settings().keyspace_bytes.min(size / 8);
    // Both copies exist for a while, and a tenth of the disk stays free for streams.
    let room = left.saturating_sub(size / 10) / 2;
    let (handles, weights): (Vec<_>, Vec<_>) = env.view(|view| {
        let weigh = |handle: &Arc<ReplicaHandle>| {
            let (keyspace, bytes) = (handle.tablet().keyspace, handle.bytes());
            let can_move = bytes <= room && can_move(view, handle);
            Weight { keyspace, bytes, can_move, is_follower: !handle.is_serving() }
        };
        view.held().map(|(handle, _)| (Arc::clone(handle), weigh(handle))).unzip()
    });
    let live = |usage: &KeyspaceUsage| usage.bytes().live;
    let files: Vec<_> = env.engine().keyspace_usage().iter().map(live).collect();
    handles.get(next_move(&weights, &files, largest)?).cloned()
}

/// The replica whose move evens the keyspaces most, a follower if one helps; `files` are the live bytes of each.
///
/// A keyspace has to be too large by its files, which compression makes smaller, and by its items, which show a move at once.
fn next_move(weights: &[Weight], files: &[u64], largest: u64) -> Option<usize> {
    let mut items = [0; KEYSPACES as usize];
    for weight in weights {
        *items.get_mut(usize::from(weight.keyspace))? += weight.bytes;
    }
    let excess = |bytes: &[u64], keyspace: u8| {
        let mean = bytes.iter().sum::<u64>() / u64::from(KEYSPACES);
        // Under twice the mean, although the bytes of files are an estimate.
        let most = largest.max(2 * mean - mean / 10);
        let own = bytes.get(usize::from(keyspace)).filter(|own| **own > most);
        own.map(|own| own - mean)
    };
    // The snapshot goes to a keyspace of no more than the mean.
    let gain = |(at, weight): (usize, &Weight)| {
        let excess = excess(files, weight.keyspace).and(excess(&items, weight.keyspace))?;
        let gain = weight.bytes.min(excess.checked_sub(weight.bytes)?);
        (weight.can_move && gain > 0).then_some((weight.is_follower, gain, at))
    };
    weights.iter().enumerate().filter_map(gain).max().map(|(.., at)| at)
}

#[cfg(test)]
mod tests {
    use super::*;

    const LARGEST: u64 = 16_000;

    fn by_keyspace(weights: &[Weight]) -> Vec<u64> {
        let sum = |id| weights.iter().filter(|it| it.keyspace == id).map(|it| it.bytes).sum();
        (0..KEYSPACES).map(sum).collect()
    }

    fn follower(bytes: u64) -> Weight {
        Weight { keyspace: 0, bytes, can_move: true, is_follower: true }
    }

    #[test]
    fn a_table_that_grows_to_forty_times_the_limit_is_spread_in_few_moves() {
        let (mut weights, mut moves) = (vec![follower(1_000)], 0);
        while by_keyspace(&weights).iter().sum::<u64>() < 40 * LARGEST {
            for at in 0..weights.len() {
                weights[at].bytes += weights[at].bytes / 20;
                if weights[at].bytes > 10_000 {
                    weights[at].bytes /= 2;
                    weights.push(weights[at]);
                }
            }
            while let Some(at) = next_move(&weights, &by_keyspace(&weights), LARGEST) {
                let bytes = by_keyspace(&weights);
                weights[at].keyspace =
                    (0..KEYSPACES).min_by_key(|id| bytes[usize::from(*id)]).unwrap();
                moves += 1;
            }
        }
        let bytes = by_keyspace(&weights);
        let mean = bytes.iter().sum::<u64>() / u64::from(KEYSPACES);
        assert!(bytes.iter().all(|own| *own <= 2 * mean) && moves <= 30, "{moves}: {bytes:?}");
    }

    #[test]
    fn followers_move_first_and_nothing_that_is_alone_or_small_on_disk() {
        let next = |weights: &[Weight]| next_move(weights, &by_keyspace(weights), LARGEST);
        let leader = Weight { is_follower: false, ..follower(10_000) };
        assert_eq!(next(&[follower(7_000), leader]), Some(0));
        assert_eq!(next(&[leader, leader]), Some(1));
        assert_eq!(next(&[follower(20_000)]), None);
        let compressed = by_keyspace(&[follower(8_000)]);
        assert_eq!(next_move(&[leader, follower(10_000)], &compressed, LARGEST), None);
    }
}
