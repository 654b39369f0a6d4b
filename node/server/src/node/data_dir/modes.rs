//! Who may read a data directory: its owner alone, for the secrets of access keys are in log and store.
//!
//! Whatever is made there is private by the umask of the process ([`make_private`]), since log and store make files
//! themselves. A directory that is older, or was copied, is mended when a node starts on it.
//!
//! On Kubernetes a volume can belong to a group: the kubelet says so by the setgid bit of its root, gives it all that is there,
//! and may look at the root alone from then on. Such a group keeps what it has. And what belongs to another user cannot be
//! changed; the node starts nevertheless.

use std::fs::{self, DirEntry, Permissions};
use std::io;
use std::os::unix::fs::PermissionsExt;
use std::path::Path;

use rustix::fs::Mode;

const SET_GROUP: u32 = 0o2000;
const GROUP_AND_OTHERS: u32 = 0o077;
const OTHERS: u32 = 0o007;

/// What this process makes from now on is for its owner alone.
pub fn make_private() {
    rustix::process::umask(Mode::RWXG | Mode::RWXO);
}

/// Takes from others what they may do in a directory, and says so if there was anything.
pub(super) fn mend(path: &Path) {
    match take_back(path) {
        Ok(0) => {}
        Ok(count) => {
            tracing::info!(path = %path.display(), count, "others could read the data directory, and cannot any more");
        }
        Err(error) => {
            tracing::warn!(path = %path.display(), %error, "others can read in the data directory, and this process may not change that");
        }
    }
}

/// How many files and directories were open to others; the last error, if some still are.
fn take_back(root: &Path) -> io::Result<usize> {
    let is_of_group = fs::metadata(root)?.permissions().mode() & SET_GROUP != 0;
    let denied = if is_of_group { OTHERS } else { GROUP_AND_OTHERS };
    let (mut count, mut failed) = (0, None);
    let mut left = vec![root.to_path_buf()];
    while let Some(path) = left.pop() {
        match close(&path, denied) {
            Ok(was_open) => count += usize::from(was_open),
            Err(error) => failed = Some(error),
        }
        // No directory, or one of the file system's own that this process may not look into.
        let Ok(entries) = fs::read_dir(&path) else { continue };
        // What a link leads to does not belong to the directory.
        let is_link = |entry: &DirEntry| entry.file_type().is_ok_and(|kind| kind.is_symlink());
        left.extend(entries.flatten().filter(|entry| !is_link(entry)).map(|entry| entry.path()));
    }
    failed.map_or(Ok(count), Err)
}

/// Closes a file or directory; whether it was open.
fn close(path: &Path, denied: u32) -> io::Result<bool> {
    let mode = fs::metadata(path)?.permissions().mode();
    let is_open = mode & denied != 0;
    if is_open {
        fs::set_permissions(path, Permissions::from_mode(mode & !denied))?;
    }
    Ok(is_open)
}
