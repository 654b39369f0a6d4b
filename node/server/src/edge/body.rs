//! Request bodies: read whole, bounded, and freed of their content encoding.
//!
//! The limit of the service holds for the bytes on the wire and for what they inflate to. Every byte
//! held is taken from the budget as it comes: a length that is only declared takes nothing.

use std::io::{self, Read};
use std::ops::Deref;

use bytes::Bytes;
use flate2::bufread::{MultiGzDecoder, ZlibDecoder};
use stator_model::pause;

use super::budget::Hold;
use super::chunks::{Chunks, LINE_BYTES};
use super::head::{Field, Head, Length};
use super::limits::Limits;
use super::socket::{PIECE_BYTES, Socket, Transfer};

/// Chunks may take so many times the limit on the wire. Those of one byte take six.
const CHUNKED_TIMES: u64 = 8;

/// A body that is not read yet.
pub(super) struct Incoming<'a, 's> {
    socket: &'s mut Socket,
    length: Length,
    /// Its bytes that came with its head.
    early: &'a [u8],
    expects_continue: bool,
    is_read: bool,
}

/// The bytes of a body.
#[derive(Debug)]
pub(super) enum Body<'a> {
    /// It came with its head, and lies behind that.
    Small(&'a [u8]),
    Shared(Bytes),
}

/// Why there is no body.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum BodyError {
    /// More bytes than the service allows.
    TooLarge,
    /// All requests together hold as much as they may.
    Busy,
    /// Not of the encoding that it claims, or of an unknown one.
    Undecodable,
    /// The client was too slow.
    TimedOut,
    /// The client stopped in the middle, or the chunks are malformed.
    Incomplete,
}

impl Body<'_> {
    /// The same bytes, for another thread.
    pub(super) fn share(&self) -> Bytes {
        match self {
            Self::Small(bytes) => Bytes::copy_from_slice(bytes),
            Self::Shared(bytes) => bytes.clone(),
        }
    }
}

impl Deref for Body<'_> {
    type Target = [u8];

    fn deref(&self) -> &[u8] {
        match self {
            Self::Small(bytes) => bytes,
            Self::Shared(bytes) => bytes,
        }
    }
}

impl<'a, 's> Incoming<'a, 's> {
    /// The body of this head, behind which these bytes came.
    pub(super) fn new(head: &Head<'_>, came: &'a [u8], socket: &'s mut Socket) -> Self {
        let whole = match head.length {
            Length::Bytes(count) => usize::try_from(count).ok().and_then(|count| came.get(..count)),
            Length::Chunked => None,
        };
        let (early, is_read) = (whole.unwrap_or(came), whole.is_some());
        let expects_continue = !is_read && head.expects_continue();
        Self { socket, length: head.length, early, expects_continue, is_read }
    }

    /// How many of the bytes that came with its head are its own.
    pub(super) const fn early_bytes(&self) -> usize {
        self.early.len()
    }

    pub(super) const fn socket(&self) -> &Socket {
        self.socket
    }

    /// Whether all of it has left the socket.
    pub(super) const fn is_read(&self) -> bool {
        self.is_read
    }

