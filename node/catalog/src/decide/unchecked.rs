//! The tables that may have been compressed without checksums, so that nothing vouches for their items (ADR 49).

use std::sync::Arc;

use stator_model::TableDescription;

use crate::{Catalog, Change, Decision, FeatureLevel, Meta, Outcome, Refusal};

impl Catalog {
    /// Those that had the class for infrequent access while the cluster was at feature level 14, unless an operator has marked them
    /// as checked. In byte order of their names.
    pub fn unchecked_tables(&self) -> impl Iterator<Item = &Arc<TableDescription>> {
        let is_unchecked = |table: &TableDescription, meta: &Meta| match meta.level {
            FeatureLevel::COMPRESSION => table.may_be_compressed(),
            _ => meta.unchecked_tables.contains(&table.id),
        };
        self.tables().filter(move |table| self.meta().is_some_and(|meta| is_unchecked(table, meta)))
    }

    pub(super) fn mark_checked(&self, name: &str) -> Result<Decision, Refusal> {
        let checked = self.named(name)?.id;
        self.check_level(true, FeatureLevel::CHECKED_COMPRESSION)?;
        let others = self.unchecked_tables().map(|table| table.id).filter(|id| *id != checked);
        let meta = Meta::clone(self.meta().ok_or(Refusal::NotFormed)?);
        let meta = Meta { unchecked_tables: others.collect(), ..meta };
        Ok(Decision { changes: vec![Change::PutMeta(Arc::new(meta))], outcome: Outcome::Set })
    }
}

#[cfg(test)]
mod tests {
    use stator_model::{TableClass, UnixMillis};

    use super::super::testing::{formed, new_table};
    use super::*;
    use crate::{Command, NodeCommand};

    fn run(catalog: &mut Catalog, command: &Command) -> Result<(), Refusal> {
        let decision = catalog.decide(command, UnixMillis(1))?;
        decision.changes.iter().for_each(|change| catalog.apply(change));
        Ok(())
    }

    /// Returns its name.
    fn create(catalog: &mut Catalog, number: u8, class: TableClass) -> String {
        let mut new = new_table(number, 1);
        new.definition.settings.class = class;
        let name = new.name.clone();
        run(catalog, &Command::CreateTable(new.into())).unwrap();
        name
    }

    fn raise(catalog: &mut Catalog, from: FeatureLevel) {
        let to = FeatureLevel::CHECKED_COMPRESSION;
        run(catalog, &Command::Node(NodeCommand::RaiseLevel { from, to })).unwrap();
    }

    fn unchecked(catalog: &Catalog) -> Vec<&str> {
        catalog.unchecked_tables().map(|table| &*table.name).collect()
    }

    #[test]
    fn a_table_of_level_14_is_unchecked_until_it_is_marked_and_a_later_one_never_is() {
        let mut catalog = formed(FeatureLevel::COMPRESSION);
        let old = create(&mut catalog, 1, TableClass::InfrequentAccess);
        create(&mut catalog, 2, TableClass::Standard);
        let mark = Command::MarkChecked(old.clone());
        assert!(matches!(run(&mut catalog, &mark), Err(Refusal::LevelTooLow { .. })));
        assert_eq!(unchecked(&catalog), [&old]);
        raise(&mut catalog, FeatureLevel::COMPRESSION);
        create(&mut catalog, 3, TableClass::InfrequentAccess);
        assert_eq!(unchecked(&catalog), [&old]);
        for _ in 0..2 {
            run(&mut catalog, &mark).unwrap();
            assert_eq!(unchecked(&catalog), [""; 0]);
        }
        let mistyped = run(&mut catalog, &Command::MarkChecked("other".to_owned()));
        assert!(matches!(mistyped, Err(Refusal::TableNotFound { .. })));
    }

    #[test]
    fn a_cluster_that_never_was_at_level_14_has_compressed_nothing() {
        let mut catalog = formed(FeatureLevel::POLICIES);
        create(&mut catalog, 1, TableClass::InfrequentAccess);
        raise(&mut catalog, FeatureLevel::POLICIES);
        assert_eq!(unchecked(&catalog), [""; 0]);
    }
}
