//! What nodes do for clients, for each other and by themselves: the functions of the server, as tasks.

use std::collections::BTreeSet;
use std::sync::Arc;

use bytes::Bytes;
use stator_admin::api::Command;
use stator_coordinator::admin::{self, Order};
use stator_coordinator::archive::{self, Work};
use stator_coordinator::items::Sent;
use stator_coordinator::transactions::Finishing;
use stator_coordinator::{
    Environment as _, Rpc, expiry, held, indexes, items, loads, regions, serve, splits, tables,
    throughput, transactions, upkeep,
};
use stator_model::{Expiry, NodeId, PartitionId, TableId};
use stator_operation::feed::Feed;
use stator_operation::transaction::Try;
use stator_operation::{ItemWork, Operation, Reply, Request};
use stator_protocol::ApiError;
use stator_replica::ReplicaHandle;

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
            items::carry_out(here, work).await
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
    items::carry_out(&*here, work).await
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
        Self { caller, task: Task::new(serve(here, from, question, bytes)) }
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
    /// A partition's changes are fed to an index.
    Feed(PartitionId, TableId),
    /// A partition is split.
    Split(PartitionId),
    /// Feeds arrive once more, long after they were sent.
    LateFeeds,
    /// Items that have expired are deleted.
    Expiry,
    /// The records of partitions are kept in order.
    Upkeep,
    /// An operator has asked for something.
    Operator,
    /// Something is done for the archive.
    Archive(Work),
    /// The owner of the tables has asked for something.
    Owner,
    /// The items of an attempt are finished.
    Finishing,
    /// Attempts that were abandoned are ended.
    Abandoned,
    /// Rows of transactions that have had their time are deleted.
    Rows,
    /// Something is done for a global table.
    Regions(regions::Work),
    /// Another region has asked for something.
    OtherRegion,
    /// A client writes to a global table, or a sidecar asks for something.
    Client,
}

impl Purpose {
    /// Whether it goes on when the world is at rest.
    pub const fn is_endless(self) -> bool {
        matches!(
            self,
            Self::Feed(..)
                | Self::Archive(
                    Work::Upload(_)
                        | Work::Housekeeping
                        | Work::Keys
                        | Work::Inventory
                        | Work::Merge
                )
        )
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

    /// A feed that begins.
    pub fn feed(here: Arc<Surroundings>, handle: Arc<ReplicaHandle>, index: TableId) -> Self {
        let purpose = Purpose::Feed(handle.partition(), index);
        let feed = async move {
            indexes::feed(&*here, handle, index).await;
            false
        };
        Self::new(purpose, feed)
    }

    /// The split of a partition.
    pub fn split(here: Arc<Surroundings>, parent: Arc<ReplicaHandle>) -> Self {
        let purpose = Purpose::Split(parent.partition());
        let split = async move {
            splits::carry_out(&*here, parent).await;
            false
        };
        Self::new(purpose, split)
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
        let expire =
            async move { !expiry::expire_since(&*here, Expiry::default(), here.wall()).await };
        Self::new(Purpose::Expiry, expire)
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

    /// Work for the archive.
    pub fn archive(here: Arc<Surroundings>, work: Work) -> Self {
        let run = async move {
            archive::run(&*here, work).await;
            false
        };
        Self::new(Purpose::Archive(work), run)
    }

    /// Work for a global table.
    pub fn regions(here: Arc<Surroundings>, work: regions::Work) -> Self {
        let run = async move {
            regions::run(&*here, work).await;
            false
        };
        Self::new(Purpose::Regions(work), run)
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
            upkeep::keep_up(&*here, None).await
        };
        Self::new(Purpose::Upkeep, keep_up)
    }
}
