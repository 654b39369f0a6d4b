//! How many nodes the load asks for: a pure function of the totals of CPU, disks and replicas.

use super::history::{History, range, whole};
use super::sample::{Metric, TOTAL};
use crate::cli::Scaling;
use crate::kinds::{NodePoolSpec, NodeScaling};
use crate::quantity;

/// What one node is to bear at most: a part of its CPU, a part of its disk, replicas.
const CPU: f64 = 0.6;
const DISK: f64 = 0.7;
const REPLICAS: f64 = 1_000.0;
/// Nodes go only if the others stay below this part of that. Otherwise a load near a limit would move data back and forth.
const AFTERWARDS: f64 = 0.8;

/// A number of nodes, and what asks for it.
#[derive(Debug, PartialEq)]
pub(super) struct Recommendation {
    pub(super) nodes: i32,
    pub(super) reason: String,
}

/// The cores that a node may use by its limit, which may be a fraction.
pub(super) fn cpu_limit(spec: &NodePoolSpec) -> f64 {
    let limit = spec.resources.as_ref().and_then(|it| it.limits.as_ref()?.get("cpu"));
    limit
        .and_then(|it| quantity::value(&it.0))
        .filter(|cores| *cores > 0.0)
        .unwrap_or(f64::INFINITY)
}

/// Decides for a pool with this [effective](crate::kinds::NodePool::effective) `spec`. `None`: its number of nodes is right, as far as is known.
pub(super) fn recommend(
    spec: &NodePoolSpec,
    bounds: NodeScaling,
    history: &History,
    settings: &Scaling,
) -> Option<Recommendation> {
    let needed = |window, pick: fn((f64, f64)) -> f64| {
        let (name, needed) = scarcest(spec, history, settings.samples(window), pick)?;
        let nodes = bounds.clamp(in_whole_zones(spec, needed));
        Some(Recommendation { nodes, reason: format!("the use of {name} asks for {needed:.2}") })
    };
    let more = needed(settings.scale_out_after, |(lowest, _)| lowest);
    let fewer = needed(settings.nodes_scale_in_after, |(_, highest)| highest / AFTERWARDS)
        .filter(|_| history.is_complete(settings.samples(settings.nodes_scale_in_after)));
    more.filter(|it| it.nodes > spec.replicas).or(fewer.filter(|it| it.nodes < spec.replicas))
}

/// What keeps a pool from having fewer nodes, in words that stay while the cause does. `None` if it has its least, or nothing is known.
pub(super) fn kept_by(
    spec: &NodePoolSpec,
    bounds: NodeScaling,
    history: &History,
) -> Option<String> {
    let (name, needed) = scarcest(spec, history, 1, |(_, highest)| highest / AFTERWARDS)?;
    (bounds.clamp(0) < spec.replicas && history.is_complete(1)).then(|| {
        match in_whole_zones(spec, needed) < spec.replicas {
            true => "the load has not been low for long enough".to_owned(),
            false => format!("the use of {name} would be too high on fewer nodes"),
        }
    })
}

/// The resource that asks for most nodes in the last samples, and for how many.
fn scarcest(
    spec: &NodePoolSpec,
    history: &History,
    samples: usize,
    pick: fn((f64, f64)) -> f64,
) -> Option<(&'static str, f64)> {
    let limits = [
        ("CPU", Metric::Cpu, CPU),
        ("disk", Metric::Disk, DISK * growth(spec)),
        ("replicas", Metric::Replicas, REPLICAS),
    ];
    let each = limits.map(|(name, metric, limit)| {
        Some((name, pick(range(history.get(metric, TOTAL), samples)?) / limit))
    });
    each.into_iter()
        .collect::<Option<Vec<_>>>()?
        .into_iter()
        .max_by(|one, other| one.1.total_cmp(&other.1))
}

/// Each zone has a whole copy of the data, so the smallest one decides.
fn in_whole_zones(spec: &NodePoolSpec, needed: f64) -> i32 {
    let zones = spec.zones.as_ref().map_or(1, |zones| zones.len().max(1)) as u64;
    i32::try_from(whole(needed).div_ceil(zones).saturating_mul(zones)).unwrap_or(i32::MAX)
}

/// By which factor disks may still grow. That comes before more nodes.
fn growth(spec: &NodePoolSpec) -> f64 {
    let most = spec.storage.auto_grow.as_ref().and_then(|it| quantity::value(&it.max_size));
    most.zip(quantity::value(&spec.storage.size.0))
        .map_or(1.0, |(most, size)| (most / size).max(1.0))
}

#[cfg(test)]
pub(super) mod tests {
    use super::*;
    use crate::kinds::AutoGrow;
    use crate::layout::tests::spec;
    use crate::scaling::sample::Sample;
    use crate::scaling::weeks::settings;

    pub(in crate::scaling) const BOUNDS: NodeScaling =
        NodeScaling { mode: None, min_replicas: None, max_replicas: 30 };

