//! Room on the disk: writes that add data are refused before there is none left.
//!
//! A write that the file system cannot take ends the process, because what the disk holds is not known
//! then, and a node on a full disk could not even be started to delete something. So a reserve is kept
//! for what goes on without new data: reads, deletes, the log's next segments, flushes and merges. How much these
//! need follows from the largest keyspace of the store.

use std::ops::RangeInclusive;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering};
use std::time::Duration;

use stator_protocol::ApiError;
use stator_replica::DiskRoom;
use stator_store::Engine;

pub(super) use self::forecast::Forecast;

mod forecast;

/// Bytes that stay free for the log: the next segment, and on a disk that is not small what it keeps for slow followers.
const FOR_LOG: RangeInclusive<u64> = 64 << 20..=128 << 20;
/// No entry is taken into the last bytes: they are for the next segment, and for the entries that have arrived already.
const LAST_BYTES: u64 = 96 << 20;
/// How long an answer of the file system is believed.
const BELIEVED_FOR: Duration = Duration::from_millis(100);
/// In the order of their discriminants.
const ROOMS: [DiskRoom; 4] = [DiskRoom::Enough, DiskRoom::Low, DiskRoom::VeryLow, DiskRoom::None];

/// The room that is left for data.
pub(super) struct Space {
    /// `None` if nothing goes to a disk.
    path: Option<PathBuf>,
    engine: Arc<dyn Engine>,
    /// When the file system was asked last, in milliseconds since the process began; 0 for never.
    asked: AtomicU64,
    /// What followed from its answer, as an index of [`ROOMS`].
    room: AtomicUsize,
}

impl Space {
    pub(super) const fn new(path: Option<PathBuf>, engine: Arc<dyn Engine>) -> Self {
        Self { path, engine, asked: AtomicU64::new(0), room: AtomicUsize::new(0) }
    }

    /// The data directory; `None` if nothing goes to a disk.
    pub(super) fn path(&self) -> Option<&Path> {
        self.path.as_deref()
    }

    /// Whether there is room for more data at `now`.
    ///
    /// # Errors
    /// ServiceUnavailable, which says why.
    pub(super) fn check(&self, now: Duration) -> Result<(), ApiError> {
        if self.is_low(now) { Err(ApiError::disk_full()) } else { Ok(()) }
    }

    /// Bytes that can be written before there is none, and all those of the disk; `None` if nothing goes to one.
    pub(super) fn left(&self) -> Option<(u64, u64)> {
        let (free, reserve, whole) = self.measure()?;
        Some((free.saturating_sub(reserve), whole))
    }

    /// The same with the bytes that merges are about to give back. No disk is bought for these, and no record of a stream goes.
    pub(super) fn left_soon(&self) -> Option<(u64, u64)> {
        let (free, reserve, whole) = self.measure()?;
        Some(((free + self.engine.reclaimable()).saturating_sub(reserve).min(whole), whole))
    }

    /// Bytes that are free, those of them that stay so, and all of the disk.
    fn measure(&self) -> Option<(u64, u64, u64)> {
        let disk = rustix::fs::statvfs(self.path.as_ref()?).ok()?;
        let free = disk.f_bavail.saturating_mul(disk.f_frsize);
        let whole = disk.f_blocks.saturating_mul(disk.f_frsize);
        let for_log = (whole / 16).clamp(*FOR_LOG.start(), *FOR_LOG.end());
        Some((free, for_log + self.engine.needed_room(), whole))
    }

    /// Whether there is none for new data.
    pub(super) fn is_low(&self, now: Duration) -> bool {
        self.look(now) != DiskRoom::Enough
    }

    /// What room there is.
    pub(super) fn look(&self, now: Duration) -> DiskRoom {
        if self.path.is_some()
            && self.is_to_ask(now)
            && let Some((available, reserve, _)) = self.measure()
        {
            let room = match available {
                _ if available < LAST_BYTES + self.engine.claimed_room() => DiskRoom::None,
                _ if available < reserve / 2 => DiskRoom::VeryLow,
                _ if available < reserve => DiskRoom::Low,
                _ => DiskRoom::Enough,
            };
            report(self.last_room(), room, available, reserve);
            self.room.store(room as usize, Ordering::Relaxed);
        }
        self.last_room()
    }

    fn last_room(&self) -> DiskRoom {
        ROOMS.get(self.room.load(Ordering::Relaxed)).copied().unwrap_or_default()
    }

    /// Whether the last answer of the file system is too old. One caller asks; the others go by the answer before.
    fn is_to_ask(&self, now: Duration) -> bool {
        let now = u64::try_from(now.as_millis()).unwrap_or(u64::MAX).max(1);
        let asked = self.asked.load(Ordering::Relaxed);
        let is_due = asked == 0 || u128::from(now - asked.min(now)) >= BELIEVED_FOR.as_millis();
        let swap = || self.asked.compare_exchange(asked, now, Ordering::Relaxed, Ordering::Relaxed);
        is_due && swap().is_ok()
    }
}

fn report(before: DiskRoom, now: DiskRoom, available: u64, reserve: u64) {
    match (before == DiskRoom::Enough, now == DiskRoom::Enough) {
        (true, false) => tracing::warn!(
            available,
            reserve,
            "the disk is nearly full: new data is refused until there is more space; reads and \
             deletes go on"
        ),
        (false, true) => {
            tracing::info!(available, reserve, "the disk has space again: data is taken");
        }
        (true, true) | (false, false) => {}
    }
    if before != now && now == DiskRoom::None {
        tracing::warn!(
            available,
            "the disk is full: partitions that need this node for a quorum take no writes until it \
             has more space"
        );
    }
}
