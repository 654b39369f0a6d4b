//! The last samples of a cluster, without a gap.

use std::collections::{BTreeMap, VecDeque};

use super::sample::{Metric, Sample, Series, Subject};
use crate::cli::Scaling;

/// One of so many samples of a window may be partial, and it still shows that the load was low.
const PARTIAL_ONE_IN: usize = 10;

/// See the module.
#[derive(Debug, Default)]
pub(super) struct History {
    /// The values of each series, the oldest first.
    series: BTreeMap<Series, Vec<f64>>,
    /// Whether each sample is only a lower bound, the newest first.
    is_partial: VecDeque<bool>,
}

impl History {
    /// Adds a sample that is only a lower bound.
    pub(super) fn push_partial(&mut self, sample: Sample, settings: &Scaling) {
        self.push(sample, settings);
        self.is_partial.iter_mut().take(1).for_each(|newest| *newest = true);
    }

    /// Whether the last samples are good enough for anything to fall.
    pub(super) fn is_complete(&self, samples: usize) -> bool {
        let partial = self.is_partial.iter().take(samples).filter(|it| **it).count();
        self.is_partial.front() == Some(&false) && partial <= samples / PARTIAL_ONE_IN
    }

    /// Adds a sample. A series that it lacks is dropped, and so is what no window reaches.
    pub(super) fn push(&mut self, sample: Sample, settings: &Scaling) {
        let longest = settings.scale_in_after.max(settings.nodes_scale_in_after);
        self.is_partial.push_front(false);
        self.is_partial.truncate(settings.samples(longest.max(settings.split_ahead)));
        let mut before = std::mem::take(&mut self.series);
        for (series, value) in sample.0 {
            let window = match series.0.subject() {
                Subject::Units => settings.scale_in_after.max(settings.scale_out_after),
                Subject::Node | Subject::SerialPart => {
                    settings.nodes_scale_in_after.max(settings.scale_out_after)
                }
                Subject::Partition => settings.split_ahead,
            };
            let mut values = before.remove(&series).unwrap_or_default();
            values.push(value);
            values.drain(..values.len().saturating_sub(settings.samples(window)));
            self.series.insert(series, values);
        }
    }

    /// The values of a series; none if the last sample lacked it.
    pub(super) fn get(&self, metric: Metric, key: &str) -> &[f64] {
        self.series.get(&(metric, key.to_owned())).map_or(&[], Vec::as_slice)
    }

    /// The keys of all series of a metric.
    pub(super) fn keys(&self, metric: Metric) -> impl Iterator<Item = &str> {
        self.series.keys().filter(move |(it, _)| *it == metric).map(|(_, key)| &**key)
    }

    /// Drops all series with this key.
    pub(super) fn forget(&mut self, key: &str) {
        self.series.retain(|(_, it), _| it != key);
    }
}

/// The lowest and the highest of the last values; `None` if there are not so many.
pub(super) fn range(values: &[f64], count: usize) -> Option<(f64, f64)> {
    let last = values.get(values.len().checked_sub(count)?..)?.iter().copied();
    last.clone().reduce(f64::min).zip(last.reduce(f64::max))
}

/// The next whole number.
#[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "saturates")]
pub(super) fn whole(value: f64) -> u64 {
    // 42 / 0.7 is a little more than 60.
    (value - 1e-9).ceil() as u64
}
