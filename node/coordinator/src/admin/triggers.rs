//! What operators ask for about triggers.

use std::fmt;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use stator_admin::api::trigger::{
    DeclareTrigger, KafkaSpec, StartingPosition, TargetSpec, TriggerChange, TriggerSpec,
};
use stator_admin::api::{Failure, Reason};
use stator_catalog::{Catalog, Command, FeatureLevel, TriggerCommand};
use stator_model::object_store::Hidden;
use stator_model::trigger::{Load, Secrets, Start, TRIGGERS, Trigger};
use stator_model::{DescriptionVersion, Timestamp};
use stator_trigger::{Settings, parse_time};

use super::{Answer, decide, decided, not_leader, refused};
use crate::Environment;
use crate::base::catalog::leads_catalog;
use crate::triggers::{not_found, oldest_waiting};

/// As those of objects in Kubernetes.
const NAME_CHARS: usize = 253;

/// What is to become of the trigger of this name.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum TriggerOrder {
    /// It is to be so.
    Declare(String, Box<DeclareTrigger>),
    /// It is to be paused, resumed, replayed or released.
    Change(String, TriggerChange),
    /// It is to drop all records that wait, and go on with the next write.
    SkipAll(String),
    /// It is to be gone.
    Delete(String),
}

/// Without its target, whose URL may be a secret.
impl fmt::Display for TriggerOrder {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Declare(name, it) => {
                write!(f, "trigger {name:?} is to follow the table {:?}", it.spec.table_name)
            }
            Self::Change(name, change) => write!(f, "trigger {name:?}: {change:?}"),
            Self::SkipAll(name) => write!(f, "trigger {name:?} is to skip all that waits"),
            Self::Delete(name) => write!(f, "trigger {name:?} is to be deleted"),
        }
    }
}

/// Carries an order out, if the catalog is led here. Nothing is decided if the trigger is so already.
pub(super) async fn carry_out(
    here: &impl Environment,
    order: &TriggerOrder,
    deadline: Duration,
) -> Answer {
    if !leads_catalog(here, deadline).await {
        return not_leader(here, None);
    }
    if let TriggerOrder::Declare(name, declared) = order
        && let Some(old) = here.view(|view| in_the_way(&view.catalog, name, &declared.spec))
    {
        let delete = Command::Trigger(TriggerCommand::Delete(old));
        // If that has failed, the declaration is refused for it.
        decide(here, delete, |_| false, deadline).await;
    }
    let planned = here.view(|view| match order {
        TriggerOrder::Declare(name, declared) => declare(here, &view.catalog, name, declared),
        TriggerOrder::Change(name, asked) => change(here, &view.catalog, name, asked),
        TriggerOrder::SkipAll(name) => skip_all(&view.catalog, name),
        TriggerOrder::Delete(name) => Ok(Some(TriggerCommand::Delete(name.clone()))),
    });
    let command = match planned {
        Ok(Some(command)) => command,
        Ok(None) => return decided(here),
        Err(failure) => return Answer::Refused(failure),
    };
    match check_skips_nothing(here, order, &command).await {
        Ok(()) => decide(here, Command::Trigger(command), |_| false, deadline).await,
        Err(failure) => Answer::Refused(failure),
    }
}

/// Refuses a replay from a time before which records wait, unless the order consents.
async fn check_skips_nothing(
    here: &impl Environment,
    order: &TriggerOrder,
    command: &TriggerCommand,
) -> Result<(), Failure> {
    let TriggerCommand::Put { trigger, from: Some(_), replays: true, .. } = command else {
        return Ok(());
    };
    let consent = match order {
        TriggerOrder::Declare(_, it) if it.spec.replay_skips_waiting != Some(true) => {
            "set replaySkipsWaiting: true"
        }
        TriggerOrder::Change(_, TriggerChange::ReplayFrom(_)) => "add --skip-waiting",
        TriggerOrder::Declare(..)
        | TriggerOrder::Change(..)
        | TriggerOrder::SkipAll(_)
        | TriggerOrder::Delete(_) => return Ok(()),
    };
    match (oldest_waiting(here, &trigger.name).await?, trigger.start) {
        (Some(oldest), Start::After(start)) if oldest <= start => {
            let since = oldest.millis();
            let advice = format!("replay from that time, or {consent} to drop them");
            let why = format!("the replay would skip records that wait since {since}: {advice}");
            Err(Failure::new(Reason::Conflict, why))
        }
        (_, _) => Ok(()),
    }
}

