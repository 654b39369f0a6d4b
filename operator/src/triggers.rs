//! The controller of `Trigger` objects: declares each to the nodes with its Secrets, and reports how it is.
//!
//! The nodes deliver, and go on without the operator. A changed Secret reaches them with the next look.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use futures_util::StreamExt as _;
use k8s_openapi::ByteString;
use k8s_openapi::api::core::v1::Secret;
use k8s_openapi::jiff::Timestamp;
use kube::ResourceExt;
use kube::runtime::Controller;
use kube::runtime::controller::{Action, Config};
use kube::runtime::finalizer::Event;
use kube::runtime::reflector::Store;
use stator_admin::api::trigger::{self, DeclareTrigger, TriggerState};
use stator_admin::api::{Reason as Refusal, SecretKey};
use stator_admin_client::Error as RequestError;
use tokio::sync::watch;

use crate::clusters::Feature;
use crate::context::{MANAGER, Shared, is_paused, requeue};
use crate::databases::{Databases, api, until_served, watched};
use crate::error::Error;
use crate::kinds::{NodePool, Phase, Reason, Trigger, TriggerStatus, Verdict};
use crate::process::until;
use crate::table::failed;
use crate::{objects, obstacles};

/// The object waits until the nodes have deleted the trigger.
const FINALIZER: &str = "stator.dev/trigger";
/// Objects that are reconciled at the same time.
const AT_ONCE: u16 = 8;
/// How often lag and errors are looked at.
const LOOK_EVERY: Duration = Duration::from_secs(15);

/// Reconciles the objects of a namespace, or of all, until the process stops.
pub(crate) async fn run(
    context: &Shared,
    scope: Option<&str>,
    pools: Store<NodePool>,
    stopped: &watch::Receiver<bool>,
) {
    tokio::select! {
        () = until_served::<Trigger>(context, scope, &pools) => {}
        () = until(stopped.clone()) => return,
    }
    let (objects, changed) = watched::<Trigger>(context, scope);
    context.metrics.count(objects.clone(), |it| it.status.as_ref().map(|it| &it.conditions));
    let databases = Databases { context: Arc::clone(context), pools, feature: Feature::TRIGGERS };
    Controller::for_stream(changed, objects)
        .with_config(Config::default().concurrency(AT_ONCE))
        .graceful_shutdown_on(until(stopped.clone()))
        .run(reconcile, |it, error, all| all.context.retry(&*it, error), Arc::new(databases))
        .for_each(async |_| {})
        .await;
}

async fn reconcile(object: Arc<Trigger>, databases: Arc<Databases>) -> Result<Action, Error> {
    let handle = |event| async {
        match event {
            Event::Apply(object) => apply(&object, &databases).await,
            Event::Cleanup(object) => {
                let name = object.name_any();
                databases
                    .let_go(&*object, async |it| it.client.delete_trigger(&name).await)
                    .await?;
                Ok(Action::await_change())
            }
        }
    };
    databases.context.finalized(object, FINALIZER, handle).await
}

async fn apply(object: &Trigger, databases: &Databases) -> Result<Action, Error> {
    if databases.is_early(&object.namespace().unwrap_or_default()) {
        return Ok(requeue(Phase::Reconciling));
    }
    let done = if is_paused(object) {
        Ok(Err(Verdict::paused()))
    } else {
        declare(object, databases).await
    };
    let (verdict, mut status) = match &done {
        Ok(Ok(trigger)) => describe(trigger),
        Ok(Err(verdict)) => (verdict.clone(), TriggerStatus::default()),
        Err(error) => (error.verdict(), TriggerStatus::default()),
    };
    let before = object.status.clone().unwrap_or_default();
    status.observed_generation = object.metadata.generation;
    status.conditions =
        verdict.conditions(&before.conditions, status.observed_generation, Timestamp::now());
    if status != before {
        databases.context.write_status(object, MANAGER, &status).await?;
        databases.context.announce(object, &verdict, &before.conditions).await;
    }
    let is_on_its_way =
        verdict.phase == Phase::Reconciling && verdict.reason != Reason::TriggerFailing;
    done.map(
        |_| if is_on_its_way { requeue(Phase::Reconciling) } else { Action::requeue(LOOK_EVERY) },
    )
}

/// The trigger as the nodes have it then, or what it waits for.
async fn declare(
    object: &Trigger,
    databases: &Databases,
) -> Result<Result<trigger::Trigger, Verdict>, Error> {
    let (name, namespace, context) =
        (object.name_any(), object.namespace().unwrap_or_default(), &databases.context);
    let cluster = match databases.cluster(&namespace).await? {
        Ok(cluster) => cluster,
        Err(verdict) => return Ok(Err(verdict)),
    };
    let (spec, mut secrets) = (object.spec.settings.clone(), BTreeMap::new());
    for secret in spec.secret_names() {
        let Some(found) = api::<Secret>(context, Some(&namespace)).get_opt(secret).await? else {
            return Ok(Err(Verdict::reconciling(
                Reason::WaitingForSecret,
                format!("there is no Secret {secret}: create it"),
            )));
        };
        let text = |(key, value): (String, ByteString)| {
            Some((key, SecretKey(String::from_utf8(value.0).ok()?)))
        };
        secrets
            .insert(secret.to_owned(), found.data.into_iter().flatten().filter_map(text).collect());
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
        Err(error) => return failed(error).map(Err),
    }
    // Only for addresses that the nodes have accepted.
    obstacles::let_out_by(&objects::trigger_egress(object), &namespace, context).await?;
    cluster.client.trigger(&name).await.map(Ok).or_else(|error| failed(error).map(Err))
}

fn describe(trigger: &trigger::Trigger) -> (Verdict, TriggerStatus) {
    let verdict = match trigger.state {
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
    };
    let status = TriggerStatus {
        state: Some(trigger.state),
        lag_seconds: i64::try_from(trigger.lag_millis / 1_000).ok(),
        last_error: trigger.last_error.clone(),
        lost_records: i64::try_from(trigger.lost_records).ok().filter(|it| *it > 0),
        ..TriggerStatus::default()
    };
    (verdict, status)
}
