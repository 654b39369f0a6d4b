//! A broker that is its own controller. Triggers reach it with TLS, and SASL or a certificate, the test without.

use std::collections::BTreeSet;
use std::fs;
use std::net::Ipv4Addr;

use aws_sdk_dynamodb::types::AttributeValue;
use serde_json::{Value, json};
use stator_e2e::certificates::Authority;
use stator_e2e::cluster::free_addresses;
use stator_e2e::run::cases;
use stator_e2e::triggers::{
    LIMIT, SECRET, TABLE, Target, assert_delivered_through_faults, change, count_up,
};
use stator_e2e::wait::until_ok;
use tempfile::TempDir;
use tokio::process::{Child, Command};

use crate::{SCRIPTS, apply, cluster, installed, program, records_in, until_listening};

const TOPIC: &str = "changes";
const PASSWORD: &str = "correct-horse";

struct Broker {
    host: Ipv4Addr,
    folder: TempDir,
    authority: Authority,
    process: Option<Child>,
    consumer: Option<Child>,
}

impl Broker {
    async fn new() -> Self {
        let (host, folder) = (
            free_addresses(1).pop().expect("one is free"),
            tempfile::tempdir().expect("there is room"),
        );
        let mut broker =
            Self { host, folder, authority: Authority::new(), process: None, consumer: None };
        broker.configure();
        let mut format = broker.java("kafka.tools.StorageTool");
        format.args([
            "format",
            "--cluster-id",
            "c3RhdG9yLXRlc3RzLWthZg",
            "--config",
            "server.properties",
        ]);
        for mechanism in ["SCRAM-SHA-256", "SCRAM-SHA-512"] {
            format.args(["--add-scram", &format!("{mechanism}=[name=stator,password={PASSWORD}]")]);
        }
        assert!(format.status().await.expect("Java is installed").success());
        broker.start().await;
        let mut consumer = program(installed("bin/python"));
        consumer.args([
            &format!("{SCRIPTS}/consumer.py"),
            &format!("{host}:9092"),
            TOPIC,
            "records",
        ]);
        broker.consumer =
            Some(consumer.current_dir(&broker.folder).spawn().expect("it is installed"));
        until_ok(LIMIT, async || {
            fs::metadata(broker.folder.path().join("records")).map_err(|it| it.to_string())
        })
        .await;
        broker
    }

    fn configure(&self) {
        let (host, folder) = (self.host, self.folder.path());
        self.authority.issue("kafka", "broker", host, folder);
        let pem = ["tls.key", "tls.crt"]
            .map(|it| fs::read_to_string(folder.join(it)).expect("it is written"));
        let scram = "org.apache.kafka.common.security.scram.ScramLoginModule required;";
        let properties = format!(
            "process.roles=broker,controller\nnode.id=1\nlog.dirs=data\ncontroller.quorum.voters=1@{host}:9093
             listeners=PLAINTEXT://{host}:9092,CONTROLLER://{host}:9093,SASL_SSL://{host}:9094,SSL://{host}:9095\ncontroller.listener.names=CONTROLLER
             listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,SASL_SSL:SASL_SSL,SSL:SSL
             listener.name.ssl.ssl.client.auth=required\nssl.truststore.type=PEM\nssl.truststore.location=ca.crt
             ssl.keystore.type=PEM\nssl.keystore.location=broker.pem\nsasl.enabled.mechanisms=PLAIN,SCRAM-SHA-256,SCRAM-SHA-512
             listener.name.sasl_ssl.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required user_stator=\"{PASSWORD}\";
             listener.name.sasl_ssl.scram-sha-256.sasl.jaas.config={scram}\nlistener.name.sasl_ssl.scram-sha-512.sasl.jaas.config={scram}
             offsets.topic.replication.factor=1\nbroker.session.timeout.ms=3000\nbroker.heartbeat.interval.ms=500\n"
        );
        for (name, text) in [("broker.pem", pem.concat()), ("server.properties", properties)] {
            fs::write(folder.join(name), text).expect("there is room");
        }
    }

    fn java(&self, class: &str) -> Command {
        let mut command = program("java");
        command
            .current_dir(&self.folder)
            .args(["-Xmx400m", "-XX:TieredStopAtLevel=1", "-cp"])
            .arg(installed("kafka/*"))
            .arg(class);
        command
    }

    fn settings(&self, topic: &str, sasl: &str) -> Value {
        let kafka = json!({"brokers": [format!("{}:9094", self.host)], "topic": topic, "tls": true, "sasl": sasl});
        json!({"target": {"kafka": kafka, "secretName": SECRET, "caCertificate": self.authority.pem()}})
    }
}

impl Target for Broker {
    async fn records(&mut self) -> Vec<Value> {
        records_in(&self.folder.path().join("records"))
    }

    async fn stop(&mut self) {
        self.process.take().expect("it runs").kill().await.expect("it ends");
    }

