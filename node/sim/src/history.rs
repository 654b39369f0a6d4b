//! What clients asked, and the answers, in the order in which it happened.
//!
//! Items are registers, one for each key of each life of a table; a table's name is an object too.
//! The edge says which life of a table a request was about: that is not a client's knowledge, and it
//! makes every check stricter.

use std::collections::{BTreeMap, BTreeSet};

use stator_model::{TableId, TableStatus};

use crate::content::{KeyNumber, WriteNumber};
use crate::item::{Condition, Content, Shown, WriteKind};
use crate::linear::{Call, Moment};
use crate::lists::Lists;

/// A register: one key in one life of a table.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Register {
    /// The life of the table.
    pub table: TableId,
    /// The key.
    pub key: KeyNumber,
}

/// A write of a register.
#[derive(Clone, Debug)]
pub struct Write {
    /// Its number.
    pub number: WriteNumber,
    /// What it does.
    pub kind: WriteKind,
    /// On what it depends.
    pub condition: Option<Condition>,
    /// What the client knows of it.
    pub outcome: Outcome,
}

/// What a client knows of its request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Outcome {
    /// Done, and this was shown.
    Done(Shown),
    /// The condition did not hold; with the item, if that was asked for.
    Refused(Option<Option<Content>>),
    /// Not done, for certain.
    NotDone,
    /// Not known: the node died, or said so.
    Unknown,
}

/// A read of a register.
#[derive(Clone, Debug)]
pub struct Get {
    /// Whether it was strongly consistent.
    pub consistent: bool,
    /// What was there.
    pub found: Option<Content>,
}

/// All that happened to one register.
#[derive(Clone, Debug, Default)]
pub struct RegisterHistory {
    /// Writes.
    pub writes: Vec<Call<Write>>,
    /// Reads that were answered.
    pub gets: Vec<Call<Get>>,
}

/// What UpdateTable changes, one at a time, and others like it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Setting {
    /// `DeletionProtectionEnabled`.
    Protected(bool),
    /// `PROVISIONED` with so many units, to read and to write; `PAY_PER_REQUEST` if there are none.
    Units(u64),
    /// `StreamSpecification`, of new and old images.
    Stream(bool),
    /// `GlobalSecondaryIndexUpdates`: another index is made, or deleted.
    Indexed(bool),
    /// UpdateTimeToLive: items expire from then on.
    Expiring,
}

/// How a table is set.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub struct Settings {
    /// Whether it is protected against deletion.
    pub protected: bool,
    /// Its units; 0 on demand.
    pub units: u64,
    /// Whether it has a stream.
    pub stream: bool,
}

impl Settings {
    /// With this changed.
    #[must_use]
    pub const fn with(self, setting: Setting) -> Self {
        match setting {
            Setting::Protected(protected) => Self { protected, ..self },
            Setting::Units(units) => Self { units, ..self },
            Setting::Stream(stream) => Self { stream, ..self },
            // DescribeTable does not show it.
            Setting::Expiring | Setting::Indexed(_) => self,
        }
    }
}

/// What DescribeTable shows of a table.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Sight {
    /// Its life.
    pub id: TableId,
    /// Where it is in that.
    pub status: TableStatus,
    /// How it is set.
    pub settings: Settings,
}

/// When moments were: those with which a later millisecond began.
#[derive(Clone, Debug, Default)]
pub struct Times(Vec<(Moment, u64)>);

impl Times {
    /// It is so many milliseconds after the beginning at this moment.
    pub fn note(&mut self, moment: Moment, time: u64) {
        if self.0.last().is_none_or(|(_, last)| *last < time) {
            self.0.push((moment, time));
        }
    }

    /// Milliseconds from one moment to a later one.
    pub fn between(&self, one: Moment, other: Moment) -> u64 {
        let time = |moment| {
            let last = self.0.partition_point(|(at, _)| *at <= moment).checked_sub(1);
            last.and_then(|at| self.0.get(at)).map_or(0, |(_, time)| *time)
        };
        time(other).saturating_sub(time(one))
    }

