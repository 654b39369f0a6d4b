//! Whether the exports among the files of an import are whole. Else it would be COMPLETED with a part of the items.

use std::collections::{BTreeMap, BTreeSet};

use stator_archive::{Bucket, BucketError, Listed};
use stator_model::transfer::Ending;
use stator_transfer::ExportFolder;

use super::{Stop, place};

/// Bytes of a manifest, at most: those of some 250,000 files.
const MANIFEST_BYTES: u64 = 64 << 20;

/// The checksums of the data files that manifests list, by their keys. `listed` has all keys with the prefix.
///
/// # Errors
/// Ends the import if an export lacks a file.
pub(super) async fn checksums(
    bucket: &dyn Bucket,
    prefix: &str,
    listed: &[Listed],
) -> Result<BTreeMap<String, String>, Stop> {
    let keys: BTreeSet<&str> = listed.iter().map(|it| it.name.as_str()).collect();
    let is_missing = |key: &str| key.starts_with(prefix) && !keys.contains(key);
    let mut checksums = BTreeMap::new();
    for export in ExportFolder::of(keys.iter().copied()) {
        let own = export.own_keys();
        if own.iter().any(|key| keys.contains(key.as_str()))
            && let Some(key) = own.iter().skip(1).find(|key| is_missing(key))
        {
            return Err(incomplete(key, "is missing"));
        }
        let key = export.files_key();
        let manifest = match bucket.get(&key, 0..MANIFEST_BYTES).await {
            Ok(manifest) => manifest,
            // Only the data was copied, or may be read.
            Err(BucketError::Missing) => continue,
            Err(error) => match place::at_first(error) {
                Stop::Ended(_) if !keys.contains(key.as_str()) => continue,
                stop @ (Stop::Ended(_) | Stop::Problem(_) | Stop::Later) => return Err(stop),
            },
        };
        let files = export.files(&manifest);
        let files =
            files.map_err(|error| incomplete(&key, &format!("cannot be read ({error})")))?;
        if let Some((key, _)) = files.iter().find(|(key, _)| is_missing(key)) {
            return Err(incomplete(key, "is missing"));
        }
        checksums.extend(files);
    }
    Ok(checksums)
}

/// The end of an import whose export is not as it was written.
pub(super) fn incomplete(key: &str, problem: &str) -> Stop {
    let message = format!(
        "The export is incomplete: {key} {problem}. Copy it again. To import the files as they are, delete _started and the \
         manifests of the export"
    );
    Stop::Ended(Ending::failed("S3NoSuchKey", message))
}
