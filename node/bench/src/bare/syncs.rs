//! Waits for a disk whose syncs stall.

use std::os::unix::fs::FileExt;
use std::path::Path;
use std::time::Duration;

use super::written_file;
use crate::clock;
use crate::error::{Result, io};

/// A disk is calm once no sync has taken as long as [`STALL`] for [`CALM`].
const STALL: Duration = Duration::from_millis(20);
const CALM: Duration = Duration::from_secs(5);
const CALM_WITHIN: Duration = Duration::from_secs(120);

/// Syncs until the disk is calm, or long enough. Returns how many syncs stalled.
///
/// A virtual machine with free page reporting returns freed memory to its host, a part every two seconds, and its disk may stand
/// still for each part. Removing files frees their page cache.
///
/// # Errors
/// If the disk refuses.
pub fn until_calm(path: &Path) -> Result<u32> {
    let file = written_file(path)?;
    let (mut calm_at, deadline) = (clock::now() + CALM, clock::now() + CALM_WITHIN);
    let mut stalls = 0;
    while clock::now() < calm_at.min(deadline) {
        let began = clock::now();
        file.write_all_at(&[1], 0).and_then(|()| file.sync_data()).map_err(io("sync"))?;
        if clock::now() >= began + STALL {
            (calm_at, stalls) = (clock::now() + CALM, stalls + 1);
        }
    }
    Ok(stalls)
}
