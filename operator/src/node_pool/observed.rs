//! What there is of a cluster, as far as decisions need it.

use std::collections::BTreeMap;

use k8s_openapi::api::apps::v1::StatefulSet;
use k8s_openapi::api::core::v1::{
    self, ContainerState, ContainerStatus, PersistentVolumeClaim, PodCondition,
};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
use k8s_openapi::jiff::{SignedDuration, Timestamp};
use kube::ResourceExt;
use stator_admin::EXIT_DAMAGED;
use stator_admin::api::{CatalogRole, Id, Membership, Node, NodeState, Status};
use stator_admin_client::{Client, Error};
use stator_model::NodeId;

use super::claims;
use crate::identity;

/// A node that runs and has not served for so long may need a change of the pool.
const STUCK: SignedDuration = SignedDuration::from_secs(60);
/// A node that cannot run for so long waits for no new host, but for a user.
const OVERDUE: SignedDuration = SignedDuration::from_mins(5);
/// The name of the resource that is the size of a disk.
const STORAGE: &str = "storage";

/// The scheduler may not know a new claim yet. Only if it cannot place a pod for longer is that a problem.
const MOMENT: SignedDuration = SignedDuration::from_secs(5);

/// See the module.
#[derive(Clone, Debug, Default)]
pub(super) struct Observed {
    pub(super) sets: Vec<Set>,
    pub(super) pods: Vec<Pod>,
    pub(super) disks: Vec<Disk>,
    /// The namespace is being deleted: nothing can be made there any more.
    pub(super) namespace_is_deleted: bool,
    /// What the nodes report; `None` if none answers.
    pub(super) cluster: Option<Cluster>,
    pub(super) asked: Asked,
}

/// What annotations ask for and notes say, besides the `spec`.
#[derive(Clone, Debug, Default)]
pub(super) struct Asked {
    /// The node that is to leave with its disk.
    pub(super) leaving: Option<String>,
    /// The node that is to be fenced.
    pub(super) fenced: Option<String>,
    pub(super) under_way: Option<Move>,
}

/// Why data moves to other disks.
#[derive(Clone, Copy, Debug, PartialEq, Eq, strum::IntoStaticStr, strum::EnumString)]
pub(super) enum Move {
    /// They are to be of another class, or a node leaves.
    Replace,
    /// They are to be smaller, and perhaps that too.
    Shrink,
}

/// What a node that does not serve says about its fence.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Standing {
    /// It was not asked, or does not answer.
    Unknown,
    Unfenced,
    Fenced,
}

impl Observed {
    /// The node that has this name in the cluster.
    pub(super) fn member(&self, name: &str) -> Option<&Node> {
        let nodes = &self.cluster.as_ref()?.nodes;
        nodes.iter().find(|node| node.name == name && node.state != NodeState::Lost)
    }
}

/// A StatefulSet.
#[derive(Clone, Debug)]
pub(super) struct Set {
    pub(super) name: String,
    pub(super) replicas: i32,
    /// The revision that new pods have; `None` until that is known.
    pub(super) revision: Option<String>,
    /// How large the disk of a new pod is.
    pub(super) disk: String,
    /// The StorageClass that it names for that disk.
    pub(super) class: Option<String>,
    /// It is being deleted.
    pub(super) is_deleted: bool,
    /// When it was made.
    pub(super) since: Option<Timestamp>,
}

/// The claim of a disk.
#[derive(Clone, Debug)]
pub(crate) struct Disk {
    /// The node that it belongs to.
    pub(crate) node: String,
    pub(super) uid: String,
    /// The size that the claim requests.
    pub(super) requested: String,
    /// The StorageClass that it comes from.
    pub(super) class: Option<String>,
    /// The name of its PersistentVolume; `None` until there is one.
    pub(super) volume: Option<String>,
    /// The size that it has; `None` until there is a disk.
    pub(crate) capacity: Option<String>,
    /// It is being deleted. No new pod can use it.
    pub(super) is_deleted: bool,
    /// It stays, with its data, until the operator releases it.
    pub(super) is_held: bool,
    /// When the claim was made.
    pub(super) since: Option<Timestamp>,
}

