//! A POST to any service, with the headers of Standard Webhooks.

use std::time::Duration;

use bytes::Bytes;
use http::{HeaderMap, HeaderValue, StatusCode};
use stator_trigger::webhook::{PROBLEM_HEADER, Signed, TIMEOUT_HEADER};
use stator_trigger::{Answer, Http};

use crate::web::{Web, refusal};

pub(crate) async fn post(
    web: &Web,
    http: &Http,
    (id, content_type, body): (u128, &str, &Bytes),
    unix_seconds: u64,
    timeout: Duration,
) -> Result<Answer, Answer> {
    let id = format!("msg_{id:032x}");
    let signed = Signed { id: &id, unix_seconds, body };
    let signatures: Vec<_> = http.signing_keys.0.iter().map(|key| signed.signature(key)).collect();
    let all = [
        ("content-type", Some(content_type.to_owned())),
        ("webhook-id", Some(id)),
        ("webhook-timestamp", Some(unix_seconds.to_string())),
        ("webhook-signature", (!signatures.is_empty()).then(|| signatures.join(" "))),
        (TIMEOUT_HEADER, Some(timeout.as_secs().to_string())),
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
    } else if let Some(problem) = response.headers.get(PROBLEM_HEADER) {
        match response.status {
            StatusCode::TOO_MANY_REQUESTS => Answer::Busy,
            status => refusal(status, problem.to_str().ok()),
        }
    } else {
        refusal(response.status, None)
    })
}
