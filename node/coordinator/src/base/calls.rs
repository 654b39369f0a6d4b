//! Questions to other nodes that wait for an answer, by number.

use std::collections::HashMap;
use std::sync::{Mutex, MutexGuard, PoisonError};

use bytes::Bytes;
use stator_model::{NodeId, planted};
use tokio::sync::oneshot;

use crate::Lost;

type Answer = Result<Bytes, Lost>;

/// The calls that wait.
#[derive(Debug)]
pub struct Calls {
    waiting: Mutex<Waiting>,
}

#[derive(Debug)]
struct Waiting {
    last: u64,
    by_number: HashMap<u64, (NodeId, oneshot::Sender<Answer>)>,
}

/// A question that waits for its answer. It waits no longer than this is there.
#[derive(Debug)]
pub struct Call<'a> {
    of: &'a Calls,
    number: u64,
    answered: oneshot::Receiver<Answer>,
}

impl Calls {
    /// None yet. The first number is drawn: answers to an earlier life of this process may still come, and must find nothing that
    /// waits.
    pub fn new(drawn: u64) -> Self {
        // Half of all numbers are left to count through.
        Self { waiting: Mutex::new(Waiting { last: drawn >> 1, by_number: HashMap::new() }) }
    }

    /// A question to this node.
    pub fn begin(&self, node: NodeId) -> Call<'_> {
        let (answer, answered) = oneshot::channel();
        let mut waiting = self.lock();
        waiting.last += 1;
        let number = match planted!(AnswerToTheDead) {
            true => (1..).find(|it| !waiting.by_number.contains_key(it)).unwrap_or_default(),
            false => waiting.last,
        };
        waiting.by_number.insert(number, (node, answer));
        Call { of: self, number, answered }
    }

    /// Takes in what a node answered. An answer that nothing waits for any more is dropped.
    pub fn answered(&self, from: NodeId, number: u64, answer: Answer) {
        let mut waiting = self.lock();
        // Only the node that was asked can answer.
        if waiting.by_number.get(&number).is_some_and(|(node, _)| *node == from)
            && let Some((_, waits)) = waiting.by_number.remove(&number)
        {
            drop(waiting);
            let _ = waits.send(answer);
        }
    }

    /// The node is not reached any more: there will be no answers of it.
    pub fn disconnected(&self, node: NodeId) {
        let mut waiting = self.lock();
        let lost: Vec<_> = waiting.by_number.extract_if(|_, (of, _)| *of == node).collect();
        drop((waiting, lost));
    }

    fn lock(&self) -> MutexGuard<'_, Waiting> {
        self.waiting.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Call<'_> {
    /// The number that the answer has to have.
    pub const fn number(&self) -> u64 {
        self.number
    }

    /// Waits for the answer; there is none once the node is not reached any more.
    ///
    /// # Errors
    /// If there is none.
    pub async fn answer(mut self) -> Answer {
        (&mut self.answered).await.unwrap_or(Err(Lost::Unanswered))
    }
}

impl Drop for Call<'_> {
    fn drop(&mut self) {
        self.of.lock().by_number.remove(&self.number);
    }
}