/// A pod that is a node, or is to become one.
#[derive(Clone, Debug)]
pub(super) struct Pod {
    pub(super) name: String,
    pub(super) uid: String,
    pub(super) revision: Option<String>,
    /// It serves, and is not being deleted.
    pub(super) is_ready: bool,
    /// It is being deleted.
    pub(super) is_deleted: bool,
    /// Why it does not run, if it does not.
    pub(super) trouble: Option<String>,
    /// It does not run, because its files are damaged.
    pub(super) is_damaged: bool,
    /// It runs, but has not served for so long that it may never serve.
    pub(super) is_stuck: bool,
    /// It has not served for so long that a user has to look, if it does not even run.
    pub(super) is_overdue: bool,
    /// Its node starts, and ends again.
    pub(super) crashes: bool,
    pub(super) standing: Standing,
    /// It runs with an empty disk, and waits for its cluster.
    pub(super) is_blank: bool,
    /// The node that had its name before, on another disk. Until that one is declared lost, the cluster does not let this one in.
    pub(super) namesake: Option<Id<NodeId>>,
}

/// What the nodes of a cluster report.
#[derive(Clone, Debug)]
pub(super) struct Cluster {
    pub(super) status: Status,
    pub(super) nodes: Vec<Node>,
    /// The data of each node that has answered, by its name. They are asked only if disks may shrink.
    pub(super) live_bytes: BTreeMap<String, u64>,
}

impl Cluster {
    /// Asks its nodes.
    pub(super) async fn of(client: &Client) -> Result<Self, Error> {
        let (status, nodes) = (client.status().await?, client.nodes().await?.nodes);
        Ok(Self { status, nodes, live_bytes: BTreeMap::new() })
    }

    /// Asks them how much data they have. Those of earlier releases do not say.
    pub(super) async fn measure(&mut self, client: &Client) {
        let nodes = client.storage().await.map(|it| it.nodes).unwrap_or_default().into_iter();
        self.live_bytes = nodes.filter_map(|it| Some((it.name, it.store?.live_bytes))).collect();
    }

    /// Whether most voters of the catalog are reached.
    pub(super) fn reaches_majority(&self) -> bool {
        let voters = self
            .nodes
            .iter()
            .filter(|it| it.role == CatalogRole::Voter && it.state != NodeState::Lost);
        voters.clone().filter(|it| it.reached).count() * 2 > voters.count()
    }
}

impl From<StatefulSet> for Set {
    fn from(set: StatefulSet) -> Self {
        let name = set.name_any();
        let generation = set.metadata.generation;
        let is_deleted = set.metadata.deletion_timestamp.is_some();
        let since = set.metadata.creation_timestamp.as_ref().map(|since| since.0);
        let claim = set.spec.volume_claim_templates.iter().flatten().next();
        let disk = claim.map(requested_size).unwrap_or_default();
        let class = claim.and_then(|it| it.spec.as_ref()?.storage_class_name.clone());
        let status = set.status.unwrap_or_default();
        let is_current = status.observed_generation == generation;
        Self {
            name,
            replicas: set.spec.replicas.unwrap_or(1),
            revision: status.update_revision.filter(|_| is_current),
            disk,
            class,
            is_deleted,
            since,
        }
    }
}

impl From<v1::Pod> for Pod {
    fn from(pod: v1::Pod) -> Self {
        let name = pod.name_any();
        let uid = pod.uid().unwrap_or_default();
        let revision = pod.labels().get("controller-revision-hash").cloned();
        let is_deleted = pod.metadata.deletion_timestamp.is_some();
        let created = pod.metadata.creation_timestamp.as_ref();
        let status = pod.status.unwrap_or_default();
        let conditions = status.conditions.unwrap_or_default();
        let is = |kind: &str, state: &str| {
            conditions.iter().find(|it| it.type_ == kind && it.status == state)
        };
        let unscheduled = is("PodScheduled", "False").filter(|it| lasts(it));
        let unscheduled = unscheduled.and_then(|it| it.message.clone());
        let containers = [&status.init_container_statuses, &status.container_statuses];
        let waits = containers.into_iter().flatten().flatten().find_map(waits);
        let unready = is("Ready", "False").and_then(|it| it.last_transition_time.as_ref());
        let age = |since: &Time| Timestamp::now().duration_since(since.0);
        let is_ready = is("Ready", "True").is_some() && !is_deleted;
        Self {
            name,
            uid,
            revision,
            is_ready,
            is_deleted,
            trouble: unscheduled.or(waits),
            is_damaged: status.container_statuses.iter().flatten().any(is_damaged),
            is_stuck: unready.is_some_and(|since| age(since) >= STUCK) && !is_deleted,
            is_overdue: !is_ready && unready.or(created).is_some_and(|since| age(since) >= OVERDUE),
            crashes: status.container_statuses.iter().flatten().any(crashes),
            standing: Standing::Unknown,
            is_blank: false,
            namesake: None,
        }
    }
}

