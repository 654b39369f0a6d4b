//! What clusters ask each other about global tables, and what the nodes of one cluster do. Timestamps are raw.
//!
//! ```text
//! version 1 byte │ protobuf
//! ```

use std::collections::BTreeMap;

use bytes::Bytes;
use prost::{Message, Oneof};

const VERSION: u8 = 1;

/// A question to another cluster.
#[derive(Clone, PartialEq, Message)]
pub(super) struct Request {
    #[prost(oneof = "Asked", tags = "1, 2, 3, 4")]
    pub(super) asked: Option<Asked>,
}

#[derive(Clone, PartialEq, Oneof)]
pub(super) enum Asked {
    /// Whether it has a table of this name.
    #[prost(string, tag = "1")]
    Probe(String),
    /// To take in the record of the sender's table, and to answer with that of its own. It makes the replica if that is still to be made.
    #[prost(bytes = "bytes", tag = "2")]
    Exchange(Bytes),
    /// To merge writes.
    #[prost(message, tag = "3")]
    Shipment(Shipment),
    /// For its steady time: Unix milliseconds in 8 bytes, big endian.
    #[prost(bool, tag = "4")]
    Time(bool),
}

#[derive(Clone, PartialEq, Message)]
pub(super) struct Shipment {
    /// The id of the receiver's table.
    #[prost(bytes = "vec", tag = "1")]
    pub(super) table: Vec<u8>,
    /// The members that are named, by the sender's numbers: 0 is the sender.
    #[prost(btree_map = "uint32, message", tag = "2")]
    pub(super) members: BTreeMap<u32, Life>,
    #[prost(message, repeated, tag = "3")]
    pub(super) writes: Vec<Write>,
}

#[derive(Clone, PartialEq, Message)]
pub(super) struct Life {
    #[prost(string, tag = "1")]
    pub(super) region: String,
    #[prost(uint32, tag = "2")]
    pub(super) life: u32,
}

#[derive(Clone, PartialEq, Message)]
pub(super) struct Write {
    /// Attributes in their binary form; for a delete, the key at least.
    #[prost(bytes = "bytes", tag = "1")]
    pub(super) item: Bytes,
    #[prost(bool, tag = "2")]
    pub(super) is_delete: bool,
    #[prost(fixed64, tag = "3")]
    pub(super) at: u64,
    #[prost(uint32, tag = "4")]
    pub(super) member: u32,
}

/// The answer of another cluster. Without a verdict it is one of a later version, and counts as a refusal.
#[derive(Clone, PartialEq, Message)]
pub(super) struct Answer {
    #[prost(oneof = "Verdict", tags = "1, 2, 3, 4, 5")]
    pub(super) verdict: Option<Verdict>,
}

#[derive(Clone, PartialEq, Oneof)]
pub(super) enum Verdict {
    /// It is done. After an exchange, the record of its table.
    #[prost(bytes = "bytes", tag = "1")]
    Done(Bytes),
    /// It has no such table, and its catalog is up to date.
    #[prost(bool, tag = "2")]
    NoTable(bool),
    /// It does not do that as things are, and why.
    #[prost(string, tag = "3")]
    Refused(String),
    /// It cannot just now, and why.
    #[prost(string, tag = "4")]
    Busy(String),
    /// A write is stamped so many milliseconds ahead of its clock.
    #[prost(uint64, tag = "5")]
    Ahead(u64),
}

impl Answer {
    pub(super) const fn done(record: Bytes) -> Self {
        Self { verdict: Some(Verdict::Done(record)) }
    }

    pub(super) const fn no_table() -> Self {
        Self { verdict: Some(Verdict::NoTable(true)) }
    }

    pub(super) fn refused(why: impl ToString) -> Self {
        Self { verdict: Some(Verdict::Refused(why.to_string())) }
    }

    pub(super) fn busy(why: impl ToString) -> Self {
        Self { verdict: Some(Verdict::Busy(why.to_string())) }
    }

    /// Why the cluster of this region has not done what it was asked, in words that stay the same as long as the cause does.
    pub(super) fn problem(&self, region: &str) -> String {
        match &self.verdict {
            Some(Verdict::Refused(why)) => format!("region {region} refuses: {why}"),
            Some(Verdict::Busy(why)) => format!("region {region} is asked again: {why}"),
            Some(Verdict::NoTable(_)) => format!("region {region} has no such replica"),
            Some(Verdict::Ahead(_)) => format!(
                "writes wait, because the clocks here are ahead of those of region {region}: synchronise them"
            ),
            Some(Verdict::Done(_)) | None => {
                format!("the answer of region {region} is not understood")
            }
        }
    }
}

/// A question to a node of this cluster: how far its partitions are, or else to take in the record that a region has sent.
#[derive(Clone, PartialEq, Message)]
pub(super) struct Inquiry {
    #[prost(message, optional, tag = "1")]
    pub(super) progress: Option<AskProgress>,
    #[prost(string, tag = "2")]
    pub(super) region: String,
    #[prost(bytes = "bytes", tag = "3")]
    pub(super) record: Bytes,
}

#[derive(Clone, PartialEq, Message)]
pub(super) struct AskProgress {
    #[prost(bytes = "vec", tag = "1")]
    pub(super) table: Vec<u8>,
    /// To have all later writes stamped after this.
    #[prost(fixed64, tag = "2")]
    pub(super) close: u64,
}

#[derive(Clone, PartialEq, Message)]
pub(super) struct Standings {
    #[prost(message, repeated, tag = "1")]
    pub(super) all: Vec<Standing>,
}

/// How far one partition has shipped to one member.
#[derive(Clone, PartialEq, Message)]
pub(super) struct Standing {
    #[prost(uint32, tag = "1")]
    pub(super) peer: u32,
    #[prost(bytes = "bytes", tag = "2")]
    pub(super) start: Bytes,
    #[prost(bytes = "bytes", optional, tag = "3")]
    pub(super) end: Option<Bytes>,
    /// The number of the copy.
    #[prost(uint32, tag = "4")]
    pub(super) copy: u32,
    /// The member has all own writes that are stamped up to then. Absent: the copy is not complete.
    #[prost(fixed64, optional, tag = "5")]
    pub(super) shipped: Option<u64>,
    #[prost(fixed64, tag = "6")]
    pub(super) highest: u64,
    /// The version of the table's description under which that was read.
    #[prost(uint64, tag = "7")]
    pub(super) version: u64,
    #[prost(bool, tag = "8")]
    pub(super) has_gap: bool,
    #[prost(bool, tag = "9")]
    pub(super) has_lost_writes: bool,
    /// When the oldest write was made that waits, in Unix milliseconds.
    #[prost(uint64, optional, tag = "10")]
    pub(super) waits_since: Option<u64>,
    #[prost(uint64, tag = "11")]
    pub(super) pending_bytes: u64,
    #[prost(string, optional, tag = "12")]
    pub(super) problem: Option<String>,
    #[prost(bool, tag = "13")]
    pub(super) is_clock_skewed: bool,
}

pub(super) fn seal(message: &impl Message) -> Bytes {
    let mut bytes = Vec::with_capacity(1 + message.encoded_len());
    bytes.push(VERSION);
    message.encode_raw(&mut bytes);
    bytes.into()
}

pub(super) fn open<M: Message + Default>(bytes: Bytes) -> Option<M> {
    (bytes.first() == Some(&VERSION)).then(|| M::decode(bytes.slice(1..)).ok())?
}
