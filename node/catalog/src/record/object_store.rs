//! The record of an object store.

use std::collections::BTreeMap;
use std::time::Duration;

use bytes::Bytes;
use stator_model::object_store::S3Options;
use stator_model::{ClusterId, Hidden, ObjectStore, RecoverFrom, StoreLimits};

use super::{array, open, parse, seal};
use crate::{Error, RecordKind};

const KIND: RecordKind = RecordKind::ObjectStore;
const VERSION: u8 = 1;

#[derive(Clone, PartialEq, prost::Message)]
struct Store {
    #[prost(string, tag = "1")]
    uri: String,
    #[prost(string, optional, tag = "2")]
    endpoint: Option<String>,
    #[prost(string, optional, tag = "3")]
    region: Option<String>,
    #[prost(string, optional, tag = "4")]
    ca: Option<String>,
    #[prost(btree_map = "string, string", tag = "5")]
    credentials: BTreeMap<String, String>,
    #[prost(btree_map = "uint32, bytes", tag = "6")]
    keys: BTreeMap<u32, Vec<u8>>,
    #[prost(uint64, tag = "7")]
    bytes_per_second: u64,
    #[prost(uint32, tag = "8")]
    uploads_per_second: u32,
    #[prost(uint64, tag = "9")]
    pack_every_millis: u64,
    /// The id of a cluster. Empty: nothing is recovered. Absent: undecided.
    #[prost(bytes = "vec", optional, tag = "10")]
    recover_from: Option<Vec<u8>>,
    /// This and the next from [`FeatureLevel::S3_OPTIONS`](crate::FeatureLevel::S3_OPTIONS) on.
    #[prost(bool, tag = "11")]
    is_virtual_hosted: bool,
    #[prost(string, optional, tag = "12")]
    kms_key: Option<String>,
    /// From [`FeatureLevel::PROOFS`](crate::FeatureLevel::PROOFS) on.
    #[prost(bool, tag = "13")]
    has_no_proofs: bool,
}

pub(crate) fn encode(store: &ObjectStore) -> Bytes {
    let message = Store {
        uri: store.uri.to_string(),
        endpoint: store.endpoint.clone(),
        region: store.region.clone(),
        is_virtual_hosted: store.s3.is_virtual_hosted,
        kms_key: store.s3.kms_key.clone(),
        has_no_proofs: !store.has_proofs,
        ca: store.ca.clone(),
        credentials: store.credentials.0.clone(),
        keys: store.keys.0.iter().map(|(number, key)| (*number, key.to_vec())).collect(),
        bytes_per_second: store.limits.bytes_per_second,
        uploads_per_second: store.limits.uploads_per_second,
        pack_every_millis: store.limits.pack_every.as_millis().try_into().unwrap_or(u64::MAX),
        recover_from: match store.recover_from {
            RecoverFrom::Undecided => None,
            RecoverFrom::Nothing => Some(Vec::new()),
            RecoverFrom::Cluster(id) => Some(id.0.to_vec()),
        },
    };
    seal(VERSION, &message)
}

pub(crate) fn decode(name: String, value: &[u8]) -> Result<ObjectStore, Error> {
    let message: Store = match open(KIND, value)? {
        (VERSION, message) => parse(KIND, message)?,
        (version, _) => return Err(Error::UnknownVersion { record: KIND, version }),
    };
    let key = |(number, key): (&u32, &Vec<u8>)| Ok((*number, array(KIND, "key", key)?));
    Ok(ObjectStore {
        name,
        uri: message.uri.parse().map_err(|_| Error::Field { record: KIND, field: "uri" })?,
        endpoint: message.endpoint,
        region: message.region,
        s3: S3Options { is_virtual_hosted: message.is_virtual_hosted, kms_key: message.kms_key },
        has_proofs: !message.has_no_proofs,
        ca: message.ca,
        credentials: Hidden(message.credentials),
        keys: Hidden(message.keys.iter().map(key).collect::<Result<_, Error>>()?),
        limits: StoreLimits {
            bytes_per_second: message.bytes_per_second,
            uploads_per_second: message.uploads_per_second,
            pack_every: Duration::from_millis(message.pack_every_millis),
        },
        recover_from: match message.recover_from.as_deref() {
            None => RecoverFrom::Undecided,
            Some([]) => RecoverFrom::Nothing,
            Some(id) => RecoverFrom::Cluster(ClusterId(array(KIND, "cluster", id)?)),
        },
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_bytes_are_golden() {
        let mut store = ObjectStore::new("default", "s3://b/p".parse().unwrap());
        store.endpoint = Some("e".to_owned());
        store.credentials.0.insert("n".to_owned(), "s".to_owned());
        store.keys.0.insert(2, [b'k'; 32]);
        store.recover_from = RecoverFrom::Nothing;
        let golden = b"\x01\x0a\x08s3://b/p\x12\x01e\x2a\x06\x0a\x01n\x12\x01s\
            \x32\x24\x08\x02\x12\x20kkkkkkkkkkkkkkkkkkkkkkkkkkkkkkkk\
            \x38\x80\x80\x80\x20\x40\x14\x48\x88\x27\x52\x00";
        assert_eq!(encode(&store), golden.as_slice());
        assert_eq!(decode("default".to_owned(), golden), Ok(store.clone()));
        store.s3 = S3Options { is_virtual_hosted: true, kms_key: Some("k".to_owned()) };
        let golden = [golden.as_slice(), b"\x58\x01\x62\x01k"].concat();
        assert_eq!(encode(&store), golden);
        assert_eq!(decode("default".to_owned(), &golden), Ok(store.clone()));
        store.has_proofs = false;
        let golden = [golden.as_slice(), b"\x68\x01"].concat();
        assert_eq!(encode(&store), golden);
        assert_eq!(decode("default".to_owned(), &golden), Ok(store));
        assert!(decode(String::new(), b"\x01").is_err() && decode(String::new(), b"\x02").is_err());
    }
}
