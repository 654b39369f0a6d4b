//! The table that a restore makes: its source, less what is not restored, and with what the request overrides.
//!
//! Keys, indexes, billing and encryption are restored. A stream, expiry, recovery, tags, deletion protection, the class, warm
//! throughput and auto-scaling are not. An override may leave indexes out and rename them, but cannot add one.

use serde::de::MapAccess;
use stator_model::definition::{
    BillingMode, GlobalIndexDraft, IndexDraft, KeyElement, KeyRole, ProjectionDraft,
    ProjectionType, SearchElement, ThroughputDraft, VectorIndexDraft,
};
use stator_model::{
    Billing, Encryption, EncryptionDraft, GlobalIndex, KeyAttributes, OnDemandCaps, Projection,
    TableDefinition, TableDescription, TableDraft, TableSettings,
};
use stator_protocol::{ApiError, Member};

use super::invalid_request;
use crate::billing::{OnDemandThroughput, Throughput};
use crate::constraint::Violations;
use crate::create_table::members::{GlobalIndexMember, IndexMember};
use crate::create_table::{faults, indexes};
use crate::settings::{self, EncryptionMember};
use crate::vector_index::VectorIndexMember;
use crate::{ServiceInfo, vector_index};

const MUST_OVERRIDE: &str =
    "Must override ProvisionedThroughput if BillingMode is overridden to PROVISIONED";
const CANNOT_OVERRIDE: &str =
    "Cannot override ProvisionedThroughput unless BillingMode is PROVISIONED";

/// The members of both restores that override, as they were read.
#[derive(Default)]
pub(super) struct OverrideMembers {
    mode: Option<String>,
    units: Option<Throughput>,
    caps: Option<OnDemandThroughput>,
    encryption: Option<EncryptionMember>,
    local_indexes: Option<Vec<IndexMember>>,
    global_indexes: Option<Vec<GlobalIndexMember>>,
    vector_indexes: Option<Vec<VectorIndexMember>>,
}

impl OverrideMembers {
    /// Takes a member that overrides, and skips any other one.
    pub(super) fn read<'de, A: MapAccess<'de>>(
        &mut self,
        name: &str,
        member: Member<'_, A>,
    ) -> Result<(), A::Error> {
        match name {
            "BillingModeOverride" => member.set(&mut self.mode),
            "ProvisionedThroughputOverride" => member.set(&mut self.units),
            "OnDemandThroughputOverride" => member.set(&mut self.caps),
            "SSESpecificationOverride" => member.set(&mut self.encryption),
            "LocalSecondaryIndexOverride" => member.set(&mut self.local_indexes),
            "GlobalSecondaryIndexOverride" => member.set(&mut self.global_indexes),
            "VectorIndexOverride" => member.set(&mut self.vector_indexes),
            _ => member.ignore(),
        }
    }

    /// What they ask for. `violations` has those of the other members.
    ///
    /// # Errors
    /// ValidationException for what is wrong whatever the source is.
    pub(super) fn check(self, mut violations: Violations) -> Result<Overrides, ApiError> {
        let found = &mut violations;
        let mode = found.choice("billingModeOverride", self.mode.as_deref());
        let units = self.units.and_then(|it| it.checked("provisionedThroughputOverride", found));
        let encryption = self.encryption.map(|it| it.check("sSESpecificationOverride", found));
        let global = indexes::global(found, "globalSecondaryIndexOverride", self.global_indexes);
        let local = indexes::local(found, "localSecondaryIndexOverride", self.local_indexes);
        let vector_indexes =
            vector_index::drafts(found, "vectorIndexOverride", self.vector_indexes);
        violations.finish()?;
        let encryption = encryption.map(EncryptionDraft::check).transpose();
        let caps = self.caps.unwrap_or_default().caps();
        Ok(Overrides {
            mode,
            throughput: ThroughputDraft { units, caps, warm: None },
            encryption: encryption.map_err(settings::fault)?,
            local_indexes: local,
            global_indexes: global,
            vector_indexes,
        })
    }
}

