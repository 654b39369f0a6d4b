//! Tables as replies describe them.

use std::collections::BTreeMap;
use std::mem::discriminant;
use std::sync::Arc;

use stator_model::definition::ProjectionType;
use stator_model::{
    Billing, GlobalIndex, KeyAttribute, KeyAttributes, LocalIndexId, OnDemandCaps, Projection,
    TableDescription, TableId, TableStatus, UnitChanges, UnixMillis, Warmth,
};
use stator_protocol::JsonWriter;

use crate::backups::restore;
use crate::streams::label;
use crate::{ServiceInfo, overrides, settings, vector_index};

/// What a table holds, as far as is known. The service renews these every six hours or so.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct TableStatistics {
    /// Items.
    pub items: u64,
    /// Their bytes, by the rule for the size of items.
    pub bytes: u64,
    /// Entries of each local index, and their bytes by the same rule.
    pub local_indexes: BTreeMap<LocalIndexId, (u64, u64)>,
    /// Likewise of each global one.
    pub global_indexes: BTreeMap<TableId, (u64, u64)>,
}

impl TableStatistics {
    /// Adds what a partition holds of a local index. Counters wrap: only the sum of all partitions is right.
    pub fn add_local_index(&mut self, index: LocalIndexId, entries: u64, bytes: u64) {
        let sum = self.local_indexes.entry(index).or_default();
        *sum = (sum.0.wrapping_add(entries), sum.1.wrapping_add(bytes));
    }
}

/// A table with everything that `TableDescription` says of it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DescribedTable {
    pub(crate) table: Arc<TableDescription>,
    statistics: TableStatistics,
    service: ServiceInfo,
    arn: String,
    status: &'static str,
    now: UnixMillis,
    /// Global indexes that are on their way out.
    gone: Vec<GlobalIndex>,
    /// The table before a change that has just been made.
    pub(crate) before: Option<Arc<TableDescription>>,
}

impl DescribedTable {
    /// Describes a table as it is now.
    pub fn new(
        table: Arc<TableDescription>,
        statistics: TableStatistics,
        service: &ServiceInfo,
        now: UnixMillis,
    ) -> Self {
        let is_changing = table.global().is_some_and(|members| !members.is_steady());
        let status = match table.status {
            TableStatus::Active if is_changing => TableStatus::Updating,
            status @ (TableStatus::Creating
            | TableStatus::Active
            | TableStatus::Updating
            | TableStatus::Deleting) => status,
        };
        let (arn, status) = (service.table_arn(&table.name), status.name());
        let (service, gone) = (service.clone(), Vec::new());
        Self { table, statistics, service, arn, status, now, gone, before: None }
    }

    /// The same table as a change has just left it: the global indexes that it had `before` and has no more are DELETING.
    pub fn changed_from(mut self, before: Arc<TableDescription>) -> Self {
        let stays = |index: &GlobalIndex| {
            before.id != self.table.id
                || self.table.global_indexes.iter().any(|it| it.id == index.id)
        };
        self.gone = before.global_indexes.iter().filter(|index| !stays(index)).cloned().collect();
        self.before = Some(before);
        self
    }

    /// The same table while a change of it is under way: its class is that of before, and so are its units, unless it was billed
    /// otherwise.
    pub(crate) fn updating(self) -> Self {
        let mut table = TableDescription::clone(&self.table);
        if let Some(before) = &self.before {
            table.settings.class = before.settings.class;
            if discriminant(&table.billing) == discriminant(&before.billing) {
                table.billing = before.billing;
                table.history = before.history;
                for index in &mut table.global_indexes {
                    let was = before.global_indexes.iter().find(|it| it.id == index.id);
                    index.billing = was.map_or(index.billing, |was| was.billing);
                }
            }
        }
        Self { status: "UPDATING", table: table.into(), ..self }
    }

    /// Writes the `TableDescription` that CreateTable and DescribeTable answer with. What has its
    /// default is left out, as the service leaves it out.
    pub(crate) fn write(&self, writer: &mut JsonWriter) {
        writer.object(|description| {
            let schema = &self.table.key_schema;
            description.member("AttributeDefinitions").array(|list| {
                self.key_attributes()
                    .iter()
                    .for_each(|attribute| write_definition(list, attribute));
            });
            description.member("KeySchema").array(|list| write_key_schema(list, &schema.into()));
            self.write_local_indexes(description);
            self.write_global_indexes(description);
            description.member("CreationDateTime").timestamp(self.table.created);
            self.write_stream(description);
            self.write_replicas(description);
            restore::write_summary(description, &self.table, &self.service);
            self.write_rest(description, self.status);
        });
    }

