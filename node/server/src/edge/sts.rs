//! Requests to the Security Token Service, at the same port: see [`stator_access::sts`].

use bytes::Bytes;
use hyper::StatusCode;
use hyper::body::Incoming;
use hyper::http::request::Parts;
use stator_access::Origin;
use stator_access::sts::{self, Answer, Assume, Error, Request};
use stator_protocol::signature::BodyHash;

use super::answer::{not_found, refuse_body};
use super::budget::Hold;
use super::reply::Reply;
use super::signatures::{UNKNOWN, headers};
use super::{Client, Edge, Limits, Service, body};
use crate::{ACCOUNT, audit, random};

impl<S: Service> Edge<S> {
    /// Reads a form and answers it. It need not be signed, so all forms share one small part of the budget.
    pub(super) async fn answer_form(
        &self,
        (head, body): (&Parts, Incoming),
        from: (&Client, &Origin),
        request_id: &str,
    ) -> (Reply, Hold) {
        let stranger = Client::default();
        let limits = Limits { body_bytes: sts::BODY_BYTES, ..Limits::clone(&self.limits) };
        let body = match body::read(body, &limits, self.budget.hold(&stranger)).await {
            Ok(body) => body,
            Err(error) => return (refuse_body(error), self.budget.hold(&stranger)),
        };
        let answer = match Request::parse(&body.bytes) {
            None => return (not_found(), body.hold),
            Some(Err(error)) => Err(error),
            Some(Ok(Request::Assume(request))) => self.assume(&request, from.1, request_id),
            Some(Ok(Request::Identity)) => self.identity(head, &body.bytes, from),
        };
        let (status, xml) = match answer {
            Ok(answer) => (StatusCode::OK, answer.xml(request_id)),
            Err(error) => (
                StatusCode::from_u16(error.status).unwrap_or(StatusCode::BAD_REQUEST),
                error.xml(request_id),
            ),
        };
        (
            Reply {
                body: Bytes::from(xml),
                content_type: Some("text/xml"),
                ..Reply::empty(status)
            },
            body.hold,
        )
    }

    fn assume(&self, request: &Assume, origin: &Origin, request_id: &str) -> Result<Answer, Error> {
        let roles =
            request.role_name(ACCOUNT).map(|name| self.service.roles(name)).unwrap_or_default();
        let assumed =
            request.grant(&roles, ACCOUNT, (origin.at, random::secret())).inspect_err(|error| {
                self.note_rejection(
                    roles.first().map_or(UNKNOWN, |role| role.id.as_str()),
                    origin,
                    error.code,
                );
            })?;
        audit::assumed(request_id, origin, &assumed.arn, &assumed.subject);
        Ok(assumed.answer)
    }

    fn identity(
        &self,
        head: &Parts,
        body: &[u8],
        from: (&Client, &Origin),
    ) -> Result<Answer, Error> {
        let caller = match &self.signed_regions {
            Some(regions) => {
                let headers = headers(head);
                self.check_body(
                    self.check_head(regions, (head, &headers), from)?,
                    &BodyHash::of(body),
                    from.1,
                )?
            }
            None => self.claimed(head, from),
        };
        Ok(Answer::identity(&caller, ACCOUNT))
    }
}
