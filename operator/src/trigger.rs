//! `Trigger`: declares each to the nodes with its Secrets, and reports how it is.
//!
//! The nodes deliver, and go on without the operator. A changed Secret reaches them with the next look.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use k8s_openapi::ByteString;
use k8s_openapi::api::core::v1::Secret;
use kube::ResourceExt;
use stator_admin::api::trigger::{self, DeclareTrigger, TriggerState};
use stator_admin::api::{Reason as Refusal, SecretKey};
use stator_admin_client::{Client, Error as RequestError};

use crate::clusters::{Cluster, Feature};
use crate::driver::sweep::{self, Owned, Sweep};
use crate::driver::{Kind, Object, Outcome, PACE, Scope};
use crate::error::{Error, failed};
use crate::kinds::{Phase, Reason, Trigger, TriggerStatus, Verdict};
use crate::{objects, obstacles};

/// How often lag and errors are looked at.
const LOOK_EVERY: Duration = Duration::from_secs(15);

impl Kind for Trigger {
    const FINALIZER: Option<&'static str> = Some("stator.dev/trigger");

    async fn advance(&self, scope: &Scope, status: &mut TriggerStatus) -> Result<Outcome, Error> {
        let verdict = declare(self, scope).await?.map_or_else(|it| it, |it| describe(&it, status));
        let is_on_its_way =
            verdict.phase == Phase::Reconciling && verdict.reason != Reason::TriggerFailing;
        Ok(Outcome::after(verdict, if is_on_its_way { PACE } else { LOOK_EVERY }))
    }

    async fn release(
        &self,
        scope: &Scope,
        _: &mut TriggerStatus,
    ) -> Result<Option<Verdict>, Error> {
        let delete = async |it: &Cluster| it.client.delete_trigger(&self.name_any()).await;
        scope.let_go(self, Feature::TRIGGERS, delete).await.map(|_| None)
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
    const FATE: &'static str = "is deleted";

    async fn owned(cluster: &Cluster, namespace: &str) -> Result<Vec<Owned>, RequestError> {
        let all = cluster.client.triggers().await?.triggers.into_iter();
        // By its name: on disks from another namespace, the object of that name takes it over.
        let owned = |it: trigger::Trigger| Owned {
            object: format!("{namespace}/{}", it.name),
            name: it.name,
        };
        Ok(all.filter(|it| it.object.is_some()).map(owned).collect())
    }

    async fn forget(orphan: &Owned, nodes: &Client) -> Result<(), RequestError> {
        nodes.delete_trigger(&orphan.name).await
    }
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
    let declared = DeclareTrigger { spec, secrets, object: Some(format!("{namespace}/{name}")) };
    match cluster.client.declare_trigger(&name, &declared).await {
        Ok(()) => {}
        Err(RequestError::Refused(failure))
            if matches!(failure.reason, Refusal::UnderWay | Refusal::NotFound) =>
        {
            let text =
                format!("the table {} is not there, or not ACTIVE", declared.spec.table_name);
            return Ok(Err(Verdict::reconciling(Reason::WaitingForTable, text)));
        }
        Err(error) => return missing.map_or_else(|| failed(error), Ok).map(Err),
    }
    // Only for addresses that the nodes have accepted.
    obstacles::let_out_by(&objects::trigger_egress(object), &namespace, context).await?;
    cluster.client.trigger(&name).await.map(Ok).or_else(|error| failed(error).map(Err))
}

fn describe(trigger: &trigger::Trigger, status: &mut TriggerStatus) -> Verdict {
    status.state = Some(trigger.state);
    status.lag_seconds = i64::try_from(trigger.lag_millis / 1_000).ok();
    status.last_error.clone_from(&trigger.last_error);
    status.lost_records = i64::try_from(trigger.lost_records).ok().filter(|it| *it > 0);
    match trigger.state {
        TriggerState::Enabled => {
            Verdict::ready(Reason::Delivering, "its target is reached, and gets the changes")
        }
        TriggerState::Disabled => {
            Verdict::ready(Reason::TriggerDisabled, "it is paused, and records wait for 24 hours")
        }
        TriggerState::Enabling => {
            Verdict::reconciling(Reason::TriggerEnabling, "not all partitions work for it yet")
        }
        TriggerState::Failing => Verdict::reconciling(
            Reason::TriggerFailing,
            trigger.last_error.clone().unwrap_or_default(),
        ),
    }
}
