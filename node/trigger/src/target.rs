//! A target, checked.

mod aws;

use std::collections::BTreeMap;
use std::time::Duration;

use stator_admin::Violation;
use stator_admin::api::trigger::{
    BodyFormat, Compression, FilesSpec, HttpSpec, KafkaSpec, Sasl, TargetSpec,
};
use stator_model::object_store::Hidden;
use stator_model::trigger::Secrets;
use url::Url;

pub use self::aws::{Aws, AwsKey};
use crate::{address, webhook, within, wrong};

const TIMEOUT_SECONDS: u32 = 30;
const FOLDER_CHARS: usize = 256;
const KINDS: &str = "http, lambda, kafka, kinesis, sqs, sns, eventBridge and objectStore";

/// What gets the calls of a trigger.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Target {
    /// How it is called.
    pub protocol: Protocol,
    /// Further authorities to trust, in PEM.
    pub authorities: Option<String>,
    /// How long a call may take.
    pub timeout: Duration,
    /// Calls at once from the whole cluster, at most.
    pub max_concurrency: Option<u32>,
}

/// How a target is called.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Protocol {
    /// By a POST.
    Http(Http),
    /// By Invoke.
    Lambda(Aws),
    /// By Produce.
    Kafka(Kafka),
    /// By PutRecords.
    Kinesis(Aws),
    /// By SendMessageBatch.
    Sqs(Aws),
    /// By PublishBatch.
    Sns(Aws),
    /// By PutEvents.
    EventBridge(Aws),
    /// By a new object.
    Files(Files),
}

/// An HTTP service.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Http {
    /// Its URL.
    pub url: Url,
    /// What a body is.
    pub format: BodyFormat,
    /// Each signs every call, as Standard Webhooks says.
    pub signing_keys: Hidden<Vec<Vec<u8>>>,
    /// The header `Authorization`.
    pub authorization: Hidden<Option<String>>,
}

/// A folder in an object store.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Files {
    /// The name of the store.
    pub store: String,
    /// `None`: the name of the trigger.
    pub folder: Option<String>,
}

/// A topic.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Kafka {
    /// `HOST:PORT` of some brokers.
    pub brokers: Vec<String>,
    /// Its name.
    pub topic: String,
    /// Whether connections use TLS.
    pub has_tls: bool,
    /// The mechanism, the user and the password.
    pub login: Hidden<Option<(Sasl, String, String)>>,
    /// The certificates of the client, and its key, in PEM.
    pub identity: Hidden<Option<(String, String)>>,
    /// How messages are compressed.
    pub compression: Option<Compression>,
    /// Whether a REMOVE is a message without a value.
    pub has_tombstones: bool,
}

/// The Secret of a target, if it names one.
#[derive(Clone, Copy)]
struct Secret<'a>(Option<&'a BTreeMap<String, String>>);

impl Secret<'_> {
    /// Without the line break that an editor or `echo` leaves at its end.
    fn get(self, key: &str) -> Option<String> {
        Some(self.0?.get(key)?.trim_end_matches(['\r', '\n']).to_owned())
    }

    fn need(self, key: &str) -> Result<String, Violation> {
        self.get(key)
            .ok_or_else(|| wrong("secretName", format!("must name a Secret with the key {key}")))
    }

    /// A value that stands in a header.
    fn header(self, key: &str) -> Result<Option<String>, Violation> {
        match self.get(key) {
            Some(value) if !value.bytes().all(|it| (b' '..=b'~').contains(&it)) => Err(wrong(
                "secretName",
                format!("the key {key} of the Secret must be one line of ASCII"),
            )),
            value => Ok(value),
        }
    }
}

