//! Trains a dictionary on the items of a tablet.

use bytes::Bytes;

use super::Sizes;
use super::codec::DictionaryId;
use crate::{Result, Value};

/// The samples for a dictionary are spread over so many bytes.
const SAMPLED_BYTES: usize = 64 << 20;
/// They have up to so many together.
const SAMPLES_BYTES: usize = 4 << 20;
/// And up to so many each: a longer value is its own dictionary.
const SAMPLE_BYTES: usize = 16 << 10;
/// zstd trains on no fewer, so those of a few large items are repeated.
const LEAST_SAMPLES: usize = 8;

/// A dictionary with this id; `None` if there are too few items.
pub(super) fn dictionary(
    items: impl Iterator<Item = Result<(Bytes, Value)>>,
    id: DictionaryId,
    sizes: Sizes,
) -> Result<Option<Vec<u8>>> {
    let with_id = |samples: Vec<Vec<u8>>| {
        let count = samples.len().max(LEAST_SAMPLES);
        let samples: Vec<_> = samples.iter().cycle().take(count).collect();
        let mut dictionary = zstd::dict::from_samples(&samples, sizes.dictionary).ok()?;
        // IMPORTANT: the id that zstd gives leaves out the entropy tables, so two dictionaries of similar items may share it.
        dictionary.get_mut(4..8)?.copy_from_slice(&id.get().to_le_bytes());
        Some(dictionary)
    };
    Ok(samples(items, sizes.least_items)?.and_then(with_id))
}

fn samples(
    items: impl Iterator<Item = Result<(Bytes, Value)>>,
    least_bytes: usize,
) -> Result<Option<Vec<Vec<u8>>>> {
    let (mut samples, mut apart, mut read, mut kept) = (Vec::<Vec<u8>>::new(), 1, 0, 0);
    for (count, entry) in items.enumerate() {
        let (_, value) = entry?;
        if count % apart == 0 {
            samples.push(value.get(..SAMPLE_BYTES).unwrap_or(&value).to_vec());
            kept += value.len().min(SAMPLE_BYTES);
        }
        if kept > SAMPLES_BYTES {
            samples = samples.into_iter().step_by(2).collect();
            (apart, kept) = (2 * apart, samples.iter().map(Vec::len).sum());
        }
        read += value.len();
        if read >= SAMPLED_BYTES {
            break;
        }
    }
    Ok((read >= least_bytes).then_some(samples))
}
