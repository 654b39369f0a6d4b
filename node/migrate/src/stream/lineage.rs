//! Which shards may be read, and up to when a stream has been read. All changes of a key are in one line of parents and children.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use crate::Millis;

pub(super) const HOUR: Millis = 3_600_000;
/// How long the children of a shard that has ended may be missing from the list.
const CHILDREN_APPEAR: Millis = 60_000;

/// A shard as DescribeStream lists it.
pub(super) struct Listed {
    pub(super) id: String,
    pub(super) parent: Option<String>,
    pub(super) is_closed: bool,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct Shard {
    parent: Option<String>,
    /// The sequence number and the time of the last record that was read.
    pub(super) last: Option<(String, Millis)>,
    /// Its records up to this time have been read.
    pub(super) as_of: Millis,
    pub(super) has_ended: bool,
}

#[derive(Debug, Serialize, Deserialize)]
pub(super) struct Lineage {
    pub(super) shards: BTreeMap<String, Shard>,
    listed_at: Millis,
}

impl Lineage {
    /// Begins with all records that the stream has.
    pub(super) fn from_start(listed: &[Listed], at: Millis) -> Self {
        let shard = |it: &Listed| Shard {
            parent: it.parent.clone(),
            last: None,
            as_of: at,
            has_ended: false,
        };
        Self { shards: listed.iter().map(|it| (it.id.clone(), shard(it))).collect(), listed_at: at }
    }

    /// Skips what a copy that begins later has anyway. The pages of a list differ in age, so a closed shard may have a parent that seems
    /// open: then both are read, or else the older images would win.
    pub(super) fn skip_closed(&mut self, listed: &[Listed]) {
        let closed: BTreeSet<_> =
            listed.iter().filter(|it| it.is_closed).map(|it| &it.id).collect();
        loop {
            let mut skipped = self.readable();
            skipped.retain(|(id, _)| closed.contains(id));
            if skipped.is_empty() {
                return;
            }
            self.shards
                .extend(skipped.into_iter().map(|(id, it)| (id, Shard { has_ended: true, ..it })));
        }
    }

    /// Adds new shards, and forgets those that are long gone.
    ///
    /// # Errors
    /// The id of a parent that was never listed. Nothing is changed then.
    pub(super) fn update(&mut self, listed: &[Listed], at: Millis) -> Result<(), String> {
        let mut new = Self::from_start(listed, self.as_of()).shards;
        let is_known = |id: &String| self.shards.contains_key(id);
        let mut parents =
            listed.iter().filter(|it| !is_known(&it.id)).filter_map(|it| it.parent.as_ref());
        if let Some(parent) = parents.find(|id| !is_known(id) && !new.contains_key(*id)) {
            return Err(parent.clone());
        }
        self.shards
            .retain(|id, it| !it.has_ended || new.contains_key(id) || at < it.as_of + 48 * HOUR);
        new.append(&mut self.shards);
        *self = Self { shards: new, listed_at: at };
        Ok(())
    }

    pub(super) fn readable(&self) -> Vec<(String, Shard)> {
        let parent = |shard: &Shard| self.shards.get(shard.parent.as_ref()?);
        let ready = self
            .shards
            .iter()
            .filter(|(_, it)| !it.has_ended && parent(it).is_none_or(|it| it.has_ended));
        ready.map(|(id, shard)| (id.clone(), shard.clone())).collect()
    }

    /// All records up to this time have been read.
    pub(super) fn as_of(&self) -> Millis {
        let parents: BTreeSet<_> =
            self.shards.values().filter_map(|it| it.parent.as_ref()).collect();
        let awaits_children =
            |id, it: &Shard| !parents.contains(id) && self.listed_at < it.as_of + CHILDREN_APPEAR;
        let childless =
            self.shards.iter().filter(|(id, it)| it.has_ended && awaits_children(*id, it));
        // The records of a shard that waits are younger than those of its parent.
        let readable = self.readable().into_iter().map(|(_, it)| it.as_of);
        childless.map(|(_, it)| it.as_of).chain(readable).fold(self.listed_at, Millis::min)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// `ab` is a child of `a`, and a dot closes a shard.
    fn list(text: &str) -> Vec<Listed> {
        let shard = |word: &str| {
            let id = word.trim_end_matches('.');
            let parent = Some(id[..id.len() - 1].to_owned()).filter(|it| !it.is_empty());
            Listed { id: id.to_owned(), parent, is_closed: id != word }
        };
        text.split(' ').map(shard).collect()
    }

    fn readable(lineage: &Lineage) -> Vec<String> {
        lineage.readable().into_iter().map(|(id, _)| id).collect()
    }

    fn end(lineage: &mut Lineage, id: &str) {
        lineage.shards.get_mut(id).unwrap().has_ended = true;
    }

    #[test]
    fn a_closed_shard_is_skipped_only_with_all_its_ancestors() {
        let listed = list("aaaa aaa. aa. b ba. baa");
        let mut lineage = Lineage::from_start(&listed, 0);
        lineage.skip_closed(&listed);
        assert_eq!(readable(&lineage), ["aaaa", "b"]);
        end(&mut lineage, "b");
        assert_eq!(readable(&lineage), ["aaaa", "ba"]);
    }

    #[test]
    fn time_stands_still_until_the_children_are_read() {
        let mut lineage = Lineage::from_start(&list("a"), 10);
        end(&mut lineage, "a");
        lineage.update(&list("a."), 20).unwrap();
        assert_eq!(lineage.as_of(), 10);
        lineage.update(&list("aa ab"), 30).unwrap();
        assert_eq!((lineage.as_of(), readable(&lineage).len()), (10, 2));
        lineage.shards.values_mut().for_each(|it| it.as_of = 40);
        assert_eq!(lineage.as_of(), 30);
    }

    #[test]
    fn a_gap_in_the_lineage_is_named() {
        let mut lineage = Lineage::from_start(&list("a"), 0);
        assert_eq!(lineage.update(&list("aaa"), 1), Err("aa".to_owned()));
        assert_eq!(readable(&lineage), ["a"]);
    }
}
