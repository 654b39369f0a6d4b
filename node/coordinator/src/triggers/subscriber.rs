//! A trigger or a live destination in Kinesis, as its tasks need it.
//!
//! It is a copy, with the secrets of that moment. Whatever holds one ends when [`Subscriber::is_current`] says that the catalog differs.

use std::sync::Arc;

use stator_admin::api::trigger::TriggerSpec;
use stator_model::trigger::{KinesisDestination, Subscription, Trigger};
use stator_model::{DescriptionVersion, StreamView, TableDescription, TableId, Timestamp};
use stator_operation::streams::Event;
use stator_replica::trigger::Change;
use stator_trigger::{Record, Settings};

use super::kinesis;
use crate::Environment;

/// What the catalog has of it.
#[derive(Clone, PartialEq, Eq)]
pub(super) enum Entry {
    Declared(Arc<Trigger>),
    Kinesis(KinesisDestination),
}

impl Entry {
    fn of(table: &TableDescription, since: DescriptionVersion) -> Option<(Self, Subscription)> {
        if let Some(trigger) = table.triggers.declared.iter().find(|it| it.since == since) {
            return Some((Self::Declared(Arc::clone(trigger)), trigger.subscription()));
        }
        let live = |it: &KinesisDestination| {
            Some((Self::Kinesis(it.clone()), it.subscription().filter(|it| it.since == since)?))
        };
        table.triggers.kinesis.iter().find_map(live)
    }
}

/// See the module.
pub(super) struct Subscriber {
    pub(super) name: String,
    pub(super) table: TableId,
    /// The ARN of the table.
    pub(super) source: String,
    pub(super) subscription: Subscription,
    pub(super) entry: Entry,
    pub(super) spec: TriggerSpec,
    pub(super) settings: Settings,
}

impl Subscriber {
    /// The one that began with this version, or why it cannot work on this node; `None` if there is none.
    pub(super) fn of(
        env: &impl Environment,
        table: &TableDescription,
        since: DescriptionVersion,
    ) -> Option<Result<Self, String>> {
        let (entry, subscription) = Entry::of(table, since)?;
        let declared = match &entry {
            Entry::Declared(trigger) => serde_json::from_str(&trigger.spec)
                .map(|spec| (spec, trigger.secrets.0.clone()))
                .map_err(|error| {
                    format!("its settings are of a later version: upgrade this node ({error})")
                }),
            Entry::Kinesis(destination) => kinesis::spec(env, &table.name, &destination.stream),
        };
        Some(declared.and_then(|(spec, secrets)| {
            let settings = Settings::of(&spec, &secrets, &env.service().region)
                .map_err(|it| it.to_string())?;
            let (name, source) = (table.trigger_name(since), env.service().table_arn(&table.name));
            Ok(Self { name, table: table.id, source, subscription, entry, spec, settings })
        }))
    }

    /// The trigger of this name.
    pub(super) fn named(env: &impl Environment, name: &str) -> Option<Result<Self, String>> {
        let (table, since) = env.view(|view| {
            view.catalog.trigger(name).map(|(table, it)| (Arc::clone(table), it.since))
        })?;
        Self::of(env, &table, since)
    }

    /// Whether the catalog still has it so.
    pub(super) fn is_current(&self, env: &impl Environment) -> bool {
        let now =
            env.view(|view| Entry::of(view.catalog.table(&self.table)?, self.subscription.since));
        now.is_some_and(|(entry, _)| entry == self.entry)
    }

    /// The records of those changes that it wants; `None` if this node's catalog does not know their stream yet.
    pub(super) fn records(
        &self,
        env: &impl Environment,
        table: &TableDescription,
        changes: Vec<Change>,
    ) -> Option<Vec<Record>> {
        let (service, mut records, mut stream) = (env.service(), Vec::new(), None);
        for Change { logged, shard } in changes {
            let record = |(view, arn): (StreamView, &str), shard| {
                let Event { id, key, json } =
                    Event::of(&logged, &table.key_schema, (view, arn), &service.region);
                Record { id, at: logged.at, key: key.into(), json: json.into(), shard }
            };
            match (&self.entry, shard) {
                (Entry::Kinesis(destination), _) => {
                    let record = record((StreamView::NewAndOldImages, ""), Timestamp::ZERO);
                    records.push(
                        record.for_kinesis(&table.name, destination.precision.unwrap_or_default()),
                    );
                }
                (Entry::Declared(_), Some(shard)) => {
                    stream.take_if(|(label, _)| *label != shard.stream);
                    let (_, arn) = stream.get_or_insert_with(|| {
                        (shard.stream, service.stream_arn(&table.name, shard.stream))
                    });
                    let Some(known) = table.streams.iter().find(|it| it.enabled == shard.stream)
                    else {
                        // An older one has expired.
                        table.streams.last().filter(|last| last.enabled > shard.stream)?;
                        continue;
                    };
                    records.extend(
                        Some(record((known.view, arn), shard.started))
                            .filter(|it| self.settings.filter.matches(&it.json)),
                    );
                }
                // It was recorded for another reader, while no stream was enabled.
                (Entry::Declared(_), None) => {}
            }
        }
        Some(records)
    }
}
