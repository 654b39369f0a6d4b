//! The CustomResourceDefinitions in the repository and their reference match the types.

use std::path::Path;

use stator_admin::{API_VERSION, KIND, read};
use stator_operator::kinds::files;

#[test]
fn the_definitions_in_the_repository_are_those_of_the_types() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("..");
    for (path, text) in files() {
        let there = std::fs::read_to_string(root.join(&path)).unwrap_or_default();
        assert!(
            there == text,
            "{path} is out of date: run `cargo run -p stator-operator --bin crdgen`"
        );
    }
}

#[test]
fn the_chart_has_the_version_of_the_programs() {
    let (chart, version) =
        (include_str!("../../../charts/stator/Chart.yaml"), env!("CARGO_PKG_VERSION"));
    assert!(
        chart.contains(&format!("\nversion: {version}\nappVersion: {version}\n")),
        "run `cargo run -p stator-operator --bin crdgen`"
    );
}

#[test]
fn a_folder_of_manifests_for_dev_may_have_objects_of_every_kind() {
    let definitions: Vec<_> =
        files().into_iter().filter(|(path, _)| path.starts_with("crds/")).collect();
    let lines = definitions.iter().flat_map(|(_, text)| text.lines());
    let kinds: Vec<_> = lines.filter_map(|line| line.strip_prefix("    kind: ")).collect();
    assert!(kinds.contains(&"AccessKey"), "{kinds:?}");
    for kind in kinds.into_iter().filter(|kind| ![KIND, "Trigger"].contains(kind)) {
        let text = format!("{{apiVersion: {API_VERSION}, kind: {kind}}}");
        assert_eq!(read("other.yaml", text.as_bytes()).unwrap().remarks.len(), 1);
    }
}
