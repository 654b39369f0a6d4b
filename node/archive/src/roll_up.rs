//! Makes few packs of the many small ones and the shares of an hour, so that a month of log is a short listing, and lies in the
//! folder of its table.
//!
//! A small pack is deleted only if packs that were rolled up an hour ago or earlier have all that it has. So a pack that comes late
//! is not lost, a reader has an hour to finish, and two nodes may do this at the same time.

use std::collections::{BTreeMap, BTreeSet};

use stator_model::{ArchivedTable, KeyRange, Timestamp, UnixMillis, planted};

use crate::archive::AT_ONCE;
use crate::cover::{self, END};
use crate::join::Joining;
use crate::log::{FoundPack, FoundSection, Log};
use crate::object::Extent;
use crate::{Archive, Error, RolledShares, names};

const HOUR_MILLIS: u64 = 60 * 60 * 1000;
/// How long after its end an hour is rolled up: few packs come later.
const SETTLED_MILLIS: u64 = 10 * 60 * 1000;

impl Archive {
    /// Rolls up the hours of a table's log that are over. Of what was rolled up before, it deletes the table's own packs, and adds
    /// the shares to `shares`.
    ///
    /// # Errors
    /// If the store fails. After a damaged object it goes on with the other hours, and returns that error in the end.
    pub async fn roll_up(
        &self,
        table: &ArchivedTable,
        now: UnixMillis,
        shares: &mut RolledShares,
    ) -> Result<(), Error> {
        let mut hours: BTreeMap<String, Vec<FoundPack>> = BTreeMap::new();
        for pack in self.packs(table).await? {
            let hour = match pack.share {
                Some(_) => pack.says.hour(),
                None => names::last(names::folder(&pack.listed.name)).to_owned(),
            };
            hours.entry(hour).or_default().push(pack);
        }
        let mut outcome = Ok(());
        for (hour, packs) in hours {
            match self.roll_hour((table, &hour), packs, now, shares).await {
                Err(error) if error.unreadable().is_some() => outcome = Err(error),
                done => done?,
            }
        }
        outcome
    }

    async fn roll_hour(
        &self,
        (table, hour): (&ArchivedTable, &str),
        packs: Vec<FoundPack>,
        now: UnixMillis,
        shares: &mut RolledShares,
    ) -> Result<(), Error> {
        let (rolled, mut small): (Vec<_>, Vec<_>) =
            packs.into_iter().partition(|it| it.says.is_rolled);
        small.retain(|pack| {
            let end = (pack.says.until.millis().0 / HOUR_MILLIS + 1) * HOUR_MILLIS;
            let is_small = pack.share.is_some() || pack.listed.bytes < self.sizes.object as u64 / 2;
            is_small && now.0 >= end + SETTLED_MILLIS
        });
        let is_alone = rolled.is_empty() && matches!(&*small, [only] if only.share.is_none());
        if small.is_empty() || is_alone {
            return Ok(());
        }
        let is_old = rolled.iter().all(|pack| now.0 >= pack.listed.stored.0 + HOUR_MILLIS);
        // IMPORTANT: with data keys from the bucket. A pack whose key is only in memory replaces none.
        let rolled = self.verifier_with_findings().0.all_of(rolled).await?;
        let small = self.all_of(small).await?;
        let lacking = small.sections.iter().filter(|found| !has(&rolled, &found.section.extent));
        let lacking: Vec<_> = lacking.cloned().collect();
        let (left, mut done) = (packs_of(&lacking), packs_of(&small.sections));
        done.retain(|pack| is_old && (!left.contains(pack) || planted!(LatePackRolledAway)));
        if !done.is_empty() {
            // They are the only copy from now on.
            let frames: Vec<_> = rolled.sections.iter().flat_map(FoundSection::frames).collect();
            for frames in frames.chunks(AT_ONCE) {
                self.read(frames).await?;
            }
        }
        for (name, is_shared) in done {
            match is_shared {
                true => shares.insert(name, table.id),
                false => self.bucket().delete(&name).await?,
            }
        }
        if left.len() > 1 || left.iter().any(|(_, is_shared)| *is_shared) {
            let mut joining = Joining::new(lacking);
            while let Some(draft) = joining.next(self).await? {
                self.put_sections(table, draft, Some(hour)).await?;
            }
        }
        Ok(())
    }

    async fn all_of(&self, packs: Vec<FoundPack>) -> Result<Log, Error> {
        let mut log = Log::new(packs, KeyRange::ALL);
        log.read(self, Timestamp::ZERO, END).await?;
        Ok(log)
    }
}

/// The names of the packs that have these sections, and whether each is shared.
fn packs_of(sections: &[FoundSection]) -> BTreeSet<(String, bool)> {
    sections.iter().map(|it| (it.pack.name.clone(), it.pack.share_of.is_some())).collect()
}

/// Whether a log has all changes of an extent.
fn has(log: &Log, extent: &Extent) -> bool {
    let (_, extents) = log.within(&extent.range);
    let reach = |slice: &KeyRange| cover::reach(&extents, slice, extent.after, extent.until).until;
    let slices = cover::slices(&extent.range, extents.iter().map(|it| &it.range));
    slices.iter().all(|slice| reach(slice) >= extent.until)
}
