//! Where samples come from, and when there is none.
//!
//! The nodes are always scraped. If there is a Prometheus, its figures are the sample, but only while those of the nodes confirm them: a wrong
//! zero would take the units of every table.

use std::collections::{BTreeMap, VecDeque};

use futures_util::future::join_all;
use stator_admin::api::{Node, NodeState};

use super::damage::Report;
use super::history::range;
use super::prometheus;
use super::sample::{Metric, Sample, Subject};
use super::scrape::Scrape;
use crate::cli::Scaling;
use crate::clusters::Cluster;

/// Intervals that a rate of Prometheus spans.
const RATE_INTERVALS: u32 = 2;
/// Samples of the nodes that span that time, although Prometheus lags.
const CONFIRMING: usize = 3;
/// A figure of Prometheus may be so many times their highest, or this part of their lowest.
const TOLERANCE: f64 = 2.0;

/// Why nothing follows the load. The texts do not change while the cause stays.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub(super) enum Hold {
    #[error("metrics are being collected")]
    Collecting,
    #[error("no node answers: see the NodePool")]
    NoCluster,
    #[error("{node} gives no metrics: it is down, or of an older version")]
    Silent { node: String },
    #[error(
        "Prometheus does not answer: correct prometheus.url and caCertificate of the chart, or take them out; the operator's log has the cause"
    )]
    NoPrometheus,
    #[error("Prometheus refuses the operator: correct the token and the tenant in the chart")]
    Unauthorized,
    #[error(
        "Prometheus has no metrics of {node}: have it scrape all nodes, with the labels namespace and pod"
    )]
    Missing { node: String },
    #[error(
        "the metrics of {node} in Prometheus are not recent: look at its targets and its clock"
    )]
    Stale { node: String },
    #[error("the nodes contradict {} in Prometheus: does it have another cluster with this namespace?", .0.name())]
    Implausible(Metric),
    #[error(
        "the nodes have no metrics of this table: it is new, or not among the first 1,000 by name"
    )]
    NoSeries,
}

impl Hold {
    /// The reason of the condition.
    pub(super) const fn reason(&self) -> &'static str {
        match self {
            Self::Collecting => "CollectingMetrics",
            Self::NoCluster | Self::NoPrometheus | Self::Unauthorized => "MetricsUnavailable",
            Self::Silent { .. } | Self::Missing { .. } | Self::NoSeries => "MetricsIncomplete",
            Self::Stale { .. } => "MetricsStale",
            Self::Implausible(_) => "MetricsImplausible",
        }
    }
}

/// See the module.
#[derive(Debug, Default)]
pub(super) struct Source {
    /// The last scrape of each node that has answered.
    scrapes: BTreeMap<String, Scrape>,
    /// The last samples of the nodes, without a gap.
    direct: VecDeque<Sample>,
    /// What nodes have counted of damage, until it is recorded.
    pub(super) damage: Vec<Report>,
}

impl Source {
    /// The next sample.
    pub(super) async fn read(
        &mut self,
        cluster: Option<&Cluster>,
        namespace: &str,
        settings: &Scaling,
    ) -> Result<Sample, Hold> {
        let (before, mut direct) =
            (std::mem::take(&mut self.scrapes), std::mem::take(&mut self.direct));
        let client = &cluster.ok_or(Hold::NoCluster)?.client;
        let nodes = client.nodes().await.map_err(|_unanswered| Hold::NoCluster)?.nodes;
        let nodes: Vec<String> =
            nodes.into_iter().filter(may_serve).map(|node| node.name).collect();
        let scrapes = nodes
            .iter()
            .map(async |node| Some((node.clone(), Scrape::of(node, namespace, client).await?)));
        self.scrapes = join_all(scrapes).await.into_iter().flatten().collect();
        for (node, scrape) in &self.scrapes {
            self.damage
                .extend(before.get(node).into_iter().flat_map(|it| scrape.damage_since(node, it)));
        }
        let sample = sum(&nodes, &before, &self.scrapes)?;
        let Some(url) = &settings.prometheus.url else { return Ok(sample) };
        direct.push_front(sample);
        direct.truncate(CONFIRMING);
        self.direct = direct;
        let window = settings.interval * RATE_INTERVALS;
        let sample = prometheus::read((url, &settings.prometheus), namespace, &nodes, window).await;
        let confirmed = sample.and_then(|sample| confirm(sample, &self.direct));
        // Prometheus needs time to find new nodes, too.
        let is_early = |hold: &Hold| {
            self.direct.len() < CONFIRMING
                && !matches!(hold, Hold::NoPrometheus | Hold::Unauthorized)
        };
        confirmed.map_err(|hold| if is_early(&hold) { Hold::Collecting } else { hold })
    }

    /// Whether a node has answered the last scrape.
    pub(super) fn has_answered(&self, node: &str) -> bool {
        self.scrapes.contains_key(node)
    }

    /// The used part of the fullest disk, as its node says. Disks grow by this alone, so that they do without Prometheus.
    pub(super) fn fullest_disk(&self) -> Option<f64> {
        let disks = self.scrapes.values().flat_map(|scrape| scrape.values.of(Metric::Disk));
        disks.map(|(_, used)| used).reduce(f64::max)
    }
}

