//! The body of CreateTable, as it was read.

use serde::de::MapAccess;
use stator_model::StreamView;
use stator_model::definition::StreamDraft;
use stator_protocol::{JsonKind, Member, Scope, Shape, read_members};

use crate::billing::{OnDemandThroughput, Throughput, WarmThroughput};
use crate::constraint::Violations;
use crate::options::Choice;
use crate::settings::SettingsMembers;
use crate::tags::Tag;
use crate::vector_index::VectorIndexMember;

/// Parameters of the API that do not work here yet, whatever they say.
const NOT_YET: &[&str] = &["GlobalTableSettingsReplicationMode", "GlobalTableSourceArn"];

#[derive(Default)]
pub(super) struct Members {
    pub(super) table_name: Option<String>,
    pub(super) attribute_definitions: Option<Vec<AttributeDefinition>>,
    pub(super) key_schema: Option<Vec<KeySchemaElement>>,
    pub(super) billing_mode: Option<String>,
    pub(super) provisioned_throughput: Option<Throughput>,
    pub(super) settings: SettingsMembers,
    pub(super) stream: Option<StreamSpecification>,
    pub(super) on_demand_throughput: Option<OnDemandThroughput>,
    pub(super) warm_throughput: Option<WarmThroughput>,
    pub(super) tags: Option<Vec<Tag>>,
    pub(super) resource_policy: Option<String>,
    pub(super) global_indexes: Option<Vec<GlobalIndexMember>>,
    pub(super) local_indexes: Option<Vec<IndexMember>>,
    pub(super) vector_indexes: Option<Vec<VectorIndexMember>>,
    pub(super) present: Vec<&'static str>,
}

impl Shape for Members {
    fn mismatch(found: JsonKind) -> String {
        found.instead_of_structure("CreateTableInput")
    }

    fn from_object<'de, A: MapAccess<'de>>(object: A, scope: &Scope) -> Result<Self, A::Error> {
        let mut it = Self::default();
        read_members(object, scope, |name, member| match name {
            "TableName" => member.set(&mut it.table_name),
            "AttributeDefinitions" => member.set(&mut it.attribute_definitions),
            "KeySchema" => member.set(&mut it.key_schema),
            "BillingMode" => member.set(&mut it.billing_mode),
            "ProvisionedThroughput" => member.set(&mut it.provisioned_throughput),
            "StreamSpecification" => member.set(&mut it.stream),
            "OnDemandThroughput" => member.set(&mut it.on_demand_throughput),
            "WarmThroughput" => member.set(&mut it.warm_throughput),
            "Tags" => member.set(&mut it.tags),
            "ResourcePolicy" => member.set(&mut it.resource_policy),
            "GlobalSecondaryIndexes" => member.set(&mut it.global_indexes),
            "VectorIndexes" => member.set(&mut it.vector_indexes),
            "LocalSecondaryIndexes" => member.set(&mut it.local_indexes),
            _ => it.settings.read(name, member, |other| other.note(NOT_YET, &mut it.present)),
        })?;
        Ok(it)
    }
}

/// `AttributeDefinition`.
#[derive(Default)]
pub(crate) struct AttributeDefinition {
    pub(super) name: Option<String>,
    pub(super) key_type: Option<String>,
}

impl Shape for AttributeDefinition {
    fn mismatch(found: JsonKind) -> String {
        found.instead_of_structure("AttributeDefinition")
    }

    fn from_object<'de, A: MapAccess<'de>>(object: A, scope: &Scope) -> Result<Self, A::Error> {
        let mut it = Self::default();
        read_members(object, scope, |name, member| match name {
            "AttributeName" => member.set(&mut it.name),
            "AttributeType" => member.set(&mut it.key_type),
            _ => member.ignore(),
        })?;
        Ok(it)
    }
}

/// `KeySchemaElement`.
#[derive(Default)]
pub(super) struct KeySchemaElement {
    pub(super) name: Option<String>,
    pub(super) role: Option<String>,
}

impl Shape for KeySchemaElement {
    fn mismatch(found: JsonKind) -> String {
        found.instead_of_structure("KeySchemaElement")
    }

    fn from_object<'de, A: MapAccess<'de>>(object: A, scope: &Scope) -> Result<Self, A::Error> {
        let mut it = Self::default();
        read_members(object, scope, |name, member| match name {
            "AttributeName" => member.set(&mut it.name),
            "KeyType" => member.set(&mut it.role),
            _ => member.ignore(),
        })?;
        Ok(it)
    }
}

