//! Weeks of simulated load through the real decisions, a real bank, and the real limit of decreases.

use std::f64::consts::TAU;
use std::time::Duration;

use clap::Parser;
use fastrand::Rng;
use stator_admin::api::Scaled;
use stator_capacity::{Bank, Limit};
use stator_model::{Billing, Exceeded, NodeId, UnitChanges, UnixMillis};

use super::history::{History, range, whole};
use super::{nodes, units};
use crate::cli::{Cli, Scaling};
use crate::layout::tests::spec;

const HOUR: usize = 60;
const DAY: usize = 24 * HOUR;
const DAYS: usize = 14;
/// Write units a second that keep one node busy.
const NODE_UNITS: f64 = 4_000.0;
/// Minutes that it takes to drain a node.
const DRAIN: usize = 5;

/// Those of an operator without options.
pub(super) fn settings() -> Scaling {
    Cli::parse_from(["stator-operator"]).scaling
}

#[derive(Clone, Copy, Debug, PartialEq)]
enum Curve {
    /// Days and nights.
    Days,
    /// A steady load that doubles within each of four hours once a day, and falls at once.
    Peaks,
    /// Ten times the load, at once, for some time in every sixth hour.
    Batches,
    /// It changes its direction every hour, by up to twice an hour.
    Random,
}

impl Curve {
    /// The units a second that clients ask for in each minute, with 5 % of noise.
    fn draw(self, random: &mut Rng) -> Vec<f64> {
        let (base, length) = (200.0 + 1_500.0 * random.f64(), random.usize(3..90));
        let (mut level, mut slope) = (1.0_f64, 0.0);
        let demand = |minute: usize| {
            if minute.is_multiple_of(HOUR) {
                slope = 2.0 * random.f64() - 1.0;
            }
            level = (level + slope / HOUR as f64).clamp(0.0, 5.0);
            let of_day = (minute % DAY) as f64;
            let factor = match self {
                Self::Days => 9.0 - 8.0 * (TAU * of_day / DAY as f64).cos(),
                Self::Peaks if (600.0..840.0).contains(&of_day) => ((of_day - 600.0) / 60.0).exp2(),
                Self::Batches if (minute + 5 * HOUR) % (6 * HOUR) < length => 10.0,
                Self::Peaks | Self::Batches => 1.0,
                Self::Random => level.exp2(),
            };
            base * factor * (0.95 + 0.1 * random.f64())
        };
        (0..DAYS * DAY).map(demand).collect()
    }
}

/// What a table and its pool had, minute by minute.
#[derive(Default)]
struct Run {
    units: Vec<f64>,
    nodes: Vec<f64>,
    is_throttled: Vec<bool>,
}

/// The operator is replaced about twice a day, and loses its history.
fn run(demand: &[f64], random: &mut Rng) -> Run {
    let (settings, mut history, mut run) = (settings(), History::default(), Run::default());
    let limit = |units| Limit { units, kind: Exceeded::Provisioned };
    let (mut write, mut changes) = (whole(demand[0] / 0.7), UnitChanges::default());
    let mut bank = Bank::new(limit(write), Duration::ZERO);
    let (mut pool, mut at_rest, mut consumed_before) = (spec(3, &["a", "b", "c"]), 0, 0.0);
    for (minute, &asked) in demand.iter().enumerate() {
        let now = Duration::from_secs(60 * (minute as u64 + 1));
        // A till gets its debt and the units of one second.
        let debt = whole((60.0 * asked - write as f64) * 1e6).cast_signed();
        let grant = bank.grant(limit(write), (NodeId::new(1), debt), now);
        let consumed = asked.min(grant.amount as f64 / 60e6);
        run.is_throttled.push(grant.is_scarce);
        // A rate of Prometheus spans two minutes.
        let rate = f64::midpoint(consumed, std::mem::replace(&mut consumed_before, consumed));
        let mut sample =
            units::tests::writes(rate, if grant.is_scarce { asked - consumed } else { 0.0 });
        sample.0.extend(nodes::tests::usage(rate / NODE_UNITS, 0.5, 100.0).0);
        history.push(sample, &settings);
        if random.usize(..DAY / 2) == 0 {
            history = History::default();
        }

        let now = UnixMillis(1_000 * now.as_secs());
        let scaled = Scaled {
            last_increase: changes.increase.map(|it| it.0),
            last_decrease: changes.decrease.map(|it| it.0),
            may_decrease: changes.next_decrease(now) <= now,
            ..units::tests::scaled(write)
        };
        let next = units::decide("t", &scaled, &history, &settings, now.0).units.write;
        let billing = |write| Billing::Provisioned { read: 5, write };
        (changes, write) = (changes.billed(billing(write), billing(next), now), next);
        if let Some(it) = nodes::recommend(&pool, nodes::tests::BOUNDS, &history, &settings)
            && (it.nodes > pool.replicas || minute >= at_rest)
        {
            (pool.replicas, at_rest) = (it.nodes.max(pool.replicas - 1), minute + DRAIN);
        }
        run.units.push(write as f64);
        run.nodes.push(pool.replicas.into());
    }
    run
}

