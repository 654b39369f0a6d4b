//! The settings of a table in its record.

use std::num::NonZeroU32;

use stator_model::insights::{Insights, InsightsMode, InsightsSetting};
use stator_model::scaling::AutoScaling;
use stator_model::{
    Attachment, Encryption, OnDemandCaps, RecoveryDays, ResourcePolicies, ResourcePolicy,
    TableClass, TableSettings, Tags, UnixMillis,
};
use stator_policy::{Kind, Policy};

use super::scaling;
use crate::FeatureLevel;

/// Absent: all as it is by default.
#[derive(Clone, PartialEq, prost::Message)]
pub(super) struct Settings {
    /// 0 standard, 1 infrequent access.
    #[prost(uint32, tag = "1")]
    class: u32,
    #[prost(uint64, optional, tag = "2")]
    on_demand_read: Option<u64>,
    #[prost(uint64, optional, tag = "3")]
    on_demand_write: Option<u64>,
    /// In byte order of the keys.
    #[prost(message, repeated, tag = "4")]
    tags: Vec<Tag>,
    #[prost(bool, tag = "5")]
    pub(super) deletion_protection: bool,
    /// Under which KMS key it is to be encrypted; empty: the managed one. Absent: the default encryption.
    #[prost(string, optional, tag = "6")]
    kms_key: Option<String>,
    #[prost(uint64, optional, tag = "7")]
    max_partition_bytes: Option<u64>,
    /// 0: none.
    #[prost(uint32, tag = "8")]
    min_partitions: u32,
    #[prost(message, repeated, tag = "9")]
    targets: Vec<scaling::Target>,
    /// 0: no point-in-time recovery.
    #[prost(uint64, tag = "10")]
    recovery_days: u64,
    #[prost(message, repeated, tag = "11")]
    policies: Vec<AttachedPolicy>,
    #[prost(message, repeated, tag = "12")]
    insights: Vec<StoredInsights>,
}

#[derive(Clone, PartialEq, prost::Message)]
struct StoredInsights {
    /// Absent: it is for the table.
    #[prost(string, optional, tag = "1")]
    index: Option<String>,
    #[prost(bool, tag = "2")]
    is_enabled: bool,
    #[prost(bool, tag = "3")]
    only_throttled: bool,
    #[prost(uint64, tag = "4")]
    changed: u64,
}

impl StoredInsights {
    fn of((index, setting): (&Option<String>, &InsightsSetting)) -> Self {
        Self {
            index: index.clone(),
            is_enabled: setting.is_enabled,
            only_throttled: setting.mode == InsightsMode::Throttled,
            changed: setting.changed.0,
        }
    }

    fn setting(self) -> (Option<String>, InsightsSetting) {
        let Self { index, is_enabled, only_throttled, changed } = self;
        let mode = if only_throttled {
            InsightsMode::Throttled
        } else {
            InsightsMode::AccessedAndThrottled
        };
        (index, InsightsSetting { is_enabled, mode, changed: UnixMillis(changed) })
    }
}

#[derive(Clone, PartialEq, prost::Message)]
struct AttachedPolicy {
    /// When the stream was enabled that it is for. Absent: it is for the table.
    #[prost(uint64, optional, tag = "1")]
    stream: Option<u64>,
    #[prost(string, tag = "2")]
    document: String,
    #[prost(uint64, tag = "3")]
    revision: u64,
}

impl AttachedPolicy {
    fn of((attachment, policy): (&Attachment, &ResourcePolicy)) -> Self {
        let stream = match attachment {
            Attachment::Table => None,
            Attachment::Stream(enabled) => Some(enabled.0),
        };
        Self { stream, document: policy.document.text().to_owned(), revision: policy.revision.0 }
    }

    fn attached(self) -> Option<(Attachment, ResourcePolicy)> {
        let attachment = self.stream.map(UnixMillis).map_or(Attachment::Table, Attachment::Stream);
        let document = Policy::stored(&self.document, Kind::Resource).ok()?;
        Some((attachment, ResourcePolicy { document, revision: UnixMillis(self.revision) }))
    }
}

#[derive(Clone, PartialEq, prost::Message)]
pub(super) struct Tag {
    #[prost(string, tag = "1")]
    key: String,
    #[prost(string, tag = "2")]
    value: String,
}

pub(super) fn tag_messages(tags: &Tags) -> Vec<Tag> {
    tags.iter().map(|(key, value)| Tag { key: key.to_owned(), value: value.to_owned() }).collect()
}

pub(super) fn tags(messages: Vec<Tag>) -> Tags {
    messages.into_iter().map(|tag| (tag.key, tag.value)).collect()
}

