//! Uploads the items of each partition that is led here, whenever its range needs a new base.
//!
//! Each part is read from a view of its own, so that no view lives long. A new leader begins anew.

use std::collections::BTreeMap;
use std::time::Duration;

use stator_archive::Error;
use stator_model::archive::DAY_MILLIS;
use stator_model::{
    ArchivedTable, DEFAULT_STORE, PartitionId, TableDescription, Timestamp, UnixMillis, Until,
    planted,
};
use stator_replica::ReplicaHandle;
use stator_replica::archive::{BaseNote, Progress, Source};

use super::packs::{Led, failed, look, note};
use super::state::Upload;
use super::{Store, store};
use crate::archive::Archives;
use crate::base::Backoff;
use crate::{Environment, Observation, within};

/// A base serves so long at most.
const OLDEST_MILLIS: u64 = 30 * DAY_MILLIS;
/// How long to wait for a pack before looking again anyway.
const LOOK_EVERY: Duration = Duration::from_secs(5);

/// Uploads bases until no partition of the table is led here, or it is not archived any more.
pub(super) async fn run(here: &impl Environment, upload: &Upload) {
    // For each partition, how many doubts there were when its archive was looked at last.
    let mut checked: BTreeMap<PartitionId, u64> = BTreeMap::new();
    while let Some(led) = Led::of(here, upload.table) {
        let mut outcome = Ok(());
        for handle in &led.partitions {
            let checked = checked.entry(handle.partition()).or_default();
            outcome = outcome.and(renew_if_due(here, upload, (&led.table, handle), checked).await);
        }
        match outcome {
            Ok(()) => upload.state().bases_fail = None,
            Err(error) => {
                failed(here, &led.table, &mut upload.state().bases_fail, error.to_string());
                here.sleep(LOOK_EVERY).await;
            }
        }
        within(here, LOOK_EVERY, upload.packed.notified()).await;
    }
}

/// Whether a partition of so many bytes needs a base: it has none, or an old one, or the log since outweighs it.
fn is_due(base: Option<BaseNote>, progress: &Progress, bytes: u64, now: UnixMillis) -> bool {
    base.is_none_or(|base| {
        now.0 >= base.at.millis().0 + OLDEST_MILLIS
            || progress.bytes.saturating_sub(base.bytes) > bytes
    })
}

async fn renew_if_due(
    here: &impl Environment,
    upload: &Upload,
    partition: (&TableDescription, &ReplicaHandle),
    checked: &mut u64,
) -> Result<(), Error> {
    let (table, handle) = partition;
    // A transaction that is not finished may count before the log begins.
    let has_begun = |it: &Source<'_>| it.progress.filter(|progress| progress.opened <= it.closed);
    let found = look(here, partition, |it| Ok(has_begun(it).map(|progress| (progress, it.base))));
    let Some((progress, base)) = found.flatten() else { return Ok(()) };
    // Packs say so if there is none.
    let Ok(store) = store(here, DEFAULT_STORE) else { return Ok(()) };
    let archived = ArchivedTable::of(store.archive.cluster(), table);
    let bytes = handle.bytes().max(here.settings().archive.sizes.rolled as u64);
    let doubts = upload.state().doubts;
    if !is_due(base, &progress, bytes, here.wall()) {
        if *checked == doubts {
            return Ok(());
        }
        store.archive.keep_key().await?;
        let (verifier, end) = (store.archive.verifier(), Until::At(progress.until));
        match verifier.verify_instant(&archived, &handle.range(), end).await {
            Err(lack @ Error::Unrestorable { .. }) => {
                here.note(Observation::ArchiveDamaged {
                    table: table.name.clone(),
                    why: lack.to_string(),
                });
            }
            found => return found.map(|()| *checked = doubts),
        }
    }
    let _turn = here.shared().state::<Archives>().base.acquire().await;
    if upload_base(here, upload, partition, &archived, progress).await? {
        *checked = doubts;
    }
    Ok(())
}

