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
use crate::{Environment, LeaderAnswer, Question, ask_leader};

/// How long requests wait for a bank before their till goes on without it.
const PATIENCE: Duration = Duration::from_millis(250);
const NOT_LEADER: u8 = 2;

/// Lets a request in whose till was empty, or names what it exceeds. One request asks the bank, and the others wait for its answer.
pub(super) async fn refill(
    here: &impl Environment,
    account: &Account,
    id: AccountId,
    halves: u32,
) -> Result<(), Exceeded> {
    let _turn = account.asking.lock().await;
    loop {
        if let Some(admitted) = account.admit(halves, || here.now()) {
            return admitted;
        }
        let debt = account.books().till.as_mut().map_or(0, |till| till.ask(here.now()));
        let grant = fetch(here, id, debt).await;
        let nodes = || here.view(|picture| picture.catalog.nodes().count() as u64);
        match (&mut account.books().till, grant) {
            (Some(till), Some(grant)) => till.granted(grant, here.now()),
            (Some(till), None) => till.unanswered(nodes(), here.now()),
            (None, _) => {}
        }
    }
}

/// What the bank grants; `None` if it does not answer in time.
async fn fetch(here: &impl Environment, id: AccountId, debt: i64) -> Option<Grant> {
    let first = here.view(|picture| Some(picture.catalog.partitions_of(id.0).first()?.id))?;
    let deadline = here.now() + PATIENCE;
    let ask = |node| async move {
        if node == here.id() {
            return grant(here, id, (node, debt));
        }
        let question =
            [id.0.as_bytes().as_slice(), &debt.to_le_bytes(), &[id.1.pick(0, 1)]].concat();
        let remaining = deadline.saturating_sub(here.now());
        let answer = here.ask(node, Question::Units, question.into(), remaining).await;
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
    ask_leader(here, first, deadline, ask).await
}

/// Answers the till of another node.
pub fn answer(here: &impl Environment, from: NodeId, question: &[u8]) -> Bytes {
    let Some((table, rest)) = question.split_first_chunk() else { return Bytes::new() };
    let Some((debt, [access])) = rest.split_first_chunk() else { return Bytes::new() };
    let id = (TableId::from_bytes(*table), if *access == 0 { Access::Read } else { Access::Write });
    let (number, kind) = match grant(here, id, (from, i64::from_le_bytes(*debt))) {
        LeaderAnswer::Done(grant) => (grant.amount.to_le_bytes(), grant.is_scarce.into()),
        LeaderAnswer::NotLeader(leader) => {
            (leader.map_or(0, NodeId::get).to_le_bytes(), NOT_LEADER)
        }
    };
    number.into_iter().chain([kind]).collect()
}

/// What a till gets for its debt, if the bank is here.
fn grant(here: &impl Environment, id: AccountId, till: (NodeId, i64)) -> LeaderAnswer<Grant> {
    here.view(|picture| {
        let first = picture.catalog.partitions_of(id.0).first();
        let replica = first.and_then(|first| picture.replicas.get(&first.id));
        let granted = replica.and_then(|replica| {
            let (leads_since, now) = (replica.serves_since()?, here.now());
            let age = here.wall().0.saturating_sub(picture.catalog.table(&id.0)?.created.0);
            let saves_since = leads_since.max(now.saturating_sub(Duration::from_millis(age)));
            let account = here.shared().accounts.open(picture, id, || now);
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
