//! A table that knows all its past, and is archived as leaders do it: by partitions that are split, with packs that overlap and come late.

#![expect(clippy::unwrap_used, clippy::indexing_slicing, reason = "tests")]

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use bytes::Bytes;
use futures_util::FutureExt;
use stator_archive::{
    Archive, BaseWriter, Bucket, Change, Comparison, Error, MemoryBucket, Pack, Proof,
    RolledShares, Sizes, in_memory,
};
use stator_model::binary::BinaryItem;
use stator_model::{
    ArchivedTable, AttributeValue, ClusterId, Item, ItemView, KeyRange, Location, TableId,
    Timestamp, UnixMillis, Until,
};

pub(crate) const HOUR: u64 = 60 * 60 * 1000;
pub(crate) const DAY: u64 = 24 * HOUR;
pub(crate) const START: u64 = 20_000 * DAY;
const CLUSTER: ClusterId = ClusterId([0xc1; 16]);
const KEYS: u8 = 40;
const TINY: Sizes = Sizes { frame: 150, object: 1000, share: 500, rolled: 2000, sorted: 2500 };

pub(crate) type Items = Vec<(Location, BinaryItem)>;

/// A bucket in memory has done what it is asked at once.
pub(crate) fn done<T>(work: impl Future<Output = T>) -> T {
    work.now_or_never().unwrap()
}

pub(crate) fn complete(mut proof: Proof<'_>) -> Comparison {
    while done(proof.step()).unwrap().is_some() {}
    proof.finish()
}

/// The seeds of a test: `STATOR_SEED`, or so many times `STATOR_CASES`.
pub(crate) fn seeds(count: u64) -> std::ops::Range<u64> {
    let number = |name| std::env::var(name).ok().and_then(|text| text.parse::<u64>().ok());
    number("STATOR_SEED")
        .map_or(0..count * number("STATOR_CASES").unwrap_or(1), |seed| seed..seed + 1)
}

struct Partition {
    range: KeyRange,
    until: Timestamp,
}

pub(crate) struct Table {
    pub(crate) random: fastrand::Rng,
    pub(crate) bucket: Arc<MemoryBucket>,
    pub(crate) archive: Archive,
    pub(crate) name: ArchivedTable,
    clock: Arc<AtomicU64>,
    pub(crate) highest: Timestamp,
    /// All changes, in their order.
    pub(crate) changes: Vec<Change>,
    pub(crate) items: BTreeMap<Location, BinaryItem>,
    partitions: Vec<Partition>,
}

impl Table {
    /// One with some items that were there before it was archived.
    pub(crate) fn new(seed: u64, ring: &[u32]) -> Self {
        let clock = Arc::new(AtomicU64::new(START));
        let now = Arc::clone(&clock);
        let bucket = Arc::new(MemoryBucket::new(move || UnixMillis(now.load(Ordering::Relaxed))));
        Self::numbered(seed, 0, ring, (bucket, clock))
    }

    /// Another table of the cluster, with a process of its own.
    pub(crate) fn neighbour(&self, seed: u64, number: u8, ring: &[u32]) -> Self {
        let seed = seed ^ u64::from(number) << 32;
        Self::numbered(seed, number, ring, (Arc::clone(&self.bucket), Arc::clone(&self.clock)))
    }

    fn numbered(
        seed: u64,
        number: u8,
        ring: &[u32],
        (bucket, clock): (Arc<MemoryBucket>, Arc<AtomicU64>),
    ) -> Self {
        let mut table = Self {
            random: fastrand::Rng::with_seed(seed),
            archive: open(&bucket, ring, number),
            bucket,
            name: ArchivedTable {
                cluster: CLUSTER,
                name: "orders".to_owned(),
                id: TableId::from_bytes([7 + number; 16]),
            },
            clock,
            highest: Timestamp::ZERO,
            changes: Vec::new(),
            items: BTreeMap::new(),
            partitions: Vec::new(),
        };
        table.write(30);
        table.partitions.push(Partition { range: KeyRange::ALL, until: table.highest });
        table
    }

    pub(crate) fn now(&self) -> UnixMillis {
        UnixMillis(self.clock.load(Ordering::Relaxed))
    }

