//! What gets the changes of a table without asking for them: triggers, and destinations in Kinesis.

use std::collections::BTreeMap;
use std::sync::Arc;

use crate::object_store::Hidden;
use crate::{DescriptionVersion, TableDescription, Timestamp, UnixMillis};

/// Triggers of a table, at most.
pub const TRIGGERS: usize = 20;

/// The entries of Secrets, by the name of the Secret and then by their own.
pub type Secrets = BTreeMap<String, BTreeMap<String, String>>;

/// All of one table.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Triggers {
    /// Those that operators have declared.
    pub declared: Vec<Arc<Trigger>>,
    /// Those that clients have enabled. One at most is live.
    pub kinesis: Vec<KinesisDestination>,
}

/// A trigger that an operator has declared.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Trigger {
    /// No other table that clients can name has a trigger of this name.
    pub name: String,
    /// The version of the table's description with which it began, or began its last replay.
    pub since: DescriptionVersion,
    /// Where it began then.
    pub start: Start,
    /// Its settings, in the JSON of the admin API.
    pub spec: String,
    /// What these settings name.
    pub secrets: Hidden<Secrets>,
    /// The object of Kubernetes that owns it, `namespace/name`.
    pub object: Option<String>,
    /// When that object was deleted. The trigger is paused since, and keeps its position for the next object of its name.
    pub released: Option<UnixMillis>,
    /// The version with which it came to the table. A replay keeps it.
    pub origin: DescriptionVersion,
    /// When its last replay was asked for. Older records are marked as replayed.
    pub replayed: Option<UnixMillis>,
    /// How far its initial load is, if it has one.
    pub load: Option<Load>,
    /// Whether a file of `dev --manifests` has declared it.
    pub is_from_manifests: bool,
}

/// The initial load of a trigger: it sends the items that exist before any change.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Load {
    /// It began with this version of the table's description.
    Running(DescriptionVersion),
    /// All partitions had sent their items at this moment.
    Ended(UnixMillis),
}

impl Load {
    /// Whether changes from this moment or before are kept for the trigger. Their age counts from the end of the load.
    pub fn keeps(self, moment: UnixMillis) -> bool {
        match self {
            Self::Running(_) => true,
            Self::Ended(ended) => ended > moment,
        }
    }
}

/// A trigger whose table does not exist. It comes to the next table of this name, and begins with the first record.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct WaitingTrigger {
    /// The name of the table.
    pub table: String,
    /// The trigger. Its versions and its start mean nothing.
    pub trigger: Arc<Trigger>,
}

/// Where a reader begins.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Start {
    /// With the first write that each partition takes after it has learned of the reader.
    Latest,
    /// With the oldest record that is later than this.
    After(Timestamp),
}

/// A stream of Kinesis that gets the changes of a table, or has got them.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct KinesisDestination {
    /// The ARN of the stream.
    pub stream: String,
    /// `None` if the client has named none.
    pub precision: Option<Precision>,
    /// Whether it gets them now.
    pub state: KinesisState,
}

/// `ApproximateCreationDateTimePrecision`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Precision {
    /// `MILLISECOND`.
    #[default]
    Millisecond,
    /// `MICROSECOND`.
    Microsecond,
}

/// See [`KinesisDestination::state`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum KinesisState {
    /// It does, since this version of the table's description.
    Live(DescriptionVersion),
    /// A client has disabled it.
    Disabled,
    /// It could not be enabled, for this reason.
    Failed(String),
}

/// What the partitions of a table know of a trigger or a live destination.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Subscription {
    /// No other of the table has the same, and none ever will. It names the position.
    pub since: DescriptionVersion,
    /// Where it begins.
    pub start: Start,
    /// Whether it gets what streams show. Otherwise it gets all changes, with both images.
    pub follows_streams: bool,
    /// See [`Trigger::origin`]. It names the counts.
    pub origin: DescriptionVersion,
    /// See [`Trigger::load`].
    pub load: Option<Load>,
}

impl Trigger {
    /// One that begins at the latest, and that no table has yet.
    pub fn new(name: String, spec: String) -> Self {
        Self {
            name,
            since: DescriptionVersion::FIRST,
            start: Start::Latest,
            spec,
            secrets: Hidden(Secrets::new()),
            object: None,
            released: None,
            origin: DescriptionVersion::FIRST,
            replayed: None,
            load: None,
            is_from_manifests: false,
        }
    }

    /// What partitions know of it.
    pub const fn subscription(&self) -> Subscription {
        let Self { since, start, origin, load, .. } = *self;
        Subscription { since, start, follows_streams: true, origin, load }
    }
}

impl KinesisDestination {
    /// What partitions know of it, if it is live.
    pub const fn subscription(&self) -> Option<Subscription> {
        let KinesisState::Live(since) = self.state else { return None };
        let start = Start::Latest;
        Some(Subscription { since, start, follows_streams: false, origin: since, load: None })
    }
}

impl Triggers {
    /// The names of the triggers, and the ARNs of the live destinations.
    pub fn subscribers(&self) -> Vec<String> {
        let Self { declared, kinesis } = self;
        let live = kinesis.iter().filter(|it| it.subscription().is_some());
        declared.iter().map(|it| it.name.clone()).chain(live.map(|it| it.stream.clone())).collect()
    }

    /// Whether a destination in Kinesis is live.
    pub fn has_kinesis(&self) -> bool {
        self.kinesis.iter().any(|it| it.subscription().is_some())
    }

    /// The trigger of this name.
    pub fn named(&self, name: &str) -> Option<&Arc<Trigger>> {
        self.declared.iter().find(|it| it.name == name)
    }

    /// The reader that began with this version.
    pub fn subscription(&self, since: DescriptionVersion) -> Option<Subscription> {
        self.subscriptions().find(|it| it.since == since)
    }

    /// All that read the change log.
    pub fn subscriptions(&self) -> impl Iterator<Item = Subscription> + Clone {
        let declared = self.declared.iter().map(|it| it.subscription());
        declared.chain(self.kinesis.iter().filter_map(KinesisDestination::subscription))
    }
}

impl TableDescription {
    /// What people call the reader that began with this version.
    pub fn trigger_name(&self, since: DescriptionVersion) -> String {
        let declared = self.triggers.declared.iter().find(|it| it.since == since);
        declared.map_or_else(|| format!("kinesis:{}", self.name), |it| it.name.clone())
    }
}