/// From which level on a cluster keeps these settings: nodes of an older version would lose one that they do not know.
pub(crate) fn level_of(settings: &TableSettings) -> FeatureLevel {
    if settings.policies.0.values().any(|policy| policy.document.limits_searches()) {
        return FeatureLevel::SEARCH_CONDITIONS;
    }
    if !settings.insights.0.is_empty() {
        return FeatureLevel::INSIGHTS;
    }
    if settings.policies.0.values().any(|policy| policy.document.is_extended()) {
        return FeatureLevel::AWS_POLICIES;
    }
    if !settings.policies.0.is_empty() {
        return FeatureLevel::POLICIES;
    }
    if settings.recovery.is_some() {
        return FeatureLevel::ARCHIVE;
    }
    if !settings.auto_scaling.0.is_empty() {
        return FeatureLevel::THROUGHPUT;
    }
    if settings.max_partition_bytes.is_some() || settings.min_partitions.is_some() {
        return FeatureLevel::SPLITS;
    }
    match settings.encryption {
        Encryption::Default => FeatureLevel::ONE_NODE,
        Encryption::Kms { .. } => FeatureLevel::FLAT_TABLES,
    }
}

pub(super) fn message(settings: &TableSettings) -> Option<Settings> {
    let message = Settings {
        class: match settings.class {
            TableClass::Standard => 0,
            TableClass::InfrequentAccess => 1,
        },
        on_demand_read: settings.on_demand.read,
        on_demand_write: settings.on_demand.write,
        tags: tag_messages(&settings.tags),
        targets: settings.auto_scaling.0.iter().map(scaling::message).collect(),
        deletion_protection: settings.deletion_protection,
        max_partition_bytes: settings.max_partition_bytes,
        min_partitions: settings.min_partitions.map_or(0, NonZeroU32::get),
        recovery_days: settings.recovery.map_or(0, |days| days.get().into()),
        policies: settings.policies.0.iter().map(AttachedPolicy::of).collect(),
        insights: settings.insights.0.iter().map(StoredInsights::of).collect(),
        kms_key: match &settings.encryption {
            Encryption::Default => None,
            Encryption::Kms { key } => Some(key.clone().unwrap_or_default()),
        },
    };
    Some(message).filter(|message| *message != Settings::default())
}

/// `None` for a class or a policy that is none.
pub(super) fn settings(message: Settings) -> Option<TableSettings> {
    Some(TableSettings {
        class: match message.class {
            0 => TableClass::Standard,
            1 => TableClass::InfrequentAccess,
            _ => return None,
        },
        deletion_protection: message.deletion_protection,
        max_partition_bytes: message.max_partition_bytes,
        min_partitions: NonZeroU32::new(message.min_partitions),
        on_demand: OnDemandCaps { read: message.on_demand_read, write: message.on_demand_write },
        encryption: match message.kms_key {
            None => Encryption::Default,
            Some(key) => Encryption::Kms { key: Some(key).filter(|key| !key.is_empty()) },
        },
        tags: tags(message.tags),
        policies: ResourcePolicies(
            message.policies.into_iter().map(AttachedPolicy::attached).collect::<Option<_>>()?,
        ),
        insights: Insights(message.insights.into_iter().map(StoredInsights::setting).collect()),
        recovery: RecoveryDays::new(message.recovery_days),
        auto_scaling: AutoScaling(message.targets.into_iter().map(scaling::target).collect()),
    })
}

#[cfg(test)]
mod tests {
    use prost::Message;

    use super::*;

    #[test]
    fn the_bytes_of_insights_are_golden() {
        let mut counted = TableSettings::default();
        counted.insights.set(None, None, UnixMillis(5));
        counted.insights.set(Some("i".to_owned()), Some(InsightsMode::Throttled), UnixMillis(7));
        let golden = [0x62, 2, 0x20, 5, 0x62, 9, 0x0a, 1, b'i', 0x10, 1, 0x18, 1, 0x20, 7];
        assert_eq!(message(&counted).unwrap().encode_to_vec(), golden);
        assert_eq!(level_of(&counted), FeatureLevel::INSIGHTS);
        assert_eq!(settings(Settings::decode(&golden[..]).unwrap()), Some(counted));
    }

    #[test]
    fn the_bytes_of_limits_for_partitions_are_golden() {
        let (max_partition_bytes, min_partitions) = (Some(1 << 20), NonZeroU32::new(9));
        let limited =
            TableSettings { max_partition_bytes, min_partitions, ..TableSettings::default() };
        let golden = [0x38, 0x80, 0x80, 0x40, 0x40, 9];
        assert_eq!(message(&limited).unwrap().encode_to_vec(), golden);
        assert_eq!(level_of(&limited), FeatureLevel::SPLITS);
        assert_eq!(settings(Settings::decode(&golden[..]).unwrap()), Some(limited));
    }
}
