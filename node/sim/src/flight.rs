//! What nodes do for clients, for each other and by themselves: the functions of the server, as tasks.

use std::collections::BTreeSet;
use std::sync::Arc;

use bytes::Bytes;
use futures_util::FutureExt as _;
use stator_admin::api::Command;
use stator_coordinator::admin::{self, Order};
use stator_coordinator::items::{self, Sent};
use stator_coordinator::transactions::{self, Finishing};
use stator_coordinator::{
    Environment as _, Rpc, Task as Listed, archive, balance, expiry, held, indexes, loads, regions,
    scrub, serve, tables, tasks, throughput, upkeep,
};
use stator_model::{NodeId, TableId};
use stator_operation::feed::Feed;
use stator_operation::transaction::Try;
use stator_operation::{ItemWork, Operation, Reply, Request};
use stator_protocol::ApiError;

use crate::environment::{About, Surroundings};
use crate::network::Caller;
use crate::owner::Wish;
use crate::task::Task;

/// A request of a client.
pub struct Flight {
    /// How far it is.
    pub task: Task<Result<Reply, ApiError>>,
    /// What the history must know of it.
    pub about: About,
}

impl Flight {
    /// A request that has just arrived.
    pub fn new(here: Arc<Surroundings>, request: Request, sent: (Operation, Vec<u8>)) -> Self {
        Self { task: Task::new(answer(here, request, sent)), about: About::default() }
    }
}

/// Answers a request of a client.
///
/// # Errors
/// What the client gets instead.
pub async fn answer(
    here: Arc<Surroundings>,
    request: Request,
    (operation, body): (Operation, Vec<u8>),
) -> Result<Reply, ApiError> {
    let (here, sent) = (&*here, Sent::new(operation, &body));
    match request {
        Request::Items(request) => {
            let work = items::check(here, request, sent).await?;
            here.concerns(tables_of(&work).first().copied());
            here.step().await;
            items::carry_out(here, work, None).await
        }
        Request::Stream(request) => items::stream(here, request, sent).await,
        Request::DescribeTable(_)
        | Request::ListTables(_)
        | Request::Look(_)
        | Request::BackupLook(_) => tables::look_at(here, request, sent).await,
        Request::CreateTable(_)
        | Request::DeleteTable(_)
        | Request::Alter(_)
        | Request::Transfer(_)
        | Request::BackupChange(_) => tables::change(here, request, sent).await,
    }
}

/// Answers a request about items that means these lives of tables. With any other it is not found.
///
/// # Errors
/// What the client gets instead.
pub async fn about_tables(
    here: Arc<Surroundings>,
    tables: BTreeSet<TableId>,
    request: Request,
    (operation, body, tried): (Operation, Vec<u8>, Option<Try>),
) -> Result<Reply, ApiError> {
    let Request::Items(request) = request else { return Err(ApiError::internal()) };
    let work = items::check(&*here, request, Sent { tried, ..Sent::new(operation, &body) }).await?;
    if tables_of(&work) != tables {
        return Err(ApiError::table_not_found());
    }
    here.step().await;
    items::carry_out(&*here, work, None).await
}

/// The lives of the tables that a request means. Reads and batches of these clients have one.
fn tables_of(work: &ItemWork) -> BTreeSet<TableId> {
    match work {
        ItemWork::Write(command) => [command.table()].into(),
        ItemWork::Batch(batch) => batch.commands().take(1).map(|it| it.table()).collect(),
        ItemWork::Read(command) => command.next().iter().map(|part| part.table).collect(),
        ItemWork::TransactWrite(write) => write.items().map(|(table, _)| table.id).collect(),
        ItemWork::TransactGet(get) => get.items().map(|(table, _)| table).collect(),
        ItemWork::Statements(work) => work.plans.iter().map(|(table, _)| *table).collect(),
    }
}

/// Work for another node.
pub struct Job {
    /// The call that waits for the answer.
    pub caller: Caller,
    /// What it has asked.
    pub question: Rpc,
    /// How far it is.
    pub task: Task<Bytes>,
}

