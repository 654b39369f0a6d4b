//! The corpus of manifests under `testdata/`, each with its verdict in `testdata/verdicts.txt`.
//!
//! `good` and `bad` are for every reader of these objects, an API server's included; what is in
//! `unread` is refused as a file, before there is an object to judge. What is `tolerated` an API server refuses; nodes took it
//! before they knew, and say so. With the environment variable
//! STATOR_REWRITE=1 the verdicts are written into the file.

use std::fmt::Write as _;
use std::path::{Path, PathBuf};

use stator_admin::{DeclaredTable, File, Manifest, check_unique, read};
use stator_model::scaling::{Dimension, ScalableTarget};
use stator_model::{
    Billing, Encryption, GlobalIndex, KeyAttribute, LocalIndex, TableClass, TableDefinition,
    TableSettings,
};

fn testdata() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("testdata")
}

fn list(folder: &str) -> Vec<String> {
    let entries = std::fs::read_dir(testdata().join(folder)).expect("a folder of the corpus");
    let name = |entry: std::fs::DirEntry| entry.file_name().into_string().expect("a plain name");
    let mut files: Vec<_> =
        entries.map(|entry| format!("{folder}/{}", name(entry.expect("an entry")))).collect();
    files.sort();
    files
}

fn verdict(file: &str) -> Result<String, String> {
    let bytes = std::fs::read(testdata().join(file)).expect("a file of the corpus");
    let File { manifests, remarks, .. } = read(file, &bytes).map_err(|error| error.to_string())?;
    check_unique(&manifests).map_err(|error| error.to_string())?;
    let remarks = remarks.iter().map(|it| format!("{}: {}", it.place, it.text));
    let lines: Vec<String> = manifests.iter().map(describe).chain(remarks).collect();
    Ok(lines.join("\n"))
}

fn describe(manifest: &Manifest) -> String {
    let DeclaredTable { name, definition, min_partitions } = &manifest.table;
    let TableDefinition {
        key_schema,
        local_indexes,
        global_indexes,
        stream,
        expiry_attribute,
        billing,
        warm: _,
        settings,
    } = definition;
    let key: Vec<String> = key_schema.attributes().map(attribute).collect();
    let billing = match billing {
        Billing::PayPerRequest => "on demand".to_owned(),
        Billing::Provisioned { read, write } => format!("{read} to read, {write} to write"),
    };
    let settings = describe_settings(settings);
    let partitions =
        min_partitions.map(|count| format!(", at least {count} partitions")).unwrap_or_default();
    let key = key.join(", ");
    let index = |index: &LocalIndex| {
        format!(", {} by {} holding {:?}", index.name, attribute(&index.sort), index.projection)
    };
    let stream = stream.map(|view| format!(", streams {}", view.name())).unwrap_or_default();
    let expiry = expiry_attribute.as_ref().map(|attribute| format!(", expires by {attribute}"));
    let expiry = expiry.unwrap_or_default();
    let indexes: String = local_indexes.iter().map(index).collect();
    let global = |index: &GlobalIndex| {
        let keys: Vec<String> = index.key_schema.attributes().map(attribute).collect();
        let (name, keys, billing) = (&index.name, keys.join(", "), index.billing);
        format!(", {name} by key {keys} holding {:?} for {billing:?}", index.projection)
    };
    let indexes = indexes + &global_indexes.iter().map(global).collect::<String>();
    format!(
        "{}: table {name}: key {key}{indexes}; {billing}{settings}{stream}{expiry}{partitions}",
        manifest.place
    )
}

fn describe_settings(settings: &TableSettings) -> String {
    let TableSettings {
        class,
        deletion_protection,
        on_demand,
        encryption,
        tags,
        max_partition_bytes,
        auto_scaling,
        recovery,
        ..
    } = settings;
    let mut settings = if *deletion_protection { ", protected" } else { "" }.to_owned();
    if let Encryption::Kms { key } = encryption {
        let _ = write!(settings, ", under the KMS key {}", key.as_deref().unwrap_or("managed"));
    }
    if let Some(bytes) = max_partition_bytes {
        let _ = write!(settings, ", partitions of {bytes} bytes");
    }
    if let Some(days) = recovery {
        let _ = write!(settings, ", recovery for {} days", days.get());
    }
    if *class != TableClass::Standard {
        let _ = write!(settings, ", {}", class.name());
    }
    for (cap, what) in [(on_demand.read, "read"), (on_demand.write, "write")] {
        if let Some(units) = cap {
            let _ = write!(settings, ", at most {units} to {what}");
        }
    }
    for (Dimension { index, access }, target) in &auto_scaling.0 {
        let ScalableTarget { min, max, suspended, policy, declared_units, .. } = target;
        let (of, held) = (index.as_deref().unwrap_or("the table"), suspended.scale_out);
        let _ = write!(
            settings,
            ", {access:?} of {of} from {declared_units:?} within {min} to {max}, held: {held}, by {policy:?}"
        );
    }
    for (key, value) in tags.iter() {
        let _ = write!(settings, ", {key:?} is {value:?}");
    }
    settings
}

fn attribute(attribute: &KeyAttribute) -> String {
    format!("{} {}", attribute.name, attribute.key_type.name())
}

#[test]
fn every_file_of_the_corpus_has_its_verdict() {
    let mut verdicts = String::new();
    for (folder, accepted) in
        [("good", true), ("tolerated", true), ("bad", false), ("unread", false)]
    {
        for file in list(folder) {
            let found = verdict(&file);
            assert_eq!(found.is_ok(), accepted, "{file}: {found:?}");
            let (Ok(text) | Err(text)) = found;
            assert!(text.lines().all(|line| line.starts_with(&file)), "{file}: {text}");
            let _ = writeln!(verdicts, "{text}");
        }
    }
    let path = testdata().join("verdicts.txt");
    if std::env::var_os("STATOR_REWRITE").is_some_and(|value| value == "1") {
        std::fs::write(&path, verdicts).expect("verdicts can be written");
        return;
    }
    let written = std::fs::read_to_string(&path).expect("the verdicts are there");
    let mut wrong = String::new();
    for line in written.lines().filter(|line| !verdicts.lines().any(|found| found == *line)) {
        let _ = writeln!(wrong, "- {line}");
    }
    for line in verdicts.lines().filter(|line| !written.lines().any(|old| old == *line)) {
        let _ = writeln!(wrong, "+ {line}");
    }
    assert!(wrong.is_empty(), "verdicts differ:\n{wrong}");
}
