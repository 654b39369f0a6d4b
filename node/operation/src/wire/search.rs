//! Searches of vector indexes, and what they find.

use std::sync::Arc;

use bytes::Bytes;
use prost::Message;
use stator_expression::wire::{Program, Reader, Tables, Writer};
use stator_model::KeyRange;
use stator_model::vector::{VectorIndex, unpack};

use super::part::{RangeMessage, range, range_message};
use super::{Error, found};
use crate::read::Place;
use crate::search_vectors::{Hits, MOST_RESULTS, VectorQuery};

#[derive(Clone, PartialEq, Message)]
pub(super) struct SearchMessage {
    #[prost(message, optional, tag = "1")]
    range: Option<RangeMessage>,
    #[prost(bytes = "bytes", tag = "2")]
    vector: Bytes,
    #[prost(uint64, tag = "3")]
    count: u64,
    #[prost(message, optional, tag = "4")]
    filter: Option<Program>,
    #[prost(message, optional, tag = "5")]
    tables: Option<Tables>,
    #[prost(string, repeated, tag = "6")]
    shown: Vec<String>,
}

impl SearchMessage {
    pub(super) fn new(range: &KeyRange, query: &VectorQuery) -> Self {
        let mut writer = Writer::default();
        Self {
            range: Some(range_message(range)),
            vector: query.vector.clone(),
            count: query.count as u64,
            filter: query.filter.as_ref().map(|it| writer.condition(it)),
            tables: Some(writer.finish()),
            shown: query.shown.clone(),
        }
    }

    pub(super) fn place(self, index: &Arc<VectorIndex>) -> Result<Place, Error> {
        let fits = self.vector.len() == usize::from(index.dimensions) * size_of::<f32>();
        if !fits || !unpack(&self.vector).all(f32::is_finite) {
            return Err(Error::Field("vector"));
        }
        let count = usize::try_from(self.count).ok().filter(|it| (1..=MOST_RESULTS).contains(it));
        let reader = Reader::new(self.tables.unwrap_or_default())?;
        let query = VectorQuery {
            index: Arc::clone(index),
            vector: self.vector,
            count: count.ok_or(Error::Field("count"))?,
            filter: self.filter.map(|it| reader.condition(&it)).transpose()?,
            shown: self.shown,
        };
        Ok(Place::Near(range(self.range.ok_or(Error::Field("range"))?)?, Arc::new(query)))
    }
}

#[derive(Clone, PartialEq, Message)]
pub(super) struct HitsMessage {
    #[prost(double, repeated, tag = "1")]
    ranks: Vec<f64>,
    #[prost(bytes = "bytes", repeated, tag = "2")]
    entries: Vec<Bytes>,
    #[prost(uint64, tag = "3")]
    examined: u64,
    #[prost(bytes = "bytes", optional, tag = "4")]
    unseen: Option<Bytes>,
}

impl HitsMessage {
    pub(super) fn new(hits: &Hits) -> Self {
        let (ranks, entries) =
            hits.nearest.iter().map(|(rank, entry)| (*rank, found::bytes(entry))).unzip();
        Self { ranks, entries, examined: hits.examined, unseen: hits.unseen.clone() }
    }

    pub(super) fn hits(self, range: &KeyRange, query: &VectorQuery) -> Result<Hits, Error> {
        let Self { ranks, entries, examined, unseen } = self;
        if ranks.len() != entries.len() || ranks.len() > query.count {
            return Err(Error::Field("entries"));
        }
        if unseen.as_ref().is_some_and(|border| range.cut(border).is_none()) {
            return Err(Error::Field("unseen"));
        }
        let all = ranks
            .into_iter()
            .zip(entries)
            .map(|(rank, entry)| Ok((rank, found::item("entry", entry)?)));
        Ok(Hits { nearest: all.collect::<Result<_, Error>>()?, examined, unseen })
    }
}