impl Job {
    /// What another node asks for, as it arrived.
    pub fn new(
        here: Arc<Surroundings>,
        from: NodeId,
        caller: Caller,
        (question, bytes): (Rpc, Bytes),
    ) -> Self {
        Self { caller, question, task: Task::new(serve(here, from, question, bytes)) }
    }
}

async fn serve(here: Arc<Surroundings>, from: NodeId, question: Rpc, bytes: Bytes) -> Bytes {
    let here = &*here;
    match question {
        Rpc::Write => match serve::command(here, from, bytes) {
            Ok((command, remaining)) => {
                serve::write(here, command, here.now() + remaining).await.encode()
            }
            Err(answer) => answer.encode(),
        },
        Rpc::Read => match serve::part(here, from, bytes) {
            Ok((part, remaining)) => serve::read(here, part, here.now() + remaining).await.encode(),
            Err(answer) => answer.encode(),
        },
        Rpc::Control => serve::control(here, from, bytes).await.encode(),
        Rpc::Catalog => serve::catalog(here).await,
        Rpc::Units => throughput::answer(here, from, &bytes),
        Rpc::Archive => archive::answer(here, &bytes).await,
        Rpc::Regions => regions::answer_node(here, from, bytes).await,
        Rpc::Transactions => transactions::answer(here, &bytes).await,
        Rpc::Tasks => tasks::answer(here),
        Rpc::Storage => stator_coordinator::storage::answer(here, &bytes),
        Rpc::HotKeys => stator_coordinator::hot_keys::answer(here, &bytes),
        Rpc::ReadIndexes => stator_coordinator::follower_reads::answer(here, &bytes),
        Rpc::Scrub => scrub::answer(here, &bytes).await,
        Rpc::Triggers => stator_coordinator::triggers::answer(here, &bytes).await,
        Rpc::Balance => balance::answer(here, &bytes),
        Rpc::Held => held::answer(here, &bytes),
        Rpc::Loads => loads::answer(here, &bytes),
        Rpc::Feed => serve::feed(here, from, bytes).await.encode(),
        Rpc::Operate => admin::serve(here, from, bytes).await.encode(),
        // Nodes join in another way (see `forming`), and do not announce their end.
        Rpc::Register | Rpc::Leave => Bytes::new(),
    }
}

/// What a node does by itself.
pub struct OwnTask {
    /// For what.
    pub purpose: Purpose,
    /// How far it is. Says in the end whether there may be more to do.
    pub task: Task<bool>,
    /// For how many milliseconds it may be held up between two steps.
    pub naps: u64,
}

/// For what a node does something by itself.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Purpose {
    /// An operator declares a trigger.
    Declaring,
    /// A task of the list that servers run.
    Listed(Listed),
    /// Feeds arrive once more, long after they were sent.
    LateFeeds,
    /// Items that have expired are deleted.
    Expiry,
    /// The records of partitions are kept in order.
    Upkeep,
    /// An operator has asked for something.
    Operator,
    /// The owner of the tables has asked for something.
    Owner,
    /// The owner of a global table has asked for something. Counted apart: requests about an archive may always be under way.
    GlobalOwner,
    /// The items of an attempt are finished.
    Finishing,
    /// Attempts that were abandoned are ended.
    Abandoned,
    /// Rows of transactions that have had their time are deleted.
    Rows,
    /// Another region has asked for something.
    OtherRegion,
    /// A client or a sidecar asks for something that the history does not have.
    Client,
}

impl Purpose {
    /// Whether it goes on when the world is at rest.
    pub fn is_endless(self) -> bool {
        self.has_pace(Pace::Endless)
    }

    /// Whether it is a task of the list with this pace.
    pub fn has_pace(self, pace: Pace) -> bool {
        matches!(self, Self::Listed(task) if Pace::of(task) == pace)
    }
}

/// How the simulator runs a task of the list.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Pace {
    /// The world is not at rest until it has ended.
    Finite,
    /// It goes on at rest, and changes nothing then that can be read.
    Endless,
    /// It would never let the world rest. It runs only in `busy` worlds, until they calm down; all worlds also run single rounds of it.
    Periodic,
    /// Likewise, but in `ailing` worlds.
    Caring,
    /// It runs only while clusters are linked, which have a rest of their own.
    Linked,
}

