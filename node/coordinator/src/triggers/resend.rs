//! Sends the batches again that a trigger has put into an object store, the oldest first. The node that is asked does that.
//!
//! A batch is deleted once the target has all of it. The first one that fails ends the run, so nothing overtakes it.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};

use stator_admin::api::trigger::Resend;
use stator_admin::api::{Failure, Reason};
use stator_model::UnixMillis;
use stator_trigger::{Call, Delivery, OnFailure, Step};

use super::send::{bucket, call, folder};
use super::status::not_found;
use super::subscriber::Subscriber;
use crate::Environment;

/// A larger object is none that a trigger has written.
const OBJECT_BYTES: u64 = 64 << 20;

/// The last run for each trigger.
#[derive(Default)]
struct Runs(Mutex<BTreeMap<String, Resend>>);

fn with_runs<T>(
    env: &impl Environment,
    change: impl FnOnce(&mut BTreeMap<String, Resend>) -> T,
) -> T {
    change(&mut env.shared().state::<Runs>().0.lock().unwrap_or_else(PoisonError::into_inner))
}

/// How far this node is.
pub fn progress(env: &impl Environment, name: &str) -> Resend {
    with_runs(env, |all| all.get(name).cloned().unwrap_or_default())
}

/// The work of a run, unless one is under way. It must not be dropped.
///
/// # Errors
/// If there is no such trigger, or its failed batches are not in an object store.
pub fn begin<E: Environment>(
    env: &Arc<E>,
    name: &str,
) -> Result<Option<impl Future<Output = ()> + Send + use<E>>, Failure> {
    let conflict = |why: String| Failure::new(Reason::Conflict, why);
    let subscriber =
        Subscriber::named(&**env, name).ok_or_else(|| not_found(name))?.map_err(conflict)?;
    let Some(OnFailure::Store(store)) = subscriber.settings.on_failure.clone() else {
        return Err(conflict("the trigger keeps no failed batches: that needs destinationConfig.onFailure.objectStore".to_owned()));
    };
    let is_new = with_runs(&**env, |all| {
        let run = all.entry(name.to_owned()).or_default();
        (!run.is_running).then(|| *run = Resend { is_running: true, ..Resend::default() }).is_some()
    });
    let env = Arc::clone(env);
    Ok(is_new.then_some(async move {
        let problem = run(&*env, &subscriber, &store).await.err();
        show(&*env, &subscriber, |run| (run.is_running, run.problem) = (false, problem));
    }))
}

fn show(env: &impl Environment, subscriber: &Subscriber, change: impl FnOnce(&mut Resend)) {
    with_runs(env, |all| all.get_mut(&subscriber.name).map(change));
}

async fn run(env: &impl Environment, subscriber: &Subscriber, store: &str) -> Result<(), String> {
    let (bucket, settings) = (bucket(env, store)?, &subscriber.settings);
    let objects = bucket.list(&folder(env, &subscriber.name)).await.map_err(|it| it.to_string())?;
    show(env, subscriber, |run| run.total = objects.len() as u64);
    for object in objects {
        let about = |why: &dyn std::fmt::Display| format!("{}: {why}", object.name);
        let document = bucket
            .get(&object.name, 0..object.bytes.min(OBJECT_BYTES))
            .await
            .map_err(|it| about(&it))?;
        let records = stator_trigger::Failure::records_in(&document)
            .ok_or_else(|| about(&"it is no failed batch: delete it"))?;
        let mut delivery = Delivery::of(records, settings);
        while let Step::Send(records) = delivery.next(UnixMillis(0)) {
            let request = Call::of(records, &settings.target, &subscriber.source);
            let answer = call(env, &settings.target, &request, || subscriber.is_current(env)).await;
            if let (_, Some(why)) =
                delivery.answered(answer.ok_or("the trigger was changed meanwhile")?)
            {
                return Err(about(&why));
            }
        }
        bucket.delete(&object.name).await.map_err(|it| about(&it))?;
        show(env, subscriber, |run| run.sent += 1);
    }
    Ok(())
}
