//! Judges a request as the edge would, and reports each decision.

use std::sync::{Arc, Mutex, PoisonError};

use stator_access::{Caller, Explained, Origin};
use stator_admin::api::{Explain, Explanation, Failure, Permission, PolicyStatement};
use stator_catalog::Catalog;
use stator_model::UnixMillis;
use stator_operation::permission::{Demand, Guard, Judge};
use stator_operation::{OPERATIONS, Request, ServiceInfo};
use stator_policy::{Answer, Key, Source};
use stator_protocol::ApiError;

use super::{no_such_key, refused};

/// Lets every demand pass, so that it sees them all.
#[derive(Debug)]
struct Recorder {
    caller: Caller,
    origin: Origin,
    context: Vec<(Key, String)>,
    permissions: Mutex<Vec<Permission>>,
}

/// How a request of the access key or role with this id would be decided `now`.
///
/// # Errors
/// If there is no such key, or the request is none.
pub fn explain(
    (catalog, service): (&Catalog, &ServiceInfo),
    id: &str,
    asked: &Explain,
    now: UnixMillis,
) -> Result<Explanation, Failure> {
    let key = catalog.access_key(id).ok_or_else(|| no_such_key(id))?;
    let name = &*asked.operation;
    let spec = OPERATIONS.iter().find(|spec| spec.name == name || spec.action == name);
    let spec = spec.ok_or_else(|| {
        refused(format!("there is no operation {name:?}: give one such as GetItem"))
    })?;
    let invalid = |error: ApiError| {
        let why = error.message().unwrap_or("it is not JSON");
        refused(format!("the request is refused before any policy is asked: {why}"))
    };
    let request = Request::parse(spec.operation, asked.request.as_bytes()).map_err(invalid)?;
    let context =
        asked.context.iter().map(|(name, value)| Key::named(name).map(|key| (key, value.clone())));
    let recorder = Recorder {
        caller: Caller::of_key(&service.account, Arc::clone(key), now),
        origin: Origin { address: None, is_secure: false, user_agent: None, at: now },
        context: context.collect::<Result<_, _>>().map_err(refused)?,
        permissions: Mutex::default(),
    };
    Judge { catalog, service, guard: &recorder }
        .control(spec.operation, &request)
        .map_err(invalid)?;
    let expired = recorder.caller.has_expired(now);
    let permissions = recorder.permissions.into_inner().unwrap_or_else(PoisonError::into_inner);
    Ok(Explanation {
        allowed: !expired && permissions.iter().all(|it| it.allowed),
        expired,
        permissions,
    })
}

impl Guard for Recorder {
    fn watches_items(&self) -> bool {
        true
    }

    fn is_legacy(&self) -> bool {
        self.caller.is_legacy()
    }

    fn check(&self, demand: &Demand<'_>) -> Result<(), ApiError> {
        let Explained { answer, source, statement, unmet } =
            self.caller.explain(demand, &self.origin, &self.context);
        let named = |(source, statement): (Source, String)| PolicyStatement {
            policy: source.name().to_owned(),
            statement,
        };
        let permission = Permission {
            action: demand.action.to_owned(),
            resource: demand.arn(),
            allowed: answer == Answer::Allow,
            decided_by: statement.map(|statement| named((source, statement))),
            unmet: unmet.into_iter().map(named).collect(),
        };
        let mut permissions = self.permissions.lock().unwrap_or_else(PoisonError::into_inner);
        if !permissions.contains(&permission) {
            permissions.push(permission);
        }
        Ok(())
    }
}