/// The minutes in which a value changed in the other direction than the last time, each with the minute of that last change.
fn turns(values: &[f64]) -> Vec<(usize, usize)> {
    let changed = (1..values.len()).filter(|at| values[*at] != values[at - 1]);
    let changed: Vec<(usize, bool)> = changed.map(|at| (at, values[at] > values[at - 1])).collect();
    changed.windows(2).filter(|it| it[0].1 != it[1].1).map(|it| (it[0].0, it[1].0)).collect()
}

/// Flapping is a step that is taken back within a window, unless the load has risen above all that the window before a decrease had.
fn assert_no_flapping(values: &[f64], demand: &[f64], window: usize, what: &str) {
    let highest =
        |until: usize, minutes: usize| range(&demand[..=until], minutes.min(until)).unwrap().1;
    for (before, turn) in
        turns(values).into_iter().filter(|(before, turn)| turn - before < window - 2)
    {
        let is_needed =
            values[turn] > values[turn - 1] && highest(turn, 3) > highest(before, window - 2);
        assert!(is_needed, "{what}: the step at {before} is taken back at {turn}");
    }
}

#[test]
fn units_and_nodes_follow_weeks_of_load_without_flapping_or_long_throttling() {
    let cases: u64 = std::env::var("STATOR_CASES").ok().and_then(|it| it.parse().ok()).unwrap_or(1);
    // The most turns a day that the curve itself has, and the longest throttling in minutes.
    for (curve, most_turns, longest) in
        [(Curve::Days, 2, 0), (Curve::Peaks, 2, 0), (Curve::Batches, 8, 8), (Curve::Random, 12, 0)]
    {
        let (mut throttled, mut idle) = (0, 0.0_f64);
        for seed in 0..4 * cases {
            let (random, what) = (&mut Rng::with_seed(seed), format!("{curve:?}, seed {seed}"));
            let demand = curve.draw(random);
            let Run { units, nodes, is_throttled } = run(&demand, random);
            assert_no_flapping(&units, &demand, 15, &format!("units, {what}"));
            assert_no_flapping(&nodes, &demand, 30, &format!("nodes, {what}"));
            for values in [&units, &nodes] {
                assert!(
                    turns(values).len() <= most_turns * DAYS,
                    "{what}: {} turns",
                    turns(values).len()
                );
            }
            throttled =
                throttled.max(is_throttled.split(|it| !it).map(<[bool]>::len).max().unwrap());
            assert!(throttled <= longest, "{what}: throttled for {throttled} minutes");
            let utilization = demand.iter().sum::<f64>() / units.iter().sum::<f64>();
            assert!(utilization > 0.2, "{what}: {utilization} of the units are used");
            idle = idle.max(1.0 - utilization);
            let quiet = nodes.chunks(DAY).filter(|day| day.iter().any(|it| *it <= 6.0)).count();
            assert!(
                curve == Curve::Random || quiet == DAYS,
                "{what}: nodes are given back on {quiet} days"
            );
        }
        println!(
            "evidence: weeks {curve:?}_weeks={} throttled_minutes={throttled} most_idle_part={idle:.2}",
            8 * cases
        );
    }
}
