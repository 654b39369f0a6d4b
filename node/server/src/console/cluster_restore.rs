//! `restore cluster`: brings the tables of a lost cluster back, and follows how far they are.
//!
//! It keeps no state. The archive of a lost cluster does not change, so a second run has the same plan, and skips what is done.

use std::collections::BTreeMap;
use std::process::ExitCode;
use std::time::Duration;

use stator_admin::api::{
    ArchivedState, Contents, Failure, Instants, Reason, RestoreArchived, RestoreStep, Table,
    TableStatus,
};
use stator_admin::cluster_restore::{CommonInstant, Goal, Plan, PlannedTable};
use stator_admin_client::Error as RequestError;
use stator_model::UnixMillis;

use super::error::Error;
use super::{Console, EXIT_FAILED, EXIT_USAGE, plain, report, show};
use crate::cli::LostCluster;

const LOOK_EVERY: Duration = Duration::from_millis(500);
/// Tables that are filled at one time. The catalog allows 50, those of clients included.
const AT_ONCE: usize = 25;

/// How far the command goes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Mode {
    /// It prints the plan.
    DryRun,
    /// It restores, unless the instant needs consent.
    Careful,
    /// It restores.
    AcceptLoss,
}

/// A table, and the steps that it has not taken.
struct Pending<'a> {
    table: &'a PlannedTable,
    steps: &'a [RestoreStep],
}

impl Console {
    pub(super) async fn restore_cluster(
        &self,
        lost: &LostCluster,
        goal: Goal,
        mode: Mode,
    ) -> Result<ExitCode, Error> {
        let (contents, plan) = self.plan(lost, goal).await?;
        self.show(&plan, || words(&plan, &contents));
        if mode != Mode::AcceptLoss
            && plan.instant.as_ref().is_some_and(CommonInstant::needs_consent)
        {
            report(
                "to take this instant, add --accept-loss; for all that each table has, --latest; or leave tables out with --table",
            );
            if mode == Mode::Careful {
                return Ok(ExitCode::from(EXIT_USAGE));
            }
        }
        let mut back = plan.tables.len();
        if mode != Mode::DryRun {
            back = self.take_steps(lost, &plan, &[RestoreStep::Begin, RestoreStep::Finish]).await?;
            self.done(|| {
                format!(
                    "{back} tables are back. Their items do not expire until you run: stator-node admin restore release-expiry {} \
                     --object-store {}",
                    lost.cluster, lost.object_store
                )
            });
        }
        Ok(exit_code(back == plan.tables.len() + plan.lost.len()))
    }

    pub(super) async fn release_expiry(&self, lost: &LostCluster) -> Result<ExitCode, Error> {
        let ((_, mut plan), here) = (self.plan(lost, Goal::Latest).await?, self.tables().await?);
        plan.tables.retain(|table| !lost.tables.is_empty() || here.contains_key(&table.name));
        let done = self.take_steps(lost, &plan, &[RestoreStep::ReleaseExpiry]).await?;
        self.done(|| format!("{done} tables have the time to live that they had"));
        Ok(exit_code(done == plan.tables.len()))
    }

    async fn plan(&self, lost: &LostCluster, goal: Goal) -> Result<(Contents, Plan), Error> {
        let contents = self.contents(&lost.object_store, &lost.cluster).await?;
        let plan = Plan::new(&contents, &lost.tables, goal)?;
        match plan.tables.is_empty() && plan.lost.is_empty() {
            true => Err(Error::NoCluster(lost.cluster.clone())),
            false => Ok((contents, plan)),
        }
    }

    async fn tables(&self) -> Result<BTreeMap<String, Table>, Error> {
        let tables = self.client.tables().await?.tables;
        Ok(tables.into_iter().map(|table| (table.name.clone(), table)).collect())
    }

    /// Has all tables take these steps, each when it is ACTIVE after the last. Returns how many have; reports the others.
    async fn take_steps(
        &self,
        lost: &LostCluster,
        plan: &Plan,
        steps: &[RestoreStep],
    ) -> Result<usize, Error> {
        let mut left: Vec<_> = plan.tables.iter().map(|table| Pending { table, steps }).collect();
        let (mut done, mut said) = (0, Vec::new());
        while !left.is_empty() {
            let (here, mut lines) = (self.tables().await?, Vec::new());
            for mut pending in left.drain(..left.len().min(AT_ONCE)).rev().collect::<Vec<_>>() {
                let name = &pending.table.name;
                match self.advance(lost, &mut pending, here.get(name)).await? {
                    Advanced::Done => done += 1,
                    Advanced::Failed(why) => report(&format!("{name} has failed: {why}")),
                    Advanced::Waits(why) => {
                        lines.extend(why.map(|why| format!("{name} waits: {why}")));
                        left.insert(0, pending);
                    }
                }
            }
            let items: u64 =
                plan.tables.iter().filter_map(|it| here.get(&it.name)?.item_count).sum();
            lines.push(format!("{done} of {} tables are done; {items} items", plan.tables.len()));
            lines.iter().filter(|line| !said.contains(*line)).for_each(|line| report(line));
            said = lines;
            if !left.is_empty() {
                tokio::time::sleep(LOOK_EVERY).await;
            }
        }
        Ok(done)
    }

