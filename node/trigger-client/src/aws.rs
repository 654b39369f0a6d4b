//! Signed requests to a service of AWS. The crate of object stores has the signature, and the ways to the identity of a pod or a machine.

use std::sync::Arc;

use bytes::Bytes;
use object_store::StaticCredentialProvider;
use object_store::aws::{AmazonS3Builder, AwsAuthorizer, AwsCredential, AwsCredentialProvider};
use object_store::client::HttpRequestBody;
use serde_json::Value;
use stator_trigger::{Answer, Aws, AwsKey};
use url::Url;

use crate::cause;
use crate::web::{Response, Web};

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

    pub(crate) async fn post(
        &self,
        web: &Web,
        (service, region, url): (&str, &str, &Url),
        headers: &[(&str, &str)],
        body: Bytes,
    ) -> Result<Response, Answer> {
        let head = headers.iter().fold(http::Request::post(url.as_str()), |head, (name, value)| {
            head.header(*name, *value)
        });
        let mut request =
            head.body(HttpRequestBody::from(body.clone())).map_err(|error| unsigned(&error))?;
        if let Some(provider) = &self.0 {
            let key = provider.get_credential().await.map_err(|error| unsigned(&error))?;
            AwsAuthorizer::new(&key, service, region)
                .try_authorize(&mut request, None)
                .map_err(|error| unsigned(&error))?;
        }
        web.post(url, request.into_parts().0.headers, body).await
    }
}

/// The first of these fields that is a text.
pub(crate) fn text<'a>(answer: &'a Value, names: &[&str]) -> Option<&'a str> {
    names.iter().find_map(|name| answer.get(name)?.as_str())
}
