//! Commands of operators as the catalog has them, and its refusals as operators read them.

use stator_admin::api::{Command, Failure, Lead, NodeState, Reason, Replace, Split};
use stator_catalog::{
    Catalog, Command as CatalogCommand, FeatureLevel, Generation, IndexRefusal, NodeCommand,
    NodeRefusal, NodeState as CatalogState, Refusal, RegionRefusal, ReplicaCommand, ReplicaRefusal,
    SplitRefusal,
};
use stator_model::{Epoch, TableOwner};

use crate::base::orders::is_planned;

/// A command for which the catalog does not know enough.
pub(super) enum IndirectCommand {
    /// Only nodes know whether their replicas are healthy.
    Replace(Replace),
    /// The catalog does not know leaders.
    Lead(Lead),
    /// The border follows from the items.
    Split(Split),
    /// Only the leader knows the step.
    AcceptClock,
}

/// The command for the catalog.
///
/// # Errors
/// If it takes more than the catalog.
pub(super) fn to_catalog(command: Command) -> Result<CatalogCommand, IndirectCommand> {
    Ok(match command {
        Command::SetState(it) => CatalogCommand::Node(NodeCommand::SetState {
            node: it.node.0,
            generation: Generation::new(it.generation),
            state: state(it.state),
        }),
        Command::Remove(it) => CatalogCommand::Node(NodeCommand::Remove {
            node: it.node.0,
            generation: Generation::new(it.generation),
        }),
        Command::Move(it) => CatalogCommand::Replicas(ReplicaCommand::Change {
            partition: it.partition.0,
            epoch: Epoch::new(it.epoch),
            add: Some(it.to.0),
            remove: Some(it.from.0),
        }),
        Command::Cancel(it) => CatalogCommand::Replicas(ReplicaCommand::Cancel {
            partition: it.partition.0,
            epoch: Epoch::new(it.epoch),
        }),
        Command::Prefer(it) => CatalogCommand::Replicas(ReplicaCommand::Pin {
            partition: it.partition.0,
            epoch: Epoch::new(it.epoch),
            node: Some(it.node.0),
        }),
        Command::Unpin(it) => CatalogCommand::Replicas(ReplicaCommand::Pin {
            partition: it.partition.0,
            epoch: Epoch::new(it.epoch),
            node: None,
        }),
        Command::PauseBalance(is_paused) => CatalogCommand::PauseBalance(is_paused),
        Command::RaiseLevel(it) => CatalogCommand::Node(NodeCommand::RaiseLevel {
            from: FeatureLevel::new(it.from),
            to: FeatureLevel::new(it.to),
        }),
        Command::SetThroughput(mode) => CatalogCommand::SetThroughput(mode.into()),
        Command::Replace(replace) => return Err(IndirectCommand::Replace(replace)),
        Command::Split(split) => return Err(IndirectCommand::Split(split)),
        Command::AcceptClock => return Err(IndirectCommand::AcceptClock),
        Command::Lead(lead) => return Err(IndirectCommand::Lead(lead)),
    })
}

const fn state(state: NodeState) -> CatalogState {
    match state {
        NodeState::Active => CatalogState::Active,
        NodeState::Draining => CatalogState::Draining,
        NodeState::Lost => CatalogState::Lost,
    }
}

/// Whether things are as a command wants them, whatever made them so.
pub(super) fn is_so(catalog: &Catalog, command: Command) -> bool {
    match command {
        Command::SetState(it) => {
            catalog.node(it.node.0).is_some_and(|node| node.state == state(it.state))
        }
        Command::Replace(it) => {
            catalog.node(it.node.0).is_some_and(|node| node.state == CatalogState::Lost)
        }
        // A node without a record is removed, or never was.
        Command::Remove(it) => catalog.node(it.node.0).is_none(),
        Command::Move(it) => catalog.partition(it.partition.0).is_some_and(|partition| {
            let target = partition.target();
            let has = |node| target.iter().any(|(on, _)| *on == node);
            has(it.to.0) && !has(it.from.0)
        }),
        Command::Cancel(it) => {
            catalog.partition(it.partition.0).is_some_and(|partition| partition.is_going_back())
        }
        Command::Prefer(it) => catalog.partition(it.partition.0).is_some_and(|partition| {
            partition.replicas.first().is_some_and(|(node, _)| *node == it.node.0)
                && partition.is_pinned == catalog.has_level(FeatureLevel::BALANCE)
        }),
        Command::Unpin(it) => catalog.partition(it.partition.0).is_some_and(|it| !it.is_pinned),
        Command::PauseBalance(is_paused) => catalog.is_balance_paused() == is_paused,
        Command::RaiseLevel(it) => catalog.meta().is_some_and(|meta| meta.level.get() == it.to),
        // The epoch says which of several: it is higher once the split is done.
        Command::Split(split) => is_planned(catalog, split),
        Command::SetThroughput(mode) => catalog.throughput() == mode.into(),
        Command::Lead(_) | Command::AcceptClock => false,
    }
}

