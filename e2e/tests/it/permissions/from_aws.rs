//! The scenarios of `e2e/clients/rights.py`, on three nodes that check signatures.

use serde_json::json;
use stator_e2e::client::ACCESS_KEY;
use stator_e2e::cluster::Cluster;
use stator_e2e::provider::{ISSUER, Provider, ROLE, ROLE_ID};
use stator_e2e::wait::{eventually, until_ok};

use super::LIMIT;
use crate::clients::{client_programs, output_with, repository};
use crate::released;

/// The node that the scenarios use. Another one leads the catalog, and does the jobs.
const NODE: usize = 2;

async fn in_own_account() -> Cluster {
    Cluster::start_configured(3, "account: '012345678901'\n").await
}

async fn run(cluster: &mut Cluster, scenarios: &[&str]) {
    let (provider, objects) = (Provider::new(), cluster.site(0).path().join("objects"));
    std::fs::create_dir(&objects).expect("there is room");
    until_ok(LIMIT, async || cluster.try_admin(NODE, "lead p0 node-0").await).await;
    provider.trust(cluster, "").await;
    cluster.admin(NODE, &format!("object-store put default file://{}", objects.display())).await;
    let cli = cluster.admin_cli(NODE).into_std();
    let admin = [cli.get_program()].into_iter().chain(cli.get_args());
    let variables = [
        ("AWS_ACCESS_KEY_ID", ACCESS_KEY.0),
        ("AWS_SECRET_ACCESS_KEY", ACCESS_KEY.1),
        ("ADMIN", &json!(admin.map(|word| word.to_string_lossy()).collect::<Vec<_>>()).to_string()),
        ("OBJECTS", &objects.to_string_lossy()),
        ("ROLE", ROLE),
        ("ROLE_ID", ROLE_ID),
        ("PROVIDER", ISSUER.trim_start_matches("https://")),
        ("TOKEN", &provider.token(&[])),
    ];
    let script = repository().join("e2e/clients/rights.py").display().to_string();
    let endpoint = format!("http://{}", cluster.addresses().get(NODE).expect("it has three nodes"));
    let arguments = [&[&*script], scenarios].concat();
    output_with(&client_programs().join("python"), &arguments, &endpoint, &variables).await;
}

/// The lines of the audit logs with all these words.
fn audited(cluster: &mut Cluster, words: &[&str]) -> Vec<String> {
    let log: String = (0..cluster.size()).map(|at| cluster.site(at).log()).collect();
    let has_all =
        |line: &&str| line.contains(" audit: ") && words.iter().all(|it| line.contains(it));
    log.lines().filter(has_all).map(str::to_owned).collect()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn keys_and_roles_get_no_right_in_silence_and_each_denial_is_audited_or_counted() {
    let mut cluster = in_own_account().await;
    run(&mut cluster, &["keys", "roles"]).await;
    let written = audited(&mut cluster, &["allowed=false", r#"statement="Never""#]).len();
    assert!((10..100).contains(&written), "{written}");
    eventually("the other denials to be counted", LIMIT, async || {
        let count =
            |line: &String| line.split_once(" count=")?.1.split(' ').next()?.parse::<usize>().ok();
        let left_out: usize =
            audited(&mut cluster, &["more requests denied"]).iter().filter_map(count).sum();
        (written + left_out == 100).then_some(())
    })
    .await;
    for words in [&["allowed=true", "assumer="], &["allowed=false", "user/gateway"]] {
        assert_ne!(audited(&mut cluster, &[r#""sts:AssumeRole""#, words[0], words[1]]), [""; 0]);
    }
    cluster.assert_sound();
}

// Rule: policy.lists
// Rule: policy.restore
// Rule: policy.s3
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn arns_lists_restores_and_jobs_are_judged_as_in_aws() {
    let mut cluster = in_own_account().await;
    run(&mut cluster, &["accounts", "backups", "transfers"]).await;
    assert_ne!(audited(&mut cluster, &["/import/", "table/payments", "allowed=false"]), [""; 0]);
    cluster.assert_sound();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_policy_from_before_the_upgrade_keeps_its_rights_until_its_text_changes() {
    let mut cluster = Cluster::start(3).await;
    released::continue_from(&released::folder().join("698c14bd"), &mut cluster).await;
    run(&mut cluster, &["upgrade"]).await;
    cluster.assert_sound();
}
