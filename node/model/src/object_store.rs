//! Object stores, as their owners declare them.

use std::collections::BTreeMap;
use std::fmt;
use std::time::Duration;

use crate::ClusterId;

/// The name of the store that holds the archive.
pub const DEFAULT_STORE: &str = "default";

/// The names under which credentials are given: those of the clouds' own variables.
pub const CREDENTIALS: [&str; 7] = [
    "AWS_ACCESS_KEY_ID",
    "AWS_SECRET_ACCESS_KEY",
    "AWS_SESSION_TOKEN",
    "AZURE_STORAGE_ACCOUNT_NAME",
    "AZURE_STORAGE_ACCOUNT_KEY",
    "AZURE_STORAGE_SAS_KEY",
    "GOOGLE_SERVICE_ACCOUNT_KEY",
];

/// An object store.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ObjectStore {
    /// Its name.
    pub name: String,
    /// Where in it objects go.
    pub uri: StoreUri,
    /// The URL of its server; `None` for that of the cloud.
    pub endpoint: Option<String>,
    /// The region that requests to S3 are signed for.
    pub region: Option<String>,
    /// What only S3 has.
    pub s3: S3Options,
    /// Certificates of authorities that are believed beside the system's, in PEM.
    pub ca: Option<String>,
    /// By their [names](CREDENTIALS). Without any, the identity of the node's pod or machine counts.
    pub credentials: Hidden<BTreeMap<String, String>>,
    /// The keys that encrypt the archive, by their numbers. The highest is used for what is written. Without any, nothing is encrypted.
    pub keys: Hidden<BTreeMap<u32, [u8; 32]>>,
    /// How much each node may ask of it.
    pub limits: StoreLimits,
    /// What becomes of a new table of which it has an archive from another cluster.
    pub recover_from: RecoverFrom,
    /// Whether tables are compared with their archives in it.
    pub has_proofs: bool,
}

/// How requests to S3 are made.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct S3Options {
    /// Whether the bucket is named by the host, and not by the path.
    pub is_virtual_hosted: bool,
    /// The key of KMS that each upload asks the server to encrypt with.
    pub kms_key: Option<String>,
}

/// What must not be in a log.
#[derive(Clone, Default, PartialEq, Eq)]
pub struct Hidden<T>(pub T);

impl<T> fmt::Debug for Hidden<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("…")
    }
}

/// How much one node may ask of an object store.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct StoreLimits {
    /// Bytes that it uploads in a second. Not 0.
    pub bytes_per_second: u64,
    /// Objects that it uploads in a second. Not 0.
    pub uploads_per_second: u32,
    /// How long it collects the changes of a table before it uploads them.
    pub pack_every: Duration,
}

impl Default for StoreLimits {
    fn default() -> Self {
        Self {
            bytes_per_second: 64 << 20,
            uploads_per_second: 20,
            pack_every: Duration::from_secs(5),
        }
    }
}

/// What becomes of a new table with point-in-time recovery if the store has an archive of its name from another cluster.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum RecoverFrom {
    /// It is not made until the owner has decided.
    #[default]
    Undecided,
    /// It begins empty.
    Nothing,
    /// It gets what this cluster wrote last.
    Cluster(ClusterId),
}

/// What kind of store it is.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum StoreKind {
    /// `s3://`: Amazon S3, or any server that speaks its API.
    S3,
    /// `gs://`: Google Cloud Storage.
    Google,
    /// `az://`: Azure Blob Storage.
    Azure,
    /// `file://`: a folder, the same on all nodes.
    Folder,
}

const SCHEMES: [(&str, StoreKind); 4] = [
    ("s3://", StoreKind::S3),
    ("gs://", StoreKind::Google),
    ("az://", StoreKind::Azure),
    ("file://", StoreKind::Folder),
];

/// `s3://bucket/prefix`, `gs://bucket/prefix`, `az://container/prefix` or `file:///folder`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StoreUri {
    /// The kind of store.
    pub kind: StoreKind,
    /// The bucket or the container; the absolute path of a folder.
    pub bucket: String,
    /// What the names of objects begin with, without a slash at either end. Empty in a folder.
    pub prefix: String,
}

/// A text that names no place in an object store.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error(
    "is s3://BUCKET/PREFIX, gs://BUCKET/PREFIX, az://CONTAINER/PREFIX or file:///FOLDER, where the prefix is optional and has \
     letters, digits and _.-/ only"
)]
pub struct NoStoreUri;

impl std::str::FromStr for StoreUri {
    type Err = NoStoreUri;

    fn from_str(text: &str) -> Result<Self, NoStoreUri> {
        let found = |(scheme, kind): (&str, StoreKind)| Some((kind, text.strip_prefix(scheme)?));
        let (kind, rest) = SCHEMES.into_iter().find_map(found).ok_or(NoStoreUri)?;
        let rest = rest.trim_end_matches('/');
        if kind == StoreKind::Folder {
            let folder = Self { kind, bucket: rest.to_owned(), prefix: String::new() };
            return rest.starts_with('/').then_some(folder).ok_or(NoStoreUri);
        }
        let is_plain = |it: char| it.is_ascii_alphanumeric() || "_.-".contains(it);
        let is_name = |part: &str| !matches!(part, "" | "." | "..") && part.chars().all(is_plain);
        let (bucket, prefix) = rest.split_once('/').unwrap_or((rest, ""));
        let uri = Self { kind, bucket: bucket.to_owned(), prefix: prefix.to_owned() };
        rest.split('/').all(is_name).then_some(uri).ok_or(NoStoreUri)
    }
}

impl fmt::Display for StoreUri {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let scheme = SCHEMES.iter().find(|(_, kind)| *kind == self.kind).map_or("", |it| it.0);
        let slash = if self.prefix.is_empty() { "" } else { "/" };
        write!(f, "{scheme}{}{slash}{}", self.bucket, self.prefix)
    }
}

impl ObjectStore {
    /// Whether both name the same bucket and prefix at the same server.
    pub fn is_in_place_of(&self, other: &Self) -> bool {
        (&self.uri, &self.endpoint) == (&other.uri, &other.endpoint)
    }

    /// A store with all else as it is by default.
    pub fn new(name: impl Into<String>, uri: StoreUri) -> Self {
        Self {
            name: name.into(),
            uri,
            endpoint: None,
            region: None,
            s3: S3Options::default(),
            ca: None,
            credentials: Hidden::default(),
            keys: Hidden::default(),
            limits: StoreLimits::default(),
            has_proofs: true,
            recover_from: RecoverFrom::default(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_uri_is_read_with_or_without_its_last_slash() {
        for text in ["s3://bucket", "gs://b/one/two", "az://c/p", "file:///var/my objects"] {
            assert_eq!(text.parse::<StoreUri>().unwrap().to_string(), text);
            assert_eq!(format!("{text}/").parse::<StoreUri>().unwrap().to_string(), text);
        }
        for text in ["", "bucket", "s3://", "s3://b//p", "s3://b/../p", "file://x", "https://b/p"] {
            assert_eq!(text.parse::<StoreUri>(), Err(NoStoreUri), "{text}");
        }
    }

    #[test]
    fn no_log_has_a_secret() {
        let mut store = ObjectStore::new("default", "s3://b".parse().unwrap());
        store.credentials.0.insert(CREDENTIALS[1].to_owned(), "a secret word".to_owned());
        assert!(!format!("{store:?}").contains("a secret word"));
    }
}
