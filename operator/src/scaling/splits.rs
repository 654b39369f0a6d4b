//! Splits partitions ahead of need: where their trend reaches a limit at which the nodes would split them in haste.

use kube::Resource;
use stator_admin::api::{Command, Partition, Split};
use stator_capacity::{HOT, HOT_PARTITIONS_A_NODE, Load};

use super::Scaler;
use super::history::History;
use super::sample::Metric;
use crate::cli::Scaling;
use crate::error::Error;
use crate::kinds::NodePool;

impl Scaler {
    /// Has one partition be split, if one is due.
    pub(super) async fn split_ahead(&mut self, pool: &NodePool) -> Result<(), Error> {
        if !self.history.is_complete(self.settings.samples(self.settings.split_ahead)) {
            return Ok(());
        }
        let rises = |metric| {
            self.history
                .keys(metric)
                .any(|id| trend(&self.history, metric, id, &self.settings).is_some())
        };
        let cluster = self.context.clusters.get(&self.namespace);
        let Some(cluster) =
            cluster.filter(|_| rises(Metric::PartitionBytes) || rises(Metric::PartitionLoad))
        else {
            return Ok(());
        };
        let all = cluster.client.partitions().await?.partitions;
        let nodes = usize::try_from(pool.effective().spec.replicas).unwrap_or(0);
        let due = all
            .iter()
            .find_map(|it| Some((it, due(it, &all, nodes, &self.history, &self.settings)?)));
        let Some((partition, reason)) = due else { return Ok(()) };
        // Whatever the answer is: a partition that has no border is not tried each minute.
        self.history.forget(&partition.id.to_string());
        cluster
            .client
            .command(Command::Split(Split { partition: partition.id, epoch: partition.epoch }))
            .await?;
        let note = format!("{} of {} is split: {reason}", partition.id, partition.table);
        self.context.record_decision(&pool.object_ref(&()), "SplitAhead", &note).await;
        Ok(())
    }
}

/// Why a partition is to be split, if it is. Splits cannot be undone, so its nodes must confirm that it is half way to the limit.
fn due(
    partition: &Partition,
    all: &[Partition],
    nodes: usize,
    history: &History,
    settings: &Scaling,
) -> Option<String> {
    let usage =
        partition.usage.filter(|_| partition.split.is_none() && partition.change.is_none())?;
    let ahead = |metric, now: f64, limit: f64| {
        let ahead = trend(history, metric, &partition.id.to_string(), settings)?;
        // Beyond the limit the nodes decide, which know where the load is.
        (ahead >= limit && (limit / 2.0..limit).contains(&now)).then_some(ahead)
    };
    if let Some(bytes) =
        ahead(Metric::PartitionBytes, usage.bytes as f64, partition.max_bytes? as f64)
    {
        return Some(format!("it has {} bytes, and its trend leads to {bytes:.0}", usage.bytes));
    }
    // The reads of all replicas are added up, and a limit is that of one.
    let read = usage.read_units / partition.replicas.len().max(1) as u64;
    let load = Load { read, write: usage.write_units }.partitions();
    let ahead = ahead(Metric::PartitionLoad, load, HOT)?;
    let siblings = all.iter().filter(|it| it.table == partition.table).count();
    (siblings < HOT_PARTITIONS_A_NODE * nodes)
        .then(|| format!("its load is {load:.2}, and its trend leads to {ahead:.2}"))
}

/// The value of a series after one more window, if it has risen through all three thirds of the last.
fn trend(history: &History, metric: Metric, partition: &str, settings: &Scaling) -> Option<f64> {
    let values = history.get(metric, partition);
    let third = Some(values.len() / 3)
        .filter(|it| *it > 0 && values.len() >= settings.samples(settings.split_ahead))?;
    let mut means = values.rchunks_exact(third).map(|it| it.iter().sum::<f64>() / third as f64);
    let (last, middle, first) = (means.next()?, means.next()?, means.next()?);
    // The first third is two thirds of a window before the last, which is a sixth before now.
    (first < middle && middle < last).then(|| last + (last - first) * 7.0 / 4.0)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::scaling::sample::Sample;
    use crate::scaling::weeks::settings;

    /// Whether the one partition is due that has these bytes of 1,000 and these write units, after an hour in which a metric had these values.
    fn is_due(
        metric: Metric,
        (bytes, writes): (u64, u64),
        siblings: usize,
        at: fn(f64) -> f64,
    ) -> bool {
        let partition = json!({
            "id": "p1", "table": "t", "start": "", "epoch": 1, "replicas": ["n1"], "maxBytes": 1_000,
            "usage": {"bytes": bytes, "readUnits": 0, "writeUnits": writes},
        });
        let all: Vec<Partition> = vec![serde_json::from_value(partition).unwrap(); siblings];
        let mut history = History::default();
        for minute in 1..=60 {
            assert_eq!(
                due(&all[0], &all, 3, &history, &settings()),
                None,
                "the window is not full"
            );
            history
                .push(Sample([((metric, "p1".to_owned()), at(minute.into()))].into()), &settings());
        }
        due(&all[0], &all, 3, &history, &settings()).is_some()
    }

    #[test]
    fn a_partition_is_split_if_it_would_be_too_large_within_an_hour() {
        let check = |bytes, at| is_due(Metric::PartitionBytes, (bytes, 0), 1, at);
        assert!(check(820, |minute| 620.0 + minute * 200.0 / 60.0));
        assert!(!check(780, |minute| 580.0 + minute * 200.0 / 60.0));
        assert!(
            !check(900, |minute| if minute < 10.0 { 0.0 } else { 900.0 }),
            "it has stopped to grow"
        );
        assert!(!check(100, |minute| minute * 15.0), "the nodes contradict it");
    }

    #[test]
    fn load_splits_ahead_only_below_its_limit_and_up_to_four_partitions_a_node() {
        let check = |writes, siblings| {
            is_due(Metric::PartitionLoad, (0, writes), siblings, |minute| minute / 100.0)
        };
        assert_eq!(
            [check(600, 11), check(600, 12), check(900, 1), check(300, 1)],
            [true, false, false, false]
        );
    }
}
