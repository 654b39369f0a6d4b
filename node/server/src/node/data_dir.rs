//! The data directory: its owner, and what it is.
//!
//! ```text
//! DIR/LOCK       held by the process that serves it
//! DIR/FORMING    the directory is being made: nothing in it was ever acknowledged
//! DIR/IDENTITY   format, cluster id, node id, log id, and a checksum; written once, then renamed
//! DIR/STANDING   where a node of several stands while they form their cluster; replaced, never changed
//! DIR/OUTDATED   a peer has seen a later state of this node: no process starts here
//! DIR/TIME       the steady time of the last minute
//! DIR/keys/      what encrypts log and store, if they are encrypted
//! DIR/log/       the Raft log
//! DIR/store/     the tablets
//! ```
//!
//! IDENTITY is written once log and store exist and before the first request is served, and never
//! again. A crash before it leaves FORMING alone, and the directory is begun anew. From IDENTITY on a
//! missing or foreign log is damage: nothing here ever replaces it by an empty one. So FORMING goes
//! before anything is served, whether this start wrote IDENTITY or one that a crash ended: beside a
//! FORMING that stayed, an IDENTITY that is lost later would cost all data in silence.
//!
//! # A node of several
//! It makes promises to others before it serves requests, and must neither forget one nor be known under
//! two ids. So the peer port is opened after [`DataDir::formed`], which goes in steps:
//!
//! 1. A blank STANDING. After a crash here the next start mints another id; no other node knows this one.
//! 2. IDENTITY with the id, which no later start changes. After a crash here STANDING is blank, and
//!    no other node was sent anything else.
//! 3. FORMING goes. From here on a lost IDENTITY is damage, and so is a lost STANDING since step 2: neither is
//!    ever taken for that of a new node.
//!
//! A new standing is written beside the old one, synced, renamed over it, and the directory is synced, before
//! anything is said that follows from it. A crash in between leaves the old one, of which everything
//! that was said is true, or the new one, of which nothing was said yet. If a step fails, which of them is on
//! disk is not known: the process must end and read it again.

use std::fs::{self, File, OpenOptions, TryLockError};
use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use stator_catalog::forming::Standing;

mod identity;
mod modes;
mod standing;
#[cfg(test)]
mod tests;

use identity::{FORMAT, HEADING, parse, render};
pub use identity::{Identity, mint_node};
pub use modes::make_private;
pub use standing::StandingFile;

/// The folder in which `dev --tls` keeps its certificates. They are made before the directory is opened.
pub const DEV_CERTIFICATES: &str = "tls";

const OUTDATED: &str = "OUTDATED";

/// A data directory, locked against other processes while this lives.
#[derive(Debug)]
pub struct DataDir {
    path: PathBuf,
    /// `None` while the directory is being made.
    identity: Option<Identity>,
    lock: Arc<File>,
}

/// The directory cannot be served.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// A file operation failed.
    #[error("cannot {action} {path}: check that the path exists, is writable and has space left")]
    Io {
        /// What was tried.
        action: &'static str,
        /// On what.
        path: PathBuf,
        /// Why it failed.
        #[source]
        source: io::Error,
    },
    /// Another process serves it.
    #[error(
        "{path} is in use by another process: stop it, or choose another directory with --data"
    )]
    Locked {
        /// The directory.
        path: PathBuf,
    },
    /// There are files, but no identity.
    #[error(
        "{path} holds {found} but no IDENTITY: it is not a data directory, or that file was lost; \
         choose an empty directory with --data, or restore the file"
    )]
    Foreign {
        /// The directory.
        path: PathBuf,
        /// A file found in it.
        found: String,
    },
    /// IDENTITY does not say what it must.
    #[error("{path} is damaged: {what}")]
    Damaged {
        /// The file.
        path: PathBuf,
        /// What is wrong.
        what: &'static str,
    },
    /// A peer has seen a later state of this node.
    #[error(
        "{path} is an older copy of the disk of this node: another node has seen a later state of it. Only if all nodes are stopped \
         and all their disks are put back, delete its file {OUTDATED}"
    )]
    OlderCopy {
        /// The directory.
        path: PathBuf,
    },
    /// Written by a later program.
    #[error(
        "{path} says format {found}, and this program reads up to {FORMAT}: start the newer \
         stator-node that wrote it, or restore the file if none did"
    )]
    Newer {
        /// The file that says so.
        path: PathBuf,
        /// Its format.
        found: u32,
    },
    /// A file that must be there is not.
    #[error("{path} is missing: without it this node could break a promise that it gave to others")]
    Missing {
        /// The file.
        path: PathBuf,
    },
    /// A file is whole, and yet holds nothing that is known.
    #[error("{path} is not understood: start the newer stator-node that wrote it")]
    Unknown {
        /// The file.
        path: PathBuf,
        /// Why not.
        #[source]
        source: stator_catalog::Error,
    },
    /// The configuration does not say what the directory is.
    #[error("{path} {}", match is_encrypted {
        true => "is encrypted: put its keys back into `encryption`",
        false => "was made without encryption, which cannot be added: take `encryption` out, or replace this node by one with an empty directory",
    })]
    Encryption {
        /// The directory.
        path: PathBuf,
        /// What it is.
        is_encrypted: bool,
    },
    /// No node has begun there.
    #[error("{path} is the data directory of no node: check the configuration")]
    Nobody {
        /// The directory.
        path: PathBuf,
    },
    /// The directory is another node's.
    #[error(
        "{path} belongs to {found}, and not to {wanted}: choose another directory, or start what it belongs to"
    )]
    Other {
        /// The directory.
        path: PathBuf,
        /// Whose it is.
        found: String,
        /// Whose it should be.
        wanted: String,
    },
}

