//! Addresses that belong to one test, although each test may be a process of its own.

use std::net::{Ipv4Addr, TcpListener};
use std::{mem, process};

/// As many as 198.18.0.0/15 has networks of 16 addresses.
const SLOTS: u32 = 8_192;
/// The owner of a slot listens on this port. So the claim ends with its process, however that ends.
const CLAIM_PORT: u16 = 17_399;

/// A range of addresses that this process owns.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Slot(u32);

impl Slot {
    /// Claims a free one for the life of the process.
    pub(crate) fn claim() -> Self {
        // Not the first free one: what a test that was killed has left there would be in the way of each later test.
        let mut slots = (0..SLOTS).map(|offset| Self((process::id() + offset) % SLOTS));
        let claim = |slot: &Self| TcpListener::bind((slot.loopback(1), CLAIM_PORT));
        slots.find(|slot| claim(slot).map(mem::forget).is_ok()).expect("127.0.0.0/8 is loopback")
    }

    pub(crate) const fn number(self) -> u32 {
        self.0
    }

    /// One of its loopback addresses.
    pub(crate) fn loopback(self, host: u8) -> Ipv4Addr {
        Ipv4Addr::from_bits(Ipv4Addr::new(127, 1, 0, host).to_bits() + (self.0 << 8))
    }

    /// One of its 16 addresses among those that are set apart for testing networks (RFC 2544).
    pub(crate) fn bridged(self, host: u8) -> Ipv4Addr {
        Ipv4Addr::from_bits(Ipv4Addr::new(198, 18, 0, host).to_bits() + (self.0 << 4))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_slot_is_claimed_once_although_no_node_listens_in_it() {
        let [one, other] = [Slot::claim(), Slot::claim()];
        assert_ne!(one.loopback(1), other.loopback(1));
        assert_ne!(one.bridged(1), other.bridged(1));
    }
}
