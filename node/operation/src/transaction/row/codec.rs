//! Rows as they are stored, and their changes as they are sent. Timestamps are raw; ids and hashes have 16 bytes.

use std::time::Duration;

use prost::Message;
use stator_model::{AttemptId, Commit, TableId, Timestamp};

use super::{Committed, Row, RowChange, Try};
use crate::capacity::CapacityUnits;

#[derive(Clone, PartialEq, Message)]
pub(super) struct RowMessage {
    #[prost(message, optional, tag = "1")]
    committed: Option<CommittedMessage>,
    #[prost(fixed64, tag = "2")]
    decided: u64,
    #[prost(fixed64, tag = "3")]
    fence: u64,
    #[prost(message, repeated, tag = "4")]
    refused: Vec<TryMessage>,
    #[prost(fixed64, tag = "5")]
    written: u64,
}

#[derive(Clone, PartialEq, Message)]
struct CommittedMessage {
    #[prost(bytes = "vec", tag = "1")]
    attempt: Vec<u8>,
    #[prost(fixed64, tag = "2")]
    at: u64,
    #[prost(uint32, tag = "3")]
    writes: u32,
    #[prost(bytes = "vec", tag = "4")]
    digest: Vec<u8>,
    #[prost(message, repeated, tag = "5")]
    tables: Vec<TableMessage>,
}

#[derive(Clone, PartialEq, Message)]
struct TableMessage {
    #[prost(bytes = "vec", tag = "1")]
    id: Vec<u8>,
    #[prost(uint32, tag = "2")]
    halves: u32,
}

#[derive(Clone, PartialEq, Message)]
struct TryMessage {
    #[prost(bytes = "vec", tag = "1")]
    call: Vec<u8>,
    #[prost(uint32, tag = "2")]
    number: u32,
}

/// Any change, with the fields that it has.
#[derive(Clone, PartialEq, Message)]
pub(crate) struct ChangeMessage {
    /// 1 commit, 2 cancel, 3 refuse, 4 forget.
    #[prost(uint32, tag = "1")]
    kind: u32,
    #[prost(message, optional, tag = "2")]
    committed: Option<CommittedMessage>,
    #[prost(bytes = "vec", optional, tag = "3")]
    attempt: Option<Vec<u8>>,
    #[prost(fixed64, tag = "4")]
    prepared: u64,
    #[prost(uint64, tag = "5")]
    millis: u64,
    #[prost(message, optional, tag = "6")]
    tried: Option<TryMessage>,
}

/// `None` if there is a message and it makes no sense.
fn optional<M, T>(message: Option<M>, read: impl FnOnce(M) -> Option<T>) -> Option<Option<T>> {
    message.map_or(Some(None), |message| read(message).map(Some))
}

fn attempt(bytes: Vec<u8>) -> Option<AttemptId> {
    bytes.try_into().ok().map(AttemptId)
}

impl From<&Row> for RowMessage {
    fn from(row: &Row) -> Self {
        Self {
            committed: row.committed.as_ref().map(Into::into),
            decided: row.decided.bits(),
            fence: row.fence.bits(),
            refused: row.refused.iter().map(Into::into).collect(),
            written: row.written.bits(),
        }
    }
}

impl RowMessage {
    pub(super) fn row(self) -> Option<Row> {
        Some(Row {
            committed: optional(self.committed, CommittedMessage::committed)?,
            decided: Timestamp::from_bits(self.decided),
            fence: Timestamp::from_bits(self.fence),
            refused: self.refused.into_iter().map(TryMessage::tried).collect::<Option<_>>()?,
            written: Timestamp::from_bits(self.written),
        })
    }
}

impl From<&Committed> for CommittedMessage {
    fn from(Committed { commit, digest, tables }: &Committed) -> Self {
        let table = |(id, units): &(TableId, CapacityUnits)| TableMessage {
            id: id.as_bytes().to_vec(),
            halves: units.halves(),
        };
        Self {
            attempt: commit.attempt.0.to_vec(),
            at: commit.at.bits(),
            writes: commit.writes.into(),
            digest: digest.to_vec(),
            tables: tables.iter().map(table).collect(),
        }
    }
}

impl CommittedMessage {
    fn committed(self) -> Option<Committed> {
        let table = |TableMessage { id, halves }| {
            Some((TableId::from_bytes(id.try_into().ok()?), CapacityUnits::of_halves(halves)))
        };
        let (at, writes) = (Timestamp::from_bits(self.at), self.writes.try_into().ok()?);
        (self.tables.len() <= crate::transaction::ACTIONS).then_some(())?;
        Some(Committed {
            commit: Commit { attempt: attempt(self.attempt)?, at, writes },
            digest: self.digest.try_into().ok()?,
            tables: self.tables.into_iter().map(table).collect::<Option<_>>()?,
        })
    }
}

impl From<&Try> for TryMessage {
    fn from(tried: &Try) -> Self {
        Self { call: tried.call.to_vec(), number: tried.number }
    }
}

impl TryMessage {
    fn tried(self) -> Option<Try> {
        Some(Try { call: self.call.try_into().ok()?, number: self.number })
    }
}

impl From<&RowChange> for ChangeMessage {
    fn from(change: &RowChange) -> Self {
        let millis = |length: &Duration| length.as_millis().try_into().unwrap_or(u64::MAX);
        let of = |kind| Self { kind, ..Self::default() };
        match change {
            RowChange::Commit { committed, first, within, tried } => Self {
                committed: Some(committed.into()),
                prepared: first.bits(),
                millis: millis(within),
                tried: tried.as_ref().map(Into::into),
                ..of(1)
            },
            RowChange::Cancel(attempt, prepared) => {
                Self { attempt: Some(attempt.0.to_vec()), prepared: prepared.bits(), ..of(2) }
            }
            RowChange::Refuse(tried) => Self { tried: Some(tried.into()), ..of(3) },
            RowChange::Forget { finished, kept } => {
                Self { attempt: finished.map(|it| it.0.to_vec()), millis: millis(kept), ..of(4) }
            }
        }
    }
}

impl ChangeMessage {
    pub(crate) fn change(self) -> Option<RowChange> {
        let (prepared, length) =
            (Timestamp::from_bits(self.prepared), Duration::from_millis(self.millis));
        let (attempt, tried) =
            (optional(self.attempt, attempt)?, optional(self.tried, TryMessage::tried)?);
        match self.kind {
            1 => {
                let committed = self.committed?.committed()?;
                Some(RowChange::Commit { committed, first: prepared, within: length, tried })
            }
            2 => Some(RowChange::Cancel(attempt?, prepared)),
            3 => Some(RowChange::Refuse(tried?)),
            4 => Some(RowChange::Forget { finished: attempt, kept: length }),
            _ => None,
        }
    }
}
