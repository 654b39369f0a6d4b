//! Settings in which the members of a global table differ on purpose (ADR 46).
//!
//! A setting that was ever overridden has a base value, and the values of those members that differ. All members keep all of these, and
//! of two versions of a value the later one counts.

use std::collections::BTreeMap;

use crate::scaling::{Dimension, ScalableTarget};
use crate::{Access, Billing, Encryption, Member, OnDemandCaps, TableClass, TableDefinition};

/// What may differ. A name is that of a global index.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Setting {
    /// The class.
    Class,
    /// The key of KMS. It has no base, and only a new replica takes it.
    Key,
    /// The auto-scaling of reads. Before the units, which depend on it.
    ReadScaling(Option<String>),
    /// The provisioned read units.
    ReadUnits(Option<String>),
    /// The most read units on demand.
    ReadCap(Option<String>),
}

/// The value of a [`Setting`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum SettingValue {
    /// A class.
    Class(TableClass),
    /// A key.
    Key(String),
    /// A target of auto-scaling.
    Target(ScalableTarget),
    /// Units, or a cap.
    Units(u64),
    /// No target, or no cap.
    Off,
}

/// A setting of the member with this region and life, or else its base.
pub type Slot = (Setting, Option<(String, u32)>);

/// See the module. Each value comes after the number of its change, and is `None` if that has removed it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Overrides(pub BTreeMap<Slot, (u64, Option<SettingValue>)>);

fn slot(setting: &Setting, member: Option<&Member>) -> Slot {
    (setting.clone(), member.map(|it| (it.region.clone(), it.life)))
}

impl Setting {
    /// The index that it is of.
    pub fn index(&self) -> Option<&str> {
        match self {
            Self::Class | Self::Key => None,
            Self::ReadScaling(index) | Self::ReadUnits(index) | Self::ReadCap(index) => {
                index.as_deref()
            }
        }
    }

    /// Its value in a table; `None` if that lacks the index, or is billed or encrypted in a way that has no such setting.
    pub fn of(&self, table: &TableDefinition) -> Option<SettingValue> {
        let settings = &table.settings;
        let (billing, caps) = match self.index() {
            None => (table.billing, settings.on_demand),
            Some(name) => table
                .global_indexes
                .iter()
                .find(|it| it.name == name && it.vector.is_none())
                .map(|it| (it.billing, it.on_demand))?,
        };
        let target = settings.auto_scaling.target(self.index(), Access::Read).cloned();
        match (self, billing.units()) {
            (Self::Class, _) => Some(SettingValue::Class(settings.class)),
            (Self::Key, _) => match &settings.encryption {
                Encryption::Kms { key } => {
                    Some(key.clone().map_or(SettingValue::Off, SettingValue::Key))
                }
                Encryption::Default => None,
            },
            (Self::ReadScaling(_), Some(_)) => {
                Some(target.map_or(SettingValue::Off, SettingValue::Target))
            }
            (Self::ReadUnits(_), Some((read, _))) => Some(SettingValue::Units(read)),
            (Self::ReadCap(_), None) => {
                Some(caps.read.map_or(SettingValue::Off, SettingValue::Units))
            }
            (Self::ReadScaling(_) | Self::ReadUnits(_), None) | (Self::ReadCap(_), Some(_)) => None,
        }
    }

    /// Gives a table this value, if it can have the setting. Units that are scaled follow the load instead.
    fn apply(&self, value: &SettingValue, table: &mut TableDefinition) {
        let TableDefinition { billing, settings, global_indexes, .. } = table;
        let index = global_indexes.iter_mut().find(|it| Some(&*it.name) == self.index());
        let (billing, OnDemandCaps { read: cap, .. }) = match index {
            Some(index) => (&mut index.billing, &mut index.on_demand),
            None if self.index().is_some() => return,
            None => (billing, &mut settings.on_demand),
        };
        let dimension = Dimension { index: self.index().map(str::to_owned), access: Access::Read };
        let targets = &mut settings.auto_scaling.0;
        match (self, value, billing) {
            (Self::Class, SettingValue::Class(class), _) => settings.class = *class,
            (Self::ReadScaling(_), SettingValue::Off, _) => drop(targets.remove(&dimension)),
            (Self::ReadScaling(_), SettingValue::Target(target), Billing::Provisioned { .. }) => {
                drop(targets.insert(dimension, target.clone()))
            }
            (Self::ReadUnits(_), SettingValue::Units(units), Billing::Provisioned { read, .. })
                if !targets.contains_key(&dimension) =>
            {
                *read = *units
            }
            (Self::ReadCap(_), SettingValue::Units(units), Billing::PayPerRequest) => {
                *cap = Some(*units)
            }
            (Self::ReadCap(_), SettingValue::Off, _) => *cap = None,
            _ => {}
        }
    }
}

