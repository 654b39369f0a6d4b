//! The records that a trigger has read in one partition and not yet delivered, in one lane for each call that it may make at once.
//!
//! All records of an item are in one lane. A lane has one batch under way at a time, and waits for no other lane.

use std::collections::VecDeque;
use std::time::Duration;

use stator_model::{UnixMillis, planted};

use crate::{Record, Settings};

/// See the module. `P` is a position in what is read.
#[derive(Debug)]
pub struct Backlog<'a, P> {
    settings: &'a Settings,
    lanes: Vec<Lane<P>>,
    /// The position after all that was read.
    end: P,
    reads: u64,
}

#[derive(Debug)]
struct Lane<P> {
    waiting: VecDeque<(Record, Origin<P>)>,
    waiting_bytes: usize,
    /// The origin of the first record of the batch that is under way, and the bytes of that batch.
    sent: Option<(Origin<P>, usize)>,
}

/// How a record came here.
#[derive(Clone, Debug)]
struct Origin<P> {
    /// The number of its read.
    read: u64,
    /// The position before that read.
    before: P,
    /// When its batching window ends.
    due: Duration,
    time: UnixMillis,
}

impl<P> Lane<P> {
    fn is_full(&self, settings: &Settings) -> bool {
        self.waiting.len() >= settings.batch_size || self.waiting_bytes >= settings.batch_bytes
    }

    /// Of its first record that is not delivered.
    fn first(&self) -> Option<&Origin<P>> {
        let sent = self.sent.as_ref().filter(|_| !planted!(NotedBeforeDelivery));
        sent.map(|(origin, _)| origin).or(self.waiting.front().map(|(_, origin)| origin))
    }

    /// When its next batch is due, if it can begin one.
    fn due(&self) -> Option<Duration> {
        self.waiting.front().filter(|_| self.sent.is_none()).map(|(_, origin)| origin.due)
    }
}

impl<'a, P: Clone> Backlog<'a, P> {
    /// An empty one at this position.
    pub fn new(settings: &'a Settings, position: P) -> Self {
        let lane = |_| Lane { waiting: VecDeque::new(), waiting_bytes: 0, sent: None };
        Self { settings, lanes: (0..settings.lanes).map(lane).collect(), end: position, reads: 0 }
    }

    /// Where to read on.
    pub const fn end(&self) -> &P {
        &self.end
    }

    /// All records up to here are delivered or given up.
    pub fn position(&self) -> &P {
        self.first().map_or(&self.end, |origin| &origin.before)
    }

    /// The time of the oldest record that is not.
    pub fn oldest(&self) -> Option<UnixMillis> {
        self.lanes.iter().filter_map(Lane::first).map(|origin| origin.time).min()
    }

    fn first(&self) -> Option<&Origin<P>> {
        self.lanes.iter().filter_map(Lane::first).min_by_key(|origin| origin.read)
    }

    /// Of the records that wait or are under way.
    pub fn bytes(&self) -> usize {
        let sent = |lane: &Lane<P>| lane.sent.as_ref().map_or(0, |(_, bytes)| *bytes);
        self.lanes.iter().map(|lane| lane.waiting_bytes + sent(lane)).sum()
    }

    /// Whether a lane is free, and lacks records for a whole batch.
    pub fn wants_more(&self) -> bool {
        self.lanes.iter().any(|lane| lane.sent.is_none() && !lane.is_full(self.settings))
    }

    /// Takes the records that were read up to a new end.
    pub fn add(&mut self, records: Vec<Record>, end: P, now: Duration) {
        let (before, due) = (std::mem::replace(&mut self.end, end), now + self.settings.window);
        self.reads += 1;
        for record in records {
            let number = match self.lanes.len() {
                1 => 0,
                count => (record.key_hash() % count as u128) as usize,
            };
            let origin =
                Origin { read: self.reads, before: before.clone(), due, time: record.time };
            if let Some(lane) = self.lanes.get_mut(number) {
                lane.waiting_bytes += record.json.len();
                lane.waiting.push_back((record, origin));
            }
        }
    }

    /// When the next batching window ends in a free lane.
    pub fn next_due(&self) -> Option<Duration> {
        self.lanes.iter().filter_map(Lane::due).min()
    }

