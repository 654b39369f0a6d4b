//! The file LIVES: the last [lives](stator_model::lives) of the log.
//!
//! ```text
//!  magic "statrlv1" 8 │ for each life: start 4, id 16, position 8 │ CRC32C 4
//! ```
//!
//! It holds no data. If it is damaged or missing it begins anew, and marks of earlier lives prove nothing.

use stator_model::StartNumber;
use stator_model::lives::{KEPT_LIVES, Life, Lives};

use crate::codec::{Fields, PutFields, memory_length};
use crate::dir::LogDir;
use crate::error::Error;

pub(crate) const NAME: &str = "LIVES";
const TEMPORARY: &str = "LIVES.new";
const MAGIC: [u8; 8] = *b"statrlv1";
const MOST_BYTES: usize = 12 + 28 * KEPT_LIVES;

/// Adds a life to the file, synced.
pub(crate) fn add(dir: &dyn LogDir, life: Life) -> Result<Lives, Error> {
    let lives = Lives::new(read(dir)?, life);
    let file = dir.create(TEMPORARY)?;
    file.write_at(0, &render(&lives))?;
    file.sync()?;
    dir.rename(TEMPORARY, NAME)?;
    dir.sync()?;
    Ok(lives)
}

fn read(dir: &dyn LogDir) -> Result<Vec<Life>, Error> {
    if !dir.list()?.iter().any(|name| name == NAME) {
        return Ok(Vec::new());
    }
    let file = dir.open(NAME)?;
    let mut bytes = vec![0; memory_length(file.size()?).min(MOST_BYTES)];
    file.read_at(0, &mut bytes)?;
    Ok(parse(&bytes).unwrap_or_default())
}

fn parse(bytes: &[u8]) -> Option<Vec<Life>> {
    let (covered, crc) = bytes.split_last_chunk()?;
    if u32::from_le_bytes(*crc) != crc32c::crc32c(covered) {
        return None;
    }
    let mut fields = Fields::new(covered.strip_prefix(&MAGIC)?);
    let next = || {
        let start = StartNumber(fields.u32()?);
        Some(Life { start, id: fields.array()?, began_at: fields.u64()? })
    };
    Some(std::iter::from_fn(next).collect())
}

fn render(lives: &Lives) -> Vec<u8> {
    let mut bytes = MAGIC.to_vec();
    for life in lives.iter() {
        bytes.put(&life.start.0.to_le_bytes());
        bytes.put(&life.id);
        bytes.put_u64(life.began_at);
    }
    let crc = crc32c::crc32c(&bytes);
    bytes.put(&crc.to_le_bytes());
    bytes
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_bytes_never_change_and_damaged_ones_are_no_lives() {
        let life = Life { start: StartNumber(7), id: *b"0123456789abcdef", began_at: 0x2000 };
        let mut bytes = render(&Lives::new(Vec::new(), life));
        assert_eq!(&bytes[..36], b"statrlv1\x07\0\0\x000123456789abcdef\0\x20\0\0\0\0\0\0");
        assert_eq!(parse(&bytes), Some(vec![life]));
        bytes[9] ^= 1;
        assert_eq!(parse(&bytes), None);
    }
}
