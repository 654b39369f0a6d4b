//! The Kinesis of moto, which verifies signatures: as the target of a trigger, and as a destination that a client enables.

use aws_sdk_dynamodb::Client;
use aws_sdk_dynamodb::error::ProvideErrorMetadata as _;
use aws_sdk_dynamodb::types::{
    ApproximateCreationDateTimePrecision as Precision, DestinationStatus,
    UpdateKinesisStreamingConfiguration,
};
use serde_json::{Value, json};
use stator_e2e::client::{KeyAttribute, client, make_table};
use stator_e2e::cluster::Cluster;
use stator_e2e::run::cases;
use stator_e2e::site::Site;
use stator_e2e::stores::moto::Moto;
use stator_e2e::triggers::{
    self, LIMIT, SECRET, TABLE, Target, assert_delivered_through_faults, change, count_up,
};
use stator_e2e::wait::until_ok;

use crate::clients::client_programs;

/// That of moto.
const ACCOUNT: &str = "123456789012";

struct Stream {
    moto: Moto,
    arn: String,
    key: (String, String),
}

impl Stream {
    async fn new() -> Self {
        let mut moto = Moto::start(&client_programs()).await;
        let (arn, key) = (moto.ask("stream changes").await, moto.ask("key").await);
        let (id, secret) = key.split_once(' ').expect("an id and a secret");
        Self { moto, arn, key: (id.to_owned(), secret.to_owned()) }
    }

    /// The record of this change, once it is there.
    async fn until(&mut self, key: &str, value: u64) -> Value {
        until_ok(LIMIT, async || {
            let all = self.records().await;
            all.iter()
                .find(|it| change(it) == (key.to_owned(), value))
                .cloned()
                .ok_or_else(|| format!("it has {all:?}"))
        })
        .await
    }
}

impl Target for Stream {
    async fn records(&mut self) -> Vec<Value> {
        serde_json::from_str(&self.moto.ask(&format!("records {}", self.arn)).await)
            .expect("it is an array")
    }

    async fn stop(&mut self) {
        self.moto.ask("stop").await;
    }