/// Whether a node may have load. One that is drained is stopped without notice.
fn may_serve(node: &Node) -> bool {
    node.state == NodeState::Active || (node.state == NodeState::Draining && node.replicas > 0)
}

/// What all these nodes did between two scrapes of each.
fn sum(
    nodes: &[String],
    before: &BTreeMap<String, Scrape>,
    now: &BTreeMap<String, Scrape>,
) -> Result<Sample, Hold> {
    let answers = |node: &&String| {
        now.get(*node).is_some_and(|it| it.values.of(Metric::Cores).next().is_some())
    };
    if let Some(node) = nodes.iter().find(|node| !answers(node)) {
        return Err(Hold::Silent { node: node.clone() });
    }
    let mut sample = Sample::default();
    for (node, scrape) in now {
        let rates = before.get(node).and_then(|before| scrape.since(before));
        for (series, value) in rates.ok_or(Hold::Collecting)?.0 {
            sample.add(series, value);
        }
    }
    Ok(sample)
}

/// A sample of Prometheus, if the last ones of the nodes confirm it. Tables that are too new for that are left out. A partition is checked before
/// it is split.
fn confirm(mut sample: Sample, direct: &VecDeque<Sample>) -> Result<Sample, Hold> {
    let newest = direct.front().ok_or(Hold::Collecting)?;
    sample.0.retain(|series, _| newest.0.contains_key(series));
    for series @ (metric, key) in newest.0.keys().filter(|it| it.0.subject() != Subject::Partition)
    {
        let seen: Vec<f64> = direct.iter().filter_map(|it| it.0.get(series)).copied().collect();
        let is_share = matches!(metric, Metric::Cpu | Metric::Busy | Metric::Disk | Metric::Data);
        let noise = if is_share { 0.05 } else { 1.0 };
        let fits = |value: &f64| {
            let Some((lowest, highest)) = range(&seen, seen.len()) else { return false };
            (lowest / TOLERANCE - noise..=highest * TOLERANCE + noise).contains(value)
        };
        match (sample.0.get(series).map(fits), metric.subject()) {
            // Prometheus may keep only the metrics that earlier operators needed.
            (Some(true), _) | (None, Subject::SerialPart) => {}
            (None, Subject::Node) => return Err(Hold::Missing { node: key.clone() }),
            (_, Subject::Units) if seen.len() < CONFIRMING => _ = sample.0.remove(series),
            (_, _) => return Err(Hold::Implausible(*metric)),
        }
    }
    Ok(sample)
}

#[cfg(test)]
mod tests {
    use tokio::time::Instant;

    use super::*;

    fn sample(units: Option<f64>) -> Sample {
        let units = units.map(|units| ((Metric::Consumed, "orders//read".to_owned()), units));
        Sample(units.into_iter().chain([((Metric::Cpu, "a".to_owned()), 0.5)]).collect())
    }

    #[test]
    fn prometheus_may_lack_the_serial_parts_but_not_contradict_them() {
        let with_busy = |busy: f64| {
            let mut sample = sample(None);
            sample.add((Metric::Busy, "a/log".to_owned()), busy);
            sample
        };
        let direct = [0.8; 3].map(with_busy).into();
        assert_eq!(confirm(sample(None), &direct), Ok(sample(None)));
        assert_eq!(confirm(with_busy(0.0), &direct), Err(Hold::Implausible(Metric::Busy)));
    }

    #[test]
    fn prometheus_counts_only_while_the_nodes_confirm_it() {
        let direct = [400.0, 100.0, 200.0].map(|units| sample(Some(units))).into();
        for units in [50.0, 250.0, 800.0].map(Some) {
            assert_eq!(confirm(sample(units), &direct), Ok(sample(units)));
        }
        for units in [None, Some(0.0), Some(48.0), Some(802.0)] {
            assert_eq!(confirm(sample(units), &direct), Err(Hold::Implausible(Metric::Consumed)));
        }
        assert_eq!(
            confirm(Sample::default(), &[sample(None)].into()),
            Err(Hold::Missing { node: "a".to_owned() })
        );
        let with_new_table = [Some(400.0), None, None].map(sample).into();
        assert_eq!(confirm(sample(Some(0.0)), &with_new_table), Ok(sample(None)));
    }

    #[test]
    fn a_sample_has_two_scrapes_of_every_node() {
        let scrapes = |nodes: &[&str], units: u32, at: Instant| -> BTreeMap<String, Scrape> {
            let text = format!(
                "stator_server_cores 1\nstator_capacity_refused_total{{table=\"t\"}} {units}"
            );
            nodes.iter().map(|&node| (node.to_owned(), Scrape::parse(node, &text, at))).collect()
        };
        let (nodes, first) = (["a", "b"].map(str::to_owned), Instant::now());
        let later = first + std::time::Duration::from_secs(2);
        let sum = |before, now| sum(&nodes, &scrapes(before, 0, first), &scrapes(now, 6, later));
        let both = sum(&["a", "b"], &["a", "b"]).unwrap();
        assert_eq!(both.of(Metric::Refused).collect::<Vec<_>>(), [("t//", 6.0)]);
        assert_eq!(sum(&["a"], &["a", "b"]), Err(Hold::Collecting));
        assert_eq!(sum(&["a", "b"], &["a"]), Err(Hold::Silent { node: "b".to_owned() }));
    }
}
