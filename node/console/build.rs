//! Lists the files of `web`, so that the program contains them.

use std::path::{Path, PathBuf};
use std::{env, fs, io};

fn files(folder: &Path, all: &mut Vec<PathBuf>) -> io::Result<()> {
    for entry in fs::read_dir(folder)? {
        let path = entry?.path();
        if path.is_dir() {
            files(&path, all)?;
        } else if path
            .extension()
            .is_some_and(|it| ["html", "css", "js", "svg"].iter().any(|known| it == *known))
        {
            all.push(path);
        }
    }
    Ok(())
}

fn main() -> io::Result<()> {
    println!("cargo::rerun-if-changed=web");
    let mut all = Vec::new();
    files(Path::new("web"), &mut all)?;
    all.sort();
    let entry = |path| {
        format!(r#"({path:?}, include_str!(concat!(env!("CARGO_MANIFEST_DIR"), "/", {path:?})))"#)
    };
    let list: Vec<_> = all.iter().map(entry).collect();
    let folder = PathBuf::from(env::var_os("OUT_DIR").unwrap_or_default());
    fs::write(folder.join("assets.rs"), format!("&[{}]", list.join(",")))
}
