//! What happens to the objects of every kind. A [`Kind`] takes one step for one object; the rest is here.
//!
//! ```text
//! watch ─► read ─► wait until the pool is known ─► finalizer ─► pause ─► Kind::advance ─► conditions, Events ─► requeue
//!                                                           └─ deleted ─► Kind::release
//! ```
//!
//! IMPORTANT: nothing may depend on how long the process has run. An object gets the same verdict from the next operator.

mod object;
mod pace;
pub(crate) mod read;
mod scope;
mod status;
pub(crate) mod sweep;

use std::sync::Arc;
use std::time::Duration;

use futures_util::{StreamExt, TryStreamExt};
use kube::ResourceExt;
use kube::core::PartialObjectMetaExt;
use kube::runtime::controller::{Action, Config};
use kube::runtime::finalizer::{self, Event};
use kube::runtime::{Controller, Predicate, WatchStreamExt, predicates, watcher};
use tokio::time::{Instant, timeout};

pub(crate) use self::object::Object;
pub(crate) use self::pace::{OUTSIDE_PACE, Outcome, PACE, every};
pub(crate) use self::scope::{Parting, Scope};
use crate::annotations::pause;
use crate::context::Context;
use crate::error::Error;
use crate::kinds::Verdict;

/// What is special about a kind.
pub(crate) trait Kind: Object {
    /// With one, a deleted object stays until [`release`](Self::release) lets it go.
    const FINALIZER: Option<&'static str> = None;
    /// Objects that are reconciled at the same time.
    const AT_ONCE: u16 = 8;
    /// How long changes are collected before an object is reconciled.
    const DEBOUNCE: Duration = Duration::ZERO;
    /// Whether objects wait, after a start of the operator, until it is known whether the nodes of their namespace answer.
    const WAITS_FOR_POOL: bool = true;
    /// Whether a status is dropped if its object has changed since it was read.
    const GUARDS_STATUS: bool = false;

    /// Brings the database one step closer to what the object says. Changes of `status` are written even if that fails.
    fn advance(
        &self,
        scope: &Scope,
        status: &mut Self::Status,
    ) -> impl Future<Output = Result<Outcome, Error>> + Send;

    /// Removes what a deleted object stands for. Returns why the object stays, if it does.
    fn release(
        &self,
        _scope: &Scope,
        _status: &mut Self::Status,
    ) -> impl Future<Output = Result<Option<Verdict>, Error>> + Send {
        async { Ok(None) }
    }

    /// What goes on while an object is paused. It must change nothing.
    fn observe(&self, _scope: &Scope) -> impl Future<Output = ()> + Send {
        async {}
    }

    /// Whether an object needs nothing more, and keeps its status even if it is paused.
    fn is_finished(&self) -> bool {
        false
    }

    /// The part of the status that the driver writes.
    fn own_status(&self) -> Self::Status {
        self.status().cloned().unwrap_or_default()
    }

    /// The part of that which stays true without a new look at the database.
    fn last_known(&self) -> Self::Status {
        self.own_status()
    }

    /// Reports by Events what has changed in a status, besides its verdict.
    fn announce(
        &self,
        _before: &Self::Status,
        _now: &Self::Status,
        _context: &Context,
    ) -> impl Future<Output = ()> + Send {
        async {}
    }

    /// A hash of the part of the status that others write, and that an object is reconciled for.
    fn inputs(&self) -> Option<u64> {
        None
    }

    /// Adds the changes of other things that an object is reconciled for.
    fn wake(controller: Controller<Self>, _scope: &Arc<Scope>) -> Controller<Self> {
        controller
    }

    /// Work that belongs to no single object, such as a [`sweep`]. It also runs if the API server lacks the kind.
    fn background(_scope: &Arc<Scope>) -> impl Future<Output = ()> {
        async {}
    }
}

/// Reconciles the objects of a kind until the process stops.
pub(crate) async fn run<K: Kind>(scope: &Arc<Scope>) {
    let control = async {
        if scope.unless_stopped(scope.until_served::<K>()).await.is_some() {
            control::<K>(scope).await;
        }
    };
    tokio::join!(control, scope.unless_stopped(K::background(scope)));
}