    /// A moment that was so many milliseconds before this one, or a little more.
    pub fn before(&self, moment: Moment, millis: u64) -> Moment {
        let last = |count: usize| count.checked_sub(1).and_then(|at| self.0.get(at)).copied();
        let (_, time) = last(self.0.partition_point(|(at, _)| *at <= moment)).unwrap_or_default();
        let then = last(self.0.partition_point(|(_, then)| then + millis <= time));
        then.unwrap_or_default().0
    }
}

/// What was asked of a table's name, and the answer.
#[derive(Clone, Debug)]
pub enum NameOperation {
    /// CreateTable drew this id and was accepted (or that is not known).
    Created(TableId),
    /// CreateTable found the name taken.
    CreateRefused,
    /// DeleteTable was accepted, for this life of the table; `None` if that is not known.
    Deleted(Option<TableId>),
    /// DeleteTable found the table being created or changed.
    DeleteRefused,
    /// DeleteTable found the table protected.
    Protected,
    /// UpdateTable was accepted, for this life of the table; `None` if that is not known.
    Updated(Option<TableId>, Setting),
    /// UpdateTable found the table being created, changed or deleted.
    UpdateRefused,
    /// The name was found to be a table; with what was shown of it.
    Found(Option<Sight>),
    /// The name was found to be no table.
    Missing,
}

/// The versions of items that clients have seen last, by name of the table and key.
pub type Versions = BTreeMap<(u64, KeyNumber), Option<WriteNumber>>;

/// Everything that happened.
#[derive(Clone, Debug, Default)]
pub struct History {
    /// By register.
    pub registers: BTreeMap<Register, RegisterHistory>,
    /// What clients of transactions asked and saw.
    pub lists: Lists,
    /// What clients know of versions.
    pub versions: Versions,
    /// When that was.
    pub times: Times,
    /// By name.
    pub names: BTreeMap<String, Vec<Call<NameOperation>>>,
    /// Likewise, what was found in catalogs that may have lagged behind.
    pub glances: BTreeMap<String, Vec<Call<NameOperation>>>,
    /// Lives of tables whose items never expired.
    pub lasting: BTreeSet<TableId>,
    /// Operations that were answered with success.
    pub answered: u64,
    /// Operations of which it is not known what became.
    pub unknown: u64,
    /// Updates among those that were answered with success.
    pub updated: u64,
    /// Writes whose condition did not hold.
    pub refused: u64,
    /// Writes that were refused because an index could not keep up.
    pub held_up: u64,
}

impl History {
    /// Notes a write.
    pub fn write(
        &mut self,
        register: Register,
        called: Moment,
        returned: Option<Moment>,
        write: Write,
    ) {
        self.refused += u64::from(matches!(write.outcome, Outcome::Refused(_)));
        let is_done = matches!(write.outcome, Outcome::Done(_));
        self.updated += u64::from(is_done && write.kind.field().is_some());
        let call = Call { called, returned, operation: write };
        self.registers.entry(register).or_default().writes.push(call);
    }

    /// Notes a read.
    pub fn get(&mut self, register: Register, called: Moment, returned: Moment, get: Get) {
        let call = Call { called, returned: Some(returned), operation: get };
        self.registers.entry(register).or_default().gets.push(call);
    }

    /// Notes what was asked of a name.
    pub fn name(
        &mut self,
        name: &str,
        called: Moment,
        returned: Option<Moment>,
        operation: NameOperation,
    ) {
        let calls = self.names.entry(name.to_owned()).or_default();
        calls.push(Call { called, returned, operation });
    }

    /// Notes that CreateTable was answered with this life of a table. `false` if none began that is still to be answered.
    pub fn created(&mut self, name: &str, id: TableId, returned: Moment) -> bool {
        let mut calls = self.names.get_mut(name).into_iter().flatten();
        let begun = calls.find(|call| {
            call.returned.is_none()
                && matches!(call.operation, NameOperation::Created(begun) if begun == id)
        });
        begun.map(|call| call.returned = Some(returned)).is_some()
    }
}
