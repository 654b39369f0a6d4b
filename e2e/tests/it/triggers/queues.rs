//! SQS, SNS and EventBridge of moto, which verifies signatures. Each ends in a queue.

use serde_json::{Value, json};
use stator_e2e::run::cases;
use stator_e2e::stores::moto::Moto;
use stator_e2e::triggers::{
    LIMIT, SECRET, Target, assert_delivered_through_faults, cluster_with_trigger,
};
use stator_e2e::wait::eventually;

use super::{Dev, POISON, Service};
use crate::clients::client_programs;

struct Queue {
    moto: Moto,
    name: &'static str,
    target: Value,
    secret: Value,
    records: Vec<Value>,
}

impl Queue {
    async fn new(kind: &str, name: &'static str) -> Self {
        let mut moto = Moto::start(&client_programs()).await;
        let (command, field) = match kind {
            "sqs" => ("queue", "queueARN"),
            "sns" => ("topic", "topicARN"),
            _ => ("bus", "eventBusARN"),
        };
        let (arn, key) = (moto.ask(&format!("{command} {name}")).await, moto.ask("key").await);
        let (id, secret) = key.split_once(' ').expect("an id and a secret");
        let target = json!({kind: {field: arn, "endpoint": moto.endpoint()}, "secretName": SECRET});
        Self {
            moto,
            name,
            target,
            records: Vec::new(),
            secret: json!({"AWS_ACCESS_KEY_ID": id, "AWS_SECRET_ACCESS_KEY": secret}),
        }
    }
}

impl Target for Queue {
    async fn records(&mut self) -> Vec<Value> {
        let bodies = self.moto.ask(&format!("messages {}", self.name)).await;
        let bodies: Vec<Value> = serde_json::from_str(&bodies).expect("it is an array");
        self.records
            .extend(bodies.into_iter().map(|body| body.get("detail").cloned().unwrap_or(body)));
        self.records.clone()
    }

    async fn stop(&mut self) {
        self.moto.ask("stop").await;
    }

    async fn start(&mut self) {
        self.moto.ask("start").await;
    }
}

/// Moto keeps the order in standard queues too, so the same check serves for all.
async fn assert_gets_every_change(kind: &str, name: &'static str) {
    let mut queue = Queue::new(kind, name).await;
    let mut cluster = cluster_with_trigger(&json!({"target": queue.target}), &queue.secret).await;
    assert_delivered_through_faults(&mut cluster, &mut queue, cases(1), name).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn in_a_cluster_a_standard_queue_gets_every_change() {
    assert_gets_every_change("sqs", "sqs").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn in_a_cluster_a_fifo_queue_gets_every_change_in_order() {
    assert_gets_every_change("sqs", "sqs.fifo").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn in_a_cluster_a_topic_gets_every_change() {
    assert_gets_every_change("sns", "sns.fifo").await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn in_a_cluster_a_bus_gets_every_change() {
    assert_gets_every_change("eventBridge", "eventbridge").await;
}

#[tokio::test]
async fn a_name_that_is_wrong_is_shown_and_queues_and_topics_take_failures() {
    for kind in ["sqs", "sns", "eventBridge"] {
        let (dev, service, mut queue) =
            tokio::join!(Dev::start(), Service::start(), Queue::new(kind, "right"));
        let wrong: Value =
            queue.target.to_string().replace("right", "wrong").parse().expect("it is JSON");
        let (is_well, trigger) = dev.apply(&json!({"target": wrong}), &queue.secret).await;
        let error = trigger["lastError"].to_string();
        assert!(!is_well && (error.contains("NotFound") || error.contains("Exist")), "{trigger}");
        if kind == "eventBridge" {
            continue;
        }
        let failures = json!({"onFailure": {"target": queue.target}});
        let settings = json!({"target": service.target(), "maximumRetryAttempts": 0, "destinationConfig": failures});
        assert!(dev.apply(&settings, &queue.secret).await.0);
        dev.write(POISON).await;
        let failure = eventually("the failure", LIMIT, async || queue.records().await.pop()).await;
        assert!(failure["payload"].to_string().contains(POISON), "{failure}");
    }
}
