//! Room for answers that are not finished: they are put together from parts, and hold what was found while they wait for
//! the next one, for another node or for a partition without a leader.
//!
//! An answer that holds nothing waits for room, and one that does ends with what it has: so none keeps others from theirs
//! and wants more.

use std::pin::pin;

use futures_util::future::{Either, select};
use stator_operation::read::{Part, Place};
use stator_route::ReadStep;
use tokio::sync::{Semaphore, SemaphorePermit};

/// All of them together, at most.
const KIB: usize = 256 << 10;

/// What another node sends of a range, at most: a page, and the item that ends it.
const PAGE_BYTES: usize = (1 << 20) + (400 << 10);

/// What all of them may hold, in KiB.
#[derive(Debug)]
pub(crate) struct Unfinished(Semaphore);

/// What one of them may hold.
#[derive(Debug)]
pub(crate) struct Room<'a> {
    of: &'a Unfinished,
    taken: Option<SemaphorePermit<'a>>,
}

impl Default for Unfinished {
    fn default() -> Self {
        Self(Semaphore::new(KIB))
    }
}

impl Unfinished {
    pub(crate) const fn room(&self) -> Room<'_> {
        Room { of: self, taken: None }
    }
}

impl Room<'_> {
    /// Takes room for so many bytes in all; whether there was any before `end` came.
    pub(crate) async fn grow<F: Future<Output = ()>>(
        &mut self,
        bytes: usize,
        end: impl FnOnce() -> F,
    ) -> bool {
        let missing = self.missing(bytes);
        if missing == 0 {
            return true;
        }
        let more = match self.of.0.try_acquire_many(missing) {
            Ok(more) => Some(more),
            // One that holds something does not wait for more.
            Err(_) if self.taken.is_some() => None,
            Err(_) => match select(pin!(self.of.0.acquire_many(missing)), pin!(end())).await {
                Either::Left((more, _)) => more.ok(),
                Either::Right(((), _)) => None,
            },
        };
        let Some(more) = more else { return false };
        match &mut self.taken {
            Some(taken) => taken.merge(more),
            none => *none = Some(more),
        }
        true
    }

    /// KiB that are missing for so many bytes.
    fn missing(&self, bytes: usize) -> u32 {
        let taken = self.taken.as_ref().map_or(0, SemaphorePermit::num_permits);
        u32::try_from(bytes.div_ceil(1024).saturating_sub(taken)).unwrap_or(u32::MAX)
    }
}

/// How much more an answer may hold after this step, before it is known how much it is. Single items are counted
/// once they are there: small reads do not wait for others.
pub(crate) const fn expected<T>(step: &ReadStep<T>) -> usize {
    match step {
        ReadStep::Forward {
            part: Part { place: Place::Range(_) | Place::Near(..) | Place::Changes(_), .. },
            ..
        } => PAGE_BYTES,
        ReadStep::Forward { .. } | ReadStep::Read(..) | ReadStep::Wait | ReadStep::Done(_) => 0,
    }
}

#[cfg(test)]
mod tests {
    use std::future::{pending, ready};

    use super::*;

    #[tokio::test]
    async fn an_answer_that_holds_something_does_not_wait_for_more() {
        let all = Unfinished::default();
        let (mut first, mut second, mut third) = (all.room(), all.room(), all.room());
        let now = || ready(());
        assert!(first.grow((KIB - 1) << 10, now).await);
        assert!(second.grow(1, now).await);
        assert!(second.grow(1024, now).await, "it has that already");
        assert!(!second.grow(1025, pending).await);
        assert!(third.grow(0, now).await);
        assert!(!third.grow(1, now).await);
        drop(first);
        assert!(third.grow(1, pending).await);
    }
}
