//! Runs the [balancer](stator_catalog::balance) on the node that leads the catalog, and shows its plan.
//!
//! ```text
//! question: 0 for a report │ 1 for the plan, which is answered in JSON
//! report:   size of the disk, or 0 │ what is left of it │ the replicas, as in `loads`; 8 bytes each, little endian
//! ```

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};

use bytes::Bytes;
use stator_admin::api::{self, Failure, Id, Reason};
use stator_catalog::balance::{Balancer, Burden, Kind, Move, Plan, Report};
use stator_catalog::{Catalog, Command, FeatureLevel, NodeState};
use stator_model::{NodeId, PartitionId};
use stator_replica::Published;

use crate::base::catalog::propose;
use crate::base::leads;
use crate::base::orders::unavailable;
use crate::base::reports::{self, PATIENCE, REPORT};
use crate::{DEADLINE, Environment, LeaderAnswer, Rpc, Task, ask_leader, within};

const PLAN: &[u8] = &[1];
/// Loads are averaged over so many of their windows.
const WINDOWS: u32 = 6;
/// For each so many partitions, rounds are once more as far apart. So the work of the leader does not grow with the cluster.
const PARTITIONS_A_PAUSE: usize = 10_000;

/// The last plan, while the balancer runs here.
#[derive(Default)]
struct Shown(Mutex<Option<api::Balance>>);

fn show(env: &impl Environment, plan: Option<api::Balance>) {
    *env.shared().state::<Shown>().0.lock().unwrap_or_else(PoisonError::into_inner) = plan;
}

fn shown(env: &impl Environment) -> Option<api::Balance> {
    env.shared().state::<Shown>().0.lock().unwrap_or_else(PoisonError::into_inner).clone()
}

/// The task, if this node is to run it.
pub(crate) fn task(view: &Published) -> Option<Task> {
    (leads(view, PartitionId::CATALOG) && refusal(&view.catalog).is_none()).then_some(Task::Balance)
}

/// Why a cluster is not balanced by bytes and load.
fn refusal(catalog: &Catalog) -> Option<&'static str> {
    if catalog.nodes().nth(1).is_none() {
        return Some("a cluster of one node has nothing to balance");
    }
    let old = "balancing by bytes and load needs feature level 14: upgrade all nodes, then run `stator-node admin raise-level`";
    (!catalog.has_level(FeatureLevel::BALANCE)).then_some(old)
}

/// Balances for as long as this node leads the catalog.
pub(crate) async fn run(env: &impl Environment) {
    let intervals = env.settings().intervals;
    let mut balancer = Balancer::new(env.settings().balance_floors, intervals.load * WINDOWS);
    while env.view(task).is_some() {
        let reports = reports(env).await;
        let (catalog, index) = env.view(|view| (Arc::clone(&view.catalog), view.index));
        let (now, size) = (env.now(), catalog.partition_count() / PARTITIONS_A_PAUSE);
        let planned = env.read_apart(move |_| {
            let plan = balancer.plan(&catalog, &reports, now);
            let commands = balancer.begin(&catalog, &plan, now);
            (balancer, plan, commands)
        });
        let Some((kept, plan, commands)) = planned.await else { break };
        balancer = kept;
        show(env, Some(describe(&plan)));
        begin(env, commands).await;
        let times = u32::try_from(size + 1).unwrap_or(u32::MAX);
        let until = env.now() + intervals.load * times;
        env.sleep(intervals.short() * times).await;
        while env.now() < until && env.view(|view| view.index == index && task(view).is_some()) {
            env.sleep(intervals.short()).await;
        }
    }
    show(env, None);
}

/// What the catalog refuses was planned too early, and the next plan sees why.
async fn begin(env: &impl Environment, commands: Vec<Command>) {
    let propose = |command| async move {
        let is_move = matches!(command, Command::Replicas(_));
        let decided = within(env, DEADLINE, propose(env, command)).await;
        is_move && matches!(decided, Some(Ok(Ok(_))))
    };
    let begun = env.all(commands.into_iter().map(propose).collect()).await;
    Task::Balance
        .update(env, |status| status.done += begun.into_iter().map(u64::from).sum::<u64>());
}

/// Those of the nodes that answer.
async fn reports(env: &impl Environment) -> BTreeMap<NodeId, Report> {
    let nodes: Vec<_> = env.view(|view| {
        view.catalog.nodes().filter(|it| it.state != NodeState::Lost).map(|it| it.id).collect()
    });
    reports::of(env, nodes).await
}

/// Answers another node.
pub fn answer(env: &impl Environment, question: &[u8]) -> Bytes {
    match question {
        REPORT => reports::own(env),
        PLAN => serde_json::to_vec(&shown(env)).unwrap_or_default().into(),
        _ => Bytes::new(),
    }
}

/// The last plan of the leader of the catalog.
///
/// # Errors
/// If there is none.
pub async fn plan(env: &impl Environment) -> Result<api::Balance, Failure> {
    if let Some(why) = env.view(|view| refusal(&view.catalog)) {
        return Err(Failure::new(Reason::Conflict, why));
    }
    let ask = |node| async move {
        let plan = match node == env.id() {
            true => shown(env),
            false => {
                let answer = env.ask(node, Rpc::Balance, Bytes::from_static(PLAN), PATIENCE).await;
                answer.ok().and_then(|it| serde_json::from_slice(&it).ok()).flatten()
            }
        };
        plan.map_or(LeaderAnswer::NotLeader(None), LeaderAnswer::Done)
    };
    let plan = ask_leader(env, PartitionId::CATALOG, env.now() + DEADLINE / 2, ask).await;
    let plan = plan.ok_or_else(|| unavailable(PartitionId::CATALOG))?;
    Ok(api::Balance { is_paused: env.view(|view| view.catalog.is_balance_paused()), ..plan })
}

fn describe(plan: &Plan) -> api::Balance {
    let node = |it: &Burden| api::NodeBurden {
        node: Id(it.node),
        bytes: whole(it.bytes),
        disk_bytes: whole(it.size),
        load: whole(it.load),
        has_room: it.room > 0.0,
    };
    let planned = |it: &Move| api::PlannedMove {
        partition: Id(it.partition),
        is_leader: it.kind == Kind::Leader,
        from: Id(it.from),
        to: Id(it.to),
        bytes: whole(it.bytes),
        reason: match (it.kind, it.before) {
            (Kind::Disk, (from, to)) => {
                format!("{:.2} % of the disk against {:.2} %", from * 100.0, to * 100.0)
            }
            (Kind::Leader | Kind::Load, (from, to)) => {
                format!("a load of {from:.0} against {to:.0}")
            }
        },
    };
    api::Balance {
        is_paused: false,
        waits_for_repairs: plan.waits_for_repairs,
        nodes: plan.nodes.iter().map(node).collect(),
        moves: plan.moves.iter().map(planned).collect(),
    }
}

#[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "saturates")]
fn whole(number: f64) -> u64 {
    number.round() as u64
}
