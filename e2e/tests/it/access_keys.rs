//! Nodes answer only clients that sign with a valid access key of the cluster.

use std::time::{Duration, SystemTime};

use aws_sdk_dynamodb::Client;
use aws_sdk_dynamodb::config::Builder;
use aws_sdk_dynamodb::error::ProvideErrorMetadata;
use stator_e2e::client::{ACCESS_KEY, credentials};
use stator_e2e::cluster::Cluster;
use stator_e2e::wait::eventually;

/// How long a revoked key may still be accepted. Normally a few milliseconds; a busy machine may need more.
const REVOKED_LIMIT: Duration = Duration::from_secs(5);

/// A client of each member, with this and nothing else changed.
fn clients(cluster: &Cluster, change: impl Fn(Builder) -> Builder) -> Vec<Client> {
    let changed = |client: Client| Client::from_conf(change(client.config().to_builder()).build());
    cluster.clients_without_retries().into_iter().map(changed).collect()
}

/// The name and the text of the error that the client gets; `None` if the request succeeds.
async fn refusal(client: &Client) -> Option<(String, String)> {
    let error = client.list_tables().send().await.err()?.into_service_error();
    let text = |text: Option<&str>| text.unwrap_or_default().to_owned();
    Some((text(error.code()), text(error.message())))
}

#[track_caller]
fn check(refusal: Option<(String, String)>, name: &str, text: &str) {
    let (code, message) = refusal.expect("it is refused");
    assert_eq!(code, name);
    assert!(message.starts_with(text), "{message}");
}

// Rule: wire.signature
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn only_a_client_with_an_access_key_is_answered() {
    let mut cluster = Cluster::start(3).await;
    let with = |key| clients(&cluster, move |config| config.credentials_provider(credentials(key)));
    for client in with(ACCESS_KEY) {
        assert_eq!(refusal(&client).await, None);
    }
    let mismatch = "The request signature we calculated does not match the signature you provided.";
    for client in with((ACCESS_KEY.0, "another-secret-of-it")) {
        check(refusal(&client).await, "InvalidSignatureException", mismatch);
    }
    let unknown = "The security token included in the request is invalid.";
    for client in with(("no-client-has-this-key", ACCESS_KEY.1)) {
        check(refusal(&client).await, "UnrecognizedClientException", unknown);
    }

    let mine = ("shop-application", "the-secret-of-the-shop");
    cluster.put_access_key(mine).await;
    for client in with(mine) {
        assert_eq!(refusal(&client).await, None);
    }
    cluster.admin(1, "access-key delete shop-application").await;
    for client in with(mine) {
        eventually("the key to be revoked", REVOKED_LIMIT, async || refusal(&client).await).await;
        check(refusal(&client).await, "UnrecognizedClientException", unknown);
    }
    for client in with(ACCESS_KEY) {
        assert_eq!(refusal(&client).await, None);
    }
    cluster.assert_sound();
}

#[derive(Debug)]
struct Ahead(Duration);

impl aws_smithy_async::time::TimeSource for Ahead {
    #[expect(clippy::disallowed_methods, reason = "a client has a clock of its own")]
    fn now(&self) -> SystemTime {
        SystemTime::now() + self.0
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_client_whose_clock_is_wrong_gets_an_error_that_says_so() {
    let cluster = Cluster::start(1).await;
    let ahead = |minutes| {
        let clock = move || Ahead(Duration::from_mins(minutes));
        clients(&cluster, move |config| config.time_source(clock()))
    };
    for client in ahead(14) {
        assert_eq!(refusal(&client).await, None);
    }
    for client in ahead(16) {
        let text = "Signature not yet current: ";
        check(refusal(&client).await, "InvalidSignatureException", text);
    }
}
