//! What clients set on a table and no command's evaluation depends on. Stored and returned.
//!
//! A new setting begins here: CONTRIBUTING.md says where else it goes.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::fmt;
use std::num::NonZeroU32;
use std::sync::Arc;

use crate::insights::Insights;
use crate::scaling::AutoScaling;
use crate::{OnDemandUpdate, RecoveryDays, ResourcePolicies, TagUpdate};

/// Settings of a table; the default is what a table has if its creator does not set them.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct TableSettings {
    /// Its class.
    pub class: TableClass,
    /// Whether DeleteTable is refused.
    pub deletion_protection: bool,
    /// The most that it may be asked for while it is on demand. None while it is provisioned.
    pub on_demand: OnDemandCaps,
    /// The key under which it is to be encrypted.
    pub encryption: Encryption,
    /// Its tags.
    pub tags: Tags,
    /// A partition with more bytes is split; `None` for the default.
    pub max_partition_bytes: Option<u64>,
    /// Partitions are split until there are so many. Set only if the table had fewer than its owner declared.
    pub min_partitions: Option<NonZeroU32>,
    /// Which of its units follow its load.
    pub auto_scaling: AutoScaling,
    /// How far back it can be restored; `None` without point-in-time recovery.
    pub recovery: Option<RecoveryDays>,
    /// Its resource policy, and those of its streams.
    pub policies: ResourcePolicies,
    /// Whether its hottest keys are counted, and those of its indexes.
    pub insights: Insights,
}

/// An update of [`TableSettings`]: `None` and `Keep` leave a setting as it is.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct SettingsUpdate {
    /// Its class.
    pub class: Option<TableClass>,
    /// Whether DeleteTable is refused.
    pub deletion_protection: Option<bool>,
    /// The most that it may be asked for on demand.
    pub on_demand: OnDemandUpdate,
    /// The key under which it is to be encrypted.
    pub encryption: Option<Encryption>,
    /// Its tags.
    pub tags: TagUpdate,
    /// The size at which its partitions are split.
    pub max_partition_bytes: Option<Option<u64>>,
    /// How many partitions it is to get.
    pub min_partitions: Option<Option<NonZeroU32>>,
    /// Which of its units follow its load.
    pub auto_scaling: Option<AutoScaling>,
    /// How far back it can be restored.
    pub recovery: Option<Option<RecoveryDays>>,
}

impl TableSettings {
    /// These settings after an update.
    ///
    /// # Errors
    /// If one cannot be updated so.
    pub fn updated(&self, update: &SettingsUpdate) -> Result<Self, SettingsRefusal> {
        Ok(Self {
            class: update.class.unwrap_or(self.class),
            deletion_protection: update.deletion_protection.unwrap_or(self.deletion_protection),
            on_demand: update.on_demand.applied_to(self.on_demand),
            encryption: match &update.encryption {
                Some(encryption) => self.encryption.updated(encryption)?,
                None => self.encryption.clone(),
            },
            tags: update.tags.applied_to(&self.tags),
            max_partition_bytes: update.max_partition_bytes.unwrap_or(self.max_partition_bytes),
            min_partitions: update.min_partitions.unwrap_or(self.min_partitions),
            auto_scaling: update.auto_scaling.as_ref().unwrap_or(&self.auto_scaling).clone(),
            recovery: update.recovery.unwrap_or(self.recovery),
            // Their updates need the time: see `TableUpdate`.
            policies: self.policies.clone(),
            insights: self.insights.clone(),
        })
    }

    /// The update that makes these settings `wanted`.
    pub fn update_to(&self, wanted: &Self) -> SettingsUpdate {
        SettingsUpdate {
            class: differs(&self.class, &wanted.class),
            deletion_protection: differs(&self.deletion_protection, &wanted.deletion_protection),
            on_demand: differs(&self.on_demand, &wanted.on_demand)
                .map(OnDemandUpdate::declared)
                .unwrap_or_default(),
            encryption: differs(&self.encryption, &wanted.encryption),
            tags: differs(&self.tags, &wanted.tags).map(TagUpdate::Declared).unwrap_or_default(),
            max_partition_bytes: differs(&self.max_partition_bytes, &wanted.max_partition_bytes),
            // It depends on the partitions that there are.
            min_partitions: None,
            auto_scaling: differs(&self.auto_scaling, &wanted.auto_scaling),
            recovery: differs(&self.recovery, &wanted.recovery),
        }
    }
}

