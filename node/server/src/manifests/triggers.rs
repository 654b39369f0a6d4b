//! Triggers from manifests. They are declared after the tables, and one whose document goes away is deleted.

use stator_admin::api::trigger::DeclareTrigger;
use stator_admin::triggers::TriggerManifest;
use stator_coordinator::admin::{Order, TriggerOrder, operate};

use crate::node::Node;

/// Makes the triggers so. `before` are those of the files as they were. What is refused is logged.
pub(super) async fn apply(node: &Node, before: &[TriggerManifest], all: &[TriggerManifest]) {
    let gone: Vec<String> = node.look(|catalog| {
        // The catalog knows those of an earlier process, from feature level 15 on.
        let is_ours = |name: &str| before.iter().any(|manifest| manifest.name == name);
        let stays = |table: &str, name: &str| {
            all.iter().any(|it| it.name == name && it.trigger.spec.table_name == table)
        };
        let ours = catalog.triggers().filter(|(_, it)| it.is_from_manifests || is_ours(&it.name));
        ours.filter(|(table, it)| !stays(table, &it.name)).map(|(_, it)| it.name.clone()).collect()
    });
    for name in gone {
        match operate(node, &Order::Triggers(TriggerOrder::Delete(name.clone()))).await {
            Ok(()) => tracing::info!(trigger = name, "a trigger is deleted: its manifest is gone"),
            Err(reason) => tracing::error!(trigger = name, %reason, "a trigger cannot be deleted"),
        }
    }
    for TriggerManifest { name, trigger, place } in all {
        let trigger = Box::new(DeclareTrigger { is_from_manifests: true, ..trigger.clone() });
        let order = Order::Triggers(TriggerOrder::Declare(name.clone(), trigger));
        if let Err(reason) = operate(node, &order).await {
            tracing::error!(trigger = name, at = %place, %reason, "a trigger cannot be as its manifest says");
        }
    }
}
