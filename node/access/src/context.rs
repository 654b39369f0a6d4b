//! The values of the condition keys that all services of AWS have.

use std::borrow::Cow;
use std::cell::Cell;
use std::net::IpAddr;

use http::HeaderValue;
use stator_model::UnixMillis;
use stator_operation::permission::Demand;
use stator_policy::{Context, Key};

use crate::Caller;

/// How a request came.
#[derive(Clone, Debug)]
pub struct Origin {
    /// The other end of its connection; `None` if another region has forwarded it.
    pub address: Option<IpAddr>,
    /// Whether that connection has TLS.
    pub is_secure: bool,
    /// Its header `User-Agent`.
    pub user_agent: Option<HeaderValue>,
    /// When.
    pub at: UnixMillis,
}

pub(crate) struct Request<'a> {
    pub(crate) caller: &'a Caller,
    pub(crate) demand: &'a Demand<'a>,
    pub(crate) origin: &'a Origin,
    /// Values that count instead of those of the three.
    pub(crate) given: &'a [(Key, String)],
    /// Whether a policy has looked at the origin.
    pub(crate) needs_origin: Cell<bool>,
}

impl<'a> Request<'a> {
    pub(crate) const fn new(
        caller: &'a Caller,
        demand: &'a Demand<'a>,
        origin: &'a Origin,
    ) -> Self {
        Self { caller, demand, origin, given: &[], needs_origin: Cell::new(false) }
    }
}

impl Context for Request<'_> {
    fn account(&self) -> &str {
        &self.demand.service.account
    }

    fn values(&self, key: &Key) -> Vec<Cow<'_, str>> {
        let mut given = self.given.iter().filter(|(of, _)| of == key).peekable();
        if given.peek().is_some() {
            return given.map(|(_, value)| value.into()).collect();
        }
        let Self { caller, demand, needs_origin, .. } = self;
        let origin = || {
            needs_origin.set(true);
            self.origin
        };
        let session = caller.session.as_ref();
        let value: Option<Cow<'_, str>> = match key {
            Key::CurrentTime => Some(origin().at.to_string().into()),
            Key::EpochTime => Some((origin().at.0 / 1000).to_string().into()),
            Key::SecureTransport => Some(if origin().is_secure { "true" } else { "false" }.into()),
            Key::SourceIp => {
                origin().address.map(|address| address.to_canonical().to_string().into())
            }
            Key::UserAgent => {
                origin().user_agent.as_ref().map(|it| String::from_utf8_lossy(it.as_bytes()))
            }
            Key::RequestedRegion => Some((&demand.service.region).into()),
            Key::PrincipalArn => Some(caller.principal.role().unwrap_or(caller.arn()).into()),
            Key::PrincipalAccount | Key::ResourceAccount => Some((&demand.service.account).into()),
            Key::PrincipalType => Some(session.map_or("User", |_| "AssumedRole").into()),
            Key::PrincipalIsAwsService | Key::ViaAwsService => Some("false".into()),
            Key::TokenIssueTime => {
                session.map(|it| UnixMillis(it.claims.issued).to_string().into())
            }
            Key::UserName => {
                caller.key.as_ref().filter(|_| session.is_none()).map(|it| it.name().into())
            }
            Key::UserId => Some(caller.user_id().into()),
            Key::ScaledService => {
                demand.action.starts_with("application-autoscaling:").then(|| "dynamodb".into())
            }
            Key::Subject(_) => session
                .filter(|it| it.subject_key.as_ref() == Some(key))
                .map(|it| (&it.claims.subject).into()),
            Key::PrincipalTag(tag)
                if let Some(value) = session.and_then(|it| it.claims.tags.get(tag)) =>
            {
                Some(value.into())
            }
            Key::PrincipalTag(tag) => {
                return caller
                    .key
                    .as_ref()
                    .map(|it| it.grant.tags.values_in_any_case(tag))
                    .unwrap_or_default();
            }
            Key::PartitionKey(_)
            | Key::Attributes
            | Key::Select
            | Key::ReturnValues
            | Key::ReturnConsumedCapacity
            | Key::EnclosingOperation
            | Key::FullTableScan
            | Key::SearchHash
            | Key::TagKeys
            | Key::ResourceTag(_)
            | Key::RequestTag(_) => return demand.values(key),
        };
        value.into_iter().collect()
    }
}
