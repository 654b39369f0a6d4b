//! Leases on a target with `maxConcurrency`. The leader of the catalog has them, in its memory alone.
//!
//! So a new leader grants none until all that an earlier one may have granted have run out.

use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use serde::{Deserialize, Serialize};
use stator_model::PartitionId;
use stator_trigger::{Leases, Target};

use super::question::{Answer, Question, ask_leader_of};
use crate::base::catalog::leads_catalog;
use crate::{DEADLINE, Environment, replica};

/// A call begins within this time after its lease was asked for.
const TO_BEGIN: Duration = Duration::from_secs(1);
/// A lease outlasts the limit of its call by so much, and by an eighth, for a clock may be fast.
const MARGIN: Duration = Duration::from_secs(3);
/// How often a caller asks while it waits.
const ASK_EVERY: Duration = Duration::from_millis(10);

/// A wait that is longer is shown.
const SHOWN_AFTER: Duration = Duration::from_secs(3);

/// A lease that a caller has, or asks for.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct Lease {
    address: String,
    token: u64,
    most: u32,
    seconds: u64,
}

#[derive(Default)]
struct Granted(Mutex<Leases>);

/// The leases for which callers on this node have waited long.
#[derive(Default)]
struct Wanted(Mutex<Vec<Lease>>);

/// One of them.
struct Waiting<'a> {
    all: &'a Wanted,
    token: u64,
}

impl Wanted {
    fn lock(&self) -> MutexGuard<'_, Vec<Lease>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl<'a> Waiting<'a> {
    fn begin(env: &'a impl Environment, lease: Lease) -> Self {
        let (all, token) = (env.shared().state::<Wanted>(), lease.token);
        all.lock().push(lease);
        Self { all, token }
    }
}

impl Drop for Waiting<'_> {
    fn drop(&mut self) {
        self.all.lock().retain(|lease| lease.token != self.token);
    }
}

/// The addresses of the targets for whose leases this node has waited long.
pub(super) fn waited_for(env: &impl Environment) -> Vec<String> {
    env.shared().state::<Wanted>().lock().iter().map(|lease| lease.address.clone()).collect()
}

impl Lease {
    /// Waits for one. The call has to begin at once. `None` if it is not wanted any more.
    pub(super) async fn acquire(
        env: &impl Environment,
        target: &Target,
        most: u32,
        is_wanted: impl Fn() -> bool,
    ) -> Option<Self> {
        let [a, b, c, d, e, f, g, h, ..] = env.secret();
        let (token, seconds) = (
            u64::from_le_bytes([a, b, c, d, e, f, g, h]),
            (target.timeout * 9 / 8 + MARGIN).as_secs(),
        );
        let lease = Self { address: target.address(), token, most, seconds };
        let (began, mut waiting) = (env.now(), None);
        while is_wanted() {
            let asked = env.now();
            let answer =
                ask_leader_of(env, PartitionId::CATALOG, Question::Acquire(lease.clone())).await;
            if answer == Some(Answer::Yes) && env.now() < asked + TO_BEGIN {
                return Some(lease);
            }
            if waiting.is_none() && env.now() > began + SHOWN_AFTER {
                waiting = Some(Waiting::begin(env, lease.clone()));
            }
            env.sleep(ASK_EVERY).await;
        }
        lease.release(env).await;
        None
    }

    /// If this gets lost, the lease runs out.
    pub(super) async fn release(self, env: &impl Environment) {
        ask_leader_of(env, PartitionId::CATALOG, Question::Release(self)).await;
    }

    /// Whether it is granted; `None` if the catalog is not led here.
    pub(super) async fn grant(&self, env: &impl Environment) -> Option<bool> {
        leads_catalog(env, env.now() + DEADLINE).await.then_some(())?;
        let (catalog, length, now) =
            (replica(env, PartitionId::CATALOG)?, Duration::from_secs(self.seconds), env.now());
        let is_safe = catalog.serves_since_new() || now >= catalog.serves_since()? + length;
        Some(
            is_safe
                && with_leases(env, |all| {
                    all.acquire(&self.address, self.token, (self.most, length), now)
                }),
        )
    }

    pub(super) fn take_back(&self, env: &impl Environment) {
        with_leases(env, |all| all.release(&self.address, self.token));
    }
}

fn with_leases<T>(env: &impl Environment, change: impl FnOnce(&mut Leases) -> T) -> T {
    change(&mut env.shared().state::<Granted>().0.lock().unwrap_or_else(PoisonError::into_inner))
}
