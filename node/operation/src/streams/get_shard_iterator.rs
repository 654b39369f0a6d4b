//! GetShardIterator: a place in a shard to read from ("GetShardIterator", API reference).

use serde::de::MapAccess;
use stator_catalog::Catalog;
use stator_model::{Shard, Stream, TableId, Timestamp, UnixMillis};
use stator_protocol::{ApiError, JsonKind, JsonWriter, Moment, Scope, Shape, parse, read_members};

use super::iterator::ShardIterator;
use super::names::{ShardId, StreamReference};
use super::{check_shard_id, find, oldest};
use crate::ServiceInfo;
use crate::constraint::{Violations, invalid};
use crate::options::Choice;
use crate::read::{Part, Place, Shards};

#[derive(Default)]
struct Members {
    stream_arn: Option<String>,
    shard_id: Option<String>,
    kind: Option<String>,
    sequence: Option<String>,
    timestamp: Option<Moment>,
}

impl Shape for Members {
    fn mismatch(found: JsonKind) -> String {
        found.instead_of_structure("GetShardIteratorInput")
    }

    fn from_object<'de, A: MapAccess<'de>>(object: A, scope: &Scope) -> Result<Self, A::Error> {
        let mut it = Self::default();
        read_members(object, scope, |name, member| match name {
            "StreamArn" => member.set(&mut it.stream_arn),
            "ShardId" => member.set(&mut it.shard_id),
            "ShardIteratorType" => member.set(&mut it.kind),
            "SequenceNumber" => member.set(&mut it.sequence),
            "Timestamp" => member.set(&mut it.timestamp),
            _ => member.ignore(),
        })?;
        Ok(it)
    }
}

/// `ShardIteratorType`.
#[derive(Clone, Copy)]
enum Kind {
    TrimHorizon,
    Latest,
    AtSequenceNumber,
    AfterSequenceNumber,
    AtTimestamp,
}

impl Choice for Kind {
    const WORDS: &'static [(&'static str, Self)] = &[
        ("AFTER_SEQUENCE_NUMBER", Self::AfterSequenceNumber),
        ("LATEST", Self::Latest),
        ("AT_SEQUENCE_NUMBER", Self::AtSequenceNumber),
        ("TRIM_HORIZON", Self::TrimHorizon),
        ("AT_TIMESTAMP", Self::AtTimestamp),
    ];
}

/// Where reading is to begin.
#[derive(Clone, Debug, PartialEq, Eq)]
enum Position {
    Oldest,
    Newest,
    /// At the record with this number, or after it.
    Sequence {
        number: String,
        is_at: bool,
    },
    /// At the first record that is not older.
    Moment(UnixMillis),
}

/// A GetShardIterator request, checked.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Input {
    pub(crate) stream: StreamReference,
    shard: String,
    position: Position,
}

impl Input {
    /// Reads and checks a body.
    ///
    /// # Errors
    /// SerializationException and ValidationException.
    pub fn parse(body: &[u8]) -> Result<Self, ApiError> {
        let it: Members = parse(body)?;
        let mut violations = Violations::new();
        let shard = violations.required("shardId", it.shard_id);
        check_shard_id(&mut violations, "shardId", shard.as_deref());
        let kind = violations.required("shardIteratorType", it.kind);
        let kind: Option<Kind> = violations.choice("shardIteratorType", kind.as_deref());
        violations.finish()?;
        let stream = StreamReference::parse(it.stream_arn)?;
        let kind = kind.expect("an absent kind is a violation");
        let position = position(kind, it.sequence, it.timestamp.map(|Moment(moment)| moment))?;
        Ok(Self { stream, shard: shard.expect("an absent shard is a violation"), position })
    }

    pub(super) fn validate(
        self,
        read: (&Catalog, &ServiceInfo, UnixMillis),
    ) -> Result<GetShardIterator, ApiError> {
        let now = read.2;
        if matches!(self.position, Position::Moment(moment) if moment > now) {
            return Err(invalid(
                "Timestamp parameter cannot be greater than the current timestamp",
            ));
        }
        let found = find(&self.stream, read).ok_or_else(ApiError::stream_is_gone)?;
        let id = ShardId::parse(&self.shard).ok_or_else(ApiError::shard_is_gone)?;
        let partition = read.0.partition(id.partition);
        if partition.is_none_or(|partition| partition.table != found.table.id) {
            return Err(ApiError::shard_is_gone());
        }
        let (table, stream) = (found.table.id, found.stream);
        Ok(GetShardIterator { input: self, id, table, stream, now, found: None })
    }
}

