//! Reads the metrics of a node from the node itself.

use stator_admin_client::Client;
use stator_admin_client::metrics::Series;
use strum::VariantArray;
use tokio::time::Instant;

use super::damage::{self, COUNTERS, Counts, Report};
use super::sample::{Metric, Sample};
use crate::objects;

const STARTED: &str = "process_start_time_seconds";

/// The metrics of one node, with counters as they are.
#[derive(Debug)]
pub(super) struct Scrape {
    at: Instant,
    /// When its process started.
    started: Option<f64>,
    pub(super) values: Sample,
    damage: Counts,
}

impl Scrape {
    /// `None` if the node does not answer.
    pub(super) async fn of(node: &str, namespace: &str, client: &Client) -> Option<Self> {
        let address = objects::admin_address(node, namespace);
        let text = client.at(address).metrics().await;
        let text = text.inspect_err(|error| tracing::debug!(node, %error, "no metrics")).ok()?;
        Some(Self::parse(node, &text, Instant::now()))
    }

    pub(super) fn parse(node: &str, text: &str, at: Instant) -> Self {
        let mut scrape =
            Self { at, started: None, values: Sample::default(), damage: Counts::default() };
        for series in Series::all(text) {
            let Series { name, value, .. } = series;
            let label = |wanted: &str| series.label(wanted).or((wanted == "pod").then_some(node));
            if name == STARTED {
                scrape.started = Some(value);
            } else if let Some((_, count)) =
                COUNTERS.iter().zip(&mut scrape.damage).find(|(it, _)| it.0 == name)
            {
                *count = value;
            } else if let Some(metric) = Metric::VARIANTS.iter().find(|it| it.name() == name) {
                scrape.values.add(metric.series(label), value);
            }
        }
        scrape
    }

    /// The damage that this node has found or repaired since an earlier scrape.
    pub(super) fn damage_since(&self, node: &str, before: &Self) -> Vec<Report> {
        let before = if self.started == before.started { before.damage } else { Counts::default() };
        damage::reports(node, before, self.damage)
    }

    /// The values, with the rates of counters since an earlier scrape; `None` if that was of another process.
    pub(super) fn since(&self, before: &Self) -> Option<Sample> {
        let seconds = self.at.duration_since(before.at).as_secs_f64();
        let rates = self.values.0.iter().filter_map(|(series, value)| {
            if !series.0.is_counter() {
                return Some((series.clone(), *value));
            }
            // A counter falls if another table has taken the name.
            let more = value - before.values.0.get(series).filter(|it| *it <= value)?;
            Some((series.clone(), more / seconds))
        });
        (self.started == before.started && seconds > 0.0).then(|| Sample(rates.collect()))
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    #[test]
    fn counters_become_rates_unless_the_node_has_restarted() {
        let scrape = |started: u32, units: u32, at| {
            let text = format!(
                "# HELP stator_server_cores Cores.\nstator_server_cores 4\n{STARTED} {started}\n\
                 stator_capacity_consumed_units_total{{index=\"\",kind=\"read\",table=\"a.b\"}} {units}\n\
                 stator_replica_partitions_asleep 7\n"
            );
            Scrape::parse("node-0", &text, at)
        };
        let now = Instant::now();
        let (before, later) = (scrape(1, 100, now), now + Duration::from_secs(10));
        let expected = [
            ((Metric::Consumed, "a.b//read".to_owned()), 2.5),
            ((Metric::Cores, "node-0".to_owned()), 4.0),
        ];
        assert_eq!(scrape(1, 125, later).since(&before), Some(Sample(expected.into())));
        assert_eq!(scrape(2, 125, later).since(&before), None);
    }

    #[test]
    fn damage_is_reported_once_and_again_after_a_restart() {
        let scrape = |started: u32, damaged: u32| {
            let text = format!("{STARTED} {started}\nstator_replica_damaged_total {damaged}\n");
            Scrape::parse("node-0", &text, Instant::now())
        };
        let notes = |now: Scrape| -> Vec<_> {
            now.damage_since("node-0", &scrape(1, 2))
                .into_iter()
                .map(|it| (it.reason, it.note[..10].to_owned()))
                .collect()
        };
        assert_eq!(notes(scrape(1, 2)), []);
        assert_eq!(notes(scrape(1, 5)), [("ReplicaDamaged", "node-0: 3 ".to_owned())]);
        assert_eq!(notes(scrape(2, 1)), [("ReplicaDamaged", "node-0: 1 ".to_owned())]);
    }
}
