//! Updates of a table that serves: each part says what changes, `None` and `Keep` leave it as it is.
//!
//! Clients ask for a change and get an error if there is nothing to change. Manifests declare how a table is to
//! be, whatever it is now: their parts are `Declared`.

use std::fmt;

use crate::insights::InsightsUpdate;
use crate::{
    Billing, GlobalIndex, OnDemandCaps, PolicyUpdate, SettingsUpdate, StreamView, TableDescription,
    Tags, Warmth,
};

/// An update of a table.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct TableUpdate {
    /// How it is paid for.
    pub billing: Option<BillingUpdate>,
    /// What it is ready for at once: no less than now.
    pub warm: WarmUpdate,
    /// Its global indexes, at most one of which is made or deleted.
    pub indexes: Vec<IndexUpdate>,
    /// Its stream.
    pub stream: Option<StreamUpdate>,
    /// Whether its items expire.
    pub time_to_live: Option<TimeToLiveUpdate>,
    /// Its settings.
    pub settings: SettingsUpdate,
    /// One of its resource policies.
    pub policy: Option<PolicyUpdate>,
    /// Its Contributor Insights.
    pub insights: Option<InsightsUpdate>,
}

impl TableUpdate {
    /// Whether nothing changes.
    pub fn is_empty(&self) -> bool {
        *self == Self::default()
    }

    /// Whether another index has to be filled first.
    pub fn has_to_wait(&self, table: &TableDescription) -> bool {
        let mut filling = table.global_indexes.iter().filter(|index| index.filling.is_some());
        self.indexes.iter().any(|update| match update {
            IndexUpdate::Create(_) => filling.next().is_some(),
            IndexUpdate::Delete { name } => filling.any(|index| index.name != *name),
            IndexUpdate::Bill { .. } => false,
        })
    }
}

/// As logs show it: the new values, with commas between them.
impl fmt::Display for TableUpdate {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let billing = self.billing.map(|update| match update.billing() {
            Billing::PayPerRequest => "on demand".to_owned(),
            Billing::Provisioned { read, write } => {
                format!("{read} units to read, {write} to write")
            }
        });
        let indexes = self.indexes.iter().map(|index| match index {
            IndexUpdate::Create(index) => format!("a new index {}", index.name),
            IndexUpdate::Delete { name } => format!("no index {name}"),
            IndexUpdate::Bill { name, .. } => format!("units of index {name}"),
        });
        let stream = self.stream.map(|update| match update {
            StreamUpdate::Disable | StreamUpdate::Declared(None) => "no stream".to_owned(),
            StreamUpdate::Enable(view) | StreamUpdate::Declared(Some(view)) => {
                format!("a stream of {}", view.name())
            }
        });
        let expiry = self.time_to_live.as_ref().map(|update| match update {
            TimeToLiveUpdate::Disable(_) | TimeToLiveUpdate::Declared(None) => {
                "no item expires".to_owned()
            }
            TimeToLiveUpdate::Enable(attribute) | TimeToLiveUpdate::Declared(Some(attribute)) => {
                format!("items expire by {attribute}")
            }
        });
        let settings = Some(self.settings.to_string()).filter(|text| !text.is_empty());
        let all = billing.into_iter().chain(settings).chain(indexes).chain(stream).chain(expiry);
        let policy = self.policy.as_ref().map(|update| match update.document {
            Some(_) => "another resource policy".to_owned(),
            None => "no resource policy".to_owned(),
        });
        let insights = self.insights.as_ref().map(|_| "other Contributor Insights".to_owned());
        f.write_str(&all.chain(policy).chain(insights).collect::<Vec<_>>().join(", "))
    }
}

/// What becomes of a global index.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum IndexUpdate {
    /// It is made. Its id is the catalog's to give.
    Create(GlobalIndex),
    /// It goes.
    Delete {
        /// Its name.
        name: String,
    },
    /// It is paid for otherwise.
    Bill {
        /// Its name.
        name: String,
        /// Units to read and to write, if they change.
        units: Option<(u64, u64)>,
        /// The most that it may be asked for on demand.
        on_demand: OnDemandUpdate,
        /// What it is to be ready for.
        warm: WarmUpdate,
    },
}

