//! `Trigger`: declares each to the nodes with its Secrets, and reports how it is.
//!
//! The nodes deliver, and go on without the operator. A changed Secret reaches them with the next look.
//!
//! The trigger of a deleted object is released: it is paused, and keeps its position for as long as the stream keeps its records.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use k8s_openapi::ByteString;
use k8s_openapi::api::core::v1::Secret;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition;
use k8s_openapi::jiff::{SignedDuration, Timestamp};
use kube::ResourceExt;
use stator_admin::api::trigger::{
    self, DeclareTrigger, RELEASED_TRIGGERS_LEVEL, TriggerChange, TriggerState,
};
use stator_admin::api::{Reason as Refusal, SecretKey};
use stator_admin_client::{Client, Error as RequestError};

use crate::annotations::is_deleted_now;
use crate::clusters::{Cluster, Feature};
use crate::driver::sweep::{self, Owned, Sweep};
use crate::driver::{Kind, Object, Outcome, PACE, Scope};
use crate::error::{Error, failed};
use crate::figures::time;
use crate::kinds::{LastFailure, Phase, Reason, Trigger, TriggerStatus, Verdict};
use crate::{objects, obstacles};

/// How often lag and errors are looked at.
const LOOK_EVERY: Duration = Duration::from_secs(15);
/// How long a released trigger stays.
const KEPT: SignedDuration = SignedDuration::from_hours(24);
/// A trigger that fails for so long waits for no restart of its target, but for a user.
const OVERDUE: SignedDuration = SignedDuration::from_mins(5);

impl Kind for Trigger {
    const FINALIZER: Option<&'static str> = Some("stator.dev/trigger");

    async fn advance(&self, scope: &Scope, status: &mut TriggerStatus) -> Result<Outcome, Error> {
        let mut verdict =
            declare(self, scope).await?.map_or_else(|it| it, |it| describe(&it, status));
        if verdict.reason == Reason::TriggerFailing
            && is_overdue(self.conditions(), Timestamp::now())
        {
            verdict.phase = Phase::Stalled;
        }
        let is_on_its_way =
            verdict.phase == Phase::Reconciling && verdict.reason != Reason::TriggerFailing;
        Ok(Outcome::after(verdict, if is_on_its_way { PACE } else { LOOK_EVERY }))
    }

    async fn release(
        &self,
        scope: &Scope,
        _: &mut TriggerStatus,
    ) -> Result<Option<Verdict>, Error> {
        let name = self.name_any();
        let forget = async |it: &Cluster| match is_deleted_now(self) {
            true => it.client.delete_trigger(&name).await,
            false => release(&name, &it.client).await,
        };
        scope.let_go_or_abandon(self, Feature::TRIGGERS, forget).await
    }

    fn last_known(&self) -> TriggerStatus {
        TriggerStatus::default()
    }

    async fn background(scope: &Arc<Scope>) {
        sweep::run::<Self>(scope).await;
    }
}

impl Sweep for Trigger {
    const REASON: &'static str = "TriggerDeleted";
    const FATE: &'static str = "delivers no more";

    async fn owned(cluster: &Cluster, namespace: &str) -> Result<Vec<Owned>, RequestError> {
        let all = cluster.client.triggers().await?.triggers.into_iter();
        // By its name: on disks from another namespace, the object of that name takes it over.
        let owned = |it: trigger::Trigger| Owned {
            object: format!("{namespace}/{}", it.name),
            name: it.name,
        };
        let now = Timestamp::now();
        Ok(all
            .filter(|it| it.object.is_some() || has_expired(it.released, now))
            .map(owned)
            .collect())
    }

    async fn forget(orphan: &Owned, nodes: &Client) -> Result<(), RequestError> {
        match has_expired(nodes.trigger(&orphan.name).await?.released, Timestamp::now()) {
            true => nodes.delete_trigger(&orphan.name).await,
            false => release(&orphan.name, nodes).await,
        }
    }
}

/// Nodes that cannot keep the position delete the trigger.
async fn release(name: &str, nodes: &Client) -> Result<(), RequestError> {
    if nodes.status().await?.feature_level < RELEASED_TRIGGERS_LEVEL {
        return nodes.delete_trigger(name).await;
    }
    match nodes.change_trigger(name, &TriggerChange::Release).await {
        // It was never declared, or its table is deleted.
        Err(RequestError::Refused(it))
            if matches!(it.reason, Refusal::NotFound | Refusal::UnderWay) =>
        {
            nodes.delete_trigger(name).await
        }
        released => released,
    }
}

fn has_expired(released: Option<u64>, now: Timestamp) -> bool {
    released.is_some_and(|at| now.duration_since(time(at).0) >= KEPT)
}

/// Whether an object failed at the last look too, and has not been Ready for long.
fn is_overdue(conditions: &[Condition], now: Timestamp) -> bool {
    let fails = |it: &&Condition| it.type_ == "Ready" && it.reason == Reason::TriggerFailing.name();
    conditions
        .iter()
        .find(fails)
        .is_some_and(|it| now.duration_since(it.last_transition_time.0) >= OVERDUE)
}

