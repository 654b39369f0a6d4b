//! Backups as replies describe them.

use stator_model::{Backup, BackupKind, BackupState, Billing, TableDescription};
use stator_protocol::JsonWriter;

use crate::description::{write_caps, write_key_schema, write_projection};
use crate::{ServiceInfo, settings, vector_index};

/// `BackupStatus` of a backup that is gone.
pub(super) const DELETED: &str = "DELETED";

/// `BackupStatus`. The API has no word for a backup that has failed or is damaged: like one that is DELETED, it cannot be restored.
pub(super) const fn status(backup: &Backup) -> &'static str {
    match backup.state {
        BackupState::Begun | BackupState::Fixed(_) => "CREATING",
        BackupState::Available(_) if backup.damage.is_none() => "AVAILABLE",
        BackupState::Available(_) | BackupState::Failed(_) => DELETED,
    }
}

/// `BackupType`.
const fn kind(backup: &Backup) -> &'static str {
    match backup.kind {
        BackupKind::User | BackupKind::Object(_) => "USER",
        BackupKind::System => "SYSTEM",
    }
}

/// Writes the members of `BackupDetails`, which a `BackupSummary` has too.
pub(super) fn write_details(
    details: &mut JsonWriter,
    backup: &Backup,
    status: &str,
    service: &ServiceInfo,
) {
    details.member("BackupArn").text(&service.backup_arn(&backup.table.name, backup.id));
    details.member("BackupName").text(&backup.name);
    details.member("BackupSizeBytes").integer(backup.size.bytes);
    details.member("BackupStatus").text(status);
    details.member("BackupType").text(kind(backup));
    details.member("BackupCreationDateTime").timestamp(backup.id.created);
    if let Some(expires) = backup.expires {
        details.member("BackupExpiryDateTime").timestamp(expires);
    }
}

/// Writes the members that say of which table a backup is.
pub(super) fn write_names(of: &mut JsonWriter, table: &TableDescription, service: &ServiceInfo) {
    of.member("TableName").text(&table.name);
    of.member("TableId").text(&table.id.to_string());
    of.member("TableArn").text(&service.table_arn(&table.name));
}

/// Writes the member `BackupDescription`.
pub(super) fn write_description(
    reply: &mut JsonWriter,
    backup: &Backup,
    status: &str,
    service: &ServiceInfo,
) {
    reply.member("BackupDescription").object(|it| {
        it.member("BackupDetails").object(|it| write_details(it, backup, status, service));
        it.member("SourceTableDetails").object(|it| write_table(it, backup, service));
        it.member("SourceTableFeatureDetails").object(|features| {
            write_indexes(features, &backup.table);
            write_features(features, &backup.table, service);
        });
    });
}

fn write_table(details: &mut JsonWriter, backup: &Backup, service: &ServiceInfo) {
    let table = &backup.table;
    write_names(details, table, service);
    details.member("TableSizeBytes").integer(backup.size.bytes);
    details.member("KeySchema").array(|list| write_key_schema(list, &(&table.key_schema).into()));
    details.member("TableCreationDateTime").timestamp(table.created);
    write_units(details, table.billing);
    write_caps(details, table.settings.on_demand);
    details.member("ItemCount").integer(backup.size.items);
    details.member("BillingMode").text(match table.billing {
        Billing::Provisioned { .. } => "PROVISIONED",
        Billing::PayPerRequest => "PAY_PER_REQUEST",
    });
}

/// `ProvisionedThroughput`, whose units are 0 on demand.
fn write_units(details: &mut JsonWriter, billing: Billing) {
    let (read, write) = billing.units().unwrap_or_default();
    details.member("ProvisionedThroughput").object(|throughput| {
        throughput.member("ReadCapacityUnits").integer(read);
        throughput.member("WriteCapacityUnits").integer(write);
    });
}

fn write_indexes(features: &mut JsonWriter, table: &TableDescription) {
    if !table.local_indexes.is_empty() {
        features.member("LocalSecondaryIndexes").array(|list| {
            for index in &table.local_indexes {
                list.object(|it| {
                    let keys = (&index.key_schema(&table.key_schema)).into();
                    it.member("IndexName").text(&index.name);
                    it.member("KeySchema").array(|list| write_key_schema(list, &keys));
                    write_projection(it.member("Projection"), &index.projection);
                });
            }
        });
    }
    vector_index::write_all(features, &table.global_indexes, |_, _| {});
    if table.secondary_indexes().next().is_some() {
        features.member("GlobalSecondaryIndexes").array(|list| {
            for index in table.secondary_indexes() {
                list.object(|it| {
                    it.member("IndexName").text(&index.name);
                    it.member("KeySchema").array(|list| write_key_schema(list, &index.key_schema));
                    write_projection(it.member("Projection"), &index.projection);
                    write_units(it, index.billing);
                    write_caps(it, index.on_demand);
                });
            }
        });
    }
}

fn write_features(features: &mut JsonWriter, table: &TableDescription, service: &ServiceInfo) {
    if let Some(stream) = table.stream() {
        features.member("StreamDescription").object(|it| {
            it.member("StreamEnabled").flag(true);
            it.member("StreamViewType").text(stream.view.name());
        });
    }
    if let Some(attribute) = table.expiry_attribute() {
        features.member("TimeToLiveDescription").object(|it| {
            it.member("TimeToLiveStatus").text("ENABLED");
            it.member("AttributeName").text(attribute);
        });
    }
    settings::write_encryption(features, &table.settings.encryption, "ENABLED", service);
}
