//! The record of a remote cluster.

use bytes::Bytes;
use stator_model::{ClusterId, RemoteCluster};

use super::{array, open, parse, seal};
use crate::{Error, RecordKind};

const KIND: RecordKind = RecordKind::RemoteCluster;
const VERSION: u8 = 1;

#[derive(Clone, PartialEq, prost::Message)]
struct Record {
    #[prost(bytes = "vec", tag = "1")]
    cluster: Vec<u8>,
    #[prost(string, tag = "2")]
    address: String,
    #[prost(string, optional, tag = "3")]
    ca: Option<String>,
    #[prost(bool, tag = "4")]
    accepts_clients: bool,
}

pub(crate) fn encode(remote: &RemoteCluster) -> Bytes {
    let RemoteCluster { cluster, address, ca, accepts_clients, .. } = remote.clone();
    seal(VERSION, &Record { cluster: cluster.0.to_vec(), address, ca, accepts_clients })
}

pub(crate) fn decode(region: String, value: &[u8]) -> Result<RemoteCluster, Error> {
    let Record { cluster, address, ca, accepts_clients } = match open(KIND, value)? {
        (VERSION, message) => parse(KIND, message)?,
        (version, _) => return Err(Error::UnknownVersion { record: KIND, version }),
    };
    let cluster = ClusterId(array(KIND, "cluster", &cluster)?);
    Ok(RemoteCluster { region, cluster, address, ca, accepts_clients })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn its_bytes_stay() {
        let remote = RemoteCluster {
            region: "r".to_owned(),
            cluster: ClusterId([7; 16]),
            address: "a:1".to_owned(),
            ca: Some("c".to_owned()),
            accepts_clients: true,
        };
        let bytes = [&[1, 10, 16][..], &[7; 16], b"\x12\x03a:1\x1a\x01c\x20\x01"].concat();
        assert_eq!(encode(&remote), bytes);
        assert_eq!(decode("r".to_owned(), &bytes), Ok(remote));
    }
}