    /// Begins the batches that are full, or due by then. Returns each with the number of its lane.
    pub fn take_due(&mut self, by: Duration) -> Vec<(usize, Vec<Record>)> {
        let settings = self.settings;
        let take = |(number, lane): (usize, &mut Lane<P>)| {
            lane.due().filter(|due| *due <= by || lane.is_full(settings))?;
            let (first, origin) = lane.waiting.pop_front()?;
            let (mut bytes, mut batch) = (first.json.len(), vec![first]);
            while batch.len() < settings.batch_size
                && let Some((record, _)) = lane
                    .waiting
                    .pop_front_if(|(it, _)| bytes + it.json.len() <= settings.batch_bytes)
            {
                bytes += record.json.len();
                batch.push(record);
            }
            lane.waiting_bytes -= bytes;
            lane.sent = Some((origin, bytes));
            Some((number, batch))
        };
        self.lanes.iter_mut().enumerate().filter_map(take).collect()
    }

    /// The batch of this lane is delivered or given up.
    pub fn done(&mut self, lane: usize) {
        if let Some(lane) = self.lanes.get_mut(lane) {
            lane.sent = None;
            // A backlog that has drained keeps no memory.
            lane.waiting.shrink_to(2 * lane.waiting.len() + 128);
        }
    }
}

#[cfg(test)]
mod tests {
    use std::collections::{BTreeMap, BTreeSet};

    use proptest::prelude::*;
    use serde_json::json;

    use super::*;
    use crate::record::tests::record;
    use crate::settings::tests::settings;

    #[test]
    fn a_lane_that_fails_holds_the_position_and_no_other_lane() {
        let settings = settings(&json!({"parallelizationFactor": 10, "batchSize": 1})).unwrap();
        let (mut backlog, mut delivered) = (Backlog::new(&settings, 0), 0);
        backlog.add(vec![record(0, 0)], 1, Duration::ZERO);
        assert_eq!(backlog.take_due(Duration::ZERO).len(), 1);
        for item in 1..=u8::MAX {
            assert!(backlog.wants_more());
            backlog.add(vec![record(item.into(), item)], u64::from(item) + 1, Duration::ZERO);
            for (lane, _) in backlog.take_due(Duration::ZERO) {
                backlog.done(lane);
                delivered += 1;
            }
        }
        assert!((210..250).contains(&delivered), "nine of ten: {delivered}");
        assert_eq!((*backlog.position(), *backlog.end()), (0, 256));
    }

    #[test]
    fn a_batch_waits_for_its_window_unless_it_is_full() {
        let fields = json!({"maximumBatchingWindowInSeconds": 5, "batchBytes": 1_024});
        let (settings, at) = (settings(&fields).unwrap(), Duration::from_secs);
        let mut backlog = Backlog::new(&settings, ());
        let fitting = 1_024 / record(0, 0).json.len();
        backlog.add(vec![record(0, 0)], (), at(1));
        assert_eq!((backlog.take_due(at(5)).len(), backlog.next_due()), (0, Some(at(6))));
        backlog.add(vec![record(1, 0); fitting], (), at(2));
        assert!(!backlog.wants_more());
        assert_eq!(backlog.take_due(at(2))[0].1.len(), fitting);
        backlog.done(0);
        assert_eq!([6, 7].map(|now| backlog.take_due(at(now)).len()), [0, 1]);
    }

    proptest! {
        #[test]
        fn the_position_passes_only_what_is_done_and_each_item_keeps_its_order(
            steps in prop::collection::vec((prop::collection::vec(0..8_u8, 0..6), any::<u8>()), 1..30),
            (lanes, size) in (1..5, 1..5),
        ) {
            let settings = settings(&json!({"parallelizationFactor": lanes, "batchSize": size})).unwrap();
            let mut backlog = Backlog::new(&settings, 0);
            let (mut open, mut sent, mut last) = (BTreeSet::new(), BTreeMap::new(), BTreeMap::new());
            for (items, ending) in steps.into_iter().chain(vec![(Vec::new(), u8::MAX); 200]) {
                let records: Vec<_> = (*backlog.end()..).zip(items).map(|(number, item)| record(number, item)).collect();
                open.extend(records.iter().map(|it| it.id));
                let end = backlog.end() + records.len() as u64;
                backlog.add(records, end, Duration::ZERO);
                for (lane, batch) in backlog.take_due(Duration::ZERO) {
                    prop_assert!(batch.len() <= settings.batch_size && sent.insert(lane, batch).is_none());
                }
                for (lane, batch) in sent.extract_if(.., |lane, _| ending >> *lane & 1 == 1) {
                    backlog.done(lane);
                    for record in batch {
                        prop_assert!(open.remove(&record.id) && last.insert(record.key, record.id) < Some(record.id));
                    }
                }
                prop_assert!(open.first().is_none_or(|first| u128::from(*backlog.position()) <= *first));
            }
            prop_assert_eq!((open.len(), backlog.bytes(), backlog.position()), (0, 0, backlog.end()));
        }
    }
}
