//! Consistent reads of items at a follower. Those that are ready together share one question to their leader's node (ADR 43).
//!
//! ```text
//! question: for each read  partition id │ hash of the partition key, 8 bytes each, little endian
//! answer:   for each read  the index that the follower must have applied, likewise
//! ```

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use bytes::{BufMut, Bytes};
use stator_catalog::FeatureLevel;
use stator_model::{KeyHash, LogIndex, NodeId, PartitionId, ThroughputMode, planted};
use stator_operation::read::{Part, PartContent, Place};
use stator_protocol::ApiError;
use stator_replica::ReplicaHandle;
use tokio::sync::{oneshot, watch};

use crate::base::local::read_store;
use crate::{Environment, Known, Leaders, Rpc};

/// After so long without an answer, the reads are forwarded.
const PATIENCE: Duration = Duration::from_millis(250);
/// The index that a node names if it cannot vouch for any.
const NEVER: u64 = u64::MAX;

/// The next question to each node.
#[derive(Debug, Default)]
pub(crate) struct Questions(Mutex<BTreeMap<NodeId, Question>>);

#[derive(Debug, Default)]
struct Question {
    number: u64,
    bytes: Vec<u8>,
    readers: Vec<oneshot::Sender<LogIndex>>,
}

impl Questions {
    /// Adds a read to the next question. Returns its number, and where the index arrives.
    fn join(
        &self,
        node: NodeId,
        partition: PartitionId,
        key: KeyHash,
    ) -> (u64, oneshot::Receiver<LogIndex>) {
        let (reader, index) = oneshot::channel();
        let mut questions = self.lock();
        let question = questions.entry(node).or_default();
        question.bytes.put_u64_le(partition.get());
        question.bytes.put_u64_le(key.0);
        question.readers.push(reader);
        (question.number, index)
    }

    /// Takes a question, unless another of its reads has.
    ///
    /// IMPORTANT: no read joins a question that was sent. Its answer can be older than that read.
    fn take(&self, node: NodeId, number: u64) -> Option<Question> {
        let mut questions = self.lock();
        let question = questions.get_mut(&node).filter(|it| it.number == number)?;
        Some(std::mem::replace(question, Question { number: number + 1, ..Question::default() }))
    }

    fn lock(&self) -> MutexGuard<'_, BTreeMap<NodeId, Question>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Reads an item at the replica here, if `leader` confirms that this has its last write; `None` if the read is to be forwarded.
///
/// # Errors
/// If it is throttled, or cannot be read.
pub(crate) async fn read(
    env: &impl Environment,
    leader: NodeId,
    part: &Part,
    deadline: Duration,
) -> Result<Option<PartContent>, ApiError> {
    match confirmed(env, leader, part).await {
        Some(handle) => read_store(env, &handle, (part, part), deadline).await,
        None => Ok(None),
    }
}

async fn confirmed(
    env: &impl Environment,
    leader: NodeId,
    part: &Part,
) -> Option<Arc<ReplicaHandle>> {
    let fewest = env.settings().follower_reads_from?;
    let Place::Item(location) = &part.place else { return None };
    let (handle, questions) = (follower(env, part)?, &env.shared().read_questions);
    let (partition, key) = (handle.partition(), KeyHash::at(location.as_bytes()));
    let own_index = async {
        let (number, index) = questions.join(leader, partition, key);
        env.yield_now().await;
        let question = questions.take(leader, number);
        if let Some(question) = question.filter(|it| it.readers.len() >= fewest) {
            Box::pin(ask(env, leader, question)).await;
        }
        index.await.ok()
    };
    let index = match planted!(JoinsSentQuestion) {
        true => Box::pin(earlier_index(env, (partition, key), own_index)).await?,
        false => own_index.await?,
    };
    (handle.applied() >= index || planted!(ReadIndexIgnored)).then_some(handle)
}

/// A planted defect: the index that an earlier read of the same item waits for, if one does.
async fn earlier_index(
    env: &impl Environment,
    item: (PartitionId, KeyHash),
    own_index: impl Future<Output = Option<LogIndex>>,
) -> Option<LogIndex> {
    type Sent = Mutex<BTreeMap<(PartitionId, KeyHash), watch::Receiver<Option<LogIndex>>>>;
    let (answer, own) = watch::channel(None);
    let earlier = {
        let mut sent = env.shared().state::<Sent>().lock().ok()?;
        sent.retain(|_, index| index.has_changed().is_ok());
        Some(sent.entry(item).or_insert_with(|| own.clone()).clone())
            .filter(|it| !it.same_channel(&own))
    };
    let Some(mut earlier) = earlier else {
        let index = own_index.await;
        answer.send_replace(index);
        return index;
    };
    earlier.changed().await.ok()?;
    *earlier.borrow()
}

/// The replica here, if it may answer and is likely to be far enough.
fn follower(env: &impl Environment, part: &Part) -> Option<Arc<ReplicaHandle>> {
    env.view(|view| {
        let partition = part.partition(&view.catalog)?.id;
        // Only a leader that sees all consistent reads can enforce the limit of its partition.
        let may_answer = view.catalog.throughput() != ThroughputMode::Strict
            && view.catalog.has_level(FeatureLevel::READ_INDEXES)
            && Known::new(env, view).is_fresh(partition);
        view.replicas.get(&partition).filter(|_| may_answer).cloned()
    })
}

async fn ask(env: &impl Environment, leader: NodeId, question: Question) {
    let answer = env.ask(leader, Rpc::ReadIndexes, question.bytes.into(), PATIENCE).await;
    let answer = answer.unwrap_or_default();
    for (reader, index) in question.readers.into_iter().zip(answer.as_chunks::<8>().0) {
        // Its client may have gone.
        let _ = reader.send(LogIndex::new(u64::from_le_bytes(*index)));
    }
}

/// Answers the question of another node. Neither waits nor reads the store.
pub fn answer(env: &impl Environment, question: &[u8]) -> Bytes {
    let now = env.now();
    env.view(|view| {
        let index = |read: &[[u8; 8]; 2]| {
            let [partition, key] = read.map(u64::from_le_bytes);
            view.replicas.get(&PartitionId::new(partition))?.read_index(KeyHash(key), now)
        };
        let reads = question.as_chunks::<8>().0.as_chunks::<2>().0.iter();
        reads.flat_map(|read| index(read).map_or(NEVER, LogIndex::get).to_le_bytes()).collect()
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_question_is_taken_once_and_later_reads_join_the_next() {
        let (questions, node) = (Questions::default(), NodeId::new(2));
        let join = |node| questions.join(node, PartitionId::new(1), KeyHash(5)).0;
        let take = |number| questions.take(node, number).map(|it| it.readers.len());
        let [first, second, _] = [node, node, NodeId::new(3)].map(join);
        assert_eq!(take(second), Some(2));
        let late = join(node);
        assert_eq!([first, late].map(take), [None, Some(1)]);
    }
}
