//! The condition Revoked: whether the annotation that revokes a key has named one. Afterwards only the condition knows that.

use k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition;
use kube::ResourceExt as _;
use kube::runtime::events::EventType;

use super::Work;
use crate::kinds::condition;
use crate::node_pool::REVOKE;

const KIND: &str = "Revoked";

/// The condition, if an object has it.
fn find(conditions: &[Condition]) -> Option<&Condition> {
    conditions.iter().find(|it| it.type_ == KIND)
}

impl Work<'_> {
    /// Sets the condition, by the keys that the nodes had and those that are `left`.
    pub(super) async fn report_revocation(&self, left: &[&str], conditions: &mut Vec<Condition>) {
        let before = Vec::from_iter(find(conditions).cloned());
        conditions.retain(|it| it.type_ != KIND);
        let Some(id) = self.object.annotations().get(REVOKE) else { return };
        let has_said = |text: &str| before.iter().any(|it| it.message == text);
        let done = format!("the key {id:.128} is revoked");
        let is_done = !left.contains(&&**id)
            && (self.known.iter().any(|key| key.id == *id) || has_said(&done));
        let (reason, text) = match is_done {
            true => ("KeyRevoked", done),
            false => (
                "NoSuchKey",
                format!(
                    "{REVOKE} revokes nothing: {id:.128} is no key of the Secret. Accepted: {}",
                    left.join(", ")
                ),
            ),
        };
        if !is_done && !has_said(&text) {
            self.context.record_event(self.object, EventType::Warning, reason, &text).await;
        }
        let generation = self.object.metadata.generation;
        conditions.push(condition((KIND, is_done), (reason, &text), &before, generation, self.now));
    }
}
