//! **What is decided is decided of what there is.** An operator's command about replicas carries the epoch of the
//! partition as the operator saw it, perhaps on a node that lags behind. If it is carried out, the partition was
//! still in that epoch, and is in no later one than the next.
//!
//! Reference: docs/internals/ARCHITECTURE.md, "The life of an operator's command".

use std::sync::{Arc, Mutex, PoisonError};

use stator_catalog::{Command, Outcome, ReplicaCommand};
use stator_model::Epoch;
use stator_replica::{CatalogAnswer, CatalogRequest};

use crate::violation::{Verdict, ensure};

const NAME: &str = "epochs";

/// The epochs that commands carried, and those in which they left their partitions.
#[derive(Default)]
pub struct Watch {
    decided: Arc<Mutex<Vec<(Epoch, Epoch)>>>,
}

impl Watch {
    /// The catalog is asked for something: notes what becomes of that if it is an operator's command about replicas.
    pub fn asked(&self, request: &mut CatalogRequest) {
        let Command::Replicas(
            ReplicaCommand::Change { epoch, .. } | ReplicaCommand::Cancel { epoch, .. },
        ) = request.command
        else {
            return;
        };
        let decided = Arc::clone(&self.decided);
        let respond = std::mem::replace(&mut request.responder, Box::new(|_| ()));
        request.responder = Box::new(move |answer| {
            if let CatalogAnswer::Done(Ok(Outcome::Replicas(partition))) = &answer {
                let mut decided = decided.lock().unwrap_or_else(PoisonError::into_inner);
                decided.push((epoch, partition.epoch));
            }
            respond(answer);
        });
    }

    /// Looks at all that was decided.
    ///
    /// # Errors
    /// The first that was decided of something else.
    pub fn hold(&self) -> Verdict {
        let decided = self.decided.lock().unwrap_or_else(PoisonError::into_inner);
        decided.iter().try_for_each(|(given, left)| {
            ensure(*left == *given || *left == given.next(), NAME, || {
                format!("a command for epoch {given:?} left the partition in {left:?}")
            })
        })
    }
}