    /// The newest stream stays named when it is disabled; what it shows is described only while it is enabled.
    fn write_stream(&self, description: &mut JsonWriter) {
        if let Some(stream) = self.table.stream() {
            description.member("StreamSpecification").object(|specification| {
                specification.member("StreamEnabled").flag(true);
                specification.member("StreamViewType").text(stream.view.name());
            });
        }
        if let Some(latest) = self.table.streams.last() {
            let label = label(latest.enabled);
            description.member("LatestStreamLabel").text(&label);
            let arn = format!("{}/stream/{label}", self.arn);
            description.member("LatestStreamArn").text(&arn);
        }
    }

    /// The replicas in other regions.
    fn write_replicas(&self, description: &mut JsonWriter) {
        let Some(members) = self.table.global() else { return };
        description.member("GlobalTableVersion").text("2019.11.21");
        description.member("GlobalTableSettingsReplicationMode").text("ENABLED_WITH_OVERRIDES");
        description.member("DisassociationProtectionEnabled").flag(!members.may_disassociate);
        description.member("Replicas").array(|list| {
            for (_, member, link) in members.peers() {
                list.object(|replica| overrides::write_replica(replica, &self.table, member, link));
            }
        });
    }

    /// The key attributes of the table and of its indexes.
    fn key_attributes(&self) -> Vec<&KeyAttribute> {
        let mut attributes: Vec<&KeyAttribute> = self.table.key_schema.attributes().collect();
        let gone = self.gone.iter().flat_map(GlobalIndex::defined);
        for key in self.table.index_keys().chain(gone) {
            if attributes.iter().all(|known| known.name != key.name) {
                attributes.push(key);
            }
        }
        attributes
    }

    fn write_global_indexes(&self, description: &mut JsonWriter) {
        let all = || self.table.global_indexes.iter().chain(&self.gone);
        let secondary = || all().filter(|index| index.vector.is_none());
        if secondary().next().is_some() {
            description.member("GlobalSecondaryIndexes").array(|list| {
                secondary().for_each(|index| list.object(|it| self.write_global_index(it, index)));
            });
        }
        vector_index::write_all(description, all(), |it, index| {
            self.write_index_status(it, index);
            self.write_index_size(it, index);
        });
    }

    fn write_global_index(&self, description: &mut JsonWriter, index: &GlobalIndex) {
        description.member("IndexName").text(&index.name);
        description.member("KeySchema").array(|list| write_key_schema(list, &index.key_schema));
        write_projection(description.member("Projection"), &index.projection);
        self.write_index_status(description, index);
        self.write_units(description, index.billing, index.unit_changes);
        write_caps(description, index.on_demand);
        write_warmth(description, (index.warmth(), index.warm.is_some()), self.index_status(index));
        self.write_index_size(description, index);
    }

    /// An index that has all its items is as far as its table.
    fn index_status(&self, index: &GlobalIndex) -> TableStatus {
        match self.table.status {
            _ if self.gone.contains(index) => TableStatus::Deleting,
            _ if index.filling.is_some() => TableStatus::Creating,
            TableStatus::Updating => TableStatus::Active,
            status @ (TableStatus::Creating | TableStatus::Active | TableStatus::Deleting) => {
                status
            }
        }
    }

    fn write_index_status(&self, description: &mut JsonWriter, index: &GlobalIndex) {
        description.member("IndexStatus").text(self.index_status(index).name());
        if index.filling.is_some() {
            // Before that partitions are made for it.
            let has_begun = self.table.status == TableStatus::Active;
            description.member("Backfilling").flag(has_begun);
        }
    }

    fn write_index_size(&self, description: &mut JsonWriter, index: &GlobalIndex) {
        let held = self.statistics.global_indexes.get(&index.id);
        let (entries, bytes) = held.copied().unwrap_or_default();
        description.member("IndexSizeBytes").integer(bytes);
        description.member("ItemCount").integer(entries);
        let arn = format!("{}/index/{}", self.arn, index.name);
        description.member("IndexArn").text(&arn);
    }

    fn write_local_indexes(&self, description: &mut JsonWriter) {
        if self.table.local_indexes.is_empty() {
            return;
        }
        description.member("LocalSecondaryIndexes").array(|list| {
            for index in &self.table.local_indexes {
                let held = self.statistics.local_indexes.get(&index.id);
                let (entries, bytes) = held.copied().unwrap_or_default();
                list.object(|description| {
                    description.member("IndexName").text(&index.name);
                    let schema = index.key_schema(&self.table.key_schema);
                    description
                        .member("KeySchema")
                        .array(|list| write_key_schema(list, &(&schema).into()));
                    write_projection(description.member("Projection"), &index.projection);
                    description.member("IndexSizeBytes").integer(bytes);
                    description.member("ItemCount").integer(entries);
                    let arn = format!("{}/index/{}", self.arn, index.name);
                    description.member("IndexArn").text(&arn);
                });
            }
        });
    }

