//! How a till fetches units from the bank, which is at the leader of the first partition of its table or index.
//!
//! ```text
//! question: table 16 bytes │ debt 8 bytes │ 0 reads, 1 writes
//! answer:   amount 8 bytes │ 0 plenty, 1 scarce        or        leader 8 bytes, 0 if unknown │ 2
//! ```
//!
//! Numbers are little endian, amounts are millionths of a unit.

use std::time::Duration;

use bytes::Bytes;
use stator_capacity::{Bank, Grant};
use stator_model::{Access, Exceeded, NodeId, TableId};

use super::accounts::{Account, AccountId};
use crate::{Environment, LeaderAnswer, Rpc, ask_leader};

/// How long requests wait for a bank before their till goes on without it.
const PATIENCE: Duration = Duration::from_millis(250);
const NOT_LEADER: u8 = 2;

/// Lets a request in whose till was empty, or names what it exceeds. One request asks the bank, and the others wait for its answer.
pub(super) async fn refill(
    env: &impl Environment,
    account: &Account,
    id: AccountId,
    halves: u32,
) -> Result<(), Exceeded> {
    let _turn = account.asking.lock().await;
    loop {
        if let Some(admitted) = account.admit(halves, || env.now()) {
            return admitted;
        }
        let debt = account.books().till.as_mut().map_or(0, |till| till.ask(env.now()));
        let grant = fetch(env, id, debt).await;
        let nodes = || env.view(|view| view.catalog.nodes().count() as u64);
        match (&mut account.books().till, grant) {
            (Some(till), Some(grant)) => till.granted(grant, env.now()),
            (Some(till), None) => till.unanswered(nodes(), env.now()),
            (None, _) => {}
        }
    }
}

/// What the bank grants; `None` if it does not answer in time.
async fn fetch(env: &impl Environment, id: AccountId, debt: i64) -> Option<Grant> {
    let first = env.view(|view| Some(view.catalog.partitions_of(id.0).first()?.id))?;
    let deadline = env.now() + PATIENCE;
    let ask = |node| async move {
        if node == env.id() {
            return grant(env, id, (node, debt));
        }
        let question =
            [id.0.as_bytes().as_slice(), &debt.to_le_bytes(), &[id.1.pick(0, 1)]].concat();
        let remaining = deadline.saturating_sub(env.now());
        let answer = env.ask(node, Rpc::Units, question.into(), remaining).await;
        match answer.unwrap_or_default().split_first_chunk() {
            Some((amount, [kind @ (0 | 1)])) => LeaderAnswer::Done(Grant {
                amount: i64::from_le_bytes(*amount),
                is_scarce: *kind == 1,
            }),
            Some((leader, [NOT_LEADER])) if *leader != [0; 8] => {
                LeaderAnswer::NotLeader(Some(NodeId::new(u64::from_le_bytes(*leader))))
            }
            Some(_) | None => LeaderAnswer::NotLeader(None),
        }
    };
    ask_leader(env, first, deadline, ask).await
}

/// Answers the till of another node.
pub fn answer(env: &impl Environment, from: NodeId, question: &[u8]) -> Bytes {
    let Some((table, rest)) = question.split_first_chunk() else { return Bytes::new() };
    let Some((debt, [access])) = rest.split_first_chunk() else { return Bytes::new() };
    let id = (TableId::from_bytes(*table), if *access == 0 { Access::Read } else { Access::Write });
    let (number, kind) = match grant(env, id, (from, i64::from_le_bytes(*debt))) {
        LeaderAnswer::Done(grant) => (grant.amount.to_le_bytes(), grant.is_scarce.into()),
        LeaderAnswer::NotLeader(leader) => {
            (leader.map_or(0, NodeId::get).to_le_bytes(), NOT_LEADER)
        }
    };
    number.into_iter().chain([kind]).collect()
}

/// What a till gets for its debt, if the bank is here.
fn grant(env: &impl Environment, id: AccountId, till: (NodeId, i64)) -> LeaderAnswer<Grant> {
    env.view(|view| {
        let first = view.catalog.partitions_of(id.0).first();
        let replica = first.and_then(|first| view.replicas.get(&first.id));
        let granted = replica.and_then(|replica| {
            let (leads_since, now) = (replica.serves_since()?, env.now());
            let age = env.wall().0.saturating_sub(view.catalog.table(&id.0)?.created.0);
            let saves_since = leads_since.max(now.saturating_sub(Duration::from_millis(age)));
            let account = env.shared().accounts.open(env, view, id);
            let mut books = account.books();
            let limit = books.till.as_ref()?.limit();
            // Another node has handed out the units since an earlier leadership.
            books.bank.take_if(|(since, _)| *since != leads_since);
            let (_, bank) = books.bank.get_or_insert_with(|| match replica.serves_since_new() {
                true => (leads_since, Bank::full(limit, now)),
                false => (leads_since, Bank::new(limit, saves_since)),
            });
            Some(bank.grant(limit, till, now))
        });
        granted.map_or_else(
            || LeaderAnswer::NotLeader(replica.and_then(|it| it.leader())),
            LeaderAnswer::Done,
        )
    })
}
