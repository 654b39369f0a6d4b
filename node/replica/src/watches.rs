//! Watches: which sidecars have cached which items of a partition, so that they get a message when those change.
//!
//! A watch is on the hash of a partition key, and so on items, queries and local indexes alike. It sends one message, and ends. Only a
//! leader has watches. None is on disk.
//!
//! IMPORTANT: a reader adds its watch, and then reads as a consistent read does. The applier ends watches when it takes a committed entry.
//! Both hold one lock for that. So the reader either gets a message, or waits for that entry and reads what it wrote.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::task::{Context, Poll, Waker};
use std::time::Duration;

use stator_model::{KeyHash, PartitionId, planted};

/// Watches of one node, at most: 32 MiB.
const MOST: usize = 600_000;
/// Hashes that may wait for one subscriber: 64 KiB. With more its stream ends.
const UNSENT: usize = 8 << 10;

/// One stream to a sidecar.
#[derive(Debug)]
pub struct Subscriber {
    /// No other of this node has it.
    number: u64,
    /// The watches of all subscribers of this node.
    count: Arc<AtomicUsize>,
    /// `None` once its stream has ended.
    outbox: Mutex<Option<Outbox>>,
}

#[derive(Debug, Default)]
struct Outbox {
    unsent: Ended,
    waker: Option<Waker>,
}

/// Watches that have ended.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct Ended {
    /// Because their items have changed.
    pub changed: Vec<KeyHash>,
    /// All in these partitions, which are split or not led here any more.
    pub doubted: Vec<PartitionId>,
}

/// The watches of one replica, by hash and number of the subscriber.
#[derive(Debug, Default)]
pub struct Watches(Mutex<BTreeMap<(KeyHash, u64), Watch>>);

#[derive(Debug)]
struct Watch {
    subscriber: Arc<Subscriber>,
    /// Whole seconds.
    since: u64,
}

impl Subscriber {
    /// One without watches.
    pub fn new(number: u64, count: Arc<AtomicUsize>) -> Self {
        Self { number, count, outbox: Mutex::new(Some(Outbox::default())) }
    }

    /// What there is to send; `None` if its stream is to end.
    pub fn poll_ended(&self, context: &Context<'_>) -> Poll<Option<Ended>> {
        let Some(outbox) = &mut *locked(&self.outbox) else { return Poll::Ready(None) };
        if outbox.unsent == Ended::default() {
            outbox.waker = Some(context.waker().clone());
            return Poll::Pending;
        }
        Poll::Ready(Some(std::mem::take(&mut outbox.unsent)))
    }

    /// Its stream has ended.
    pub fn close(&self) {
        *locked(&self.outbox) = None;
    }

    fn is_open(&self) -> bool {
        locked(&self.outbox).is_some()
    }

    fn send(&self, add: impl FnOnce(&mut Ended)) {
        let mut place = locked(&self.outbox);
        let Some(Outbox { unsent, waker }) = &mut *place else { return };
        add(unsent);
        let waker = waker.take();
        if unsent.changed.len() + unsent.doubted.len() > UNSENT {
            *place = None;
        }
        drop(place);
        waker.into_iter().for_each(Waker::wake);
    }
}

impl Watches {
    /// Adds a watch, or renews it, if there is room and `leads` holds while no other thread can end watches. Returns whether it did.
    pub fn add(
        &self,
        (hash, subscriber): (KeyHash, &Arc<Subscriber>),
        now: Duration,
        leads: impl FnOnce() -> bool,
    ) -> bool {
        let mut watches = locked(&self.0);
        if subscriber.count.load(Ordering::Relaxed) >= MOST || !leads() {
            return false;
        }
        subscriber.count.fetch_add(1, Ordering::Relaxed);
        let watch = Watch { subscriber: Arc::clone(subscriber), since: now.as_secs() };
        watches.insert((hash, subscriber.number), watch);
        true
    }

