//! From which export a data file is, and from which table that.

use serde::Deserialize;
use stator_model::TableId;
use stator_model::transfer::JobId;

use crate::layout::SUMMARY;
use crate::manifest::EXPORTS;

/// What the key of a data file says about its export.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Provenance {
    /// The export that has named the file, if it is one of Stator.
    pub job: Option<JobId>,
    /// Where its summary would be.
    pub summary_key: String,
    /// Whether the file lies where exports write. Elsewhere it may be a copy, or no export at all.
    pub is_certain: bool,
}

/// The table that a summary names.
#[derive(Debug, PartialEq, Eq)]
pub struct ExportedTable {
    /// Its name, in whatever region and account.
    pub name: String,
    /// Its id.
    pub id: Option<TableId>,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct SummaryFields {
    table_arn: String,
    table_id: Option<String>,
}

impl Provenance {
    /// `None` if neither the name nor the folder is like that of an export.
    pub fn of(key: &str) -> Option<Self> {
        let (folder, name) = key.split_at(key.rfind('/').map_or(0, |at| at + 1));
        let job: Option<JobId> = name.rsplit_once('-').and_then(|(id, _)| id.parse().ok());
        let above = folder.strip_suffix("data/").filter(|it| it.is_empty() || it.ends_with('/'));
        let depth = above.and_then(|it| it.rsplit('/').take(3).position(|name| name == EXPORTS));
        let export = match (above, job) {
            (None, None) => return None,
            // Incremental exports share a folder of data.
            (Some(above), Some(id)) if depth == Some(1) => format!("{above}{id}/"),
            _ => above.unwrap_or(folder).to_owned(),
        };
        Some(Self {
            job,
            summary_key: format!("{export}{SUMMARY}.json"),
            is_certain: depth.is_some(),
        })
    }
}

impl ExportedTable {
    /// `None` if this is no summary.
    pub fn read(summary: &[u8]) -> Option<Self> {
        let summary = summary.strip_prefix("\u{feff}".as_bytes()).unwrap_or(summary);
        let SummaryFields { table_arn, table_id } = serde_json::from_slice(summary).ok()?;
        let name = table_arn.split_once(":table/")?.1.to_owned();
        Some(Self { name, id: table_id.and_then(|id| id.parse().ok()) })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_key_of_a_file_leads_to_its_job_and_its_summary() {
        let with_id = |text: &str| text.replace("ID", "01700000000000-0000002a");
        for (key, has_job, folder, is_certain) in [
            ("p/AWSDynamoDB/ID/data/ID-000000.json.gz", true, "p/AWSDynamoDB/ID/", true),
            ("AWSDynamoDB/data/ID-000001.ion.gz", true, "AWSDynamoDB/ID/", true),
            ("AWSDynamoDB/ID/data/of-aws.json.gz", false, "AWSDynamoDB/ID/", true),
            ("copy/data/of-aws.json.gz", false, "copy/", false),
            ("ID-000000.json.gz", true, "", false),
        ] {
            let job = has_job.then(|| with_id("ID").parse().unwrap());
            let summary_key = with_id(folder) + "manifest-summary.json";
            assert_eq!(
                Provenance::of(&with_id(key)),
                Some(Provenance { job, summary_key, is_certain })
            );
        }
        assert_eq!(Provenance::of("metadata/rows-1.csv"), None);
    }
}
