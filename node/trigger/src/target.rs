//! A target, checked.

use std::collections::BTreeMap;
use std::time::Duration;

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD as BASE64;
use stator_admin::Violation;
use stator_admin::api::trigger::{
    BodyFormat, HttpSpec, KafkaSpec, KinesisSpec, LambdaSpec, Sasl, TargetSpec,
};
use stator_model::object_store::Hidden;
use stator_model::trigger::Secrets;
use url::Url;

use crate::{address, within, wrong};

const TIMEOUT_SECONDS: u32 = 30;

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

/// A function, or a stream.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Aws {
    /// Its name or ARN.
    pub resource: String,
    /// The server.
    pub endpoint: Url,
    /// Whether that is not the one of AWS.
    pub is_custom: bool,
    /// What calls are signed for.
    pub region: String,
    /// Without one, the identity of the node signs calls to AWS, and other calls are not signed.
    pub key: Hidden<Option<AwsKey>>,
}

/// An access key.
#[derive(Clone, PartialEq, Eq)]
pub struct AwsKey {
    /// Its id.
    pub id: String,
    /// Its secret.
    pub secret: String,
    /// The token of a temporary one.
    pub token: Option<String>,
}

/// A topic.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Kafka {
    /// `HOST:PORT` of some brokers.
    pub brokers: Vec<String>,
    /// Its name.
    pub topic: String,
    /// Whether connections use TLS.
    pub has_tls: bool,
    /// The mechanism, the user and the password.
    pub login: Hidden<Option<(Sasl, String, String)>>,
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
        let protocol = match (&spec.http, &spec.lambda, &spec.kafka, &spec.kinesis) {
            (Some(it), None, None, None) => Protocol::Http(http(it, secret)?),
            (None, Some(it), None, None) => Protocol::Lambda(lambda(it, secret, region)?),
            (None, None, Some(it), None) => Protocol::Kafka(kafka(it, secret)?),
            (None, None, None, Some(it)) => Protocol::Kinesis(kinesis(it, secret)?),
            _ => return Err(wrong("", "must have one of http, lambda, kafka and kinesis")),
        };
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
            Protocol::Lambda(aws) | Protocol::Kinesis(aws) if aws.is_custom => {
                format!("{} at {}", aws.resource, aws.endpoint.origin().ascii_serialization())
            }
            Protocol::Lambda(aws) | Protocol::Kinesis(aws) => aws.resource.clone(),
            Protocol::Kafka(kafka) => format!("{} at {}", kafka.topic, kafka.brokers.join(",")),
        }
    }

    /// Whether the records of one item keep their order within a call.
    pub(crate) const fn keeps_order(&self) -> bool {
        !matches!(self.protocol, Protocol::Kinesis(_))
    }

    /// Whether each record is a message of its own, which may be stored although one before it is not.
    pub const fn is_log(&self) -> bool {
        matches!(self.protocol, Protocol::Kafka(_) | Protocol::Kinesis(_))
    }
}

impl Protocol {
    fn has_tls(&self) -> bool {
        match self {
            Self::Http(Http { url, .. })
            | Self::Lambda(Aws { endpoint: url, .. })
            | Self::Kinesis(Aws { endpoint: url, .. }) => url.scheme() == "https",
            Self::Kafka(kafka) => kafka.has_tls,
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
    let key = |text: &str| {
        BASE64.decode(text.strip_prefix("whsec_")?).ok().filter(|it| (24..=64).contains(&it.len()))
    };
    let all = |keys: String| {
        keys.split_whitespace().map(key).collect::<Option<Vec<_>>>().filter(|it| !it.is_empty())
    };
    let keys = keys.map_or(Some(Vec::new()), all).ok_or_else(|| {
        wrong("secretName", "WEBHOOK_SECRET must be whsec_ and 24 to 64 bytes in base64, or several such with spaces between")
    })?;
    Ok(Http {
        url: address::url(&spec.url).map_err(|why| wrong("http.url", why))?,
        format: spec.format.unwrap_or_default(),
        signing_keys: Hidden(keys),
        authorization: Hidden(authorization),
    })
}

fn lambda(spec: &LambdaSpec, secret: Secret<'_>, own_region: &str) -> Result<Aws, Violation> {
    let name = &spec.function_name;
    let arn = arn(name, "lambda", "function:");
    if !is_plain(name, "-_.:$") || arn.is_none() && spec.endpoint.is_none() {
        let example = "arn:aws:lambda:eu-west-1:123456789012:function:NAME";
        return Err(wrong(
            "lambda.functionName",
            format!("must be an ARN such as {example}, or a name if there is an endpoint"),
        ));
    }
    aws(("lambda", name), arn.unwrap_or(("aws", own_region)), spec.endpoint.as_deref(), secret)
}

fn kinesis(spec: &KinesisSpec, secret: Secret<'_>) -> Result<Aws, Violation> {
    let name = &spec.stream_arn;
    let arn = arn(name, "kinesis", "stream/").filter(|_| is_plain(name, "-_.:/"));
    let problem = "must be an ARN such as arn:aws:kinesis:eu-west-1:123456789012:stream/NAME";
    aws(
        ("kinesis", name),
        arn.ok_or_else(|| wrong("kinesis.streamARN", problem))?,
        spec.endpoint.as_deref(),
        secret,
    )
}

/// The partition and the region in an ARN.
fn arn<'a>(text: &'a str, service: &str, prefix: &str) -> Option<(&'a str, &'a str)> {
    let parts: Vec<&str> = text.splitn(6, ':').collect();
    let ["arn", partition, named, region, _account, resource] = parts.as_slice() else {
        return None;
    };
    let has_name = resource.strip_prefix(prefix).is_some_and(|name| !name.is_empty());
    (*named == service && has_name && is_plain(region, "-")).then_some((partition, region))
}

fn is_plain(text: &str, others: &str) -> bool {
    !text.is_empty() && text.chars().all(|it| it.is_ascii_alphanumeric() || others.contains(it))
}

fn aws(
    (service, resource): (&str, &str),
    (partition, region): (&str, &str),
    endpoint: Option<&str>,
    secret: Secret<'_>,
) -> Result<Aws, Violation> {
    let own = format!(
        "https://{service}.{region}.amazonaws.com{}",
        if partition == "aws-cn" { ".cn" } else { "" }
    );
    let key = |_| {
        secret.header("AWS_ACCESS_KEY_ID")?;
        let (id, token) = (secret.need("AWS_ACCESS_KEY_ID")?, secret.header("AWS_SESSION_TOKEN")?);
        Ok(AwsKey { id, secret: secret.need("AWS_SECRET_ACCESS_KEY")?, token })
    };
    Ok(Aws {
        resource: resource.to_owned(),
        endpoint: address::url(endpoint.unwrap_or(&own))
            .map_err(|why| wrong(&format!("{service}.endpoint"), why))?,
        is_custom: endpoint.is_some(),
        region: region.to_owned(),
        key: Hidden(secret.0.map(key).transpose()?),
    })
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
    let login = match spec.sasl {
        Some(sasl) => Some((sasl, secret.need("username")?, secret.need("password")?)),
        None if secret.0.is_some() => {
            return Err(wrong("kafka.sasl", "must say how to log in with the Secret"));
        }
        None => None,
    };
    Ok(Kafka {
        brokers: spec.brokers.clone(),
        topic: spec.topic.clone(),
        has_tls: spec.tls == Some(true),
        login: Hidden(login),
    })
}
