//! A table as it is asked for. Each part is well-formed by itself: names and lists have their lengths, words are known.
//! Whether the parts fit each other is for [`TableDraft::check`].

use std::collections::HashSet;

use super::Of;
use crate::vector::Distance;
use crate::{KeyAttribute, StreamView, TableSettings};

/// A table as a request or a manifest asks for it.
#[derive(Clone, Debug, Default)]
pub struct TableDraft {
    /// `AttributeDefinitions`.
    pub attributes: Vec<KeyAttribute>,
    /// `KeySchema`.
    pub key_schema: Vec<KeyElement>,
    /// `LocalSecondaryIndexes`.
    pub local_indexes: Option<Vec<IndexDraft>>,
    /// `GlobalSecondaryIndexes`.
    pub global_indexes: Option<Vec<GlobalIndexDraft>>,
    /// `VectorIndexes`.
    pub vector_indexes: Option<Vec<VectorIndexDraft>>,
    /// `StreamSpecification`.
    pub stream: Option<StreamDraft>,
    /// The attribute that says when items expire, if they do.
    pub expiry_attribute: Option<String>,
    /// `BillingMode`.
    pub mode: BillingMode,
    /// What it is to serve.
    pub throughput: ThroughputDraft,
    /// `Tags`.
    pub tags: Vec<TagDraft>,
    /// Its other settings. Tags and caps in it are not looked at: they are those above.
    pub settings: TableSettings,
}

/// `KeySchemaElement`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct KeyElement {
    /// The attribute.
    pub name: String,
    /// Its part in the key.
    pub role: KeyRole,
}

/// `KeyType`: the part that an attribute has in a key.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum KeyRole {
    /// It is of the partition key.
    Hash,
    /// It is of the sort key.
    Range,
}

impl KeyRole {
    /// The word on the wire.
    pub const fn name(self) -> &'static str {
        match self {
            Self::Hash => "HASH",
            Self::Range => "RANGE",
        }
    }
}

/// `BillingMode`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum BillingMode {
    /// `PROVISIONED`.
    #[default]
    Provisioned,
    /// `PAY_PER_REQUEST`.
    PayPerRequest,
}

/// What a table or an index is to serve, in units a second.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ThroughputDraft {
    /// `ProvisionedThroughput`, to read and to write.
    pub units: Option<(i64, i64)>,
    /// `OnDemandThroughput`, to read and to write.
    pub caps: (Option<i64>, Option<i64>),
    /// `WarmThroughput`, to read and to write.
    pub warm: Option<(Option<i64>, Option<i64>)>,
}

/// What all indexes have.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct IndexDraft {
    /// `IndexName`.
    pub name: String,
    /// `KeySchema`.
    pub key_schema: Vec<KeyElement>,
    /// `Projection`.
    pub projection: ProjectionDraft,
}

/// `GlobalSecondaryIndex`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct GlobalIndexDraft {
    /// What all indexes have.
    pub index: IndexDraft,
    /// What it is to serve.
    pub throughput: ThroughputDraft,
}

/// `VectorIndex`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct VectorIndexDraft {
    /// Its name and its projection. It has no key schema.
    pub index: IndexDraft,
    /// `VectorAttribute`.
    pub attribute: String,
    /// `Dimensions`.
    pub dimensions: i64,
    /// `DistanceFunction`.
    pub distance: Distance,
    /// `SearchSchema`.
    pub schema: Vec<SearchElement>,
}

/// `SearchSchemaElement`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SearchElement {
    /// The attribute.
    pub name: String,
    /// Whether it is the HASH, and no inline filter.
    pub is_hash: bool,
}

/// `Projection`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ProjectionDraft {
    /// `ProjectionType`.
    pub kind: Option<ProjectionType>,
    /// `NonKeyAttributes`.
    pub names: Option<Vec<String>>,
}

/// `ProjectionType`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ProjectionType {
    /// All attributes.
    All,
    /// Those that are named, besides keys.
    Include,
    /// Keys alone.
    KeysOnly,
}

impl ProjectionType {
    /// The word on the wire.
    pub const fn name(self) -> &'static str {
        match self {
            Self::All => "ALL",
            Self::Include => "INCLUDE",
            Self::KeysOnly => "KEYS_ONLY",
        }
    }
}

/// `StreamSpecification`.
#[derive(Clone, Copy, Debug)]
pub struct StreamDraft {
    /// Whether there is to be a stream.
    pub is_on: bool,
    /// What it shows.
    pub view: Option<StreamView>,
}

/// `Tag`.
#[derive(Clone, Debug)]
pub struct TagDraft {
    /// Its key.
    pub key: Option<String>,
    /// Its value.
    pub value: Option<String>,
}

impl TableDraft {
    /// The names of all attributes that are defined.
    pub fn defined(&self) -> impl Iterator<Item = &str> {
        self.attributes.iter().map(|attribute| attribute.name.as_str())
    }

    /// An index; `None` for the table itself.
    pub fn index(&self, of: Of) -> Option<&IndexDraft> {
        match of {
            Of::Table => None,
            Of::Vector(at) => self.vector_indexes.as_ref()?.get(at).map(|it| &it.index),
            Of::Local(at) => self.local_indexes.as_ref()?.get(at),
            Of::Global(at) => self.global_indexes.as_ref()?.get(at).map(|it| &it.index),
        }
    }

    /// The key of the table or of an index.
    pub fn keys(&self, of: Of) -> &[KeyElement] {
        self.index(of).map_or(&self.key_schema, |index| &index.key_schema)
    }

    /// All attributes that are keys or in a search schema, of the table first, each once.
    pub fn keys_used(&self) -> Vec<&str> {
        let local = self.local_indexes.iter().flatten();
        let global = self.global_indexes.iter().flatten().map(|it| &it.index);
        let of_indexes = local.chain(global).flat_map(|index| &index.key_schema);
        let mut seen = HashSet::new();
        let names = self.key_schema.iter().chain(of_indexes).map(|element| element.name.as_str());
        let searched = self.vector_indexes.iter().flatten().flat_map(|index| &index.schema);
        names.chain(searched.map(|it| it.name.as_str())).filter(|name| seen.insert(*name)).collect()
    }
}
