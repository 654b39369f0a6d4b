//! What tasks ask of the catalog, wherever it is led.

use bytes::Bytes;
use serde::{Deserialize, Serialize};
use stator_admin::api::{Failure, Reason, Split};
use stator_catalog::{ArchiveCommand, Catalog, Command, Refusal, SplitCommand};
use stator_model::{Difference, Epoch, Hidden, PartitionId, TableId, UnixMillis};

use crate::{DEADLINE, Environment};

/// Other nodes get it in the same way as the order of an operator.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum NodeOrder {
    /// A partition is to be split at this key.
    SplitAt(Split, Vec<u8>),
    /// The partition with this id need not wait for its parent any more.
    ReleaseChild(u64),
    /// How far a restore is, or what a proof has found.
    Archive(Report),
}

/// What the leader of a partition reports of its restore or its proof.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum Report {
    /// The partition with this id has all its items.
    Restored(u64),
    /// Why the restore into the table with this id does not go on; `None`: it does again.
    Problem([u8; 16], Option<String>),
    /// The fields of a [`Difference`].
    #[expect(missing_docs, reason = "that has them")]
    Difference { table: [u8; 16], hashes: (u64, u64), second: u64, keys: Keys },
}

/// Keys are data of users, and stay out of logs.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Keys(Vec<String>);

impl std::fmt::Debug for Keys {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        Hidden(()).fmt(f)
    }
}

impl From<Difference> for Report {
    fn from(Difference { table, hashes, second, keys }: Difference) -> Self {
        Self::Difference { table: *table.as_bytes(), hashes, second: second.0, keys: Keys(keys.0) }
    }
}

impl NodeOrder {
    /// Returns whether it is known to be done.
    pub(crate) async fn send(&self, env: &impl Environment) -> bool {
        let deadline = env.now() + DEADLINE;
        let encoded = serde_json::to_vec(self).unwrap_or_default().into();
        let is_done = |catalog: &Catalog| self.is_done(catalog);
        let refused = |refusal: &Refusal| Failure::new(Reason::Conflict, refusal.to_string());
        let locally = || super::decide(env, self.command(), (is_done, refused), deadline);
        super::send(env, (PartitionId::CATALOG, encoded), deadline, locally).await.is_ok()
    }

    pub(crate) fn command(&self) -> Command {
        match self {
            Self::SplitAt(split, key) => Command::Split(SplitCommand::Begin {
                partition: split.partition.0,
                epoch: Epoch::new(split.epoch),
                border: Bytes::copy_from_slice(key),
            }),
            Self::ReleaseChild(child) => {
                Command::Split(SplitCommand::Release { partition: PartitionId::new(*child) })
            }
            Self::Archive(Report::Restored(partition)) => {
                Command::Archive(ArchiveCommand::Restored(PartitionId::new(*partition)))
            }
            Self::Archive(Report::Problem(table, why)) => Command::Archive(
                ArchiveCommand::RestoreProblem(TableId::from_bytes(*table), why.clone()),
            ),
            Self::Archive(Report::Difference { table, hashes, second, keys }) => {
                Command::Archive(ArchiveCommand::NoteDifference(Difference {
                    table: TableId::from_bytes(*table),
                    hashes: *hashes,
                    second: UnixMillis(*second),
                    keys: Hidden(keys.0.clone()),
                }))
            }
        }
    }

    /// Whether the catalog refuses it only because it was given twice.
    pub(crate) fn is_done(&self, catalog: &Catalog) -> bool {
        matches!(self, Self::SplitAt(split, _) if is_planned(catalog, *split))
    }
}

/// Whether the catalog has planned this split.
pub(crate) fn is_planned(catalog: &Catalog, split: Split) -> bool {
    let partition = catalog.partition(split.partition.0);
    partition.is_some_and(|it| it.split.is_some() && it.epoch.get() == split.epoch)
}