/// What a restore overrides; `None` is as in the source.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Overrides {
    mode: Option<BillingMode>,
    throughput: ThroughputDraft,
    encryption: Option<Encryption>,
    local_indexes: Option<Vec<IndexDraft>>,
    global_indexes: Option<Vec<GlobalIndexDraft>>,
    vector_indexes: Option<Vec<VectorIndexDraft>>,
}

impl Overrides {
    /// Whether the request says how the new table is encrypted.
    pub(super) const fn has_encryption(&self) -> bool {
        self.encryption.is_some()
    }

    /// The new table. It meets all rules of CreateTable.
    ///
    /// # Errors
    /// ValidationException if the overrides do not fit the source, or each other.
    pub(super) fn applied(
        &self,
        source: &TableDescription,
        service: &ServiceInfo,
    ) -> Result<TableDefinition, ApiError> {
        let TableSettings {
            encryption,
            on_demand,
            // As in DynamoDB, a restored table begins without these.
            class: _,
            deletion_protection: _,
            tags: _,
            auto_scaling: _,
            recovery: _,
            policies: _,
            insights: _,
            // Its partitions follow from the size of the source.
            max_partition_bytes: _,
            min_partitions: _,
        } = &source.settings;
        // The key of the source may have been removed since.
        let encryption = self.encryption.as_ref().unwrap_or(encryption).clone();
        service.keys.allow(Some(&encryption))?;
        let mode = self.mode.unwrap_or(match source.billing {
            Billing::Provisioned { .. } => BillingMode::Provisioned,
            Billing::PayPerRequest => BillingMode::PayPerRequest,
        });
        if self.mode == Some(BillingMode::Provisioned) && self.throughput.units.is_none() {
            return Err(invalid_request(MUST_OVERRIDE));
        }
        let own = (source.billing, *on_demand);
        let mut draft = TableDraft {
            key_schema: elements(&(&source.key_schema).into()),
            mode,
            throughput: throughput(mode, self.throughput, own).map_err(invalid_request)?,
            local_indexes: Some(self.local(source)?).filter(|all| !all.is_empty()),
            global_indexes: Some(self.global(source, mode)?).filter(|all| !all.is_empty()),
            vector_indexes: Some(self.vectors(source)?).filter(|all| !all.is_empty()),
            settings: TableSettings { encryption, ..TableSettings::default() },
            ..TableDraft::default()
        };
        let keys = || source.key_schema.attributes().chain(source.index_keys());
        let typed = |name: &str| keys().find(|key| key.name == name).cloned();
        draft.attributes = draft.keys_used().into_iter().filter_map(typed).collect();
        draft.check().map_err(|found| faults::error(&draft, &found))
    }

    fn local(&self, source: &TableDescription) -> Result<Vec<IndexDraft>, ApiError> {
        let own = source.local_indexes.iter().map(|index| {
            let keys = index.key_schema(&source.key_schema);
            draft(&index.name, &(&keys).into(), &index.projection)
        });
        let own: Vec<IndexDraft> = own.collect();
        let Some(wanted) = &self.local_indexes else { return Ok(own) };
        let new = wanted.iter().find(|index| !own.iter().any(|it| is_alike(it, index)));
        new.map_or_else(|| Ok(wanted.clone()), |index| Err(not_in_source(index)))
    }

    fn vectors(&self, source: &TableDescription) -> Result<Vec<VectorIndexDraft>, ApiError> {
        let own = source.vector_indexes().map(|(index, vector)| {
            let schema = vector.schema.iter().map(|it| SearchElement {
                name: it.name.clone(),
                is_hash: index.key_schema.partition.contains(it),
            });
            VectorIndexDraft {
                index: IndexDraft {
                    key_schema: Vec::new(),
                    ..draft(&index.name, &index.key_schema, &index.projection)
                },
                attribute: vector.attribute.clone(),
                dimensions: vector.dimensions.into(),
                distance: vector.distance,
                schema: schema.collect(),
            }
        });
        let Some(wanted) = &self.vector_indexes else { return Ok(own.collect()) };
        let is_known = |wanted: &VectorIndexDraft| {
            own.clone().any(|it| {
                is_alike(&it.index, &wanted.index)
                    && VectorIndexDraft { index: wanted.index.clone(), ..it } == *wanted
            })
        };
        let new = wanted.iter().find(|it| !is_known(it));
        new.map_or_else(|| Ok(wanted.clone()), |it| Err(not_in_source(&it.index)))
    }

