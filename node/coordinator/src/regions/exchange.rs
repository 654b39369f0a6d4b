//! What a cluster does with the record that a member of a global table sends it: it takes in what that member knows, or makes the replica.

use std::num::NonZeroU32;
use std::sync::Arc;

use bytes::Bytes;
use stator_catalog::{
    Catalog, Command, INITIAL_PARTITIONS, NewTable, Outcome, Refusal, RegionRefusal, decode_about,
    encode_about,
};
use stator_model::{
    HashSecret, Loading, Member, PartitionId, Phase, Replication, TableDefinition,
    TableDescription, TableOwner, TableSize, TableStatus, Tags,
};

use super::members::storable;
use super::message::{Answer, Inquiry, open, seal};
use super::{ANSWER_TIME, set_members, settings, stores_security};
use crate::base::catalog::{catch_up, leads_catalog, propose};
use crate::{Environment, LeaderAnswer, Rpc, ask_leader};

const NO_LEADER: &str = "its catalog has no leader";

/// What other members get of a table: its description, but for what only this region needs.
pub(super) fn record(here: &impl Environment, table: &TableDescription) -> Bytes {
    let partitions = here.view(|picture| picture.catalog.partitions_of(table.id).len());
    let mut table =
        TableDescription { hash_secret: HashSecret::from_bytes([0; 16]), ..table.clone() };
    table.settings.tags = Tags::default();
    table.settings.policies.0.clear();
    let partitions = u32::try_from(partitions).unwrap_or(u32::MAX);
    encode_about(&table, TableSize { partitions, ..TableSize::default() })
}

/// The record that a region has sent of its own table.
pub(super) fn read(
    region: &str,
    record: &[u8],
) -> Option<(TableDescription, Arc<Replication>, u32)> {
    let (table, size) = decode_about(record).ok()?;
    let members = table.replication.clone().filter(|it| it.here().region == region)?;
    Some((table, members, size.partitions))
}

/// Answers whether there is a table of this name.
pub(super) async fn probe(here: &impl Environment, name: &str) -> Answer {
    if !catch_up(here, here.now() + ANSWER_TIME / 2).await {
        return Answer::busy(NO_LEADER);
    }
    match here.view(|picture| picture.catalog.table_by_name(name).is_some()) {
        true => Answer::done(Bytes::new()),
        false => Answer::no_table(),
    }
}

/// Has the leader of the catalog take a record in.
pub(super) async fn take(here: &impl Environment, region: &str, record: Bytes) -> Answer {
    let inquiry =
        seal(&Inquiry { progress: None, region: region.to_owned(), record: record.clone() });
    let ask = |node| {
        let (inquiry, record) = (inquiry.clone(), &record);
        async move {
            let answer = match node == here.id() {
                true => take_here(here, region, record).await,
                false => {
                    here.ask(node, Rpc::Regions, inquiry, ANSWER_TIME).await.ok().and_then(open)
                }
            };
            answer.map_or(LeaderAnswer::NotLeader(None), LeaderAnswer::Done)
        }
    };
    let answer = ask_leader(here, PartitionId::CATALOG, here.now() + ANSWER_TIME / 2, ask).await;
    answer.unwrap_or_else(|| Answer::busy(NO_LEADER))
}

/// Takes a record in; `None` if the catalog is not led here, or the members have changed meanwhile. To take it twice does no harm.
pub(super) async fn take_here(
    here: &impl Environment,
    region: &str,
    record: &[u8],
) -> Option<Answer> {
    let Some((source, members, partitions)) = read(region, record) else {
        return Some(Answer::refused(
            "it does not understand the description of the table: upgrade it",
        ));
    };
    // IMPORTANT: the other side takes a replica for gone that is not found here.
    if !leads_catalog(here, here.now() + ANSWER_TIME).await {
        return None;
    }
    let step =
        here.view(|picture| step(&picture.catalog, &here.service().region, &source, &members));
    let decided = match step {
        Step::Answer(answer) => return Some(answer),
        Step::Change(table, to) => set_members(here, &table, to).await.ok()?,
        Step::Create(member) => {
            if let Err(error) = here.has_room() {
                return Some(Answer::busy(error.message().unwrap_or_default()));
            }
            let new = replica(here, (&source, &members), member, partitions);
            if let Err(why) = here.service().keys.check(&new.definition.settings.encryption) {
                return Some(Answer::refused(why));
            }
            match propose(here, Command::CreateTable(Box::new(new))).await.ok()? {
                Ok(Outcome::Creating(table)) => Ok(table),
                Ok(_) => return None,
                Err(refusal) => Err(refusal),
            }
        }
    };
    match decided {
        Ok(table) => Some(Answer::done(self::record(here, &table))),
        Err(Refusal::Region(RegionRefusal::Stale) | Refusal::TableInUse { .. }) => None,
        Err(refusal) => Some(Answer::refused(refusal)),
    }
}

