//! Vector indexes: global indexes that are searched by distance (ADR 47).
//!
//! An item has its vector as a list of numbers. An entry has it as a binary: floats of 4 bytes, little endian. That form is on disk.

use std::sync::Arc;

use bytes::Bytes;

use crate::{
    AttributeValue, GlobalIndex, ItemSize, ItemView, KeyAttribute, Number, TableDescription,
    limits, to_item_of,
};

/// What a vector index has beside what all global ones have. Its HASH attribute, if it has one, is its whole key.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct VectorIndex {
    /// The attribute with the vector.
    pub attribute: String,
    /// How many numbers that has.
    pub dimensions: u16,
    /// How two are compared.
    pub distance: Distance,
    /// The attributes that conditions may be about, the HASH among them.
    pub schema: Vec<KeyAttribute>,
}

/// `DistanceFunction`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Distance {
    /// 1 minus the cosine.
    Cosine,
    /// The dot product. The greatest is the nearest.
    DotProduct,
    /// The length of the difference.
    Euclidean,
}

impl Distance {
    /// The word on the wire.
    pub const fn name(self) -> &'static str {
        match self {
            Self::Cosine => "COSINE",
            Self::DotProduct => "DOT_PRODUCT",
            Self::Euclidean => "EUCLIDEAN",
        }
    }

    /// The score of a **rank**, which is less for nearer vectors: the square of the Euclidean distance, for the cosine that of unit
    /// vectors, or minus the dot product.
    pub fn score(self, rank: f64) -> f64 {
        let score = match self {
            Self::Cosine => rank / 2.0,
            Self::DotProduct => 0.0 - rank,
            Self::Euclidean => rank.max(0.0).sqrt(),
        };
        score.clamp(f32::MIN.into(), f32::MAX.into())
    }
}

/// Why a value is not a vector of an index.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum VectorError {
    /// It is no list.
    NoList,
    /// It has so many elements.
    Length(usize),
    /// The element at this position is of this type.
    Type(usize, &'static str),
    /// The number at this position is too large.
    Range(usize, Number),
}

/// The floats of a list.
///
/// # Errors
/// The first element that is none.
pub fn floats(list: &[AttributeValue]) -> Result<Vec<f32>, VectorError> {
    let mut floats = Vec::with_capacity(list.len());
    for (at, value) in list.iter().enumerate() {
        let AttributeValue::N(number) = value else {
            return Err(VectorError::Type(at, value.type_name()));
        };
        floats.push(float(number).ok_or(VectorError::Range(at, *number))?);
    }
    Ok(floats)
}

/// IMPORTANT: the same on all machines, which `powi` is not.
#[expect(clippy::cast_possible_truncation, reason = "it is to be rounded")]
fn float(number: &Number) -> Option<f32> {
    const POWERS: [f64; 23] = [
        1e0, 1e1, 1e2, 1e3, 1e4, 1e5, 1e6, 1e7, 1e8, 1e9, 1e10, 1e11, 1e12, 1e13, 1e14, 1e15, 1e16,
        1e17, 1e18, 1e19, 1e20, 1e21, 1e22,
    ];
    let (is_negative, coefficient, exponent) = number.parts();
    let divisor = usize::try_from(-exponent).ok().and_then(|places| POWERS.get(places));
    let size = match u64::try_from(coefficient).ok().zip(divisor) {
        Some((coefficient, divisor)) => (coefficient as f64 / divisor) as f32,
        None => format!("{coefficient}e{exponent}").parse().ok()?,
    };
    size.is_finite().then_some(if is_negative { -size } else { size })
}

/// The form of a vector in an entry.
pub fn pack(floats: &[f32]) -> Bytes {
    floats.iter().map(|it| it.to_le_bytes()).collect::<Vec<_>>().into_flattened().into()
}

/// The floats of that form.
pub fn unpack(packed: &[u8]) -> impl Iterator<Item = f32> + Clone {
    packed.as_chunks().0.iter().map(|bytes| f32::from_le_bytes(*bytes))
}

impl VectorIndex {
    /// The vector that an item has in this value.
    ///
    /// # Errors
    /// If it is none. Such an item must not be written.
    pub fn floats(&self, value: &AttributeValue) -> Result<Vec<f32>, VectorError> {
        let AttributeValue::L(list) = value else { return Err(VectorError::NoList) };
        if list.len() != usize::from(self.dimensions) {
            return Err(VectorError::Length(list.len()));
        }
        floats(list)
    }

