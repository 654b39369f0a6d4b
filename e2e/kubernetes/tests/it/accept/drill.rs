//! The drill of a lost cluster, from its page.

use std::fs;

use crate::bucket::Bucket;
use crate::chart::run;
use crate::namespace::in_namespace;

const REPOSITORY: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../..");

/// The blocks of the drill in this language, joined.
fn blocks(language: &str) -> String {
    let page =
        fs::read_to_string(format!("{REPOSITORY}/docs/operations/lost-cluster-on-kubernetes.md"));
    let (page, mark) = (page.expect("it is there"), format!("{language} drill\n"));
    page.split("```").filter_map(|block| block.strip_prefix(&mark)).collect()
}

#[tokio::test]
async fn the_drill_of_30_tables_works_as_it_stands() {
    in_namespace("stator-drill", async |namespace| {
        // The drill creates it.
        namespace.delete().await;
        let bucket = Bucket::start(namespace).await;
        let script = format!(
            "export PATH={REPOSITORY}/.venv/bin:$PATH AWS_ACCESS_KEY_ID=testing AWS_SECRET_ACCESS_KEY=testing\n\
             STORE='uri: \"s3://backups/drill\", region: us-east-1, endpoint: {}'\n{}",
            bucket.manifest()["spec"]["endpoint"],
            blocks("sh")
        );
        let printed = run("timeout", &["900", "bash", "-euc", &script]);
        assert!(printed.contains("different counters: 1"), "{printed}");
        assert_eq!(printed, blocks("text"));
    })
    .await;
}