    /// Time goes by.
    pub(crate) fn pass(&self, millis: u64) {
        self.clock.fetch_add(millis, Ordering::Relaxed);
    }

    /// Time goes by, and the table is closed up to then.
    pub(crate) fn wait(&mut self, millis: u64) {
        self.pass(millis);
        self.highest = self.highest.after(self.now());
    }

    pub(crate) fn write(&mut self, count: usize) {
        for _ in 0..count {
            let location = Location::from_bytes(vec![self.random.u8(..KEYS) * 6; 9].into());
            self.highest = self.highest.after(self.now());
            let value = AttributeValue::S(format!("written at {}", self.highest));
            let item = Item::from_pairs(vec![("v".to_owned(), value)]).unwrap();
            let new = (self.random.u8(..4) > 0).then(|| BinaryItem::new(&item, item.size()));
            let old = match &new {
                Some(new) => self.items.insert(location.clone(), new.clone()),
                None => self.items.remove(&location),
            };
            if old.is_some() || new.is_some() {
                self.changes.push(Change { location, at: self.highest, old, new });
            }
        }
    }

    /// Stores a pack with these changes of a range.
    pub(crate) fn put(&self, sections: &[(KeyRange, Timestamp, Timestamp)]) {
        done(self.archive.put_pack(&self.name, self.pack(sections))).unwrap();
    }

    pub(crate) fn pack(&self, sections: &[(KeyRange, Timestamp, Timestamp)]) -> Pack {
        let mut pack = self.archive.pack();
        for (range, after, until) in sections {
            let later = &self.changes[self.changes.partition_point(|it| it.at <= *after)..];
            let inside = later.iter().take_while(|it| it.at <= *until);
            inside.filter(|it| range.contains(&it.location)).for_each(|it| pack.push(it));
            pack.end_section(range.clone(), *after, *until);
        }
        pack
    }

    pub(crate) fn roll_up(&self) {
        done(self.archive.roll_up(&self.name, self.now(), &mut RolledShares::default())).unwrap();
    }

    /// Uploads all that is new, as two nodes. Now and then one does not note that it has.
    pub(crate) fn upload(&mut self) {
        let mut nodes = [Vec::new(), Vec::new()];
        for partition in self.partitions.iter_mut().filter(|it| it.until < self.highest) {
            nodes[self.random.usize(..2)].push((
                partition.range.clone(),
                partition.until,
                self.highest,
            ));
            if self.random.u8(..5) > 0 {
                partition.until = self.highest;
            }
        }
        nodes.iter().for_each(|sections| self.put(sections));
    }

    /// Takes what is new as uploaded, and returns it.
    pub(crate) fn hold_back(&mut self) -> Vec<(KeyRange, Timestamp, Timestamp)> {
        let held = |it: &mut Partition| {
            (it.range.clone(), std::mem::replace(&mut it.until, self.highest), self.highest)
        };
        self.partitions.iter_mut().map(held).collect()
    }

    pub(crate) fn split(&mut self) {
        if self.partitions.len() >= 5 {
            return;
        }
        let at = self.random.usize(..self.partitions.len());
        let border = Bytes::from(vec![self.random.u8(..); self.random.usize(1..10)]);
        let Partition { range, until } = &self.partitions[at];
        let Some((left, right)) = range.cut(&border) else { return };
        self.put(&[(range.clone(), *until, self.highest)]);
        self.partitions[at] = Partition { range: left, until: self.highest };
        self.partitions.push(Partition { range: right, until: self.highest });
    }

    /// A base of some partition, or of each, while writes go on.
    pub(crate) fn bases(&mut self, of_all: bool) {
        self.bases_with(of_all, |_| {});
    }

    /// A base of each partition, and what their proofs have found.
    pub(crate) fn proved_bases(&mut self) -> Vec<Comparison> {
        self.wait(1);
        let mut all = Vec::new();
        self.bases_with(true, |base| {
            let found = complete(base.proof().unwrap());
            if found.differing > 0 {
                base.mark_as_break();
            }
            all.push(found);
        });
        all
    }

