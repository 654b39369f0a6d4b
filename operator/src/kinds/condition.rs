//! How an object is, as [kstatus] defines it: conditions `Ready`, `Reconciling` and `Stalled`.
//!
//! [kstatus]: https://github.com/kubernetes-sigs/cli-utils/tree/master/pkg/kstatus

use k8s_openapi::apimachinery::pkg::apis::meta::v1::{Condition, Time};
use k8s_openapi::jiff::Timestamp;

use super::Reason;

/// How an object is, and why.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Verdict {
    /// How far it is.
    pub phase: Phase,
    /// Why, for programs.
    pub reason: Reason,
    /// Why, for people, and what to do if there is something to do.
    pub message: String,
}

/// How far an object is on the way to what its `spec` says.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Phase {
    /// Everything is as the `spec` says.
    Ready,
    /// The operator works on it, or waits for something that needs no user.
    Reconciling,
    /// A user has to act first.
    Stalled,
}

impl Verdict {
    /// Everything is as the `spec` says.
    pub fn ready(reason: Reason, message: impl Into<String>) -> Self {
        Self { phase: Phase::Ready, reason, message: message.into() }
    }

    /// The operator works on it.
    pub fn reconciling(reason: Reason, message: impl Into<String>) -> Self {
        Self { phase: Phase::Reconciling, reason, message: message.into() }
    }

    /// A user has to act first.
    pub fn stalled(reason: Reason, message: impl Into<String>) -> Self {
        Self { phase: Phase::Stalled, reason, message: message.into() }
    }

    /// The operator does nothing, because a user paused the object.
    pub fn paused() -> Self {
        Self::stalled(Reason::Paused, "paused: remove the annotation stator.dev/paused to go on")
    }

    /// The conditions for an object of this generation, which had `before`.
    pub fn conditions(
        &self,
        before: &[Condition],
        generation: Option<i64>,
        now: Timestamp,
    ) -> Vec<Condition> {
        let all = [
            ("Ready", Phase::Ready),
            ("Reconciling", Phase::Reconciling),
            ("Stalled", Phase::Stalled),
        ];
        let why = (self.reason.name(), &*self.message);
        all.map(|(kind, phase)| {
            condition((kind, self.phase == phase), why, before, generation, now)
        })
        .into()
    }

    /// Whether these conditions have another reason.
    pub fn differs_from(&self, before: &[Condition]) -> bool {
        let is_same = |it: &Condition| it.type_ == "Ready" && it.reason == self.reason.name();
        !before.iter().any(is_same)
    }
}

/// One condition of an object of this generation, which had `before`.
pub fn condition(
    (kind, is_true): (&str, bool),
    (reason, message): (&str, &str),
    before: &[Condition],
    generation: Option<i64>,
    now: Timestamp,
) -> Condition {
    let status = if is_true { "True" } else { "False" };
    let same = before.iter().find(|it| it.type_ == kind && it.status == status);
    Condition {
        type_: kind.to_owned(),
        status: status.to_owned(),
        reason: reason.to_owned(),
        message: message.to_owned(),
        observed_generation: generation,
        last_transition_time: same.map_or_else(|| Time(now), |it| it.last_transition_time.clone()),
    }
}

/// Whether these conditions say that an object is Ready.
pub fn is_ready(conditions: &[Condition]) -> bool {
    conditions.iter().any(|it| it.type_ == "Ready" && it.status == "True")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(second: i64) -> Timestamp {
        Timestamp::from_second(second).expect("in range")
    }

    #[test]
    fn exactly_one_condition_is_true() {
        for phase in [Phase::Ready, Phase::Reconciling, Phase::Stalled] {
            let verdict = Verdict { phase, reason: Reason::NodesReady, message: String::new() };
            let conditions = verdict.conditions(&[], Some(3), at(1));
            let is_true = |it: &&Condition| it.status == "True";
            assert_eq!(conditions.iter().filter(is_true).count(), 1, "{phase:?}");
            assert!(conditions.iter().all(|it| it.observed_generation == Some(3)));
        }
    }

    #[test]
    fn the_time_of_a_transition_stays_until_the_next() {
        let starting = Verdict::reconciling(Reason::NodesStarting, "1 of 3");
        let first = starting.conditions(&[], Some(1), at(1));
        let second = Verdict::reconciling(Reason::NodesStarting, "2 of 3");
        assert!(!second.differs_from(&first));
        let second = second.conditions(&first, Some(1), at(2));
        assert!(second.iter().all(|it| it.last_transition_time.0 == at(1)));
        let ready = Verdict::ready(Reason::NodesReady, "");
        assert!(ready.differs_from(&second));
        let times: Vec<_> = ready.conditions(&second, Some(1), at(3)).into_iter().collect();
        let changed: Vec<bool> =
            times.iter().map(|it| it.last_transition_time.0 == at(3)).collect();
        assert_eq!(changed, [true, true, false]);
    }
}
