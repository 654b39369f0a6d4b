//! Finds the heaviest of any number of keys with a fixed number of counters.
//!
//! This is Space-Saving (Metwally, Agrawal and El Abbadi) in sets of eight counters, as in the cache of a processor: a new key replaces the
//! lightest one of its set, and inherits its weight. A key with more than an eighth of the weight of its set is never missed.

const SETS: u64 = 64;
const WAYS: usize = 8;
/// Bytes of a key that are kept. Longer keys still differ by their hashes.
const KEY_BYTES: usize = 256;

/// A key with the least weight that it has had.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct KeyCount {
    /// The hash of the whole key.
    pub hash: u64,
    /// Its first bytes.
    pub key: Vec<u8>,
    /// The weight.
    pub weight: u64,
}

/// See the module. It takes memory as keys come.
#[derive(Debug, Default)]
pub(crate) struct Sketch(Vec<Vec<Counter>>);

#[derive(Debug, Default)]
struct Counter {
    hash: u64,
    weight: u64,
    /// The part of the weight that other keys had.
    inherited: u64,
    key: Vec<u8>,
}

impl Sketch {
    pub(crate) fn add(&mut self, hash: u64, key: &[u8], weight: u32) {
        // The low bits: the high ones choose the partition, so they are alike on one node.
        let at = usize::try_from(hash % SETS).unwrap_or_default();
        if self.0.len() <= at {
            self.0.resize_with(at + 1, Vec::new);
        }
        let Some(set) = self.0.get_mut(at) else { return };
        if let Some(counter) = set.iter_mut().find(|it| it.hash == hash) {
            counter.weight += u64::from(weight);
            return;
        }
        if set.len() < WAYS {
            set.push(Counter::default());
        }
        let Some(counter) = set.iter_mut().min_by_key(|it| it.weight) else { return };
        (counter.hash, counter.inherited) = (hash, counter.weight);
        counter.weight += u64::from(weight);
        let key = key.get(..KEY_BYTES).unwrap_or(key);
        counter.key.clear();
        counter.key.reserve_exact(key.len());
        counter.key.extend_from_slice(key);
    }

    /// So many keys, the heaviest first.
    pub(crate) fn heaviest(&self, count: usize) -> Vec<KeyCount> {
        let own = |counter: &Counter| counter.weight - counter.inherited;
        let mut all: Vec<_> = self.0.iter().flatten().collect();
        all.sort_unstable_by_key(|it| (std::cmp::Reverse(own(it)), it.hash));
        let copy = |it: &Counter| KeyCount { hash: it.hash, key: it.key.clone(), weight: own(it) };
        all.into_iter().take(count).map(copy).collect()
    }
}

#[cfg(test)]
mod tests {
    use fastrand::Rng;
    use xxhash_rust::xxh3::xxh3_64_with_seed;

    use super::*;

    #[test]
    fn the_ten_heaviest_of_a_million_keys_are_found_and_none_is_overrated() {
        for seed in 0..5 {
            let (mut random, mut sketch, mut exact) =
                (Rng::with_seed(seed), Sketch::default(), vec![0; 1 << 20]);
            for _ in 0..100_000 {
                // Zipf's law: rank r comes in proportion to 1/r.
                let rank = loop {
                    let least = 1_usize << random.u32(..20);
                    let rank = random.usize(least..2 * least);
                    if random.usize(..rank) < least {
                        break rank;
                    }
                };
                let (key, weight) = (rank.to_be_bytes(), random.u32(1..4));
                sketch.add(xxh3_64_with_seed(&key, seed), &key, weight);
                exact[rank] += u64::from(weight);
            }
            let truth = |it: &KeyCount| exact[usize::from_be_bytes(it.key[..].try_into().unwrap())];
            let found = sketch.heaviest(usize::MAX);
            assert!(found.iter().all(|it| it.weight <= truth(it)), "seed {seed}");
            let mut heaviest = exact[..100].to_vec();
            heaviest.sort_unstable_by(|one, other| other.cmp(one));
            for count in &found[..10] {
                assert!(
                    truth(count) >= heaviest[9] && count.weight * 100 >= truth(count) * 98,
                    "seed {seed}: {count:?}"
                );
            }
        }
    }

    #[test]
    fn memory_is_bounded_whatever_keys_come() {
        let mut sketch = Sketch::default();
        (0..10_000).for_each(|hash| sketch.add(hash, &[7; 3_000], 1));
        let bytes: usize = sketch.0.iter().flatten().map(|it| it.key.capacity()).sum();
        assert_eq!(bytes, 512 * KEY_BYTES);
    }
}
