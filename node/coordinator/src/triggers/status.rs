//! How triggers are, as the leaders of their partitions report it.

use std::sync::Arc;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use stator_admin::api::trigger::{Trigger, TriggerSpec, TriggerState, Triggers};
use stator_admin::api::{Failure, Reason};
use stator_catalog::{Catalog, NodeState};
use stator_model::trigger::Subscription;
use stator_model::{DEFAULT_STORE, TableDescription};
use stator_replica::trigger;
use stator_trigger::{Call, OnFailure, Target};

use super::UNREADABLE;
use super::question::{self, Question};
use super::subscriber::{Entry, Subscriber};
use crate::base::catalog::catch_up;
use crate::base::status::{Running, Status};
use crate::{Environment, Task, replica, within};

/// How long a look waits for the leader of the catalog.
const CATCH_UP_TIME: Duration = Duration::from_secs(2);
/// How long a target may take to answer a probe.
const PROBE_TIME: Duration = Duration::from_secs(6);

/// A trigger in one partition.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct Part {
    partition: u64,
    since: u64,
    lag_millis: u64,
    lost: u64,
    error: Option<String>,
}

/// Those whose tasks run here, and whose partitions know them.
pub(super) fn parts(env: &impl Environment) -> Vec<Part> {
    let running = env.shared().state::<Running>().lock().clone();
    let part = |(task, status): (Task, Status)| {
        let Task::Trigger(partition, since) = task else { return None };
        let table = env
            .view(|view| view.catalog.table(&view.catalog.partition(partition)?.table).cloned())?;
        let subscription = table.triggers.subscriptions().find(|it| it.since == since)?;
        let progress = trigger::progress(env.engine(), &*replica(env, partition)?, subscription);
        Some(Part {
            partition: partition.get(),
            since: since.get(),
            lag_millis: status.behind_since.map_or(0, |it| env.wall().0.saturating_sub(it.0)),
            lost: env.readable(partition, UNREADABLE, progress)??.lost,
            error: status.failures.last,
        })
    };
    running.into_iter().filter_map(part).collect()
}

/// All triggers. Those of deleted tables, which deliver their last changes, are not among them.
pub async fn all(env: &impl Environment) -> Triggers {
    catch_up(env, env.now() + CATCH_UP_TIME).await;
    let catalog = env.view(|view| Arc::clone(&view.catalog));
    let tables: Vec<_> = catalog.tables_with_triggers().filter(|it| it.is_named()).collect();
    let nodes = catalog.nodes().filter(|it| it.state != NodeState::Lost && !tables.is_empty());
    let answers =
        env.all(nodes.map(|node| question::ask(env, node.id, &Question::Status)).collect()).await;
    let mut parts = Vec::new();
    for answer in answers {
        if let Some(question::Answer::Status(more)) = answer {
            parts.extend(more);
        }
    }
    parts.sort_by_key(|it| (it.partition, it.since));
    let mut triggers = Vec::new();
    for table in tables {
        triggers.extend(
            table
                .triggers
                .subscriptions()
                .filter_map(|it| describe(env, (&catalog, table), it, &parts)),
        );
    }
    triggers.sort_by(|one, other| one.name.cmp(&other.name));
    Triggers { triggers }
}

fn describe(
    env: &impl Environment,
    (catalog, table): (&Catalog, &TableDescription),
    Subscription { since, follows_streams, .. }: Subscription,
    parts: &[Part],
) -> Option<Trigger> {
    let partitions = catalog.partitions_of(table.id);
    let find = |partition: u64| {
        parts.get(
            parts
                .binary_search_by_key(&(partition, since.get()), |it| (it.partition, it.since))
                .ok()?,
        )
    };
    let parts: Vec<&Part> = partitions.iter().filter_map(|it| find(it.id.get())).collect();
    let (spec, object, problem) = match Subscriber::of(env, table, since)? {
        Ok(subscriber) => {
            let object =
                if let Entry::Declared(it) = &subscriber.entry { it.object.clone() } else { None };
            let problem = missing(env, catalog, &subscriber);
            (subscriber.spec, object, problem)
        }
        Err(why) => (
            TriggerSpec { table_name: table.name.clone(), ..TriggerSpec::default() },
            None,
            Some(why),
        ),
    };
    let no_stream = (follows_streams && table.stream().is_none())
        .then(|| "the table has no stream: changes are not recorded".to_owned());
    let last_error = problem.or(no_stream).or_else(|| parts.iter().find_map(|it| it.error.clone()));
    let state = match () {
        () if spec.enabled == Some(false) => TriggerState::Disabled,
        () if last_error.is_some() => TriggerState::Failing,
        () if parts.len() < partitions.len() => TriggerState::Enabling,
        () => TriggerState::Enabled,
    };
    let (lag_millis, lost_records) = (
        parts.iter().map(|it| it.lag_millis).max().unwrap_or(0),
        parts.iter().map(|it| it.lost).sum(),
    );
    Some(Trigger {
        name: table.trigger_name(since),
        spec,
        object,
        released: table
            .triggers
            .declared
            .iter()
            .find(|it| it.since == since)
            .and_then(|it| Some(it.released?.0)),
        state,
        lag_millis,
        last_error,
        lost_records,
    })
}

/// The object store for failures, if there is none of that name.
fn missing(env: &impl Environment, catalog: &Catalog, subscriber: &Subscriber) -> Option<String> {
    let Some(OnFailure::Store(name)) = &subscriber.settings.on_failure else { return None };
    let is_there =
        catalog.object_store(name).is_some() || name == DEFAULT_STORE && env.own_store().is_some();
    (!is_there).then(|| format!("the destination for failures: there is no object store {name:?}"))
}

/// One trigger. Unless it is paused or fails anyway, its targets are probed, so that a wrong address shows before the first change.
///
/// # Errors
/// If there is none of this name.
pub async fn probed(env: &impl Environment, name: &str) -> Result<Trigger, Failure> {
    let found = all(env).await.triggers.into_iter().find(|it| it.name == name);
    let mut trigger = found.ok_or_else(|| not_found(name))?;
    let works = matches!(trigger.state, TriggerState::Enabled | TriggerState::Enabling);
    if let Some(Ok(Subscriber { settings, .. })) = Subscriber::named(env, name).filter(|_| works) {
        let second = if let Some(OnFailure::Target(target)) = &settings.on_failure {
            Some(target)
        } else {
            None
        };
        let problem = async |target| {
            probe(env, target).await.map(|why| format!("{}: {why}", target.address()))
        };
        let problems =
            env.all([&settings.target].into_iter().chain(second).map(problem).collect()).await;
        if let Some(why) = problems.into_iter().flatten().next() {
            (trigger.state, trigger.last_error) = (TriggerState::Failing, Some(why));
        }
    }
    Ok(trigger)
}

/// Why a target cannot be used, if it cannot.
pub(super) async fn probe(env: &impl Environment, target: &Arc<Target>) -> Option<String> {
    match within(env, PROBE_TIME, env.call(target, &Call::Probe)).await {
        Some(answer) => answer.problem().map(str::to_owned),
        None => Some(format!("it has not answered within {} s", PROBE_TIME.as_secs())),
    }
}

/// The refusal for a name that no trigger has.
pub fn not_found(name: &str) -> Failure {
    Failure::new(
        Reason::NotFound,
        format!("there is no trigger {name:?}: `stator-node admin trigger list` shows them"),
    )
}
