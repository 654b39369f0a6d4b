//! What follows from the [health](stator_replica::health) of this node for its clients, its log and its metrics.

use std::sync::Weak;
use std::time::Duration;

use stator_admin::api;
use stator_catalog::Catalog;
use stator_replica::health::{Cause, NodeHealth, Trouble};

use super::Node;
use crate::clock;

const LOOK_EVERY: Duration = Duration::from_millis(500);

impl Node {
    /// Why clients should go to another node, in words.
    pub(crate) fn unable(&self) -> Option<String> {
        let picture = self.picture.load();
        if !picture.health.is_unable() {
            return None;
        }
        let trouble = self.own_health().unable?;
        // With a long `maxStalenessMillis` it is meant to answer reads without any link.
        let passed = clock::steady(&picture.clock).0.saturating_sub(trouble.since.0);
        let may_read = trouble.cause == Cause::CutOff
            && Duration::from_millis(passed) < self.settings.staleness;
        (!may_read).then(|| describe(&picture.catalog, trouble).message)
    }

    /// What is wrong with this node.
    pub(crate) fn troubles(&self) -> Vec<api::Trouble> {
        let troubles = self.own_health().troubles.into_iter();
        self.look(|catalog| troubles.map(|trouble| describe(catalog, trouble)).collect())
    }

    fn own_health(&self) -> NodeHealth {
        self.picture.load().health.nodes().get(&self.id).cloned().unwrap_or_default()
    }
}

/// Logs when troubles of this node begin and end. Ends with the node.
pub(super) async fn log_changes(node: Weak<Node>) {
    let (mut logged, mut was_unable) = (Vec::new(), false);
    while let Some((troubles, unable)) = node.upgrade().map(|node| (node.troubles(), node.unable()))
    {
        for api::Trouble { cause, message, .. } in
            troubles.iter().filter(|it| !logged.contains(*it))
        {
            tracing::warn!(cause, "this node is in trouble: {message}");
        }
        for api::Trouble { cause, .. } in logged.iter().filter(|it| !troubles.contains(it)) {
            tracing::info!(cause, "a trouble of this node has ended");
        }
        match (&unable, was_unable) {
            (Some(reason), false) => tracing::warn!("this node turns clients away: {reason}"),
            (None, true) => tracing::info!("this node serves clients again"),
            (Some(_), true) | (None, false) => {}
        }
        (logged, was_unable) = (troubles, unable.is_some());
        tokio::time::sleep(LOOK_EVERY).await;
    }
}

/// A trouble as the admin API has it.
pub(super) fn describe(catalog: &Catalog, Trouble { cause, since }: Trouble) -> api::Trouble {
    let peer = cause
        .peer()
        .map(|id| catalog.node(id).map_or_else(|| id.to_string(), |it| it.name.clone()));
    let message = match cause {
        Cause::Silent => "it sends nothing".to_owned(),
        Cause::CutOff => "it receives nothing from any other node".to_owned(),
        Cause::DiskStalled => "its disk hangs".to_owned(),
        Cause::SlowDisk => "its disk is far slower than those of the others".to_owned(),
        Cause::SlowLinks => "its links are far slower than those of the others".to_owned(),
        Cause::LinkCut(_) => format!("its link to {} is cut", peer.as_deref().unwrap_or_default()),
        Cause::StaleCatalog => "its copy of the catalog is out of date".to_owned(),
        Cause::Lagging => "some of its replicas are over ten seconds behind".to_owned(),
        Cause::Diverged => "the log of one of its replicas contradicts the leader".to_owned(),
    };
    api::Trouble { cause: cause.name().to_owned(), peer, since: since.0, message }
}
