//! Has the cluster scrub, and follows how far it is.

use std::process::ExitCode;
use std::time::Duration;

use stator_admin::api::{NodeScrub, Scrub, ScrubProgress};

use super::error::Error;
use super::{AdminCli, EXIT_FAILED, report};
use crate::output::program;

const LOOK_EVERY: Duration = Duration::from_millis(500);

impl AdminCli {
    pub(super) async fn scrub(&self) -> Result<ExitCode, Error> {
        let (mut scrub, mut shown) = (self.client.begin_scrub().await?, (0, 0));
        // What a node that missed this reports later is of an earlier scrub.
        let missed: Vec<_> =
            scrub.nodes.iter().filter(|it| it.progress.is_none()).map(|it| it.node).collect();
        while each(&scrub).any(|it| it.is_running) {
            tokio::time::sleep(LOOK_EVERY).await;
            scrub = self.client.scrub().await?;
            scrub
                .nodes
                .iter_mut()
                .filter(|it| missed.contains(&it.node))
                .for_each(|it| it.progress = None);
            let (done, total) = counts(&scrub);
            if std::mem::replace(&mut shown, (done, total)) != (done, total) && done < total {
                report(&format!("{done} of {total} files and partitions"));
            }
        }
        self.show(&scrub, || summary(&scrub));
        let is_whole =
            |node: &NodeScrub| node.progress.as_ref().is_some_and(|it| it.problems.is_empty());
        Ok(if scrub.nodes.iter().all(is_whole) { ExitCode::SUCCESS } else { EXIT_FAILED.into() })
    }
}

fn each(scrub: &Scrub) -> impl Iterator<Item = &ScrubProgress> {
    scrub.nodes.iter().filter_map(|node| node.progress.as_ref())
}

fn counts(scrub: &Scrub) -> (u64, u64) {
    (each(scrub).map(|it| it.done).sum(), each(scrub).map(|it| it.total).sum())
}

fn summary(scrub: &Scrub) -> String {
    let mut lines = Vec::new();
    for NodeScrub { name, progress, .. } in &scrub.nodes {
        match progress {
            Some(it) => lines
                .extend(it.found.iter().chain(&it.problems).map(|line| format!("{name}: {line}"))),
            None => lines.push(format!(
                "{name} does not answer, or has restarted: scrub again when it is back"
            )),
        }
    }
    let (done, _) = counts(scrub);
    let ending = match each(scrub).any(|it| !it.found.is_empty()) {
        true => &format!(
            "; `{program} admin status` shows what is not repaired yet",
            program = program()
        ),
        false if lines.is_empty() => ", and all are sound",
        false => "",
    };
    lines.push(format!("{done} files and partitions are scrubbed{ending}"));
    lines.join("\n")
}
