//! Leases on targets that take only so many calls at once. One node has them for the whole cluster.

use std::collections::BTreeMap;
use std::time::Duration;

/// A caller that has not asked for so long has lost its place in the queue.
const PATIENCE: Duration = Duration::from_secs(1);

/// See the module. Callers are known by random tokens, and get their leases in the order in which they first asked.
#[derive(Debug, Default)]
pub struct Leases(BTreeMap<String, Queue>);

/// Each token with the time until which it counts.
#[derive(Debug, Default)]
struct Queue {
    held: Vec<(u64, Duration)>,
    waiting: Vec<(u64, Duration)>,
}

impl Leases {
    /// Whether a caller may call an address that takes `most` at once. If so, it has a lease of this length.
    pub fn acquire(
        &mut self,
        address: &str,
        token: u64,
        (most, length): (u32, Duration),
        now: Duration,
    ) -> bool {
        self.0.retain(|_, queue| {
            queue.held.retain(|(_, until)| now < *until);
            queue.waiting.retain(|(_, until)| now < *until);
            !queue.held.is_empty() || !queue.waiting.is_empty()
        });
        let Queue { held, waiting } = self.0.entry(address.to_owned()).or_default();
        // The answer to its last question may have been lost.
        if let Some((_, until)) = held.iter_mut().find(|(it, _)| *it == token) {
            *until = now + length;
            return true;
        }
        let ahead = waiting.iter().take_while(|(it, _)| *it != token).count();
        if held.len() + ahead < most as usize {
            waiting.retain(|(it, _)| *it != token);
            held.push((token, now + length));
            return true;
        }
        match waiting.get_mut(ahead) {
            Some((_, until)) => *until = now + PATIENCE,
            None => waiting.push((token, now + PATIENCE)),
        }
        false
    }

    /// The call of a caller has ended.
    pub fn release(&mut self, address: &str, token: u64) {
        self.0
            .get_mut(address)
            .into_iter()
            .for_each(|queue| queue.held.retain(|(it, _)| *it != token));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn callers_take_turns_and_a_lease_that_is_not_returned_ends() {
        let mut leases = Leases::default();
        let ask = |leases: &mut Leases, token, millis| {
            leases.acquire("a", token, (1, Duration::from_secs(5)), Duration::from_millis(millis))
        };
        assert_eq!(
            [1, 1, 2, 3].map(|token| ask(&mut leases, token, 0)),
            [true, true, false, false]
        );
        leases.release("a", 1);
        assert_eq!([4, 3, 2].map(|token| ask(&mut leases, token, 100)), [false, false, true]);
        assert_eq!([5_099, 5_100].map(|millis| ask(&mut leases, 5, millis)), [false, true]);
        assert!(leases.acquire("b", 6, (1, PATIENCE), Duration::from_millis(5_100)));
    }
}