    fn global(
        &self,
        source: &TableDescription,
        mode: BillingMode,
    ) -> Result<Vec<GlobalIndexDraft>, ApiError> {
        let drafted = |it: &GlobalIndex| draft(&it.name, &it.key_schema, &it.projection);
        let restored = |GlobalIndexDraft { index, throughput: asked }| {
            let alike = source.secondary_indexes().filter(|it| is_alike(&drafted(it), &index));
            // Of several that are alike, the one of its name gives the units.
            let own = alike.min_by_key(|it| it.name != index.name);
            let own = own.ok_or_else(|| not_in_source(&index))?;
            let throughput = throughput(mode, asked, (own.billing, own.on_demand))
                .map_err(|text| invalid_request(format!("{text} for index {}", index.name)))?;
            Ok(GlobalIndexDraft { index, throughput })
        };
        let all = || {
            let as_it_is =
                |index| GlobalIndexDraft { index, throughput: ThroughputDraft::default() };
            source.secondary_indexes().map(drafted).map(as_it_is).collect()
        };
        self.global_indexes.clone().unwrap_or_else(all).into_iter().map(restored).collect()
    }
}

/// What a table or an index is to serve in this mode: what is asked for, and else what it has in the source.
fn throughput(
    mode: BillingMode,
    asked: ThroughputDraft,
    (billing, caps): (Billing, OnDemandCaps),
) -> Result<ThroughputDraft, &'static str> {
    match mode {
        BillingMode::Provisioned => {
            let own =
                billing.units().map(|(read, write)| (read.cast_signed(), write.cast_signed()));
            Ok(ThroughputDraft { units: Some(asked.units.or(own).ok_or(MUST_OVERRIDE)?), ..asked })
        }
        BillingMode::PayPerRequest if asked.units.is_some() => Err(CANNOT_OVERRIDE),
        BillingMode::PayPerRequest => {
            // A cap of -1 goes, as in UpdateTable.
            let cap = |asked: Option<i64>, own: Option<u64>| {
                asked.or(own.map(u64::cast_signed)).filter(|cap| *cap != -1)
            };
            let caps = (cap(asked.caps.0, caps.read), cap(asked.caps.1, caps.write));
            Ok(ThroughputDraft { caps, ..asked })
        }
    }
}

fn not_in_source(index: &IndexDraft) -> ApiError {
    invalid_request(format!(
        "Index {} does not match a secondary index that existed in the source table and cannot be \
         created during the restore operation",
        index.name
    ))
}

/// Whether two indexes have the same keys and hold the same attributes.
fn is_alike(left: &IndexDraft, right: &IndexDraft) -> bool {
    let included = |index: &IndexDraft| {
        let mut names = index.projection.names.clone().unwrap_or_default();
        names.sort();
        names
    };
    left.key_schema == right.key_schema
        && left.projection.kind == right.projection.kind
        && included(left) == included(right)
}

/// An index of the source, as a request would ask for it.
fn draft(name: &str, keys: &KeyAttributes, projection: &Projection) -> IndexDraft {
    let (kind, names) = match projection {
        Projection::All => (ProjectionType::All, None),
        Projection::KeysOnly => (ProjectionType::KeysOnly, None),
        Projection::Include(names) => (ProjectionType::Include, Some(names.clone())),
    };
    let projection = ProjectionDraft { kind: Some(kind), names };
    IndexDraft { name: name.to_owned(), key_schema: elements(keys), projection }
}

fn elements(keys: &KeyAttributes) -> Vec<KeyElement> {
    let partition = keys.partition.iter().map(|key| (key, KeyRole::Hash));
    let all = partition.chain(keys.sort.iter().map(|key| (key, KeyRole::Range)));
    all.map(|(key, role)| KeyElement { name: key.name.clone(), role }).collect()
}
