//! Policies, sessions and the audit log, on real nodes.

mod from_aws;
mod random_policies;
mod searches;

use std::time::Duration;

use aws_sdk_dynamodb::Client;
use aws_sdk_dynamodb::error::ProvideErrorMetadata;
use serde_json::{Value, json};
use stator_e2e::client::{ACCESS_KEY, credentials, make_table};
use stator_e2e::cluster::Cluster;
use stator_e2e::provider::{Provider, ROLE, ROLE_ID, SUBJECT};
use stator_e2e::random::seed;
use stator_e2e::wait::{eventually, until_ok};
use stator_e2e::writers::{PK, number, put};

use crate::clients::{client_programs, output_with, repository};
use crate::errors::assert_refused;

const LIMIT: Duration = Duration::from_secs(30);
const ORDERS: &str = "arn:aws:dynamodb:us-east-1:000000000000:table/orders";
const SHOP: (&str, &str) = ("shop-application", "the-secret-of-the-shop");
const DENIED: &str = "AccessDeniedException";

fn document(statements: &Value) -> String {
    json!({"Version": "2012-10-17", "Statement": statements}).to_string()
}

/// Waits until each node answers the shop's GetItem for this key so: with an error that ends in this text, or with none.
async fn until_answered(cluster: &Cluster, key: u64, wanted: Option<&str>) {
    for client in cluster.clients() {
        let client = Client::from_conf(
            client.config().to_builder().credentials_provider(credentials(SHOP)).build(),
        );
        until_ok(LIMIT, async || {
            let answer =
                client.get_item().table_name("orders").key(PK.name, number(key)).send().await;
            let is_so = match (&answer, wanted) {
                (Ok(_), None) => true,
                (Err(error), Some(text)) => error.message().is_some_and(|it| it.ends_with(text)),
                _ => false,
            };
            if is_so { Ok(()) } else { Err(format!("{answer:?}, not {wanted:?}")) }
        })
        .await;
    }
}

// Rule: policy.lock-out
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn policies_count_on_every_node_outlive_them_all_and_are_audited() {
    let (mut cluster, files) =
        (Cluster::start_configured(3, "audit: {reads: [ord*]}\n").await, Provider::new());
    let client = cluster.retrying_client();
    make_table(&client, "orders", PK, None).await;
    let only = |key: &str| json!({"ForAllValues:StringEquals": {"dynamodb:LeadingKeys": key}});
    let own = json!({"Sid": "Own", "Effect": "Allow", "Action": "dynamodb:GetItem", "Resource": ORDERS, "Condition": only("${aws:PrincipalTag/tenant}")});
    let policy = files.save("policy.json", &document(&own));
    cluster.put_access_key(SHOP).await;
    until_answered(&cluster, 2, None).await;
    let set = format!(
        "access-key set {} --name shop --tag tenant=1 --policy {}",
        SHOP.0,
        policy.display()
    );
    cluster.admin(1, &set).await;
    let implicit = format!(
        "User: arn:aws:iam::000000000000:user/shop is not authorized to perform: dynamodb:GetItem on resource: {ORDERS} \
         because no identity-based policy allows the dynamodb:GetItem action"
    );
    until_answered(&cluster, 2, Some(&implicit)).await;
    until_answered(&cluster, 1, None).await;

    let about = |effect: &str, key| {
        let shop = json!({"AWS": "arn:aws:iam::000000000000:user/shop"});
        json!({"Sid": effect, "Effect": effect, "Principal": shop, "Action": "dynamodb:GetItem", "Resource": ORDERS, "Condition": only(key)})
    };
    let attach = client.put_resource_policy().resource_arn(ORDERS);
    attach
        .clone()
        .policy(document(&json!([about("Allow", "2"), about("Deny", "1")])))
        .send()
        .await
        .unwrap();
    // Another secret keeps the policy.
    cluster.put_access_key(SHOP).await;
    cluster.kill_all().await;
    cluster.start_all_again().await;
    until_answered(&cluster, 1, Some("with an explicit deny in a resource-based policy")).await;
    until_answered(&cluster, 2, None).await;
    until_answered(&cluster, 3, Some(&implicit)).await;
    put(&client, "orders", (1, 1), 1).send().await.unwrap();

    let deny_all = attach.policy(document(
        &json!({"Effect": "Deny", "Principal": "*", "Action": "dynamodb:*", "Resource": ORDERS}),
    ));
    let warning =
        "The new resource policy will not allow you to update the resource policy in the future.";
    assert_refused(deny_all.clone().send().await, DENIED, warning);
    deny_all.confirm_remove_self_resource_access(true).send().await.unwrap();
    let describe = client.describe_table().table_name("orders");
    eventually("all to be locked out", LIMIT, async || {
        describe.clone().send().await.err().filter(|it| it.code() == Some(DENIED))
    })
    .await;
    client.delete_resource_policy().resource_arn(ORDERS).send().await.unwrap();
    until_answered(&cluster, 1, None).await;

    cluster.admin(1, &format!("{set} --expires-in 1s")).await;
    until_answered(&cluster, 1, Some("The security token included in the request is invalid."))
        .await;

    let log: String = (0..3).map(|at| cluster.site(at).log()).collect();
    let has = |fields: &str| {
        log.lines()
            .any(|line| line.contains(" audit: ") && fields.split(' ').all(|it| line.contains(it)))
    };
    for fields in [
        r#"key="stator-e2e-client" action="dynamodb:CreateTable" table/orders" allowed=true"#,
        r#"user/shop" key="shop-application" source=127. tls=false allowed=true policy="identity" statement="Own""#,
        r#"key="shop-application" allowed=false policy="resource" statement="Deny""#,
        r#"key="shop-application" error="UnrecognizedClientException""#,
        "order= shop-application",
    ] {
        assert!(has(fields), "{fields}");
    }
    assert!(!has("dynamodb:PutItem"), "writes were not asked for");
    assert!(!log.contains(SHOP.1));
    cluster.assert_sound();
}

