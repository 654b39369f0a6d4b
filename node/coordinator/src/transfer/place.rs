//! From the bucket that a request names to an object store.
//!
//! IMPORTANT: only buckets of declared stores. The credentials of the nodes may reach more, and are not for every client of the API.

use std::sync::Arc;

use stator_archive::{Bucket, BucketError, Within};
use stator_model::transfer::{Ending, Place};
use stator_model::{ClusterId, ObjectStore, StoreKind};

use super::Stop;
use crate::Environment;
use crate::archive::stores;

/// A bucket, from its root.
pub(super) struct Opened {
    pub(super) bucket: Arc<dyn Bucket>,
    /// The store by which it is reached.
    pub(super) store: Arc<ObjectStore>,
    /// The folders in which stores have their archives.
    archives: Vec<String>,
}

impl Opened {
    /// The same bucket, whose uploads ask for this key of KMS.
    pub(super) fn with_key(self, here: &impl Environment, key: Option<&str>) -> Result<Self, Stop> {
        let Some(key) = key else { return Ok(self) };
        if self.store.uri.kind != StoreKind::S3 {
            let why = "S3SseAlgorithm KMS needs an object store with an s3:// URI";
            return Err(Stop::Ended(Ending::failed("S3InvalidArgument", why)));
        }
        let mut whole = ObjectStore::clone(&self.store);
        whole.uri.prefix.clear();
        whole.s3.kms_key = Some(key.to_owned());
        Ok(Self { bucket: here.connect(&whole)?, ..self })
    }

    /// Whether a key lies in the archive of a cluster, where jobs neither read nor write.
    pub(super) fn is_archive(&self, key: &str) -> bool {
        let is_cluster = |rest: &str| rest.split_once('/').is_some_and(|(it, _)| is_cluster(it));
        self.archives.iter().filter_map(|folder| key.strip_prefix(folder)).any(is_cluster)
    }
}

pub(super) async fn open(here: &impl Environment, place: &Place) -> Result<Opened, Stop> {
    let account = &here.service().account;
    if place.owner.as_ref().is_some_and(|owner| !here.service().has_account(owner)) {
        return Err(denied(format!("S3BucketOwner must be {account}, or be left out")));
    }
    let (folders, others): (Vec<_>, Vec<_>) =
        stores(here).into_iter().partition(|store| store.uri.kind == StoreKind::Folder);
    let named: Vec<_> = others.iter().filter(|store| store.uri.bucket == place.bucket).collect();
    // The store whose prefix is nearest has the credentials that are meant for these keys.
    let nearness = |store: &&&Arc<ObjectStore>| {
        let prefix = place.prefix.as_deref().unwrap_or_default();
        prefix.starts_with(&store.uri.prefix).then_some(store.uri.prefix.len())
    };
    if let Some(store) = named.iter().max_by_key(nearness) {
        let mut whole = ObjectStore::clone(store);
        whole.uri.prefix.clear();
        let folder = |store: &&Arc<ObjectStore>| {
            format!("{}/", store.uri.prefix).trim_start_matches('/').to_owned()
        };
        let archives = named.iter().map(folder).collect();
        return Ok(Opened { bucket: here.connect(&whole)?, store: Arc::clone(store), archives });
    }
    for store in folders.iter().filter(|_| !is_cluster(&place.bucket)) {
        let all = here.connect(store)?;
        if all.folders("").await?.contains(&place.bucket) {
            let bucket = Within::folder(all, &place.bucket);
            return Ok(Opened { bucket, store: Arc::clone(store), archives: Vec::new() });
        }
    }
    let name = &place.bucket;
    let folder =
        folders.first().map(|store| format!("create the folder {}/{name}, or ", store.uri.bucket));
    Err(no_such_bucket(format!(
        "{}declare an object store with the URI s3://{name}",
        folder.unwrap_or_default()
    )))
}

/// What the failure of a job's first request means. Later, the same may be credentials that are being replaced.
pub(super) fn at_first(error: BucketError) -> Stop {
    let words = error.to_string();
    let says = |signs: &[&str]| signs.iter().any(|sign| words.contains(sign));
    if says(&["NoSuchBucket", "ContainerNotFound"]) {
        no_such_bucket(words)
    } else if says(&[
        "403 Forbidden",
        "401 Unauthorized",
        "<Code>KMS.",
        "Permission denied",
        "Not a directory",
        "File name too long",
    ]) {
        denied(words)
    } else if says(&["contained empty path segment", "Error parsing Path"]) {
        let message = format!("A key cannot be read: rename it, or use a longer prefix. {words}");
        Stop::Ended(Ending::failed("S3NoSuchKey", message))
    } else {
        error.into()
    }
}

pub(super) fn denied(why: String) -> Stop {
    Stop::Ended(Ending::failed("S3AccessDenied", format!("Access Denied: {why}")))
}

fn no_such_bucket(why: String) -> Stop {
    Stop::Ended(Ending::failed(
        "S3NoSuchBucket",
        format!("The specified bucket does not exist: {why}"),
    ))
}

fn is_cluster(folder: &str) -> bool {
    folder.parse::<ClusterId>().is_ok_and(|id| id.to_string() == folder)
}

#[cfg(test)]
mod tests {
    use stator_archive::MemoryBucket;
    use stator_model::UnixMillis;

    use super::*;

    #[test]
    fn only_the_folders_of_clusters_under_the_prefix_of_a_store_are_its_archive() {
        let opened = Opened {
            bucket: Arc::new(MemoryBucket::new(|| UnixMillis(0))),
            store: Arc::new(ObjectStore::new("default", "s3://lake/stator".parse().unwrap())),
            archives: vec!["stator/".to_owned()],
        };
        let cluster = ClusterId([0xab; 16]);
        assert!(opened.is_archive(&format!("stator/{cluster}/tables/t/AWSDynamoDB/1/_started")));
        assert!(!opened.is_archive(&format!("{cluster}/rows.csv")));
        assert!(!opened.is_archive("stator/exports/AWSDynamoDB/1/_started"));
    }
}
