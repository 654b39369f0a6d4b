//! The compaction filter that destroys what dropped tablets left in tables shared with others. It sees each item, so it is
//! also where a merge keeps its [`Pace`], counts its progress, and is stopped.

use std::cell::RefCell;
use std::collections::BTreeSet;
use std::io;
use std::sync::atomic::Ordering;
use std::sync::{Arc, PoisonError, RwLock};

use fjall::compaction::filter::{
    CompactionFilter, CompactionFilterResult, Context, Factory, ItemAccessor, Verdict,
};
use stator_model::TabletId;

use super::merges::Running;
use super::pace::{Pace, STRETCH};

/// When the store is closed, a merge may go on for so many stretches. One that is stopped is lost, and leaves its files to the next start.
const LAST_STRETCHES: usize = 1_024;

thread_local! {
    /// The merge of this thread. fjall makes its filter here, and passes nothing along.
    static MERGE: RefCell<Option<Arc<Running>>> = const { RefCell::new(None) };
}

/// Does a merge, whose filter counts the values that it reads.
pub(super) fn counting<T>(running: &Arc<Running>, merge: impl FnOnce() -> T) -> T {
    MERGE.set(Some(Arc::clone(running)));
    let outcome = merge();
    MERGE.set(None);
    outcome
}

/// The dropped tablets of which something may be left. Prefixes are never reused, so nothing that
/// lives can get into this set. Not on disk: at start the caller drops again what no group names.
#[derive(Debug, Default)]
pub(super) struct Dropped {
    tablets: RwLock<Arc<BTreeSet<TabletId>>>,
}

impl Dropped {
    /// All of them.
    pub(super) fn all(&self) -> Arc<BTreeSet<TabletId>> {
        Arc::clone(&self.tablets.read().unwrap_or_else(PoisonError::into_inner))
    }

    /// Adds tablets.
    pub(super) fn add(&self, tablets: &[TabletId]) {
        self.change(|set| set.extend(tablets));
    }

    /// Forgets a tablet of which nothing is left.
    pub(super) fn forget(&self, tablet: TabletId) {
        self.change(|set| {
            set.remove(&tablet);
        });
    }

    fn change(&self, change: impl FnOnce(&mut BTreeSet<TabletId>)) {
        let mut tablets = self.tablets.write().unwrap_or_else(PoisonError::into_inner);
        change(Arc::make_mut(&mut tablets));
    }
}

/// Makes the filters of one keyspace.
pub(super) struct DropFilters {
    pub(super) keyspace: u8,
    pub(super) dropped: Arc<Dropped>,
    pub(super) pace: Arc<Pace>,
}

impl Factory for DropFilters {
    fn name(&self) -> &str {
        "stator-dropped-tablets"
    }

    fn make_filter(&self, _context: &Context) -> Box<dyn CompactionFilter> {
        let dropped = self.dropped.all();
        let prefixes = dropped.iter().filter(|tablet| tablet.keyspace == self.keyspace);
        Box::new(DropFilter {
            prefixes: prefixes.map(|tablet| tablet.prefix.to_be_bytes()).collect(),
            last: None,
            pace: Arc::clone(&self.pace),
            running: MERGE.with_borrow(Clone::clone),
            merged: 0,
            last_stretches: 0,
        })
    }
}

struct DropFilter {
    prefixes: BTreeSet<[u8; 8]>,
    /// The prefix asked about last, and whether it is dropped: keys come in order.
    last: Option<([u8; 8], bool)>,
    pace: Arc<Pace>,
    running: Option<Arc<Running>>,
    /// Bytes since the last pause.
    merged: usize,
    /// Stretches since the store was closed.
    last_stretches: usize,
}

impl DropFilter {
    fn is_dropped(&mut self, key: &[u8]) -> bool {
        let Some(prefix) = key.first_chunk::<8>().filter(|_| !self.prefixes.is_empty()) else {
            return false;
        };
        match self.last {
            Some((last, dropped)) if last == *prefix => dropped,
            Some(_) | None => {
                let dropped = self.prefixes.contains(prefix);
                self.last = Some((*prefix, dropped));
                dropped
            }
        }
    }
}

impl CompactionFilter for DropFilter {
    fn filter_item(
        &mut self,
        item: ItemAccessor<'_>,
        _context: &Context,
    ) -> CompactionFilterResult {
        self.merged += item.key().len() + item.value()?.len();
        if let Some(running) = &self.running {
            running.merged.fetch_add(1, Ordering::Relaxed);
        }
        if self.merged >= STRETCH {
            self.merged = 0;
            self.pace.rest();
            self.last_stretches += usize::from(self.pace.is_closed());
        }
        if self.last_stretches > LAST_STRETCHES {
            return Err(io::Error::other("the node stops, and merges this again later").into());
        }
        // Destroy leaves no tombstone: older versions below may show again, unread.
        Ok(if self.is_dropped(item.key()) { Verdict::Destroy } else { Verdict::Keep })
    }
}
