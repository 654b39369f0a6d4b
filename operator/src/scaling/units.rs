//! How many units a table or index is to have: a pure function of its target and of what it has consumed.

use std::time::Duration;

use stator_admin::api::{Policy, Scaled, Units};
use stator_model::Access;

use super::history::{History, range, whole};
use super::sample::{Metric, units_key};
use crate::cli::Scaling;

/// Units rise at least by this factor.
const LEAST_STEP: f64 = 1.2;
/// Units fall once their utilization is so far below its target.
const MARGIN: f64 = 0.2;
/// They fall to this multiple of what the peak needs. Without it, the noise of a steady load would take the step back within minutes.
const HEADROOM: f64 = 1.1;

/// What is decided about a table or index.
#[derive(Debug, PartialEq)]
pub(super) struct Decision {
    /// The units that it is to have.
    pub(super) units: Units,
    /// Those that it would get if nothing were suspended and a decrease were left.
    pub(super) recommended: Units,
    /// What changes and why, with the numbers.
    pub(super) reasons: Vec<String>,
}

/// Decides. `now` is in milliseconds since 1970. Without a history units are only brought within their bounds.
pub(super) fn decide(
    table: &str,
    scaled: &Scaled,
    history: &History,
    settings: &Scaling,
    now: u64,
) -> Decision {
    let mut reasons = Vec::new();
    let [read, write] = [Access::Read, Access::Write].map(|access| {
        let units = access.pick(scaled.units.read, scaled.units.write);
        let Some(target) = access.pick(scaled.read, scaled.write) else { return (units, units) };
        let key = units_key(table, scaled.index.as_deref(), access);
        let since = |moment: Option<u64>| {
            moment.map_or(Duration::MAX, |it| Duration::from_millis(now.saturating_sub(it)))
        };
        let load = Load {
            units: units as f64,
            consumed: history.get(Metric::Consumed, &key),
            // What each of them would have cost at least.
            refused: history
                .get(Metric::Refused, &key)
                .last()
                .map_or(0.0, |it| it * access.pick(0.5, 1.0)),
            since_increase: since(scaled.last_increase),
            since_decrease: since(scaled.last_decrease),
        };
        let is_complete = history.is_complete(settings.samples(settings.scale_in_after));
        let fewer = |policy| load.fewer(policy, settings).filter(|_| is_complete);
        let step = target.policy.and_then(|it| load.more(it, settings).or_else(|| fewer(it)));
        let wanted = step.map_or(units, |it| whole(it.units)).max(target.min).min(target.max);
        let may_fall = scaled.may_decrease && !target.scale_in_suspended;
        if wanted == units || !(if wanted < units { may_fall } else { !target.scale_out_suspended })
        {
            return (units, wanted);
        }
        let why = match step.filter(|_| (target.min..=target.max).contains(&units)) {
            Some(step) => format!("{:.0} a second were asked for", step.demand),
            None => format!("the bounds are {} and {}", target.min, target.max),
        };
        reasons.push(format!("{} units from {units} to {wanted}: {why}", access.name()));
        (wanted, wanted)
    });
    let (units, recommended) =
        (Units { read: read.0, write: write.0 }, Units { read: read.1, write: write.1 });
    Decision { units, recommended, reasons }
}

/// The reads or the writes of a table or index, in units a second.
struct Load<'a> {
    units: f64,
    consumed: &'a [f64],
    /// In the last sample.
    refused: f64,
    since_increase: Duration,
    since_decrease: Duration,
}

/// Other units, and the demand that they are for.
#[derive(Clone, Copy)]
struct Step {
    units: f64,
    demand: f64,
}

impl Load<'_> {
    fn more(&self, policy: Policy, settings: &Scaling) -> Option<Step> {
        let (target, window) = (utilization(policy), settings.scale_out_after);
        let limit = target * self.units;
        // Until a window has passed, they may be refusals from before the last increase.
        let is_refused = self.refused > 0.0 && self.since_increase >= window;
        let refused =
            Some(self.consumed.last()? + self.refused).filter(|it| is_refused && *it > limit);
        let over =
            range(self.consumed, settings.samples(window)).filter(|(lowest, _)| *lowest > limit);
        let demand =
            over.map(|(_, highest)| highest).into_iter().chain(refused).reduce(f64::max)?;
        let most = if refused.is_some() { 4.0 } else { 2.0 };
        let units = (demand / target).clamp(LEAST_STEP * self.units, most * self.units);
        (self.since_increase >= seconds(policy.scale_out_cooldown))
            .then_some(Step { units, demand })
    }

    fn fewer(&self, policy: Policy, settings: &Scaling) -> Option<Step> {
        let (target, window) = (utilization(policy), settings.scale_in_after);
        let (_, demand) = range(self.consumed, settings.samples(window))?;
        // Before the last change, throttling may have kept the consumption low.
        let rest = window.max(seconds(policy.scale_in_cooldown));
        let has_rested = self.since_increase.min(self.since_decrease) >= rest;
        let is_low = demand < (target - MARGIN).max(target / 2.0) * self.units;
        let units = (HEADROOM * demand / target).max(self.units / 2.0);
        (is_low && has_rested && !policy.disable_scale_in).then_some(Step { units, demand })
    }
}

fn utilization(policy: Policy) -> f64 {
    f64::from(policy.utilization.max(1)) / 10_000.0
}

fn seconds(seconds: u32) -> Duration {
    Duration::from_secs(seconds.into())
}

#[cfg(test)]
pub(super) mod tests {
    use stator_admin::api::Target;

