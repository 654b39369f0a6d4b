//! What a sidecar may do, and which programs may use it.

use std::net::SocketAddr;

use serde_json::json;
use stator_e2e::certificates::Authority;
use stator_e2e::client::until_gone;
use stator_e2e::cluster::{CLUSTER, Cluster, free_addresses};
use stator_e2e::provider::Provider;
use stator_e2e::site::Site;
use stator_e2e::wait::eventually;

use super::{LIMIT, SIGNED, Sidecar, cluster, get};
use crate::client_tls::programs;
use crate::clients::{client_programs, output_of, output_with, repository};

const SHOP: (&str, &str) = ("shop-application", "the-secret-of-the-shop");
const DENIED: &str = "AccessDeniedException";

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn real_clients_need_neither_keys_nor_certificates_of_the_cluster() {
    let (authority, files, host) =
        (Authority::new(), tempfile::tempdir().unwrap(), free_addresses(1)[0]);
    let address = SocketAddr::from((host, 17_400));
    let file = |name: &str| files.path().join(name).display().to_string();
    authority.issue(CLUSTER, "clients", host, files.path());
    let tls = format!(
        "clientTls: {{certificate: {}, key: {}, listen: \"{address}\"}}\n",
        file("tls.crt"),
        file("tls.key")
    );
    let (mut cluster, provider) = (Cluster::start_configured(1, &tls).await, Provider::new());
    let token = provider.save("token", &provider.token(&[]));
    let role = format!("--role shop --token-file {}", token.display());
    let site = || Site::of_sidecar(&format!("https://{address}"));
    let sidecar = Sidecar::at(site(), &format!("{role} --authority {}", file("ca.crt"))).await;

    let list = ("ListTables", json!({}));
    let refused = sidecar.call(list.0, &list.1).await;
    assert!(
        refused.is_error("UnrecognizedClientException", "cannot assume the role"),
        "{refused:?}"
    );
    provider.trust(&cluster, "").await;
    sidecar.until(&list, |it| it.status == 200).await;

    let distrustful = Sidecar::at(site(), &role).await;
    let clients = async {
        let (client, endpoint) = (sidecar.client(), sidecar.node.endpoint());
        for (program, arguments) in programs() {
            let arguments: Vec<&str> = arguments.iter().map(String::as_str).collect();
            let keys = [("AWS_ACCESS_KEY_ID", "any"), ("AWS_SECRET_ACCESS_KEY", "any")];
            output_with(&program, &arguments, &endpoint, &keys).await;
            for table in client.list_tables().send().await.unwrap().table_names() {
                client.delete_table().table_name(table).send().await.unwrap();
                until_gone(&client, table).await;
            }
        }
    };
    let (refused, ()) = tokio::join!(distrustful.call(list.0, &list.1), clients);
    assert!(refused.is_error("ServiceUnavailable", "whose log says why"), "{refused:?}");
    assert!(distrustful.site.log().contains("invalid peer certificate"));
    cluster.assert_sound();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_cache_keeps_nothing_from_a_policy_or_the_audit_log() {
    let (mut cluster, files) = (cluster(1, "audit: {reads: [secrets]}\n").await, Provider::new());
    stator_e2e::client::make_table(
        &cluster.retrying_client(),
        "secrets",
        stator_e2e::writers::PK,
        None,
    )
    .await;
    cluster.put_access_key(SHOP).await;
    let sidecar = Sidecar::with_key(&cluster, SHOP, "").await;
    let allow = async |condition| {
        let statement = json!({"Effect": "Allow", "Action": "dynamodb:GetItem", "Resource": "*", "Condition": condition});
        let policy = files.save(
            "policy.json",
            &json!({"Version": "2012-10-17", "Statement": statement}).to_string(),
        );
        cluster
            .admin(
                0,
                &format!("access-key set {} --name shop --policy {}", SHOP.0, policy.display()),
            )
            .await;
    };
    let mut secret = get(1).1;
    secret["TableName"] = "secrets".into();
    for _ in 0..5 {
        assert_eq!(sidecar.ok("GetItem", &secret).await.age, None);
    }

    sidecar.until_watched(&[get(1), get(2)]).await;
    allow(json!({"ForAllValues:StringEquals": {"dynamodb:LeadingKeys": "1"}})).await;
    sidecar.until(&get(2), |it| it.is_error(DENIED, "user/shop is not authorized")).await;
    sidecar.until_watched(&[get(1)]).await;

    allow(json!({"DateGreaterThan": {"aws:CurrentTime": "2020-01-01T00:00:00Z"}})).await;
    sidecar.until(&get(2), |it| it.status == 200).await;
    assert_eq!(sidecar.ok("GetItem", &get(2).1).await.age, None, "this policy may end at any time");

    allow(json!({"ForAllValues:StringEquals": {"dynamodb:LeadingKeys": "1"}})).await;
    sidecar.until_watched(&[get(1)]).await;
    cluster.admin(0, &format!("access-key delete {}", SHOP.0)).await;
    sidecar.until(&get(1), |it| it.is_error("UnrecognizedClientException", "")).await;
    eventually("each read of the secrets in the log", LIMIT, async || {
        let log = cluster.site(0).log();
        let reads = log
            .lines()
            .filter(|it| it.contains("dynamodb:GetItem") && it.contains("table/secrets"));
        (reads.count() >= 5).then_some(())
    })
    .await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn only_programs_of_this_host_that_mean_to_use_dynamodb_are_answered() {
    let cluster = cluster(1, "").await;
    let sidecar = Sidecar::start(&cluster, "").await;
    sidecar.until_watched(&[get(1)]).await;
    for (headers, name, text) in [
        (format!("{SIGNED}Origin: https://example.com\r\n"), DENIED, "does not answer web pages"),
        (SIGNED.replace("localhost", "example.com"), DENIED, "only as localhost or 127.0.0.1"),
        ("Host: localhost\r\n".to_owned(), "MissingAuthenticationTokenException", ""),
    ] {
        let reply = sidecar.call_with(&headers, "GetItem", &get(1).1).await;
        assert!(reply.is_error(name, text), "{headers}: {reply:?}");
    }
    let second = Sidecar::at(Site::of_sidecar(&sidecar.node.endpoint()), "").await;
    let reply = second.call("GetItem", &get(1).1).await;
    assert!(reply.is_error(DENIED, "is a sidecar"), "{reply:?}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn boto3_finds_tables_by_their_tags_at_a_node_and_through_a_sidecar_if_it_may() {
    let (mut cluster, files) = (cluster(3, "").await, Provider::new());
    cluster.put_access_key(SHOP).await;
    let sidecar = Sidecar::with_key(&cluster, SHOP, "").await;
    let (python, script) =
        (client_programs().join("python"), repository().join("e2e/clients/inventory.py"));
    let run = async |task: &str, endpoint: String| {
        output_of(&python, &[&script.to_string_lossy(), task], &endpoint, SHOP).await;
    };
    let allow = async |actions: &[&str]| {
        let statement = json!({"Effect": "Allow", "Action": actions, "Resource": "*"});
        let policy = json!({"Version": "2012-10-17", "Statement": statement});
        let file = files.save("policy.json", &policy.to_string());
        cluster.admin(0, &format!("access-key set {} --policy {}", SHOP.0, file.display())).await;
    };
    let node = |at: usize| format!("http://{}", cluster.addresses()[at]);
    run("create", node(0)).await;
    allow(&["tag:GetResources", "dynamodb:Describe*"]).await;
    run("find", sidecar.node.endpoint()).await;
    run("find", node(1)).await;
    allow(&["dynamodb:Get*", "dynamodb:List*", "dynamodb:DescribeTable"]).await;
    run("denied", node(0)).await;
    cluster.assert_sound();
}
