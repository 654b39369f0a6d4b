//! The targets of auto-scaling in the record of a table.

use stator_model::Access;
use stator_model::scaling::{Dimension, ScalableTarget, ScalingPolicy, Suspended};

use super::settings::{Tag, tag_messages, tags};

#[derive(Clone, PartialEq, prost::Message)]
pub(super) struct Target {
    /// Absent: the table.
    #[prost(string, optional, tag = "1")]
    index: Option<String>,
    #[prost(bool, tag = "2")]
    is_write: bool,
    #[prost(uint64, tag = "3")]
    min: u64,
    #[prost(uint64, tag = "4")]
    max: u64,
    #[prost(bool, tag = "5")]
    scale_in_suspended: bool,
    #[prost(bool, tag = "6")]
    scale_out_suspended: bool,
    #[prost(bool, tag = "7")]
    scheduled_suspended: bool,
    #[prost(message, optional, tag = "8")]
    policy: Option<Policy>,
    #[prost(message, repeated, tag = "9")]
    tags: Vec<Tag>,
    #[prost(uint64, optional, tag = "10")]
    declared_units: Option<u64>,
}

#[derive(Clone, PartialEq, prost::Message)]
struct Policy {
    #[prost(string, tag = "1")]
    name: String,
    /// In hundredths of a percent.
    #[prost(uint32, tag = "2")]
    utilization: u32,
    /// In seconds, like the next.
    #[prost(uint32, tag = "3")]
    scale_in_cooldown: u32,
    #[prost(uint32, tag = "4")]
    scale_out_cooldown: u32,
    #[prost(bool, tag = "5")]
    disable_scale_in: bool,
}

pub(super) fn message((dimension, target): (&Dimension, &ScalableTarget)) -> Target {
    Target {
        index: dimension.index.clone(),
        is_write: dimension.access == Access::Write,
        min: target.min,
        max: target.max,
        scale_in_suspended: target.suspended.scale_in,
        scale_out_suspended: target.suspended.scale_out,
        scheduled_suspended: target.suspended.scheduled,
        policy: target.policy.as_ref().map(|policy| Policy {
            name: policy.name.clone(),
            utilization: policy.utilization.into(),
            scale_in_cooldown: policy.scale_in_cooldown,
            scale_out_cooldown: policy.scale_out_cooldown,
            disable_scale_in: policy.disable_scale_in,
        }),
        tags: tag_messages(&target.tags),
        declared_units: target.declared_units,
    }
}

pub(super) fn target(message: Target) -> (Dimension, ScalableTarget) {
    let access = if message.is_write { Access::Write } else { Access::Read };
    let target = ScalableTarget {
        min: message.min,
        max: message.max,
        suspended: Suspended {
            scale_in: message.scale_in_suspended,
            scale_out: message.scale_out_suspended,
            scheduled: message.scheduled_suspended,
        },
        policy: message.policy.map(|policy| ScalingPolicy {
            name: policy.name,
            utilization: u16::try_from(policy.utilization).unwrap_or(u16::MAX),
            scale_in_cooldown: policy.scale_in_cooldown,
            scale_out_cooldown: policy.scale_out_cooldown,
            disable_scale_in: policy.disable_scale_in,
        }),
        tags: tags(message.tags),
        declared_units: message.declared_units,
    };
    (Dimension { index: message.index, access }, target)
}

#[cfg(test)]
mod tests {
    use prost::Message;

    use super::*;

    #[test]
    fn the_bytes_of_a_target_are_golden() {
        let dimension = Dimension { index: Some("i".to_owned()), access: Access::Write };
        let policy = ScalingPolicy {
            name: "p".to_owned(),
            utilization: 7_000,
            scale_in_cooldown: 4,
            scale_out_cooldown: 5,
            disable_scale_in: true,
        };
        let scaled = ScalableTarget {
            min: 2,
            max: 9,
            suspended: Suspended { scale_in: true, scale_out: false, scheduled: true },
            policy: Some(policy),
            tags: [("k".to_owned(), "v".to_owned())].into_iter().collect(),
            declared_units: Some(3),
        };
        let golden = b"\x0a\x01i\x10\x01\x18\x02\x20\x09\x28\x01\x38\x01\
                       \x42\x0c\x0a\x01p\x10\xd8\x36\x18\x04\x20\x05\x28\x01\
                       \x4a\x06\x0a\x01k\x12\x01v\x50\x03";
        assert_eq!(message((&dimension, &scaled)).encode_to_vec(), golden);
        assert_eq!(target(Target::decode(&golden[..]).unwrap()), (dimension, scaled));
    }
}