    /// Items with these hashes change.
    pub fn changed(&self, hashes: impl Iterator<Item = KeyHash>) {
        let mut watches = locked(&self.0);
        if watches.is_empty() {
            return;
        }
        for hash in hashes {
            for (_, watch) in watches.extract_if((hash, 0)..=(hash, u64::MAX), |_, _| true) {
                watch.subscriber.send(|ended| ended.changed.push(hash));
            }
        }
    }

    /// Changes of this partition may not come here any more.
    pub(crate) fn doubt(&self, partition: PartitionId) {
        let watches = std::mem::take(&mut *locked(&self.0));
        let by_number = watches.iter().map(|((_, number), watch)| (number, &watch.subscriber));
        let subscribers: BTreeMap<_, _> = by_number.collect();
        for subscriber in subscribers.values().filter(|_| !planted!(StepsDownSilently)) {
            subscriber.send(|ended| ended.doubted.push(partition));
        }
    }

    /// Drops those from before this time, and those of streams that have ended, without a message.
    pub fn drop_older(&self, time: Duration) {
        locked(&self.0).retain(|_, it| it.since >= time.as_secs() && it.subscriber.is_open());
    }
}

impl Drop for Watch {
    fn drop(&mut self) {
        self.subscriber.count.fetch_sub(1, Ordering::Relaxed);
    }
}

fn locked<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

#[cfg(test)]
mod tests {
    use stator_model::TabletId;
    use stator_store::PartitionState;

    use super::*;
    use crate::ReplicaHandle;

    fn add(watches: &Watches, hash: usize, subscriber: &Arc<Subscriber>, second: u64) -> bool {
        watches.add((KeyHash(hash as u64), subscriber), Duration::from_secs(second), || true)
    }

    fn ended(subscriber: &Subscriber) -> Poll<Option<Ended>> {
        subscriber.poll_ended(&Context::from_waker(Waker::noop()))
    }

    #[test]
    fn a_watch_sends_one_message_and_none_once_it_is_old() {
        let (watches, count) = (Watches::default(), Arc::<AtomicUsize>::default());
        let [one, other] = [1, 2].map(|number| Arc::new(Subscriber::new(number, count.clone())));
        for (hash, subscriber, second) in [(7, &one, 1), (7, &one, 9), (7, &other, 1), (8, &one, 9)]
        {
            assert!(add(&watches, hash, subscriber, second));
        }
        watches.drop_older(Duration::from_secs(5));
        watches.changed([6, 7, 7].map(KeyHash).into_iter());
        let changed = Ended { changed: vec![KeyHash(7)], doubted: Vec::new() };
        assert_eq!((ended(&one), ended(&other)), (Poll::Ready(Some(changed)), Poll::Pending));
        assert_eq!(count.load(Ordering::Relaxed), 1);
    }

    #[test]
    fn a_node_has_room_for_so_many_and_a_subscriber_that_does_not_read_is_closed() {
        let (watches, subscriber) =
            (Watches::default(), Arc::new(Subscriber::new(1, Arc::default())));
        assert_eq!((0..).take_while(|hash| add(&watches, *hash, &subscriber, 0)).count(), MOST);
        watches.changed((0..=UNSENT as u64).map(KeyHash));
        assert_eq!(ended(&subscriber), Poll::Ready(None));
        watches.drop_older(Duration::ZERO);
        assert_eq!(subscriber.count.load(Ordering::Relaxed), 0);
    }

    #[test]
    fn watches_end_with_their_table_although_its_streams_stay() {
        let (partition, tablet) = (PartitionId::new(2), TabletId { keyspace: 0, prefix: 1 << 32 });
        let handle = ReplicaHandle::new(partition, tablet, &PartitionState::blank());
        let subscriber = Arc::new(Subscriber::new(1, Arc::default()));
        assert!(add(handle.watches(), 7, &subscriber, 0));
        handle.keep_only_streams();
        let doubted = Ended { changed: Vec::new(), doubted: vec![partition] };
        assert_eq!(ended(&subscriber), Poll::Ready(Some(doubted)));
    }
}
