//! A table as a manifest would declare it: the way back from [`TableSpec::validate`].

use std::collections::BTreeMap;

use stator_model::{
    Attachment, Billing, Encryption, GlobalIndex, KeyAttribute, KeyAttributes, KeySchema, KeyType,
    LocalIndex, OnDemandCaps, Projection as Projected, RecoveryDays, StreamView, TableDefinition,
    TableDescription, TableSettings,
};

use crate::spec::{
    AttributeDefinition, AttributeType, AutoScaling, BillingMode, ContinuousBackups,
    ContributorInsights, EncryptionType, GlobalSecondaryIndex, KeyRole, KeySchemaElement,
    LocalSecondaryIndex, OnDemandThroughput, Partitioning, Projection, ProjectionType,
    ProvisionedThroughput, SseSpecification, StreamSpecification, StreamViewType, TableClass,
    TableSpec, Tag, TimeToLive, VectorIndex, size,
};

impl TableSpec {
    /// The spec that declares this table. It names it, and says nothing where the table has what it would have anyway.
    pub fn describing(table: &TableDescription) -> Self {
        // No `..`: a new part must be declared here.
        let TableDefinition {
            key_schema: keys,
            local_indexes,
            global_indexes,
            stream,
            expiry_attribute,
            billing: paid,
            settings,
            warm: _,
        } = TableDefinition::of(table);
        let TableSettings {
            class,
            deletion_protection,
            on_demand: caps,
            encryption,
            tags,
            max_partition_bytes,
            min_partitions,
            auto_scaling,
            recovery,
            policies,
            insights,
        } = settings;
        let attributes = keys.attributes().chain(table.index_keys());
        let types: BTreeMap<&str, KeyType> =
            attributes.map(|it| (&*it.name, it.key_type)).collect();
        let definition = |(name, key_type): (&str, KeyType)| AttributeDefinition {
            attribute_name: name.to_owned(),
            attribute_type: match key_type {
                KeyType::S => AttributeType::S,
                KeyType::N => AttributeType::N,
                KeyType::B => AttributeType::B,
            },
        };
        let (billing_mode, provisioned_throughput) = billing(paid);
        let tag = |(key, value): (&str, &str)| Tag { key: key.to_owned(), value: value.to_owned() };
        let partitioning = Partitioning {
            min_partitions: min_partitions.map(|count| count.get().into()),
            max_partition_bytes: max_partition_bytes.and_then(size),
        };
        Self {
            table_name: Some(table.name.clone()),
            attribute_definitions: types.into_iter().map(definition).collect(),
            key_schema: key_schema(&(&keys).into()),
            local_secondary_indexes: local_indexes
                .iter()
                .map(|index| local_index(&keys, index))
                .collect(),
            global_secondary_indexes: table
                .secondary_indexes()
                .map(|index| global_index(table, index))
                .collect(),
            vector_indexes: global_indexes.iter().filter_map(VectorIndex::describing).collect(),
            billing_mode,
            provisioned_throughput,
            auto_scaling: AutoScaling::describing(&auto_scaling, None),
            deletion_protection_enabled: deletion_protection.then_some(true),
            table_class: match class {
                stator_model::TableClass::Standard => None,
                stator_model::TableClass::InfrequentAccess => {
                    Some(TableClass::StandardInfrequentAccess)
                }
            },
            sse_specification: match encryption {
                Encryption::Default => None,
                Encryption::Kms { key } => Some(SseSpecification {
                    enabled: Some(true),
                    sse_type: Some(EncryptionType::Kms),
                    kms_master_key_id: key,
                }),
            },
            on_demand_throughput: on_demand(caps),
            tags: (!tags.is_empty()).then(|| tags.iter().map(tag).collect()),
            stream_specification: stream.map(|view| StreamSpecification {
                stream_enabled: true,
                stream_view_type: Some(match view {
                    StreamView::KeysOnly => StreamViewType::KeysOnly,
                    StreamView::NewImage => StreamViewType::NewImage,
                    StreamView::OldImage => StreamViewType::OldImage,
                    StreamView::NewAndOldImages => StreamViewType::NewAndOldImages,
                }),
            }),
            time_to_live: expiry_attribute
                .map(|attribute| TimeToLive { enabled: true, attribute_name: Some(attribute) }),
            continuous_backups: recovery.map(|days| ContinuousBackups {
                point_in_time_recovery_enabled: true,
                recovery_period_in_days: (days != RecoveryDays::MOST).then(|| days.get().into()),
            }),
            contributor_insights: ContributorInsights::describing(&insights, None),
            partitioning: Some(partitioning).filter(|it| *it != Partitioning::default()),
            resource_policy: policies.document(Attachment::Table).map(|it| it.text().to_owned()),
        }
    }
}

fn billing(billing: Billing) -> (Option<BillingMode>, Option<ProvisionedThroughput>) {
    match billing {
        Billing::PayPerRequest => (Some(BillingMode::PayPerRequest), None),
        Billing::Provisioned { read, write } => {
            let (read_capacity_units, write_capacity_units) = (units(read), units(write));
            (None, Some(ProvisionedThroughput { read_capacity_units, write_capacity_units }))
        }
    }
}

fn units(units: u64) -> i64 {
    i64::try_from(units).unwrap_or(i64::MAX)
}

fn key_schema(keys: &KeyAttributes) -> Vec<KeySchemaElement> {
    let elements = |attributes: &[KeyAttribute], key_type| -> Vec<KeySchemaElement> {
        let name = |attribute: &KeyAttribute| attribute.name.clone();
        let element = |attribute_name| KeySchemaElement { attribute_name, key_type };
        attributes.iter().map(name).map(element).collect()
    };
    let partition = elements(&keys.partition, KeyRole::Hash);
    partition.into_iter().chain(elements(&keys.sort, KeyRole::Range)).collect()
}

fn local_index(table: &KeySchema, index: &LocalIndex) -> LocalSecondaryIndex {
    LocalSecondaryIndex {
        index_name: index.name.clone(),
        key_schema: key_schema(&(&index.key_schema(table)).into()),
        projection: projection(&index.projection),
    }
}

fn global_index(table: &TableDescription, index: &GlobalIndex) -> GlobalSecondaryIndex {
    let (_, provisioned_throughput) = billing(index.billing);
    GlobalSecondaryIndex {
        index_name: index.name.clone(),
        key_schema: key_schema(&index.key_schema),
        projection: projection(&index.projection),
        provisioned_throughput,
        auto_scaling: AutoScaling::describing(&table.settings.auto_scaling, Some(&index.name)),
        on_demand_throughput: on_demand(index.on_demand),
        contributor_insights: ContributorInsights::describing(
            &table.settings.insights,
            Some(&index.name),
        ),
    }
}

pub(crate) fn projection(projection: &Projected) -> Projection {
    let (projection_type, non_key_attributes) = match projection {
        Projected::All => (ProjectionType::All, None),
        Projected::KeysOnly => (ProjectionType::KeysOnly, None),
        Projected::Include(names) => (ProjectionType::Include, Some(names.clone())),
    };
    Projection { projection_type, non_key_attributes }
}

fn on_demand(caps: OnDemandCaps) -> Option<OnDemandThroughput> {
    (caps != OnDemandCaps::default()).then(|| OnDemandThroughput {
        max_read_request_units: caps.read.map(units),
        max_write_request_units: caps.write.map(units),
    })
}
