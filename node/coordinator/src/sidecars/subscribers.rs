//! The streams on which sidecars learn that their [watches](stator_replica::watches) have ended.

use std::collections::BTreeMap;
use std::future::poll_fn;
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use stator_catalog::Catalog;
use stator_model::{TableDescription, TableId};
use stator_protocol::sidecar::{BEAT, Frame, SubscriberId};
use stator_replica::watches::{Ended, Subscriber};

use crate::{Environment, within};

/// How long a watched answer is cached, as in DAX.
pub(crate) const WATCHED: Duration = Duration::from_secs(300);
/// After this time no sidecar trusts a watch any more, even if its clock is slow. A stream without a newer one ends.
const WATCH_KEPT: Duration = Duration::from_secs(420);
/// How often old watches are dropped.
const DROP_EVERY: Duration = Duration::from_secs(60);

/// All streams of a node.
#[derive(Debug, Default)]
pub struct Subscribers {
    streams: Mutex<BTreeMap<SubscriberId, Stream>>,
    opened: AtomicU64,
    watches: Arc<AtomicUsize>,
}

#[derive(Debug)]
struct Stream {
    subscriber: Arc<Subscriber>,
    /// The tables that it has watched, as they were then.
    tables: BTreeMap<TableId, Arc<TableDescription>>,
    last_watch: Duration,
}

/// One open stream.
pub struct Subscription<E: Environment> {
    here: Arc<E>,
    id: SubscriberId,
    subscriber: Arc<Subscriber>,
    next_beat: Duration,
}

impl Subscribers {
    /// How many streams are open.
    pub fn streams(&self) -> usize {
        self.lock().len()
    }

    /// How many watches they have.
    pub fn watches(&self) -> usize {
        self.watches.load(Ordering::Relaxed)
    }

    /// The subscriber of this stream, if it is open, which is about to watch something in this table.
    pub(crate) fn reads(
        &self,
        id: SubscriberId,
        table: &Arc<TableDescription>,
        now: Duration,
    ) -> Option<Arc<Subscriber>> {
        let mut streams = self.lock();
        let stream = streams.get_mut(&id)?;
        stream.tables.entry(table.id).or_insert_with(|| Arc::clone(table));
        stream.last_watch = now;
        Some(Arc::clone(&stream.subscriber))
    }

    fn lock(&self) -> MutexGuard<'_, BTreeMap<SubscriberId, Stream>> {
        self.streams.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Stream {
    /// Whether policies would find in its tables what they found before.
    fn has_same_policies(&mut self, catalog: &Catalog) -> bool {
        self.tables.retain(|id, _| catalog.named_table(id).is_some());
        self.tables.values().all(|then| {
            let now = catalog.table(&then.id).unwrap_or(then);
            Arc::ptr_eq(then, now)
                || (then.settings.policies == now.settings.policies
                    && then.settings.tags == now.settings.tags)
        })
    }
}

impl<E: Environment> Subscription<E> {
    /// Opens a stream; `None` if there is one with this id.
    pub fn open(here: Arc<E>, id: SubscriberId) -> Option<Self> {
        let all = here.shared().state::<Subscribers>();
        let number = all.opened.fetch_add(1, Ordering::Relaxed);
        let subscriber = Arc::new(Subscriber::new(number, Arc::clone(&all.watches)));
        let mut streams = all.lock();
        if streams.contains_key(&id) {
            return None;
        }
        let (tables, last_watch) = (BTreeMap::new(), here.now());
        streams.insert(id, Stream { subscriber: Arc::clone(&subscriber), tables, last_watch });
        drop(streams);
        Some(Self { here, id, subscriber, next_beat: Duration::ZERO })
    }

    /// The next frames; `None` at the end. `keeps_rights` says whether the key or role of the sidecar is as it was.
    pub async fn next(&mut self, keeps_rights: impl FnOnce() -> bool) -> Option<Vec<u8>> {
        let mut bytes = Vec::new();
        if let Some(left) = self.next_beat.checked_sub(self.here.now())
            && let ended = poll_fn(|context| self.subscriber.poll_ended(context))
            && let Some(ended) = within(&*self.here, left, ended).await
        {
            let Ended { changed, doubted } = ended?;
            Frame::Changed(changed).write(&mut bytes);
            Frame::Doubted(doubted).write(&mut bytes);
        } else {
            self.beat(keeps_rights())?.write(&mut bytes);
        }
        Some(bytes)
    }

    fn beat(&mut self, keeps_rights: bool) -> Option<Frame> {
        let now = self.here.now();
        self.next_beat = now + BEAT;
        let mut streams = self.here.shared().state::<Subscribers>().lock();
        let stream = streams.get_mut(&self.id).filter(|it| now < it.last_watch + WATCH_KEPT)?;
        if keeps_rights && self.here.view(|picture| stream.has_same_policies(&picture.catalog)) {
            return Some(Frame::Beat);
        }
        // The sidecar opens another, with the rights that it has then.
        streams.remove(&self.id);
        self.subscriber.close();
        Some(Frame::Reset)
    }
}

impl<E: Environment> Drop for Subscription<E> {
    fn drop(&mut self) {
        self.here.shared().state::<Subscribers>().lock().remove(&self.id);
        self.subscriber.close();
    }
}

/// Drops watches whose answers have expired, for ever.
pub(crate) async fn drop_old_watches(here: &impl Environment) {
    loop {
        here.sleep(DROP_EVERY).await;
        if here.shared().state::<Subscribers>().watches() > 0 {
            let time = here.now().saturating_sub(WATCH_KEPT);
            here.view(|picture| {
                picture.replicas.values().for_each(|it| it.watches().drop_older(time))
            });
        }
    }
}
