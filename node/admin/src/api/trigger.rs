//! Triggers as their owners declare them, and as they are. Settings have the names and the defaults of Lambda's event source mappings.

mod status;

use std::collections::BTreeMap;

#[cfg(feature = "schema")]
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

pub use self::status::{
    FailedBatch, FailedBatches, LastFailure, LoadProgress, Resend, Trigger, TriggerState, Triggers,
};
use super::SecretKey;

/// The feature level from which a cluster has triggers.
pub const TRIGGERS_LEVEL: u32 = 14;
/// The feature level of [`TriggerChange::Release`].
pub const RELEASED_TRIGGERS_LEVEL: u32 = 15;

/// Which changes go where.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(JsonSchema))]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct TriggerSpec {
    /// The name of the table, as clients know it. The trigger waits for the table and its stream, whose view says which images the records have.
    #[cfg_attr(feature = "schema", schemars(length(min = 3, max = 255)))]
    pub table_name: String,
    /// Where a new trigger begins. A later change has no effect: see `replayFrom`.
    pub starting_position: StartingPosition,
    /// If true, the items that exist are sent first, each as an INSERT. Set it to false and to true again for another load.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub initial_load: Option<bool>,
    /// What gets the records.
    pub target: TargetSpec,
    /// If false, the trigger is paused and keeps its position. Records wait for 24 hours.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub enabled: Option<bool>,
    /// Records in a call, at most; 100 if absent, and any number for an object store.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "schema", schemars(range(min = 1, max = 10_000)))]
    pub batch_size: Option<i64>,
    /// Bytes of the records in a call or a file, at most; 5 MiB if absent. Only an object store takes more. A larger record goes alone.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "schema", schemars(range(min = 1_024, max = 16_777_216)))]
    pub batch_bytes: Option<i64>,
    /// How long records wait for a batch to fill; 0 if absent, and 300 for an object store. They wait for half their maximum age at most.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "schema", schemars(range(min = 0, max = 300)))]
    pub maximum_batching_window_in_seconds: Option<i64>,
    /// Calls at once for each partition; 1 if absent. The changes of an item stay in order.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "schema", schemars(range(min = 1, max = 10)))]
    pub parallelization_factor: Option<i64>,
    /// How often a batch is sent again after the target has failed on it. With -1, or if absent: until it is too old.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "schema", schemars(range(min = -1, max = 10_000)))]
    pub maximum_retry_attempts: Option<i64>,
    /// From 60 on: older records are given up. With -1, or if absent: after 24 hours, which is also the most.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "schema", schemars(range(min = -1, max = 604_800)))]
    pub maximum_record_age_in_seconds: Option<i64>,
    /// If true, a batch that fails is halved, until the records that fail are alone.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub bisect_batch_on_function_error: Option<bool>,
    /// With `ReportBatchItemFailures`, an answer may name the records that have failed.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[cfg_attr(feature = "schema", schemars(length(max = 1)))]
    pub function_response_types: Vec<ResponseType>,
    /// Which records are sent; all if absent.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub filter_criteria: Option<FilterCriteria>,
    /// Where batches go that are given up. If absent, they are discarded and counted.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub destination_config: Option<DestinationConfig>,
    /// Not supported: any value but 0 is refused.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub tumbling_window_in_seconds: Option<i64>,
    /// A time such as `2027-01-01T09:30:00Z`. Whenever it gets a new value, the trigger begins again with the records from then on.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "schema", schemars(length(max = 40)))]
    pub replay_from: Option<String>,
    /// If true, a replay drops the records from before its time that still wait. Otherwise such a replay is refused.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub replay_skips_waiting: Option<bool>,
}

/// Where a new trigger begins.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(JsonSchema))]
#[serde(rename_all = "SCREAMING_SNAKE_CASE")]
pub enum StartingPosition {
    /// With the oldest record of the stream.
    #[default]
    TrimHorizon,
    /// With the writes that come after it.
    Latest,
}

/// What an answer may say.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(JsonSchema))]
pub enum ResponseType {
    /// `batchItemFailures`.
    ReportBatchItemFailures,
}

/// Which records are sent.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct FilterCriteria {
    /// Those that match any of these.
    #[cfg_attr(feature = "schema", schemars(length(max = 5)))]
    pub filters: Vec<FilterSpec>,
}

/// A filter.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct FilterSpec {
    /// A pattern of EventBridge, such as `{"eventName": ["INSERT"]}`.
    #[cfg_attr(feature = "schema", schemars(length(max = 4096)))]
    pub pattern: String,
}

/// Where batches go that are given up.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(JsonSchema))]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct DestinationConfig {
    /// It gets Lambda's record of the failure, with the whole batch as `payload`.
    pub on_failure: OnFailure,
}

