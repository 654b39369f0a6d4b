//! Requests to the Security Token Service, at the same port: see [`stator_access::sts`].

use hyper::StatusCode;
use stator_access::Origin;
use stator_access::sts::{self, Answer, Assume, Error, Request};
use stator_protocol::signature::BodyHash;

use super::answer::{not_found, refuse_body};
use super::body::Incoming;
use super::head::Head;
use super::reply::Reply;
use super::signatures::UNKNOWN;
use super::{Client, Edge, Limits, Service};
use crate::{ACCOUNT, audit, random};

impl<S: Service> Edge<S> {
    /// Reads a form and answers it. It need not be signed, so all forms share one small part of the budget.
    pub(super) async fn answer_form(
        &self,
        (head, body): (&Head<'_>, &mut Incoming<'_, '_>),
        from: (&Client, &Origin),
        request_id: &str,
    ) -> Reply {
        let mut hold = self.budget.hold(&Client::default());
        let limits = Limits { body_bytes: sts::BODY_BYTES, ..Limits::clone(&self.limits) };
        let body = match body.read(&limits, &mut hold).await {
            Ok(body) => body,
            Err(error) => return refuse_body(error),
        };
        let answer = match Request::parse(&body) {
            None => return not_found(),
            Some(Err(error)) => Err(error),
            Some(Ok(Request::Assume(request))) => self.assume(&request, from.1, request_id),
            Some(Ok(Request::Identity)) => self.identity(head, &body, from),
        };
        let (status, xml) = match answer {
            Ok(answer) => (StatusCode::OK, answer.xml(request_id)),
            Err(error) => (
                StatusCode::from_u16(error.status).unwrap_or(StatusCode::BAD_REQUEST),
                error.xml(request_id),
            ),
        };
        Reply { body: xml.into(), content_type: Some("text/xml"), ..Reply::empty(status) }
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
        head: &Head<'_>,
        body: &[u8],
        from: (&Client, &Origin),
    ) -> Result<Answer, Error> {
        let caller = match &self.signed_regions {
            Some(regions) => {
                let headers = head.headers();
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