    /// Takes the next step of a table, if it is ready for that.
    async fn advance(
        &self,
        lost: &LostCluster,
        pending: &mut Pending<'_>,
        here: Option<&Table>,
    ) -> Result<Advanced, Error> {
        if let Some(table) = here.filter(|table| table.status != TableStatus::Active) {
            return Ok(Advanced::Waits(table.restore.as_ref().and_then(|it| it.problem.clone())));
        }
        let Some((step, later)) = pending.steps.split_first() else {
            return Ok(
                here.map_or(Advanced::Failed("it was deleted".to_owned()), |_| Advanced::Done)
            );
        };
        let order = RestoreArchived {
            object_store: lost.object_store.clone(),
            cluster: lost.cluster.clone(),
            table_id: pending.table.id.clone(),
            state: pending.table.state.clone(),
            step: *step,
        };
        match self.client.restore_archived(plain(&pending.table.name)?, &order).await {
            Ok(()) => {
                pending.steps = later;
                Ok(Advanced::Waits(None))
            }
            Err(RequestError::Refused(Failure { reason, message }))
                if PASSING.contains(&reason) =>
            {
                Ok(Advanced::Waits(Some(message)))
            }
            Err(RequestError::Refused(failure)) => Ok(Advanced::Failed(failure.message)),
            Err(error) => Err(error.into()),
        }
    }
}

/// Refusals after which a step is tried again.
const PASSING: [Reason; 4] =
    [Reason::UnderWay, Reason::StoreUnavailable, Reason::Unavailable, Reason::Unknown];

enum Advanced {
    Done,
    /// With the reason, if something is in the way.
    Waits(Option<String>),
    Failed(String),
}

fn exit_code(is_all: bool) -> ExitCode {
    if is_all { ExitCode::SUCCESS } else { ExitCode::from(EXIT_FAILED) }
}

fn words(plan: &Plan, contents: &Contents) -> String {
    let planned = plan.tables.iter().map(|table| {
        let moment = UnixMillis(table.moment);
        let state = match &table.state {
            ArchivedState::Instant(_) => format!("as it was at {moment}"),
            ArchivedState::Latest => format!("with all that is archived; complete up to {moment}"),
            ArchivedState::Backup(id) => format!("from backup {id} of {moment}"),
        };
        vec![table.name.clone(), state]
    });
    let lost = plan.lost.iter().map(|(name, why)| vec![name.clone(), format!("LOST: {why}")]);
    let head = vec!["TABLE".to_owned(), "COMES BACK".to_owned()];
    let table = show::table([head].into_iter().chain(planned).chain(lost).collect());
    let notes = plan.instant.iter().flat_map(about_instant).chain(not_restored(contents));
    format!("{table}\n\n{}", notes.collect::<Vec<_>>().join("\n"))
}

fn about_instant(instant: &CommonInstant) -> Vec<String> {
    let CommonInstant { at, limited_by, given_up_millis, lacking } = instant;
    let common = format!(
        "The common instant is {}, where the archive of {limited_by} ends. It gives up {} seconds of other tables.",
        UnixMillis(Instants::moment(*at)),
        given_up_millis.div_ceil(1000)
    );
    let lacking = (!lacking.is_empty()).then(|| {
        format!(
            "These tables lack it, so their transactions may be incomplete: {}",
            lacking.join(", ")
        )
    });
    [common].into_iter().chain(lacking).collect()
}

fn not_restored(contents: &Contents) -> Vec<String> {
    let general = "These do not come back: access keys and roles, other object stores, remote clusters and replicas, the records and \
                   policies of streams.";
    let mut lines = vec![general.to_owned()];
    match &contents.inventory {
        None => lines.push(
            "The archive has no inventory, so tables without recovery or backups are not named."
                .to_owned(),
        ),
        Some(inventory) => {
            let lists = [
                ("Access keys and roles", &inventory.access_keys),
                ("Remote clusters", &inventory.regions),
            ];
            let lists = lists.into_iter().filter(|(_, names)| !names.is_empty());
            lines.extend(
                lists.map(|(what, names)| format!("{what} to declare again: {}", names.join(", "))),
            );
        }
    }
    lines
}