/// One of the two.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(JsonSchema))]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct OnFailure {
    /// The name of an object store. From there, `stator-node admin trigger resend` sends them again.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "schema", schemars(length(max = 253)))]
    pub object_store: Option<String>,
    /// Another target, but no `eventBridge` or `objectStore`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub target: Option<TargetSpec>,
}

/// What gets records: one of `http`, `lambda`, `kafka`, `kinesis`, `sqs`, `sns`, `eventBridge` and `objectStore`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(JsonSchema))]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct TargetSpec {
    /// Any HTTP service.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub http: Option<HttpSpec>,
    /// A function at AWS, or the emulator in a container image of Lambda.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub lambda: Option<LambdaSpec>,
    /// A topic of Kafka.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub kafka: Option<KafkaSpec>,
    /// A stream of Kinesis.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub kinesis: Option<KinesisSpec>,
    /// A queue of SQS, standard or FIFO.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub sqs: Option<SqsSpec>,
    /// A topic of SNS, standard or FIFO.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub sns: Option<SnsSpec>,
    /// A bus of EventBridge.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub event_bridge: Option<EventBridgeSpec>,
    /// Files in an object store.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub object_store: Option<FilesSpec>,
    /// A Secret of the same namespace. For `http`: `WEBHOOK_SECRET`, `AUTHORIZATION` or both. For services of AWS: `AWS_ACCESS_KEY_ID`,
    /// `AWS_SECRET_ACCESS_KEY` and perhaps `AWS_SESSION_TOKEN`. For `kafka`: `username` and `password`, `tls.crt` and `tls.key`, or all four.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "schema", schemars(length(max = 253)))]
    pub secret_name: Option<String>,
    /// Certificates of authorities to trust besides the public ones, in PEM.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "schema", schemars(length(max = 65_536)))]
    pub ca_certificate: Option<String>,
    /// How long a call may take; 30 if absent. It has to be longer than the function may run.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "schema", schemars(range(min = 1, max = 900)))]
    pub timeout_seconds: Option<i64>,
    /// Calls at once to this address from the whole cluster, at most. Lambda's emulator needs 1.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "schema", schemars(range(min = 1, max = 1_000)))]
    pub max_concurrency: Option<i64>,
}

/// An HTTP service. Each call is a POST, and any status of 2xx is a success.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct HttpSpec {
    /// Its URL.
    #[cfg_attr(feature = "schema", schemars(length(max = 2048)))]
    pub url: String,
    /// What a body is; `Lambda` if absent.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub format: Option<BodyFormat>,
}

/// What the body of a call is.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(JsonSchema))]
pub enum BodyFormat {
    /// The event that Lambda gives a function.
    #[default]
    Lambda,
    /// One record, as a structured CloudEvent.
    CloudEvents,
    /// An array of such events.
    CloudEventsBatch,
}

/// A function that is called by Lambda's Invoke.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(JsonSchema))]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct LambdaSpec {
    /// Its ARN. With an endpoint its name will do, which is `function` in the emulator.
    #[cfg_attr(feature = "schema", schemars(length(max = 256)))]
    pub function_name: String,
    /// The URL of the server; that of AWS if absent. Without a Secret, calls to it are not signed.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "schema", schemars(length(max = 512)))]
    pub endpoint: Option<String>,
}

/// A topic of Kafka. Each record is a message, whose key is that of the item.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct KafkaSpec {
    /// HOST:PORT of some brokers.
    #[cfg_attr(feature = "schema", schemars(length(min = 1, max = 20)))]
    pub brokers: Vec<String>,
    /// The topic, which has to exist.
    #[cfg_attr(feature = "schema", schemars(length(max = 249)))]
    pub topic: String,
    /// Whether to use TLS; false if absent.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub tls: Option<bool>,
    /// How to log in with the Secret.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub sasl: Option<Sasl>,
    /// How messages are compressed; not at all if absent.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub compression: Option<Compression>,
    /// If true, a REMOVE is a message without a value, so that a compacted topic forgets the item.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub tombstones: Option<bool>,
}

/// A codec of Kafka.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(JsonSchema))]
#[serde(rename_all = "lowercase")]
pub enum Compression {
    /// gzip.
    Gzip,
    /// Snappy.
    Snappy,
    /// LZ4.
    Lz4,
    /// Zstandard.
    Zstd,
}

/// A mechanism of SASL.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(JsonSchema))]
pub enum Sasl {
    /// It sends the password.
    #[serde(rename = "PLAIN")]
    Plain,
    /// SCRAM with SHA-256.
    #[serde(rename = "SCRAM-SHA-256")]
    ScramSha256,
    /// SCRAM with SHA-512.
    #[serde(rename = "SCRAM-SHA-512")]
    ScramSha512,
}

