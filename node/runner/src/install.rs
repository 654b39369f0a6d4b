//! Copies this program into a folder, with its loader and its libraries. From there it runs in any image, whatever C library that has.

use std::collections::BTreeSet;
use std::path::Path;
use std::{env, fs, io};

/// Makes `stator-node`, `ld.so` and the libraries in a folder. Only on Linux.
///
/// # Errors
/// If a file cannot be read or written.
pub fn install(folder: &Path) -> io::Result<()> {
    fs::create_dir_all(folder)?;
    fs::copy(env::current_exe()?, folder.join("stator-node"))?;
    let maps = fs::read_to_string("/proc/self/maps")?;
    let mapped: BTreeSet<&str> =
        maps.lines().filter_map(|line| line.get(line.find('/')?..)).collect();
    for path in mapped {
        let name = path.rsplit('/').next().unwrap_or_default();
        if name.contains(".so") {
            fs::copy(path, folder.join(if name.starts_with("ld-") { "ld.so" } else { name }))?;
        }
    }
    Ok(())
}
