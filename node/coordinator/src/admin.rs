//! What operators ask for: nodes that come and go, replicas, leaders, access keys, backups, and tables of Kubernetes objects.
//!
//! An order may come to any node. The one that leads the group that it is about carries it out: the catalog, or the partition that is to
//! be split or led by another node. The node that was asked answers once its own catalog says the same. An order that is refused although things are as it
//! wants them was given twice, and counts as done.

use std::time::Duration;

use bytes::Bytes;
use stator_admin::api::{Command, DeclareTable, Failure, Lead, Reason, ReleaseTable, ScaleUnits};
use stator_catalog::{Catalog, Command as CatalogCommand, ScalingCommand};
use stator_model::{NodeId, PartitionId};
use stator_operation::Operation;
use stator_protocol::ApiError;
use stator_replica::Event;

use self::catalog::{IndirectCommand, is_so, to_catalog};
use crate::base::catalog::leads_catalog;
use crate::base::orders::{self, decided, not_leader, unavailable, unknown};
use crate::base::remote::misunderstood;
use crate::tasks::clock::{leads_with_fresh_clocks, pending_step};
use crate::{DEADLINE, Environment, Observation, RETRY_AFTER, leader_of, members, replica};

pub mod access_key;
mod archive;
pub mod backups;
mod catalog;
pub mod check;
pub mod contents;
pub mod deleted_tables;
mod first_items;
mod order;
pub mod regions;
mod replace;
pub mod restore_archived;
mod split;
pub mod stores;
mod table;
mod triggers;

pub use self::archive::ArchiveOrder;
use self::catalog::refused;
pub use self::order::Order;
pub use self::regions::RegionOrder;
pub use self::triggers::TriggerOrder;
pub use crate::base::orders::{Answer, NodeOrder, Report};

/// How long another replica may take to lead: it has to have everything first.
const LEAD_TIME: Duration = Duration::from_secs(5);
/// How long a look at stores and backups waits for the leader of the catalog.
const CATCH_UP_TIME: Duration = Duration::from_secs(2);

/// What an object of Kubernetes asks for about a table.
#[derive(Clone, Copy, Debug)]
enum TableOrder<'a> {
    /// The table is to be as the object says.
    Declare(&'a DeclareTable),
    /// The object lets the table go.
    Release(&'a ReleaseTable),
}

impl TableOrder<'_> {
    /// The object.
    fn object(&self) -> &str {
        match self {
            Self::Declare(declared) => &declared.object,
            Self::Release(release) => &release.object,
        }
    }
}

/// Has the cluster do what an operator asks for; returns once it is decided and the catalog here says so.
///
/// # Errors
/// If it is refused, or it is not known whether it was done.
pub async fn operate(here: &impl Environment, order: &Order) -> Result<(), Failure> {
    let deadline = here.now() + DEADLINE;
    let group = match order {
        Order::Command(Command::Lead(lead)) => {
            here.view(|picture| can_lead(&picture.catalog, *lead))?;
            lead.partition.0
        }
        Order::Command(Command::Split(split)) => {
            here.view(|picture| exists(&picture.catalog, split.partition.0))?;
            split.partition.0
        }
        Order::Command(_)
        | Order::DeclareTable(..)
        | Order::Node(_)
        | Order::ReleaseTable(..)
        | Order::PurgeTable(_)
        | Order::MarkChecked(_)
        | Order::ScaleTable(..)
        | Order::PutAccessKey(..)
        | Order::ChangeAccessKey(..)
        | Order::Backups(_)
        | Order::Regions(_)
        | Order::Triggers(_)
        | Order::DeleteAccessKey(_) => PartitionId::CATALOG,
    };
    let locally = || carry_out(here, order, deadline);
    orders::send(here, (group, order.encode()), deadline, locally).await
}

/// Carries out what an operator asked another node for, if that is led here.
pub async fn serve(here: &impl Environment, from: NodeId, bytes: Bytes) -> Answer {
    match Order::decode(&bytes) {
        Ok(order) => carry_out(here, &order, here.now() + DEADLINE).await,
        Err(error) => {
            misunderstood(here, from, "an operator's command", &error);
            let message = format!("the node that has to do it is of another version: {error}");
            Answer::Refused(Failure::new(Reason::BadRequest, message))
        }
    }
}

