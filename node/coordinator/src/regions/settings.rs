//! The settings that all members of a global table share. Of each group of them, the member that has changed it last is followed.

use stator_model::overrides::{Overrides, Setting, SettingValue};
use stator_model::{
    Access, Billing, Encryption, Member, SettingsChanged, TableDefinition, TableDescription,
    TableSettings, TableUpdate,
};
use stator_operation::ServiceInfo;
use stator_operation::TableKeys;

/// What a new replica of a table is.
pub(super) fn of_replica(
    source: &TableDescription,
    (member, overrides): (&Member, &Overrides),
    service: &ServiceInfo,
) -> TableDefinition {
    let TableSettings {
        class,
        on_demand,
        max_partition_bytes,
        auto_scaling,
        encryption,
        // These are each region's own.
        deletion_protection: _,
        tags: _,
        min_partitions: _,
        recovery: _,
        policies: _,
        insights: _,
    } = source.settings.clone();
    let encryption = match encryption {
        Encryption::Kms { .. }
            if let Some(SettingValue::Key(key)) = overrides.value(&Setting::Key, member) =>
        {
            Encryption::Kms { key: Some(key.clone()) }
        }
        Encryption::Kms { .. } if service.keys != TableKeys::None => Encryption::Kms { key: None },
        Encryption::Kms { .. } | Encryption::Default => Encryption::Default,
    };
    let settings = TableSettings {
        class,
        on_demand,
        encryption,
        max_partition_bytes,
        auto_scaling,
        ..TableSettings::default()
    };
    overrides.applied(member, TableDefinition { settings, ..TableDefinition::of(source) })
}

/// The next step by which a table follows another member in the groups that `is_later` chooses; an empty one if it has.
pub(super) fn to_follow(
    ours: &TableDescription,
    theirs: &TableDescription,
    is_later: impl Fn(u64, u64) -> bool,
) -> TableUpdate {
    let (own, other) = (changed(ours), changed(theirs));
    let (mut wanted, source) = (TableDefinition::of(ours), TableDefinition::of(theirs));
    if is_later(other.billing, own.billing) {
        wanted.billing = units(ours, theirs, None).unwrap_or(source.billing);
        wanted.settings.on_demand = source.settings.on_demand;
        wanted.settings.auto_scaling = source.settings.auto_scaling;
    }
    if is_later(other.indexes, own.indexes) {
        wanted.global_indexes = source.global_indexes;
        for index in &mut wanted.global_indexes {
            index.billing = units(ours, theirs, Some(&index.name)).unwrap_or(index.billing);
        }
    }
    if is_later(other.time_to_live, own.time_to_live) {
        wanted.expiry_attribute = source.expiry_attribute;
    }
    if is_later(other.class, own.class) {
        wanted.settings.class = source.settings.class;
    }
    if let Some(members) = ours.global() {
        wanted = members.overrides.applied(members.here(), wanted);
    }
    // Keys and local indexes are its own, and nothing else is a mismatch.
    wanted.update_of(ours).unwrap_or_default()
}

/// The encryption by which a table follows another member, if it has to. Members share its type, and each has its own key.
///
/// Of two that have noted no change, that with `KMS` is followed. So a member of an earlier release, which notes none, never takes a key
/// from a table.
pub(super) fn encryption_to_follow(
    ours: &TableDescription,
    theirs: &TableDescription,
) -> Option<Encryption> {
    let rank =
        |table: &TableDescription| (changed(table).encryption, table.settings.encryption.is_kms());
    let wanted = match theirs.settings.encryption {
        Encryption::Kms { .. } => Encryption::Kms { key: None },
        Encryption::Default => Encryption::Default,
    };
    (!is_encrypted_alike(ours, theirs) && rank(theirs) > rank(ours)).then_some(wanted)
}

const fn is_encrypted_alike(ours: &TableDescription, theirs: &TableDescription) -> bool {
    ours.settings.encryption.is_kms() == theirs.settings.encryption.is_kms()
}

/// When a table that has followed another member was changed. The time of its encryption stays unless it `shares_encryption`.
pub(super) fn followed(
    ours: &TableDescription,
    theirs: &TableDescription,
    shares_encryption: bool,
) -> SettingsChanged {
    let (own, other) = (changed(ours), changed(theirs));
    let has_followed = shares_encryption && is_encrypted_alike(ours, theirs);
    SettingsChanged {
        billing: own.billing.max(other.billing),
        indexes: own.indexes.max(other.indexes),
        time_to_live: own.time_to_live.max(other.time_to_live),
        class: own.class.max(other.class),
        encryption: own.encryption.max(if has_followed { other.encryption } else { 0 }),
    }
}

fn changed(table: &TableDescription) -> SettingsChanged {
    table.replication.as_ref().map(|it| it.changed).unwrap_or_default()
}

/// The units that a table or its index is to have, if it is provisioned in both regions. Those that are scaled follow the load here.
fn units(
    ours: &TableDescription,
    theirs: &TableDescription,
    index: Option<&str>,
) -> Option<Billing> {
    let of = |table: &TableDescription| table.billing_of(index)?.0.units();
    let (own, other) = (of(ours)?, of(theirs)?);
    let units = |access: Access| {
        let setting = Setting::ReadScaling(index.map(str::to_owned));
        let overridden = ours.global().and_then(|it| it.overrides.value(&setting, it.here()));
        let is_scaled_here =
            access == Access::Read && matches!(overridden, Some(SettingValue::Target(_)));
        let (read, write) =
            if is_scaled_here || theirs.settings.auto_scaling.target(index, access).is_some() {
                own
            } else {
                other
            };
        access.pick(read, write)
    };
    Some(Billing::Provisioned { read: units(Access::Read), write: units(Access::Write) })
}