    /// Reads it to its end, as it comes, and takes what it needs into `hold`.
    ///
    /// # Errors
    /// See [`BodyError`].
    pub(super) async fn read(
        &mut self,
        limits: &Limits,
        hold: &mut Hold,
    ) -> Result<Body<'a>, BodyError> {
        let declared = self.declared(limits)?;
        if self.is_read {
            return hold.grow(declared).then_some(Body::Small(self.early)).ok_or(BodyError::Busy);
        }
        let mut all = Vec::new();
        let keep = |piece: &[u8]| {
            let has_room = hold.grow(piece.len());
            if has_room {
                // Memory that is not written to is not taken.
                all.reserve(declared.saturating_sub(all.len()));
                all.extend_from_slice(piece);
            }
            has_room
        };
        Box::pin(self.read_pieces(limits, keep)).await?;
        Ok(Body::Shared(all.into()))
    }

    /// Reads it to its end and keeps nothing of it.
    ///
    /// # Errors
    /// Those of [`Self::read`].
    pub(super) async fn skip(&mut self, limits: &Limits) -> Result<(), BodyError> {
        if self.is_read { Ok(()) } else { Box::pin(self.read_pieces(limits, |_| true)).await }
    }

    /// The length that it is to have; 0 if its client does not say.
    fn declared(&self, limits: &Limits) -> Result<usize, BodyError> {
        let Length::Bytes(count) = self.length else { return Ok(0) };
        let count = usize::try_from(count).ok();
        count.filter(|count| *count <= limits.body_bytes).ok_or(BodyError::TooLarge)
    }

    /// Gives each piece to `keep`, which says whether there is room for it.
    async fn read_pieces(
        &mut self,
        limits: &Limits,
        mut keep: impl FnMut(&[u8]) -> bool,
    ) -> Result<(), BodyError> {
        let declared = self.declared(limits)?;
        if self.expects_continue {
            self.socket.write(b"HTTP/1.1 100 Continue\r\n\r\n", &[]).await.map_err(failure)?;
        }
        let keep = |piece: &[u8]| keep(piece).then_some(()).ok_or(BodyError::Busy);
        let transfer = Transfer::begin(limits.body_time, limits.body_rate);
        match self.length {
            Length::Bytes(_) => self.read_plain(declared, transfer, keep).await?,
            Length::Chunked => self.read_chunks(limits.body_bytes, transfer, keep).await?,
        }
        self.is_read = true;
        Ok(())
    }

    /// Reads no byte of the next request.
    async fn read_plain(
        &mut self,
        declared: usize,
        mut transfer: Transfer,
        mut keep: impl FnMut(&[u8]) -> Result<(), BodyError>,
    ) -> Result<(), BodyError> {
        keep(self.early)?;
        let mut left = declared - self.early.len();
        let mut room = Vec::new();
        while left > 0 {
            // As much as it has sent: a client that only declares a length gets little.
            room.resize(left.min((declared - left).clamp(PIECE_BYTES / 8, PIECE_BYTES)), 0);
            let piece = self.read_piece(&mut room, &mut transfer).await?;
            left -= piece.len();
            keep(piece)?;
        }
        Ok(())
    }

    async fn read_chunks(
        &mut self,
        limit: usize,
        mut transfer: Transfer,
        mut keep: impl FnMut(&[u8]) -> Result<(), BodyError>,
    ) -> Result<(), BodyError> {
        let (mut chunks, mut waiting) = (Chunks::default(), self.early.to_vec());
        let (mut room, mut data, mut length) = (vec![0; LINE_BYTES], Vec::new(), 0);
        loop {
            data.clear();
            waiting.drain(..chunks.decode(&waiting, &mut data).map_err(|_| BodyError::Incomplete)?);
            length += data.len();
            if length > limit || transfer.bytes > CHUNKED_TIMES * limit as u64 {
                return Err(BodyError::TooLarge);
            }
            keep(&data)?;
            if chunks == Chunks::End {
                return Ok(());
            }
            waiting.extend_from_slice(self.read_piece(&mut room, &mut transfer).await?);
        }
    }

    async fn read_piece<'r>(
        &mut self,
        room: &'r mut [u8],
        transfer: &mut Transfer,
    ) -> Result<&'r [u8], BodyError> {
        let count = match transfer.bytes > PIECE_BYTES as u64 {
            true => self.socket.read_on(room, transfer.deadline()).await,
            false => self.socket.read(room, transfer.deadline()).await,
        };
        let count = count.map_err(failure)?;
        transfer.bytes += count as u64;
        room.get(..count).filter(|piece| !piece.is_empty()).ok_or(BodyError::Incomplete)
    }
}

fn failure(error: io::Error) -> BodyError {
    if error.kind() == io::ErrorKind::TimedOut {
        BodyError::TimedOut
    } else {
        BodyError::Incomplete
    }
}

/// Undoes a content encoding.
///
/// # Errors
/// See [`BodyError`].
pub(super) fn decode(
    (bytes, encoding): (&[u8], Encoding),
    limits: &Limits,
    hold: &mut Hold,
) -> Result<Bytes, BodyError> {
    match encoding {
        Encoding::Gzip => inflate(MultiGzDecoder::new(bytes), limits, hold),
        Encoding::Deflate => inflate(ZlibDecoder::new(bytes), limits, hold),
    }
}

/// How a body is packed.
#[derive(Clone, Copy, Debug)]
pub(super) enum Encoding {
    Gzip,
    Deflate,
}