/// Carries an order out, if that is led here.
async fn carry_out(here: &impl Environment, order: &Order, deadline: Duration) -> Answer {
    let command = match order {
        Order::DeclareTable(name, table) => {
            return follow_object(here, name, TableOrder::Declare(table), deadline).await;
        }
        Order::ReleaseTable(name, release) => {
            return follow_object(here, name, TableOrder::Release(release), deadline).await;
        }
        Order::PurgeTable(id) => return deleted_tables::purge(here, id, deadline).await,
        Order::Backups(order) => return archive::carry_out(here, order, deadline).await,
        Order::Triggers(order) => return triggers::carry_out(here, order, deadline).await,
        Order::Regions(order) => return regions::carry_out(here, order, deadline).await,
        Order::ScaleTable(name, ScaleUnits { index, from, to }) => {
            let (from, to) = ((from.read, from.write), (to.read, to.write));
            let command = ScalingCommand::Units { index: index.clone(), from, to };
            Ok(CatalogCommand::Scaling { table: name.clone(), command })
        }
        Order::MarkChecked(name) => Ok(CatalogCommand::MarkChecked(name.clone())),
        Order::Node(order) => Ok(order.command()),
        // What is absent is taken from the key as it is: not from a catalog that is behind.
        Order::PutAccessKey(..) | Order::ChangeAccessKey(..)
            if !leads_catalog(here, deadline).await =>
        {
            return not_leader(here, None);
        }
        Order::PutAccessKey(id, new) => {
            here.view(|picture| access_key::put(&picture.catalog, id, new, here.secret()))
        }
        Order::ChangeAccessKey(id, change) => {
            here.view(|picture| access_key::change(&picture.catalog, id, change, here.secret()))
        }
        Order::DeleteAccessKey(id) => access_key::delete(id),
        Order::Command(command) => match to_catalog(*command) {
            Ok(command) => Ok(command),
            Err(IndirectCommand::Replace(_)) if !leads_catalog(here, deadline).await => {
                return not_leader(here, None);
            }
            Err(IndirectCommand::Replace(replace)) => replace::command(here, replace).await,
            Err(IndirectCommand::AcceptClock) if !leads_with_fresh_clocks(here, deadline).await => {
                return not_leader(here, None);
            }
            Err(IndirectCommand::AcceptClock) => match pending_step(here) {
                Some(step) => Ok(CatalogCommand::AcceptClockStep(step)),
                None => return decided(here),
            },
            Err(IndirectCommand::Lead(lead)) => return hand_over(here, lead, deadline).await,
            Err(IndirectCommand::Split(split)) => return split::in_half(here, split).await,
        },
    };
    let is_so = |catalog: &Catalog| match order {
        Order::Command(command) => is_so(catalog, *command),
        Order::Node(order) => order.is_done(catalog),
        Order::DeclareTable(..)
        | Order::ReleaseTable(..)
        | Order::PurgeTable(_)
        | Order::MarkChecked(_)
        | Order::ScaleTable(..)
        | Order::PutAccessKey(..)
        | Order::ChangeAccessKey(..)
        | Order::Backups(_)
        | Order::Regions(_)
        | Order::Triggers(_)
        | Order::DeleteAccessKey(_) => false,
    };
    match command {
        Ok(command) => decide(here, command, is_so, deadline).await,
        Err(failure) => Answer::Refused(failure),
    }
}

/// Has the catalog decide, if it is led here. A refusal counts unless things are so by then.
async fn decide(
    here: &impl Environment,
    command: CatalogCommand,
    is_so: impl FnOnce(&Catalog) -> bool,
    deadline: Duration,
) -> Answer {
    orders::decide(here, command, (is_so, refused), deadline).await
}

