//! A producer of Kafka. A message counts once all replicas in sync have it. Its partition follows from its key as with the Java client.
//!
//! The producer is idempotent, so it keeps the order of the messages of a partition.

use std::sync::Arc;
use std::time::Duration;

use futures_util::future::join_all;
use krafka::auth::{AuthConfig, TlsConfig};
use krafka::error::ErrorCode;
use krafka::producer::{self, Acks};
use krafka::{KrafkaError, Record};
use stator_admin::api::trigger::{Compression, Sasl};
use stator_trigger::{Answer, Kafka, Message, Target};
use tokio::sync::Mutex;

use crate::CONNECT_TIME;
use crate::web::look_up;

/// Bytes of a message, at most: two images of the largest item, in JSON. The broker has a limit of its own.
const MESSAGE_BYTES: usize = 16 << 20;
/// How long the library tries before the trigger does.
const DELIVERY_TIME: Duration = Duration::from_secs(10);

/// `None` until it is connected, and again after an error that it cannot recover from.
#[derive(Default)]
pub(crate) struct Producer(Mutex<Option<Arc<producer::Producer>>>);

impl Producer {
    /// Without messages it only looks for the topic.
    pub(crate) async fn send(
        &self,
        kafka: &Kafka,
        target: &Target,
        messages: &[Message],
    ) -> Result<Answer, Answer> {
        let producer = {
            let mut known = self.0.lock().await;
            let producer = match known.take() {
                Some(producer) => producer,
                None => Arc::new(connect(kafka, target).await?),
            };
            Arc::clone(known.insert(producer))
        };
        let sent = async {
            if messages.is_empty() {
                producer.partitions_for(&kafka.topic).await?;
            }
            let mut handles = Vec::new();
            for Message { id, key, value, .. } in messages {
                let record = match value.is_empty() {
                    true => Record::tombstone(&kafka.topic, key.clone()),
                    false => Record::new(&kafka.topic, value.clone()).key(key.clone()),
                };
                handles
                    .push(producer.enqueue(record.header("eventID", format!("{id:032x}"))).await?);
            }
            Ok(join_all(handles).await.into_iter().map(Result::err).collect())
        };
        let errors: Vec<Option<KrafkaError>> = sent.await.unwrap_or_else(|error| vec![Some(error)]);
        if errors.iter().flatten().any(KrafkaError::is_fatal) {
            self.0.lock().await.take();
        }
        Ok(Answer::of_each(errors.iter().map(|it| it.as_ref().map(answer)).collect()))
    }
}

async fn connect(kafka: &Kafka, target: &Target) -> Result<producer::Producer, Answer> {
    let (mut brokers, mut problem) = (Vec::new(), String::new());
    for broker in &kafka.brokers {
        match look_up(broker).await {
            Ok(_) => brokers.push(broker.as_str()),
            Err(error) => problem = format!("{broker} is not reached: {error}"),
        }
    }
    if brokers.is_empty() {
        return Err(Answer::Unavailable(problem));
    }
    let mut security = match &kafka.login.0 {
        None => AuthConfig::plaintext(),
        Some((Sasl::Plain, user, password)) => AuthConfig::sasl_plain(user, password),
        Some((Sasl::ScramSha256, user, password)) => AuthConfig::sasl_scram_sha256(user, password),
        Some((Sasl::ScramSha512, user, password)) => AuthConfig::sasl_scram_sha512(user, password),
    };
    if kafka.has_tls {
        let mut tls = TlsConfig::new().with_native_roots();
        if let Some(authorities) = &target.authorities {
            tls = tls.with_ca_cert_pem(authorities.as_str());
        }
        if let Some((certificates, key)) = kafka.identity.0.clone() {
            tls = tls.with_client_cert_pem(certificates, key.into_bytes());
        }
        security = security.with_tls(tls);
    }
    let client = krafka::Kafka::builder(brokers.join(",")).client_id("stator").security(security);
    let client = client
        .connect_timeout(CONNECT_TIME)
        .request_timeout(DELIVERY_TIME / 2)
        .allow_auto_create_topics(false);
    let producer = client.connect().await.map_err(|error| answer(&error))?.producer();
    let producer = producer
        .compression(match kafka.compression {
            None => krafka::Compression::None,
            Some(Compression::Gzip) => krafka::Compression::Gzip,
            Some(Compression::Snappy) => krafka::Compression::Snappy,
            Some(Compression::Lz4) => krafka::Compression::Lz4,
            Some(Compression::Zstd) => krafka::Compression::Zstd,
        })
        .acks(Acks::All)
        .idempotent(true)
        .linger(Duration::ZERO)
        .metrics_push(false)
        .max_request_size(MESSAGE_BYTES);
    producer
        .delivery_timeout(DELIVERY_TIME)
        .max_block(CONNECT_TIME)
        .build()
        .await
        .map_err(|error| answer(&error))
}

fn answer(error: &KrafkaError) -> Answer {
    let code = if let KrafkaError::Broker { code, .. } = error { Some(*code) } else { None };
    let is = |codes: &[ErrorCode]| code.is_some_and(|code| codes.contains(&code));
    if is(&[ErrorCode::MessageTooLarge, ErrorCode::RecordListTooLarge]) {
        Answer::TooLarge(error.to_string())
    } else if is(&[ErrorCode::InvalidRecord]) {
        Answer::Failed(error.to_string())
    } else {
        Answer::Unavailable(error.to_string())
    }
}