    /// Whether a search needs this attribute.
    pub fn uses(&self, name: &str) -> bool {
        name == self.attribute || self.schema.iter().any(|it| it.name == name)
    }

    /// The first attribute of the schema that an item has with another type, and that type.
    pub fn mismatch<'v>(
        &self,
        value: impl Fn(&str) -> Option<&'v AttributeValue>,
    ) -> Option<(&KeyAttribute, &'static str)> {
        let mut types =
            self.schema.iter().filter_map(|it| Some((it, value(&it.name)?.type_name())));
        types.find(|(attribute, actual)| attribute.key_type.name() != *actual)
    }
}

/// Why vector indexes do not fit their table, or each other.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum VectorConflict {
    /// The table is provisioned.
    #[error("vector indexes require billingMode PAY_PER_REQUEST")]
    Provisioned,
    /// It is to become provisioned.
    #[error("a table stays PAY_PER_REQUEST until its vector indexes are deleted")]
    Switched,
    /// There are too many.
    #[error("a table has at most {} vector indexes", limits::VECTOR_INDEXES)]
    TooMany,
    /// This attribute has a vector, and is defined as a key.
    #[error("{0:?} has a vector, and cannot be in attributeDefinitions")]
    Defined(String),
    /// This attribute has vectors of two lengths.
    #[error("all vector indexes on {0:?} have the same dimensions")]
    Dimensions(String),
}

/// Checks the vector indexes among these.
///
/// # Errors
/// The first conflict.
pub fn check_together(
    indexes: &[GlobalIndex],
    is_defined: impl Fn(&str) -> bool,
) -> Result<(), VectorConflict> {
    let all = || indexes.iter().filter_map(|index| index.vector.as_ref());
    if all().count() > limits::VECTOR_INDEXES {
        return Err(VectorConflict::TooMany);
    }
    for index in all() {
        if is_defined(&index.attribute) {
            return Err(VectorConflict::Defined(index.attribute.clone()));
        }
        if all().any(|it| it.attribute == index.attribute && it.dimensions != index.dimensions) {
            return Err(VectorConflict::Dimensions(index.attribute.clone()));
        }
    }
    Ok(())
}

/// How the items of a table count in units: an indexed vector as 4 bytes for each dimension.
#[derive(Clone, Debug, Default)]
pub struct Sizing(Vec<Arc<VectorIndex>>);

impl Sizing {
    /// The size that is charged for an item.
    #[inline]
    pub fn of(&self, item: &dyn ItemView) -> ItemSize {
        if self.0.is_empty() { item.size() } else { self.with_vectors(item) }
    }

    fn with_vectors(&self, item: &dyn ItemView) -> ItemSize {
        let index = |name: &str| self.0.iter().find(|it| it.attribute == name);
        let mut bytes = item.size().0 as usize;
        for (name, value) in to_item_of(item, &|name| index(name).is_some()).iter() {
            if let Some(Ok(floats)) = index(name).map(|it| it.floats(value)) {
                bytes = bytes - value.size() + size_of_val(&*floats);
            }
        }
        ItemSize::from_bytes(bytes)
    }
}

impl TableDescription {
    /// Its global indexes that are no vector indexes.
    pub fn secondary_indexes(&self) -> impl Iterator<Item = &GlobalIndex> + Clone {
        self.global_indexes.iter().filter(|index| index.vector.is_none())
    }

    /// Its vector indexes.
    pub fn vector_indexes(
        &self,
    ) -> impl Iterator<Item = (&GlobalIndex, &Arc<VectorIndex>)> + Clone {
        self.global_indexes.iter().filter_map(|index| Some((index, index.vector.as_ref()?)))
    }

    /// How its items count in units.
    #[inline]
    pub fn sizing(&self) -> Sizing {
        Sizing(self.vector_indexes().map(|(_, vector)| Arc::clone(vector)).collect())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_float_survives_both_of_its_usual_texts() {
        let all = (1..u32::MAX).step_by(99_991).map(f32::from_bits).filter(|it| it.is_finite());
        for wanted in all.chain([f32::MAX, 0.0]) {
            for text in [format!("{wanted:e}"), format!("{:e}", f64::from(wanted))] {
                assert_eq!(float(&text.parse().unwrap()), Some(wanted), "{text}");
            }
        }
        assert_eq!(float(&"3.5e38".parse().unwrap()), None);
    }

    #[test]
    fn a_packed_vector_has_its_bytes() {
        assert_eq!(*pack(&[1.0, -2.0]), [0, 0, 0x80, 0x3f, 0, 0, 0, 0xc0]);
    }
}
