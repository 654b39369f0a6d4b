//! The rules of a table ("CreateTable", API reference; "Quotas and limits", developer guide), in the order in which the
//! service looks at them.
//!
//! Every rule is looked at, also behind one that is broken: a manifest reports all faults. The service reports the first.

use std::collections::{HashMap, HashSet};

use super::{Fault, Of, TableDefinition, TableDraft};
use crate::{GlobalIndex, KeyType, StreamView, Tags};

mod indexes;
mod keys;
mod tags;
mod throughput;
mod vectors;

/// Faults that are kept of one table.
const MOST: usize = 10;

impl TableDraft {
    /// The table that this defines.
    ///
    /// # Errors
    /// The rules that it breaks: at least one, at most ten.
    pub fn check(&self) -> Result<TableDefinition, Vec<Fault>> {
        let mut check = Check::new(self);
        let stream = check.stream();
        let billing = check.billing(Of::Table, self.throughput.units);
        let on_demand = check.caps(Of::Table, self.throughput.caps);
        check.definitions();
        let key_schema = check.simple_key(Of::Table, &self.key_schema);
        let local_indexes = check.local_indexes();
        let global_indexes = check.global_indexes();
        let global_indexes = check.with_vector_indexes(global_indexes);
        check.used();
        let warm = billing.and_then(|it| check.warm(Of::Table, it, self.throughput.warm));
        let tags = check.tags();
        let parts = (key_schema, local_indexes, global_indexes, billing);
        let (Some(key_schema), Some(local_indexes), Some(global_indexes), Some(billing)) = parts
        else {
            return Err(check.faults);
        };
        let mut settings = self.settings.clone();
        (settings.on_demand, settings.tags) = (on_demand, tags);
        let expiry_attribute = self.expiry_attribute.clone();
        check.finish(TableDefinition {
            key_schema,
            local_indexes,
            global_indexes,
            stream,
            expiry_attribute,
            billing,
            warm,
            settings,
        })
    }

    /// The tags alone.
    ///
    /// # Errors
    /// As [`check`](Self::check).
    pub fn check_tags(&self) -> Result<Tags, Vec<Fault>> {
        let mut check = Check::new(self);
        let tags = check.tags();
        check.finish(tags)
    }

    /// The keys of the tags alone. One may be there several times.
    ///
    /// # Errors
    /// As [`check`](Self::check).
    pub fn check_tag_keys(&self) -> Result<(), Vec<Fault>> {
        let mut check = Check::new(self);
        check.tag_keys();
        check.finish(())
    }

    /// Its one global index or vector index, for a table that serves. Whether it fits that table is for the catalog to say.
    ///
    /// # Errors
    /// As [`check`](Self::check).
    pub fn check_new_index(&self) -> Result<GlobalIndex, Vec<Fault>> {
        let mut check = Check::new(self);
        let index = self.global_indexes.iter().flatten().next();
        let index = index.and_then(|index| check.global_index(Of::Global(0), index));
        match index.or_else(|| check.with_vector_indexes(Some(Vec::new()))?.pop()) {
            Some(index) => check.finish(index),
            None => Err(check.faults),
        }
    }
}

/// A draft, and the faults that were found in it.
struct Check<'a> {
    draft: &'a TableDraft,
    /// The types of the attributes that are defined.
    types: HashMap<&'a str, KeyType>,
    faults: Vec<Fault>,
}

impl<'a> Check<'a> {
    fn new(draft: &'a TableDraft) -> Self {
        let mut types = HashMap::new();
        for attribute in &draft.attributes {
            types.entry(attribute.name.as_str()).or_insert(attribute.key_type);
        }
        Self { draft, types, faults: Vec::new() }
    }

    fn add(&mut self, fault: Fault) {
        if self.faults.len() < MOST {
            self.faults.push(fault);
        }
    }

    fn finish<T>(self, checked: T) -> Result<T, Vec<Fault>> {
        if self.faults.is_empty() { Ok(checked) } else { Err(self.faults) }
    }

    fn stream(&mut self) -> Option<StreamView> {
        let stream = self.draft.stream?;
        match (stream.is_on, stream.view) {
            (true, None) => self.add(Fault::StreamWithoutView),
            (false, Some(_)) => self.add(Fault::ViewWithoutStream),
            (true, Some(_)) | (false, None) => {}
        }
        stream.view
    }

    /// Every attribute is defined once.
    fn definitions(&mut self) {
        let mut seen = HashSet::new();
        let draft = self.draft;
        let twice = draft.defined().enumerate().filter(|(_, name)| !seen.insert(*name));
        twice.take(MOST).for_each(|(at, _)| self.add(Fault::DefinedTwice(at)));
    }

    /// Every attribute that is defined is in a key.
    fn used(&mut self) {
        let draft = self.draft;
        let used: HashSet<&str> = draft.keys_used().into_iter().collect();
        let idle = draft.defined().enumerate().filter(|(_, name)| !used.contains(name));
        idle.take(MOST).for_each(|(at, _)| self.add(Fault::NotUsed(at)));
    }
}