    async fn start(&mut self) {
        self.process = Some(
            self.java("kafka.Kafka").arg("server.properties").spawn().expect("Java is installed"),
        );
        until_listening(&format!("{}:9094", self.host)).await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_record_that_is_too_large_is_given_up_alone_and_a_hot_item_keeps_its_order() {
    let (mut cluster, mut broker) = tokio::join!(cluster(), Broker::new());
    let (client, mut expected) = (cluster.retrying_client(), Vec::new());
    for count in 1..=200 {
        assert!(count_up(&client, "hot").await);
        expected.push(("hot".to_owned(), count));
        if [100, 101].contains(&count) {
            let put =
                client.put_item().table_name(TABLE).item("pk", AttributeValue::S("large".into()));
            let put = put.item("n", AttributeValue::N(count.to_string()));
            put.item("bytes", AttributeValue::B(vec![7; 400_000].into()))
                .send()
                .await
                .expect("it fits");
        }
    }
    // The second one has two images.
    expected.push(("large".to_owned(), 100));
    let login = json!({"username": "stator", "password": PASSWORD});
    apply(&mut cluster, &broker.settings(TOPIC, "PLAIN"), &login).await.ok();
    until_ok(LIMIT, async || {
        let mut seen = BTreeSet::new();
        let mut first: Vec<_> = broker
            .records()
            .await
            .iter()
            .map(change)
            .filter(|it| seen.insert(it.clone()))
            .collect();
        first.sort_by(|one, other| one.0.cmp(&other.0));
        (first == expected).then_some(()).ok_or_else(|| format!("{first:?}"))
    })
    .await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_topic_gets_every_change_in_order() {
    let (mut cluster, mut broker) = tokio::join!(cluster(), Broker::new());
    let login = |password| json!({"username": "stator", "password": password});
    let mut untrusted = broker.settings(TOPIC, "PLAIN");
    *untrusted.pointer_mut("/target/caCertificate").expect("it has one") =
        Authority::new().pem().into();
    for (settings, password) in [
        (broker.settings(TOPIC, "PLAIN"), "wrong"),
        (broker.settings("missing", "PLAIN"), PASSWORD),
        (untrusted, PASSWORD),
    ] {
        apply(&mut cluster, &settings, &login(password)).await.expect_err("it cannot work");
    }
    for (sasl, count) in ["PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512"].into_iter().zip(1..) {
        apply(&mut cluster, &broker.settings(TOPIC, sasl), &login(PASSWORD))
            .await
            .expect("it works");
        assert!(count_up(&cluster.retrying_client(), sasl).await);
        until_ok(LIMIT, async || {
            (broker.records().await.len() >= count).then_some(()).ok_or_else(|| sasl.to_owned())
        })
        .await;
    }
    assert_delivered_through_faults(&mut cluster, &mut broker, cases(2), "kafka").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_client_with_a_certificate_sends_compressed_messages_and_tombstones() {
    let (mut cluster, mut broker) = tokio::join!(cluster(), Broker::new());
    let (client, own) = (cluster.retrying_client(), tempfile::tempdir().expect("there is room"));
    broker.authority.issue("kafka", "stator", broker.host, own.path());
    let file = |name| fs::read_to_string(own.path().join(name)).expect("it is written");
    let identity = json!({"tls.crt": file("tls.crt"), "tls.key": file("tls.key")});
    let kafka = json!({"brokers": [format!("{}:9095", broker.host)], "topic": TOPIC, "tls": true, "tombstones": true});
    let mut settings = json!({"target": {"kafka": kafka, "caCertificate": broker.authority.pem()}});
    apply(&mut cluster, &settings, &json!({})).await.expect_err("it has no certificate");
    settings["target"]["secretName"] = json!(SECRET);
    for codec in ["gzip", "snappy", "lz4", "zstd"] {
        settings["target"]["kafka"]["compression"] = json!(codec);
        apply(&mut cluster, &settings, &identity).await.expect("it works");
        let key = AttributeValue::S(codec.to_owned());
        // In JSON it has 1.2 MB, which the topic takes only compressed.
        let text = AttributeValue::S("\u{1}".repeat(200_000));
        client
            .put_item()
            .table_name(TABLE)
            .item("pk", key.clone())
            .item("text", text)
            .send()
            .await
            .expect("it fits");
        client.delete_item().table_name(TABLE).key("pk", key).send().await.expect("it is there");
        let key = json!({"pk": {"S": codec}});
        until_ok(LIMIT, async || {
            let records = broker.records().await;
            let put = records.iter().position(|it| it["dynamodb"]["Keys"] == key);
            let tombstone = records.iter().position(|it| it["tombstone"] == key);
            (put.is_some() && put < tombstone)
                .then_some(())
                .ok_or_else(|| format!("{codec}: {put:?}, {tombstone:?}"))
        })
        .await;
    }
}
