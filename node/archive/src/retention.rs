//! Deletes what nothing needs of a table's archive, and nothing else.

use std::collections::{BTreeMap, BTreeSet};

use stator_model::{ArchivedTable, KeyRange, Timestamp, UnixMillis, Until, planted};

use crate::cover::END;
use crate::names::PackName;
use crate::object::Extent;
use crate::plan::{Prefer, Survey};
use crate::{Archive, Error, Listed, names};

/// An object stays so long after it was stored, and after it has left the window: what began to need it in the meantime is known by
/// then, whatever clocks say.
pub const GRACE_MILLIS: u64 = 12 * 60 * 60 * 1000;

/// What is needed of a table's archive. By default nothing.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Needs {
    /// All instants from this moment on, with those to come.
    pub from: Option<UnixMillis>,
    /// These instants.
    pub instants: Vec<Until>,
    /// As much of this one as there is: it lies before a break, and other ranges may have had a gap then.
    pub before_break: Option<Until>,
}

impl Needs {
    /// All instants from this moment on, too.
    pub fn add_from(&mut self, moment: UnixMillis) {
        self.from = Some(self.from.map_or(moment, |from| from.min(moment)));
    }
}

/// What stays.
struct Kept {
    /// Bases, and packs.
    names: BTreeSet<String>,
    /// All packs that have anything after this.
    log_after: Timestamp,
    /// The times of the shares that are needed. Packs of the table may have taken their place by now.
    shares: Vec<PackName>,
}

impl Kept {
    fn has_time_of(&self, pack: PackName) -> bool {
        let overlaps = |share: &PackName| pack.after < share.until && share.after < pack.until;
        pack.until > self.log_after || self.shares.iter().any(overlaps)
    }
}

impl Archive {
    /// Deletes all objects of a table that are not needed; returns how many.
    ///
    /// # Errors
    /// If the store fails. [`Error::Unrestorable`] if something that is needed is damaged or missing: then nothing is deleted, because
    /// other objects may help.
    pub async fn retain(
        &self,
        table: &ArchivedTable,
        needs: &Needs,
        now: UnixMillis,
    ) -> Result<usize, Error> {
        // IMPORTANT: before it is worked out what is needed. What comes later is not looked at, and stays.
        let listed = self.list(&names::table(table)).await?;
        let kept = self.kept(table, needs).await?;
        let is_young = |it: &Listed| it.stored.0 + GRACE_MILLIS > now.0;
        let mut folders: BTreeMap<&str, Vec<&Listed>> = BTreeMap::new();
        listed.iter().for_each(|it| folders.entry(names::folder(&it.name)).or_default().push(it));

        let bases = folders.remove(&*names::bases(table)).unwrap_or_default();
        let (staying, mut going): (Vec<_>, Vec<_>) =
            bases.into_iter().partition(|it| is_young(it) || kept.names.contains(&it.name));
        let staying: BTreeSet<_> = staying.iter().map(|it| names::parts(table, &it.name)).collect();
        let mut about = folders.remove(&*names::about(table)).unwrap_or_default();
        let (log, parts) = (names::log(table), names::all_parts(table));
        for (folder, objects) in folders {
            if names::folder(folder) == log {
                let is_unneeded = |it: &Listed| {
                    PackName::read(&it.name).is_some_and(|pack| !kept.has_time_of(pack))
                        && !kept.names.contains(&it.name)
                };
                going.extend(objects.into_iter().filter(|it| !is_young(it) && is_unneeded(it)));
            } else if names::folder(folder) == parts
                && !staying.contains(folder)
                && !objects.iter().any(|it| is_young(it))
            {
                going.extend(objects);
            }
        }
        // The newest description goes last of all.
        if going.len() + about.len() < listed.len()
            || *needs != Needs::default()
            || self.shares(table).await?.iter().any(|it| matches!(it.share, Some(Ok(_))))
        {
            about.pop();
        }
        going.extend(about.into_iter().filter(|it| !is_young(it)));
        for object in &going {
            self.bucket().delete(&object.name).await?;
        }
        Ok(going.len())
    }

    async fn kept(&self, table: &ArchivedTable, needs: &Needs) -> Result<Kept, Error> {
        let mut kept = Kept { names: BTreeSet::new(), log_after: END, shares: Vec::new() };
        if *needs == Needs::default() {
            return Ok(kept);
        }
        let mut survey = Survey::new(self, table, KeyRange::ALL).await?;
        let mut wanted: Vec<_> =
            needs.instants.iter().map(|it| (*it, Prefer::Nearest, true)).collect();
        wanted.extend(needs.before_break.map(|until| (until, Prefer::Nearest, false)));
        if let Some(from) = needs.from {
            let from = Timestamp::before(UnixMillis(from.0.saturating_sub(GRACE_MILLIS)));
            kept.log_after = from;
            for base in survey.bases.iter().filter(|base| base.extent.until >= from) {
                kept.names.insert(base.name.clone());
                kept.log_after = kept.log_after.min(base.extent.after);
            }
            // The window may begin before the archive does, or in a gap. The end is needed even if uploads have stood still for long.
            wanted.extend([
                (Until::At(from), Prefer::Later, false),
                (Until::End, Prefer::Nearest, false),
            ]);
        }
        for (until, prefer, must_be_whole) in wanted {
            let (pieces, is_whole) = survey.pieces(until, prefer).await?;
            if !is_whole && (must_be_whole || !survey.unreadable().is_empty()) {
                return Err(self.unrestorable(table).await);
            }
            for piece in pieces {
                kept.names.insert(piece.base.name.clone());
                for found in piece.sections.iter().filter(|_| !planted!(NeededLogDeleted)) {
                    kept.names.insert(found.pack.name.clone());
                    let shared = found.pack.share_of.map(|_| &found.section.extent);
                    kept.shares.extend(PackName::spanning(shared.into_iter(), false));
                }
            }
        }
        // Without its mark, bases would serve instants on its other side.
        let bases = survey.bases.iter().filter(|base| kept.names.contains(&base.name));
        let staying: Vec<_> = bases.map(|base| &base.extent).collect();
        for base in survey.bases.iter().filter(|base| base.is_break) {
            let Extent { range, after, .. } = &base.extent;
            if staying.iter().any(|it| it.after < *after && !it.range.intersect(range).is_empty()) {
                kept.names.insert(base.name.clone());
            }
        }
        Ok(kept)
    }
}
