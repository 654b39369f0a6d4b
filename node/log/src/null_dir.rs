//! The directory of a log that ends with its process.

use std::io;
use std::path::PathBuf;

use crate::dir::{LogDir, LogFile};
use crate::error::Error;

/// Discards what is written, like `/dev/null`. A log reads its files only when it is opened, and here it is always new then.
#[derive(Clone, Copy, Debug)]
pub struct NullDir;

struct NullFile(PathBuf);

impl LogDir for NullDir {
    fn path(&self, name: &str) -> PathBuf {
        PathBuf::from("memory").join(name)
    }

    fn list(&self) -> Result<Vec<String>, Error> {
        Ok(Vec::new())
    }

    fn create(&self, name: &str) -> Result<Box<dyn LogFile>, Error> {
        self.open(name)
    }

    fn open(&self, name: &str) -> Result<Box<dyn LogFile>, Error> {
        Ok(Box::new(NullFile(self.path(name))))
    }

    fn rename(&self, _from: &str, _to: &str) -> Result<(), Error> {
        Ok(())
    }

    fn remove(&self, _name: &str) -> Result<(), Error> {
        Ok(())
    }

    fn sync(&self) -> Result<(), Error> {
        Ok(())
    }
}

impl LogFile for NullFile {
    fn size(&self) -> Result<u64, Error> {
        Ok(0)
    }

    fn read_at(&self, _offset: u64, _buffer: &mut [u8]) -> Result<(), Error> {
        let source = io::ErrorKind::UnexpectedEof.into();
        Err(Error::Io { action: "read", path: self.0.clone(), source })
    }

    fn write_at(&self, _offset: u64, _bytes: &[u8]) -> Result<(), Error> {
        Ok(())
    }

    fn sync(&self) -> Result<(), Error> {
        Ok(())
    }
}
