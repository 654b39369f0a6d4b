//! A Migration, and `kubectl stator migrate`, between tables of a database that serves only TLS.

use serde_json::{Value, json};

use crate::namespace::{Namespace, in_namespace, table};
use crate::plugin::Shell;
use crate::pool;

/// Applies the Migration, and waits for a phase. Returns its row of `kubectl get`.
async fn apply(namespace: &Namespace, shell: &Shell, migration: &Value, phase: &str) -> String {
    namespace.apply(migration).await.expect("it is valid");
    shell
        .run(&format!(
            "kubectl wait migration/notes --for=jsonpath={{.status.phase}}={phase} --timeout=3m"
        ))
        .await;
    shell.run("kubectl get migrations --output wide").await
}

#[tokio::test]
async fn a_migration_follows_survives_pruning_and_cuts_over_and_back() {
    in_namespace("e2e-migration", async |namespace| {
        let (shell, mut nodes) = (Shell::new(namespace).await, pool::with_disks_of(""));
        nodes["spec"]["storage"] = json!({"size": "1Gi"});
        nodes["spec"]["clientTls"] = json!({"allowPlain": false});
        let mut notes = table("notes");
        for object in [&nodes, &notes] {
            namespace.apply(object).await.expect("it is valid");
        }
        namespace.until_ready("Table", "notes").await;
        shell.prints("(echo id; seq 500) | kubectl stator load notes -", "500 items").await;
        let mut migration = json!({
            "apiVersion": "stator.dev/v1alpha1",
            "kind": "Migration",
            "metadata": {"name": "notes"},
            "spec": {"tables": ["notes=moved"], "storage": {"size": "1Gi"}},
        });
        let row = apply(namespace, &shell, &migration, "Failed").await;
        assert!(row.contains("table notes: the source has no stream"), "{row}");
        notes["spec"]["streamSpecification"] =
            json!({"streamEnabled": true, "streamViewType": "NEW_IMAGE"});
        namespace.apply(&notes).await.expect("it is valid");
        let sides = format!("--from namespace:{0} --to namespace:{0}", namespace.name);
        namespace.until_ready("Table", "notes").await;
        shell.run(&format!("kubectl stator migrate plan {sides} notes=planned")).await;
        println!("{}", apply(namespace, &shell, &migration, "Following").await);
        let lag =
            shell.run("kubectl get migration/notes --output jsonpath={.status.lagSeconds}").await;
        assert!(lag.parse::<u32>().is_ok(), "{lag}");

        shell.run("kubectl delete migration/notes --cascade=foreground").await;
        shell.run(r#"kubectl stator sql "DELETE FROM notes WHERE id = '7'""#).await;
        migration["spec"]["cutover"] = json!({"attempt": 1, "quietSeconds": 1, "reverse": true});
        apply(namespace, &shell, &migration, "Reversed").await;
        shell.run(r#"kubectl stator sql "DELETE FROM moved WHERE id = '8'""#).await;
        migration["spec"]["cutover"] = json!({"attempt": 2, "quietSeconds": 1, "back": true});
        apply(namespace, &shell, &migration, "CutBack").await;
        namespace.until_ready("Migration", "notes").await;
        shell.prints("kubectl stator dump notes | wc -l", "498").await;
        shell
            .run("diff <(kubectl stator dump notes | sort) <(kubectl stator dump moved | sort)")
            .await;

        shell
            .run("sed s/planned/moved/ stator-migration/tables.yaml | kubectl apply --filename -")
            .await;
        namespace.until_ready("Table", "moved").await;
        shell.prints(&format!("kubectl stator migrate verify {sides} notes=moved"), "498").await;
    })
    .await;
}