/// Has another replica lead a partition that is led here.
async fn hand_over(here: &impl Environment, lead: Lead, deadline: Duration) -> Answer {
    let (partition, to) = (lead.partition.0, lead.to.0);
    let Some(replica) = replica(here, partition) else { return Answer::NotLeader(None) };
    if !replica.is_serving() {
        return not_leader(here, replica.leader());
    }
    if to == here.id() {
        return decided(here);
    }
    let until = deadline.min(here.now() + LEAD_TIME);
    here.send(Event::Transfer { partition, to });
    while here.now() < until {
        if !replica.is_serving() {
            // The new leader says whether it is the right one.
            return not_leader(here, replica.leader());
        }
        here.changed(RETRY_AFTER).await;
    }
    let message = format!("{to} does not take over: it is not reached, or far behind; try again");
    Answer::Refused(Failure::new(Reason::Unavailable, message))
}

/// Has a table be as an object of Kubernetes says, if the catalog is led here.
///
/// If it is so already nothing is decided: this node looks, and proves that no other leads the catalog by now that may know better. So an
/// object can be declared as often as one likes, and again whenever an answer got lost.
async fn follow_object(
    here: &impl Environment,
    name: &str,
    order: TableOrder<'_>,
    deadline: Duration,
) -> Answer {
    if let TableOrder::Declare(_) = order
        && let Err(error) = here.may_change(Operation::UpdateTable, name)
    {
        return Answer::Refused(in_its_words(Reason::Conflict, &error));
    }
    if !leads_catalog(here, deadline).await {
        return not_leader(here, leader_of(here, PartitionId::CATALOG));
    }
    let plan = |catalog: &Catalog| table::plan(here, catalog, name, order);
    let command = match here.view(|picture| plan(&picture.catalog)) {
        Ok(None) => return decided(here),
        Ok(Some(command)) => command,
        Err(failure) => return Answer::Refused(failure),
    };
    if let (CatalogCommand::CreateTable(_), Err(error)) = (&command, here.has_room()) {
        return Answer::Refused(in_its_words(Reason::Unavailable, &error));
    }
    let command = match (order, command) {
        (TableOrder::Declare(declared), CatalogCommand::CreateTable(empty)) => {
            match first_items::new_table(here, declared, *empty).await {
                Ok(new) => CatalogCommand::CreateTable(Box::new(new)),
                Err(failure) => return Answer::Refused(failure),
            }
        }
        (TableOrder::Declare(_), command) => match first_items::admit_adoption(here, name).await {
            Ok(()) => command,
            Err(failure) => return Answer::Refused(failure),
        },
        (TableOrder::Release(_), command) => command,
    };
    let (table, object) = (name.to_owned(), order.object().to_owned());
    here.note(Observation::TableFollows { table, object });
    let is_so = |catalog: &Catalog| matches!(plan(catalog), Ok(None));
    let answer = decide(here, command, is_so, deadline).await;
    // Some things take several steps: an index goes before another one comes.
    if matches!(answer, Answer::Decided(_)) && !here.view(|picture| is_so(&picture.catalog)) {
        let message = "the table is being changed, and more of it is to be: declare it again";
        return Answer::Refused(Failure::new(Reason::UnderWay, message));
    }
    answer
}

/// Whether a node can lead a partition at all.
fn can_lead(catalog: &Catalog, lead: Lead) -> Result<(), Failure> {
    let (partition, to) = (lead.partition.0, lead.to.0);
    if partition != PartitionId::CATALOG {
        exists(catalog, partition)?;
    }
    if members(catalog, partition).contains(&to) {
        return Ok(());
    }
    let message = format!("{to} has no replica of {partition} that could lead: name one that has");
    Err(Failure::new(Reason::Conflict, message))
}

/// Whether a table has this partition.
fn exists(catalog: &Catalog, partition: PartitionId) -> Result<(), Failure> {
    let missing = || Failure::new(Reason::NotFound, format!("there is no partition {partition}"));
    catalog.partition(partition).map(drop).ok_or_else(missing)
}

/// An error for clients, as operators read it.
fn in_its_words(reason: Reason, error: &ApiError) -> Failure {
    Failure::new(reason, error.message().unwrap_or_default())
}
