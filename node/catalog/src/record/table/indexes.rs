//! The indexes of a table in its record.

use bytes::Bytes;
use stator_model::vector::{Distance, VectorIndex};
use stator_model::{
    DescriptionVersion, Filling, KeyAttributes, LocalIndexId, OnDemandCaps, PartitionId,
    Projection, TableHistory, TableId, Warmth, limits,
};

use super::parts::{
    History, KeyAttribute, Provisioned, billing, history, history_message, provisioned,
};

#[derive(Clone, PartialEq, prost::Message)]
pub(super) struct LocalIndex {
    #[prost(uint32, tag = "1")]
    id: u32,
    #[prost(string, tag = "2")]
    name: String,
    #[prost(message, optional, tag = "3")]
    sort_key: Option<KeyAttribute>,
    /// 1 all, 2 keys only, 3 include.
    #[prost(uint32, tag = "4")]
    projection: u32,
    /// With 3.
    #[prost(string, repeated, tag = "5")]
    included: Vec<String>,
}

impl From<&stator_model::LocalIndex> for LocalIndex {
    fn from(index: &stator_model::LocalIndex) -> Self {
        let (projection, included) = projection_message(&index.projection);
        Self {
            id: u32::from(index.id.0),
            name: index.name.clone(),
            sort_key: Some((&index.sort).into()),
            projection,
            included,
        }
    }
}

impl LocalIndex {
    /// `None` if it cannot be.
    pub(super) fn index(self) -> Option<stator_model::LocalIndex> {
        Some(stator_model::LocalIndex {
            id: LocalIndexId(u8::try_from(self.id).ok()?),
            sort: self.sort_key?.attribute()?,
            projection: projection(self.projection, self.included)?,
            name: self.name,
        })
        .filter(|index| !index.name.is_empty())
    }
}

#[derive(Clone, PartialEq, prost::Message)]
pub(super) struct GlobalIndex {
    /// 16 bytes.
    #[prost(bytes = "bytes", tag = "1")]
    id: Bytes,
    #[prost(string, tag = "2")]
    name: String,
    #[prost(message, repeated, tag = "3")]
    partition_key: Vec<KeyAttribute>,
    #[prost(message, repeated, tag = "4")]
    sort_key: Vec<KeyAttribute>,
    /// 1 all, 2 keys only, 3 include.
    #[prost(uint32, tag = "5")]
    projection: u32,
    /// With 3.
    #[prost(string, repeated, tag = "6")]
    included: Vec<String>,
    /// Absent: pay per request.
    #[prost(message, optional, tag = "7")]
    provisioned: Option<Provisioned>,
    #[prost(uint64, optional, tag = "8")]
    on_demand_read: Option<u64>,
    #[prost(uint64, optional, tag = "9")]
    on_demand_write: Option<u64>,
    /// Since which version of the table it is being filled. Absent: it has all.
    #[prost(uint64, optional, tag = "10")]
    filling_since: Option<u64>,
    /// Partitions of the table that are left then.
    #[prost(uint64, repeated, tag = "11")]
    left: Vec<u64>,
    /// What it was made ready for, to read and to write.
    #[prost(uint64, optional, tag = "12")]
    warm_read: Option<u64>,
    #[prost(uint64, optional, tag = "13")]
    warm_write: Option<u64>,
    /// Only the changes of units. From level 7 on.
    #[prost(message, optional, tag = "14")]
    history: Option<History>,
    /// From level 14 on. IMPORTANT: there is no `partition_key` then, so that an older version refuses the record.
    #[prost(message, optional, tag = "15")]
    vector: Option<Vector>,
}

#[derive(Clone, PartialEq, prost::Message)]
struct Vector {
    #[prost(string, tag = "1")]
    attribute: String,
    #[prost(uint32, tag = "2")]
    dimensions: u32,
    /// 1 cosine, 2 dot product, 3 Euclidean.
    #[prost(uint32, tag = "3")]
    distance: u32,
    #[prost(message, repeated, tag = "4")]
    schema: Vec<KeyAttribute>,
    #[prost(message, optional, tag = "5")]
    hash: Option<KeyAttribute>,
}

impl Vector {
    fn of(index: &stator_model::GlobalIndex) -> Option<Self> {
        let vector = index.vector.as_ref()?;
        Some(Self {
            attribute: vector.attribute.clone(),
            dimensions: vector.dimensions.into(),
            distance: match vector.distance {
                Distance::Cosine => 1,
                Distance::DotProduct => 2,
                Distance::Euclidean => 3,
            },
            schema: vector.schema.iter().map(Into::into).collect(),
            hash: index.key_schema.partition.first().map(Into::into),
        })
    }

