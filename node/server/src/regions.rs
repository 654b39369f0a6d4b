//! The port for regions: how the nodes of two clusters reach each other.
//!
//! ```text
//! dialler                                   listener
//!    ── "STRG" │ id of its cluster ──►          looks up the remote cluster of that id
//!    ◄── 1 byte: unknown, plain or TLS ──
//!    ◄══ TLS ══►                                each believes the other's authority for the other's id alone
//!    ── hello ──►  ◄── empty, or a refusal ──
//!    ── request ──►  ◄── answer ──              again and again, one at a time
//! ```
//!
//! All after the first byte of the listener are frames: a length of 4 bytes, big endian, and so many bytes. A request begins with one
//! byte of its [`Kind`]. No foreign authority is ever believed on the ports of peers and operators.

use std::io;
use std::sync::Arc;

use bytes::Bytes;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};

use crate::peer::Tls;

mod dial;
mod hello;
mod listen;

pub(crate) use self::dial::Dialler;

const MAGIC: [u8; 4] = *b"STRG";
/// Bytes of a frame, at most: the longest request or answer of a client, and some.
const FRAME_BYTES: u32 = 24 << 20;

/// What the listener says to a dialler first.
const UNKNOWN: u8 = 0;
const PLAIN: u8 = 1;
const SECURE: u8 = 2;

/// What a request is.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[repr(u8)]
pub(crate) enum Kind {
    /// About global tables: for [`stator_coordinator::regions::answer`].
    Tables = 1,
    /// That of a client, which has signed it for the listener's region.
    Client = 2,
}

/// The port of a node that has one.
pub(crate) struct RegionPort {
    pub(crate) listener: std::net::TcpListener,
    /// `None`: it is on loopback, and plain.
    pub(crate) tls: Option<Arc<Tls>>,
}

/// A plain stream, or one with TLS.
trait Duplex: AsyncRead + AsyncWrite + Send + Unpin {}
impl<T: AsyncRead + AsyncWrite + Send + Unpin> Duplex for T {}

type Stream = Box<dyn Duplex>;

async fn write_frame(stream: &mut Stream, parts: &[&[u8]]) -> io::Result<()> {
    let length =
        u32::try_from(parts.iter().map(|part| part.len()).sum::<usize>()).unwrap_or(u32::MAX);
    stream.write_all(&[&[&length.to_be_bytes()[..]], parts].concat().concat()).await?;
    stream.flush().await
}

/// Takes memory only as the bytes come.
async fn read_frame(stream: &mut Stream, most: u32) -> io::Result<Bytes> {
    let length = stream.read_u32().await?;
    if length > most {
        return Err(io::Error::new(io::ErrorKind::InvalidData, "a message is too long"));
    }
    let mut frame = Vec::with_capacity(length.min(1 << 20) as usize);
    stream.take(length.into()).read_to_end(&mut frame).await?;
    match frame.len() == length as usize {
        true => Ok(frame.into()),
        false => Err(io::ErrorKind::UnexpectedEof.into()),
    }
}
