//! The rules of indexes.

use std::collections::HashSet;

use super::Check;
use crate::definition::{Fault, GlobalIndexDraft, IndexDraft, Of, ProjectionDraft, ProjectionType};
use crate::{GlobalIndex, KeyAttribute, LocalIndex, LocalIndexId, Projection, TableId, limits};

impl Check<'_> {
    /// The local indexes; `None` if there is a fault in one.
    pub(super) fn local_indexes(&mut self) -> Option<Vec<LocalIndex>> {
        let Some(indexes) = &self.draft.local_indexes else { return Some(Vec::new()) };
        if indexes.is_empty() {
            self.add(Fault::NoLocalIndexes);
        }
        if !indexes.is_empty() && self.draft.key_schema.len() == 1 {
            self.add(Fault::LocalWithoutSortKey);
        }
        let mut names = HashSet::new();
        let mut checked = Vec::new();
        for ((at, index), id) in indexes.iter().enumerate().zip(1..).take(limits::LOCAL_INDEXES) {
            let of = Of::Local(at);
            if !names.insert(&index.name) {
                self.add(Fault::NameTaken(of));
            }
            let sort = self.sort_key(of, index);
            let projection = self.projection(of, &index.projection);
            checked.push(sort.zip(projection).map(|(sort, projection)| LocalIndex {
                id: LocalIndexId(id),
                name: index.name.clone(),
                sort,
                projection,
            }));
        }
        if indexes.len() > limits::LOCAL_INDEXES {
            self.add(Fault::LocalIndexes(indexes.len()));
        }
        checked.into_iter().collect()
    }

    /// The sort key of a local index.
    fn sort_key(&mut self, of: Of, index: &IndexDraft) -> Option<KeyAttribute> {
        let schema = self.simple_key(of, &index.key_schema);
        let own = index.key_schema.first().map(|element| &element.name);
        let tables = self.draft.key_schema.first().map(|element| &element.name);
        if own.is_some() && tables.is_some() && own != tables {
            self.add(Fault::OtherPartitionKey(of));
        }
        if index.key_schema.len() == 1 {
            self.add(Fault::NoSortKey(of));
        }
        schema?.sort
    }

    /// The global indexes; `None` if there is a fault in one.
    pub(super) fn global_indexes(&mut self) -> Option<Vec<GlobalIndex>> {
        let Some(indexes) = &self.draft.global_indexes else { return Some(Vec::new()) };
        if indexes.is_empty() {
            self.add(Fault::NoGlobalIndexes);
        }
        if indexes.len() > limits::GLOBAL_INDEXES {
            self.add(Fault::GlobalIndexes(indexes.len()));
        }
        let local = self.draft.local_indexes.iter().flatten();
        let mut names: HashSet<&str> = local.clone().map(|index| index.name.as_str()).collect();
        let mut checked = Vec::new();
        for (at, index) in indexes.iter().enumerate().take(limits::GLOBAL_INDEXES) {
            if !names.insert(&index.index.name) {
                self.add(Fault::NameTaken(Of::Global(at)));
            }
            checked.push(self.global_index(Of::Global(at), index));
        }
        let projections = local.chain(indexes.iter().map(|it| &it.index)).map(|it| &it.projection);
        let included = projections.filter_map(|projection| projection.names.as_ref()).map(Vec::len);
        let count = included.sum();
        if count > limits::INCLUDED_ATTRIBUTES {
            self.add(Fault::Included(count));
        }
        checked.into_iter().collect()
    }

    /// One of them. It gets its id from the catalog.
    pub(super) fn global_index(&mut self, of: Of, draft: &GlobalIndexDraft) -> Option<GlobalIndex> {
        let GlobalIndexDraft { index, throughput } = draft;
        let key_schema = self.global_key(of, &index.key_schema);
        let projection = self.projection(of, &index.projection);
        let billing = self.billing(of, throughput.units);
        let on_demand = self.caps(of, throughput.caps);
        let warm = billing.and_then(|billing| self.warm(of, billing, throughput.warm));
        Some(GlobalIndex {
            id: TableId::from_bytes([0; 16]),
            name: index.name.clone(),
            key_schema: key_schema?,
            projection: projection?,
            billing: billing?,
            on_demand,
            warm,
            unit_changes: crate::UnitChanges::default(),
            filling: None,
            vector: None,
        })
    }

    pub(super) fn projection(&mut self, of: Of, draft: &ProjectionDraft) -> Option<Projection> {
        let fault = match (draft.kind, &draft.names) {
            (None, _) => Fault::NoProjection(of),
            (Some(ProjectionType::All), None) => return Some(Projection::All),
            (Some(ProjectionType::KeysOnly), None) => return Some(Projection::KeysOnly),
            (Some(ProjectionType::Include), Some(names)) => {
                let mut seen = HashSet::new();
                if names.iter().all(|name| seen.insert(name)) {
                    return Some(Projection::Include(names.clone()));
                }
                Fault::IncludedTwice(of)
            }
            (Some(ProjectionType::Include), None) => Fault::NothingIncluded(of),
            (Some(ProjectionType::All | ProjectionType::KeysOnly), Some(_)) => {
                Fault::IncludedAnyway(of)
            }
        };
        self.add(fault);
        None
    }
}
