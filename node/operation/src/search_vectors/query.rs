//! What a search asks of a partition, and what that answers.

use std::sync::Arc;

use bytes::Bytes;
use stator_expression::Condition;
use stator_model::binary::BinaryItem;
use stator_model::vector::VectorIndex;
use stator_model::{AttributeValue, ItemView, SharedItem, to_item_of};
use stator_protocol::ApiError;

/// Bytes of the items in an answer, as for BatchGetItem.
const ANSWER_BYTES: usize = 16 << 20;

/// What a search looks for.
#[derive(Debug, PartialEq, Eq)]
pub struct VectorQuery {
    /// The index.
    pub index: Arc<VectorIndex>,
    /// The vector, packed.
    pub vector: Bytes,
    /// `TopK`.
    pub count: usize,
    /// The conditions on inline filters.
    pub filter: Option<Condition>,
    /// The attributes that are wanted; if there are none, all but the vector.
    pub shown: Vec<String>,
}

/// The nearest entries of what was searched.
#[derive(Clone, Default)]
pub struct Hits {
    /// What is wanted of each after its [rank](stator_model::vector::Distance::score), the nearest first.
    pub nearest: Vec<(f64, SharedItem)>,
    /// Bytes of the entries that were read.
    pub examined: u64,
    /// From where on the range was not searched.
    pub unseen: Option<Bytes>,
}

impl Hits {
    /// Takes an entry in, if it passes the filter and is among the nearest. `rank` gets its packed vector.
    pub fn examine(
        &mut self,
        query: &VectorQuery,
        entry: &dyn ItemView,
        rank: impl FnOnce(&[u8]) -> f64,
    ) {
        let VectorQuery { index, filter, shown, .. } = query;
        self.examined += u64::from(entry.size().0);
        let searched = to_item_of(entry, &|name| {
            name == index.attribute || filter.is_some() && index.uses(name)
        });
        let is_shown = |name: &str| match shown.is_empty() {
            true => name != index.attribute,
            false => shown.iter().any(|it| it == name),
        };
        if let Some(AttributeValue::B(vector)) = searched.get(&index.attribute)
            && filter.as_ref().is_none_or(|it| it.holds(&searched))
        {
            self.offer(query, rank(vector), || {
                Arc::new(BinaryItem::of(&to_item_of(entry, &is_shown)))
            });
        }
    }

    /// Whether an entry with this rank would be among the nearest.
    pub fn has_room_for(&self, query: &VectorQuery, rank: f64) -> bool {
        self.nearest.get(query.count - 1).is_none_or(|(last, _)| rank < *last)
    }

    pub(crate) fn offer(
        &mut self,
        query: &VectorQuery,
        rank: f64,
        entry: impl FnOnce() -> SharedItem,
    ) {
        if rank.is_finite() && self.has_room_for(query, rank) {
            self.nearest.insert(self.nearest.partition_point(|it| it.0 <= rank), (rank, entry()));
            self.nearest.truncate(query.count);
        }
    }

    pub(crate) fn bytes(&self) -> usize {
        self.nearest.iter().map(|(_, entry)| entry.size().0 as usize).sum()
    }

    pub(crate) fn check_size(&self) -> Result<(), ApiError> {
        if self.bytes() > ANSWER_BYTES {
            return Err(ApiError::validation(
                "The search results exceed 16 MB: use a smaller TopK, or a ProjectionExpression",
            ));
        }
        Ok(())
    }
}