    use super::*;
    use crate::scaling::sample::Sample;
    use crate::scaling::weeks::settings;

    const NOW: u64 = 100 * MINUTE;
    const MINUTE: u64 = 60_000;

    /// A table with so many write units, which may be 10 to 100,000, at 70 %.
    pub(in crate::scaling) fn scaled(write: u64) -> Scaled {
        let policy = Policy {
            utilization: 7_000,
            scale_in_cooldown: 0,
            scale_out_cooldown: 0,
            disable_scale_in: false,
        };
        let target = Target {
            min: 10,
            max: 100_000,
            scale_in_suspended: false,
            scale_out_suspended: false,
            policy: Some(policy),
        };
        Scaled {
            index: None,
            units: Units { read: 5, write },
            read: None,
            write: Some(target),
            last_increase: None,
            last_decrease: None,
            decreases_today: 0,
            may_decrease: true,
        }
    }

    pub(in crate::scaling) fn writes(consumed: f64, refused: f64) -> Sample {
        let key = || units_key("t", None, Access::Write);
        Sample([((Metric::Consumed, key()), consumed), ((Metric::Refused, key()), refused)].into())
    }

    /// The write units that are set, and those that are recommended.
    fn after(scaled: &Scaled, consumed: &[f64], refused: f64) -> (u64, u64) {
        let mut history = History::default();
        consumed.iter().for_each(|it| history.push(writes(*it, refused), &settings()));
        let decision = decide("t", scaled, &history, &settings(), NOW);
        assert_eq!(
            (decision.units.read, decision.reasons.is_empty()),
            (5, decision.units == scaled.units)
        );
        (decision.units.write, decision.recommended.write)
    }

    #[test]
    fn units_rise_after_two_minutes_or_a_refusal_and_fall_after_fifteen() {
        let check = |consumed: &[f64], refused| after(&scaled(100), consumed, refused).0;
        assert_eq!([check(&[], 0.0), check(&[99.0], 0.0), check(&[99.0, 70.0], 0.0)], [100; 3]);
        assert_eq!(
            [check(&[71.0, 71.0], 0.0), check(&[98.0, 80.0], 0.0), check(&[300.0; 2], 0.0)],
            [120, 140, 200]
        );
        assert_eq!(
            [check(&[100.0], 40.0), check(&[100.0], 9_000.0), check(&[10.0], 5.0)],
            [200, 400, 100]
        );
        assert_eq!([check(&[0.0; 14], 0.0), check(&[50.0; 15], 0.0)], [100; 2]);
        assert_eq!([check(&[42.0; 15], 0.0), check(&[0.0; 15], 0.0)], [66, 50]);
    }

    #[test]
    fn by_partial_figures_units_rise_and_do_not_fall() {
        let after = |consumed: f64, complete: usize, partial: usize| {
            let (mut history, sample) = (History::default(), writes(consumed, 0.0));
            (0..partial).for_each(|_| history.push_partial(sample.clone(), &settings()));
            (0..complete).for_each(|_| history.push(sample.clone(), &settings()));
            decide("t", &scaled(100), &history, &settings(), NOW).units.write
        };
        assert_eq!([after(300.0, 0, 2), after(0.0, 0, 15), after(0.0, 13, 2)], [200, 100, 100]);
        assert_eq!(after(0.0, 14, 1), 50);
    }

    #[test]
    fn bounds_hold_without_metrics() {
        assert_eq!(
            [after(&scaled(1), &[], 0.0).0, after(&scaled(200_000), &[], 0.0).0],
            [10, 100_000]
        );
        assert_eq!(
            [after(&scaled(12), &[0.0; 15], 0.0).0, after(&scaled(90_000), &[9e4; 2], 0.0).0],
            [10, 100_000]
        );
    }

    #[test]
    fn what_must_wait_is_not_decided_and_what_is_suspended_is_recommended() {
        let check = |change: fn(&mut Scaled, &mut Target, &mut Policy)| {
            let mut scaled = Scaled { last_increase: Some(NOW - 20 * MINUTE), ..scaled(100) };
            let mut target = scaled.write.unwrap();
            let mut policy = target.policy.unwrap();
            change(&mut scaled, &mut target, &mut policy);
            scaled.write = Some(Target { policy: Some(policy), ..target });
            [after(&scaled, &[0.0; 15], 0.0), after(&scaled, &[100.0], 900.0)]
        };
        assert_eq!(check(|_, _, _| {}), [(50, 50), (400, 400)]);
        assert_eq!(check(|it, _, _| it.may_decrease = false), [(100, 50), (400, 400)]);
        assert_eq!(
            check(|it, _, _| it.last_decrease = Some(NOW - MINUTE)),
            [(100, 100), (400, 400)]
        );
        assert_eq!(
            check(|it, _, _| it.last_increase = Some(NOW - MINUTE)),
            [(100, 100), (100, 100)]
        );
        assert_eq!(check(|_, it, _| it.scale_in_suspended = true), [(100, 50), (400, 400)]);
        assert_eq!(check(|_, it, _| it.scale_out_suspended = true), [(50, 50), (100, 400)]);
        assert_eq!(check(|_, _, it| it.disable_scale_in = true), [(100, 100), (400, 400)]);
        assert_eq!(check(|_, _, it| it.scale_in_cooldown = 1_800), [(100, 100), (400, 400)]);
        assert_eq!(check(|_, _, it| it.scale_out_cooldown = 1_800), [(50, 50), (100, 100)]);
    }
}
