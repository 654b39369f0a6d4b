//! Embeddings of length 1, and the true answers to searches in them.

use crate::bench::Bench;
use crate::error::{Result, io};

pub(super) const DIMENSIONS: usize = 384;
pub(super) const RESULTS: usize = 10;
const SEARCHES: usize = 500;
const LANES: usize = 16;

pub(super) type Vector = [f32; DIMENSIONS];

pub(super) struct Data {
    pub(super) vectors: Vec<Vector>,
    /// Each with the dot product of its last true result.
    pub(super) searches: Vec<(Vector, f32)>,
}

pub(super) fn dot(left: &Vector, right: &Vector) -> f32 {
    let mut sums = [0.0; LANES];
    for (a, b) in left.as_chunks::<LANES>().0.iter().zip(right.as_chunks::<LANES>().0) {
        sums.iter_mut().zip(a.iter().zip(b)).for_each(|(sum, (a, b))| *sum += a * b);
    }
    sums.iter().sum()
}

impl Data {
    pub(super) fn read(bench: &Bench) -> Result<Self> {
        let path = std::env::var_os("STATOR_EMBEDDINGS").unwrap_or_default();
        let bytes =
            std::fs::read(path).map_err(io("read STATOR_EMBEDDINGS, which `.ci/vectors` sets"))?;
        let floats: Vec<_> = bytes.as_chunks().0.iter().map(|it| f32::from_le_bytes(*it)).collect();
        let all = floats.as_chunks().0.iter();
        let originals = all.clone().skip(SEARCHES).take(bench.scale.choose(5_000, 50_000, 50_000));
        let vectors: Vec<_> = originals.copied().collect();
        let mut best: Vec<_> = all.take(SEARCHES).map(|it| (*it, [f32::MIN; RESULTS])).collect();
        for vector in &vectors {
            for (search, products) in &mut best {
                let product = dot(search, vector);
                if product > products[0] {
                    products[0] = product;
                    products.sort_by(f32::total_cmp);
                }
            }
        }
        Ok(Self {
            vectors,
            searches: best.into_iter().map(|(it, [last, ..])| (it, last)).collect(),
        })
    }
}