impl Pod {
    /// Notes how far the node is on its way into the cluster.
    pub(super) fn set_membership(&mut self, membership: Membership) {
        // A node with data knows its cluster, and neither forms nor joins one. One without data waits for the initial node that never
        // comes, or for a member to let it in.
        let waits = membership.waits_for.unwrap_or_default();
        self.is_blank = membership.namesake.is_some()
            || waits.contains(identity::FORMED)
            || waits.starts_with(Membership::JOINING);
        self.namesake = membership.namesake;
        self.standing =
            if waits == Membership::FENCED { Standing::Fenced } else { Standing::Unfenced };
    }
}

fn lasts(condition: &PodCondition) -> bool {
    let since = condition.last_transition_time.as_ref();
    since.is_none_or(|since| Timestamp::now().duration_since(since.0) >= MOMENT)
}

fn crashes(container: &ContainerStatus) -> bool {
    let runs = container.state.as_ref().is_some_and(|it| it.running.is_some());
    container.name == "node" && container.restart_count > 0 && !runs
}

/// Whether the node has ended for damage twice in a row. After the first time, the next start may repair it.
fn is_damaged(container: &ContainerStatus) -> bool {
    let ended_for_damage = |state: Option<&ContainerState>| {
        let ended = state.and_then(|it| it.terminated.as_ref());
        ended.is_some_and(|it| it.exit_code == i32::from(EXIT_DAMAGED))
    };
    // While it waits for its next start, only its last end is known.
    let waits = container.state.as_ref().is_some_and(|it| it.waiting.is_some());
    container.name == "node"
        && container.restart_count > 0
        && ended_for_damage(container.last_state.as_ref())
        && (waits || ended_for_damage(container.state.as_ref()))
}

/// Why a container does not run, unless it is only being made.
fn waits(container: &ContainerStatus) -> Option<String> {
    let waiting = container.state.as_ref()?.waiting.as_ref()?;
    let reason = waiting.reason.as_deref().unwrap_or_default();
    let is_trouble = !matches!(reason, "" | "ContainerCreating" | "PodInitializing");
    // The message of the last run says more than that the container is started again.
    let last = container.last_state.as_ref().and_then(|it| it.terminated.as_ref());
    let message = last.and_then(|it| it.message.as_ref()).or(waiting.message.as_ref());
    let message = message.map(|text| format!(": {}", text.trim())).unwrap_or_default();
    let name = &container.name;
    let which = if name == "node" { String::new() } else { format!(" of the container {name}") };
    is_trouble.then(|| format!("{reason}{which}{message}"))
}

impl Disk {
    /// The disk of a node, if the claim is for one.
    pub(crate) fn of(claim: &PersistentVolumeClaim) -> Option<Self> {
        let capacity = claim.status.as_ref().and_then(|it| it.capacity.as_ref()?.get(STORAGE));
        Some(Self {
            node: claim.name_any().strip_prefix("data-")?.to_owned(),
            uid: claim.uid().unwrap_or_default(),
            requested: requested_size(claim),
            class: claim.spec.as_ref().and_then(|spec| spec.storage_class_name.clone()),
            volume: claim.spec.as_ref().and_then(|spec| spec.volume_name.clone()),
            capacity: capacity.map(|size| size.0.clone()),
            is_deleted: claim.metadata.deletion_timestamp.is_some(),
            is_held: claim.finalizers().iter().any(|it| it == claims::HOLD),
            since: claim.metadata.creation_timestamp.as_ref().map(|since| since.0),
        })
    }
}

/// How large the disk of a claim is to be.
fn requested_size(claim: &PersistentVolumeClaim) -> String {
    let resources = claim.spec.as_ref().and_then(|spec| spec.resources.as_ref());
    let size = resources.and_then(|it| it.requests.as_ref()?.get(STORAGE));
    size.map(|size| size.0.clone()).unwrap_or_default()
}