/// What is to be done about a record.
enum Step {
    Answer(Answer),
    /// The members of the table are to be these.
    Change(Arc<TableDescription>, Replication),
    /// The table is to be made, as this member.
    Create(Member),
}

fn step(catalog: &Catalog, region: &str, source: &TableDescription, theirs: &Replication) -> Step {
    let table = catalog.table_by_name(&source.name);
    if let Some(table) = table
        && let Some(ours) = table.replication.as_deref().filter(|ours| is_fellow(ours, theirs))
    {
        let mut ours = ours.clone();
        // IMPORTANT: a member that was given up must not have this table deleted. It learns from the answer that it is gone.
        if !ours.members().any(|(_, it, _)| it.is(theirs.here()) && it.phase == Phase::Gone) {
            ours.learn(theirs);
        }
        return Step::Change(Arc::clone(table), ours);
    }
    let is_offered =
        |it: &&Member| it.region == region && it.phase == Phase::Joining && it.table.is_none();
    let Some(offered) = theirs.peers().map(|(_, it, _)| it).find(is_offered) else {
        return Step::Answer(Answer::no_table());
    };
    let Some(table) = table else { return Step::Create(offered.clone()) };
    let name = &table.name;
    if matches!(table.status, TableStatus::Creating | TableStatus::Deleting) {
        return Step::Answer(Answer::busy(format!(
            "its table {name:?} is {}",
            table.status.name()
        )));
    }
    let Some(ours) = table.replication.as_ref().filter(|it| it.is_open) else {
        return Step::Answer(name_taken(name));
    };
    if let Err(mismatch) = TableDefinition::of(source).update_of(table) {
        return Step::Answer(Answer::refused(format!("it has a table {name:?}, and {mismatch}")));
    }
    let member = Member { table: Some(table.id), ..offered.clone() };
    Step::Change(Arc::clone(table), ours.after_joining(member, theirs))
}

/// The refusal of a region whose table of this name cannot join.
pub(super) fn name_taken(name: &str) -> Answer {
    Answer::refused(format!(
        "it has a table {name:?} of its own: delete that, or let an empty one wait by a GlobalTable"
    ))
}

/// Whether two tables are members of one global table: the other has the table here as a member, or has offered it to become one and
/// has missed the answer.
fn is_fellow(ours: &Replication, theirs: &Replication) -> bool {
    let Some((_, here, _)) = theirs.members().find(|(_, it, _)| it.is(ours.here())) else {
        return false;
    };
    let is_theirs = |it: &Member| it.is(theirs.here()) && it.table == theirs.here().table;
    // IMPORTANT: a table that has left has all former members as gone. They must not learn that from its next life.
    if here.phase == Phase::Gone && !ours.members().any(|(_, it, _)| is_theirs(it)) {
        return false;
    }
    let knows_them = ours.peers().any(|(_, it, _)| is_theirs(it));
    here.table.map_or(knows_them, |table| Some(table) == ours.here().table)
}

/// The table that joins as `member`. It is CREATING until it has its copy.
fn replica(
    here: &impl Environment,
    (source, members): (&TableDescription, &Replication),
    member: Member,
    partitions: u32,
) -> NewTable {
    // An object in this cluster may take over what one in the other declares.
    let owner = match source.owner {
        TableOwner::Object(_) => TableOwner::Retained,
        TableOwner::Api | TableOwner::Retained => TableOwner::Api,
    };
    let partitions = NonZeroU32::new(partitions.min(INITIAL_PARTITIONS)).unwrap_or(NonZeroU32::MIN);
    let definition = settings::of_replica(source, (&member, &members.overrides), here.service());
    let new = NewTable::new(source.name.clone(), definition, owner, partitions, here.secret());
    let mut joined = Replication::joining(Member { table: Some(new.id), ..member }, members);
    joined.changed = members.changed;
    if !stores_security(here)
        || new.definition.settings.encryption.is_kms() != source.settings.encryption.is_kms()
    {
        joined.changed.encryption = 0;
    }
    NewTable {
        loading: Some(Loading::Replica),
        replication: Some(Arc::new(storable(here, joined))),
        ..new
    }
}

#[cfg(test)]
mod tests {
    use stator_model::{RegionId, TableId};

    use super::*;

    #[test]
    fn a_table_that_has_left_is_no_fellow_of_those_that_stay() {
        let table = |number| TableId::from_bytes([number; 16]);
        let (mut stays, mut leaves) =
            (Replication::alone("eu", table(1)), Replication::alone("us", table(2)));
        stays.learn(&Replication::alone("ap", table(3)));
        stays.learn(&leaves);
        leaves.learn(&stays);
        assert!(is_fellow(&stays, &leaves));

        leaves.advance(RegionId::HERE, Phase::Gone);
        leaves.detach_if_alone(table(2));
        leaves.add("eu").unwrap();
        assert!(!is_fellow(&stays, &leaves));
    }
}
