//! A body that comes in chunks (RFC 9112 §7.1). Extensions and trailers mean nothing here.

use httparse::Status;

/// The longest line between the data of two chunks.
pub(super) const LINE_BYTES: usize = 16 * 1024;

/// What comes next in such a body. The default is its beginning.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Chunks {
    /// The line with the size of a chunk.
    #[default]
    Size,
    /// So many bytes of data.
    Data(u64),
    /// The end of the line that the data is on.
    DataEnd,
    /// A trailer, or the empty line behind the last one.
    Trailer,
    /// Nothing.
    End,
}

/// Bytes that are no chunks.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct MalformedChunk;

impl Chunks {
    /// Appends the data in `bytes` to `data`. Returns how many of them it has used: it leaves a line that has no end yet, and
    /// what is behind the body.
    ///
    /// # Errors
    /// If they are no chunks.
    pub fn decode(&mut self, bytes: &[u8], data: &mut Vec<u8>) -> Result<usize, MalformedChunk> {
        let mut rest = bytes;
        while !rest.is_empty() && *self != Self::End {
            if let Self::Data(left) = *self {
                let count = usize::try_from(left).unwrap_or(usize::MAX).min(rest.len());
                let (here, later) = rest.split_at(count);
                data.extend_from_slice(here);
                let left = left - count as u64;
                (*self, rest) = (if left == 0 { Self::DataEnd } else { Self::Data(left) }, later);
                continue;
            }
            let Some(end) = memchr::memchr(b'\n', rest.get(..LINE_BYTES).unwrap_or(rest)) else {
                if rest.len() >= LINE_BYTES {
                    return Err(MalformedChunk);
                }
                break;
            };
            let (line, later) = rest.split_at(end + 1);
            (*self, rest) = (self.after(line).ok_or(MalformedChunk)?, later);
        }
        Ok(bytes.len() - rest.len())
    }

    /// What follows this whole line.
    fn after(self, line: &[u8]) -> Option<Self> {
        let text = line.strip_suffix(b"\r\n")?;
        match self {
            Self::Size if text.first()?.is_ascii_hexdigit() => {
                match httparse::parse_chunk_size(line).ok()? {
                    Status::Complete((_, 0)) => Some(Self::Trailer),
                    Status::Complete((_, size)) => Some(Self::Data(size)),
                    Status::Partial => None,
                }
            }
            Self::DataEnd => text.is_empty().then_some(Self::Size),
            Self::Trailer => Some(if text.is_empty() { Self::End } else { Self::Trailer }),
            Self::Size | Self::Data(_) | Self::End => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The data of a body that comes in pieces of this size, and what comes next.
    fn decode(body: &str, piece: usize) -> Result<(String, Chunks), MalformedChunk> {
        let (mut chunks, mut waiting, mut data) = (Chunks::default(), Vec::new(), Vec::new());
        for piece in body.as_bytes().chunks(piece) {
            waiting.extend_from_slice(piece);
            waiting.drain(..chunks.decode(&waiting, &mut data)?);
        }
        Ok((String::from_utf8(data).expect("is text"), chunks))
    }

    #[test]
    fn data_is_the_same_however_it_comes() {
        let body = "2\r\n{\n\r\nA;x=y\r\n0123456789\r\n0\r\nsum: 1\r\n\r\nGET";
        for piece in 1..=body.len() {
            assert_eq!(decode(body, piece), Ok(("{\n0123456789".to_owned(), Chunks::End)));
        }
        assert_eq!(decode("5\r\nab", 9), Ok(("ab".to_owned(), Chunks::Data(3))));
    }

    #[test]
    fn what_is_no_chunk_is_refused() {
        let long = format!("1;{}", "x".repeat(LINE_BYTES));
        let large = "10000000000000000\r\n";
        for body in ["\r\n", "zz\r\n", "-2\r\n", "2\n", "2\r\n{}X\r\n", "0\r\n\n", large, &long] {
            assert_eq!(decode(body, 100), Err(MalformedChunk), "{body:?}");
        }
    }
}