/// Returns `false` if it was given up: the partition is led elsewhere, or its log has a gap by now.
async fn upload_base(
    here: &impl Environment,
    upload: &Upload,
    (table, handle): (&TableDescription, &ReplicaHandle),
    archived: &ArchivedTable,
    progress: Progress,
) -> Result<bool, Error> {
    let Ok(opened) = store(here, DEFAULT_STORE) else { return Ok(false) };
    let base = Base { here, handle, table, store: &opened, progress };
    opened.claim(here).await?;
    let mut from = handle.range().start;
    let mut writer = opened.archive.base(archived, from.clone());
    let (mut last, mut backoff) = (Timestamp::ZERO, Backoff::default());
    loop {
        let began = here.now();
        let part = base.look(|source| {
            // A split has taken the rest.
            if !source.range().holds(&from) {
                return Ok(None);
            }
            let take = |location: &_, item| {
                writer.push(location, item);
                !writer.is_full()
            };
            let next = source.items(&from, take)?;
            Ok(Some((next, source.range().end.clone(), source.closed, source.highest())))
        });
        let Some(part) = part else { return Ok(false) };
        let Some((next, end, closed, at)) = part else { break };
        let took = here.now().saturating_sub(began);
        here.step().await;
        let now = || Timestamp::before(here.wall());
        let (closed, at) = if planted!(PartDatedLater) {
            (closed.max(now()), at.max(now()))
        } else {
            (closed, at)
        };
        let end = next.clone().or(end);
        while let Err(error) = writer.put_part(end.clone(), (closed, at)).await {
            // Hours of work are not given up for that.
            failed(here, table, &mut upload.state().bases_fail, error.to_string());
            backoff.wait(here).await;
            if base.look(|_| Ok(())).is_none() {
                return Ok(false);
            }
        }
        (upload.state().bases_fail, backoff) = (None, Backoff::default());
        last = at;
        let Some(next) = next else { break };
        from = next;
        // Idle time is what allows the thread to rest during the next part.
        if here.is_busy() {
            here.sleep(took).await;
        }
    }
    // IMPORTANT: a base is of no use without the changes that were made while it was read.
    loop {
        match base.look(|source| Ok((source.progress, source.closed))) {
            None => return Ok(false),
            Some((Some(progress), _)) if progress.until >= last => break,
            Some((_, closed)) if closed >= last => upload.want(last),
            // An intent is open. A round at once would get no further, and would lead here again.
            Some(_) => {}
        }
        within(here, LOOK_EVERY, upload.packed.notified()).await;
    }
    while let Err(error) = writer.finish().await {
        if !matches!(error, Error::Store(_)) || base.look(|_| Ok(())).is_none() {
            return Err(error);
        }
        failed(here, table, &mut upload.state().bases_fail, error.to_string());
        backoff.wait(here).await;
    }
    let at = Timestamp::before(here.wall());
    let made = BaseNote { opened: progress.opened, at, bytes: progress.bytes };
    let Some(upkeep) = base.look(|source| Ok(source.note_base(&made))) else { return Ok(false) };
    Ok(note(here, (table, handle), upkeep, |source| source.base == Some(made)).await)
}

/// A base that is being made.
struct Base<'a, E> {
    here: &'a E,
    handle: &'a ReplicaHandle,
    table: &'a TableDescription,
    store: &'a Store,
    /// As it was at the beginning.
    progress: Progress,
}

impl<E: Environment> Base<'_, E> {
    /// What `found` finds in the partition now; `None` if the base is to be given up.
    fn look<T>(&self, found: impl FnOnce(&Source<'_>) -> stator_store::Result<T>) -> Option<T> {
        let since = |table: &TableDescription| table.archiving.map(|it| it.since);
        let table = self.here.view(|picture| picture.catalog.table(&self.table.id).cloned())?;
        let store = store(self.here, DEFAULT_STORE).ok()?;
        let goes_on = self.handle.is_serving()
            && since(&table) == since(self.table)
            && store.declared == self.store.declared
            && store.place() == self.progress.place;
        goes_on.then_some(())?;
        look(self.here, (&table, self.handle), |source| {
            let progress = source.progress.map(|it| it.despite(source.lost));
            progress
                .filter(|it| it.opened == self.progress.opened)
                .map(|_| found(source))
                .transpose()
        })?
    }
}
