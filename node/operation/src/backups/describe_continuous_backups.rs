//! DescribeContinuousBackups: to which points in time a table can be restored ("DescribeContinuousBackups", API reference).
//!
//! ContinuousBackupsStatus is ENABLED for every table, which says only that recovery could be.

use std::ops::RangeInclusive;
use std::sync::Arc;

use stator_catalog::Catalog;
use stator_model::{TableDescription, UnixMillis};
use stator_protocol::ApiError;

use super::{created, reply};
use crate::only_table::{Named, only_table};
use crate::{Reply, ServiceInfo, TableReference};

/// A DescribeContinuousBackups request, checked.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Input {
    pub(crate) table: TableReference,
}

impl Named for Input {
    const INPUT: &'static str = "DescribeContinuousBackupsInput";
}

impl Input {
    /// Reads and checks a body.
    ///
    /// # Errors
    /// SerializationException and ValidationException.
    pub fn parse(body: &[u8]) -> Result<Self, ApiError> {
        Ok(Self { table: only_table::<Self>(body)? })
    }

    /// The table to describe.
    ///
    /// # Errors
    /// TableNotFoundException if there is no such table, or not yet.
    pub fn validate(
        &self,
        catalog: &Catalog,
        service: &ServiceInfo,
    ) -> Result<Arc<TableDescription>, ApiError> {
        created(catalog, service, &self.table).cloned()
    }
}

/// The answer for a table that can be restored to these moments; `None` if it has no recovery. UpdateContinuousBackups has the same.
pub fn described(table: &TableDescription, window: Option<RangeInclusive<UnixMillis>>) -> Reply {
    reply(|reply| {
        reply.member("ContinuousBackupsDescription").object(|description| {
            description.member("ContinuousBackupsStatus").text("ENABLED");
            description.member("PointInTimeRecoveryDescription").object(|recovery| {
                let Some((days, window)) = table.settings.recovery.zip(window) else {
                    return recovery.member("PointInTimeRecoveryStatus").text("DISABLED");
                };
                recovery.member("PointInTimeRecoveryStatus").text("ENABLED");
                recovery.member("RecoveryPeriodInDays").integer(days.get().into());
                recovery.member("EarliestRestorableDateTime").timestamp(*window.start());
                recovery.member("LatestRestorableDateTime").timestamp(*window.end());
            });
        });
    })
}
