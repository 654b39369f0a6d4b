//! Signed requests to a service of AWS. The crate of object stores has the signature, and the ways to the identity of a pod or a machine.

use std::sync::Arc;

use bytes::Bytes;
use http::StatusCode;
use object_store::StaticCredentialProvider;
use object_store::aws::{AmazonS3Builder, AwsAuthorizer, AwsCredential, AwsCredentialProvider};
use object_store::client::HttpRequestBody;
use serde::Deserialize;
use serde_json::Value;
use stator_trigger::{Answer, Aws, AwsKey};
use url::Url;

use crate::cause;
use crate::web::{Response, Web};

/// How SQS, SNS and EventBridge say that it is the size which is invalid.
const TOO_LARGE: [&str; 3] = ["shorter than", "too long", "over the limit"];

/// `None`: requests are not signed.
pub(crate) struct Signer(Option<AwsCredentialProvider>);

fn unsigned(error: &(dyn std::error::Error + 'static)) -> Answer {
    Answer::Unavailable(format!(
        "calls cannot be signed: name a Secret, or give the nodes an identity ({})",
        cause(error)
    ))
}

impl Signer {
    pub(crate) fn new(aws: &Aws) -> Result<Self, Answer> {
        Ok(Self(match aws.key.0.clone() {
            Some(AwsKey { id, secret, token }) => {
                Some(Arc::new(StaticCredentialProvider::new(AwsCredential {
                    key_id: id,
                    secret_key: secret,
                    token,
                })))
            }
            // IMPORTANT: the identity of the node is for AWS alone.
            None if aws.is_custom => None,
            None => {
                let builder =
                    AmazonS3Builder::from_env().with_region(&aws.region).with_bucket_name("none");
                Some(Arc::clone(builder.build().map_err(|error| unsigned(&error))?.credentials()))
            }
        }))
    }
}

/// The service of one target.
#[derive(Clone, Copy)]
pub(crate) struct Service<'a> {
    /// As signatures have it.
    pub(crate) name: &'static str,
    pub(crate) aws: &'a Aws,
    pub(crate) signer: &'a Signer,
    pub(crate) web: &'a Web,
}

/// An error that a service answers, for a call or for one of its entries.
#[derive(Default, Deserialize)]
#[serde(default, rename_all = "PascalCase")]
pub(crate) struct Refusal {
    pub(crate) code: String,
    /// It may quote a record, and so is never shown.
    pub(crate) message: String,
}

impl Refusal {
    /// What it means for the records. Only the codes of `invalid` are about these, and not about the target.
    pub(crate) fn answer(&self, status: Option<StatusCode>, invalid: &[&str]) -> Answer {
        let code: String = self.code.chars().take(100).collect();
        let why = match status {
            Some(status) => format!("it answers {} {code}", status.as_u16()),
            None => format!("it refuses some records with {code}"),
        };
        let message = self.message.to_lowercase();
        let is_invalid = invalid.contains(&code.as_str());
        if status == Some(StatusCode::PAYLOAD_TOO_LARGE)
            || code.ends_with("BatchRequestTooLong")
            || is_invalid && TOO_LARGE.iter().any(|words| message.contains(words))
        {
            Answer::TooLarge(why)
        } else if is_invalid {
            Answer::Failed(why)
        } else {
            Answer::Unavailable(why)
        }
    }
}

impl Service<'_> {
    /// Calls an operation in the JSON protocol of this version.
    pub(crate) async fn json(
        self,
        (version, operation): (&str, &str),
        request: &Value,
        invalid: &[&str],
    ) -> Result<Value, Answer> {
        let content_type = format!("application/x-amz-json-{version}");
        let headers = [("content-type", content_type.as_str()), ("x-amz-target", operation)];
        let response = self.post(&self.aws.endpoint, &headers, request.to_string().into()).await?;
        let answer: Value = serde_json::from_slice(&response.body).unwrap_or_default();
        if response.status.is_success() {
            return Ok(answer);
        }
        let code = text(&answer, &["__type"]).and_then(|it| it.rsplit('#').next());
        let refusal = Refusal {
            code: code.unwrap_or_default().to_owned(),
            message: text(&answer, &["message", "Message"]).unwrap_or_default().to_owned(),
        };
        Err(refusal.answer(Some(response.status), invalid))
    }

    /// The answer of a server that is not this service.
    pub(crate) fn stranger(self) -> Answer {
        Answer::Unavailable(format!("it does not answer as {} does", self.name))
    }

    pub(crate) async fn post(
        self,
        url: &Url,
        headers: &[(&str, &str)],
        body: Bytes,
    ) -> Result<Response, Answer> {
        let head = headers.iter().fold(http::Request::post(url.as_str()), |head, (name, value)| {
            head.header(*name, *value)
        });
        let mut request =
            head.body(HttpRequestBody::from(body.clone())).map_err(|error| unsigned(&error))?;
        if let Some(provider) = &self.signer.0 {
            let key = provider.get_credential().await.map_err(|error| unsigned(&error))?;
            AwsAuthorizer::new(&key, self.name, &self.aws.region)
                .try_authorize(&mut request, None)
                .map_err(|error| unsigned(&error))?;
        }
        self.web.post(url, request.into_parts().0.headers, body).await
    }
}

/// The answer to a call whose results stand in the order of its entries. A result with the field `success` is one.
pub(crate) fn by_position(results: &[Value], success: &str, invalid: &[&str]) -> Answer {
    let answer = |result: &Value| {
        let field = |name| text(result, &[name]).unwrap_or_default().to_owned();
        let refusal = || Refusal { code: field("ErrorCode"), message: field("ErrorMessage") };
        field(success).is_empty().then(|| refusal().answer(None, invalid))
    };
    Answer::of_each(results.iter().map(answer).collect())
}

/// The first of these fields that is a text.
pub(crate) fn text<'a>(answer: &'a Value, names: &[&str]) -> Option<&'a str> {
    names.iter().find_map(|name| answer.get(name)?.as_str())
}