fn position(
    kind: Kind,
    sequence: Option<String>,
    moment: Option<UnixMillis>,
) -> Result<Position, ApiError> {
    let takes = match kind {
        Kind::TrimHorizon | Kind::Latest => (false, false),
        Kind::AtSequenceNumber | Kind::AfterSequenceNumber => (true, false),
        Kind::AtTimestamp => (false, true),
    };
    if sequence.is_some() && !takes.0 {
        return Err(invalid("SequenceNumber should not be passed for this iterator type"));
    }
    if moment.is_some() && !takes.1 {
        return Err(invalid("Timestamp should not be passed for this iterator type"));
    }
    let number = || sequence.ok_or_else(|| invalid("SequenceNumber cannot be null"));
    Ok(match kind {
        Kind::TrimHorizon => Position::Oldest,
        Kind::Latest => Position::Newest,
        Kind::AtSequenceNumber => Position::Sequence { number: number()?, is_at: true },
        Kind::AfterSequenceNumber => Position::Sequence { number: number()?, is_at: false },
        Kind::AtTimestamp => {
            Position::Moment(moment.ok_or_else(|| invalid("Timestamp cannot be null"))?)
        }
    })
}

/// A GetShardIterator on its way.
#[derive(Debug)]
pub struct GetShardIterator {
    input: Input,
    id: ShardId,
    table: TableId,
    stream: Stream,
    now: UnixMillis,
    /// The shard, if it is there, and where reading begins.
    found: Option<Result<(Shard, Timestamp), ApiError>>,
}

impl GetShardIterator {
    pub(crate) fn part(&self) -> Option<Part> {
        let place = Place::Shards(self.id.partition);
        self.found.is_none().then_some(Part { table: self.table, consistent: true, place })
    }

    pub(crate) fn found(&mut self, found: &Shards) {
        let is_meant = |shard: &&Shard| {
            shard.stream == self.stream.enabled && shard.started.millis() == self.id.started
        };
        let shard = found.shards.iter().find(is_meant).ok_or_else(ApiError::shard_is_gone);
        let begins = |shard: &Shard| Ok((*shard, self.begins(shard, found)?));
        self.found = Some(shard.and_then(begins));
    }

    /// Reading begins with the first record after this.
    fn begins(&self, shard: &Shard, found: &Shards) -> Result<Timestamp, ApiError> {
        match &self.input.position {
            Position::Oldest => Ok(shard.started),
            Position::Newest => Ok(shard.ended.unwrap_or(found.highest)),
            Position::Moment(moment) => {
                let after = before((*moment).max(oldest(self.now)));
                Ok(after.max(shard.started).max(found.trimmed))
            }
            Position::Sequence { number, is_at } => {
                let is_in = |at: &Timestamp| {
                    *at >= shard.started && shard.ended.is_none_or(|ended| *at <= ended)
                };
                let at = Timestamp::of_sequence_number(number).filter(is_in);
                let at =
                    at.ok_or_else(|| ApiError::validation("Invalid SequenceNumber for the shard"))?;
                // That the shard itself began is no record, and never trimmed.
                let is_gone = at.millis() < oldest(self.now) || at <= found.trimmed;
                if at > shard.started && is_gone {
                    return Err(ApiError::trimmed());
                }
                let before = Timestamp::from_bits(at.bits().saturating_sub(1));
                Ok(if *is_at { before } else { at })
            }
        }
    }

    pub(crate) fn reply(self) -> Result<Output, ApiError> {
        let (shard, after) = self.found.unwrap_or_else(|| Err(ApiError::internal()))?;
        let (stream, partition, made) = (self.input.stream, self.id.partition, self.now);
        let iterator = ShardIterator { stream, partition, shard: shard.started, after, made };
        Ok(Output { iterator: iterator.encode() })
    }
}

/// The last timestamp before this moment.
fn before(moment: UnixMillis) -> Timestamp {
    let first = Timestamp::ZERO.after(moment);
    Timestamp::from_bits(first.bits().saturating_sub(1))
}

/// What GetShardIterator answers.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Output {
    iterator: String,
}

impl Output {
    /// Writes the body.
    pub fn write_json(&self, writer: &mut JsonWriter) {
        writer.object(|reply| reply.member("ShardIterator").text(&self.iterator));
    }
}
