//! The rounds in which the leader of the catalog keeps the members of a global table in agreement.
//!
//! 1. **Measure** how far the own partitions have shipped, and store that.
//! 2. **Exchange** the table's record with each other member.
//! 3. **Conclude**: which members are further, and where the horizon is.
//! 4. **Follow** their settings.
//!
//! IMPORTANT: the first step is stored before the second. A member that then answers without a new one had all that was measured before it
//! began a copy for that one, so no tombstone below the horizon is needed against that copy.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use stator_catalog::{Claim, Command, Outcome};
use stator_model::{
    Member, PartitionId, Phase, RegionId, Replication, SettingsChanged, TableDefinition,
    TableDescription, TableId, TableStatus, Timestamp,
};
use stator_operation::Operation;

use super::message::{Asked, Verdict};
use super::progress::Progress;
use super::{ANSWER_TIME, ask, exchange, progress, set_members, settings, stores_security};
use crate::base::Backoff;
use crate::base::catalog::propose;
use crate::{Environment, Observation, replica};

/// The time between two rounds while something is under way, at first. It doubles up to the usual one.
const FIRST_PAUSE: Duration = Duration::from_millis(50);

/// What a member has answered.
pub(super) enum Reply {
    /// The record of its table.
    Table(Box<TableDescription>, Arc<Replication>),
    /// It has no such table.
    NoTable,
    /// Neither, and why; whether its cluster refuses.
    Failed(String, bool),
}

/// What a leader remembers between rounds. The next one begins without it, and waits longer.
struct Rounds {
    /// Since when members have not answered.
    silent_since: BTreeMap<RegionId, Duration>,
    /// When the horizon is to move next.
    horizon_due: Duration,
    /// Up to where partitions are closed and shipped, for the horizon or because the table leaves.
    target: Option<Timestamp>,
    /// Whether that is above all writes which a table that leaves has to ship.
    is_last_target: bool,
}

/// Makes rounds, as long as the table is global and the catalog is led here.
pub(crate) async fn run(here: &impl Environment, id: TableId) {
    let every = here.settings().regions;
    let (silent_since, horizon_due) = (BTreeMap::new(), here.now() + every.horizon_every);
    let mut rounds = Rounds { silent_since, horizon_due, target: None, is_last_target: false };
    let mut backoff = Backoff::between(FIRST_PAUSE, every.exchange_every);
    backoff.next_pause();
    while let Some(table) = current(here, id) {
        let after = rounds.make(here, &table).await;
        if after.as_ref() != Some(&table) {
            backoff.reset();
        }
        let until = here.now() + backoff.next_pause();
        here.sleep(FIRST_PAUSE).await;
        while current(here, id).is_some_and(|table| Some(table) == after) && here.now() < until {
            here.changed(until.saturating_sub(here.now())).await;
        }
    }
}

fn current(here: &impl Environment, id: TableId) -> Option<Arc<TableDescription>> {
    replica(here, PartitionId::CATALOG).filter(|catalog| catalog.is_serving())?;
    here.view(|picture| picture.catalog.table(&id).filter(|it| it.global().is_some()).cloned())
}

impl Rounds {
    /// Makes one round. Returns the table after it; `None` if it has changed meanwhile.
    async fn make(
        &mut self,
        here: &impl Environment,
        table: &Arc<TableDescription>,
    ) -> Option<Arc<TableDescription>> {
        let members = table.global()?;
        if self.target.is_none() && members.is_steady() && here.now() >= self.horizon_due {
            self.target = Some(Timestamp::before(here.wall()));
        }
        let progress = progress(here, table, self.target.unwrap_or_default()).await;
        let measured = self.measured(here, table, &progress)?;
        let moves_horizon =
            measured.is_shipped_current && self.target.is_some_and(|it| measured.shipped >= it);
        let table = set_members(here, table, measured).await.ok()?.ok()?;

        let (record, mut asked) = (exchange::record(here, &table), Vec::new());
        for (id, member, _) in table.global()?.peers() {
            let record = record.clone();
            asked.push(async move { (id, exchange_with(here, member, record).await) });
        }
        let replies: BTreeMap<_, _> = here.all(asked).await.into_iter().collect();

        // IMPORTANT: the answers are about the members as they were sent.
        let is_alike = |it: &Arc<TableDescription>| {
            it.global().zip(table.global()).is_some_and(|(now, then)| now.evaluates_like(then))
        };
        let latest = current(here, table.id).filter(is_alike)?;
        let mut concluded = self.concluded(here, &latest, &replies)?;
        if moves_horizon && let Some(horizon) = horizon(table.global()?, &replies) {
            concluded.horizon = concluded.horizon.max(horizon);
            (self.target, self.horizon_due) =
                (None, here.now() + here.settings().regions.horizon_every);
        }
        let mut table = set_members(here, &latest, concluded).await.ok()?.ok()?;
        for (id, reply) in &replies {
            if let Reply::Table(theirs, _) = reply {
                table = follow(here, table, (*id, theirs)).await?;
            }
        }
        Some(table)
    }

