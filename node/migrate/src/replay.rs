//! Applies the spool to the target.

use std::collections::{HashMap, HashSet};
use std::path::Path;

use tokio::task::block_in_place;

use crate::error::Result;
use crate::now;
use crate::spool::{Change, Spool};
use crate::state::{load, save};
use crate::status::{Mark, Phase, Progress};
use crate::table::Pair;

const FILE: &str = "replay.json";
/// Items that are fetched from the source, and held, at once.
const FETCHED: usize = 100;

/// `None` until the copy is complete.
pub(crate) fn position(folder: &Path) -> Result<Option<Mark>> {
    load(&folder.join(FILE))
}

/// Ends only with an error.
pub(crate) async fn run(pair: &Pair, folder: &Path, progress: &Progress) -> Result {
    let (spool, began, mut applied) = (Spool::of(folder), now(), progress.get().applied);
    save(&folder.join(FILE), &applied)?;
    progress.update(|table| table.phase = Phase::CatchingUp);
    loop {
        progress.until(|table| table.spooled != applied).await;
        let goal = progress.get().spooled;
        while applied.offset < goal.offset {
            let (changes, next) = block_in_place(|| spool.read(applied.offset, goal.offset))?;
            let count = changes.len() as u64;
            apply(pair, changes).await?;
            applied.offset = next;
            save(&folder.join(FILE), &applied)?;
            spool.release(next)?;
            progress.update(|table| {
                table.applied = applied;
                table.applied_changes += count;
            });
        }
        applied = goal;
        progress.update(|table| {
            table.applied = applied;
            // Until then items may be older than the copy had them.
            if applied.as_of >= began {
                table.phase = Phase::Following;
            }
        });
    }
}

/// Only the last change of each key is written, so that all may be on their way at once.
async fn apply(Pair { source, target }: &Pair, changes: Vec<Change>) -> Result {
    let (mut images, mut unknown) = (HashMap::new(), HashSet::new());
    for change in changes {
        match change {
            Change::Put(item) => drop(images.insert(source.key_of(&item), Some(item))),
            Change::Delete(key) => drop(images.insert(key, None)),
            Change::Fetch(key) => drop(unknown.insert(key)),
        }
    }
    // What is fetched now is not older than any change in the spool.
    images.retain(|key, _| !unknown.contains(key));
    target.set(images).await?;
    for keys in Vec::from_iter(unknown).chunks(FETCHED) {
        let mut found = source.get(keys, None).await?;
        let images = keys.iter().map(|key| (key.clone(), found.remove(key))).collect();
        target.set(images).await?;
    }
    Ok(())
}
