//! Writes what auto-scaling has decided into the status of an object, and reports by its condition whether it holds.

use std::fmt::Debug;

use k8s_openapi::NamespaceResourceScope;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition;
use k8s_openapi::jiff::Timestamp;
use kube::Resource;
use kube::runtime::events::EventType;
use serde::Serialize;
use serde::de::DeserializeOwned;

use super::Scaler;
use super::source::Hold;
use crate::error::Error;
use crate::kinds::{SCALING_ACTIVE, condition};

/// The field manager of all that is written here.
const MANAGER: &str = "stator-auto-scaling";

/// The part of a status that is written here. What it lacks is removed.
#[derive(Serialize)]
struct Status<'a, T> {
    #[serde(flatten)]
    scaled: &'a T,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    conditions: Vec<Condition>,
}

/// Whether an object follows the load.
#[derive(Clone, Copy)]
pub(super) enum Activity<'a> {
    /// It does not ask for that.
    Unwanted,
    Active,
    Held(&'a Hold),
}

impl Scaler {
    /// That of an object that asks to be scaled.
    pub(super) fn activity(&self) -> Activity<'_> {
        self.hold.as_ref().map_or(Activity::Active, Activity::Held)
    }

    /// Writes the status of an object if it differs from what the object has.
    pub(super) async fn report<K, T>(
        &self,
        object: &K,
        (scaled, conditions): (&T, &[Condition]),
        (wanted, activity): (&T, Activity<'_>),
    ) -> Result<(), Error>
    where
        K: Resource<DynamicType = (), Scope = NamespaceResourceScope>
            + Clone
            + Debug
            + DeserializeOwned,
        T: PartialEq + Serialize,
    {
        let source =
            if self.settings.prometheus.url.is_some() { "Prometheus" } else { "the nodes" };
        let said = match activity {
            Activity::Unwanted => None,
            Activity::Active => {
                Some((true, "MetricsAvailable", format!("it follows the metrics of {source}")))
            }
            Activity::Held(hold) => Some((
                false,
                hold.reason(),
                format!(
                    "nothing falls, and it rises only by what the nodes that answer say: {hold}"
                ),
            )),
        };
        let (generation, now) = (object.meta().generation, Timestamp::now());
        let new = said.map(|(is_true, reason, message)| {
            condition((SCALING_ACTIVE, is_true), (reason, &message), conditions, generation, now)
        });
        let old = conditions.iter().find(|it| it.type_ == SCALING_ACTIVE);
        if (scaled, old) == (wanted, new.as_ref()) {
            return Ok(());
        }
        let status = Status { scaled: wanted, conditions: Vec::from_iter(new.clone()) };
        self.context.write_status(object, MANAGER, &status).await?;
        if let (Activity::Held(hold), Some(new)) = (activity, new)
            // The one passes, and the pool reports the other.
            && !matches!(hold, Hold::Collecting | Hold::NoCluster)
            && old.is_none_or(|old| old.reason != new.reason)
        {
            self.context.record_event(object, EventType::Warning, &new.reason, &new.message).await;
        }
        Ok(())
    }
}