fn io_error(action: &'static str, path: &Path) -> impl FnOnce(io::Error) -> Error {
    let path = path.to_path_buf();
    move |source| Error::Io { action, path, source }
}

impl DataDir {
    /// Opens the directory, creating it if need be, and locks it.
    ///
    /// # Errors
    /// If it cannot be read and written, is in use, is something else, is damaged or too new.
    pub fn open(path: &Path) -> Result<Self, Error> {
        fs::create_dir_all(path).map_err(io_error("create", path))?;
        let lock = lock(path)?;
        modes::mend(path);
        if path.join(OUTDATED).exists() {
            return Err(Error::OlderCopy { path: path.to_path_buf() });
        }
        let identity = identity_in(path)?;
        let dir = Self { path: path.to_path_buf(), identity, lock: Arc::new(lock) };
        if dir.identity.is_none() {
            sync_ancestors(path)?;
            dir.begin_anew()?;
        } else {
            dir.remove_forming()?;
        }
        Ok(dir)
    }

    /// Where it is.
    pub fn path(&self) -> PathBuf {
        self.path.clone()
    }

    /// What the directory is; `None` until [`formed`](Self::formed).
    pub fn identity(&self) -> Option<&Identity> {
        self.identity.as_ref()
    }

    /// Where the Raft log lies.
    pub fn log_path(&self) -> PathBuf {
        self.path.join("log")
    }

    /// Where its keys lie, if it is encrypted.
    pub fn keys_path(&self) -> PathBuf {
        self.path.join("keys")
    }

    /// Refuses a directory that is encrypted and is not to be, or the other way round.
    ///
    /// # Errors
    /// What it is.
    pub fn check_encryption(&self, is_wanted: bool) -> Result<(), Error> {
        match self.identity.as_ref().map(|identity| identity.is_encrypted) {
            Some(is_encrypted) if is_encrypted != is_wanted => {
                Err(Error::Encryption { path: self.path(), is_encrypted })
            }
            Some(_) | None => Ok(()),
        }
    }

    /// Where the tablets lie.
    pub fn store_path(&self) -> PathBuf {
        self.path.join("store")
    }

    /// Where a node of several notes how it stands. There from [`formed`](Self::formed) on.
    pub fn standing(&self) -> StandingFile {
        StandingFile::new(&self.path, Arc::clone(&self.lock))
    }

    /// Refuses a directory that is not of this cluster and node; `None` is a node that is a cluster by itself.
    /// One that has no identity yet fits any node.
    ///
    /// # Errors
    /// Whose it is.
    pub fn check_owner(&self, owner: Option<(&[u8; 16], &str)>) -> Result<(), Error> {
        let Some(identity) = &self.identity else { return Ok(()) };
        let found = identity.name.as_deref().map(|name| (&identity.cluster, name));
        if found == owner {
            return Ok(());
        }
        let words = |owner: Option<(&[u8; 16], &str)>| match owner {
            Some((cluster, name)) => {
                format!("node {name} of cluster {:032x}", u128::from_be_bytes(*cluster))
            }
            None => "a cluster of one (stator-node dev)".to_owned(),
        };
        let (found, wanted) = (words(found), words(owner));
        Err(Error::Other { path: self.path.clone(), found, wanted })
    }

    /// Notes that log and store exist: from here on they must. A node of several stands blank.
    ///
    /// # Errors
    /// If STANDING or IDENTITY cannot be written, or FORMING cannot be removed.
    pub fn formed(&mut self, identity: Identity) -> Result<(), Error> {
        if identity.name.is_some() {
            self.standing().write(&Standing::Blank)?;
        }
        write_synced(&self.path, "IDENTITY", render(&identity).as_bytes())?;
        self.identity = Some(identity);
        self.remove_forming()
    }

