//! The metrics that auto-scaling reads, and their values at one moment.

use std::collections::BTreeMap;

use stator_model::Access;

/// The key of a sum over all nodes.
pub(super) const TOTAL: &str = "";

/// A metric of nodes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, strum::VariantArray)]
pub(super) enum Metric {
    Consumed,
    Refused,
    Cpu,
    Cores,
    Busy,
    Disk,
    Data,
    Replicas,
    PartitionBytes,
    PartitionLoad,
}

/// What the series of a metric are about.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Subject {
    /// The reads or the writes of a table or index. The values of all nodes are added.
    Units,
    Node,
    /// A part of a node that can use only one core. Older nodes have no such series.
    SerialPart,
    /// The highest value of its replicas counts.
    Partition,
}

impl Metric {
    pub(super) const fn name(self) -> &'static str {
        match self {
            Self::Consumed => "stator_capacity_consumed_units_total",
            Self::Refused => "stator_capacity_refused_total",
            Self::Cpu => "process_cpu_seconds_total",
            Self::Cores => "stator_server_cores",
            Self::Busy => "stator_server_busy_seconds_total",
            Self::Disk => "stator_server_disk_used_ratio",
            Self::Data => "stator_server_disk_data_ratio",
            Self::Replicas => "stator_replica_partitions",
            Self::PartitionBytes => "stator_replica_partition_bytes",
            Self::PartitionLoad => "stator_replica_partition_load",
        }
    }

    pub(super) const fn subject(self) -> Subject {
        match self {
            Self::Consumed | Self::Refused => Subject::Units,
            Self::Cpu | Self::Cores | Self::Disk | Self::Data | Self::Replicas => Subject::Node,
            Self::Busy => Subject::SerialPart,
            Self::PartitionBytes | Self::PartitionLoad => Subject::Partition,
        }
    }

    /// Whether a sample has its rate.
    pub(super) fn is_counter(self) -> bool {
        self.name().ends_with("_total")
    }

    /// The labels that distinguish its series.
    pub(super) const fn labels(self) -> &'static [&'static str] {
        match self.subject() {
            Subject::Units => &["table", "index", "kind"],
            Subject::Node => &["pod"],
            Subject::SerialPart => &["pod", "part"],
            Subject::Partition => &["partition"],
        }
    }

    /// The series with these labels. One that is absent is empty, as in Prometheus.
    pub(super) fn series<'a>(self, label: impl Fn(&str) -> Option<&'a str>) -> Series {
        let values = self.labels().iter().map(|name| label(name).unwrap_or_default());
        (self, values.collect::<Vec<_>>().join("/"))
    }
}

/// A metric, and the values of its labels with slashes between them.
pub(super) type Series = (Metric, String);

/// The key of the series about the units of a table or index.
pub(super) fn units_key(table: &str, index: Option<&str>, access: Access) -> String {
    format!("{table}/{}/{}", index.unwrap_or_default(), access.name())
}

/// The value of each series.
#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct Sample(pub(super) BTreeMap<Series, f64>);

impl Sample {
    /// Adds the value that one node has.
    pub(super) fn add(&mut self, series: Series, value: f64) {
        let is_summed = series.0.subject() == Subject::Units;
        let all = self.0.entry(series).or_default();
        *all = if is_summed { *all + value } else { all.max(value) };
    }

    /// The values of a metric, by their keys.
    pub(super) fn of(&self, metric: Metric) -> impl Iterator<Item = (&str, f64)> {
        let all =
            self.0.range((metric, String::new())..).take_while(move |((it, _), _)| *it == metric);
        all.map(|((_, key), value)| (&**key, *value))
    }

    /// Replaces the series of nodes by their [totals](TOTAL), which go on when nodes come and go. The CPU of a node counts as a part of its cores,
    /// or of their limit, unless one of its serial parts is busier.
    pub(super) fn with_totals(mut self, cpu_limit: f64) -> Self {
        let part = |(node, used): (&str, f64)| {
            let cores = self.0.get(&(Metric::Cores, node.to_owned()));
            let of_cores = used / cores.map_or(1.0, |cores| cores.max(1.0)).min(cpu_limit);
            let is_own = |key: &str| key.split_once('/').is_some_and(|(pod, _)| pod == node);
            let own_parts = self.of(Metric::Busy).filter(|(key, _)| is_own(key));
            own_parts.map(|(_, busy)| busy).fold(of_cores, f64::max)
        };
        let sum = |metric| (metric, self.of(metric).map(|(_, value)| value).sum());
        // Each node has a reserve of its own, which goes with it. Older nodes do not say how much that is.
        let data = |(node, used): (&str, f64)| {
            *self.0.get(&(Metric::Data, node.to_owned())).unwrap_or(&used)
        };
        let totals = [
            (Metric::Cpu, self.of(Metric::Cpu).map(part).sum()),
            (Metric::Disk, self.of(Metric::Disk).map(data).sum()),
            sum(Metric::Replicas),
        ];
        self.0.retain(|(metric, _), _| {
            !matches!(metric.subject(), Subject::Node | Subject::SerialPart)
        });
        self.0.extend(totals.map(|(metric, total)| ((metric, TOTAL.to_owned()), total)));
        self
    }
}
