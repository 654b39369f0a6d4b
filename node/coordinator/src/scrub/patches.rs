//! Makes the [patch](stator_replica::patch) by which a last copy rebuilds another replica, if all of them have damaged files.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use base64::prelude::{BASE64_STANDARD, Engine};
use bytes::Bytes;
use stator_catalog::FeatureLevel;
use stator_model::{NodeId, PartitionId};
use stator_replica::patch::{Patch, Stretch};
use stator_replica::{Damage, ReplicaHandle};

use super::compare::{PATIENCE, request_digest};
use super::question::{Answer, Question, ask};
use super::rest_after;
use crate::base::Backoff;
use crate::{Environment, RETRY_AFTER, members, replica};

/// Bytes that another replica fills in at a time.
const FILL_BYTES: usize = 64 << 10;
/// Bytes that all of them fill in, at most. They are in memory.
const FILLS_BYTES: usize = 128 << 20;
/// A patch that no snapshot uses for so long is dropped: it holds old files on the disk.
const UNUSED: Duration = Duration::from_secs(30);
/// Between the attempts for one partition, each of which reads it.
const PAUSES: Backoff = Backoff::between(Duration::from_secs(2), Duration::from_secs(600));

pub(super) fn needs_patch(handle: &ReplicaHandle) -> bool {
    handle.is_serving() && handle.is_last_copy() && handle.damage() == Some(Damage::Lasting)
}

/// Serves the last copies here, one at a time, for ever.
pub(crate) async fn run(env: &impl Environment) {
    let mut attempts: BTreeMap<PartitionId, (Duration, Backoff)> = BTreeMap::new();
    loop {
        env.sleep(env.settings().intervals.short()).await;
        let waiting: Vec<_> = env.view(|view| {
            let can_spare_one = |id| members(&view.catalog, id).len() > 2;
            let is_known = view.catalog.has_level(FeatureLevel::SCRUB);
            let all = view.replicas.values().filter(|it| is_known && needs_patch(it));
            all.filter(|it| can_spare_one(it.partition())).cloned().collect()
        });
        attempts.retain(|id, _| waiting.iter().any(|handle| handle.partition() == *id));
        for handle in waiting {
            let (due, pauses) =
                attempts.entry(handle.partition()).or_insert((Duration::ZERO, PAUSES));
            if env.now() >= *due {
                offer(env, &handle).await;
                *due = env.now() + pauses.next_pause();
            }
        }
    }
}

/// Keeps a patch at the disposal of the group, until that has no use for one or none can be made.
async fn offer(env: &impl Environment, handle: &Arc<ReplicaHandle>) -> Option<()> {
    let mut patch = make(env, handle).await?;
    handle.offer_patch(&patch);
    let mut used = env.now();
    while needs_patch(handle) && env.now() < used + UNUSED {
        env.sleep(env.settings().intervals.short().min(Duration::from_secs(1))).await;
        let is_being_sent = Arc::strong_count(&patch) > 1;
        if !is_being_sent && handle.wants_newer_patch() {
            patch = make(env, handle).await?;
            handle.offer_patch(&patch);
        } else if !is_being_sent {
            continue;
        }
        used = env.now();
    }
    Some(())
}

/// Reads all of the partition at one entry of its log, and has the other replicas fill in what is damaged here.
async fn make(env: &impl Environment, handle: &Arc<ReplicaHandle>) -> Option<Arc<Patch>> {
    let patch = Arc::new(Patch::new(&*request_digest(env, handle.partition()).await?)?);
    let (partition, index) = (handle.partition().get(), patch.index().get());
    let (mut next, mut filled) = (Some(Vec::new()), 0);
    while let Some(from) = next {
        needs_patch(handle).then_some(())?;
        let mut others = env.view(|view| members(&view.catalog, handle.partition()));
        others.retain(|node| *node != env.id() && env.is_up(*node));
        let question = |bytes| Question::Stretch { partition, index, from: from.clone(), bytes };
        let (own, replica, start) = (Arc::clone(&patch), Arc::clone(handle), from.clone());
        if let Some(stretch) = env.read_apart(move |_| own.read(&replica, &start)).await? {
            // The others keep their views for as long as they are asked.
            env.all(others.into_iter().map(|node| ask(env, node, question(0))).collect()).await;
            rest_after(env, stretch.bytes() as u64).await;
            next = stretch.next();
        } else {
            let stretch = fill(env, &others, &question(FILL_BYTES)).await?;
            filled += stretch.bytes();
            (filled <= FILLS_BYTES).then_some(())?;
            next = stretch.next();
            patch.fill(from, stretch);
        }
    }
    Some(patch)
}

/// What the first of these nodes answers that can read it. One whose entries are withheld stays behind.
async fn fill(env: &impl Environment, nodes: &[NodeId], question: &Question) -> Option<Stretch> {
    let deadline = env.now() + PATIENCE;
    loop {
        let mut is_any_behind = false;
        for node in nodes {
            match ask(env, *node, question.clone()).await {
                Some(Answer::Stretch { entries, is_last }) => return decode(&entries, is_last),
                answer => is_any_behind |= answer == Some(Answer::Behind),
            }
        }
        (is_any_behind && env.now() < deadline).then_some(())?;
        env.sleep(RETRY_AFTER).await;
    }
}

fn decode(entries: &[(String, String)], is_last: bool) -> Option<Stretch> {
    let bytes = |text| BASE64_STANDARD.decode(text).ok().map(Bytes::from);
    let entries = entries.iter().map(|(key, value)| bytes(key).zip(bytes(value)));
    let stretch = Stretch { entries: entries.collect::<Option<_>>()?, is_last };
    // An empty one would be taken for the end.
    (is_last || !stretch.entries.is_empty()).then_some(stretch)
}

/// Reads the view of a digest for the last copy.
pub(super) async fn answer(
    env: &impl Environment,
    (partition, index): (PartitionId, u64),
    from: Vec<u8>,
    bytes: usize,
) -> Option<Answer> {
    let handle = replica(env, partition).filter(|it| it.damage() != Some(Damage::Diverged))?;
    // Before the digest is looked for: the applier sets that first.
    let is_behind = handle.applied().get() < index;
    let Some(digest) = handle.digest().filter(|it| it.index().get() == index) else {
        return is_behind.then_some(Answer::Behind);
    };
    let own = Arc::clone(&handle);
    let read = env.read_apart(move |_| digest.stretch(&own, &from, bytes.min(FILL_BYTES))).await?;
    let Stretch { entries, is_last } = read.filter(|_| !handle.has_ended())?;
    let text = |bytes| BASE64_STANDARD.encode(bytes);
    let entries = entries.into_iter().map(|(key, value)| (text(key), text(value))).collect();
    Some(Answer::Stretch { entries, is_last })
}
