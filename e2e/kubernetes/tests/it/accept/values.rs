//! Values of the chart: mistyped ones, those of a parent chart, and a namespace that is gone.

use std::fs;
use std::process::Command;

use serde_json::{Value, json};

use crate::backups::apply;
use crate::chart::{CHART, Release, helm, run};
use crate::namespace::{in_namespace, table};
use crate::operator;
use crate::step::step;

#[tokio::test]
async fn a_mistyped_field_of_a_default_is_refused() {
    in_namespace("e2e-values", async |_| {
        for (value, refusal) in [
            ("defaultPool.encrytion.keys[0].name=a", "defaultPool has no field encrytion"),
            ("defaultPool.tolerations[0].kye=a", "defaultPool.tolerations has no field kye"),
            (
                "defaultObjectStore.uri=s3://a,defaultObjectStore.limits.uplaodEvery=1s",
                "no field uplaodEvery",
            ),
        ] {
            let output = Command::new("helm").args(["template", CHART, "--set", value]).output();
            let complaint =
                String::from_utf8(output.expect("there is helm").stderr).expect("a text");
            assert!(complaint.contains(refusal), "{value}: {complaint}");
        }
        helm(&[
            "template",
            CHART,
            "--set",
            "defaultPool.nodeSelector.any=a,defaultPool.zones={a,b,c}",
        ]);
    })
    .await;
}

#[tokio::test]
async fn as_a_subchart_it_takes_the_usual_settings_of_pods() {
    in_namespace("e2e-subchart", async |_| {
        let parent = tempfile::tempdir().expect("a folder can be made");
        let path = parent.path().to_str().expect("a path is a text");
        let digest = format!("sha256:{}", "a".repeat(64));
        let operator = json!({
            "image": {"digest": digest},
            "priorityClassName": "urgent",
            "affinity": {"podAntiAffinity": {}},
            "podLabels": {"team": "shop", "app.kubernetes.io/name": "other"},
            "podAnnotations": {"example.com/a": "b"},
        });
        let own = json!({"enabled": true, "operator": operator, "serviceMonitor": true, "podMonitor": true});
        let needs = json!([{"name": "stator", "version": "*", "condition": "stator.enabled"}]);
        let chart = json!({"apiVersion": "v2", "name": "platform", "version": "1.0.0", "dependencies": needs});
        for (name, text) in [("Chart.yaml", chart), ("values.yaml", json!({"stator": own}))] {
            fs::write(parent.path().join(name), text.to_string()).expect("it can be written");
        }
        fs::create_dir(parent.path().join("charts")).expect("it can be made");
        run("cp", &["--recursive", CHART, &format!("{path}/charts/stator")]);
        let objects = |file: &str| -> Vec<Value> {
            let only = format!("--show-only=charts/stator/templates/{file}");
            let text = helm(&["template", path, "--namespace=home", &only]);
            serde_saphyr::from_multiple(&text).expect("it is YAML")
        };
        assert!(objects("monitor.yaml").iter().all(|it| it["metadata"]["namespace"] == "home"));
        let all = objects("operator.yaml");
        let pod = &all.iter().find(|it| it["kind"] == "Deployment").expect("it has one")["spec"]["template"];
        let (metadata, spec) = (&pod["metadata"], &pod["spec"]);
        assert_eq!(metadata["labels"]["team"], "shop");
        assert_eq!(metadata["labels"]["app.kubernetes.io/name"], "stator");
        assert_eq!(metadata["annotations"]["example.com/a"], "b");
        assert!(spec["priorityClassName"] == "urgent" && spec["affinity"] == operator["affinity"]);
        assert!(spec["containers"][0]["image"].to_string().contains(&format!("@{digest}")));
        assert_eq!(helm(&["template", path, "--set=stator.enabled=false"]).trim(), "");
    })
    .await;
}

#[tokio::test]
async fn the_other_namespaces_are_served_when_the_first_is_gone() {
    in_namespace("e2e-second", async |namespace| {
        let Release { name, home, values } = Release::installed();
        let upgrade = ["upgrade", &name, CHART, &home, &values, "--wait", "--timeout=3m"];
        run("kubectl", &["create", "namespace", "e2e-first"]);
        let both = [&upgrade[..], &["--set=watchNamespaces={e2e-first,e2e-second}"]].concat();
        step("the operator watches two namespaces", async { helm(&both) }).await;
        run("kubectl", &["delete", "namespace", "e2e-first"]);
        operator::restart(namespace).await;
        apply(namespace, &[table("notes")]).await;
        namespace.until_ready("Table", "notes").await;
        let counters = operator::counters(namespace, &operator::leader(namespace).await).await;
        assert!(counters.sum("stator_operator_watch_failures_total", "kind=\"Table\"") > 0.0);
        step("it watches all again", async { helm(&upgrade) }).await;
    })
    .await;
}