/// The trigger as the nodes have it then, or what it waits for.
async fn declare(
    object: &Trigger,
    scope: &Scope,
) -> Result<Result<trigger::Trigger, Verdict>, Error> {
    let (name, namespace, context) = (object.name_any(), object.home(), &scope.context);
    let cluster = match scope.cluster(&namespace, Feature::TRIGGERS).await? {
        Ok(cluster) => cluster,
        Err(verdict) => return Ok(Err(verdict)),
    };
    let (spec, mut secrets) = (object.spec.settings.clone(), BTreeMap::new());
    let mut missing = None;
    for secret in spec.secret_names() {
        let Some(found) = context.api::<Secret>(Some(&namespace)).get_opt(secret).await? else {
            let text = format!("there is no Secret {secret}: create it");
            missing = Some(Verdict::reconciling(Reason::WaitingForSecret, text));
            continue;
        };
        let text = |(key, value): (String, ByteString)| {
            Some((key, SecretKey(String::from_utf8(value.0).ok()?)))
        };
        secrets
            .insert(secret.to_owned(), found.data.into_iter().flatten().filter_map(text).collect());
    }
    // A pause needs no Secret, which may have been deleted because it has leaked.
    if let Some(verdict) = missing.clone().filter(|_| spec.enabled != Some(false)) {
        return Ok(Err(verdict));
    }
    let owner = Some(format!("{namespace}/{name}"));
    let declared = DeclareTrigger { spec, secrets, object: owner, is_from_manifests: false };
    let no_table = || {
        let text = format!("the table {} is not there, or not ACTIVE", declared.spec.table_name);
        Verdict::reconciling(Reason::WaitingForTable, text)
    };
    let declare = cluster.client.declare_trigger(&name, &declared);
    let probe = || async { cluster.client.trigger(&name).await.map(Some) };
    let found = match cluster.keep_declared(object, &declared, declare, probe).await {
        Ok(found) => found.ok_or_else(no_table),
        Err(RequestError::Refused(failure))
            if matches!(failure.reason, Refusal::UnderWay | Refusal::NotFound) =>
        {
            Err(no_table())
        }
        Err(error) => Err(missing.map_or_else(|| failed(error), Ok)?),
    };
    // Only for addresses that the nodes have accepted.
    if found.is_ok() {
        obstacles::let_out_by(&objects::trigger_egress(object), &namespace, context).await?;
    }
    Ok(found)
}

fn describe(trigger: &trigger::Trigger, status: &mut TriggerStatus) -> Verdict {
    status.state = Some(trigger.state);
    status.lag_seconds = i64::try_from(trigger.lag_millis / 1_000).ok();
    status.last_error.clone_from(&trigger.last_error);
    let if_any = |count| i64::try_from(count).ok().filter(|count| *count > 0);
    status.lost_records = if_any(trigger.lost_records);
    status.discarded_records = if_any(trigger.discarded_records);
    status.diverted_records = if_any(trigger.diverted_records);
    status.loaded_items = trigger.load.as_ref().and_then(|load| i64::try_from(load.items).ok());
    status.last_failure = trigger.last_failure.clone().map(|failure| LastFailure {
        time: time(failure.at),
        partition: failure.partition,
        sequence_number: failure.sequence_number,
        message: failure.message,
    });
    let waits = trigger.waiting.as_ref().map(|what| format!("it waits {what}"));
    match trigger.state {
        TriggerState::Enabled => {
            let gets = if trigger.load.is_some() { "the items that exist" } else { "the changes" };
            let works = || format!("its target is reached, and gets {gets}");
            Verdict::ready(Reason::Delivering, waits.unwrap_or_else(works))
        }
        TriggerState::Disabled => {
            Verdict::ready(Reason::TriggerDisabled, "it is paused, and records wait for 24 hours")
        }
        TriggerState::Enabling => match waits {
            Some(waits) => Verdict::reconciling(Reason::WaitingForTable, waits),
            None => {
                Verdict::reconciling(Reason::TriggerEnabling, "not all partitions work for it yet")
            }
        },
        TriggerState::Failing => Verdict::reconciling(
            Reason::TriggerFailing,
            trigger.last_error.clone().unwrap_or_default(),
        ),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(minute: i64) -> Timestamp {
        Timestamp::from_second(60 * minute).unwrap()
    }

    #[test]
    fn a_released_trigger_stays_for_a_day() {
        assert_eq!([1_440, 1_441].map(|now| has_expired(Some(60_000), at(now))), [false, true]);
        assert!(!has_expired(None, at(9_999)));
    }

    #[test]
    fn only_a_failure_that_lasts_needs_a_user() {
        let since = |reason| Verdict::reconciling(reason, "").conditions(&[], None, at(0));
        let failing = since(Reason::TriggerFailing);
        assert_eq!([4, 5].map(|now| is_overdue(&failing, at(now))), [false, true]);
        assert!(!is_overdue(&since(Reason::WaitingForTable), at(60)));
    }
}
