//! The rules of vector indexes.

use std::collections::HashSet;
use std::sync::Arc;

use super::Check;
use crate::definition::{BillingMode, Fault, Of, SearchElement, VectorFault, VectorIndexDraft};
use crate::vector::{VectorConflict, VectorIndex, check_together};
use crate::{
    Billing, GlobalIndex, KeyAttribute, KeyAttributes, OnDemandCaps, TableId, UnitChanges, limits,
};

impl Check<'_> {
    /// The global indexes, and the vector indexes behind them; `None` if there is a fault in one.
    pub(super) fn with_vector_indexes(
        &mut self,
        global: Option<Vec<GlobalIndex>>,
    ) -> Option<Vec<GlobalIndex>> {
        let Some(drafts) = &self.draft.vector_indexes else { return global };
        if drafts.is_empty() {
            self.add(Fault::NoVectorIndexes);
        } else if self.draft.mode == BillingMode::Provisioned {
            self.add(Fault::Vectors(VectorConflict::Provisioned));
        }
        let (mut all, local) = (global?, self.draft.local_indexes.iter().flatten());
        for (at, draft) in drafts.iter().enumerate().take(limits::VECTOR_INDEXES + 1) {
            let mut names = all.iter().map(|it| &it.name).chain(local.clone().map(|it| &it.name));
            if names.any(|name| *name == draft.index.name) {
                self.add(Fault::NameTaken(Of::Vector(at)));
            }
            all.extend(self.vector_index(at, draft));
        }
        if let Err(conflict) = check_together(&all, |name| self.types.contains_key(name)) {
            self.add(Fault::Vectors(conflict));
        }
        let of_local = local.filter_map(|it| it.projection.names.as_ref()).map(Vec::len);
        let count = of_local.chain(all.iter().map(GlobalIndex::included)).sum();
        if count > limits::INCLUDED_ATTRIBUTES {
            self.add(Fault::Included(count));
        }
        self.faults.is_empty().then_some(all)
    }

    fn vector_index(&mut self, at: usize, draft: &VectorIndexDraft) -> Option<GlobalIndex> {
        let typed = |SearchElement { name, .. }: &SearchElement| {
            Some(KeyAttribute { name: name.clone(), key_type: *self.types.get(name.as_str())? })
        };
        let schema: Option<Vec<_>> = draft.schema.iter().map(typed).collect();
        let partition: Vec<_> =
            draft.schema.iter().filter(|it| it.is_hash).filter_map(typed).collect();
        let dimensions =
            u16::try_from(draft.dimensions).ok().filter(|it| (1..=limits::DIMENSIONS).contains(it));
        let mut seen = HashSet::new();
        for (is_broken, fault) in [
            (dimensions.is_none(), VectorFault::Dimensions),
            (schema.is_none(), VectorFault::NotDefined),
            (!draft.schema.iter().all(|it| seen.insert(&it.name)), VectorFault::Twice),
            (partition.len() > 1, VectorFault::Hashes),
            (draft.schema.len() - partition.len() > limits::INLINE_FILTERS, VectorFault::Filters),
        ] {
            if is_broken {
                self.add(Fault::Vector(at, fault));
            }
        }
        Some(GlobalIndex {
            id: TableId::from_bytes([0; 16]),
            name: draft.index.name.clone(),
            key_schema: KeyAttributes { partition, sort: Vec::new() },
            projection: self.projection(Of::Vector(at), &draft.index.projection)?,
            billing: Billing::PayPerRequest,
            unit_changes: UnitChanges::default(),
            on_demand: OnDemandCaps::default(),
            warm: None,
            filling: None,
            vector: Some(Arc::new(VectorIndex {
                attribute: draft.attribute.clone(),
                dimensions: dimensions?,
                distance: draft.distance,
                schema: schema?,
            })),
        })
    }
}
