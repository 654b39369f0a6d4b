//! The folder of keys. Each file is a version byte and a protobuf message, and is replaced whole.
//!
//! ```text
//! root-NAME           a root key, as the service of that name has wrapped it
//! earlier-root-NAME   the same, under values of that service's key that were overwritten
//! node                the data key of the catalog, and of the states of partitions in the log. It also masks the keys of the store
//! table-ID            the data key of a table or of a global index
//! ```

use std::fs::{self, File};
use std::io::{self, Write as _};
use std::path::{Path, PathBuf};

use prost::Message;

use crate::Error;

const VERSION: u8 = 1;
/// What a file is called until it is whole.
const UNFINISHED: &str = ".new";

pub(crate) struct Folder(PathBuf);

impl Folder {
    pub(crate) fn open(path: &Path) -> Result<Self, Error> {
        fs::create_dir_all(path).map_err(Error::io("create", path))?;
        let folder = Self(path.to_owned());
        // A process that was killed may have renamed a file, and not synced that.
        folder.sync()?;
        Ok(folder)
    }

    /// What follows the prefix in the names that have it.
    pub(crate) fn list(&self, prefix: &str) -> Result<Vec<String>, Error> {
        let entries = fs::read_dir(&self.0).and_then(Iterator::collect::<io::Result<Vec<_>>>);
        let name = |entry: fs::DirEntry| {
            Some(entry.file_name().to_str()?.strip_prefix(prefix)?.to_owned())
        };
        let names = entries.map_err(Error::io("list", &self.0))?.into_iter().filter_map(name);
        Ok(names.filter(|name| !name.ends_with(UNFINISHED)).collect())
    }

    pub(crate) fn read<M: Message + Default>(&self, name: &str) -> Result<Option<M>, Error> {
        let path = self.0.join(name);
        match fs::read(&path) {
            Ok(bytes) => {
                let message =
                    bytes.strip_prefix(&[VERSION]).and_then(|bytes| M::decode(bytes).ok());
                message.map(Some).ok_or_else(|| self.damaged(name))
            }
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
            Err(error) => Err(Error::io("read", &path)(error)),
        }
    }

    /// Afterwards it is on disk, whole, under its name.
    pub(crate) fn write(&self, name: &str, message: &impl Message) -> Result<(), Error> {
        let (path, unfinished) = (self.0.join(name), self.0.join(format!("{name}{UNFINISHED}")));
        let write = || {
            let mut file = File::create(&unfinished)?;
            file.write_all(&[&[VERSION], &*message.encode_to_vec()].concat())?;
            file.sync_all()?;
            fs::rename(&unfinished, &path)
        };
        write().map_err(Error::io("write", &path))?;
        self.sync()
    }

    /// A crash may bring it back.
    pub(crate) fn remove(&self, name: &str) -> Result<(), Error> {
        let path = self.0.join(name);
        fs::remove_file(&path).map_err(Error::io("remove", &path))
    }

    pub(crate) fn damaged(&self, name: &str) -> Error {
        Error::Damaged { path: self.0.join(name) }
    }

    pub(crate) fn path(&self) -> &Path {
        &self.0
    }

    fn sync(&self) -> Result<(), Error> {
        File::open(&self.0).and_then(|folder| folder.sync_all()).map_err(Error::io("sync", &self.0))
    }
}
