//! Vector indexes in a `spec`.

#[cfg(feature = "schema")]
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use stator_model::GlobalIndex;
use stator_model::definition::{SearchElement, VectorIndexDraft};
use stator_model::vector::Distance;

use super::Projection;
use crate::describe::projection;
use crate::validate::{Violations, check_attribute_name, draft_index};

/// An index that SearchVectors searches.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(JsonSchema))]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct VectorIndex {
    /// Its name.
    #[cfg_attr(
        feature = "schema",
        schemars(length(min = 3, max = 255), regex(pattern = r"^[a-zA-Z0-9_.-]+$"))
    )]
    pub index_name: String,
    /// The attribute with the vector, a list of numbers. It is not in `attributeDefinitions`.
    vector_attribute: VectorAttribute,
    /// How many numbers a vector has.
    #[cfg_attr(feature = "schema", schemars(range(min = 1, max = 4096)))]
    dimensions: i64,
    /// How two vectors are compared.
    distance_function: DistanceFunction,
    /// The attributes that a search may have conditions on: up to one HASH, and up to 18 inline filters.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[cfg_attr(feature = "schema", schemars(length(max = 19)))]
    search_schema: Vec<SearchSchemaElement>,
    /// Which other attributes it holds.
    projection: Projection,
}

/// The attribute with a vector.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(JsonSchema))]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
struct VectorAttribute {
    /// The attribute's name.
    #[cfg_attr(feature = "schema", schemars(length(min = 1, max = 255)))]
    attribute_name: String,
}

/// An attribute that a search may have conditions on.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(JsonSchema))]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
struct SearchSchemaElement {
    /// The attribute's name.
    #[cfg_attr(feature = "schema", schemars(length(min = 1, max = 255)))]
    attribute_name: String,
    /// Each search names one value of the HASH. Conditions on an INLINE_FILTER are optional.
    search_schema_element_type: ElementType,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(JsonSchema))]
#[serde(rename_all = "SCREAMING_SNAKE_CASE")]
enum ElementType {
    Hash,
    InlineFilter,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(JsonSchema))]
#[serde(rename_all = "SCREAMING_SNAKE_CASE")]
enum DistanceFunction {
    Cosine,
    DotProduct,
    Euclidean,
}

impl VectorIndex {
    /// What the index at this position asks for.
    pub(crate) fn draft(&self, violations: &mut Violations, at: usize) -> VectorIndexDraft {
        let (path, attribute) =
            (format!("spec.vectorIndexes[{at}]"), &self.vector_attribute.attribute_name);
        check_attribute_name(
            violations,
            format!("{path}.vectorAttribute.attributeName"),
            "an attribute",
            attribute,
        );
        let schema = self.search_schema.iter().map(|it| SearchElement {
            name: it.attribute_name.clone(),
            is_hash: it.search_schema_element_type == ElementType::Hash,
        });
        VectorIndexDraft {
            index: draft_index(violations, &path, (&self.index_name, &[], &self.projection)),
            attribute: attribute.clone(),
            dimensions: self.dimensions,
            distance: match self.distance_function {
                DistanceFunction::Cosine => Distance::Cosine,
                DistanceFunction::DotProduct => Distance::DotProduct,
                DistanceFunction::Euclidean => Distance::Euclidean,
            },
            schema: schema.collect(),
        }
    }

    /// How an index is declared, if it is a vector index.
    pub(crate) fn describing(index: &GlobalIndex) -> Option<Self> {
        let vector = index.vector.as_ref()?;
        let schema = vector.schema.iter().map(|it| SearchSchemaElement {
            attribute_name: it.name.clone(),
            search_schema_element_type: match index.key_schema.partition.contains(it) {
                true => ElementType::Hash,
                false => ElementType::InlineFilter,
            },
        });
        Some(Self {
            index_name: index.name.clone(),
            vector_attribute: VectorAttribute { attribute_name: vector.attribute.clone() },
            dimensions: vector.dimensions.into(),
            distance_function: match vector.distance {
                Distance::Cosine => DistanceFunction::Cosine,
                Distance::DotProduct => DistanceFunction::DotProduct,
                Distance::Euclidean => DistanceFunction::Euclidean,
            },
            search_schema: schema.collect(),
            projection: projection(&index.projection),
        })
    }
}
