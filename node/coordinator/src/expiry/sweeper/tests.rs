//! A sweeper over a model of a tablet that never compacts what is deleted.

use std::collections::BTreeMap;

use super::*;

const INTERVAL: Duration = Duration::from_secs(5);
const BATCH: usize = 10;
const SEARCH_TIME: Duration = Duration::from_millis(1);
const DELETE_TIME: Duration = Duration::from_millis(100);
/// The second at which a test begins.
const START: u64 = 100_000;

#[derive(Clone, Copy, PartialEq)]
enum Entry {
    Live,
    Undeletable,
    Deleted,
}

struct Tablet {
    sweeper: Sweeper,
    /// At most one in a second.
    entries: BTreeMap<Position, (Expiry, Entry)>,
    partitions: Vec<PartitionId>,
    now: Duration,
    /// Entries that searches have read, deleted ones included.
    read: u32,
}

impl Tablet {
    fn with(seconds: impl IntoIterator<Item = u64>, entry: Entry) -> Self {
        let mut tablet = Self {
            sweeper: Sweeper::new(INTERVAL),
            entries: BTreeMap::new(),
            partitions: vec![PartitionId::new(1)],
            now: Duration::ZERO,
            read: 0,
        };
        seconds.into_iter().for_each(|second| tablet.set(second, entry));
        tablet
    }

    fn set(&mut self, second: u64, entry: Entry) {
        self.entries.insert(Position::before(Expiry(second)), (Expiry(second), entry));
    }

    fn batch(&mut self) {
        self.now = self.now.max(self.sweeper.due_at());
        let wall = UnixMillis((START + self.now.as_secs()) * 1000);
        let (from, until) = self.sweeper.next_search(self.now, wall, || self.partitions.clone());
        let end = Position::before(Expiry::end_of_due(until));
        let mut batch =
            Batch { tried: vec![], failed: vec![], next: None, search_time: Duration::ZERO };
        for (position, (expiry, entry)) in self.entries.range_mut(from..end) {
            if batch.tried.len() == BATCH {
                batch.next = Some(position.clone());
                break;
            }
            self.read += 1;
            batch.search_time += SEARCH_TIME;
            match entry {
                Entry::Deleted => continue,
                Entry::Undeletable => batch.failed.push(*expiry),
                Entry::Live => {
                    *entry = Entry::Deleted;
                    self.now += DELETE_TIME;
                }
            }
            batch.tried.push(*expiry);
        }
        self.now += batch.search_time;
        self.sweeper.advance(self.now, batch);
    }

    /// Returns how many seconds it takes until no entry is live.
    fn drain(&mut self) -> u64 {
        let began = self.now;
        while self.entries.values().any(|(_, entry)| *entry == Entry::Live) {
            assert!(self.now < Duration::from_hours(1), "an entry is never found");
            self.batch();
        }
        (self.now - began).as_secs()
    }
}

#[test]
fn a_backlog_is_read_once_and_without_a_pause_and_shows_as_lag() {
    let mut tablet = Tablet::with(0..2_000, Entry::Live);
    tablet.batch();
    assert_eq!(tablet.sweeper.oldest_left(), Some(Expiry(9)));
    tablet.drain();
    assert_eq!(tablet.read, 2_000);
    assert_eq!(tablet.now, (SEARCH_TIME + DELETE_TIME) * 2_000);
    assert_eq!(tablet.sweeper.oldest_left(), None);
}

#[test]
fn an_entry_behind_the_position_is_found_and_sooner_if_a_leader_has_moved() {
    let mut tablet = Tablet::with([], Entry::Live);
    tablet.batch();
    tablet.set(7, Entry::Live);
    assert_eq!(tablet.drain(), 20);
    tablet.set(8, Entry::Live);
    tablet.partitions.push(PartitionId::new(2));
    assert_eq!(tablet.drain(), 5);
}

#[test]
fn searches_through_deleted_entries_take_a_tenth_of_the_time_and_new_entries_do_not_wait() {
    let mut tablet = Tablet::with(0..10_000, Entry::Deleted);
    tablet.batch();
    tablet.set(7, Entry::Live);
    tablet.set(START + 1, Entry::Undeletable);
    tablet.batch();
    assert_eq!(tablet.sweeper.oldest_left(), Some(Expiry(START + 1)));
    assert_eq!(tablet.drain(), 100);
}

#[test]
fn failed_deletes_are_paced_hold_up_no_others_and_show_as_lag_until_they_succeed() {
    let mut tablet = Tablet::with(0..40, Entry::Undeletable);
    tablet.set(40, Entry::Live);
    assert_eq!(tablet.drain(), 1);
    assert_eq!(tablet.sweeper.oldest_left(), Some(Expiry(0)));
    (0..40).for_each(|second| tablet.set(second, Entry::Live));
    assert!(tablet.drain() < 10);
    tablet.batch();
    assert_eq!(tablet.sweeper.oldest_left(), None);
}
