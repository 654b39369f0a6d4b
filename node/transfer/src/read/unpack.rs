//! Undoes the compression of a file, a limited amount at a time.
//!
//! The decoders pull their input. When it is used up they get `WouldBlock`, and go on after more is fed.

use std::collections::VecDeque;
use std::io::{self, BufRead, ErrorKind, Read};

use flate2::bufread::MultiGzDecoder;
use stator_model::transfer::Compression;

use super::{Fault, STEP_BYTES};

/// Bytes by which a compression is known.
const MAGIC_BYTES: usize = 4;

pub(super) enum Unpacked<'a> {
    Bytes(&'a [u8]),
    Hungry,
    End,
}

pub(super) struct Unpacker {
    stream: Stream,
    out: Vec<u8>,
}

enum Stream {
    /// The first bytes are not yet compared with the compression of the request, if it names one.
    Unchecked(Option<Compression>, Fed),
    Plain(Fed),
    Gzip(Box<MultiGzDecoder<Fed>>),
    Zstd(zstd::Decoder<'static, Fed>),
}

impl Unpacker {
    pub(super) fn new(compression: Option<Compression>) -> Self {
        Self { stream: Stream::Unchecked(compression, Fed::default()), out: vec![0; STEP_BYTES] }
    }

    pub(super) fn feed(&mut self, bytes: &[u8]) {
        self.fed().bytes.extend(bytes);
    }

    pub(super) fn end(&mut self) {
        self.fed().is_ended = true;
    }

    pub(super) fn read(&mut self) -> Result<Unpacked<'_>, Fault> {
        let read = match &mut self.stream {
            Stream::Unchecked(_, fed) if fed.bytes.len() < MAGIC_BYTES && !fed.is_ended => {
                return Ok(Unpacked::Hungry);
            }
            // An empty object has no rows, whatever its compression.
            Stream::Unchecked(_, fed) if fed.bytes.is_empty() => return Ok(Unpacked::End),
            Stream::Unchecked(declared, fed) => {
                self.stream = open(*declared, std::mem::take(fed))?;
                return Ok(Unpacked::Bytes(&[]));
            }
            Stream::Plain(fed) => fed.read(&mut self.out),
            Stream::Gzip(gzip) => gzip.read(&mut self.out),
            Stream::Zstd(zstd) => zstd.read(&mut self.out),
        };
        match read {
            Ok(0) => Ok(Unpacked::End),
            Ok(length) => Ok(Unpacked::Bytes(self.out.get(..length).unwrap_or_default())),
            Err(error) if error.kind() == ErrorKind::WouldBlock => Ok(Unpacked::Hungry),
            Err(error) => Err(Fault::Damaged(error.to_string())),
        }
    }

    fn fed(&mut self) -> &mut Fed {
        match &mut self.stream {
            Stream::Unchecked(_, fed) | Stream::Plain(fed) => fed,
            Stream::Gzip(gzip) => gzip.get_mut(),
            Stream::Zstd(zstd) => zstd.get_mut(),
        }
    }
}

fn open(declared: Option<Compression>, mut fed: Fed) -> Result<Stream, Fault> {
    let found = match fed.bytes.make_contiguous() {
        [0x1f, 0x8b, ..] => Compression::Gzip,
        // The second is a frame that decoders skip, with which parallel compressors begin.
        [0x28, 0xb5, 0x2f, 0xfd, ..] | [0x50..=0x5f, 0x2a, 0x4d, 0x18, ..] => Compression::Zstd,
        _ => Compression::None,
    };
    if let Some(declared) = declared.filter(|it| *it != found) {
        return Err(Fault::OtherCompression { declared, found });
    }
    Ok(match found {
        Compression::None => Stream::Plain(fed),
        Compression::Gzip => Stream::Gzip(Box::new(MultiGzDecoder::new(fed))),
        // The library refuses windows of more than 128 MiB.
        Compression::Zstd => Stream::Zstd(
            zstd::Decoder::with_buffer(fed).map_err(|error| Fault::Damaged(error.to_string()))?,
        ),
    })
}

/// The bytes that were fed and are not yet read.
#[derive(Default)]
struct Fed {
    bytes: VecDeque<u8>,
    is_ended: bool,
}

impl Read for Fed {
    fn read(&mut self, out: &mut [u8]) -> io::Result<usize> {
        self.fill_buf()?;
        self.bytes.read(out)
    }
}

impl BufRead for Fed {
    fn fill_buf(&mut self) -> io::Result<&[u8]> {
        if self.bytes.is_empty() && !self.is_ended {
            return Err(ErrorKind::WouldBlock.into());
        }
        self.bytes.fill_buf()
    }

    fn consume(&mut self, length: usize) {
        self.bytes.consume(length);
    }
}
