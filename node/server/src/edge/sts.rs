//! Requests to the Security Token Service, at the same port: see [`stator_access::sts`].

use std::sync::Arc;

use hyper::StatusCode;
use stator_access::sts::{self, Answer, Assume, Error, Request};
use stator_access::{Caller, Origin};
use stator_catalog::AccessKey;
use stator_protocol::signature::BodyHash;

use super::answer::{not_found, refuse_body};
use super::body::Incoming;
use super::head::Head;
use super::reply::Reply;
use super::signatures::UNKNOWN;
use super::{Client, Edge, Limits, Service};
use crate::{audit, random};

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
        let signer = || self.signer(head, &body, from);
        let answer = match Request::parse(&body) {
            None => return not_found(),
            Some(Err(error)) => Err(error),
            Some(Ok(Request::WebIdentity(request, token))) => {
                self.assume_with_token((&request, &token), from.1, request_id)
            }
            Some(Ok(Request::Role(request))) => signer()
                .and_then(|caller| self.assume_role(&request, (&caller, from.1), request_id)),
            Some(Ok(Request::Identity)) => {
                signer().map(|caller| Answer::identity(&caller, &self.info.account))
            }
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

    fn roles(&self, request: &Assume) -> Vec<Arc<AccessKey>> {
        request
            .role_name(&self.info.account)
            .map(|name| self.service.roles(name))
            .unwrap_or_default()
    }

    fn assume_with_token(
        &self,
        (request, token): (&Assume, &str),
        origin: &Origin,
        request_id: &str,
    ) -> Result<Answer, Error> {
        let roles = self.roles(request);
        let role = roles.first().map_or(UNKNOWN, |role| role.id.as_str());
        let assumed = request
            .grant_to_token(token, &roles, &self.info.account, (origin.at, random::secret()))
            .inspect_err(|error| self.note_rejection(role, origin, error.code))?;
        audit::assumed(request_id, origin, &assumed, None);
        Ok(assumed.answer)
    }

    fn assume_role(
        &self,
        request: &Assume,
        (caller, origin): (&Caller, &Origin),
        request_id: &str,
    ) -> Result<Answer, Error> {
        let line = audit::Request { id: request_id, operation: "AssumeRole", caller, origin };
        let assumed = request
            .grant_to_caller((caller, origin), &self.roles(request), &self.info, random::secret())
            .inspect_err(|_| line.role_denied(&request.role))?;
        audit::assumed(request_id, origin, &assumed, caller.key_id());
        Ok(assumed.answer)
    }

    fn signer(
        &self,
        head: &Head<'_>,
        body: &[u8],
        from: (&Client, &Origin),
    ) -> Result<Arc<Caller>, Error> {
        let Some(regions) = &self.signed_regions else { return Ok(self.claimed(head, from)) };
        let headers = head.headers();
        let claim = self.check_head(regions, (head, &headers), from)?;
        Ok(self.check_body(claim, &BodyHash::of(body), from.1)?)
    }
}