/// A released trigger that has the name of a new one on another table, or the last place on its table.
fn in_the_way(catalog: &Catalog, name: &str, spec: &TriggerSpec) -> Option<String> {
    if let Some((table, known)) = catalog.trigger(name) {
        return (known.released.is_some() && table != spec.table_name).then(|| name.to_owned());
    }
    let table =
        catalog.tables_with_triggers().find(|it| it.is_named() && it.name == spec.table_name);
    let all = table.map(|it| &it.triggers.declared).filter(|all| all.len() >= TRIGGERS)?;
    let oldest = all.iter().filter(|it| it.released.is_some()).min_by_key(|it| it.released);
    oldest.map(|it| it.name.clone())
}

fn bad(message: impl ToString) -> Failure {
    Failure::new(Reason::BadRequest, message.to_string())
}

fn declare(
    here: &impl Environment,
    catalog: &Catalog,
    name: &str,
    declared: &DeclareTrigger,
) -> Result<Option<TriggerCommand>, Failure> {
    let is_plain = |it: u8| it.is_ascii_lowercase() || it.is_ascii_digit() || b".-".contains(&it);
    if !name.starts_with(char::is_alphanumeric)
        || name.len() > NAME_CHARS
        || !name.bytes().all(is_plain)
    {
        return Err(bad(format!(
            "the name of a trigger has 1 to {NAME_CHARS} of a-z, 0-9, '.' and '-'"
        )));
    }
    let (spec, known) = (&declared.spec, catalog.trigger(name).map(|(_, it)| &**it));
    let mut secrets = stator_trigger::secrets_of(declared);
    // An object pauses its trigger even if a Secret is gone. It cannot resume it without.
    if let Some(known) = known.filter(|_| declared.object.is_some() && spec.enabled == Some(false))
    {
        for (secret, entries) in &known.secrets.0 {
            if spec.secret_names().any(|it| it == secret) {
                secrets.entry(secret.clone()).or_insert_with(|| entries.clone());
            }
        }
    }
    Settings::of(spec, &secrets, &here.service().region).map_err(bad)?;
    let level = catalog.check_level(is_of_level_15(spec, &secrets), FeatureLevel::LASTING_TRIGGERS);
    level.map_err(|refusal| refused(&refusal))?;
    known.filter(|_| declared.object.is_none()).map(check_not_owned).transpose()?;
    let replayed = known.map(spec_of).transpose()?.and_then(|it| it.replay_from);
    let replay = spec.replay_from.as_deref().filter(|time| Some(*time) != replayed.as_deref());
    let start = match (replay, spec.starting_position) {
        (Some(time), _) => {
            start_at(here, time).map_err(|why| bad(format!("spec.replayFrom: {why}")))?
        }
        (None, StartingPosition::Latest) => Start::Latest,
        (None, StartingPosition::TrimHorizon) => Start::After(Timestamp::ZERO),
    };
    let trigger = Trigger {
        start,
        secrets: Hidden(secrets),
        object: declared.object.clone(),
        replayed: known.and(replay).map(|_| here.wall()),
        load: spec.initial_load.filter(|it| *it).map(|_| Load::Running(DescriptionVersion::FIRST)),
        is_from_manifests: declared.is_from_manifests
            && catalog.has_level(FeatureLevel::LASTING_TRIGGERS),
        ..Trigger::new(name.to_owned(), text(spec))
    };
    Ok(put(&spec.table_name, trigger, known, replay.is_some()))
}

