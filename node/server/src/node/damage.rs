//! Which of the errors that end a process mean that its files are damaged. Its exit code says so, and the operator gives it a new disk.
//!
//! A missing key or a format that is not known is never damage: another disk would not help.

use std::error::Error;
use std::iter::successors;

use stator_log::Lost;
use stator_replica::StartError;

use super::data_dir;

/// What follows each message about damage that ends a process.
pub(crate) const DAMAGE_ADVICE: &str = "Do not put back an older copy of the files: the node would forget what it has confirmed. \
    If other nodes have its data, run `stator-node admin replace NAME` at one of them, and start it on an empty disk. \
    On Kubernetes the operator does that. Otherwise restore a backup";

/// Whether an error, or one of its causes, is damage.
pub(crate) fn is_damage(error: &(dyn Error + 'static)) -> bool {
    successors(Some(error), |error| (*error).source()).any(|error| {
        error.downcast_ref().is_some_and(stator_store::Error::is_damage)
            || error.downcast_ref().is_some_and(of_log)
            || error.downcast_ref().is_some_and(of_node)
    })
}

fn of_log(error: &stator_log::Error) -> bool {
    // A batch with the right checksum and no meaning may be of a later program.
    matches!(error, stator_log::Error::Damage { lost, .. } if *lost != Lost::Meaning)
        || matches!(error, stator_log::Error::Absent { .. })
}

fn of_node(error: &super::Error) -> bool {
    if let super::Error::Replicas { source, .. } = error {
        return matches!(
            **source,
            StartError::StoreBehind { .. }
                | StartError::Gap { .. }
                | StartError::Lost { .. }
                | StartError::CatalogMissing { .. }
        );
    }
    matches!(
        error,
        super::Error::Directory(
            data_dir::Error::Damaged { .. }
                | data_dir::Error::Missing { .. }
                | data_dir::Error::OlderCopy { .. }
        )
    )
}

#[cfg(test)]
mod tests {
    use std::path::PathBuf;

    use stator_model::PartitionId;
    use stator_store::error::Damage;

    use super::*;
    use crate::node::Error as NodeError;

    #[test]
    fn changed_bytes_are_damage_and_a_missing_key_or_a_newer_format_is_none() {
        let path = PathBuf::new;
        let log = |lost| stator_log::Error::Damage { path: path(), offset: 0, lost };
        let store =
            || stator_store::Error::Damage { file: path(), offset: 0, problem: Damage::Checksum };
        let replicas =
            |source| NodeError::Replicas { path: path(), cut: None, source: Box::new(source) };
        let newer = stator_store::Error::NewerVersion { file: path(), found: 9, supported: 1 };
        let cases: [(NodeError, bool); 9] = [
            (log(Lost::Checkpoint).into(), true),
            (store().into(), true),
            (replicas(StartError::Store(store())), true),
            (replicas(StartError::CatalogMissing { groups: 1 }), true),
            (data_dir::Error::Missing { path: path() }.into(), true),
            (log(Lost::Meaning).into(), false),
            (newer.into(), false),
            (data_dir::Error::Newer { path: path(), found: 9 }.into(), false),
            (NodeError::Undecryptable { partition: PartitionId::new(1) }, false),
        ];
        for (error, expected) in cases {
            assert_eq!(is_damage(&error), expected, "{error:?}");
        }
    }
}
