//! The bytes that all requests together may hold.
//!
//! Each connection is bounded by itself, but ten thousand clients that send 16 MiB each are not: what
//! a request holds is taken from one budget, and a request that finds it empty is refused at once.
//! Nothing waits for a share, so half-read bodies cannot wait for each other.
//!
//! Large requests leave a part to small ones. And no client takes more than four times what it leaves to others, so
//! that one more always finds something: one alone has four fifths, two have four ninths each.

use std::collections::HashMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use super::Client;

/// What holds no more is small.
const SMALL_BYTES: usize = 64 * 1024;
/// One part in so many is left to small requests.
const SMALL_PART: usize = 8;
/// How many times what it leaves to others a client may take.
const SHARE: usize = 4;

/// Bytes held, and how many may be.
#[derive(Debug)]
pub(super) struct Budget {
    held: Mutex<Held>,
    limit: usize,
}

#[derive(Debug, Default)]
struct Held {
    /// By small requests.
    small: usize,
    /// By large ones.
    large: usize,
    /// The same for each client that has any.
    clients: HashMap<Client, usize>,
}

/// A share of the budget, given back when dropped.
#[derive(Debug)]
pub(super) struct Hold {
    budget: Arc<Budget>,
    client: Client,
    bytes: usize,
}

impl Budget {
    pub(super) fn new(limit: usize) -> Self {
        Self { held: Mutex::default(), limit }
    }

    /// A share of nothing, to be grown.
    pub(super) fn hold(self: &Arc<Self>, client: &Client) -> Hold {
        Hold { budget: Arc::clone(self), client: Arc::clone(client), bytes: 0 }
    }

    fn held(&self) -> MutexGuard<'_, Held> {
        self.held.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Held {
    /// A request of this client holds another number of bytes.
    fn change(&mut self, client: &Client, from: usize, to: usize) {
        self.remove(client, from);
        self.add(client, to);
    }

    fn add(&mut self, client: &Client, bytes: usize) {
        if bytes <= SMALL_BYTES {
            self.small += bytes;
        } else {
            self.large += bytes;
            *self.clients.entry(Arc::clone(client)).or_default() += bytes;
        }
    }

    fn remove(&mut self, client: &Client, bytes: usize) {
        if bytes <= SMALL_BYTES {
            self.small -= bytes;
            return;
        }
        self.large -= bytes;
        if let Some(own) = self.clients.get_mut(client) {
            *own -= bytes;
            if *own == 0 {
                self.clients.remove(client);
            }
        }
    }

    /// Whether a client may have taken so many bytes for a request, now that it has.
    fn allows(&self, client: &Client, bytes: usize, limit: usize) -> bool {
        let small_part = limit / SMALL_PART;
        if bytes <= SMALL_BYTES {
            return self.small <= small_part.max(limit.saturating_sub(self.large));
        }
        let own = self.clients.get(client).copied().unwrap_or_default();
        let left = limit.checked_sub(self.small.max(small_part) + self.large);
        left.is_some_and(|left| own <= SHARE * left)
    }
}

impl Hold {
    /// Takes `bytes` more, or nothing if there is no room for them.
    #[must_use]
    pub(super) fn grow(&mut self, bytes: usize) -> bool {
        if bytes == 0 {
            return true;
        }
        let (mut held, after) = (self.budget.held(), self.bytes + bytes);
        held.change(&self.client, self.bytes, after);
        let fits = held.allows(&self.client, after, self.budget.limit);
        match fits {
            true => self.bytes = after,
            false => held.change(&self.client, after, self.bytes),
        }
        fits
    }

    /// Takes `bytes` more even if nothing is left: a reply of what has been done is never refused,
    /// but requests are, until it has been sent.
    pub(super) fn grow_beyond(&mut self, bytes: usize) {
        self.set(self.bytes + bytes);
    }

    /// Gives all back.
    pub(super) fn release(&mut self) {
        self.set(0);
    }

    fn set(&mut self, bytes: usize) {
        if bytes != self.bytes {
            self.budget.held().change(&self.client, self.bytes, bytes);
            self.bytes = bytes;
        }
    }
}

impl Drop for Hold {
    fn drop(&mut self) {
        self.release();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const LIMIT: usize = 80 << 20;
    const MIB: usize = 1 << 20;

    fn hold(budget: &Arc<Budget>, client: &str) -> Hold {
        budget.hold(&Client::from(client))
    }

    #[test]
    fn shares_end_at_the_limit_and_come_back() {
        let budget = Arc::new(Budget::new(10));
        let mut first = hold(&budget, "a");
        let mut second = hold(&budget, "a");
        assert!(first.grow(4));
        assert!(second.grow(6));
        assert!(!first.grow(1));
        drop(second);
        assert!(first.grow(6));
        first.grow_beyond(5);
        assert!(!hold(&budget, "b").grow(1));
        first.release();
        assert!(hold(&budget, "b").grow(10));
    }

    #[test]
    fn whatever_large_requests_take_small_ones_find_their_part() {
        let budget = Arc::new(Budget::new(LIMIT));
        let mut answer = hold(&budget, "a");
        answer.grow_beyond(2 * LIMIT);
        assert!(!hold(&budget, "b").grow(MIB));
        let small: Vec<Hold> = (0..LIMIT / SMALL_PART / SMALL_BYTES)
            .map(|_| {
                let mut small = hold(&budget, "b");
                assert!(small.grow(SMALL_BYTES));
                small
            })
            .collect();
        assert!(!hold(&budget, "b").grow(1));
        drop((answer, small));
        assert!(hold(&budget, "b").grow(LIMIT / 2));
    }

    #[test]
    fn a_client_leaves_room_to_others() {
        let budget = Arc::new(Budget::new(LIMIT));
        let mut greedy = hold(&budget, "a");
        // 70 MiB are for large requests.
        assert!(greedy.grow(56 * MIB));
        assert!(!greedy.grow(MIB));
        let mut other = hold(&budget, "b");
        assert!(other.grow(11 * MIB));
        assert!(!other.grow(MIB));
        assert!(hold(&budget, "c").grow(2 * MIB));
        drop(greedy);
        assert!(other.grow(40 * MIB));
    }
}