    async fn start(&mut self) {
        self.moto.ask("start").await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn in_a_cluster_a_stream_gets_every_change_in_order_whatever_dies() {
    let (mut cluster, mut stream) = tokio::join!(Cluster::start(3), Stream::new());
    triggers::make_table(&cluster.retrying_client()).await;
    let file = cluster.site(0).path().join("trigger.yaml");
    let kinesis = json!({"streamARN": stream.arn, "endpoint": stream.moto.endpoint()});
    let key = json!({"AWS_ACCESS_KEY_ID": stream.key.0, "AWS_SECRET_ACCESS_KEY": stream.key.1});
    triggers::manifests(
        &file,
        &json!({"target": {"kinesis": kinesis, "secretName": SECRET}}),
        &key,
    );
    cluster.admin(0, &format!("trigger apply {}", file.display())).await;
    assert_delivered_through_faults(&mut cluster, &mut stream, cases(1), "kinesis").await;
}

/// Waits until the destination has this status, and returns the description of that.
async fn until_status(client: &Client, arn: &str, status: DestinationStatus) -> String {
    until_ok(LIMIT, async || {
        let described =
            client.describe_kinesis_streaming_destination().table_name(TABLE).send().await;
        let all = described
            .expect("the table exists")
            .kinesis_data_stream_destinations
            .unwrap_or_default();
        let found = all
            .iter()
            .find(|it| it.stream_arn() == Some(arn) && it.destination_status() == Some(&status));
        found
            .map(|it| it.destination_status_description().unwrap_or_default().to_owned())
            .ok_or_else(|| format!("{all:?}"))
    })
    .await
}

// Rule: kinesis.states, kinesis.precision, kinesis.records
#[tokio::test]
async fn a_client_enables_updates_and_disables_a_destination() {
    let (mut site, mut stream) = (Site::new(), Stream::new().await);
    let arn = stream.arn.clone();
    site.add_argument(format!("--account={ACCOUNT}"));
    let enable = async |client: &Client, arn: &str| {
        client.enable_kinesis_streaming_destination().table_name(TABLE).stream_arn(arn).send().await
    };
    let node = site.start().await;
    make_table(&client(&node), TABLE, KeyAttribute::new("pk", 'S'), None).await;
    enable(&client(&node), &arn).await.expect("any ARN is taken");
    let why = until_status(&client(&node), &arn, DestinationStatus::EnableFailed).await;
    assert!(why.contains("STATOR_KINESIS_ENDPOINT"), "{why}");
    node.kill().await;

    site.set_variable("STATOR_KINESIS_ENDPOINT", stream.moto.endpoint());
    site.set_variable("STATOR_KINESIS_ACCESS_KEY_ID", &stream.key.0);
    site.set_variable("STATOR_KINESIS_SECRET_ACCESS_KEY", &stream.key.1);
    let node = site.start().await;
    let client = client(&node);
    for (wrong, expected) in [
        (format!("{arn}s"), "ResourceNotFoundException"),
        (arn.replace("us-east-1", "eu-west-1"), "region"),
    ] {
        enable(&client, &wrong).await.expect("any ARN is taken");
        let why = until_status(&client, &wrong, DestinationStatus::EnableFailed).await;
        assert!(why.contains(expected), "{why}");
    }
    assert!(count_up(&client, "a").await);
    let answer = enable(&client, &arn).await.expect("it has failed before");
    assert_eq!(answer.destination_status, Some(DestinationStatus::Enabling));
    until_status(&client, &arn, DestinationStatus::Active).await;
    let again = enable(&client, &arn).await.expect_err("it is live");
    assert!(again.message().is_some_and(|it| {
        it.ends_with("must be DISABLED or ENABLE_FAILED to perform ENABLE operation.")
    }));
    assert!(count_up(&client, "a").await);
    let record = stream.until("a", 2).await;
    assert_eq!(
        (&record["tableName"], &record["dynamodb"]["OldImage"]["n"]),
        (&json!(TABLE), &json!({"N": "1"}))
    );

    let fine = UpdateKinesisStreamingConfiguration::builder()
        .approximate_creation_date_time_precision(Precision::Microsecond);
    let update = client.update_kinesis_streaming_destination().table_name(TABLE).stream_arn(&arn);
    let update = update.update_kinesis_streaming_configuration(fine.build());
    update.clone().send().await.expect("it is active");
    let again = update.send().await.expect_err("nothing would change");
    assert!(again.message().is_some_and(|it| it.contains("Precision is already set")), "{again:?}");
    assert!(count_up(&client, "b").await);
    assert_eq!(
        stream.until("b", 1).await["dynamodb"]["ApproximateCreationDateTimePrecision"],
        "MICROSECOND"
    );

    let disable = client.disable_kinesis_streaming_destination().table_name(TABLE).stream_arn(&arn);
    disable.clone().send().await.expect("it is active");
    until_status(&client, &arn, DestinationStatus::Disabled).await;
    let again = disable.send().await.expect_err("it is disabled");
    assert!(
        again
            .message()
            .is_some_and(|it| it.ends_with("must be ACTIVE to perform DISABLE operation.")),
        "{again:?}"
    );
    assert!(count_up(&client, "c").await);
    enable(&client, &arn).await.expect("it is disabled");
    until_status(&client, &arn, DestinationStatus::Active).await;
    assert!(count_up(&client, "c").await);
    stream.until("c", 2).await;
    let all: Vec<_> = stream.records().await.iter().map(change).collect();
    assert!(
        !all.contains(&("a".to_owned(), 1)) && !all.contains(&("c".to_owned(), 1)),
        "only while it is live: {all:?}"
    );
    site.assert_quiet();
}
