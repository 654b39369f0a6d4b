//! Names of streams, shards and records, as the API has them.

use std::fmt;
use std::sync::Arc;

use stator_model::limits::NAME_CHARS;
use stator_model::{Civil, PartitionId, Timestamp, UnixMillis};
use stator_protocol::ApiError;

use crate::ServiceInfo;
use crate::constraint::Violations;

/// A stream as a request names it: by its ARN.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct StreamReference {
    given: Arc<str>,
    /// Where the table's name begins and ends in it.
    name: (usize, usize),
}

impl StreamReference {
    /// The stream of this ARN.
    ///
    /// # Errors
    /// ValidationException if it is none of a stream.
    pub(super) fn parse(given: Option<String>) -> Result<Self, ApiError> {
        let invalid = || ApiError::validation("Invalid StreamArn");
        let given = given.ok_or_else(invalid)?;
        let name = name_in_arn(&given).ok_or_else(invalid)?;
        Ok(Self { given: given.into(), name })
    }

    /// What the request said.
    pub(super) fn given(&self) -> &Arc<str> {
        &self.given
    }

    /// The name of its table, wherever that is.
    pub(crate) fn table(&self) -> &str {
        let (start, end) = self.name;
        self.given.get(start..end).unwrap_or_default()
    }

    /// The name of its table, if that can be one of this cluster.
    pub(super) fn local_table(&self, service: &ServiceInfo) -> Option<&str> {
        let (name, (_, end)) = (self.table(), self.name);
        service.is_same_arn(self.given.get(..end)?, &service.table_arn(name)).then_some(name)
    }

    /// The stream's label.
    pub(crate) fn label(&self) -> &str {
        self.given.get(self.name.1 + STREAM.len()..).unwrap_or_default()
    }
}

/// What stands between the name of the table and the label.
const STREAM: &str = "/stream/";

/// Where the table's name lies in `arn:<partition>:dynamodb:<region>:<account>:table/<name>/stream/<label>`.
fn name_in_arn(arn: &str) -> Option<(usize, usize)> {
    let parts: Vec<&str> = arn.splitn(6, ':').collect();
    let ["arn", partition, "dynamodb", region, account, resource] = parts.as_slice() else {
        return None;
    };
    let (name, label) = resource.strip_prefix("table/")?.split_once(STREAM)?;
    let mut violations = Violations::new();
    violations.length("tableName", name, 1, NAME_CHARS);
    violations.name_pattern("tableName", name);
    let is_arn =
        is_label(label) && [*partition, *region, *account].iter().all(|part| !part.is_empty());
    let end = arn.len() - label.len() - STREAM.len();
    (is_arn && violations.finish().is_ok()).then_some((end - name.len(), end))
}

/// Whether this could be a stream's [`label`].
fn is_label(text: &str) -> bool {
    let form = "0000-00-00T00:00:00.000";
    let is_alike = |(is, wanted): (u8, u8)| is == wanted || wanted == b'0' && is.is_ascii_digit();
    text.len() == form.len() && text.bytes().zip(form.bytes()).all(is_alike)
}

/// A stream's label: when it was enabled, `2026-12-22T20:03:49.007`.
pub(crate) fn label(enabled: UnixMillis) -> String {
    let Civil { year, month, day, hour, minute, second } = enabled.into();
    let millis = enabled.0 % 1000;
    format!("{year:04}-{month:02}-{day:02}T{hour:02}:{minute:02}:{second:02}.{millis:03}")
}

/// The id of a shard: `shardId-<when it started, 20 digits>-<its partition, 8 hexadecimal digits or more>`. The libraries
/// for consumers read the time out of it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct ShardId {
    pub(super) started: UnixMillis,
    pub(super) partition: PartitionId,
}

impl ShardId {
    /// The shard that this partition began then.
    pub(super) fn new(started: Timestamp, partition: PartitionId) -> Self {
        Self { started: started.millis(), partition }
    }

    /// The id in this text; `None` if it is no shard's.
    pub(super) fn parse(text: &str) -> Option<Self> {
        let (started, partition) = text.strip_prefix("shardId-")?.split_once('-')?;
        let id = Self {
            started: UnixMillis(started.parse().ok()?),
            partition: PartitionId::new(u64::from_str_radix(partition, 16).ok()?),
        };
        (id.to_string() == text).then_some(id)
    }
}

impl fmt::Display for ShardId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "shardId-{:020}-{:08x}", self.started.0, self.partition.get())
    }
}

/// The id of the shard that this partition began then.
pub fn shard_id(started: Timestamp, partition: PartitionId) -> String {
    ShardId::new(started, partition).to_string()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_stream_is_named_by_its_arn_and_nothing_else() {
        let service = ServiceInfo {
            region: "eu-west-1".to_owned(),
            account: "12".to_owned(),
            keys: crate::TableKeys::Any,
        };
        let parse = |arn: &str| StreamReference::parse(Some(arn.to_owned()));
        let arn = format!("{}/stream/2026-12-22T20:03:49.007", service.table_arn("orders"));
        let stream = parse(&arn).expect("a stream");
        assert_eq!(stream.local_table(&service), Some("orders"));
        assert_eq!(stream.label(), "2026-12-22T20:03:49.007");
        let elsewhere = parse(&arn.replace("eu-west-1", "us-east-1")).expect("a stream");
        assert_eq!(elsewhere.local_table(&service), None);
        let table = service.table_arn("orders");
        for wrong in
            [&table, &format!("{table}/stream/"), &format!("{table}/index/by/stream/x"), "x", ""]
        {
            assert!(parse(wrong).is_err(), "{wrong}");
        }
        assert!(StreamReference::parse(None).is_err());
    }

    #[test]
    fn names_are_of_the_services_form_and_come_back() {
        assert_eq!(label(UnixMillis(1_766_433_829_007)), "2025-12-22T20:03:49.007");
        let shard =
            ShardId { started: UnixMillis(1_766_433_829_007), partition: PartitionId::new(42) };
        assert_eq!(shard.to_string(), "shardId-00000001766433829007-0000002a");
        assert_eq!(ShardId::parse(&shard.to_string()), Some(shard));
        for wrong in ["", "shardId-1-2a", "shardId-00000001766433829007-0000002A", "shardId--"] {
            assert_eq!(ShardId::parse(wrong), None, "{wrong}");
        }
        let at = Timestamp::from_bits(u64::MAX);
        assert_eq!(Timestamp::sequence_number(at), "118446744073709551615");
        assert_eq!(Timestamp::of_sequence_number(&Timestamp::sequence_number(at)), Some(at));
        for wrong in
            ["", "1", "000000000000000000000", "1184467440737095516150", "1+0000000000000000001"]
        {
            assert_eq!(Timestamp::of_sequence_number(wrong), None, "{wrong}");
        }
    }
}
