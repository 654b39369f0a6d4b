//! Triggers from manifests. They are declared after the tables, and one whose document goes away is deleted.

use stator_admin::triggers::TriggerManifest;
use stator_coordinator::admin::{Order, TriggerOrder, operate};

use crate::node::Node;

/// Makes the triggers so. `before` are those of the files as they were. What is refused is logged.
pub(super) async fn apply(node: &Node, before: &[TriggerManifest], all: &[TriggerManifest]) {
    let is_gone = |old: &&TriggerManifest| {
        !all.iter().any(|it| {
            (&it.name, &it.trigger.spec.table_name) == (&old.name, &old.trigger.spec.table_name)
        })
    };
    let gone = before.iter().filter(is_gone).map(|it| (it, TriggerOrder::Delete(it.name.clone())));
    let declared = all
        .iter()
        .map(|it| (it, TriggerOrder::Declare(it.name.clone(), Box::new(it.trigger.clone()))));
    for (TriggerManifest { name, place, .. }, order) in gone.chain(declared).collect::<Vec<_>>() {
        if let Err(reason) = operate(node, &Order::Triggers(order)).await {
            tracing::error!(trigger = name, at = %place, %reason, "a trigger cannot be as its manifest says");
        }
    }
}