impl Overrides {
    /// What a member is to have; `None` if all have the same.
    pub fn value(&self, setting: &Setting, member: &Member) -> Option<&SettingValue> {
        self.get(setting, Some(member)).or_else(|| self.get(setting, None))
    }

    /// A table as this member is to have it.
    pub fn applied(&self, member: &Member, mut table: TableDefinition) -> TableDefinition {
        for (setting, _) in self.0.keys().filter(|(_, member)| member.is_none()) {
            self.value(setting, member).into_iter().for_each(|it| setting.apply(it, &mut table));
        }
        table
    }

    /// Gives a member a value of its own, or none if that is the base. `shared` becomes the base if there is none yet.
    pub fn set(
        &mut self,
        (setting, member): (&Setting, &Member),
        value: SettingValue,
        shared: SettingValue,
        change: u64,
    ) {
        if self.get(setting, None).is_none() && *setting != Setting::Key {
            self.0.insert(slot(setting, None), (change, Some(shared)));
        }
        let own = Some(value).filter(|it| Some(it) != self.get(setting, None));
        self.0.insert(slot(setting, Some(member)), (change, own));
    }

    /// A client has changed the table of a member. That changes its own values, and the base where it has none.
    pub fn note(&mut self, member: &Member, [before, after]: [&TableDefinition; 2], change: u64) {
        let known = self.clone();
        for (key @ (setting, _), version) in self.0.iter_mut().filter(|(_, it)| it.1.is_some()) {
            let in_use = slot(setting, known.get(setting, Some(member)).map(|_| member));
            let value = setting.of(after);
            if value != setting.of(before) && (value.is_none() || *key == in_use) {
                *version = (change, value);
            }
        }
    }

    /// The number of the last change.
    pub(crate) fn changed(&self) -> u64 {
        self.0.values().map(|(change, _)| *change).max().unwrap_or(0)
    }

    /// Takes in what another member knows.
    pub(crate) fn learn(&mut self, other: &Self) {
        for (slot, theirs) in &other.0 {
            if self.0.get(slot).is_none_or(|ours| ours.0 < theirs.0) {
                self.0.insert(slot.clone(), theirs.clone());
            }
        }
    }

    fn get(&self, setting: &Setting, member: Option<&Member>) -> Option<&SettingValue> {
        self.0.get(&slot(setting, member))?.1.as_ref()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{KeyAttribute, KeySchema, KeyType, Phase};

    const READS: Setting = Setting::ReadUnits(None);

    fn table(read: u64) -> TableDefinition {
        let partition = KeyAttribute { name: "pk".to_owned(), key_type: KeyType::S };
        TableDefinition {
            billing: Billing::Provisioned { read, write: 1 },
            ..TableDefinition::new(KeySchema { partition, sort: None })
        }
    }

    #[test]
    fn changes_in_two_regions_at_once_both_stay() {
        let members = ["a", "b", "c"].map(|it| Member {
            region: it.to_owned(),
            life: 0,
            table: None,
            phase: Phase::Active,
        });
        let wanted = |all: &Overrides| members.each_ref().map(|it| all.applied(it, table(1)));
        let ([a, b, _], mut ours) = (&members, Overrides::default());
        ours.set((&READS, b), SettingValue::Units(50), SettingValue::Units(5), 1);
        assert_eq!(wanted(&ours), [5, 50, 5].map(table));

        let mut theirs = ours.clone();
        ours.note(a, [&table(5), &table(6)], 2);
        theirs.note(b, [&table(50), &table(60)], 3);
        ours.learn(&theirs);
        theirs.learn(&ours);
        assert_eq!((wanted(&ours), &theirs), ([6, 60, 6].map(table), &ours));

        ours.set((&READS, b), SettingValue::Units(6), SettingValue::Units(6), 4);
        ours.note(a, [&table(6), &table(7)], 5);
        assert_eq!(wanted(&ours), [7, 7, 7].map(table), "the base value clears an override");

        ours.note(
            a,
            [&table(7), &TableDefinition { billing: Billing::PayPerRequest, ..table(7) }],
            6,
        );
        assert_eq!(ours.value(&READS, b), None);
    }
}
