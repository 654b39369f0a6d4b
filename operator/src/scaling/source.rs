//! Where samples come from, and when there is none.
//!
//! The nodes are always scraped. If there is a Prometheus, its figures are the sample, but only while those of the nodes confirm them: a wrong
//! zero would take the units of every table. Otherwise, or if a node is silent, the figures of the nodes that answer are a lower bound.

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

/// Why nothing may fall. The texts do not change while the cause stays.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub(super) enum Hold {
    #[error("metrics are being collected")]
    Collecting,
    #[error("no node answers: see the NodePool")]
    NoCluster,
    #[error("{node} gives no metrics: it is down, fenced, or of an older version")]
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
    /// The same for those that were silent the last time. Their next rates span the gap.
    missed: BTreeMap<String, Scrape>,
    /// The last samples of the nodes, without a gap.
    direct: VecDeque<Sample>,
    /// What nodes have counted of damage, until it is recorded.
    pub(super) damage: Vec<Report>,
}

/// What is known of the load.
#[derive(Debug, PartialEq)]
pub(super) enum Reading {
    Complete(Sample),
    /// The load is at least that.
    Partial(Sample, Hold),
    Nothing(Hold),
}

impl Source {
    /// The next sample.
    pub(super) async fn read(
        &mut self,
        cluster: Option<&Cluster>,
        namespace: &str,
        settings: &Scaling,
    ) -> Reading {
        let (mut before, mut direct) =
            (std::mem::take(&mut self.scrapes), std::mem::take(&mut self.direct));
        before.append(&mut self.missed);
        let Some(Cluster { client, .. }) = cluster else {
            return Reading::Nothing(Hold::NoCluster);
        };
        let Ok(all) = client.nodes().await else { return Reading::Nothing(Hold::NoCluster) };
        let serving: Vec<Node> = all.nodes.into_iter().filter(may_serve).collect();
        let nodes: Vec<String> = serving.iter().map(|node| node.name.clone()).collect();
        // One that is fenced or cut off has metrics, but not the load that it would have.
        let reached = nodes.iter().zip(&serving).filter(|(_, it)| it.reached).map(|(name, _)| name);
        let scrapes = reached
            .map(async |node| Some((node.clone(), Scrape::of(node, namespace, client).await?)));
        self.scrapes = join_all(scrapes).await.into_iter().flatten().collect();
        for (node, scrape) in &self.scrapes {
            self.damage
                .extend(before.get(node).into_iter().flat_map(|it| scrape.damage_since(node, it)));
        }
        let reading = sum(&nodes, &before, &self.scrapes);
        before.retain(|node, _| nodes.contains(node) && !self.scrapes.contains_key(node));
        self.missed = before;
        let (Reading::Complete(own), Some(url)) = (&reading, &settings.prometheus.url) else {
            return reading;
        };
        direct.push_front(own.clone());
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
        match confirmed {
            Ok(sample) => Reading::Complete(sample),
            Err(hold) if is_early(&hold) => Reading::Partial(own.clone(), Hold::Collecting),
            Err(hold) => Reading::Partial(own.clone(), hold),
        }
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

/// What these nodes did between two scrapes of each.
fn sum(
    nodes: &[String],
    before: &BTreeMap<String, Scrape>,
    now: &BTreeMap<String, Scrape>,
) -> Reading {
    let answers = |node: &&String| {
        now.get(*node).is_some_and(|it| it.values.of(Metric::Cores).next().is_some())
    };
    let rates = |node: &String| now.get(node)?.since(before.get(node)?);
    let each: Vec<Sample> = nodes.iter().filter(answers).filter_map(rates).collect();
    let silent = nodes.iter().find(|node| !answers(node));
    let hold = silent.map_or(Hold::Collecting, |node| Hold::Silent { node: node.clone() });
    let (count, mut sample) = (each.len(), Sample::default());
    each.into_iter().flat_map(|it| it.0).for_each(|(series, value)| sample.add(series, value));
    match count {
        0 => Reading::Nothing(hold),
        _ if count < nodes.len() => Reading::Partial(sample, hold),
        _ => Reading::Complete(sample),
    }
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
    fn nodes_without_two_scrapes_make_a_sample_partial() {
        let scrapes = |nodes: &[&str], units: u32, at: Instant| -> BTreeMap<String, Scrape> {
            let text = format!(
                "stator_server_cores 1\nstator_capacity_refused_total{{table=\"t\"}} {units}"
            );
            nodes.iter().map(|&node| (node.to_owned(), Scrape::parse(node, &text, at))).collect()
        };
        let (nodes, first) = (["a", "b"].map(str::to_owned), Instant::now());
        let later = first + std::time::Duration::from_secs(2);
        let sum = |before, now| sum(&nodes, &scrapes(before, 0, first), &scrapes(now, 6, later));
        let of = |nodes: &[&str]| {
            let cores = nodes.iter().map(|&node| ((Metric::Cores, node.to_owned()), 1.0));
            let refused = ((Metric::Refused, "t//".to_owned()), 3.0 * nodes.len() as f64);
            Sample(cores.chain([refused]).collect())
        };
        let silent = Hold::Silent { node: "b".to_owned() };
        assert_eq!(sum(&["a", "b"], &["a", "b"]), Reading::Complete(of(&["a", "b"])));
        assert_eq!(sum(&["a"], &["a", "b"]), Reading::Partial(of(&["a"]), Hold::Collecting));
        assert_eq!(sum(&["a", "b"], &["a"]), Reading::Partial(of(&["a"]), silent));
        assert_eq!(sum(&[], &["a", "b"]), Reading::Nothing(Hold::Collecting));
    }
}
