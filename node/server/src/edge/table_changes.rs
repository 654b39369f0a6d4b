//! Paces changes of tables while the node serves items.
//!
//! A change takes entries in several groups on each node, and its work is done by the threads that all writes need. Clients that
//! create and delete tables as fast as they can would keep those busy.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use stator_model::UnixMillis;
use stator_operation::Request;

use super::Client;
use crate::turns::Turns;

/// So long after one change the next may begin.
const GAP: Duration = Duration::from_millis(10);
/// Time is counted in periods of so many milliseconds. A node serves items if it was asked for some in this one or the last.
const PERIOD_MILLIS: u64 = 100;

/// See the module.
pub(super) struct TableChanges {
    turns: Arc<Turns<Client>>,
    /// The period of the last request about items.
    served: AtomicU64,
}

impl TableChanges {
    pub(super) fn new() -> Self {
        Self { turns: Turns::new(1), served: AtomicU64::new(0) }
    }

    /// Whether a request that came then has to [wait](Self::wait).
    pub(super) fn must_wait(&self, request: &Request, UnixMillis(came): UnixMillis) -> bool {
        let (period, served) = (came / PERIOD_MILLIS, self.served.load(Ordering::Relaxed));
        match request {
            Request::Items(_) | Request::Stream(_) => {
                if served != period {
                    self.served.store(period, Ordering::Relaxed);
                }
                false
            }
            Request::CreateTable(_)
            | Request::DeleteTable(_)
            | Request::Alter(_)
            | Request::Transfer(_)
            | Request::BackupChange(_) => served.abs_diff(period) <= 1,
            Request::DescribeTable(_)
            | Request::ListTables(_)
            | Request::Look(_)
            | Request::BackupLook(_) => false,
        }
    }

    /// Waits until it is this client's turn; `false` if that takes longer than `patience`.
    pub(super) async fn wait(&self, client: &Client, patience: Duration) -> bool {
        self.turns.keep(client, patience, GAP).await
    }
}

#[cfg(test)]
mod tests {
    use stator_operation::Operation;

    use super::*;
    use crate::clock;

    #[test]
    fn changes_wait_only_while_items_are_served() {
        let changes = TableChanges::new();
        let must_wait = |operation, body: &str, at| {
            let request = Request::parse(operation, body.as_bytes()).expect("it is valid");
            changes.must_wait(&request, UnixMillis(at))
        };
        let table = r#"{"TableName":"music"}"#;
        assert!(!must_wait(Operation::DeleteTable, table, 1_000));
        assert!(!must_wait(Operation::Scan, table, 1_050));
        assert!(!must_wait(Operation::DescribeTable, table, 1_100));
        assert!(must_wait(Operation::DeleteTable, table, 1_199));
        assert!(!must_wait(Operation::DeleteTable, table, 1_200));
    }

    #[tokio::test]
    async fn changes_begin_a_gap_apart() {
        let (changes, began) = (TableChanges::new(), clock::running());
        for client in ["a", "b", "a"] {
            assert!(changes.wait(&client.into(), Duration::from_secs(60)).await);
        }
        assert!(clock::running() - began >= 2 * GAP);
    }
}
