//! What the transactions of a run will be like.

use std::time::Duration;

use stator_coordinator::TransactionSettings;

use super::Plan;
use crate::random::Random;

/// How clients use transactions in a run, and what happens to these.
#[derive(Clone, Copy, Debug)]
pub struct TransactionPlan {
    /// Concurrent clients of [lists](crate::lists).
    pub clients: u64,
    /// Keys of each table that are accounts: the first ones. Their items never go.
    pub accounts: u64,
    /// Keys of each table whose items come and go.
    pub others: u64,
    /// Whether every change appends to one list, and makes or deletes another. All reads are of both then, and held up.
    pub toggles: bool,
    /// Of a hundred requests, so many read.
    pub reads: u64,
    /// Of a hundred requests, so many are held up between their steps.
    pub slow: u64,
    /// How nodes are set: mostly so that all of it comes to pass within a run.
    pub settings: TransactionSettings,
    /// A node is struck right after this step, one of so many times.
    pub strikes: Option<(Step, u64)>,
}

/// A step of a transaction. All but the answer are taken when their entry is committed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Step {
    /// An item is held: the first, the last or any other.
    Prepare,
    /// A row commits an attempt.
    Commit,
    /// A row takes something else: a fence, or a refusal.
    Fence,
    /// A client gets its success.
    Answer,
    /// An item is released.
    Finish,
    /// A row is deleted.
    Forget,
}

impl Step {
    /// All of them.
    pub const ALL: [Self; 6] =
        [Self::Prepare, Self::Commit, Self::Fence, Self::Answer, Self::Finish, Self::Forget];
}

impl Plan {
    /// The run of this seed with one node that has little to do but transactions, and for long.
    pub fn contended(seed: u64) -> Self {
        Self { lives: 6, is_contended: true, ..Self::plain(seed).with_list_clients(true) }
    }

    /// Likewise with a cluster.
    pub fn contended_cluster(seed: u64) -> Self {
        Self {
            steps: 20_000,
            is_contended: true,
            ..Self::plain_cluster(seed).with_list_clients(true)
        }
    }

    /// With clients of transactions. In one run of four they have the nodes nearly to themselves.
    pub(super) fn with_transactions(self) -> Self {
        let are_many = Random::new(!self.seed ^ TRANSACTIONS).chance(1, 4);
        self.with_list_clients(are_many)
    }

    fn with_list_clients(self, are_many: bool) -> Self {
        let mut random = Random::new(self.seed ^ TRANSACTIONS).fork();
        let step = Step::ALL.get(random.place(Step::ALL.len())).copied();
        let step = step.map(|step| if random.chance(1, 4) { Step::Answer } else { step });
        let toggles = are_many && random.chance(1, 6);
        let plan = TransactionPlan {
            toggles,
            clients: if are_many { random.within(2, 5) } else { 1 },
            accounts: if toggles || random.chance(1, 2) { 0 } else { random.within(2, 4) },
            others: if toggles { 2 } else { random.within(2, 3) },
            reads: random.within(2, 6) * 10,
            slow: if toggles { 0 } else { random.below(4) * 20 },
            settings: settings(&mut random),
            strikes: step.filter(|_| random.chance(1, 2)).map(|step| (step, random.within(2, 8))),
        };
        if !are_many {
            return Self { transactions: Some(plan), ..self };
        }
        // A transaction takes many steps, and its tables have to last that long.
        Self {
            transactions: Some(plan),
            formed: true,
            clients: random.below(2),
            names: if toggles { 1 } else { random.within(1, 2) },
            deletes: self.deletes && random.chance(1, 2),
            lives: self.lives.min(2),
            steps: self.steps + 2_000,
            splits: self.splits.map(|steps| steps + 400),
            pressure: if random.chance(1, 3) { self.pressure } else { 0 },
            ..self
        }
    }

    /// Whether the clients of transactions have the nodes nearly to themselves. Lives are longer then, and replicas move less.
    pub fn is_mostly_transactions(&self) -> bool {
        self.transactions.is_some_and(|it| it.clients > 1)
    }
}

fn settings(random: &mut Random) -> TransactionSettings {
    let kept = match random.below(3) {
        0 => Duration::from_millis(random.within(150, 600)),
        1 => Duration::from_millis(random.within(600, 3_000)),
        _ => TransactionSettings::SERVER.kept,
    };
    TransactionSettings {
        patience: Duration::from_millis(random.within(10, 200)),
        read_patience: Duration::from_millis(random.within(50, 1_000)),
        prepared_within: Duration::from_millis(random.within(200, 3_000)),
        abandoned_after: Duration::from_millis(random.below(3) * random.below(600)),
        commits_within: kept - Duration::from_millis(1),
        kept,
    }
}

/// Keeps what is drawn here apart from the rest of the plan.
const TRANSACTIONS: u64 = 0x7ac7_1025 << 32;