/// The content encoding, if there is one.
///
/// # Errors
/// If it is unknown here.
pub(super) fn encoding(head: &Head<'_>) -> Result<Option<Encoding>, BodyError> {
    let mut values = head.all(Field::ContentEncoding);
    let Some(value) = values.next() else { return Ok(None) };
    let named = |name: &str| value.eq_ignore_ascii_case(name.as_bytes());
    match values.next() {
        Some(_) => Err(BodyError::Undecodable),
        None if value.is_empty() || named("identity") => Ok(None),
        None if named("gzip") || named("x-gzip") => Ok(Some(Encoding::Gzip)),
        None if named("deflate") => Ok(Some(Encoding::Deflate)),
        None => Err(BodyError::Undecodable),
    }
}

fn inflate(decoder: impl Read, limits: &Limits, hold: &mut Hold) -> Result<Bytes, BodyError> {
    let mut decoder = decoder.take(limits.body_bytes as u64 + 1);
    let mut bytes = Vec::new();
    loop {
        pause::point();
        if !hold.grow(PIECE_BYTES) {
            return Err(BodyError::Busy);
        }
        let mut part = decoder.by_ref().take(PIECE_BYTES as u64);
        match part.read_to_end(&mut bytes) {
            Ok(0) => return Ok(Bytes::from(bytes)),
            Ok(_) if bytes.len() > limits.body_bytes => return Err(BodyError::TooLarge),
            Ok(_) => {}
            Err(_malformed) => return Err(BodyError::Undecodable),
        }
    }
}

#[cfg(test)]
mod tests {
    use std::io::Write;
    use std::sync::Arc;

    use flate2::Compression;
    use flate2::write::{GzEncoder, ZlibEncoder};

    use super::*;
    use crate::edge::Client;
    use crate::edge::budget::Budget;

    fn hold(limit: usize) -> Hold {
        Arc::new(Budget::new(limit)).hold(&Client::from("k"))
    }

    fn gzip(bytes: &[u8]) -> Vec<u8> {
        let mut encoder = GzEncoder::new(Vec::new(), Compression::fast());
        encoder.write_all(bytes).expect("to memory");
        encoder.finish().expect("to memory")
    }

    #[track_caller]
    fn check(decoder: impl Read, expected: Result<&[u8], BodyError>) {
        let limits = Limits { body_bytes: 200_000, ..Limits::default() };
        let mut hold = hold(1_000_000);
        let result = inflate(decoder, &limits, &mut hold);
        assert_eq!(result.as_ref().map(|bytes| &**bytes), expected.as_ref().map(|bytes| *bytes));
    }

    #[test]
    fn inflates_every_member_of_a_gzip_body() {
        let (left, right) = (vec![1; 150_000], vec![2; 50_000]);
        let members = [gzip(&left), gzip(&right)].concat();
        check(MultiGzDecoder::new(&*members), Ok(&[left, right].concat()));
    }

    #[test]
    fn inflates_a_deflate_body() {
        let mut encoder = ZlibEncoder::new(Vec::new(), Compression::fast());
        encoder.write_all(b"{}").expect("to memory");
        check(ZlibDecoder::new(&*encoder.finish().expect("to memory")), Ok(b"{}"));
    }

    #[test]
    fn the_limit_holds_for_what_comes_out() {
        check(MultiGzDecoder::new(&*gzip(&vec![0; 200_000])), Ok(&vec![0; 200_000]));
        check(MultiGzDecoder::new(&*gzip(&vec![0; 200_001])), Err(BodyError::TooLarge));
    }

    #[test]
    fn damaged_bodies_are_undecodable() {
        let mut body = gzip(b"some text that is long enough");
        check(MultiGzDecoder::new(&body[..body.len() - 3]), Err(BodyError::Undecodable));
        body[12] ^= 0x55;
        check(MultiGzDecoder::new(&*body), Err(BodyError::Undecodable));
        check(MultiGzDecoder::new(&b"{}"[..]), Err(BodyError::Undecodable));
        check(ZlibDecoder::new(&b"{}"[..]), Err(BodyError::Undecodable));
    }

    #[test]
    fn the_budget_bounds_inflation() {
        let mut hold = hold(100_000);
        let body = gzip(&vec![0; 150_000]);
        let result = inflate(MultiGzDecoder::new(&*body), &Limits::default(), &mut hold);
        assert_eq!(result, Err(BodyError::Busy));
    }
}