    /// The members of a table, with how far its partitions have shipped.
    fn measured(
        &mut self,
        here: &impl Environment,
        table: &TableDescription,
        progress: &BTreeMap<RegionId, Progress>,
    ) -> Option<Replication> {
        let mut members = table.global()?.clone();
        let shipped = progress.values().map(|it| it.shipped).min().flatten();
        let reached = shipped.zip(self.target).filter(|(shipped, target)| shipped >= target);
        if let Some((_, target)) = reached.filter(|_| members.is_steady()) {
            (members.shipped, members.is_shipped_current) = (members.shipped.max(target), true);
        }
        for (id, progress) in progress {
            members.link_mut(*id)?.has_copy |= progress.shipped.is_some();
            if progress.has_gap {
                trouble(
                    here,
                    table,
                    *id,
                    "changes were deleted before it had them: it gets a new copy",
                );
                members.copy_again(*id);
            }
        }
        if progress.values().any(|it| it.has_lost_writes) {
            trouble(
                here,
                table,
                RegionId::HERE,
                "writes were lost when a partition was recovered: the table leaves its global table; delete it, and add the region again",
            );
            members.advance(RegionId::HERE, Phase::Gone);
        }
        if matches!(members.here().phase, Phase::Leaving { .. })
            && self.has_shipped_all(here, progress)
        {
            members.advance(RegionId::HERE, Phase::Gone);
        }
        Some(members)
    }

    /// Whether all members that answer have the last writes of a table that leaves.
    fn has_shipped_all(
        &mut self,
        here: &impl Environment,
        progress: &BTreeMap<RegionId, Progress>,
    ) -> bool {
        if !self.is_last_target {
            // One member is enough to say how far the partitions are.
            self.target = progress.values().filter_map(|it| it.highest).max();
            self.is_last_target = self.target.is_some();
        }
        let patience = here.settings().regions.receiver_patience;
        progress.iter().all(|(id, progress)| {
            let has_all =
                progress.shipped.zip(self.target).is_some_and(|(shipped, last)| shipped >= last);
            has_all || self.is_silent_for(here, *id, patience)
        })
    }

    fn is_silent_for(&self, here: &impl Environment, id: RegionId, time: Duration) -> bool {
        self.silent_since.get(&id).is_some_and(|since| here.now() >= *since + time)
    }

    /// The members of a table, with what they have answered.
    fn concluded(
        &mut self,
        here: &impl Environment,
        table: &TableDescription,
        replies: &BTreeMap<RegionId, Reply>,
    ) -> Option<Replication> {
        let mut members = table.global()?.clone();
        for (id, reply) in replies {
            let failure = match reply {
                Reply::Table(replica, theirs) => {
                    members.learn(theirs);
                    let has = TableDefinition::of(replica);
                    members.link_mut(*id)?.is_updating =
                        table.global()?.overrides.applied(theirs.here(), has.clone()) != has;
                    members.link_mut(*id)?.is_protected =
                        replica.settings.deletion_protection && stores_security(here);
                    None
                }
                Reply::NoTable => {
                    members.advance(*id, Phase::Gone);
                    None
                }
                Reply::Failed(why, is_refused) => Some((why, *is_refused)),
            };
            let link = members.link_mut(*id)?;
            match failure {
                Some((why, _)) if link.problem.is_none() => trouble(here, table, *id, why),
                Some(_) => {}
                None => _ = self.silent_since.remove(id),
            }
            link.problem = failure.map(|(why, _)| why.clone());
            link.is_refused = failure.is_some_and(|(_, is_refused)| is_refused);
            if failure.is_some() {
                self.silent_since.entry(*id).or_insert_with(|| here.now());
            }
            let member = members.member(*id)?;
            let is_lost = self.is_silent_for(here, *id, here.settings().regions.leaver_patience);
            if matches!(member.phase, Phase::Leaving { .. }) && (is_lost || member.table.is_none())
            {
                members.advance(*id, Phase::Gone);
            }
        }
        if has_all_copies(&members, replies) {
            members.advance(RegionId::HERE, Phase::Active);
        } else if has_no_source(&members, replies) {
            let what = "the regions with all items have left before it had them: it leaves too";
            trouble(here, table, RegionId::HERE, what);
            members.advance(RegionId::HERE, Phase::Gone);
        }
        Some(members)
    }
}

