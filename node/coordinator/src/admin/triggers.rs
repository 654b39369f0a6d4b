//! What operators ask for about triggers.

use std::fmt;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use stator_admin::api::trigger::{DeclareTrigger, StartingPosition, TriggerChange, TriggerSpec};
use stator_admin::api::{Failure, Reason};
use stator_catalog::{Catalog, Command, TriggerCommand};
use stator_model::object_store::Hidden;
use stator_model::trigger::{Start, TRIGGERS, Trigger};
use stator_model::{DescriptionVersion, Timestamp};
use stator_trigger::{Settings, parse_time};

use super::{Answer, decide, decided, not_leader};
use crate::Environment;
use crate::base::catalog::leads_catalog;
use crate::triggers::not_found;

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
        TriggerOrder::Delete(name) => Ok(Some(TriggerCommand::Delete(name.clone()))),
    });
    match planned {
        Ok(Some(command)) => decide(here, Command::Trigger(command), |_| false, deadline).await,
        Ok(None) => decided(here),
        Err(failure) => Answer::Refused(failure),
    }
}

/// A released trigger that has the name of a new one on another table, or the last place on its table.
fn in_the_way(catalog: &Catalog, name: &str, spec: &TriggerSpec) -> Option<String> {
    if let Some((table, known)) = catalog.trigger(name) {
        return (known.released.is_some() && table.name != spec.table_name)
            .then(|| name.to_owned());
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
    let (name, object, since) =
        (name.to_owned(), declared.object.clone(), DescriptionVersion::FIRST);
    let trigger = Trigger {
        name,
        since,
        start,
        spec: text(spec),
        secrets: Hidden(secrets),
        object,
        released: None,
    };
    Ok(put(&spec.table_name, trigger, known, replay.is_some()))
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
        TriggerChange::ReplayFrom(time) => {
            trigger.start = start_at(here, time).map_err(|why| bad(format!("{time:?} {why}")))?
        }
    }
    Ok(put(&table.name, trigger, Some(known), matches!(change, TriggerChange::ReplayFrom(_))))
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
            && it.released == trigger.released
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