/// How a table is to be paid for from now on.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum BillingUpdate {
    /// This, whatever it is now and however often it changed.
    Declared(Billing),
    /// In this mode, as UpdateTable's BillingMode asks: other units than now if it is PROVISIONED already.
    Mode(Billing),
    /// By these units, as UpdateTable's ProvisionedThroughput alone asks: the table is PROVISIONED, and
    /// by other units.
    Units {
        /// ReadCapacityUnits.
        read: u64,
        /// WriteCapacityUnits.
        write: u64,
    },
}

impl BillingUpdate {
    /// What it comes to where it is not refused.
    pub const fn billing(self) -> Billing {
        match self {
            Self::Declared(billing) | Self::Mode(billing) => billing,
            Self::Units { read, write } => Billing::Provisioned { read, write },
        }
    }
}

/// What becomes of the caps of an on-demand table. They are merged member by member; a table that
/// becomes PROVISIONED loses them.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct OnDemandUpdate {
    /// MaxReadRequestUnits.
    pub read: CapUpdate,
    /// MaxWriteRequestUnits.
    pub write: CapUpdate,
}

impl OnDemandUpdate {
    /// The update after which the caps are these.
    pub fn declared(caps: OnDemandCaps) -> Self {
        let cap = |cap: Option<u64>| cap.map_or(CapUpdate::Remove, CapUpdate::Set);
        Self { read: cap(caps.read), write: cap(caps.write) }
    }

    /// The caps, if they were `before`.
    pub const fn applied_to(self, before: OnDemandCaps) -> OnDemandCaps {
        OnDemandCaps {
            read: self.read.applied_to(before.read),
            write: self.write.applied_to(before.write),
        }
    }
}

impl fmt::Display for OnDemandUpdate {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let shown = |update: CapUpdate| match update {
            CapUpdate::Keep => "as many as before".to_owned(),
            CapUpdate::Remove => "any".to_owned(),
            CapUpdate::Set(units) => units.to_string(),
        };
        write!(f, "at most {} units to read, {} to write", shown(self.read), shown(self.write))
    }
}

/// What becomes of one cap.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum CapUpdate {
    /// Nothing.
    #[default]
    Keep,
    /// It goes, if there is one.
    Remove,
    /// It is this.
    Set(u64),
}

impl CapUpdate {
    /// The cap, if it was `before`.
    pub const fn applied_to(self, before: Option<u64>) -> Option<u64> {
        match self {
            Self::Keep => before,
            Self::Remove => None,
            Self::Set(cap) => Some(cap),
        }
    }
}

/// What a table is to be ready for at once; `None` as it is now.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct WarmUpdate {
    /// ReadUnitsPerSecond.
    pub read: Option<u64>,
    /// WriteUnitsPerSecond.
    pub write: Option<u64>,
}

impl WarmUpdate {
    /// What something is ready for from then on that was ready for `now`.
    ///
    /// # Errors
    /// Whether it is reads that would be fewer: nothing ever is ready for less than it was.
    pub fn applied_to(self, now: Warmth) -> Result<Warmth, bool> {
        let wanted =
            Warmth { read: self.read.unwrap_or(now.read), write: self.write.unwrap_or(now.write) };
        if wanted.max(now) == wanted { Ok(wanted) } else { Err(wanted.read < now.read) }
    }
}

/// What becomes of a table's stream.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum StreamUpdate {
    /// One is enabled that shows this, where there is none.
    Enable(StreamView),
    /// The one that there is is disabled.
    Disable,
    /// There is one that shows this, or none, whatever there is now. One that shows something else is disabled first, and
    /// the caller declares it again.
    Declared(Option<StreamView>),
}

/// Whether items expire from now on.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum TimeToLiveUpdate {
    /// They begin to, as this attribute says.
    Enable(String),
    /// They do not any more, whatever this attribute says, which is the one that said so.
    Disable(String),
    /// They do as this attribute says, or do not, whatever is so now and however long it has been so.
    Declared(Option<String>),
}

/// What becomes of a table's tags.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum TagUpdate {
    /// Nothing.
    #[default]
    Keep,
    /// They are these.
    Declared(Tags),
    /// These come in, and take the place of those that have their keys.
    Add(Tags),
    /// Those with these keys go, as far as they are there.
    Remove(Vec<String>),
}

impl TagUpdate {
    /// The tags, if they were `before`.
    pub fn applied_to(&self, before: &Tags) -> Tags {
        match self {
            Self::Keep => before.clone(),
            Self::Declared(declared) => declared.clone(),
            Self::Add(added) => before.with(added),
            Self::Remove(keys) => before.without(keys),
        }
    }
}