impl Pace {
    /// That of a task.
    pub const fn of(task: Listed) -> Self {
        match task {
            Listed::Split(_) | Listed::Restore(_) | Listed::Backup(_) | Listed::Job(_) => {
                Self::Finite
            }
            Listed::Feed(..)
            | Listed::Trigger(..)
            | Listed::FinishTriggers
            | Listed::UniqueIds
            | Listed::Upload(_)
            | Listed::Housekeeping
            | Listed::Claims
            | Listed::Clock
            | Listed::DataKeys
            | Listed::Inventory
            | Listed::MergePacks
            | Listed::ExpireJobs
            | Listed::TableClass
            | Listed::Spread
            | Listed::Vectors => Self::Endless,
            Listed::WatchSplits
            | Listed::Expiry
            | Listed::Upkeep
            | Listed::AbandonedTransactions
            | Listed::TransactionRows
            | Listed::SidecarWatches => Self::Periodic,
            Listed::Balance | Listed::Repair | Listed::Scrub => Self::Caring,
            Listed::Ship(..) | Listed::Members(_) | Listed::Tombstones => Self::Linked,
        }
    }
}

impl OwnTask {
    /// Work that has not begun.
    pub fn new(purpose: Purpose, work: impl Future<Output = bool> + Send + 'static) -> Self {
        Self { purpose, task: Task::new(work), naps: 0 }
    }

    /// What is left to do of an attempt.
    pub fn finishing(here: Arc<Surroundings>, finishing: Finishing) -> Self {
        Self::new(Purpose::Finishing, async move {
            finishing.run(&*here).await;
            false
        })
    }

    /// A look for attempts that were abandoned.
    pub fn abandoned(here: Arc<Surroundings>) -> Self {
        Self::new(
            Purpose::Abandoned,
            async move { transactions::upkeep::end_abandoned(&*here).await },
        )
    }

    /// A look for rows that have had their time.
    pub fn rows(here: Arc<Surroundings>) -> Self {
        Self::new(Purpose::Rows, async move { transactions::upkeep::delete_rows(&*here).await })
    }

    /// A task of the list, unless it runs.
    pub fn listed(env: &Arc<Surroundings>, task: Listed) -> Option<Self> {
        let work = tasks::start(env, task)?;
        Some(Self::new(Purpose::Listed(task), work.map(|()| false)))
    }

    /// Feeds that arrive late, the newest first.
    pub fn late_feeds(here: Arc<Surroundings>, feeds: Vec<Feed>) -> Self {
        let take = async move {
            for feed in feeds.into_iter().rev() {
                indexes::take(&*here, feed).await;
            }
            false
        };
        Self::new(Purpose::LateFeeds, take)
    }

    /// A look for what has expired.
    pub fn expiry(here: Arc<Surroundings>) -> Self {
        let expire = async move { expiry::expire_first(&*here).await };
        // So that clients write between its search and its deletes.
        Self { naps: 1_000, ..Self::new(Purpose::Expiry, expire) }
    }

    /// What an operator asks for.
    pub fn operator(here: Arc<Surroundings>, command: Command) -> Self {
        let operate = async move {
            // A refusal is as good as any answer: the operator may have seen what is no more.
            let _ = admin::operate(&*here, &Order::Command(command)).await;
            false
        };
        Self::new(Purpose::Operator, operate)
    }

    /// What the owner of the tables asks for.
    pub fn owner(here: Arc<Surroundings>, wish: Wish) -> Self {
        let ask = async move {
            wish.ask(&here).await;
            false
        };
        Self::new(Purpose::Owner, ask)
    }

    /// A look at the records of partitions.
    pub fn upkeep(here: Arc<Surroundings>) -> Self {
        let keep_up = async move {
            upkeep::give_back(&*here).await;
            upkeep::keep_up(&*here).await
        };
        Self::new(Purpose::Upkeep, keep_up)
    }
}
