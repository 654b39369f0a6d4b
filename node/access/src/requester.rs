//! The caller of an export or an import. The record of the job has it as JSON, without a secret.

use std::net::IpAddr;
use std::sync::Arc;

use serde::{Deserialize, Serialize};
use stator_catalog::AccessKey;
use stator_model::UnixMillis;

use crate::session::{Claims, Session};
use crate::{Caller, Origin};

/// See the module.
pub struct Requester {
    /// With the policy that its key has now. A job outlives the time of a session.
    pub caller: Caller,
    /// That of the request which began the job.
    pub origin: Origin,
}

#[derive(Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
struct Record {
    caller: Identity,
    address: Option<IpAddr>,
    is_secure: bool,
    user_agent: Option<String>,
    /// Unix milliseconds.
    at: u64,
}

#[derive(Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
enum Identity {
    /// The name of a user without a key.
    Unrestricted(String),
    /// The id of an access key.
    Key(String),
    Session(Claims),
}

impl Requester {
    /// The text for the record of a job.
    pub fn encode(caller: &Caller, origin: &Origin) -> String {
        let caller = match (&caller.session, caller.key_id()) {
            (Some(session), _) => Identity::Session(session.claims.clone()),
            (None, Some(id)) => Identity::Key(id.to_owned()),
            (None, None) => Identity::Unrestricted(
                caller.arn().split_once('/').unwrap_or_default().1.to_owned(),
            ),
        };
        let Origin { address, is_secure, at: UnixMillis(at), .. } = *origin;
        let user_agent = origin
            .user_agent
            .as_ref()
            .map(|it| String::from_utf8_lossy(it.as_bytes()).into_owned());
        // If it were empty, it would be a requester that is revoked.
        serde_json::to_string(&Record { caller, address, is_secure, user_agent, at })
            .unwrap_or_default()
    }

    /// Reads that text; `None` if the caller was revoked since. `key` finds an access key or a role as it is now.
    pub fn decode(
        text: &str,
        account: &str,
        key: impl Fn(&str) -> Option<Arc<AccessKey>>,
    ) -> Option<Self> {
        let Record { caller, address, is_secure, user_agent, at } =
            serde_json::from_str(text).ok()?;
        let (user_agent, at) = (user_agent.and_then(|it| it.parse().ok()), UnixMillis(at));
        let caller = match caller {
            Identity::Unrestricted(name) => Caller::unrestricted(account, &name),
            Identity::Key(id) => {
                Caller::of_key(account, key(&id).filter(|it| !it.grant.is_role())?, at)
            }
            Identity::Session(claims) => {
                let (role, assumer) =
                    (key(&claims.role)?, claims.assumer.as_deref().and_then(&key));
                Caller::of_session(account, (Session::of(claims, &role, assumer)?, role))
            }
        };
        Some(Self { caller, origin: Origin { address, is_secure, user_agent, at } })
    }
}

#[cfg(test)]
mod tests {
    use stator_catalog::{AccessKeyId, Assumers, Secret};

    use super::*;

    fn key(id: &str) -> Option<Arc<AccessKey>> {
        let mut key =
            AccessKey::new(AccessKeyId::new(id).ok()?, Secret::new("sixteen-letters!").ok()?);
        let (names, session_tags) = (vec!["shop-application".to_owned()], vec!["T".to_owned()]);
        key.grant.assumers = id.starts_with("role").then_some(Assumers { names, session_tags });
        Some(Arc::new(key))
    }

    #[test]
    fn the_texts_are_golden_and_end_with_their_keys() {
        let session = r#"{"session":{"role":"role-of-a-tenant","id":"A","name":"n","subject":"","issued":1,"expires":2,"assumer":"shop-application","tags":{"t":"1"}}}"#;
        for (caller, arn, needs_key) in [
            (r#"{"unrestricted":"region/eu"}"#, "arn:aws:iam::1:user/region/eu", false),
            (r#"{"key":"shop-application"}"#, "arn:aws:iam::1:user/shop-application", true),
            (session, "arn:aws:sts::1:assumed-role/role-of-a-tenant/n", true),
        ] {
            let text = format!(
                r#"{{"caller":{caller},"address":"10.0.0.1","isSecure":true,"userAgent":"a","at":7}}"#
            );
            let Requester { caller, origin } = Requester::decode(&text, "1", key).unwrap();
            assert_eq!((caller.arn(), &Requester::encode(&caller, &origin)), (arn, &text));
            let only_roles = |id: &str| key(id).filter(|it| it.grant.is_role());
            assert_eq!(Requester::decode(&text, "1", only_roles).is_none(), needs_key);
        }
    }
}