    fn bases_with(&mut self, of_all: bool, mut before_finish: impl FnMut(&mut BaseWriter<'_>)) {
        let one = self.random.usize(..self.partitions.len());
        for at in (0..self.partitions.len()).filter(|at| of_all || *at == one) {
            let mut left = self.partitions[at].range.clone();
            let mut parts = Vec::new();
            loop {
                let inside = self.items.iter().filter(|(location, _)| left.contains(location));
                let mut items: Items =
                    inside.map(|(at, item)| (at.clone(), item.clone())).take(9).collect();
                let next = (items.len() == 9)
                    .then(|| Bytes::copy_from_slice(items.pop().unwrap().0.as_bytes()));
                parts.push((items, next.clone().or(left.end.clone()), self.highest));
                self.write(2);
                let Some(next) = next else { break };
                left.start = next;
            }
            self.upload();
            let mut base = self.archive.base(&self.name, self.partitions[at].range.start.clone());
            for (items, end, at) in parts {
                items.iter().for_each(|(location, item)| base.push(location, item.bytes().clone()));
                done(base.put_part(end, (at, at))).unwrap();
            }
            before_finish(&mut base);
            done(base.finish()).unwrap();
        }
    }

    /// What the model says.
    pub(crate) fn expected(&self, range: &KeyRange, until: Timestamp) -> Items {
        let earlier = &self.changes[..self.changes.partition_point(|it| it.at <= until)];
        let mut last = BTreeMap::new();
        for change in earlier.iter().rev() {
            last.entry(&change.location).or_insert(&change.new);
            if last.len() == usize::from(KEYS) {
                break;
            }
        }
        let inside = last.into_iter().filter(|(location, _)| range.contains(location));
        inside.filter_map(|(location, item)| Some((location.clone(), item.clone()?))).collect()
    }

    /// What the archive says.
    pub(crate) fn restored(&self, range: &KeyRange, until: Until) -> Result<Items, Error> {
        self.restored_by(&self.archive, range, until)
    }

    pub(crate) fn restored_by(
        &self,
        archive: &Archive,
        range: &KeyRange,
        until: Until,
    ) -> Result<Items, Error> {
        let mut walk = archive.walk(done(archive.plan(&self.name, range, until))?);
        let mut all = Vec::new();
        while let Some(items) = done(walk.next())? {
            all.extend(items);
        }
        Ok(all)
    }

    #[track_caller]
    pub(crate) fn assert_restores(&self, until: Timestamp, seed: u64) {
        let expected = Ok(self.expected(&KeyRange::ALL, until));
        assert_eq!(
            self.restored(&KeyRange::ALL, Until::At(until)),
            expected,
            "{until}, STATOR_SEED={seed}"
        );
    }

    /// An instant from this one on: mostly right at a change, or right before.
    pub(crate) fn instant(&mut self, from: Timestamp) -> Timestamp {
        let any = self.random.u64(from.bits()..=self.highest.bits());
        let next = self.changes.get(self.changes.partition_point(|it| it.at.bits() <= any));
        Timestamp::from_bits(match (self.random.u8(..3), next) {
            (0, _) | (_, None) => any,
            (step, Some(next)) => next.at.bits() - u64::from(step - 1),
        })
    }

    /// The names of all objects that have this in them.
    pub(crate) fn objects(&self, part: &str) -> Vec<String> {
        let all = done(self.bucket.list("")).unwrap().into_iter().map(|it| it.name);
        all.filter(|name| name.contains(part)).collect()
    }

    pub(crate) fn bytes(&self, name: &str) -> Bytes {
        done(self.bucket.get(name, 0..u64::MAX)).unwrap()
    }

    pub(crate) fn replace(&self, name: &str, bytes: Bytes) {
        done(self.bucket.put(name, bytes)).unwrap();
    }
}

/// The archive of another process, whose ring has the keys with these numbers.
pub(crate) fn open(bucket: &Arc<impl Bucket + 'static>, ring: &[u32], process: u8) -> Archive {
    let ring = ring.iter().map(|number| (*number, [u8::try_from(*number).unwrap(); 32])).collect();
    Archive::new(Arc::clone(bucket) as _, CLUSTER, (ring, [process; 32]), (TINY, in_memory()))
}
