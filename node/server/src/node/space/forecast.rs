//! What is left of the disk: how long it lasts, as numbers that an alert can watch, and when the oldest records of streams make room.

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;

use prometheus::{Gauge, IntGauge, Registry};
use stator_catalog::balance::Disk;
use stator_coordinator::upkeep::relief_of;

use super::Space;
use crate::clock;

/// How far back it looks: long enough for flushes and compactions, which take space and give it back, not to matter.
const SPAN: Duration = Duration::from_secs(60 * 60);
/// How far apart the numbers are that it remembers.
const APART: Duration = Duration::from_secs(60);
/// There is no forecast before so long.
const SEEN: Duration = Duration::from_secs(5 * 60);

/// See the module.
pub(in crate::node) struct Forecast {
    space: Arc<Space>,
    measured: Measured,
    left: IntGauge,
    lasts: IntGauge,
    used: Gauge,
    data: Gauge,
}

impl Forecast {
    pub(in crate::node) fn new(space: Arc<Space>, registry: &Registry) -> prometheus::Result<Self> {
        let gauge = |name, help| {
            let gauge = IntGauge::new(name, help)?;
            registry.register(Box::new(gauge.clone()))?;
            prometheus::Result::Ok(gauge)
        };
        let used = Gauge::new(
            "stator_server_disk_used_ratio",
            "The part of the disk that is used or reserved, without what merges are about to free. At 1 the node refuses new data.",
        )?;
        registry.register(Box::new(used.clone()))?;
        let data = Gauge::new(
            "stator_server_disk_data_ratio",
            "The data of the node, as a part of the data that its disk can take. Without the reserve, without what merges are about to free, and without files of others.",
        )?;
        registry.register(Box::new(data.clone()))?;
        Ok(Self {
            used,
            data,
            space,
            measured: Measured::default(),
            left: gauge(
                "stator_server_disk_left_bytes",
                "Bytes that can be written before the node refuses new data. -1 if it stores nothing on a disk.",
            )?,
            lasts: gauge(
                "stator_server_disk_lasts_seconds",
                "Time until the node refuses new data, if the disk fills as in the last hour. -1 if it does not fill.",
            )?,
        })
    }

    /// Looks at the disk. If so little is left that streams should make room: one of how many records should go now.
    pub(in crate::node) fn relief(&mut self) -> Option<u64> {
        let (now, found) = (clock::running(), self.space.left_soon());
        let (left, lasts) = match found {
            Some((left, _)) => {
                self.measured.note(now, left);
                (
                    self.space.left().map(|(left_now, _)| left_now),
                    self.measured.lasts().map(|lasts| lasts.as_secs()),
                )
            }
            None => (None, None),
        };
        let signed = |it: Option<u64>| it.map_or(-1, |it| i64::try_from(it).unwrap_or(i64::MAX));
        self.left.set(signed(left));
        self.lasts.set(signed(lasts));
        let (left, all) = found?;
        self.used.set(1.0 - left as f64 / all.max(1) as f64);
        let files: u64 = self.space.engine.table_files().iter().map(|file| file.bytes).sum();
        let data = files.saturating_sub(self.space.engine.reclaimable());
        self.data.set(data as f64 / (data + left).max(1) as f64);
        relief_of(Disk { size: all, left })
    }
}

/// What was left of a disk, and when.
#[derive(Default)]
struct Measured {
    seen: VecDeque<(Duration, u64)>,
}

impl Measured {
    /// So many bytes are left now.
    fn note(&mut self, now: Duration, left: u64) {
        if self.seen.back().is_none_or(|(at, _)| now >= *at + APART) {
            self.seen.push_back((now, left));
        }
        while self.seen.front().is_some_and(|(at, _)| now > *at + SPAN) {
            self.seen.pop_front();
        }
    }

    /// How long what is left lasts; `None` if it does not get less, or that is not known yet.
    fn lasts(&self) -> Option<Duration> {
        let ((began, first), (now, last)) = (self.seen.front()?, self.seen.back()?);
        let (passed, used) = (now.saturating_sub(*began), first.checked_sub(*last)?);
        (passed >= SEEN && used > 0).then(|| {
            let seconds = u128::from(*last) * u128::from(passed.as_secs()) / u128::from(used);
            Duration::from_secs(u64::try_from(seconds).unwrap_or(u64::MAX))
        })
    }
}

#[cfg(test)]
mod tests {
    use stator_model::TabletId;
    use stator_store::{Batch, Engine as _, FjallEngine, Options};

    use super::*;

    /// Auto-scaling and the balancer go by this ratio.
    #[tokio::test]
    async fn bytes_that_are_about_to_go_are_no_data() {
        const MIB: u64 = 1 << 20;
        let dir = tempfile::tempdir().unwrap();
        let options = Options { write_buffer: 8 * MIB, calm_after: SPAN, ..Options::default() };
        let (engine, tablet) = (
            FjallEngine::open(dir.path(), options.clone()).unwrap(),
            TabletId { keyspace: 1, prefix: 1 << 32 },
        );
        let mut deletes = Batch::new();
        for key in 0..640_u32 {
            let (mut put, mut value) = (Batch::new(), vec![0; 64 << 10]);
            fastrand::Rng::with_seed(key.into()).fill(&mut value);
            put.put(tablet, &key.to_be_bytes(), value);
            engine.commit(put).unwrap();
            if key % 4 > 0 {
                deletes.delete(tablet, &key.to_be_bytes());
            }
        }
        engine.commit(deletes).unwrap();
        engine.persist().unwrap();
        drop(engine);

        // A store that is opened estimates at once.
        let engine = Arc::new(FjallEngine::open(dir.path(), options).unwrap());
        let estimated = async {
            while engine.reclaimable() == 0 {
                tokio::task::yield_now().await;
            }
        };
        tokio::time::timeout(Duration::from_secs(60), estimated).await.unwrap();
        let space = Arc::new(Space::new(Some(dir.path().into()), Arc::clone(&engine) as _));
        let mut forecast = Forecast::new(space, &Registry::new()).unwrap();
        forecast.relief();
        let data = forecast.data.get() * forecast.left.get() as f64 / MIB as f64;
        let files = engine.usage().unwrap().tables / MIB;
        assert!(files > 30 && (5.0..15.0).contains(&data), "{data} of {files} MiB");
    }

    #[test]
    fn a_disk_that_fills_says_so_hours_before() {
        let mut measured = Measured::default();
        let minute = |count: u64| Duration::from_secs(60 * count);
        for at in 0..200 {
            assert_eq!(measured.lasts().is_some(), at > 5, "minute {at}");
            // One of a thousand each minute. What is deleted gives some back now and then.
            measured.note(minute(at), 1_000_000 - at * 1_000 + at % 2 * 100);
        }
        let lasts = measured.lasts().expect("it fills").as_secs() / 60;
        assert!((790..=810).contains(&lasts), "{lasts} minutes");
        (200..300).for_each(|at| measured.note(minute(at), 900_000));
        assert_eq!(measured.lasts(), None);
    }
}