impl Target {
    /// Checks a target. `region` is that of this cluster.
    ///
    /// # Errors
    /// The first thing that is wrong, with its path below the target.
    pub fn of(spec: &TargetSpec, secrets: &Secrets, region: &str) -> Result<Self, Violation> {
        let find = |name| {
            secrets
                .get(name)
                .ok_or_else(|| wrong("secretName", format!("there is no Secret {name:?}")))
        };
        let secret = Secret(spec.secret_name.as_ref().map(find).transpose()?);
        let endpoint = spec.aws_endpoint().flatten();
        let by_arn = |service: aws::Service, arn: &str| service.target(arn, endpoint, secret);
        let given = [
            spec.http.as_ref().map(|it| http(it, secret).map(Protocol::Http)),
            spec.lambda.as_ref().map(|it| aws::lambda(it, secret, region).map(Protocol::Lambda)),
            spec.kafka.as_ref().map(|it| kafka(it, secret).map(Protocol::Kafka)),
            spec.kinesis
                .as_ref()
                .map(|it| by_arn(aws::KINESIS, &it.stream_arn).map(Protocol::Kinesis)),
            spec.sqs.as_ref().map(|it| by_arn(aws::SQS, &it.arn).map(Protocol::Sqs)),
            spec.sns.as_ref().map(|it| by_arn(aws::SNS, &it.arn).map(Protocol::Sns)),
            spec.event_bridge
                .as_ref()
                .map(|it| by_arn(aws::EVENT_BRIDGE, &it.arn).map(Protocol::EventBridge)),
            spec.object_store.as_ref().map(|it| files(it, spec).map(Protocol::Files)),
        ];
        let mut given = given.into_iter().flatten();
        let (Some(protocol), None) = (given.next(), given.next()) else {
            return Err(wrong("", format!("must have one of {KINDS}")));
        };
        let protocol = protocol?;
        if let Some(pem) = &spec.ca_certificate {
            if !pem.contains("-----BEGIN CERTIFICATE-----") || pem.contains("PRIVATE KEY") {
                return Err(wrong("caCertificate", "must have certificates in PEM, and no key"));
            }
            if !protocol.has_tls() {
                return Err(wrong("caCertificate", "has no effect without TLS"));
            }
        }
        let timeout =
            within("timeoutSeconds", spec.timeout_seconds, 1, 900)?.unwrap_or(TIMEOUT_SECONDS);
        Ok(Self {
            protocol,
            authorities: spec.ca_certificate.clone(),
            timeout: Duration::from_secs(timeout.into()),
            max_concurrency: within("maxConcurrency", spec.max_concurrency, 1, 1_000)?,
        })
    }

    /// What people and leases know it by. It has no path of a URL, which may be a secret.
    pub fn address(&self) -> String {
        match &self.protocol {
            Protocol::Http(http) => http.url.origin().ascii_serialization(),
            Protocol::Lambda(aws)
            | Protocol::Kinesis(aws)
            | Protocol::Sqs(aws)
            | Protocol::Sns(aws)
            | Protocol::EventBridge(aws) => match aws.is_custom {
                true => {
                    format!("{} at {}", aws.resource, aws.endpoint.origin().ascii_serialization())
                }
                false => aws.resource.clone(),
            },
            Protocol::Kafka(kafka) => format!("{} at {}", kafka.topic, kafka.brokers.join(",")),
            Protocol::Files(files) => format!("the object store {:?}", files.store),
        }
    }

    /// What one call may have.
    pub(crate) fn limits(&self) -> Limits {
        let any = Limits { records: usize::MAX, bytes: usize::MAX, one_of_each_item: false };
        match &self.protocol {
            Protocol::Http(http) if http.format == BodyFormat::CloudEvents => {
                Limits { records: 1, ..any }
            }
            Protocol::Http(_) | Protocol::Lambda(_) | Protocol::Kafka(_) | Protocol::Files(_) => {
                any
            }
            Protocol::Kinesis(_) => Limits { records: 500, one_of_each_item: true, ..any },
            Protocol::Sqs(aws) => {
                Limits { records: 10, bytes: 1 << 20, one_of_each_item: aws.is_fifo() }
            }
            Protocol::Sns(aws) => {
                Limits { records: 10, bytes: 256 << 10, one_of_each_item: aws.is_fifo() }
            }
            // Below 1 MB, with the other fields of the events.
            Protocol::EventBridge(_) => Limits { records: 10, bytes: 990_000, ..any },
        }
    }

    /// Whether a call is a request, which a handler answers.
    pub(crate) const fn has_handler(&self) -> bool {
        matches!(self.protocol, Protocol::Http(_) | Protocol::Lambda(_))
    }
}

/// What a target takes in one call.
pub(crate) struct Limits {
    pub(crate) records: usize,
    pub(crate) bytes: usize,
    /// It keeps an order between calls, but may take a record although it refuses an earlier one of the same call.
    pub(crate) one_of_each_item: bool,
}

