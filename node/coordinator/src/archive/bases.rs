//! Uploads the items of each partition that is led here, whenever its range needs a new base. A new leader begins anew.
//!
//! ```text
//! store the parts ─► wait for the log ─► prove them ─► store the list of parts ─► note the base
//! ```
//!
//! A base counts only with its list. So retention keeps the one before it, and the changes since, until they are compared.

use std::collections::BTreeMap;

use stator_archive::{BaseWriter, Error};
use stator_model::archive::DAY_MILLIS;
use stator_model::{PartitionId, Timestamp, UnixMillis, Until};
use stator_replica::archive::{BaseNote, Progress};

use super::packs::{Led, failed};
use super::proofs::{self, Proved};
use super::reading::{LOOK_EVERY, Reading, Stopped};
use super::state::Upload;
use crate::archive::Archives;
use crate::base::Backoff;
use crate::{Environment, Observation, within};

/// A base serves so long at most.
const OLDEST_MILLIS: u64 = 30 * DAY_MILLIS;

/// Uploads bases until no partition of the table is led here, or it is not archived any more.
pub(super) async fn run(here: &impl Environment, upload: &Upload) {
    // For each partition, how many doubts there were when its archive was looked at last.
    let mut checked: BTreeMap<PartitionId, u64> = BTreeMap::new();
    while let Some(led) = Led::of(here, upload.table) {
        let mut failure = None;
        for handle in &led.partitions {
            let Some(reading) = Reading::begin(here, upload, (&led.table, handle)) else {
                continue;
            };
            let checked = checked.entry(handle.partition()).or_default();
            if let Err(Stopped::Failed(error)) = renew_if_due(&reading, checked).await {
                failure.get_or_insert(error);
            }
        }
        proofs::serve_scrub(here, upload).await;
        match failure {
            None => upload.state().bases_fail = None,
            Some(error) => {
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
    reading: &Reading<'_, impl Environment>,
    checked: &mut u64,
) -> Result<(), Stopped> {
    let Reading { here, upload, handle, store, progress, .. } = reading;
    let bytes = handle.bytes().max(here.settings().archive.sizes.rolled as u64);
    let doubts = upload.state().doubts;
    if !is_due(reading.base, progress, bytes, here.wall()) {
        if *checked == doubts {
            return Ok(());
        }
        store.archive.keep_key().await?;
        let (verifier, end) = (store.archive.verifier(), Until::At(progress.until));
        match verifier.verify_instant(&reading.archived, &handle.range(), end).await {
            Err(lack @ Error::Unrestorable { .. }) => {
                let (table, why) = (reading.table.name.clone(), lack.to_string());
                here.note(Observation::ArchiveDamaged { table, why });
            }
            found => return Ok(found.map(|()| *checked = doubts)?),
        }
    }
    renew(reading).await?;
    *checked = doubts;
    Ok(())
}

/// Makes a base. Returns what its proof has found, if it has one.
pub(super) async fn renew(reading: &Reading<'_, impl Environment>) -> Result<Proved, Stopped> {
    let Reading { here, progress, .. } = *reading;
    let archives = here.shared().state::<Archives>();
    let proof_turn = proofs::turn(reading).await?;
    let base_turn = archives.base.acquire().await;
    reading.store.claim(here).await?;
    let mut writer = reading.store.archive.base(&reading.archived, reading.handle.range().start);
    let last = put_parts(reading, &mut writer).await?;
    // IMPORTANT: a base is of no use without the changes that were made while it was read.
    reading.until_archived(last).await?;
    drop(base_turn);
    let proved = match proof_turn {
        Some(_) => proofs::prove_base(reading, &mut writer).await?,
        None => Proved::Incomparable,
    };
    let mut backoff = Backoff::default();
    while let Err(error) = writer.finish().await {
        if !matches!(error, Error::Store(_)) {
            return Err(error.into());
        }
        reading.retry(&error, &mut backoff).await?;
    }
    let made = BaseNote {
        opened: progress.opened,
        at: Timestamp::before(here.wall()),
        bytes: progress.bytes,
        proved: proved.equal_at().or(reading.base.and_then(|base| base.proved)),
    };
    reading.note(made).await.map(|()| proved)
}

/// Returns the timestamp after which no part has a change.
async fn put_parts(
    reading: &Reading<'_, impl Environment>,
    writer: &mut BaseWriter<'_>,
) -> Result<Timestamp, Stopped> {
    let (mut next, mut last) = (Some(reading.handle.range().start), Timestamp::ZERO);
    while let Some(from) = next {
        let take = |location: &_, item| {
            writer.push(location, item);
            !writer.is_full()
        };
        let Some(part) = reading.part(&from, take).await? else { break };
        let mut backoff = Backoff::default();
        while let Err(error) = writer.put_part(part.end.clone(), part.between).await {
            reading.retry(&error, &mut backoff).await?;
        }
        reading.upload.state().bases_fail = None;
        (next, last) = (part.next, part.between.1);
    }
    Ok(last)
}
