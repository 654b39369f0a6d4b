//! Money is neither made nor lost, whichever node fails.
//!
//! [Tellers](teller) transfer money between the accounts of a branch, and [auditors](auditor) read a branch or the whole bank. Their
//! clients retry as the SDK does by default, each time at the next node. Each transfer also counts itself in its receipt, without a
//! condition: only the token keeps it from being done twice.

mod auditor;
mod teller;

use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;
use std::time::Duration;

use aws_sdk_dynamodb::Client;
use aws_sdk_dynamodb::config::timeout::TimeoutConfig;
use aws_sdk_dynamodb::types::{AttributeValue, CancellationReason};
use stator_e2e::cluster::Cluster;
use stator_e2e::random::{Random, seed};
use stator_e2e::run::evidence;
use stator_e2e::writers::{PK, number};
use tokio::sync::Mutex;
use tokio::task::JoinSet;

use super::failures::{fail_in_turn, make_split_table, until_no_intent};
use crate::cluster::watch::Watch;
use auditor::Reads;
use teller::{Outcome, Teller, Transfer};

const ACCOUNTS: &str = "accounts";
const RECEIPTS: &str = "receipts";

const BRANCHES: u64 = 10;
/// Accounts of each branch.
const BRANCH: u64 = 10;
/// What each account has at first.
const OPENING: u64 = 100;
const TELLERS: u64 = 6;

/// The SDK gives up an attempt after this time. A paused node finds it later, when the next attempt has been answered.
const ATTEMPT_LIMIT: Duration = Duration::from_secs(2);

/// What the [`Watch`] waits for after each failure.
const TRANSFER: usize = 0;
const AUDIT: usize = 1;

/// What tellers and auditors share.
struct Bank {
    watch: Watch,
    /// While an auditor holds it, no transfer begins.
    door: Mutex<()>,
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn every_sum_is_exact_and_each_transfer_is_done_once_while_nodes_fail() {
    let seed = seed();
    println!("STATOR_SEED={seed}");
    let mut random = Random::new(seed);
    let mut cluster = Cluster::start(3).await;
    open_accounts(&cluster).await;

    let bank = Arc::new(Bank { watch: Watch::new(2), door: Mutex::new(()) });
    let mut tellers = JoinSet::new();
    for id in 0..TELLERS {
        tellers.spawn(Teller::new(id, client(&cluster), random.fork()).work(Arc::clone(&bank)));
    }
    let branches = auditor::of_branches(client(&cluster), Arc::clone(&bank), random.fork());
    let all = auditor::of_all(client(&cluster), Arc::clone(&bank));
    let failures = async {
        let failures = fail_in_turn(&mut cluster, &bank.watch, &mut random).await;
        bank.watch.end();
        failures
    };
    let (failures, tellers, branches, (all, all_at_rest)) =
        tokio::join!(failures, tellers.join_all(), branches, all);

    until_no_intent(&cluster).await;
    let transfers: Vec<_> = tellers.iter().flat_map(Teller::transfers).copied().collect();
    for client in &cluster.clients() {
        compare(client, &transfers).await;
    }
    cluster.assert_sound();

    let count = |outcome| transfers.iter().filter(|(_, it)| *it == outcome).count() as u64;
    let repeated: u64 = tellers.iter().map(Teller::repeated).sum();
    let sums_of_all = all.exact + all_at_rest.exact;
    evidence(
        "money",
        &[
            ("seed", &seed),
            ("failures", &failures),
            ("transfers", &count(Outcome::Done)),
            ("exact_sums", &(branches.exact + sums_of_all)),
            ("wrong_sums", &0),
            ("done_twice", &0),
            ("lost", &0),
        ],
    );
    let share = |reads: Reads| percent(reads.conflicts, reads.conflicts + reads.exact);
    evidence(
        "money-conflicts",
        &[
            ("conflicts_of_transfers", &percent(count(Outcome::Conflict), transfers.len() as u64)),
            ("of_reads_of_10", &share(branches)),
            ("of_reads_of_100", &share(all)),
            ("sums_of_100", &sums_of_all),
            ("tokens_sent_again", &repeated),
            ("overdrawn", &count(Outcome::Overdrawn)),
            ("unknown", &count(Outcome::Unknown)),
        ],
    );
    assert!(count(Outcome::Done) > failures && repeated > 0, "too few transfers show nothing");
    assert!(branches.exact > failures && sums_of_all > 0, "too few sums show nothing");
}

fn client(cluster: &Cluster) -> Client {
    let timeouts = TimeoutConfig::builder().operation_attempt_timeout(ATTEMPT_LIMIT).build();
    let config = cluster.retrying_client().config().to_builder();
    Client::from_conf(config.timeout_config(timeouts).build())
}

async fn open_accounts(cluster: &Cluster) {
    tokio::join!(make_split_table(cluster, ACCOUNTS, 4), make_split_table(cluster, RECEIPTS, 1));
    let put = cluster.retrying_client().put_item().table_name(ACCOUNTS);
    for account in 0..BRANCHES * BRANCH {
        let put = put.clone().item(PK.name, number(account)).item("balance", number(OPENING));
        put.send().await.expect("an account can be opened");
    }
}

/// Checks that the receipts are those of the transfers that were done, and that they explain each balance.
async fn compare(client: &Client, transfers: &[(Transfer, Outcome)]) {
    let mut receipts = scan(client, RECEIPTS, "times").await;
    let mut balances: BTreeMap<_, _> = (0..BRANCHES * BRANCH).map(|it| (it, OPENING)).collect();
    for (transfer, outcome) in transfers {
        let times = receipts.remove(&transfer.id).unwrap_or(0);
        let possible = match outcome {
            Outcome::Done => 1..=1,
            Outcome::Conflict | Outcome::Overdrawn => 0..=0,
            Outcome::Unknown => 0..=1,
        };
        assert!(possible.contains(&times), "{transfer:?} is {outcome:?}, and done {times} times");
        // Transfers are not in their order here, so a balance may be below 0 in between.
        let amount = transfer.amount * times;
        balances.entry(transfer.from).and_modify(|it| *it = it.wrapping_sub(amount));
        balances.entry(transfer.to).and_modify(|it| *it = it.wrapping_add(amount));
    }
    assert_eq!(receipts, BTreeMap::new(), "receipts without a transfer");
    assert_eq!(scan(client, ACCOUNTS, "balance").await, balances);
}

/// One attribute of all items of a table, by their keys.
async fn scan(client: &Client, table: &str, name: &str) -> BTreeMap<u64, u64> {
    let pages = client.scan().table_name(table).consistent_read(true).into_paginator();
    let items = pages.items().send().try_collect().await.expect("the table can be read");
    items.iter().map(|item| (natural(item, PK.name), natural(item, name))).collect()
}

/// An attribute that is a number and not negative, as each balance has to be.
fn natural(item: &HashMap<String, AttributeValue>, name: &str) -> u64 {
    let value = item.get(name).and_then(|value| value.as_n().ok()?.parse().ok());
    value.unwrap_or_else(|| panic!("{name} of {item:?} is not a natural number"))
}

/// Whether this code is among the reasons of a cancellation.
fn has_reason(reasons: &[CancellationReason], code: &str) -> bool {
    reasons.iter().any(|reason| reason.code() == Some(code))
}

fn percent(part: u64, whole: u64) -> String {
    format!("{:.1}%", 100.0 * part as f64 / whole.max(1) as f64)
}
