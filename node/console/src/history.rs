//! The samples of the last hour. They are taken from when a page is opened until none has asked for an hour, so a console that is not
//! used costs the nodes nothing.

use std::collections::{BTreeMap, VecDeque};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use futures_util::future::{join, join_all};
use stator_commands::system;
use tokio::time::{Instant, sleep, timeout};

use crate::AdminPorts;
use crate::sample::{Counters, Sample};

const INTERVAL: Duration = Duration::from_secs(5);
/// The first sample comes early, because a user waits for it.
const FIRST_INTERVAL: Duration = Duration::from_secs(1);
const SAMPLES: usize = 720;

/// See the module.
#[derive(Default)]
pub(crate) struct History(Mutex<Samples>);

#[derive(Default)]
struct Samples {
    taken: VecDeque<Sample>,
    /// A task runs unless this is 0.
    to_take: usize,
}

impl History {
    /// Those after a moment.
    pub(crate) fn after(&self, millis: u64) -> Vec<Sample> {
        self.samples().taken.iter().filter(|sample| sample.at > millis).cloned().collect()
    }

    pub(crate) fn keep_sampling(self: &Arc<Self>, ports: &AdminPorts) {
        if std::mem::replace(&mut self.samples().to_take, SAMPLES) == 0 {
            tokio::spawn(Arc::clone(self).sample(ports.clone()));
        }
    }

    async fn sample(self: Arc<Self>, ports: AdminPorts) {
        let (mut began, mut before) = (Instant::now(), scrape(&ports).await);
        sleep(FIRST_INTERVAL).await;
        loop {
            let (now, client) = (Instant::now(), ports.any());
            let (counters, partitions) =
                join(scrape(&ports), timeout(INTERVAL, client.partitions())).await;
            let partitions =
                partitions.ok().and_then(Result::ok).map(|it| it.partitions).unwrap_or_default();
            if !self.push(Sample::new(
                system::now().0,
                now - began,
                (&before, &counters),
                &partitions,
            )) {
                return;
            }
            (began, before) = (now, counters);
            sleep(INTERVAL).await;
        }
    }

    /// Returns whether more are wanted.
    fn push(&self, sample: Sample) -> bool {
        let mut samples = self.samples();
        if samples.taken.len() == SAMPLES {
            samples.taken.pop_front();
        }
        samples.taken.push_back(sample);
        samples.to_take -= 1;
        samples.to_take > 0
    }

    fn samples(&self) -> MutexGuard<'_, Samples> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

async fn scrape(ports: &AdminPorts) -> BTreeMap<String, Option<Counters>> {
    let all = ports.each().into_iter().map(|(name, node)| async move {
        let text = timeout(INTERVAL, node.metrics()).await.ok().and_then(Result::ok);
        (name, text.as_deref().map(Counters::parse))
    });
    join_all(all).await.into_iter().collect()
}