/// `LocalSecondaryIndex`, and what a `GlobalSecondaryIndex` has in common with it.
#[derive(Default)]
pub(crate) struct IndexMember {
    pub(super) name: Option<String>,
    pub(super) key_schema: Option<Vec<KeySchemaElement>>,
    pub(super) projection: Option<ProjectionMember>,
}

impl IndexMember {
    fn read<'de, A: MapAccess<'de>>(
        &mut self,
        name: &str,
        member: Member<'_, A>,
    ) -> Result<(), A::Error> {
        match name {
            "IndexName" => member.set(&mut self.name),
            "KeySchema" => member.set(&mut self.key_schema),
            "Projection" => member.set(&mut self.projection),
            _ => member.ignore(),
        }
    }
}

/// `GlobalSecondaryIndex`.
#[derive(Default)]
pub(crate) struct GlobalIndexMember {
    pub(super) index: IndexMember,
    pub(super) throughput: Option<Throughput>,
    pub(super) on_demand: Option<OnDemandThroughput>,
    pub(super) warm: Option<WarmThroughput>,
}

impl Shape for GlobalIndexMember {
    fn mismatch(found: JsonKind) -> String {
        found.instead_of_structure("GlobalSecondaryIndex")
    }

    fn from_object<'de, A: MapAccess<'de>>(object: A, scope: &Scope) -> Result<Self, A::Error> {
        let mut it = Self::default();
        read_members(object, scope, |name, member| match name {
            "ProvisionedThroughput" => member.set(&mut it.throughput),
            "OnDemandThroughput" => member.set(&mut it.on_demand),
            "WarmThroughput" => member.set(&mut it.warm),
            _ => it.index.read(name, member),
        })?;
        Ok(it)
    }
}

impl Shape for IndexMember {
    fn mismatch(found: JsonKind) -> String {
        found.instead_of_structure("LocalSecondaryIndex")
    }

    fn from_object<'de, A: MapAccess<'de>>(object: A, scope: &Scope) -> Result<Self, A::Error> {
        let mut it = Self::default();
        read_members(object, scope, |name, member| it.read(name, member))?;
        Ok(it)
    }
}

/// `Projection`.
#[derive(Default)]
pub(crate) struct ProjectionMember {
    pub(super) kind: Option<String>,
    pub(super) non_key_attributes: Option<Vec<String>>,
}

impl Shape for ProjectionMember {
    fn mismatch(found: JsonKind) -> String {
        found.instead_of_structure("Projection")
    }

    fn from_object<'de, A: MapAccess<'de>>(object: A, scope: &Scope) -> Result<Self, A::Error> {
        let mut it = Self::default();
        read_members(object, scope, |name, member| match name {
            "ProjectionType" => member.set(&mut it.kind),
            "NonKeyAttributes" => member.set(&mut it.non_key_attributes),
            _ => member.ignore(),
        })?;
        Ok(it)
    }
}

/// `StreamSpecification`.
#[derive(Default)]
pub(crate) struct StreamSpecification {
    enabled: Option<bool>,
    view: Option<String>,
}

impl Choice for StreamView {
    const WORDS: &'static [(&'static str, Self)] = &[
        ("NEW_IMAGE", Self::NewImage),
        ("OLD_IMAGE", Self::OldImage),
        ("NEW_AND_OLD_IMAGES", Self::NewAndOldImages),
        ("KEYS_ONLY", Self::KeysOnly),
    ];
}

impl StreamSpecification {
    /// `None` if it does not meet the model's constraints.
    pub(crate) fn check(&self, violations: &mut Violations) -> Option<StreamDraft> {
        let is_on = violations.required("streamSpecification.streamEnabled", self.enabled)?;
        let path = "streamSpecification.streamViewType";
        let view = violations.choice(path, self.view.as_deref());
        Some(StreamDraft { is_on, view })
    }
}

impl Shape for StreamSpecification {
    fn mismatch(found: JsonKind) -> String {
        found.instead_of_structure("StreamSpecification")
    }

    fn from_object<'de, A: MapAccess<'de>>(object: A, scope: &Scope) -> Result<Self, A::Error> {
        let mut it = Self::default();
        read_members(object, scope, |name, member| match name {
            "StreamEnabled" => member.set(&mut it.enabled),
            "StreamViewType" => member.set(&mut it.view),
            _ => member.ignore(),
        })?;
        Ok(it)
    }
}
