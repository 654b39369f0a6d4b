//! What the manifests of an export say about the files that an import reads. Exports are often copied, and a copy may lack a file.

use std::collections::BTreeSet;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use md5::{Digest, Md5};
use serde::Deserialize;

use crate::layout::{FILES, STARTED, SUMMARY, is_data};

/// The folder that holds all exports under a prefix.
pub(crate) const EXPORTS: &str = "AWSDynamoDB";

/// The folder of one export: empty, or with its last slash.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct ExportFolder<'a>(&'a str);

/// The MD5 of a file, as its bytes come.
#[derive(Default)]
pub struct Checksum(Md5);

impl Checksum {
    /// Adds the next bytes.
    pub fn update(&mut self, bytes: &[u8]) {
        self.0.update(bytes);
    }

    /// As a manifest has it.
    pub fn finish(self) -> String {
        STANDARD.encode(self.0.finalize())
    }
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Line {
    data_file_s3_key: String,
    md5_checksum: String,
}

impl<'a> ExportFolder<'a> {
    /// The exports that these keys are a part of.
    pub fn of(keys: impl Iterator<Item = &'a str>) -> BTreeSet<Self> {
        let folder_of = |key: &'a str| {
            let folder = key.trim_end_matches(|it| it != '/');
            if !is_data(key) {
                return (folder != key).then_some(folder);
            }
            let export = folder.strip_suffix("data/")?;
            (export.rsplit('/').nth(2) == Some(EXPORTS)).then_some(export)
        };
        keys.filter_map(folder_of).map(Self).collect()
    }

    /// The key of the manifest that lists the data files.
    pub fn files_key(self) -> String {
        format!("{}{FILES}.json", self.0)
    }

    /// The keys that each complete export has beside its data. The first shows that it was begun.
    pub fn own_keys(self) -> [String; 3] {
        [format!("{}{STARTED}", self.0), self.files_key(), format!("{}{SUMMARY}.json", self.0)]
    }

    /// The keys and checksums of the data files in that manifest. The keys are in this folder, wherever the export was written.
    ///
    /// # Errors
    /// If it is no such manifest.
    pub fn files(self, manifest: &[u8]) -> Result<Vec<(String, String)>, serde_json::Error> {
        let manifest = manifest.strip_prefix("\u{feff}".as_bytes()).unwrap_or(manifest);
        let mut files = Vec::new();
        for line in serde_json::Deserializer::from_slice(manifest).into_iter() {
            let Line { data_file_s3_key: key, md5_checksum } = line?;
            let name = key.rsplit('/').next().unwrap_or_default();
            // Incremental exports share a folder of data, and are not imported.
            if key.rsplit('/').nth(2) != Some(EXPORTS) {
                files.push((format!("{}data/{name}", self.0), md5_checksum));
            }
        }
        Ok(files)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_export_is_known_by_its_own_objects_or_by_the_path_of_its_data() {
        let keys = ["copy/_started", "p/AWSDynamoDB/1/data/a.gz", "lake/data/a.gz", "empty/", "a"];
        let found: Vec<_> = ExportFolder::of(keys.into_iter()).into_iter().collect();
        assert_eq!(found, ["copy/", "p/AWSDynamoDB/1/"].map(ExportFolder));
    }

    #[test]
    fn the_files_of_a_copy_are_looked_for_in_the_copy() {
        let manifest =
            br#"{"itemCount":1,"md5Checksum":"x","dataFileS3Key":"p/AWSDynamoDB/1/data/a.gz"}
            {"md5Checksum":"y","dataFileS3Key":"p/AWSDynamoDB/data/incremental.gz"}"#;
        let files = ExportFolder("copy/").files(manifest).unwrap();
        assert_eq!(files, [("copy/data/a.gz".to_owned(), "x".to_owned())]);
        assert!(ExportFolder("").files(&manifest[..30]).is_err());
    }
}