async fn control<K: Kind>(scope: &Arc<Scope>) {
    scope.context.metrics.count(scope.store::<K>(), K::conditions);
    let (for_events, for_errors) = (Arc::clone(scope), Arc::clone(scope));
    // The operator writes the status itself: only other changes matter.
    let relevant = predicates::generation
        .combine(predicates::annotations)
        .combine(predicates::finalizers)
        .combine(K::inputs);
    let changed = watcher(read::api::<K>(&scope.context, scope.namespace()), Default::default())
        .default_backoff()
        .inspect_err(move |_| for_errors.context.metrics.watch_failed(&K::kind(&())))
        .try_filter_map(async |event| Ok(read::event::<K>(event)))
        .inspect_ok(move |event| for_events.note(event))
        .applied_objects()
        .predicate_filter(relevant, Default::default());
    K::wake(Controller::for_stream(changed, scope.store()), scope)
        .with_config(Config::default().concurrency(K::AT_ONCE).debounce(K::DEBOUNCE))
        .graceful_shutdown_on(scope.stopped())
        .run(
            reconcile,
            |object, error, scope| scope.context.retry(&*object, error),
            Arc::clone(scope),
        )
        .for_each(async |_| {})
        .await;
}

async fn reconcile<K: Kind>(object: Arc<K>, scope: Arc<Scope>) -> Result<Action, Error> {
    let is_listed = timeout(PACE, scope.until_listed()).await.is_ok();
    if !is_listed || (K::WAITS_FOR_POOL && scope.is_early(&object.home())) {
        return Ok(Action::requeue(PACE));
    }
    let began = Instant::now();
    let result = match K::FINALIZER {
        Some(name) => finalized(&*object, name, &scope).await,
        None if object.meta().deletion_timestamp.is_some() => release(&*object, &scope).await,
        None => apply(&*object, &scope).await,
    };
    scope.context.reconciled(&*object, result.as_ref().err(), began.elapsed());
    result
}

async fn finalized<K: Kind>(object: &K, name: &str, scope: &Scope) -> Result<Action, Error> {
    // By its metadata, which can be read even if the object cannot.
    let metadata = Arc::new(object.meta().clone().into_response_partial::<K>());
    let handle = |event| async move {
        match event {
            Event::Apply(_) => apply(object, scope).await,
            Event::Cleanup(_) => release(object, scope).await,
        }
    };
    let api = scope.context.api(Some(&object.home()));
    finalizer::finalizer(&api, name, metadata, handle).await.map_err(|error| match error {
        finalizer::Error::ApplyFailed(error) | finalizer::Error::CleanupFailed(error) => error,
        finalizer::Error::AddFinalizer(error) | finalizer::Error::RemoveFinalizer(error) => {
            error.into()
        }
        finalizer::Error::UnnamedObject | finalizer::Error::InvalidFinalizer => {
            Error::Unreadable { what: format!("{} {}", K::kind(&()), object.name_any()) }
        }
    })
}

async fn apply<K: Kind>(object: &K, scope: &Scope) -> Result<Action, Error> {
    if object.is_finished() {
        return Ok(Action::await_change());
    }
    let mut status = object.last_known();
    let outcome = match pause(object) {
        Some(verdict) => {
            object.observe(scope).await;
            Ok(verdict.into())
        }
        None => object.advance(scope, &mut status).await,
    };
    let verdict = outcome.as_ref().map_or_else(Error::verdict, |it| it.verdict.clone());
    status::report(object, &verdict, status, &scope.context).await?;
    Ok(outcome?.requeue())
}

async fn release<K: Kind>(object: &K, scope: &Scope) -> Result<Action, Error> {
    let mut status = object.last_known();
    let Some(verdict) = object.release(scope, &mut status).await? else {
        return Ok(Action::await_change());
    };
    status::report(object, &verdict, status, &scope.context).await?;
    Err(Error::Stays)
}

#[cfg(test)]
mod tests;
