//! Whether this cluster may write in a store: its folder is not that of another forming, nor of a later state of this one (ADR 53).
//!
//! Each node keeps its log mark there as a **claim**. Any of these shows a later state:
//!
//! - the claim of this node, if its disk has not passed it;
//! - that of another node, likewise. A process asks the nodes that it reaches, until it has made its first claim;
//! - one that the catalog has noted. So the finding outlives the node that made it.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use prost::Message;
use stator_archive::{Error, Forming, Ownership};
use stator_catalog::{ArchiveCommand, Catalog, Command, FeatureLevel, LaterClaim};
use stator_model::lives::LogMark;
use stator_model::{
    DEFAULT_STORE, NodeId, ObjectStore, PartitionId, StartNumber, StoreKind, UnixMillis, planted,
};

use super::question::{self, Asked, Unanswered};
use super::{Store, housekeeping_failed, store, stores};
use crate::base::catalog::propose;
use crate::{Environment, Task, leader_of};

/// How often a node claims the stores that are in use, and for how long it waits for the answer of another node.
pub(super) const CLAIM_EVERY: Duration = Duration::from_secs(60);
/// So the status is right soon after a store has got another prefix.
const RETRY_EVERY: Duration = Duration::from_secs(10);
const ASK_EVERY: Duration = Duration::from_millis(200);

/// The last claims of this node in a store.
#[derive(Default)]
pub(super) struct Claims {
    made: Option<Made>,
    /// When the last one failed, and why.
    failed: Option<(Duration, Error)>,
}

struct Made {
    position: u64,
    /// When the whole folder was looked at last.
    checked: Duration,
    /// What the catalog had noted then.
    noted: Vec<LaterClaim>,
}

/// Whether the disk of a node has passed its claim.
#[derive(Clone, PartialEq, Message)]
pub(super) struct Compare {
    #[prost(uint32, tag = "1")]
    start: u32,
    #[prost(bytes = "bytes", tag = "2")]
    life: Bytes,
    #[prost(uint64, tag = "3")]
    position: u64,
}

#[derive(Clone, Copy, PartialEq, Message)]
pub(super) struct Compared {
    #[prost(bool, tag = "1")]
    is_later: bool,
}

impl Asked for Compare {
    const KIND: u8 = 4;
    type Answer = Compared;
}

/// Has the leader of the catalog note a claim of a later state.
#[derive(Clone, PartialEq, Message)]
pub(super) struct Note {
    #[prost(uint64, tag = "1")]
    node: u64,
    #[prost(bytes = "bytes", tag = "2")]
    life: Bytes,
}

impl Asked for Note {
    const KIND: u8 = 5;
    type Answer = ();
}

pub(super) fn compare(here: &impl Environment, claim: &Compare) -> Compared {
    let Ok(life) = claim.life[..].try_into() else { return Compared::default() };
    let mark = LogMark { start: StartNumber(claim.start), life, position: claim.position };
    Compared { is_later: !here.log_progress().lives().has_passed(&mark) }
}

pub(super) async fn note(here: &impl Environment, note: &Note) {
    let Ok(life) = note.life[..].try_into() else { return };
    let claim = LaterClaim { node: NodeId::new(note.node), life };
    // If it is refused, the next claim tries again.
    let _ = propose(here, Command::Archive(ArchiveCommand::NoteLaterClaim(claim))).await;
}

/// Whether the cluster writes to the store of this name.
pub(super) fn is_used(catalog: &Catalog, store: &str) -> bool {
    store == DEFAULT_STORE && catalog.tables().any(|it| it.archiving.is_some())
        || catalog.backups().any(|it| it.store == store)
}

/// Claims the stores that are in use, for ever. So a node that uploads nothing leaves evidence, too.
pub(crate) async fn run(here: &impl Environment) {
    loop {
        let round = async {
            let mut pause = CLAIM_EVERY;
            for declared in stores(here) {
                let is_used = here.view(|picture| is_used(&picture.catalog, &declared.name));
                // Uploads and housekeeping report all other failures.
                if is_used
                    && let Ok(store) = store(here, &declared.name)
                    && let Err(past @ Error::PastState(_)) = store.claim(here).await
                {
                    housekeeping_failed(here, Task::Claims, &declared.name, past.to_string());
                    pause = RETRY_EVERY;
                }
            }
            pause
        };
        here.sleep(Task::Claims.round(here, round).await).await;
    }
}

/// What the clock of a store shows that is in use. A folder has none of its own.
pub(crate) async fn store_time(here: &impl Environment) -> Option<UnixMillis> {
    let is_witness = |it: &Arc<ObjectStore>| {
        it.uri.kind != StoreKind::Folder && here.view(|picture| is_used(&picture.catalog, &it.name))
    };
    let store = store(here, &stores(here).into_iter().find(is_witness)?.name).ok()?;
    store.claim(here).await.ok()?;
    store.archive.time().await.ok()?
}

/// This forming of the cluster, as the catalog here has it.
fn forming(here: &impl Environment) -> Forming {
    here.view(|picture| {
        let catalog = &picture.catalog;
        let tables = catalog.tables().chain(catalog.backups().map(|backup| &backup.table));
        Forming {
            founder: catalog.meta().map(|meta| meta.node).unwrap_or_default(),
            nodes: catalog.nodes().map(|node| node.id).collect(),
            tables: tables.map(|table| (table.name.clone(), table.id)).collect(),
        }
    })
}

fn noted(here: &impl Environment) -> Vec<LaterClaim> {
    here.view(|picture| picture.catalog.later_claims().to_vec())
}

