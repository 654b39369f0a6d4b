//! A POST to any service, with the headers of Standard Webhooks.

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD as BASE64;
use bytes::Bytes;
use hmac::{Hmac, KeyInit as _, Mac as _};
use http::{HeaderMap, HeaderValue};
use sha2::Sha256;
use stator_trigger::{Answer, Http};

use crate::web::{Web, refusal};

pub(crate) async fn post(
    web: &Web,
    http: &Http,
    (id, content_type, body): (u128, &str, &Bytes),
    unix_seconds: u64,
) -> Result<Answer, Answer> {
    let id = format!("msg_{id:032x}");
    let signatures: Vec<_> =
        http.signing_keys.0.iter().map(|key| signature(key, &id, unix_seconds, body)).collect();
    let all = [
        ("content-type", Some(content_type.to_owned())),
        ("webhook-id", Some(id)),
        ("webhook-timestamp", Some(unix_seconds.to_string())),
        ("webhook-signature", (!signatures.is_empty()).then(|| signatures.join(" "))),
        ("authorization", http.authorization.0.clone()),
    ];
    let mut headers = HeaderMap::new();
    for (name, value) in all {
        if let Some(value) = value.and_then(|it| HeaderValue::try_from(it).ok()) {
            headers.insert(name, value);
        }
    }
    let response = web.post(&http.url, headers, body.clone()).await?;
    Ok(if response.status.is_success() {
        Answer::Taken(response.body)
    } else {
        refusal(response.status, None)
    })
}

fn signature(key: &[u8], id: &str, unix_seconds: u64, body: &[u8]) -> String {
    let mac = Hmac::<Sha256>::new_from_slice(key).expect("a key of HMAC may have any length");
    let mac = mac.chain_update(format!("{id}.{unix_seconds}.")).chain_update(body);
    format!("v1,{}", BASE64.encode(mac.finalize().into_bytes()))
}
