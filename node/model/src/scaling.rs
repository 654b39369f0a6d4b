//! Which provisioned units of a table follow its load, and within which bounds. The words are those of Application Auto Scaling.
//!
//! Nodes only store this. The operator reads it, and changes the units.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;

use crate::{Access, Billing, TableDescription, Tags};

/// The bounds that a target may have.
pub const CAPACITY: RangeInclusive<i64> = 1..=1_000_000_000;
/// The utilization that a policy may aim at, in percent.
pub const UTILIZATION: RangeInclusive<u16> = 10..=90;

/// The read units or the write units, of a table or of one of its global indexes.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Dimension {
    /// The name of the index.
    pub index: Option<String>,
    /// Which of its units.
    pub access: Access,
}

/// The targets of a table and its indexes.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct AutoScaling(pub BTreeMap<Dimension, ScalableTarget>);

/// How the units of one dimension are scaled.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ScalableTarget {
    /// The fewest units.
    pub min: u64,
    /// The most units.
    pub max: u64,
    /// In which directions units must not change.
    pub suspended: Suspended<bool>,
    /// Without one, units are only kept within the bounds.
    pub policy: Option<ScalingPolicy>,
    /// Its tags.
    pub tags: Tags,
    /// The units that a manifest declared together with this target. While it declares the same, the scaled units stay.
    pub declared_units: Option<u64>,
}

/// A value for each kind of scaling that can be suspended.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Suspended<T> {
    /// Fewer units.
    pub scale_in: T,
    /// More units.
    pub scale_out: T,
    /// Scheduled actions. There are none, so this is only shown.
    pub scheduled: T,
}

/// A policy of target tracking.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ScalingPolicy {
    /// Its name.
    pub name: String,
    /// The part of the units that is to be consumed, in hundredths of a percent.
    pub utilization: u16,
    /// Seconds after any change before units go down.
    pub scale_in_cooldown: u32,
    /// Seconds after an increase before the next one.
    pub scale_out_cooldown: u32,
    /// Whether units never go down.
    pub disable_scale_in: bool,
}

impl AutoScaling {
    /// The target of the table, or of this index.
    pub fn target(&self, index: Option<&str>, access: Access) -> Option<&ScalableTarget> {
        self.0.get(&Dimension { index: index.map(str::to_owned), access })
    }

    /// Whether reads or writes of the table, or of this index, have a target.
    pub fn scales(&self, index: Option<&str>) -> bool {
        self.0.keys().any(|dimension| dimension.index.as_deref() == index)
    }

    /// Those of these targets for which the table has provisioned units.
    #[must_use]
    pub fn within(&self, table: &TableDescription) -> Self {
        let mut targets = self.0.clone();
        targets.retain(|dimension, _| {
            let billing = table.billing_of(dimension.index.as_deref());
            billing.is_some_and(|(billing, _)| billing.units().is_some())
        });
        Self(targets)
    }

    /// The billing that a table or its index is to have if a manifest declares this one, with these targets.
    pub fn billing(
        &self,
        declared: Billing,
        table: &TableDescription,
        index: Option<&str>,
    ) -> Billing {
        let live = table.billing_of(index).and_then(|(billing, _)| billing.units());
        let Some((declared, live)) = declared.units().zip(live) else { return declared };
        let units = |access: Access| {
            let declared = access.pick(declared.0, declared.1);
            let before = table.settings.auto_scaling.target(index, access);
            let stays = self.target(index, access).is_some()
                && before.is_some_and(|target| target.declared_units == Some(declared));
            if stays { access.pick(live.0, live.1) } else { declared }
        };
        Billing::Provisioned { read: units(Access::Read), write: units(Access::Write) }
    }
}
