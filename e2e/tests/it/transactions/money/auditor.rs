//! Reads accounts at one moment, and checks their sum.

use std::ops::Range;
use std::sync::Arc;

use aws_sdk_dynamodb::Client;
use aws_sdk_dynamodb::operation::transact_get_items::TransactGetItemsError;
use aws_sdk_dynamodb::types::{Get, TransactGetItem};
use stator_e2e::random::Random;
use stator_e2e::writers::{PK, number};
use tokio::time::Instant;

use super::{ACCOUNTS, AUDIT, BRANCH, BRANCHES, Bank, OPENING, has_reason, natural};
use crate::transactions::failures::assert_outage;

/// How the reads have ended that were answered.
#[derive(Clone, Copy, Default)]
pub(super) struct Reads {
    pub(super) exact: u64,
    pub(super) conflicts: u64,
}

/// Reads one branch after the other.
pub(super) async fn of_branches(client: Client, bank: Arc<Bank>, mut random: Random) -> Reads {
    let mut reads = Reads::default();
    while !bank.watch.is_over() {
        let (first, sent) = (random.below(BRANCHES) * BRANCH, Instant::now());
        if reads.audit(&client, first..first + BRANCH).await {
            bank.watch.acknowledge(AUDIT, sent);
        }
    }
    reads
}

/// Reads all accounts. Any transfer is a conflict for that, so after a read that has failed no transfer begins until the next one
/// ends. Returns the reads beside transfers, and those others.
pub(super) async fn of_all(client: Client, bank: Arc<Bank>) -> (Reads, Reads) {
    let (mut beside, mut at_rest) = (Reads::default(), Reads::default());
    while !bank.watch.is_over() {
        if !beside.audit(&client, 0..BRANCHES * BRANCH).await {
            let _closed = bank.door.lock().await;
            at_rest.audit(&client, 0..BRANCHES * BRANCH).await;
        }
    }
    (beside, at_rest)
}

impl Reads {
    /// Reads whole branches. Returns whether that has succeeded.
    async fn audit(&mut self, client: &Client, accounts: Range<u64>) -> bool {
        let get = |account| {
            let get = Get::builder().table_name(ACCOUNTS).key(PK.name, number(account)).build();
            TransactGetItem::builder().get(get.expect("complete")).build()
        };
        let gets = accounts.clone().map(get).collect();
        let output = match client.transact_get_items().set_transact_items(Some(gets)).send().await {
            Ok(output) => output,
            Err(error) => {
                if let Some(TransactGetItemsError::TransactionCanceledException(it)) =
                    error.as_service_error()
                {
                    assert!(has_reason(it.cancellation_reasons(), "TransactionConflict"), "{it:?}");
                    self.conflicts += 1;
                } else {
                    assert_outage(&error);
                }
                return false;
            }
        };
        let items = output.responses().iter().map(|it| it.item().expect("the account is there"));
        let balances: Vec<u64> = items.map(|item| natural(item, "balance")).collect();
        let expected = accounts.clone().count() as u64 * OPENING;
        assert_eq!(balances.iter().sum::<u64>(), expected, "accounts {accounts:?}: {balances:?}");
        self.exact += 1;
        true
    }
}
