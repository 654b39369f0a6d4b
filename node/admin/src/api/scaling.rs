//! Units that follow the load: what an autoscaler reads, and how it changes them.

use serde::{Deserialize, Serialize};
use stator_model::{Access, TableDescription, UnixMillis};

/// A table or a global index with a target for its reads, its writes or both. Moments are milliseconds since 1970.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct Scaled {
    /// The name of the index; `null` for the table.
    pub index: Option<String>,
    /// What it has now.
    pub units: Units,
    /// The target of its read units.
    pub read: Option<Target>,
    /// The target of its write units.
    pub write: Option<Target>,
    /// When its units last went up.
    pub last_increase: Option<u64>,
    /// When they last went down.
    pub last_decrease: Option<u64>,
    /// How often they went down on this UTC day.
    pub decreases_today: u32,
    /// Whether they may go down now.
    pub may_decrease: bool,
}

/// Provisioned units a second.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct Units {
    /// To read.
    pub read: u64,
    /// To write.
    pub write: u64,
}

/// How units are scaled.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct Target {
    /// The fewest units.
    pub min: u64,
    /// The most units.
    pub max: u64,
    /// Whether they must not go down.
    pub scale_in_suspended: bool,
    /// Whether they must not go up.
    pub scale_out_suspended: bool,
    /// Without one, units are only kept within the bounds.
    pub policy: Option<Policy>,
}

/// How units follow the load.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct Policy {
    /// The part of the units that is to be consumed, in hundredths of a percent.
    pub utilization: u16,
    /// Seconds after any change before units go down.
    pub scale_in_cooldown: u32,
    /// Seconds after an increase before the next one.
    pub scale_out_cooldown: u32,
    /// Whether units never go down for lack of load.
    pub disable_scale_in: bool,
}

/// New units for a table or a global index, within their targets.
///
/// Refused with [`Conflict`](super::Reason::Conflict) if it has other units than `from`, or no decrease is left.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct ScaleUnits {
    /// The name of the index; absent for the table.
    #[serde(default)]
    pub index: Option<String>,
    /// The units that this was decided from.
    pub from: Units,
    /// The new ones.
    pub to: Units,
}

impl Scaled {
    /// All that is scaled of a table.
    pub fn of(table: &TableDescription, now: UnixMillis) -> Vec<Self> {
        let targets = &table.settings.auto_scaling;
        let scaled = |index: Option<&str>| {
            let (billing, changes) = table.billing_of(index)?;
            let (read, write) = billing.units()?;
            let target = |access| {
                targets.target(index, access).map(|target| Target {
                    min: target.min,
                    max: target.max,
                    scale_in_suspended: target.suspended.scale_in,
                    scale_out_suspended: target.suspended.scale_out,
                    policy: target.policy.as_ref().map(|policy| Policy {
                        utilization: policy.utilization,
                        scale_in_cooldown: policy.scale_in_cooldown,
                        scale_out_cooldown: policy.scale_out_cooldown,
                        disable_scale_in: policy.disable_scale_in,
                    }),
                })
            };
            Some(Self {
                index: index.map(str::to_owned),
                units: Units { read, write },
                read: target(Access::Read),
                write: target(Access::Write),
                last_increase: changes.increase.map(|moment| moment.0),
                last_decrease: changes.decrease.map(|moment| moment.0),
                decreases_today: changes.decreases_today(now),
                may_decrease: changes.next_decrease(now) <= now,
            })
        };
        let indexes = table.secondary_indexes().map(|index| Some(&*index.name));
        let all = std::iter::once(None).chain(indexes);
        all.filter(|index| targets.scales(*index)).filter_map(scaled).collect()
    }
}
