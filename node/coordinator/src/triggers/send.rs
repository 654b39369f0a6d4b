//! Makes the calls of some records until each is taken or given up.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use stator_archive::Bucket;
use stator_model::{DEFAULT_STORE, UnixMillis, planted};
use stator_operation::streams::shard_id;
use stator_trigger::{Answer, Call, Delivery, Failure, OnFailure, Record, Step, Target};

use super::lease::Lease;
use super::{Fate, Follower, counts};
use crate::base::{Backoff, aging_time};
use crate::{Environment, within};

const PAUSES: Backoff = Backoff::between(Duration::from_millis(50), Duration::from_secs(5));
/// Failures in a row that are retried at once, so that halving a batch is quick.
const AT_ONCE: u32 = 1;

/// `None` if the task has to end first.
pub(super) async fn all<E: Environment>(
    follower: &Follower<'_, E>,
    records: Vec<Record>,
) -> Option<()> {
    if records.is_empty() {
        return Some(());
    }
    let lanes = Delivery::all(records, &follower.subscriber.settings)
        .into_iter()
        .map(|it| deliver(follower, it));
    follower.env.all(lanes.collect()).await.into_iter().collect::<Option<()>>()?;
    follower.task.succeeded(follower.env);
    Some(())
}

async fn deliver<E: Environment>(
    follower: &Follower<'_, E>,
    mut delivery: Delivery<'_>,
) -> Option<()> {
    let Follower { env, task, subscriber, .. } = follower;
    let (env, settings) = (*env, &subscriber.settings);
    let (mut backoff, mut failures) = (PAUSES, 0);
    loop {
        let oldest =
            aging_time(env, settings.max_age).0.saturating_sub(settings.max_age.as_secs() * 1_000);
        let call = match delivery.next(UnixMillis(oldest)) {
            Step::Done => return Some(()),
            Step::GiveUp(failure) => {
                give_up(follower, failure).await?;
                (backoff, failures) = (PAUSES, 0);
                continue;
            }
            Step::Send(records) => Call::of(records, &settings.target, &subscriber.source),
        };
        let answer = self::call(env, &settings.target, &call, || follower.is_wanted()).await?;
        drop(call);
        let (delivered, problem) = delivery.answered(answer);
        follower.count(Fate::Delivered, delivered as u64);
        task.update(env, |status| status.done += delivered as u64);
        if delivered > 0 {
            (backoff, failures) = (PAUSES, 0);
        }
        if let Some(why) = problem {
            failed(follower, format!("{}: {why}", settings.target.address()));
            failures += 1;
            if failures > AT_ONCE {
                backoff.wait(env).await;
            }
        }
    }
}

fn failed<E: Environment>(follower: &Follower<'_, E>, why: String) {
    counts::add(follower.env, &follower.subscriber, |counts| counts.failed_calls += 1);
    follower.task.retries(follower.env, why);
    // Records behind those that it holds may be deleted meanwhile.
    follower.progress();
}

/// Makes one call, within the limits of the target. `None` if it is not wanted any more before it begins.
pub(super) async fn call(
    env: &impl Environment,
    target: &Arc<Target>,
    call: &Call,
    is_wanted: impl Fn() -> bool,
) -> Option<Answer> {
    is_wanted().then_some(())?;
    let lease = match target.max_concurrency {
        Some(most) => Some(Lease::acquire(env, target, most, &is_wanted).await?),
        None => None,
    };
    let answer = within(env, target.timeout, env.call(target, call)).await;
    let answer = answer.unwrap_or_else(|| {
        Answer::Unanswered(format!("it has not answered within {} s", target.timeout.as_secs()))
    });
    // IMPORTANT: without an answer the target may still be at work, so the lease has to run out.
    if let Some(lease) =
        lease.filter(|_| !matches!(answer, Answer::Unanswered(_)) || planted!(LeaseReturnedEarly))
    {
        lease.release(env).await;
    }
    Some(answer)
}

/// Returns once the destination for failures has the records, if there is one. What is too large for it is halved.
async fn give_up<E: Environment>(follower: &Follower<'_, E>, failure: Failure) -> Option<()> {
    let (env, subscriber) = (follower.env, &follower.subscriber);
    let problem = failure.problem.as_deref().unwrap_or("they were not sent");
    let why = format!("{:?}: {problem}", failure.cause);
    let Some(destination) = &subscriber.settings.on_failure else {
        follower.missed(Fate::Discarded, failure.records.len() as u64, format!("discarded; {why}"));
        return Some(());
    };
    let (function, mut left) = (subscriber.settings.target.address(), vec![failure]);
    while let Some(mut failure) = left.pop() {
        let shard = shard_id(failure.records.first()?.shard, follower.handle.partition());
        let document = failure.document(&function, &shard, env.wall());
        if divert(follower, destination, &failure, document).await? {
            let what = format!("handed to the destination for failures; {why}");
            follower.missed(Fate::Diverted, failure.records.len() as u64, what);
        } else if let Some(later) = failure.split() {
            left.extend([later, failure]);
        } else {
            let summary = failure.summary(&function, &shard, env.wall());
            divert(follower, destination, &failure, summary).await?;
            let what = format!("discarded, and too large for the destination for failures; {why}");
            follower.missed(Fate::Discarded, 1, what);
        }
    }
    Some(())
}

/// Tries until the destination for failures has a document, or refuses its size. Returns whether it has.
async fn divert<E: Environment>(
    follower: &Follower<'_, E>,
    destination: &OnFailure,
    failure: &Failure,
    document: Bytes,
) -> Option<bool> {
    let (env, mut backoff) = (follower.env, PAUSES);
    while follower.is_wanted() {
        let problem = match destination {
            OnFailure::Store(store) => {
                let name =
                    format!("{}/{}", folder(env, &follower.subscriber.name), failure.object_name());
                let put = async {
                    bucket(env, store)?
                        .put(&name, document.clone())
                        .await
                        .map_err(|it| it.to_string())
                };
                put.await.err()
            }
            OnFailure::Target(target) => {
                let call = Call::of_document(failure.id(), document.clone(), target);
                let answer = self::call(env, target, &call, || follower.is_wanted()).await?;
                if answer.is_too_large() {
                    return Some(false);
                }
                answer.problem().map(str::to_owned)
            }
        };
        let Some(problem) = problem else { return Some(true) };
        failed(follower, format!("the destination for failures: {problem}"));
        backoff.wait(env).await;
    }
    None
}

/// Where the failed batches of a trigger are in a store.
pub(super) fn folder(env: &impl Environment, trigger: &str) -> String {
    let cluster =
        env.view(|view| view.catalog.cluster()).map(|it| it.to_string()).unwrap_or_default();
    format!("triggers/{cluster}/{trigger}")
}

pub(super) fn bucket(env: &impl Environment, name: &str) -> Result<Arc<dyn Bucket>, String> {
    let store = env.view(|view| view.catalog.object_store(name).cloned());
    let store = store.or_else(|| env.own_store().filter(|_| name == DEFAULT_STORE));
    env.connect(&*store.ok_or_else(|| format!("there is no object store {name:?}"))?)
        .map_err(|it| it.to_string())
}
