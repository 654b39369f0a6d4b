//! What is noted of each request: its metrics, and its trace if it is among the slowest.

use std::time::Duration;

use hyper::StatusCode;
use stator_model::UnixMillis;
use stator_operation::Operation;

use super::stopwatch::{Reading, Stopwatch};
use crate::metrics::{Metrics, Outcome};
use crate::slow::Trace;

/// What metrics call the operation of a request that names none.
pub(super) const NO_OPERATION: &str = "other";

/// A request, in flight until dropped.
pub(super) struct Record<'a> {
    metrics: &'a Metrics,
    stopwatch: &'a Stopwatch,
    began: Reading,
    /// How long its head has waited for a thread.
    pub(super) unread: Duration,
    pub(super) operation: Option<Operation>,
}

impl<'a> Record<'a> {
    pub(super) fn begin(metrics: &'a Metrics, stopwatch: &'a Stopwatch) -> Self {
        metrics.requests_in_flight.inc();
        let (began, unread) = (stopwatch.read(), stopwatch.take_wait());
        Self { metrics, stopwatch, began, unread, operation: None }
    }

    pub(super) fn operation_name(&self) -> &'static str {
        self.operation.map_or(NO_OPERATION, |operation| operation.spec().label())
    }

    /// The request of this id, which came then, is answered.
    pub(super) fn end(self, id: &str, came: UnixMillis, status: StatusCode) {
        let (Self { began, unread, .. }, ended) = (&self, self.stopwatch.read());
        let status = status.as_u16();
        self.metrics.answered(self.operation, Outcome::of_status(status), ended.at - began.at);
        self.metrics.slow.answered(began.at.saturating_sub(*unread)..ended.at, || Trace {
            id: id.to_owned(),
            operation: self.operation_name(),
            came,
            status,
            waited: *unread + ended.waited.saturating_sub(began.waited),
            worked: ended.worked.saturating_sub(began.worked),
        });
    }
}

impl Drop for Record<'_> {
    fn drop(&mut self) {
        self.metrics.requests_in_flight.dec();
    }
}