/// Why a setting cannot be updated.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum SettingsRefusal {
    /// The table has the default encryption, which was asked for.
    #[error("the table has the default encryption already")]
    DefaultEncryption,
    /// The table is encrypted under the very key that was asked for.
    #[error("the table is encrypted under this key already")]
    SameKey,
}

/// What is wanted, if it is not so.
fn differs<T: Clone + PartialEq>(is: &T, wanted: &T) -> Option<T> {
    (is != wanted).then(|| wanted.clone())
}

/// As logs show it: the new values, with commas between them.
impl fmt::Display for SettingsUpdate {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let protection = self.deletion_protection.map(|is_on| match is_on {
            true => "protected against deletion".to_owned(),
            false => "not protected against deletion".to_owned(),
        });
        let class = self.class.map(|class| format!("class {}", class.name()));
        let caps =
            (self.on_demand != OnDemandUpdate::default()).then(|| self.on_demand.to_string());
        let tags = match &self.tags {
            TagUpdate::Keep => None,
            TagUpdate::Declared(tags) => Some(format!("tags ({})", tags.len())),
            TagUpdate::Add(tags) => Some(format!("more tags ({})", tags.len())),
            TagUpdate::Remove(keys) => Some(format!("fewer tags ({})", keys.len())),
        };
        let encryption = self.encryption.as_ref().map(|encryption| match encryption {
            Encryption::Default => "the default encryption".to_owned(),
            Encryption::Kms { key: None } => "encryption under the managed key".to_owned(),
            Encryption::Kms { key: Some(key) } => format!("encryption under key {key}"),
        });
        let size = self.max_partition_bytes.map(|most| match most {
            Some(bytes) => format!("partitions of at most {bytes} bytes"),
            None => "partitions of the default size".to_owned(),
        });
        let least = self
            .min_partitions
            .map(|least| format!("at least {} partitions", least.map_or(1, NonZeroU32::get)));
        let scaling = self.auto_scaling.as_ref().map(|it| format!("scaled units ({})", it.0.len()));
        let recovery = self.recovery.map(|days| match days {
            Some(days) => format!("point-in-time recovery for {} days", days.get()),
            None => "no point-in-time recovery".to_owned(),
        });
        let all = [protection, class, caps, tags, encryption, size, least, scaling, recovery];
        f.write_str(&all.into_iter().flatten().collect::<Vec<_>>().join(", "))
    }
}

/// Which key wraps the keys of a table, on nodes that encrypt.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum Encryption {
    /// A key that belongs to the service: what every table has.
    #[default]
    Default,
    /// `KMS`.
    Kms {
        /// `KMSMasterKeyId`: a key or an alias; `None` for the key that the service manages.
        key: Option<String>,
    },
}

impl Encryption {
    /// Whether its type is `KMS`.
    pub const fn is_kms(&self) -> bool {
        matches!(self, Self::Kms { .. })
    }

    fn updated(&self, wanted: &Self) -> Result<Self, SettingsRefusal> {
        match wanted {
            Self::Default if *self == Self::Default => Err(SettingsRefusal::DefaultEncryption),
            // Only the ARN of a key says for certain that it is the same one.
            Self::Kms { key: Some(key) } if key.starts_with("arn:") && self == wanted => {
                Err(SettingsRefusal::SameKey)
            }
            Self::Default | Self::Kms { .. } => Ok(wanted.clone()),
        }
    }
}

/// `SSESpecification`, as it is asked for.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct EncryptionDraft {
    /// `Enabled`.
    pub enabled: Option<bool>,
    /// `SSEType`.
    pub kind: Option<SseType>,
    /// `KMSMasterKeyId`. If it is empty, it is the managed key.
    pub key: Option<String>,
}

/// `SSEType`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SseType {
    /// `AES256`, which the service knows and takes for no table.
    Aes256,
    /// `KMS`.
    Kms,
}

/// A rule that an [`EncryptionDraft`] breaks.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum EncryptionFault {
    /// The type is one that no table has.
    Aes256,
    /// There is a type, and nothing is to be encrypted.
    TypeOfNothing,
    /// There is a key, and nothing is to be encrypted.
    KeyOfNothing,
    /// There is a key, and the type is missing that takes one.
    KeyWithoutType,
}