    /// Writes the `TableDescription` that DeleteTable answers with: without the schema.
    pub(crate) fn write_deleting(&self, writer: &mut JsonWriter) {
        writer.object(|description| self.write_rest(description, "DELETING"));
    }

    fn write_rest(&self, description: &mut JsonWriter, status: &str) {
        description.member("TableName").text(&self.table.name);
        description.member("TableStatus").text(status);
        self.write_billing(description);
        description.member("TableSizeBytes").integer(self.statistics.bytes);
        description.member("ItemCount").integer(self.statistics.items);
        description.member("TableArn").text(&self.arn);
        description.member("TableId").text(&self.table.id.to_string());
        settings::write(description, &self.table, self.before.as_deref(), &self.service);
        write_caps(description, self.table.settings.on_demand);
        let history = &self.table.history;
        let warmth = (history.warmth(self.table.billing), history.warm.is_some());
        write_warmth(description, warmth, self.table.status);
    }

    /// Throughput is zero where it is not provisioned. There is a summary of the mode once a table was
    /// on demand.
    fn write_billing(&self, description: &mut JsonWriter) {
        let mode = match self.table.billing {
            Billing::Provisioned { .. } => "PROVISIONED",
            Billing::PayPerRequest => "PAY_PER_REQUEST",
        };
        let history = &self.table.history;
        if let Some(on_demand) = history.on_demand {
            description.member("BillingModeSummary").object(|summary| {
                summary.member("BillingMode").text(mode);
                summary.member("LastUpdateToPayPerRequestDateTime").timestamp(on_demand);
            });
        }
        self.write_units(description, self.table.billing, history.units);
    }

    /// `ProvisionedThroughput`, whose units are 0 on demand.
    fn write_units(&self, description: &mut JsonWriter, billing: Billing, history: UnitChanges) {
        let (read, write) = billing.units().unwrap_or_default();
        description.member("ProvisionedThroughput").object(|throughput| {
            if let Some(increase) = history.increase {
                throughput.member("LastIncreaseDateTime").timestamp(increase);
            }
            if let Some(decrease) = history.decrease {
                throughput.member("LastDecreaseDateTime").timestamp(decrease);
            }
            let decreases = history.decreases_today(self.now);
            throughput.member("NumberOfDecreasesToday").integer(decreases.into());
            throughput.member("ReadCapacityUnits").integer(read);
            throughput.member("WriteCapacityUnits").integer(write);
        });
    }
}

pub(crate) fn write_caps(description: &mut JsonWriter, caps: OnDemandCaps) {
    if caps == OnDemandCaps::default() {
        return;
    }
    description.member("OnDemandThroughput").object(|throughput| {
        if let Some(read) = caps.read {
            throughput.member("MaxReadRequestUnits").integer(read);
        }
        if let Some(write) = caps.write {
            throughput.member("MaxWriteRequestUnits").integer(write);
        }
    });
}

/// What a table or an index is ready for. A reply that it is being created has it only if some of it was asked for,
/// one that it is being deleted never.
fn write_warmth(
    description: &mut JsonWriter,
    (warmth, is_said): (Warmth, bool),
    status: TableStatus,
) {
    let status = match status {
        TableStatus::Active | TableStatus::Updating => "ACTIVE",
        TableStatus::Creating if is_said => "UPDATING",
        TableStatus::Creating | TableStatus::Deleting => return,
    };
    description.member("WarmThroughput").object(|throughput| {
        throughput.member("ReadUnitsPerSecond").integer(warmth.read);
        throughput.member("WriteUnitsPerSecond").integer(warmth.write);
        throughput.member("Status").text(status);
    });
}

pub(crate) fn write_definition(list: &mut JsonWriter, attribute: &KeyAttribute) {
    list.object(|definition| {
        definition.member("AttributeName").text(&attribute.name);
        definition.member("AttributeType").text(attribute.key_type.name());
    });
}

pub(crate) fn write_projection(writer: &mut JsonWriter, projection: &Projection) {
    let (kind, names) = match projection {
        Projection::All => (ProjectionType::All, None),
        Projection::KeysOnly => (ProjectionType::KeysOnly, None),
        Projection::Include(names) => (ProjectionType::Include, Some(names)),
    };
    writer.object(|projection| {
        projection.member("ProjectionType").text(kind.name());
        if let Some(names) = names {
            projection.member("NonKeyAttributes").array(|list| {
                names.iter().for_each(|name| list.text(name));
            });
        }
    });
}

pub(crate) fn write_key_schema(list: &mut JsonWriter, keys: &KeyAttributes) {
    let mut element = |attribute: &KeyAttribute, role: &str| {
        list.object(|element| {
            element.member("AttributeName").text(&attribute.name);
            element.member("KeyType").text(role);
        });
    };
    keys.partition.iter().for_each(|attribute| element(attribute, "HASH"));
    keys.sort.iter().for_each(|attribute| element(attribute, "RANGE"));
}
