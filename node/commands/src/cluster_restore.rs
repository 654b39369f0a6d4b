//! `restore cluster`: brings the tables of a lost cluster back, and follows how far they are.
//!
//! It keeps no state. The archive of a lost cluster does not change, so a second run has the same plan, and skips what is done.

use std::process::ExitCode;
use std::time::Duration;

use stator_admin::api::{ArchivedState, Contents, RestoreStep, Table};
use stator_admin::cluster_restore::{CommonInstant, Goal, Plan, PlannedTable};
use stator_admin_client::cluster_restore::{Driver, Progress, State};
use stator_model::UnixMillis;

use super::error::Error;
use super::{AdminCli, EXIT_FAILED, EXIT_USAGE, plain, report, show};
use crate::options::LostCluster;
use crate::output::program;

const LOOK_EVERY: Duration = Duration::from_millis(500);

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

impl AdminCli {
    pub(super) async fn restore_cluster(
        &self,
        lost: &LostCluster,
        goal: Goal,
        mode: Mode,
    ) -> Result<ExitCode, Error> {
        let (contents, mut plan) = self.plan(lost, goal).await?;
        let refused = self.driver(lost, &plan)?.check(&mut plan).await?;
        // The real run tries them too: what is in the way may pass.
        if mode == Mode::DryRun {
            plan.give_up(refused);
        }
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
                    "{back} tables are back. Their items do not expire until you run: {program} admin restore release-expiry {} \
                     --object-store {}",
                    lost.cluster, lost.object_store, program = program())
            });
        }
        Ok(exit_code(back == plan.tables.len() + plan.lost.len()))
    }

    pub(super) async fn release_expiry(&self, lost: &LostCluster) -> Result<ExitCode, Error> {
        let ((_, mut plan), here) =
            (self.plan(lost, Goal::Latest).await?, self.client.tables_by_name().await?);
        // A table knows best what it was restored from: it may be an earlier one of its name.
        let is_chosen = |name: &String| lost.tables.is_empty() || lost.tables.contains(name);
        let restored = here.values().filter(|table| is_chosen(&table.name));
        let restored: Vec<_> = restored.filter_map(|table| origin(table, &lost.cluster)).collect();
        plan.tables.retain(|table| !lost.tables.is_empty() || here.contains_key(&table.name));
        plan.tables.retain(|table| restored.iter().all(|it| it.name != table.name));
        plan.tables.extend(restored);
        let done = self.take_steps(lost, &plan, &[RestoreStep::ReleaseExpiry]).await?;
        self.done(|| format!("{done} tables have the time to live that they had"));
        Ok(exit_code(done == plan.tables.len()))
    }

    async fn plan(&self, lost: &LostCluster, goal: Goal) -> Result<(Contents, Plan), Error> {
        let contents = self.contents(&lost.object_store, &lost.cluster).await?;
        let plan = Plan::new(&contents, &lost.tables, goal)?;
        match plan.tables.is_empty() && plan.lost.is_empty() && plan.offered.is_empty() {
            true => Err(Error::NoCluster(lost.cluster.clone())),
            false => Ok((contents, plan)),
        }
    }

    fn driver<'a>(&'a self, lost: &'a LostCluster, plan: &Plan) -> Result<Driver<'a>, Error> {
        plan.tables.iter().try_for_each(|table| plain(&table.name).map(drop))?;
        Ok(Driver {
            client: &self.client,
            object_store: &lost.object_store,
            cluster: &lost.cluster,
        })
    }

    /// Has all tables take these steps, each when it is ACTIVE after the last. Returns how many have; reports the others.
    async fn take_steps(
        &self,
        lost: &LostCluster,
        plan: &Plan,
        steps: &'static [RestoreStep],
    ) -> Result<usize, Error> {
        let driver = self.driver(lost, plan)?;
        let mut all: Vec<_> =
            plan.tables.iter().map(|it| Progress::new(it.clone(), steps)).collect();
        let mut printed = Vec::new();
        loop {
            let here = self.client.tables_by_name().await?;
            driver.advance(&mut all, &here).await?;
            let done = all.iter().filter(|it| it.state == State::Done).count();
            let items: u64 =
                plan.tables.iter().filter_map(|it| here.get(&it.name)?.item_count).sum();
            let mut lines: Vec<_> = all.iter().filter_map(obstacle).collect();
            lines.push(format!("{done} of {} tables are done; {items} items", all.len()));
            lines.iter().filter(|line| !printed.contains(*line)).for_each(|line| report(line));
            printed = lines;
            if !all.iter().any(Progress::is_waiting) {
                return Ok(done);
            }
            tokio::time::sleep(LOOK_EVERY).await;
        }
    }
}

/// What a table was restored from, if that was its namesake in this cluster.
fn origin(table: &Table, cluster: &str) -> Option<PlannedTable> {
    let from =
        table.restored.as_ref().filter(|it| it.cluster == cluster && it.table == table.name)?;
    let state = from.backup.clone().map_or(ArchivedState::Latest, ArchivedState::Backup);
    Some(PlannedTable {
        name: table.name.clone(),
        id: from.table_id.clone()?,
        state,
        moment: from.moment,
    })
}

fn obstacle(Progress { table, state, .. }: &Progress) -> Option<String> {
    match state {
        State::Waiting(Some(why)) => Some(format!("{} waits: {why}", table.name)),
        State::Failed(why) => Some(format!("{} has failed: {why}", table.name)),
        State::Waiting(None) | State::Done => None,
    }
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
    format!("{table}\n\n{}", plan.notes(contents).join("\n"))
}