/// Runs a script against the second node, with an access key and a web identity, and returns what it printed.
async fn script(name: &str, arguments: &[&str], cluster: &Cluster, provider: &Provider) -> String {
    let endpoint = format!("http://{}", cluster.addresses().last().expect("it has nodes"));
    let script = repository().join("e2e/clients").join(name).display().to_string();
    let token = provider.token(&[]);
    let variables = [
        ("AWS_ACCESS_KEY_ID", ACCESS_KEY.0),
        ("AWS_SECRET_ACCESS_KEY", ACCESS_KEY.1),
        ("ROLE", ROLE),
        ("TOKEN", &token),
    ];
    output_with(
        &client_programs().join("python"),
        &[&[&*script], arguments].concat(),
        &endpoint,
        &variables,
    )
    .await
    .0
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn odd_requests_that_botocore_signs_are_accepted_and_wrong_ones_are_counted() {
    let (cluster, provider, seed) = (
        Cluster::start_configured(1, "acceptedRegions: [us-east-1]\n").await,
        Provider::new(),
        seed(),
    );
    provider.trust(&cluster, "").await;
    println!("seed {seed}");
    print!("{}", script("signatures.py", &[&seed.to_string()], &cluster, &provider).await);
    let metrics = cluster.metrics(0).await;
    let failures = |key: &str| -> u64 {
        let lines = metrics
            .lines()
            .filter(|it| it.starts_with("stator_server_authentication_failures_total{"));
        lines
            .filter(|it| it.contains(key))
            .filter_map(|it| it.rsplit(' ').next()?.parse::<u64>().ok())
            .sum()
    };
    let counts = [ACCESS_KEY.0, ROLE_ID, "unknown"].map(failures);
    assert!(
        counts.iter().all(|count| *count > 0) && counts.iter().sum::<u64>() == 200,
        "{counts:?}"
    );
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_web_identity_gets_a_session_that_every_node_accepts_until_its_role_goes() {
    let (mut cluster, provider) = (Cluster::start(3).await, Provider::new());
    make_table(&cluster.retrying_client(), "orders", PK, None).await;
    let allowed = json!({"Effect": "Allow", "Action": ["dynamodb:GetItem", "dynamodb:Scan"], "Resource": ORDERS});
    provider
        .trust(
            &cluster,
            &format!("--policy {}", provider.save("policy.json", &document(&allowed)).display()),
        )
        .await;
    eventually("the role", LIMIT, async || {
        cluster.admin(2, "access-key list").await.to_string().contains(ROLE_ID).then_some(())
    })
    .await;
    let good = provider.token(&[]);
    let refused = json!([
        [provider.token(&[("sub", json!(format!("{SUBJECT}2")))]), "AccessDenied"],
        [provider.token(&[("aud", json!("sts.amazonaws.com"))]), "InvalidIdentityToken"],
        [provider.token(&[("iss", json!("https://other.example"))]), "InvalidIdentityToken"],
        [provider.token(&[("exp", json!(1_700_000_000))]), "ExpiredTokenException"],
        [provider.token(&[("nbf", json!(9_000_000_000_u64))]), "ExpiredTokenException"],
        [Provider::new().token(&[]), "InvalidIdentityToken"],
        // The algorithm "none".
        [
            format!("eyJhbGciOiJub25lIn0.{}.", good.split('.').nth(1).unwrap()),
            "InvalidIdentityToken"
        ],
        ["not a token", "InvalidIdentityToken"],
    ]);
    let printed = script("web_identity.py", &[&refused.to_string()], &cluster, &provider).await;
    let [id, secret, token] = printed.split_whitespace().collect::<Vec<_>>()[..] else {
        panic!("{printed}")
    };
    let session =
        aws_sdk_dynamodb::config::Credentials::new(id, secret, Some(token.to_owned()), None, "sts");
    let scan = async |client: &Client| {
        let client = Client::from_conf(
            client.config().to_builder().credentials_provider(session.clone()).build(),
        );
        client.scan().table_name("orders").send().await
    };
    cluster.kill_all().await;
    cluster.start_all_again().await;
    for client in cluster.clients() {
        until_ok(LIMIT, async || scan(&client).await.map_err(|error| format!("{error:?}"))).await;
    }
    cluster.admin(0, &format!("access-key delete {ROLE_ID}")).await;
    for client in cluster.clients() {
        let is_revoked = async || {
            scan(&client).await.err().filter(|it| it.code() == Some("UnrecognizedClientException"))
        };
        eventually("the session to end", LIMIT, is_revoked).await;
    }
    let log = cluster.site(2).log();
    assert!(log.contains(SUBJECT) && !log.contains(secret) && !log.contains(token));
    cluster.assert_sound();
}