/// A stream of Kinesis.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct KinesisSpec {
    /// Its ARN.
    #[serde(rename = "streamARN")]
    #[cfg_attr(feature = "schema", schemars(length(max = 1024)))]
    pub stream_arn: String,
    /// The URL of the server; that of AWS if absent. Without a Secret, calls to it are not signed.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "schema", schemars(length(max = 512)))]
    pub endpoint: Option<String>,
}

/// A queue of SQS. Each record is a message.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct SqsSpec {
    /// Its ARN. If it ends in `.fifo`, each item is a message group.
    #[serde(rename = "queueARN")]
    #[cfg_attr(feature = "schema", schemars(length(max = 1024)))]
    pub arn: String,
    /// The URL of the server; that of AWS if absent. Without a Secret, calls to it are not signed.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "schema", schemars(length(max = 512)))]
    pub endpoint: Option<String>,
}

/// A topic of SNS. Each record is a message.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct SnsSpec {
    /// Its ARN. If it ends in `.fifo`, each item is a message group.
    #[serde(rename = "topicARN")]
    #[cfg_attr(feature = "schema", schemars(length(max = 1024)))]
    pub arn: String,
    /// The URL of the server; that of AWS if absent. Without a Secret, calls to it are not signed.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "schema", schemars(length(max = 512)))]
    pub endpoint: Option<String>,
}

/// A bus of EventBridge. Each record is the `detail` of an event from the source `dev.stator`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct EventBridgeSpec {
    /// Its ARN.
    #[serde(rename = "eventBusARN")]
    #[cfg_attr(feature = "schema", schemars(length(max = 1024)))]
    pub arn: String,
    /// The URL of the server; that of AWS if absent. Without a Secret, calls to it are not signed.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "schema", schemars(length(max = 512)))]
    pub endpoint: Option<String>,
}

/// Gzipped JSON lines in `changes/FOLDER/YYYY/MM/DD/HH/`, a file for each batch.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct FilesSpec {
    /// The name of the object store.
    #[cfg_attr(feature = "schema", schemars(length(max = 253)))]
    pub name: String,
    /// FOLDER; the name of the trigger if absent.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "schema", schemars(length(max = 256)))]
    pub folder: Option<String>,
}

impl TargetSpec {
    /// The endpoint, if it is a service of AWS. That is `None` for AWS itself.
    pub fn aws_endpoint(&self) -> Option<Option<&str>> {
        let all = [
            self.lambda.as_ref().map(|it| &it.endpoint),
            self.kinesis.as_ref().map(|it| &it.endpoint),
            self.sqs.as_ref().map(|it| &it.endpoint),
            self.sns.as_ref().map(|it| &it.endpoint),
            self.event_bridge.as_ref().map(|it| &it.endpoint),
        ];
        all.into_iter().flatten().next().map(Option::as_deref)
    }
}

impl TriggerSpec {
    /// Its target, and that for failures.
    pub fn targets(&self) -> impl Iterator<Item = &TargetSpec> {
        let second = self.destination_config.as_ref().and_then(|it| it.on_failure.target.as_ref());
        [&self.target].into_iter().chain(second)
    }

    /// The Secrets that it names.
    pub fn secret_names(&self) -> impl Iterator<Item = &str> {
        self.targets().filter_map(|target| target.secret_name.as_deref())
    }
}

/// How a trigger is to be.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct DeclareTrigger {
    /// All that is no secret.
    pub spec: TriggerSpec,
    /// The entries of the Secrets that it names, by the names of these.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub secrets: BTreeMap<String, BTreeMap<String, SecretKey>>,
    /// The object of Kubernetes that owns it, `namespace/name`. Then no other caller can change its settings.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub object: Option<String>,
    /// Whether it is from a file of `dev --manifests`, which deletes it when no file has it any more.
    #[serde(rename = "fromManifests", default, skip_serializing_if = "std::ops::Not::not")]
    pub is_from_manifests: bool,
}

/// A change of a trigger that exists.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(JsonSchema))]
#[serde(rename_all = "camelCase")]
pub enum TriggerChange {
    /// Resume it (`true`), or pause it.
    Enabled(bool),
    /// Begin again with the records from this time on, such as `2027-01-01T09:30:00Z`. It is refused while older records wait.
    ReplayFrom(String),
    /// The same, and drop the older records that wait.
    SkipTo(String),
    /// Its object is deleted: pause it, and keep its position for the next object of its name. It gives way to a trigger that needs its
    /// name or its place. Needs feature level 15.
    Release,
}