    /// From here on a directory without IDENTITY is a damaged one.
    fn remove_forming(&self) -> Result<(), Error> {
        let forming = self.path.join("FORMING");
        let remove = || match fs::remove_file(&forming) {
            Ok(()) => File::open(&self.path)?.sync_all(),
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
            Err(error) => Err(error),
        };
        remove().map_err(io_error("remove", &forming))
    }

    fn begin_anew(&self) -> Result<(), Error> {
        if !self.path.join("FORMING").exists() {
            refuse_foreign(&self.path)?;
            write_synced(&self.path, "FORMING", HEADING.as_bytes())?;
        }
        for path in [self.log_path(), self.store_path(), self.keys_path()] {
            match fs::remove_dir_all(&path) {
                Ok(()) => {}
                Err(error) if error.kind() == io::ErrorKind::NotFound => {}
                Err(error) => return Err(io_error("remove", &path)(error)),
            }
        }
        self.standing().remove()
    }
}

/// What a directory is, whichever process serves it; `None` if nothing yet.
///
/// # Errors
/// If that cannot be read, is damaged or too new.
pub fn identity_in(path: &Path) -> Result<Option<Identity>, Error> {
    let path = path.join("IDENTITY");
    match fs::read_to_string(&path) {
        Ok(text) => parse(&text, &path).map(Some),
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
        Err(error) if error.kind() == io::ErrorKind::InvalidData => {
            Err(Error::Damaged { path, what: "it is not text" })
        }
        Err(error) => Err(io_error("read", &path)(error)),
    }
}

/// Notes that the directory is an older copy, for the peer that knows may restart. Returns the error with which the process ends.
pub(super) fn note_older_copy(path: &Path) -> Error {
    let noted = write_synced(path, OUTDATED, b"");
    noted.err().unwrap_or_else(|| Error::OlderCopy { path: path.to_path_buf() })
}

/// Replaces a file, or makes it: afterwards it is on disk, whole, under its name. There is one writer at a time,
/// so that all files can be begun under one name, which is no sign of anything.
fn write_synced(folder: &Path, name: &str, bytes: &[u8]) -> Result<(), Error> {
    let (path, temporary) = (folder.join(name), folder.join("IDENTITY.new"));
    let write = || -> io::Result<()> {
        let mut file = File::create(&temporary)?;
        file.write_all(bytes)?;
        file.sync_all()?;
        fs::rename(&temporary, &path)?;
        File::open(folder)?.sync_all()
    };
    write().map_err(io_error("write", &path))
}

/// Makes the directory's own name durable, and those of the directories above it, any of which may have
/// been made by this start or by one that a crash ended. Without it a power loss takes the whole
/// directory, however well its files were synced.
fn sync_ancestors(path: &Path) -> Result<(), Error> {
    let path = path.canonicalize().map_err(io_error("find", path))?;
    for ancestor in path.ancestors().skip(1) {
        match File::open(ancestor).and_then(|directory| directory.sync_all()) {
            Ok(()) => {}
            // A process that may not read a directory has not made one in it.
            Err(error) if error.kind() == io::ErrorKind::PermissionDenied => {}
            Err(error) => return Err(io_error("sync", ancestor)(error)),
        }
    }
    Ok(())
}

fn lock(path: &Path) -> Result<File, Error> {
    let lock_path = path.join("LOCK");
    let file = OpenOptions::new()
        .create(true)
        .truncate(false)
        .write(true)
        .open(&lock_path)
        .map_err(io_error("write to", &lock_path))?;
    match file.try_lock() {
        Ok(()) => Ok(file),
        Err(TryLockError::WouldBlock) => Err(Error::Locked { path: path.to_path_buf() }),
        Err(TryLockError::Error(source)) => Err(io_error("lock", &lock_path)(source)),
    }
}

/// A directory without IDENTITY must hold nothing: whatever is there is not ours to overwrite. What the file system
/// itself has in its root is not data: ext4 makes `lost+found`, which only root may look into.
fn refuse_foreign(path: &Path) -> Result<(), Error> {
    let entries = fs::read_dir(path).map_err(io_error("list", path))?;
    for entry in entries {
        let entry = entry.map_err(io_error("list", path))?;
        let name = entry.file_name();
        let is_ours = name == "LOCK" || name == "IDENTITY.new" || name == DEV_CERTIFICATES;
        let is_directory = || entry.file_type().is_ok_and(|kind| kind.is_dir());
        if !(is_ours || name == "lost+found" && is_directory()) {
            let found = name.to_string_lossy().into_owned();
            return Err(Error::Foreign { path: path.to_path_buf(), found });
        }
    }
    Ok(())
}