    /// A sample in which one node has all that, and 4 cores that are limited to 2.
    pub(in crate::scaling) fn usage(cpu: f64, disk: f64, replicas: f64) -> Sample {
        let values = [
            (Metric::Cpu, 2.0 * cpu),
            (Metric::Cores, 4.0),
            (Metric::Disk, disk),
            (Metric::Replicas, replicas),
        ];
        Sample(values.map(|(metric, value)| ((metric, "a".to_owned()), value)).into())
            .with_totals(2.0)
    }

    fn after(spec: &NodePoolSpec, minutes: usize, sample: &Sample) -> Option<i32> {
        let mut history = History::default();
        (0..minutes).for_each(|_| history.push(sample.clone(), &settings()));
        recommend(spec, BOUNDS, &history, &settings()).map(|it| it.nodes)
    }

    #[test]
    fn the_scarcest_resource_decides_in_whole_zones_and_within_the_bounds() {
        let (plain, zoned) = (spec(3, &[]), spec(3, &["a", "b", "c"]));
        for sample in [usage(1.9, 0.0, 0.0), usage(0.0, 2.2, 0.0), usage(1.0, 1.0, 3_100.0)] {
            assert_eq!([1, 2].map(|minutes| after(&plain, minutes, &sample)), [None, Some(4)]);
            assert_eq!(after(&zoned, 2, &sample), Some(6));
        }
        assert_eq!(after(&zoned, 2, &usage(1e30, 0.0, 0.0)), Some(30));
        let mut growing = plain;
        growing.storage.auto_grow = Some(AutoGrow {
            threshold_percent: None,
            step_percent: None,
            max_size: "2Gi".to_owned(),
        });
        assert_eq!(after(&growing, 2, &usage(0.0, 2.2, 0.0)), None);
    }

    #[test]
    fn a_saturated_serial_part_asks_for_nodes_although_cores_are_idle() {
        let nodes_for = |applier: f64| {
            let mut sample = Sample::default();
            for node in ["node-1", "node-10", "node-2"] {
                sample.add((Metric::Cpu, node.to_owned()), 4.0);
                sample.add((Metric::Cores, node.to_owned()), 32.0);
                sample.add((Metric::Busy, format!("{node}/apply")), applier);
                sample.add((Metric::Busy, format!("{node}/log")), 0.5);
            }
            after(&spec(3, &[]), 2, &sample.with_totals(f64::INFINITY))
        };
        assert_eq!([0.55, 0.95].map(nodes_for), [None, Some(5)]);
    }

    #[test]
    fn nodes_go_after_half_an_hour_if_the_others_keep_a_margin() {
        let six = spec(6, &["a", "b", "c"]);
        assert_eq!(
            [29, 30].map(|minutes| after(&six, minutes, &usage(1.4, 0.0, 0.0))),
            [None, Some(3)]
        );
        assert_eq!(after(&six, 30, &usage(1.5, 0.0, 0.0)), None);
        assert_eq!(after(&six, 30, &usage(0.0, 1.7, 0.0)), None);
    }

    #[test]
    fn by_partial_figures_nodes_come_and_a_missed_scrape_does_not_keep_them() {
        let after = |cpu: f64, is_partial: &dyn Fn(usize) -> bool| {
            let mut history = History::default();
            for minute in 0..30 {
                let push = if is_partial(minute) { History::push_partial } else { History::push };
                push(&mut history, usage(cpu, 0.0, 0.0), &settings());
            }
            recommend(&spec(6, &[]), BOUNDS, &history, &settings()).map(|it| it.nodes)
        };
        assert_eq!([after(4.0, &|_| true), after(0.1, &|it| it == 12)], [Some(7), Some(3)]);
        assert_eq!([after(0.1, &|it| it == 29), after(0.1, &|it| it < 4)], [None, None]);
    }

    #[test]
    fn reserves_do_not_keep_nodes_and_what_does_is_named() {
        let six = spec(6, &["a", "b", "c"]);
        let sample = |data: f64| {
            let each = (0..6).flat_map(|node| {
                [(Metric::Disk, 0.5), (Metric::Data, data)]
                    .map(|(it, value)| ((it, node.to_string()), value))
            });
            Sample(each.collect()).with_totals(2.0)
        };
        assert_eq!([0.01, 0.3].map(|data| after(&six, 30, &sample(data))), [Some(3), None]);
        let kept = |spec: &NodePoolSpec, data| {
            let mut history = History::default();
            history.push(sample(data), &settings());
            kept_by(spec, BOUNDS, &history)
        };
        assert_eq!(kept(&six, 0.3).unwrap(), "the use of disk would be too high on fewer nodes");
        assert_eq!(kept(&six, 0.01).unwrap(), "the load has not been low for long enough");
        assert_eq!(kept(&spec(3, &[]), 0.3), None);
    }
}