impl Protocol {
    fn has_tls(&self) -> bool {
        match self {
            Self::Http(Http { url, .. })
            | Self::Lambda(Aws { endpoint: url, .. })
            | Self::Kinesis(Aws { endpoint: url, .. })
            | Self::Sqs(Aws { endpoint: url, .. })
            | Self::Sns(Aws { endpoint: url, .. })
            | Self::EventBridge(Aws { endpoint: url, .. }) => url.scheme() == "https",
            Self::Kafka(kafka) => kafka.has_tls,
            Self::Files(_) => false,
        }
    }
}

fn http(spec: &HttpSpec, secret: Secret<'_>) -> Result<Http, Violation> {
    let (keys, authorization) = (secret.get("WEBHOOK_SECRET"), secret.header("AUTHORIZATION")?);
    if secret.0.is_some() && keys.is_none() && authorization.is_none() {
        return Err(wrong(
            "secretName",
            "must name a Secret with the key WEBHOOK_SECRET or AUTHORIZATION",
        ));
    }
    let keys = keys.map_or(Some(Vec::new()), |secret| webhook::keys(&secret));
    let keys = keys.ok_or_else(|| wrong("secretName", webhook::SECRET_FORM))?;
    Ok(Http {
        url: address::url(&spec.url).map_err(|why| wrong("http.url", why))?,
        format: spec.format.unwrap_or_default(),
        signing_keys: Hidden(keys),
        authorization: Hidden(authorization),
    })
}

fn is_plain(text: &str, others: &str) -> bool {
    !text.is_empty() && text.chars().all(|it| it.is_ascii_alphanumeric() || others.contains(it))
}

fn files(spec: &FilesSpec, target: &TargetSpec) -> Result<Files, Violation> {
    if target.secret_name.is_some() {
        return Err(wrong("secretName", "has no effect: an object store has its own credentials"));
    }
    let is_part = |part: &str| is_plain(part, "-_.=") && !part.starts_with('.');
    if spec.folder.as_ref().is_some_and(|it| it.len() > FOLDER_CHARS || !it.split('/').all(is_part))
    {
        let problem =
            "must be names of a-z, A-Z, 0-9, '_', '.', '=' and '-', with '/' between them";
        return Err(wrong(
            "objectStore.folder",
            format!("{problem}, {FOLDER_CHARS} characters at most"),
        ));
    }
    Ok(Files { store: spec.name.clone(), folder: spec.folder.clone() })
}

fn kafka(spec: &KafkaSpec, secret: Secret<'_>) -> Result<Kafka, Violation> {
    if spec.brokers.is_empty() {
        return Err(wrong("kafka.brokers", "must name a broker"));
    }
    for (at, broker) in spec.brokers.iter().enumerate() {
        address::check_broker(broker).map_err(|why| wrong(&format!("kafka.brokers[{at}]"), why))?;
    }
    if !is_plain(&spec.topic, "-_.") || spec.topic.len() > 249 {
        return Err(wrong("kafka.topic", "must have 1 to 249 of a-z, A-Z, 0-9, '_', '.' and '-'"));
    }
    let has_tls = spec.tls == Some(true);
    let identity = match secret.get("tls.crt") {
        // A Secret may have a certificate for other clients.
        Some(_) if !has_tls && spec.sasl.is_some() => None,
        Some(_) if !has_tls => {
            return Err(wrong("kafka.tls", "must be true for the certificate of the Secret"));
        }
        Some(certificates) => Some((certificates, secret.need("tls.key")?)),
        None => None,
    };
    let login = match spec.sasl {
        Some(sasl) => Some((sasl, secret.need("username")?, secret.need("password")?)),
        None if secret.0.is_some() && (identity.is_none() || secret.get("password").is_some()) => {
            return Err(wrong("kafka.sasl", "must say how to log in with the Secret"));
        }
        None => None,
    };
    Ok(Kafka {
        brokers: spec.brokers.clone(),
        topic: spec.topic.clone(),
        has_tls,
        login: Hidden(login),
        identity: Hidden(identity),
        compression: spec.compression,
        has_tombstones: spec.tombstones == Some(true),
    })
}
