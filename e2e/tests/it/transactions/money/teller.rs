//! Transfers money, and notes what the answers promise.

use std::sync::Arc;

use aws_sdk_dynamodb::Client;
use aws_sdk_dynamodb::operation::transact_write_items::TransactWriteItemsError;
use aws_sdk_dynamodb::types::{TransactWriteItem, Update};
use stator_e2e::random::Random;
use stator_e2e::wait::eventually;
use stator_e2e::writers::{PK, number};
use tokio::time::Instant;

use super::{ACCOUNTS, BRANCH, BRANCHES, Bank, OPENING, RECEIPTS, TELLERS, TRANSFER, has_reason};
use crate::cluster::watch::LIMIT;
use crate::transactions::failures::assert_outage;

/// So many of a teller's last transfers may be sent again. Their tokens are much younger than 10 minutes.
const RECENT: usize = 20;

/// Its id is its token, and the key of its receipt.
#[derive(Clone, Copy, Debug)]
pub(super) struct Transfer {
    pub(super) id: u64,
    pub(super) from: u64,
    pub(super) to: u64,
    pub(super) amount: u64,
}

/// How a call has ended, or all calls of a transfer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Outcome {
    Done,
    /// Cancelled, because another transfer held an account.
    Conflict,
    /// Cancelled by its condition.
    Overdrawn,
    Unknown,
}

pub(super) struct Teller {
    id: u64,
    client: Client,
    random: Random,
    transfers: Vec<(Transfer, Outcome)>,
    /// Calls with the token of another call.
    repeated: u64,
}

impl Teller {
    pub(super) const fn new(id: u64, client: Client, random: Random) -> Self {
        Self { id, client, random, transfers: Vec::new(), repeated: 0 }
    }

    pub(super) fn transfers(&self) -> &[(Transfer, Outcome)] {
        &self.transfers
    }

    pub(super) const fn repeated(&self) -> u64 {
        self.repeated
    }

    pub(super) async fn work(mut self, bank: Arc<Bank>) -> Self {
        while !bank.watch.is_over() {
            drop(bank.door.lock().await);
            let (transfer, sent) = (self.draw(), Instant::now());
            let outcome = self.carry_out(transfer).await;
            self.transfers.push((transfer, outcome));
            if outcome == Outcome::Done {
                bank.watch.acknowledge(TRANSFER, sent);
            }
            if self.random.one_in(4) {
                self.repeat_one().await;
            }
        }
        self
    }

    fn draw(&mut self) -> Transfer {
        let (branch, from) = (self.random.below(BRANCHES) * BRANCH, self.random.below(BRANCH));
        let to = (from + 1 + self.random.below(BRANCH - 1)) % BRANCH;
        Transfer {
            id: self.transfers.len() as u64 * TELLERS + self.id,
            from: branch + from,
            to: branch + to,
            amount: 1 + self.random.below(OPENING / 2),
        }
    }

    /// Sends a transfer, sometimes to two nodes at once. If that leaves it unknown, sends it again as a careful program does.
    async fn carry_out(&mut self, transfer: Transfer) -> Outcome {
        let outcomes = if self.random.one_in(8) {
            self.repeated += 1;
            tokio::join!(transfer.call(&self.client), transfer.call(&self.client)).into()
        } else {
            [transfer.call(&self.client).await; 2]
        };
        match outcomes {
            [Outcome::Done, _] | [_, Outcome::Done] => Outcome::Done,
            [Outcome::Unknown, _] | [_, Outcome::Unknown] => self.insist(transfer).await,
            [cancelled, _] => cancelled,
        }
    }

    /// A cancellation ends the attempts of its own call only. An earlier call may still be on its way.
    async fn insist(&mut self, transfer: Transfer) -> Outcome {
        self.repeated += 1;
        let client = self.client.clone();
        eventually("an answer to a transfer", LIMIT, move || {
            let client = client.clone();
            async move {
                match transfer.call(&client).await {
                    Outcome::Done => Some(Outcome::Done),
                    Outcome::Overdrawn => Some(Outcome::Unknown),
                    Outcome::Conflict | Outcome::Unknown => None,
                }
            }
        })
        .await
    }

    /// Sends a transfer again that is done.
    async fn repeat_one(&mut self) {
        let earlier = self.transfers.iter().rev().nth(self.random.index(RECENT));
        if let Some((transfer, Outcome::Done)) = earlier {
            self.repeated += 1;
            let again = transfer.call(&self.client).await;
            let is_right = matches!(again, Outcome::Done | Outcome::Unknown);
            assert!(is_right, "{transfer:?} is done, and its token gets {again:?}");
        }
    }
}

impl Transfer {
    /// One call of the SDK, with its retries.
    async fn call(self, client: &Client) -> Outcome {
        let update = |table, key, expression, value| {
            Update::builder()
                .table_name(table)
                .key(PK.name, number(key))
                .update_expression(expression)
                .expression_attribute_values(":n", number(value))
        };
        let updates = [
            update(ACCOUNTS, self.from, "SET balance = balance - :n", self.amount)
                .condition_expression("balance >= :n"),
            update(ACCOUNTS, self.to, "SET balance = balance + :n", self.amount),
            update(RECEIPTS, self.id, "ADD times :n", 1),
        ];
        let actions = updates
            .map(|it| TransactWriteItem::builder().update(it.build().expect("complete")).build());
        let request = client.transact_write_items().set_transact_items(Some(actions.into()));
        let Err(error) = request.client_request_token(self.id.to_string()).send().await else {
            return Outcome::Done;
        };
        match error.as_service_error() {
            Some(TransactWriteItemsError::TransactionCanceledException(it)) => {
                if has_reason(it.cancellation_reasons(), "ConditionalCheckFailed") {
                    return Outcome::Overdrawn;
                }
                assert!(has_reason(it.cancellation_reasons(), "TransactionConflict"), "{it:?}");
                Outcome::Conflict
            }
            Some(TransactWriteItemsError::TransactionInProgressException(_)) => Outcome::Unknown,
            _ => {
                assert_outage(&error);
                Outcome::Unknown
            }
        }
    }
}
