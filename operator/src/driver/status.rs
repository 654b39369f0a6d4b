//! Writes the status of an object if it has changed, and reports a new reason by an Event.

use k8s_openapi::jiff::Timestamp;
use kube::ResourceExt;
use kube::api::{DynamicObject, PostParams};
use kube::runtime::events::EventType;
use serde_json::json;

use super::{Kind, read};
use crate::context::{Context, MANAGER};
use crate::error::Error;
use crate::kinds::{Phase, Reason, Verdict};

/// Reasons that are Warnings although the object is not Stalled.
const LASTING: [Reason; 4] = [
    Reason::NodeCannotRun,
    Reason::RemoteUnreachable,
    Reason::ReplicaUnreachable,
    Reason::TriggerFailing,
];

pub(super) async fn report<K: Kind>(
    object: &K,
    verdict: &Verdict,
    mut status: K::Status,
    context: &Context,
) -> Result<(), Error> {
    let (before, generation) = (object.own_status(), object.meta().generation);
    let mut conditions = verdict.conditions(object.conditions(), generation, Timestamp::now());
    let mut others = K::conditions_of(&status).to_vec();
    others.retain(|other| conditions.iter().all(|it| it.type_ != other.type_));
    others.sort_by(|one, other| one.type_.cmp(&other.type_));
    conditions.extend(others);
    K::set_conditions(&mut status, conditions, generation);
    if status == before {
        return Ok(());
    }
    match K::GUARDS_STATUS {
        true => replace(object, &status, context).await?,
        false => context.write_status(object, MANAGER, &status).await?,
    }
    if verdict.differs_from(object.conditions()) {
        let is_trouble = verdict.phase == Phase::Stalled || LASTING.contains(&verdict.reason);
        let type_ = if is_trouble { EventType::Warning } else { EventType::Normal };
        context.record_event(object, type_, verdict.reason.name(), &verdict.message).await;
    }
    object.announce(&before, &status, context).await;
    Ok(())
}

/// The API server refuses this if the object has another version by now.
async fn replace<K: Kind>(object: &K, status: &K::Status, context: &Context) -> Result<(), Error> {
    let (name, api) = (object.name_any(), read::api::<K>(context, Some(&object.home())));
    let mut new = DynamicObject::new(&name, &read::resource::<K>()).data(json!({"status": status}));
    new.metadata.resource_version = object.resource_version();
    let how = PostParams { field_manager: Some(MANAGER.to_owned()), ..PostParams::default() };
    match api.replace_status(&name, &how, &new).await {
        Err(kube::Error::Api(refusal)) if matches!(refusal.code, 404 | 409) => Err(Error::Stays),
        written => Ok(written.map(|_| context.metrics.wrote(&K::kind(&())))?),
    }
}
