//! Temporary files that nothing can read once they are closed.

use std::io::{self, Read, Seek, SeekFrom, Write};

use aws_lc_rs::cipher::{AES_256, EncryptingKey, EncryptionContext, UnboundCipherKey};

use crate::key::random;

const BLOCK: u64 = 16;

/// A file under AES-256-CTR, with a key that is only in memory. No place in it may be written twice.
pub struct Scrambled<F> {
    file: F,
    key: EncryptingKey,
}

impl<F: Seek> Scrambled<F> {
    /// Of an empty file.
    pub fn new(file: F) -> Self {
        let key = UnboundCipherKey::new(&AES_256, &random::<32>()).and_then(EncryptingKey::ctr);
        Self { file, key: key.expect("it has 32 bytes") }
    }

    /// Encrypts or decrypts bytes that lie at this offset.
    fn turned(&self, offset: u64, bytes: &[u8]) -> io::Result<Vec<u8>> {
        let lead = (offset % BLOCK) as usize;
        let mut turned = [&vec![0; lead], bytes].concat();
        let counter = EncryptionContext::Iv128(u128::from(offset / BLOCK).to_be_bytes().into());
        self.key
            .less_safe_encrypt(&mut turned, counter)
            .map_err(|_| io::Error::other("the cipher failed"))?;
        Ok(turned.split_off(lead))
    }
}

impl<F: Read + Seek> Read for Scrambled<F> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let (offset, count) = (self.file.stream_position()?, self.file.read(buffer)?);
        let (read, _) = buffer.split_at_mut(count);
        read.copy_from_slice(&self.turned(offset, read)?);
        Ok(count)
    }
}

impl<F: Write + Seek> Write for Scrambled<F> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let offset = self.file.stream_position()?;
        let turned = self.turned(offset, bytes)?;
        self.file.write(&turned)
    }

    fn flush(&mut self) -> io::Result<()> {
        self.file.flush()
    }
}

impl<F: Seek> Seek for Scrambled<F> {
    fn seek(&mut self, to: SeekFrom) -> io::Result<u64> {
        self.file.seek(to)
    }
}

#[cfg(test)]
mod tests {
    use std::io::Cursor;

    use super::*;

    #[test]
    fn any_part_is_read_as_it_was_written_and_none_is_stored_so() {
        let text = b"what a restore sorts, in pieces of any length".repeat(3);
        let mut file = Scrambled::new(Cursor::new(Vec::new()));
        text.chunks(7).for_each(|piece| file.write_all(piece).unwrap());
        for start in 0..text.len() {
            let mut read = Vec::new();
            file.seek(SeekFrom::Start(start as u64)).unwrap();
            file.read_to_end(&mut read).unwrap();
            assert_eq!(read, text[start..]);
        }
        assert!(!file.file.get_ref().windows(7).any(|it| it == b"restore"));
    }
}
