//! A table as a manifest would declare it: the way back from [`TableSpec::validate`].

use std::collections::BTreeMap;

use stator_model::{
    Billing, GlobalIndex, KeyAttribute, KeyAttributes, KeySchema, KeyType, LocalIndex,
    OnDemandCaps, Projection as Projected, StreamView, TableDescription,
};

use crate::spec::{
    AttributeDefinition, AttributeType, AutoScaling, BillingMode, ContributorInsights,
    GlobalSecondaryIndex, KeyRole, KeySchemaElement, LocalSecondaryIndex, OnDemandThroughput,
    Projection, ProjectionType, ProvisionedThroughput, StreamSpecification, StreamViewType,
    TableSpec, Tag, TimeToLive, VectorIndex,
};

impl TableSpec {
    /// The spec that declares this table. It names it, and says nothing where the table has what it would have anyway.
    pub fn describing(table: &TableDescription) -> Self {
        let keys = table.key_schema.attributes().chain(table.index_keys());
        let types: BTreeMap<&str, KeyType> = keys.map(|it| (&*it.name, it.key_type)).collect();
        let definition = |(name, key_type): (&str, KeyType)| AttributeDefinition {
            attribute_name: name.to_owned(),
            attribute_type: match key_type {
                KeyType::S => AttributeType::S,
                KeyType::N => AttributeType::N,
                KeyType::B => AttributeType::B,
            },
        };
        let (billing_mode, provisioned_throughput) = billing(table.billing);
        let caps = table.settings.on_demand;
        let tag = |(key, value): (&str, &str)| Tag { key: key.to_owned(), value: value.to_owned() };
        let mut spec = Self {
            table_name: Some(table.name.clone()),
            attribute_definitions: types.into_iter().map(definition).collect(),
            key_schema: key_schema(&(&table.key_schema).into()),
            local_secondary_indexes: table
                .local_indexes
                .iter()
                .map(|index| local_index(&table.key_schema, index))
                .collect(),
            global_secondary_indexes: table
                .secondary_indexes()
                .map(|index| global_index(table, index))
                .collect(),
            vector_indexes: table
                .global_indexes
                .iter()
                .filter_map(VectorIndex::describing)
                .collect(),
            billing_mode,
            provisioned_throughput,
            auto_scaling: AutoScaling::describing(&table.settings.auto_scaling, None),
            deletion_protection_enabled: None,
            table_class: None,
            sse_specification: None,
            on_demand_throughput: on_demand(caps),
            tags: (!table.settings.tags.is_empty())
                .then(|| table.settings.tags.iter().map(tag).collect()),
            stream_specification: table.stream().map(|stream| StreamSpecification {
                stream_enabled: true,
                stream_view_type: Some(match stream.view {
                    StreamView::KeysOnly => StreamViewType::KeysOnly,
                    StreamView::NewImage => StreamViewType::NewImage,
                    StreamView::OldImage => StreamViewType::OldImage,
                    StreamView::NewAndOldImages => StreamViewType::NewAndOldImages,
                }),
            }),
            time_to_live: table.expiry_attribute().map(|attribute| TimeToLive {
                enabled: true,
                attribute_name: Some(attribute.to_owned()),
            }),
            continuous_backups: None,
            contributor_insights: ContributorInsights::describing(&table.settings.insights, None),
            partitioning: None,
            resource_policy: None,
        };
        spec.set(&table.settings);
        spec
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
