//! What was written for the first release: its values render today's chart, and today's API server takes its objects.

use crate::chart::{CHART, copy, helm, run};
use crate::namespace::in_namespace;

const RELEASED: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../operator/tests/released");

#[tokio::test]
async fn the_first_values_still_render_the_chart() {
    in_namespace("e2e-values", async |_| {
        let values = format!("--values={RELEASED}/values.yaml");
        let rendered = helm(&["template", "stator", CHART, &values]);
        // Each value shows: none is taken and ignored.
        for shown in [
            "namespace: billing",
            "replicas: 1",
            "registry.example/stator/operator:0.1.0",
            "imagePullPolicy: Always",
            "memory: 128Mi",
            "info,stator_operator=debug",
            "registry.example/stator/node:0.1.0",
            "storageClassName: fast-ssd",
            "value: \"false\"",
            "name: registry",
            "kind: ServiceMonitor",
            "kind: PodMonitor",
            "kind: PrometheusRule",
            "release: prometheus",
        ] {
            assert!(rendered.contains(shown), "{shown}");
        }
        assert_eq!(rendered.matches("- name: registry").count(), 2, "of operator and nodes");
        assert!(!rendered.contains("kind: CustomResourceDefinition"), "crds: false");
    })
    .await;
}

#[tokio::test]
async fn the_first_objects_are_still_accepted() {
    in_namespace("e2e-released", async |namespace| {
        let file = format!("{RELEASED}/objects.yaml");
        let home = format!("--namespace={}", namespace.name);
        run(
            "kubectl",
            &["create", "--dry-run=server", "--validate=strict", &home, "--filename", &file],
        );
    })
    .await;
}

#[tokio::test]
async fn a_version_with_a_plus_makes_labels_that_kubernetes_takes() {
    in_namespace("e2e-version", async |_| {
        let chart = copy();
        let path = chart.path().join("Chart.yaml");
        let text = std::fs::read_to_string(&path).expect("a chart has it");
        let text =
            text.replace(concat!("ersion: ", env!("CARGO_PKG_VERSION")), "ersion: 0.1.0+build.7");
        assert!(text.contains("\nversion: 0.1.0+build.7\nappVersion: 0.1.0+build.7\n"), "{text}");
        std::fs::write(&path, text).expect("it can be written");
        let chart = chart.path().to_str().expect("a path is a text");
        let rendered = tempfile::NamedTempFile::new().expect("a file can be made");
        std::fs::write(&rendered, helm(&["template", "stator", chart])).expect("it can be written");
        let file = format!("--filename={}", rendered.path().display());
        run("kubectl", &["apply", "--server-side", "--force-conflicts", "--dry-run=server", &file]);
    })
    .await;
}
