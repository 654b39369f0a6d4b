//! Lambda's Invoke, at AWS or at the Runtime Interface Emulator.

use bytes::Bytes;
use serde_json::Value;
use stator_trigger::Answer;

use crate::aws::{Service, text};
use crate::web::{Response, refusal};

const FUNCTION_ERROR: &str = "x-amz-function-error";
const TIMED_OUT: &[u8] = b"Task timed out after";

pub(crate) async fn invoke(service: Service<'_>, body: &Bytes) -> Result<Answer, Answer> {
    let aws = service.aws;
    let (mut url, name) =
        (aws.endpoint.clone(), aws.resource.replace(':', "%3A").replace('$', "%24"));
    url.set_path(&format!(
        "{}/2015-03-31/functions/{name}/invocations",
        aws.endpoint.path().trim_end_matches('/')
    ));
    let headers =
        [("content-type", "application/json"), ("x-amz-invocation-type", "RequestResponse")];
    Ok(answer(service.post(&url, &headers, body.clone()).await?, aws.is_custom))
}

/// The emulator has no header for a failure, so its body has to show it. Only the type of an error is passed on: its message may have items.
fn answer(Response { status, headers, body }: Response, may_be_emulator: bool) -> Answer {
    let parsed: Value = serde_json::from_slice(&body).unwrap_or_default();
    let kind = text(&parsed, &["errorType"]).map(|it| it.chars().take(100).collect::<String>());
    let is_error = kind.is_some()
        && ["errorMessage", "stackTrace", "trace"].iter().any(|it| parsed.get(it).is_some());
    if headers.contains_key(FUNCTION_ERROR) || may_be_emulator && is_error {
        return Answer::Failed(format!(
            "the function has failed with {}",
            kind.as_deref().unwrap_or("an error")
        ));
    }
    if may_be_emulator && body.starts_with(TIMED_OUT) {
        return Answer::Failed("the function has timed out".to_owned());
    }
    let detail = text(&parsed, &["Message", "message"]);
    if status.is_success() {
        Answer::Taken(body)
    } else if status.is_server_error() && status.as_u16() != 504 {
        // Lambda itself has failed, and not the function.
        Answer::Unavailable(format!("it answers {status}"))
    } else {
        refusal(status, detail)
    }
}

#[cfg(test)]
mod tests {
    use http::{HeaderMap, HeaderValue, StatusCode};

    use super::*;

    fn kind(status: u16, has_header: bool, body: &'static str, may_be_emulator: bool) -> String {
        let mut headers = HeaderMap::new();
        has_header.then(|| headers.insert(FUNCTION_ERROR, HeaderValue::from_static("Unhandled")));
        let response =
            Response { status: StatusCode::from_u16(status).unwrap(), headers, body: body.into() };
        format!("{:?}", answer(response, may_be_emulator)).split('(').next().unwrap().to_owned()
    }

    #[test]
    fn a_failure_of_the_function_uses_an_attempt_and_one_of_the_service_none() {
        let raised = r#"{"errorMessage":"x","errorType":"ValueError","stackTrace":[]}"#;
        assert_eq!(kind(200, true, raised, false), "Failed");
        assert_eq!(kind(200, false, raised, false), "Taken");
        assert_eq!(kind(200, false, raised, true), "Failed");
        assert_eq!(kind(200, false, "Task timed out after 15.00 seconds", true), "Failed");
        assert_eq!(
            kind(502, false, r#"{"errorType":"Runtime.ExitError","errorMessage":"x"}"#, true),
            "Failed"
        );
        assert_eq!(kind(200, false, r#"{"errorMessage":"none"}"#, true), "Taken");
        assert_eq!(
            [404, 429, 500].map(|status| kind(status, false, "{}", false)),
            ["Unavailable"; 3]
        );
        assert_eq!(kind(413, false, "{}", false), "TooLarge");
    }
}