    fn index(self) -> Option<VectorIndex> {
        Some(VectorIndex {
            attribute: self.attribute,
            dimensions: u16::try_from(self.dimensions)
                .ok()
                .filter(|it| (1..=limits::DIMENSIONS).contains(it))?,
            distance: match self.distance {
                1 => Distance::Cosine,
                2 => Distance::DotProduct,
                3 => Distance::Euclidean,
                _ => return None,
            },
            schema: self.schema.into_iter().map(KeyAttribute::attribute).collect::<Option<_>>()?,
        })
    }
}

impl From<&stator_model::GlobalIndex> for GlobalIndex {
    fn from(index: &stator_model::GlobalIndex) -> Self {
        let (projection, included) = projection_message(&index.projection);
        let filling = index.filling.iter();
        let partition = index.key_schema.partition.iter().filter(|_| index.vector.is_none());
        Self {
            id: Bytes::copy_from_slice(index.id.as_bytes()),
            name: index.name.clone(),
            vector: Vector::of(index),
            partition_key: partition.map(Into::into).collect(),
            sort_key: index.key_schema.sort.iter().map(Into::into).collect(),
            projection,
            included,
            provisioned: provisioned(index.billing),
            on_demand_read: index.on_demand.read,
            on_demand_write: index.on_demand.write,
            filling_since: index.filling.as_ref().map(|filling| filling.since.get()),
            left: filling.flat_map(|filling| &filling.left).map(|it| it.get()).collect(),
            warm_read: index.warm.map(|warm| warm.read),
            warm_write: index.warm.map(|warm| warm.write),
            history: history_message(&TableHistory {
                units: index.unit_changes,
                ..TableHistory::default()
            }),
        }
    }
}

impl GlobalIndex {
    /// `None` if it cannot be.
    pub(super) fn index(self) -> Option<stator_model::GlobalIndex> {
        let attributes = |messages: Vec<KeyAttribute>| -> Option<Vec<stator_model::KeyAttribute>> {
            let few = messages.len() <= limits::KEY_ATTRIBUTES;
            few.then(|| messages.into_iter().map(KeyAttribute::attribute).collect())?
        };
        let (partition, vector) = match self.vector {
            Some(it) => (attributes(Vec::from_iter(it.hash.clone()))?, Some(it.index()?.into())),
            None => (attributes(self.partition_key).filter(|it| !it.is_empty())?, None),
        };
        let sort = attributes(self.sort_key)?;
        let left = self.left.into_iter().map(PartitionId::new).collect();
        let filling = |since| Filling { since: DescriptionVersion::new(since), left };
        let warm = self.warm_read.zip(self.warm_write);
        Some(stator_model::GlobalIndex {
            id: TableId::from_bytes(<[u8; 16]>::try_from(self.id.as_ref()).ok()?),
            name: self.name,
            key_schema: KeyAttributes { partition, sort },
            projection: projection(self.projection, self.included)?,
            billing: billing(self.provisioned),
            unit_changes: history(self.history.unwrap_or_default()).units,
            on_demand: OnDemandCaps { read: self.on_demand_read, write: self.on_demand_write },
            warm: warm.map(|(read, write)| Warmth { read, write }),
            filling: self.filling_since.map(filling),
            vector,
        })
        .filter(|index| !index.name.is_empty())
    }
}

fn projection_message(projection: &Projection) -> (u32, Vec<String>) {
    match projection {
        Projection::All => (1, Vec::new()),
        Projection::KeysOnly => (2, Vec::new()),
        Projection::Include(names) => (3, names.clone()),
    }
}

fn projection(number: u32, included: Vec<String>) -> Option<Projection> {
    match number {
        1 => Some(Projection::All),
        2 => Some(Projection::KeysOnly),
        3 => Some(Projection::Include(included)),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use prost::Message;

    use super::*;

    #[test]
    fn a_vector_index_has_its_bytes_and_is_no_index_for_an_older_version() {
        let bytes = b"\x0a\x100123456789abcdef\x12\x01i\x28\x01\x7a\x15\x0a\x01v\x10\x04\x18\x03\
            \x22\x05\x0a\x01t\x10\x01\x2a\x05\x0a\x01t\x10\x01";
        let record = GlobalIndex::decode(&bytes[..]).unwrap();
        let index = record.clone().index().unwrap();
        let (attribute, schema) = ("v".to_owned(), index.key_schema.partition.clone());
        let vector =
            VectorIndex { attribute, dimensions: 4, distance: Distance::Euclidean, schema };
        assert_eq!(index.vector.as_deref(), Some(&vector));
        assert_eq!(GlobalIndex::from(&index).encode_to_vec(), bytes);
        assert_eq!(GlobalIndex { vector: None, ..record }.index(), None);
    }
}