/// Whether a node of feature level 14 could not read the spec, or would not work by it.
fn is_of_level_15(spec: &TriggerSpec, secrets: &Secrets) -> bool {
    let is_new = |target: &TargetSpec| {
        let has_certificate = |name| secrets.get(name).is_some_and(|it| it.contains_key("tls.crt"));
        let is_new_kafka = |kafka: &KafkaSpec| {
            kafka.compression.is_some()
                || kafka.tombstones.is_some()
                || kafka.sasl.is_none() && target.secret_name.as_ref().is_some_and(has_certificate)
        };
        target.kafka.as_ref().map_or_else(
            || target.http.is_none() && target.lambda.is_none() && target.kinesis.is_none(),
            is_new_kafka,
        )
    };
    spec.initial_load.is_some()
        || spec.batch_bytes.is_some()
        || spec.replay_skips_waiting.is_some()
        || spec.targets().any(is_new)
}

fn skip_all(catalog: &Catalog, name: &str) -> Result<Option<TriggerCommand>, Failure> {
    let (table, known) = catalog.trigger(name).ok_or_else(|| not_found(name))?;
    let trigger = Trigger { start: Start::Latest, replayed: None, ..Trigger::clone(known) };
    Ok(put(table, trigger, Some(known), true))
}

fn change(
    here: &impl Environment,
    catalog: &Catalog,
    name: &str,
    change: &TriggerChange,
) -> Result<Option<TriggerCommand>, Failure> {
    let (table, known) = catalog.trigger(name).ok_or_else(|| not_found(name))?;
    let mut trigger = Trigger::clone(known);
    match change {
        TriggerChange::Enabled(is_enabled) => {
            check_not_owned(known)?;
            trigger.released = None;
            trigger.spec =
                text(&TriggerSpec { enabled: (!is_enabled).then_some(false), ..spec_of(known)? });
        }
        TriggerChange::Release => {
            trigger.spec = text(&TriggerSpec { enabled: Some(false), ..spec_of(known)? });
            trigger.released = known.released.or_else(|| Some(here.wall()));
            trigger.object = None;
        }
        TriggerChange::ReplayFrom(time) | TriggerChange::SkipTo(time) => {
            trigger.start = start_at(here, time).map_err(|why| bad(format!("{time:?} {why}")))?;
            trigger.replayed = Some(here.wall());
            return Ok(put(table, trigger, Some(known), true));
        }
    }
    Ok(put(table, trigger, Some(known), false))
}

/// `None` if nothing would change.
fn put(
    table: &str,
    trigger: Trigger,
    known: Option<&Trigger>,
    replays: bool,
) -> Option<TriggerCommand> {
    let is_same = known.is_some_and(|it| {
        (&it.spec, &it.secrets, &it.object) == (&trigger.spec, &trigger.secrets, &trigger.object)
            && (it.released, it.is_from_manifests) == (trigger.released, trigger.is_from_manifests)
    });
    let from = known.map(|it| (it.since, it.spec.clone()));
    (replays || !is_same).then(|| TriggerCommand::Put {
        table: table.to_owned(),
        trigger: Box::new(trigger),
        from,
        replays,
    })
}

fn start_at(here: &impl Environment, time: &str) -> Result<Start, &'static str> {
    let time = Some(parse_time(time)?)
        .filter(|it| *it <= here.wall())
        .ok_or("is in the future: changes until then would be skipped")?;
    Ok(Start::After(Timestamp::before(time)))
}

fn check_not_owned(trigger: &Trigger) -> Result<(), Failure> {
    let refusal = |object| {
        Failure::new(Reason::Conflict, format!("the Trigger object {object} owns it: change that"))
    };
    trigger.object.as_ref().map(refusal).map_or(Ok(()), Err)
}

fn spec_of(trigger: &Trigger) -> Result<TriggerSpec, Failure> {
    let later = |_| {
        Failure::new(
            Reason::Conflict,
            "a later version has declared the trigger: upgrade all nodes",
        )
    };
    serde_json::from_str(&trigger.spec).map_err(later)
}

fn text(spec: &TriggerSpec) -> String {
    serde_json::json!(spec).to_string()
}
