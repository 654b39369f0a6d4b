//! Checks the table of layers in the header of the crate against its sources.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::Path;

const ENTRY_POINTS: [&str; 7] =
    ["admin", "backups", "declared", "items", "serve", "tables", "tasks"];

/// The code of a file, or of all files below a folder, without comments.
fn code(path: &Path) -> String {
    match fs::read_dir(path) {
        Ok(entries) => entries.map(|entry| code(&entry.unwrap().path())).collect(),
        Err(_) => {
            let text = fs::read_to_string(path).unwrap_or_default();
            text.lines().filter(|line| !line.trim_start().starts_with("//")).collect()
        }
    }
}

/// The first names of the paths that begin with `crate::`.
fn named(code: &str) -> BTreeSet<&str> {
    let paths = code.split("crate::").skip(1).flat_map(|rest| match rest.strip_prefix('{') {
        Some(list) => list.split(';').next().unwrap().split(',').collect(),
        None => vec![rest],
    });
    paths
        .filter_map(|it| it.trim().split(|it: char| !it.is_alphanumeric() && it != '_').next())
        .collect()
}

/// For each module of the crate, the others that it uses.
fn uses() -> BTreeMap<String, BTreeSet<String>> {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("src");
    let stem =
        |entry: fs::DirEntry| entry.path().file_stem().unwrap().to_string_lossy().into_owned();
    let mut modules: BTreeSet<_> =
        fs::read_dir(&root).unwrap().map(|it| stem(it.unwrap())).collect();
    modules.retain(|name| name != "lib" && name != "layers");
    let others = |name: &String| {
        let code = code(&root.join(format!("{name}.rs"))) + &code(&root.join(name));
        let named = named(&code);
        modules.iter().filter(|it| *it != name && named.contains(it.as_str())).cloned().collect()
    };
    modules.iter().map(|name| (name.clone(), others(name))).collect()
}

#[test]
fn features_use_only_the_base_and_the_base_uses_no_feature() {
    let uses = uses();
    assert!(uses["tasks"].contains("archive") && uses["archive"].contains("base"), "{uses:?}");
    for (module, others) in uses.iter().filter(|it| !ENTRY_POINTS.contains(&it.0.as_str())) {
        let is_allowed = |other: &&String| {
            *other == "base" || (module.as_str(), other.as_str()) == ("transfer", "archive")
        };
        let wrong: Vec<_> = others.iter().filter(|other| !is_allowed(other)).collect();
        assert!(wrong.is_empty(), "{module} uses {wrong:?}: move what they share to the base");
    }
}

#[test]
fn no_modules_form_a_cycle() {
    let mut left = uses();
    while let Some((leaf, _)) = left.iter().find(|it| it.1.iter().all(|it| !left.contains_key(it)))
    {
        left.remove(&leaf.clone());
    }
    assert!(left.is_empty(), "{left:#?}");
}
