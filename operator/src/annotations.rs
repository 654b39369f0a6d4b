//! The annotations that objects of several kinds may have.

use kube::ResourceExt;

use crate::kinds::{Reason, Verdict};

/// The operator does nothing about an object with this annotation, unless its value is "false".
const PAUSED: &str = "stator.dev/paused";
/// An object with this annotation is deleted at once, whether or not the nodes know.
pub(crate) const ABANDON: &str = "stator.dev/abandon";
/// An object with this annotation, if it is "true", takes over a table that clients made, or a backup of a lost cluster.
pub const ADOPT: &str = "stator.dev/adopt";
/// With this annotation, if it is "true", a backup or a trigger does not wait for the next object of its name.
pub(crate) const DELETE_NOW: &str = "stator.dev/delete-now";
/// What is wrong with an object that cannot be read. Only its stand-in has this annotation, in memory: see `kinds::read_object`.
pub(crate) const UNREADABLE: &str = "stator.dev/unreadable";

/// Why nothing must be done about an object, if that is so.
pub(crate) fn pause(object: &impl ResourceExt) -> Option<Verdict> {
    let annotations = object.annotations();
    let unreadable =
        annotations.get(UNREADABLE).map(|it| Verdict::stalled(Reason::InvalidSpec, it));
    let paused = annotations.get(PAUSED).filter(|value| *value != "false");
    unreadable.or_else(|| paused.map(|_| Verdict::paused()))
}

/// See [`DELETE_NOW`].
pub(crate) fn is_deleted_now(object: &impl ResourceExt) -> bool {
    object.annotations().get(DELETE_NOW).is_some_and(|value| value == "true")
}

/// Whether a user paused an object, or it cannot be read.
pub(crate) fn is_paused(object: &impl ResourceExt) -> bool {
    pause(object).is_some()
}
