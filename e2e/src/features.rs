//! What a test's tables and nodes have beyond the usual, by its seed.

use serde_json::{Value, json};

/// The name of the vector index.
pub const NEAR: &str = "near";

/// See the module.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Features {
    /// Whether tables are compressed, and change their class.
    pub switches_class: bool,
    /// Whether they have a vector index.
    pub has_vectors: bool,
    /// Whether disks are encrypted.
    pub is_encrypted: bool,
}

impl Features {
    /// Each by one bit of a seed, so that eight seeds in a row have all combinations.
    pub const fn of(seed: u64) -> Self {
        Self {
            switches_class: seed & 1 != 0,
            has_vectors: seed & 2 != 0,
            is_encrypted: seed & 4 != 0,
        }
    }

    /// A seed that has these.
    pub fn seed(self) -> u64 {
        (0..8).find(|seed| Self::of(*seed) == self).unwrap_or_default()
    }
}

/// `TableClass`.
pub const fn class(is_compressed: bool) -> &'static str {
    if is_compressed { "STANDARD_INFREQUENT_ACCESS" } else { "STANDARD" }
}

/// The definition of the index [`NEAR`], of the attribute `at`.
pub fn vector_index() -> Value {
    json!({
        "IndexName": NEAR,
        "VectorAttribute": {"AttributeName": "at"},
        "Dimensions": 1,
        "DistanceFunction": "EUCLIDEAN",
        "Projection": {"ProjectionType": "KEYS_ONLY"},
    })
}

/// A value of `at` that is so far from 0. Floats are exact up to 16 million.
pub fn vector(distance: u64) -> Value {
    json!({"L": [{"N": distance.to_string()}]})
}

/// How many entries a [`search`] finds, at most.
const TOP: usize = 100;

/// The SearchVectors for the entries that are nearest to 0.
pub fn search(table: &str) -> Value {
    json!({"TableName": table, "IndexName": NEAR, "SearchVector": [{"N": "0"}], "TopK": TOP})
}

/// Whether its answer is right for a table whose vectors have these distances.
pub fn finds(answer: &Value, distances: impl IntoIterator<Item = u64>) -> bool {
    let mut distances: Vec<_> = distances.into_iter().collect();
    distances.sort_unstable();
    let expected = distances.into_iter().take(TOP).map(|distance| Some(distance as f64));
    let results = answer.get("SearchResults").and_then(Value::as_array);
    results.is_some_and(|all| all.iter().map(|it| it.get("Score")?.as_f64()).eq(expected))
}