pub(super) async fn exchange_with(
    here: &impl Environment,
    member: &Member,
    record: bytes::Bytes,
) -> Reply {
    let region = &member.region;
    let answer = match ask(here, region, Asked::Exchange(record), ANSWER_TIME).await {
        Ok(answer) => answer,
        Err(why) => return Reply::Failed(why, false),
    };
    match &answer.verdict {
        Some(Verdict::Done(record))
            if let Some((table, members, _)) = exchange::read(region, record) =>
        {
            // IMPORTANT: a former member of that region has all others as gone. The table here would leave if it learned that.
            match members.here().is(member) {
                true => Reply::Table(Box::new(table), members),
                false => Reply::Failed(exchange::name_taken(&table.name).problem(region), true),
            }
        }
        Some(Verdict::NoTable(_)) => Reply::NoTable,
        verdict => {
            Reply::Failed(answer.problem(region), matches!(verdict, Some(Verdict::Refused(_))))
        }
    }
}

/// What a member has answered, if it knows the same members.
fn agreeing<'a>(ours: &Replication, reply: Option<&'a Reply>) -> Option<&'a Replication> {
    let Reply::Table(_, theirs) = reply? else { return None };
    theirs.agrees_with(ours).then_some(theirs)
}

/// Whether each member that has a table says that the table here has got its copy, and one of them has had all items.
fn has_all_copies(ours: &Replication, replies: &BTreeMap<RegionId, Reply>) -> bool {
    ours.peers().any(|(_, member, _)| member.phase != Phase::Joining && member.table.is_some())
        && ours.peers().filter(|(_, member, _)| member.table.is_some()).all(|(id, ..)| {
            let mut links =
                agreeing(ours, replies.get(&id)).into_iter().flat_map(Replication::members);
            links.any(|(_, member, link)| member.is(ours.here()) && link.has_copy)
        })
}

/// Whether the table here and all others join, and say so themselves. Then none will ever have all items.
fn has_no_source(ours: &Replication, replies: &BTreeMap<RegionId, Reply>) -> bool {
    ours.is_global()
        && ours.here().phase == Phase::Joining
        && ours.peers().filter(|(_, member, _)| member.table.is_some()).all(|(id, member, _)| {
            member.phase == Phase::Joining && agreeing(ours, replies.get(&id)).is_some()
        })
}

/// Up to where all members have shipped to all, if all say so of the same members.
fn horizon(ours: &Replication, replies: &BTreeMap<RegionId, Reply>) -> Option<Timestamp> {
    let shipped = |it: &Replication| it.is_shipped_current.then_some(it.shipped);
    let theirs = ours.peers().map(|(id, ..)| agreeing(ours, replies.get(&id)).and_then(shipped));
    theirs.chain([shipped(ours)]).min()?
}

/// Takes a step toward the settings of another member. Returns the table after that.
async fn follow(
    here: &impl Environment,
    mut table: Arc<TableDescription>,
    (id, theirs): (RegionId, &TableDescription),
) -> Option<Arc<TableDescription>> {
    if table.status != TableStatus::Active
        || theirs.status == TableStatus::Deleting
        || table.global().is_none()
    {
        return Some(table);
    }
    let is_ruled = Claim::Region.owner_of(&table).is_err()
        || here.may_change(Operation::UpdateTable, &table.name).is_err();
    // Two tables that objects have declared may differ from the start.
    let is_later = |other: u64, own: u64| {
        other > own || is_ruled && (other == own || own <= SettingsChanged::BEFORE_JOINING)
    };
    let shares_encryption = stores_security(here);
    let encryption = settings::encryption_to_follow(&table, theirs).filter(|_| shares_encryption);
    // A cluster without keys follows all else.
    let lacks_key = encryption.as_ref().and_then(|it| here.service().keys.check(it).err());
    let mut update = settings::to_follow(&table, theirs, is_later);
    update.settings.encryption = encryption.filter(|_| lacks_key.is_none());
    let mut differs = (is_ruled && !update.is_empty()).then(|| update.to_string());
    if !is_ruled && !update.is_empty() && !update.has_to_wait(&table) {
        let (name, claim) = (table.name.clone(), Claim::Region);
        let command = Command::UpdateTable { name, claim, update: Box::new(update.clone()) };
        match propose(here, command).await.ok()? {
            Ok(Outcome::Updated(updated)) => table = updated,
            Ok(_) => return None,
            Err(refusal) => differs = Some(format!("{update}: {refusal}")),
        }
        update = settings::to_follow(&table, theirs, is_later);
    }
    let mut members = table.global()?.clone();
    members.link_mut(id)?.differs = differs.or(lacks_key);
    if update.is_empty() {
        members.changed = settings::followed(&table, theirs, shares_encryption);
    }
    set_members(here, &table, members).await.ok()?.ok()
}

fn trouble(here: &impl Environment, table: &TableDescription, id: RegionId, what: &str) {
    let member = table.replication.as_ref().and_then(|members| members.member(id));
    let region = member.map(|member| member.region.clone()).unwrap_or_default();
    here.note(Observation::RegionTrouble {
        table: table.name.clone(),
        region,
        what: what.to_owned(),
    });
}