/// What an operator gets.
pub(super) fn refused(refusal: &Refusal) -> Failure {
    if let Refusal::Node(NodeRefusal::Features { node, features, level }) = refusal {
        // Its own words are for a node that wants to join.
        let message =
            format!("{node} handles feature levels {features}, not {level}: upgrade it first");
        return Failure::new(Reason::Conflict, message);
    }
    let (reason, advice) = match refusal {
        Refusal::Node(refusal) => of_node(refusal),
        Refusal::Replicas(refusal) => of_replicas(refusal),
        Refusal::Split(refusal) => of_split(refusal),
        Refusal::PartitionNotFound { .. } => (Reason::NotFound, ""),
        Refusal::NotFormed => (Reason::Unavailable, ": wait for the nodes that are to form it"),
        Refusal::TableInUse { .. }
        | Refusal::TableNotFound { .. }
        | Refusal::AccessKeyChanged
        | Refusal::Trigger(stator_catalog::TriggerRefusal::Stale)
        | Refusal::Region(RegionRefusal::Stale | RegionRefusal::UnderWay)
        | Refusal::Index(IndexRefusal::UnderWay) => (Reason::UnderWay, ": try again"),
        Refusal::NotOwner { owner: TableOwner::Api, .. } => {
            (Reason::Conflict, ": allow its adoption, or describe another table")
        }
        Refusal::NotOwner { .. } => {
            (Reason::Conflict, ": delete that object first, or describe another table")
        }
        Refusal::LevelTooLow { .. } => {
            (Reason::Conflict, ": upgrade all nodes, then say `stator-node admin raise-level`")
        }
        Refusal::DeletionProtected { .. } => (Reason::Conflict, ": take that back first"),
        Refusal::Scaling(_) => (Reason::Conflict, LOOK_AGAIN),
        Refusal::NotProvisioned { .. }
        | Refusal::UnitsUnchanged { .. }
        | Refusal::DecreasesSpent { .. }
        | Refusal::NotOnDemand { .. }
        | Refusal::Policy(_)
        | Refusal::Settings(_)
        | Refusal::Index(_)
        | Refusal::WarmLowered { .. }
        | Refusal::TooManyTags { .. }
        | Refusal::TableIdTaken { .. }
        | Refusal::TooManyPartitions { .. }
        | Refusal::PartitionIdsSpent
        | Refusal::AlreadyReady { .. }
        | Refusal::StreamEnabled { .. }
        | Refusal::NoStream { .. }
        | Refusal::TimeToLiveUnchanged { .. }
        | Refusal::OtherExpiryAttribute { .. }
        | Refusal::TimeToLiveTooSoon
        | Refusal::AlreadyConfigured { .. }
        | Refusal::NotDeleting { .. }
        | Refusal::TooManyAccessKeys
        | Refusal::Archive(_)
        | Refusal::Job(_)
        | Refusal::Trigger(_)
        | Refusal::Region(_)
        | Refusal::NoPlace => (Reason::Conflict, ""),
    };
    Failure::new(reason, format!("{refusal}{advice}"))
}

const LOOK_AGAIN: &str = ": look again and decide again";

const fn of_node(refusal: &NodeRefusal) -> (Reason, &'static str) {
    match refusal {
        NodeRefusal::NotFound { .. } => (Reason::NotFound, ""),
        NodeRefusal::Stale { .. } => (Reason::StaleGeneration, LOOK_AGAIN),
        NodeRefusal::StaleLevel { .. } => (Reason::StaleLevel, LOOK_AGAIN),
        NodeRefusal::InUse { .. } => (Reason::InUse, ": drain it first, or declare it lost"),
        NodeRefusal::HoldsReplicas { .. } => (
            Reason::HoldsReplicas,
            ": wait until they are on other nodes, which needs three that are ACTIVE",
        ),
        NodeRefusal::Votes { .. } => {
            (Reason::Votes, ", and no ACTIVE node can take its vote: let another node join first")
        }
        NodeRefusal::Replacing { .. } => (Reason::UnderWay, ": one node is replaced at a time"),
        NodeRefusal::Needed { .. } => {
            (Reason::Conflict, ": keep its disk, and bring the other replicas back first")
        }
        NodeRefusal::Lost { .. } => (Reason::Lost, ""),
        NodeRefusal::IllegalState { .. } => {
            (Reason::Lost, " and stays so: start it on an empty data directory, as a new node")
        }
        NodeRefusal::Features { .. }
        | NodeRefusal::IdTaken { .. }
        | NodeRefusal::NameTaken { .. }
        | NodeRefusal::OlderCopy { .. }
        | NodeRefusal::NotHigher { .. }
        | NodeRefusal::LevelTooLow { .. }
        | NodeRefusal::ReplicaIdsSpent => (Reason::Conflict, ""),
    }
}

const fn of_split(refusal: &SplitRefusal) -> (Reason, &'static str) {
    match refusal {
        SplitRefusal::Stale { .. } => (Reason::StaleEpoch, LOOK_AGAIN),
        SplitRefusal::UnderWay { .. } => (Reason::UnderWay, ""),
        SplitRefusal::NoneUnderWay { .. } | SplitRefusal::Border { .. } => (Reason::Conflict, ""),
    }
}

const fn of_replicas(refusal: &ReplicaRefusal) -> (Reason, &'static str) {
    match refusal {
        ReplicaRefusal::Stale { .. } => (Reason::StaleEpoch, LOOK_AGAIN),
        ReplicaRefusal::UnderWay { .. } => (Reason::UnderWay, ""),
        ReplicaRefusal::UnknownNode { .. } => (Reason::NotFound, ""),
        ReplicaRefusal::NotReady { .. } => (Reason::Conflict, ": try again"),
        ReplicaRefusal::ReplacesLost { .. } => (Reason::Conflict, ": let it go on"),
        ReplicaRefusal::Deleting { .. }
        | ReplicaRefusal::NoneUnderWay { .. }
        | ReplicaRefusal::Nothing { .. }
        | ReplicaRefusal::NotActive { .. }
        | ReplicaRefusal::Away { .. }
        | ReplicaRefusal::AlreadyThere { .. }
        | ReplicaRefusal::NotThere { .. }
        | ReplicaRefusal::TooFew { .. }
        | ReplicaRefusal::IdsSpent { .. } => (Reason::Conflict, ""),
    }
}