impl EncryptionDraft {
    /// The encryption that this asks for. A type or a key without `Enabled` turns it on.
    ///
    /// # Errors
    /// The rule that it breaks.
    pub fn check(self) -> Result<Encryption, EncryptionFault> {
        let Self { enabled, kind, key } = self;
        let is_on = enabled.unwrap_or(kind.is_some() || key.is_some());
        match (is_on, kind, key) {
            (false, Some(_), _) => Err(EncryptionFault::TypeOfNothing),
            (false, None, Some(_)) => Err(EncryptionFault::KeyOfNothing),
            (false, None, None) => Ok(Encryption::Default),
            (true, Some(SseType::Aes256), _) => Err(EncryptionFault::Aes256),
            (true, None, Some(_)) => Err(EncryptionFault::KeyWithoutType),
            (true, None | Some(SseType::Kms), key) => {
                Ok(Encryption::Kms { key: key.filter(|key| !key.is_empty()) })
            }
        }
    }
}

/// `TableClass`: whether stores compress the items.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum TableClass {
    /// `STANDARD`.
    #[default]
    Standard,
    /// `STANDARD_INFREQUENT_ACCESS`.
    InfrequentAccess,
}

impl TableClass {
    /// The class's name on the wire.
    pub const fn name(self) -> &'static str {
        match self {
            Self::Standard => "STANDARD",
            Self::InfrequentAccess => "STANDARD_INFREQUENT_ACCESS",
        }
    }
}

/// `OnDemandThroughput`: units a second, `None` for as many as there are.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct OnDemandCaps {
    /// MaxReadRequestUnits, at least 1.
    pub read: Option<u64>,
    /// MaxWriteRequestUnits, at least 1.
    pub write: Option<u64>,
}

/// Tags by their keys, in byte order. A clone shares them.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Tags(Arc<BTreeMap<String, String>>);

impl Tags {
    /// Key and value of each.
    pub fn iter(&self) -> impl Iterator<Item = (&str, &str)> {
        self.0.iter().map(|(key, value)| (&**key, &**value))
    }

    /// The values of the keys that are this one, but for their case: policies name tags so. `key` is in lower case.
    pub fn values_in_any_case(&self, key: &str) -> Vec<Cow<'_, str>> {
        self.iter()
            .filter(|(have, _)| have.to_lowercase() == key)
            .map(|(_, value)| value.into())
            .collect()
    }

    /// How many there are.
    pub fn len(&self) -> usize {
        self.0.len()
    }

    /// Whether there are none.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// These and `others`, whose values win.
    #[must_use]
    pub fn with(&self, others: &Self) -> Self {
        let own = |(key, value): (&str, &str)| (key.to_owned(), value.to_owned());
        self.iter().chain(others.iter()).map(own).collect()
    }

    /// These without those of `keys`.
    #[must_use]
    pub fn without(&self, keys: &[String]) -> Self {
        let mut left = BTreeMap::clone(&self.0);
        keys.iter().for_each(|key| drop(left.remove(key)));
        Self(Arc::new(left))
    }
}

impl FromIterator<(String, String)> for Tags {
    /// Of two values of one key, the later one stays.
    fn from_iter<I: IntoIterator<Item = (String, String)>>(pairs: I) -> Self {
        Self(Arc::new(pairs.into_iter().collect()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn tags(pairs: &[(&str, &str)]) -> Tags {
        pairs.iter().map(|(key, value)| ((*key).to_owned(), (*value).to_owned())).collect()
    }

    #[test]
    fn a_tag_that_comes_later_takes_the_place_of_the_earlier_one() {
        let before = tags(&[("b", "1"), ("a", "1")]);
        let after = before.with(&tags(&[("b", "2"), ("B", "3")]));
        assert_eq!(after.iter().collect::<Vec<_>>(), [("B", "3"), ("a", "1"), ("b", "2")]);
        assert_eq!(before, tags(&[("a", "1"), ("b", "1")]));
    }

    #[test]
    fn tags_that_are_not_there_cannot_be_missed() {
        let before = tags(&[("a", "1"), ("b", "")]);
        let after = before.without(&["b".to_owned(), "c".to_owned()]);
        assert_eq!((after.clone(), after.len()), (tags(&[("a", "1")]), 1));
        assert!(after.without(&["a".to_owned()]).is_empty());
    }
}
