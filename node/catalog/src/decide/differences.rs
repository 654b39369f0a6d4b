//! The tables that differ from their archives (ADR 55). A difference ends with its release, or with its table.

use std::sync::Arc;

use stator_model::{Difference, TableDescription, TableId};

use crate::{Catalog, Change, Decision, FeatureLevel, Meta, Outcome, Refusal};

/// Differences that name keys, at most. All are in one record.
const WITH_KEYS: usize = 100;

impl Catalog {
    /// All of them, with their tables.
    pub fn differences(&self) -> impl Iterator<Item = (&Arc<TableDescription>, &Difference)> {
        let noted = self.meta().into_iter().flat_map(|meta| &meta.differences);
        noted.filter_map(|difference| Some((self.named_table(&difference.table)?, difference)))
    }

    /// That of a table.
    pub fn difference(&self, table: TableId) -> Option<&Difference> {
        self.differences().map(|(_, it)| it).find(|it| it.table == table)
    }

    pub(super) fn note_difference(&self, found: &Difference) -> Result<Decision, Refusal> {
        self.check_level(true, FeatureLevel::PROOFS)?;
        self.change_differences(|all| {
            match all.iter_mut().find(|it| it.table == found.table) {
                Some(known) => known.merge(found),
                None => all.push(found.clone()),
            }
            all.iter_mut().skip(WITH_KEYS).for_each(|it| it.keys.0.clear());
        })
    }

    pub(super) fn release_difference(&self, table: TableId) -> Result<Decision, Refusal> {
        self.change_differences(|all| all.retain(|it| it.table != table))
    }

    fn change_differences(
        &self,
        change: impl FnOnce(&mut Vec<Difference>),
    ) -> Result<Decision, Refusal> {
        let meta = self.meta().ok_or(Refusal::NotFormed)?;
        let mut differences: Vec<_> = self.differences().map(|(_, it)| it.clone()).collect();
        change(&mut differences);
        let changed =
            (differences != meta.differences).then(|| Meta { differences, ..Meta::clone(meta) });
        let changes = changed.map(|meta| Change::PutMeta(Arc::new(meta))).into_iter().collect();
        Ok(Decision { changes, outcome: Outcome::Set })
    }
}
