//! The condition PolicyWarning of a `Table` or an `AccessKey`. It is there only while the nodes have warnings.

use k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition;
use k8s_openapi::jiff::Timestamp;
use kube::Resource;
use kube::runtime::events::EventType;

use crate::context::Context;
use crate::kinds::condition;

const KIND: &str = "PolicyWarning";
/// Characters of its message, at most: a warning quotes the policy.
const MESSAGE_CHARS: usize = 4096;

/// The condition, if an object has it.
pub(crate) fn find(conditions: &[Condition]) -> Option<&Condition> {
    conditions.iter().find(|it| it.type_ == KIND)
}

/// Whether the conditions say something else than these warnings.
pub(crate) fn is_outdated(conditions: &[Condition], warnings: &[String]) -> bool {
    find(conditions).map_or("", |it| &it.message) != message(warnings)
}

/// Adds, changes or removes the condition.
pub(crate) fn set(conditions: &mut Vec<Condition>, warnings: &[String], generation: Option<i64>) {
    let new = condition(
        (KIND, true),
        (KIND, &message(warnings)),
        conditions,
        generation,
        Timestamp::now(),
    );
    conditions.retain(|it| it.type_ != KIND);
    conditions.extend((!warnings.is_empty()).then_some(new));
}

/// Reports new warnings by an Event.
pub(crate) async fn announce(
    context: &Context,
    object: &impl Resource<DynamicType = ()>,
    before: &[Condition],
    now: &[Condition],
) {
    let text = |conditions| find(conditions).map(|it| &it.message);
    if let Some(new) = text(now).filter(|new| text(before) != Some(new)) {
        context.record_event(object, EventType::Warning, KIND, new).await;
    }
}

fn message(warnings: &[String]) -> String {
    warnings.join("; ").chars().take(MESSAGE_CHARS).collect()
}
