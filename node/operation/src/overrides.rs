//! The overrides of a replica in `ReplicaUpdates`, and in the description of a table.

use stator_model::overrides::{Setting, SettingValue};
use stator_model::{Link, Member, Phase, TableDefinition, TableDescription, limits};
use stator_protocol::{ApiError, JsonWriter};

use crate::constraint::{Violations, invalid};
use crate::create_table::indexes;
use crate::shape::shape;

const UPDATING: &str = "The replica has yet to take its overrides. It takes none while a manifest declares its table, or its \
    cluster is below feature level 14";

shape! {
    pub(crate) struct ActionMember as "ReplicationGroupMemberAction" {
        "RegionName" => region: String,
        "KMSMasterKeyId" => key: String,
        "ProvisionedThroughputOverride" => units: Units,
        "OnDemandThroughputOverride" => cap: Cap,
        "GlobalSecondaryIndexes" => indexes: Vec<IndexMember>,
        "TableClassOverride" => class: String,
    }
}

shape! {
    struct IndexMember as "ReplicaGlobalSecondaryIndex" {
        "IndexName" => name: String,
        "ProvisionedThroughputOverride" => units: Units,
        "OnDemandThroughputOverride" => cap: Cap,
    }
}

shape! {
    struct Units as "ProvisionedThroughputOverride" { "ReadCapacityUnits" => read: i64 }
}

shape! {
    struct Cap as "OnDemandThroughputOverride" { "MaxReadRequestUnits" => read: i64 }
}

pub(crate) type Settings = Vec<(Setting, SettingValue)>;

impl ActionMember {
    /// The region and its overrides, or a violation is noted.
    pub(crate) fn check(
        self,
        path: &str,
        violations: &mut Violations,
    ) -> Option<(String, Settings)> {
        let region = violations.required(format!("{path}.regionName"), self.region);
        let mut all = of_reads((path, violations), None, self.units, self.cap);
        for (index, number) in self.indexes.into_iter().flatten().zip(1..) {
            let path = format!("{path}.globalSecondaryIndexes.{number}.member");
            let name = indexes::name(violations, &format!("{path}.indexName"), index.name);
            all.extend(of_reads((&path, violations), name, index.units, index.cap));
        }
        let class = violations.choice(format!("{path}.tableClassOverride"), self.class.as_deref());
        all.extend(class.map(|class| (Setting::Class, SettingValue::Class(class))));
        if let Some(key) = self.key.filter(|key| !key.is_empty()) {
            violations.length(format!("{path}.kMSMasterKeyId"), &key, 1, limits::KMS_KEY_CHARS);
            all.push((Setting::Key, SettingValue::Key(key)));
        }
        Some((region?, all))
    }
}

fn of_reads(
    (path, violations): (&str, &mut Violations),
    index: Option<String>,
    units: Option<Units>,
    cap: Option<Cap>,
) -> Settings {
    let mut checked = |member: &str, units: i64| {
        violations.at_least(format!("{path}.{member}"), units, 1);
        violations.at_most(format!("{path}.{member}"), units, limits::UNITS.cast_signed());
        SettingValue::Units(units.unsigned_abs())
    };
    let units = units
        .and_then(|it| it.read)
        .map(|it| checked("provisionedThroughputOverride.readCapacityUnits", it));
    let cap = cap.and_then(|it| it.read).map(|cap| match cap {
        -1 => SettingValue::Off,
        _ => checked("onDemandThroughputOverride.maxReadRequestUnits", cap),
    });
    let units = units.map(|value| (Setting::ReadUnits(index.clone()), value));
    units.into_iter().chain(cap.map(|value| (Setting::ReadCap(index), value))).collect()
}

/// The error of an override that a replica cannot have.
pub(crate) fn refused(setting: &Setting) -> ApiError {
    let of = setting
        .index()
        .map_or("a table".to_owned(), |name| format!("a global secondary index {name}"));
    invalid(match setting {
        Setting::Key => "KMSMasterKeyId of a replica requires a table with SSEType KMS".to_owned(),
        Setting::ReadCap(_) => {
            format!("OnDemandThroughputOverride requires {of} in PAY_PER_REQUEST mode")
        }
        Setting::ReadUnits(_) => {
            format!("ProvisionedThroughputOverride requires {of} with fixed read units")
        }
        Setting::Class | Setting::ReadScaling(_) => return ApiError::internal(),
    })
}

/// `ReplicaStatus` of another member.
pub(crate) fn status(member: &Member, link: &Link) -> &'static str {
    if link.is_updating && member.phase == Phase::Active {
        "UPDATING"
    } else {
        member.status(link).name()
    }
}

/// Writes the `ReplicaDescription` of another member: with the settings in which it differs from the table here.
pub(crate) fn write_replica(
    replica: &mut JsonWriter,
    table: &TableDescription,
    member: &Member,
    link: &Link,
) {
    replica.member("RegionName").text(&member.region);
    replica.member("ReplicaStatus").text(status(member, link));
    if let Some(problem) = link.problem.as_deref().or(link.is_updating.then_some(UPDATING)) {
        replica.member("ReplicaStatusDescription").text(problem);
    }
    let here = TableDefinition::of(table);
    let value = |setting: &Setting| table.global()?.overrides.value(setting, member);
    if let Some(SettingValue::Key(key)) = value(&Setting::Key) {
        replica.member("KMSMasterKeyId").text(key);
    }
    if let Some(SettingValue::Class(class)) = value(&Setting::Class) {
        replica
            .member("ReplicaTableClassSummary")
            .object(|it| it.member("TableClass").text(class.name()));
    }
    let differing = |index: Option<&String>| {
        let both = [
            (
                Setting::ReadUnits(index.cloned()),
                "ProvisionedThroughputOverride",
                "ReadCapacityUnits",
            ),
            (Setting::ReadCap(index.cloned()), "OnDemandThroughputOverride", "MaxReadRequestUnits"),
        ];
        both.into_iter().find_map(|(setting, outer, inner)| {
            let (ours, theirs) = (setting.of(&here)?, value(&setting)?);
            (ours != *theirs).then_some((outer, inner, theirs))
        })
    };
    differing(None).into_iter().for_each(|units| write_units(replica, units));
    let indexes =
        table.global_indexes.iter().filter_map(|it| Some((&it.name, differing(Some(&it.name))?)));
    if indexes.clone().next().is_some() {
        replica.member("GlobalSecondaryIndexes").array(|list| {
            for (name, units) in indexes {
                list.object(|index| {
                    index.member("IndexName").text(name);
                    write_units(index, units);
                });
            }
        });
    }
}

fn write_units(json: &mut JsonWriter, (outer, inner, value): (&str, &str, &SettingValue)) {
    let units = if let SettingValue::Units(units) = value { units.cast_signed() } else { -1 };
    json.member(outer).object(|it| it.member(inner).json(&units.to_string()));
}
