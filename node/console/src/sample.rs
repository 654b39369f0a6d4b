//! What a cluster did between two looks at the metrics of its nodes.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::time::Duration;

use serde::Serialize;
use stator_admin::api::Partition;
use stator_admin_client::metrics::Series;

/// The busiest partitions that a sample has.
const PARTITIONS: usize = 200;
const READS: [&str; 6] =
    ["GetItem", "BatchGetItem", "Query", "Scan", "SearchVectors", "TransactGetItems"];
const WRITES: [&str; 5] =
    ["PutItem", "UpdateItem", "DeleteItem", "BatchWriteItem", "TransactWriteItems"];

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
enum Counter {
    /// Of a table with its indexes, by the name that the rate has in a sample.
    Table(String, String),
    /// Requests of a kind that took at most so long.
    Within(&'static str, Duration),
}

/// The counters of a node.
pub(crate) struct Counters(BTreeMap<Counter, f64>);

impl Counters {
    pub(crate) fn parse(text: &str) -> Self {
        let mut all = BTreeMap::new();
        for series in Series::all(text) {
            if let Some(counter) = Counter::of(&series) {
                *all.entry(counter).or_default() += series.value;
            }
        }
        Self(all)
    }
}

impl Counter {
    fn of(series: &Series<'_>) -> Option<Self> {
        let of_table = |what| {
            Some(Self::Table(
                series.label("table")?.to_owned(),
                format!("{}{what}", series.label("kind")?),
            ))
        };
        match series.name {
            "stator_capacity_consumed_units_total" => of_table("Units"),
            "stator_capacity_refused_total" => of_table("Throttles"),
            "stator_server_request_duration_seconds_bucket" => {
                let kind = match series.label("operation")? {
                    name if READS.contains(&name) => "read",
                    name if WRITES.contains(&name) => "write",
                    name if name.contains("Execute") => "statement",
                    _ => return None,
                };
                let bound = Duration::try_from_secs_f64(series.label("le")?.parse().ok()?);
                Some(Self::Within(kind, bound.unwrap_or(Duration::MAX)))
            }
            _ => None,
        }
    }
}

/// See the module. What is zero is left out.
#[derive(Clone, Default, Serialize)]
pub(crate) struct Sample {
    /// Its end, in milliseconds since 1970.
    pub(crate) at: u64,
    seconds: f64,
    /// Units and throttles a second.
    tables: BTreeMap<String, BTreeMap<String, f64>>,
    requests: BTreeMap<&'static str, Requests>,
    /// Read and write units a second.
    partitions: BTreeMap<String, (u64, u64)>,
    /// Nodes that are not in it.
    missing: Vec<String>,
}

/// Their rate, and their latency in milliseconds.
#[derive(Clone, Serialize)]
struct Requests {
    rate: f64,
    p50: f64,
    p99: f64,
}

type ByNode = BTreeMap<String, Option<Counters>>;

impl Sample {
    pub(crate) fn new(
        at: u64,
        length: Duration,
        (before, after): (&ByNode, &ByNode),
        partitions: &[Partition],
    ) -> Self {
        let seconds = length.as_secs_f64();
        let mut sample = Self { at, seconds, partitions: busiest(partitions), ..Self::default() };
        let mut histograms: BTreeMap<_, BTreeMap<_, f64>> = BTreeMap::new();
        for (node, after) in after {
            let (Some(Some(before)), Some(after)) = (before.get(node), after) else {
                sample.missing.push(node.clone());
                continue;
            };
            for (counter, value) in &after.0 {
                // A counter falls when its node restarts or an index is deleted. What happened since is not known then.
                let rate = (value - before.0.get(counter).unwrap_or(&0.0)).max(0.0) / seconds;
                match counter {
                    Counter::Within(kind, bound) => {
                        *histograms.entry(*kind).or_default().entry(*bound).or_default() += rate
                    }
                    Counter::Table(table, name) if rate > 0.0 => {
                        *sample
                            .tables
                            .entry(table.clone())
                            .or_default()
                            .entry(name.clone())
                            .or_default() += rate;
                    }
                    Counter::Table(..) => {}
                }
            }
        }
        for (kind, histogram) in histograms {
            if let Some(rate) = histogram.get(&Duration::MAX).copied().filter(|rate| *rate > 0.0) {
                let [p50, p99] = [0.5, 0.99].map(|part| millis_at(&histogram, part * rate));
                sample.requests.insert(kind, Requests { rate, p50, p99 });
            }
        }
        sample
    }
}

/// The latency below which so many requests were, interpolated as Prometheus does it.
fn millis_at(histogram: &BTreeMap<Duration, f64>, rank: f64) -> f64 {
    let (mut lower, mut below) = (0.0, 0.0);
    for (bound, count) in histogram.range(..Duration::MAX) {
        let upper = bound.as_secs_f64() * 1e3;
        if *count >= rank {
            return lower + (upper - lower) * (rank - below) / (count - below);
        }
        (lower, below) = (upper, *count);
    }
    lower
}

fn busiest(partitions: &[Partition]) -> BTreeMap<String, (u64, u64)> {
    let units = |it: &Partition| {
        it.usage.map(|usage| (it.id.to_string(), (usage.read_units, usage.write_units)))
    };
    let mut busy: Vec<_> =
        partitions.iter().filter_map(units).filter(|(_, units)| *units != (0, 0)).collect();
    busy.sort_by_key(|(_, (read, write))| Reverse(write.saturating_mul(3).saturating_add(*read)));
    busy.into_iter().take(PARTITIONS).collect()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn node(count: u32) -> Option<Counters> {
        let units = "stator_capacity_consumed_units_total{kind=\"read\",table=\"t\",index=";
        let bucket = "stator_server_request_duration_seconds_bucket{operation=\"Query\",le=";
        Some(Counters::parse(&format!(
            "{units}\"\"}} {count}\n{units}\"i\"}} {count}\n{bucket}\"0.1\"}} 0\n{bucket}\"0.2\"}} {count}\n{bucket}\"+Inf\"}} {count}"
        )))
    }

    #[test]
    fn rates_are_summed_over_the_nodes_that_answered_twice_and_did_not_restart() {
        let by_node =
            |all: [_; 4]| ["a", "b", "c", "d"].map(str::to_owned).into_iter().zip(all).collect();
        let before = by_node([node(100), node(0), node(900), None]);
        let after = by_node([node(400), node(200), node(5), node(700)]);
        let sample = json!(Sample::new(7, Duration::from_secs(5), (&before, &after), &[]));
        assert_eq!(sample["tables"], json!({"t": {"readUnits": 200.0}}));
        assert_eq!(
            sample["requests"],
            json!({"read": {"rate": 100.0, "p50": 150.0, "p99": 199.0}})
        );
        assert_eq!(sample["missing"], json!(["d"]));
    }
}