impl Store {
    /// Whether this cluster may write in its folder here. Writes nothing there.
    ///
    /// # Errors
    /// [`Error::Foreign`] or [`Error::PastState`] if it must not.
    pub(crate) async fn ownership(&self, here: &impl Environment) -> Result<Ownership, Error> {
        let ownership = self.archive.ownership(&forming(here)).await?;
        if ownership != Ownership::Empty {
            self.compare_claims(here, here.now()).await?;
        }
        Ok(ownership)
    }

    /// Whether the folder with the id of this cluster is that of another forming, or of a later state.
    ///
    /// # Errors
    /// If the store fails.
    pub(crate) async fn is_foreign(&self, here: &impl Environment) -> Result<bool, Error> {
        match self.ownership(here).await {
            Err(Error::Foreign(_) | Error::PastState(_)) => Ok(true),
            found => found.map(|_| false),
        }
    }

    /// The error if the folder is known to be that of a later state. A store that fails shows nothing.
    pub(crate) async fn past_state(&self, here: &impl Environment) -> Option<Error> {
        let compared = self.compare_claims(here, here.now()).await;
        compared.err().filter(|error| matches!(error, Error::PastState(_)))
    }

    /// Stores a claim that covers all that this node has by now, unless there is one.
    ///
    /// IMPORTANT: before anything is written or deleted, and after it was read from the node.
    pub(super) async fn claim(&self, here: &impl Environment) -> Result<(), Error> {
        let (asked, wanted) = (here.now(), here.log_progress().mark());
        let mut claims = self.claims.lock().await;
        let (now, noted) = (here.now(), noted(here));
        let is_recent = |made: &&Made| now < made.checked + CLAIM_EVERY && made.noted == noted;
        let recent = claims.made.as_ref().filter(is_recent);
        if recent.is_some_and(|it| it.position >= wanted.position || planted!(ClaimedOnceAMinute)) {
            return Ok(());
        }
        // Else each caller in the queue would wait for a timeout of its own.
        if let Some((_, error)) = claims.failed.as_ref().filter(|(at, _)| *at > asked) {
            return Err(error.clone());
        }
        let checked = recent.map(|made| made.checked);
        let outcome = self.claim_now(here, checked.is_none()).await;
        *claims = match &outcome {
            Ok(mark) => {
                let checked = checked.unwrap_or(now);
                Claims {
                    made: Some(Made { position: mark.position, checked, noted }),
                    failed: None,
                }
            }
            Err(error) => Claims { made: None, failed: Some((here.now(), error.clone())) },
        };
        outcome.map(drop)
    }

    async fn claim_now(&self, here: &impl Environment, checks: bool) -> Result<LogMark, Error> {
        if checks {
            self.archive.own(&forming(here)).await?;
            self.compare_claims(here, here.now() + CLAIM_EVERY).await?;
        }
        if self.has_claimed.get().is_none() {
            self.archive.put_name(&self.declared.name).await?;
        }
        let progress = here.log_progress();
        let mark = progress.mark();
        self.archive.claim(here.id(), progress.lives(), &mark).await?;
        self.has_claimed.get_or_init(|| ());
        Ok(mark)
    }

    /// Looks for a claim of a later state. A node that is reached and does not answer is waited for until `deadline`.
    async fn compare_claims(
        &self,
        here: &impl Environment,
        deadline: Duration,
    ) -> Result<(), Error> {
        for LaterClaim { node, life } in noted(here) {
            if self.archive.claim_of(node).await?.is_some_and(|claim| claim.life == life) {
                return Err(self.archive.past_state(node));
            }
        }
        let asks_others = self.has_claimed.get().is_none() && !planted!(OnlyOwnClaimCompared);
        let mut nodes = forming(here).nodes;
        nodes.retain(|node| asks_others && *node != here.id() && here.is_up(*node));
        let mut compared = Vec::new();
        for node in nodes.into_iter().chain([here.id()]) {
            compared.push(self.compare_claim(here, node, deadline));
        }
        here.all(compared).await.into_iter().collect()
    }

    async fn compare_claim(
        &self,
        here: &impl Environment,
        node: NodeId,
        deadline: Duration,
    ) -> Result<(), Error> {
        let Some(claim) = self.archive.claim_of(node).await? else { return Ok(()) };
        if !is_later(here, node, &claim, deadline).await {
            return Ok(());
        }
        let found = Note { node: node.get(), life: Bytes::copy_from_slice(&claim.life) };
        let may_note = here.view(|picture| picture.catalog.has_level(FeatureLevel::LOG_MARKS));
        match leader_of(here, PartitionId::CATALOG).filter(|_| may_note) {
            Some(leader) if leader == here.id() => note(here, &found).await,
            Some(leader) => _ = question::ask(here, leader, &found).await,
            None => {}
        }
        Err(self.archive.past_state(node))
    }
}

/// Whether a node says that its disk has not passed its claim.
async fn is_later(
    here: &impl Environment,
    node: NodeId,
    claim: &LogMark,
    deadline: Duration,
) -> bool {
    let life = Bytes::copy_from_slice(&claim.life);
    let question = Compare { start: claim.start.0, life, position: claim.position };
    if node == here.id() {
        return compare(here, &question).is_later && !planted!(LaterClaimReplaced);
    }
    loop {
        match question::ask(here, node, &question).await {
            Ok(answer) => return answer.is_later,
            Err(Unanswered::Lost) if here.is_up(node) && here.now() < deadline => {
                here.sleep(ASK_EVERY).await;
            }
            Err(Unanswered::Lost | Unanswered::Unknown) => return false,
        }
    }
}
