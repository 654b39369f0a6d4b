//! Decides whether a role gives a session, and makes its credentials.

use std::collections::BTreeMap;
use std::sync::Arc;

use stator_catalog::AccessKey;
use stator_model::UnixMillis;
use stator_operation::permission::{Demand, Resource};
use stator_operation::{Kind, ServiceInfo};
use stator_policy::{Answer as Decided, Key, Principal, Source};

use super::{Answer, Assume, Assumed, Error, elements};
use crate::session::{self, Claims, Credentials, may_assume};
use crate::web_identity::{self, Distrust};
use crate::{Caller, Origin};

impl Assume {
    /// Makes a session for a web identity. `roles` are those with the name of the role.
    ///
    /// # Errors
    /// If none trusts the token.
    pub fn grant_to_token(
        &self,
        token: &str,
        roles: &[Arc<AccessKey>],
        account: &str,
        (now, random): (UnixMillis, [u8; 16]),
    ) -> Result<Assumed, Error> {
        let mut furthest = None;
        for role in unexpired(roles, now) {
            let Some(trust) = &role.grant.trust else { continue };
            match web_identity::subject(token, trust, now) {
                Ok(subject) => {
                    let mut assumed =
                        self.session((role, None), Some(&subject), account, (now, random));
                    assumed.answer.result.push_str(&elements(&[
                        ("SubjectFromWebIdentityToken", &subject),
                        ("Provider", &trust.issuer),
                        ("Audience", &trust.audience),
                    ]));
                    return Ok(assumed);
                }
                Err(why) => furthest = furthest.max(Some(why)),
            }
        }
        Err(distrusted(furthest))
    }

    /// Makes a session for the caller that has signed the request.
    ///
    /// # Errors
    /// If no role names the caller and its tags, or a policy of the caller forbids it.
    pub fn grant_to_caller(
        &self,
        (caller, origin): (&Caller, &Origin),
        roles: &[Arc<AccessKey>],
        service: &ServiceInfo,
        random: [u8; 16],
    ) -> Result<Assumed, Error> {
        let denied = |action: &str, why: &str| {
            let (user, role) = (caller.arn(), &self.role);
            let text = format!(
                "User: {user} is not authorized to perform: {action} on resource: {role}{why}"
            );
            Error::new(403, "AccessDenied", text)
        };
        // Else the session of one tenant could give itself the tags of another.
        if caller.assumer().is_some() {
            return Err(denied(
                "sts:AssumeRole",
                " because a session of AssumeRole assumes no role",
            ));
        }
        let granting = |action, tags: &BTreeMap<String, String>| {
            let key = caller.key.as_deref();
            let role = unexpired(roles, origin.at)
                .find(|role| key.is_some_and(|key| may_assume(role, key, tags)));
            let role =
                role.filter(|role| !self.is_forbidden(action, role, (caller, origin), service));
            role.map(|role| (role, key)).ok_or_else(|| denied(action, ""))
        };
        let mut keys = granting("sts:AssumeRole", &BTreeMap::new())?;
        if !self.tags.is_empty() {
            keys = granting("sts:TagSession", &self.tags_in_lower_case())?;
        }
        Ok(self.session(keys, caller.subject(), &service.account, (origin.at, random)))
    }

    /// As within one account of AWS, a caller that the role names needs no Allow in its own policy.
    fn is_forbidden(
        &self,
        action: &'static str,
        role: &AccessKey,
        (caller, origin): (&Caller, &Origin),
        service: &ServiceInfo,
    ) -> bool {
        let arn = format!("arn:aws:iam::{}:role/{}", service.account, role.name());
        let demand = Demand::without_request(
            (action, Kind::Control),
            Resource::Foreign(&arn),
            None,
            service,
        );
        let of_request = self.tags.iter().flat_map(|(key, value)| {
            [(Key::TagKeys, key.clone()), (Key::RequestTag(key.to_lowercase()), value.clone())]
        });
        let of_role = role
            .grant
            .tags
            .iter()
            .map(|(key, value)| (Key::ResourceTag(key.to_lowercase()), value.to_owned()));
        let decided =
            caller.explain(&demand, origin, &of_request.chain(of_role).collect::<Vec<_>>());
        match decided.answer {
            Decided::Allow => false,
            Decided::ExplicitDeny => true,
            Decided::ImplicitDeny => decided.source == Source::Session,
        }
    }

    fn tags_in_lower_case(&self) -> BTreeMap<String, String> {
        self.tags.iter().map(|(key, value)| (key.to_lowercase(), value.clone())).collect()
    }

    fn session(
        &self,
        (role, assumer): (&AccessKey, Option<&AccessKey>),
        subject: Option<&str>,
        account: &str,
        (now, random): (UnixMillis, [u8; 16]),
    ) -> Assumed {
        let letters = b"ABCDEFGHIJKLMNOPQRSTUVWXYZ234567".iter().cycle();
        let letter = |byte: u8| letters.clone().nth(byte.into()).copied().map(char::from);
        let ends = [role].into_iter().chain(assumer).filter_map(|key| key.grant.expires);
        let end = ends.fold(UnixMillis(now.0 + self.seconds * 1000), Ord::min).whole_second();
        let claims = Claims {
            role: role.id.to_string(),
            id: "ASIA".chars().chain(random.into_iter().filter_map(letter)).collect(),
            name: self.name.clone(),
            subject: subject.unwrap_or_default().to_owned(),
            issued: now.0,
            expires: end.0,
            policy: self.policy.as_ref().map(|policy| policy.text().to_owned()),
            assumer: assumer.map(|key| key.id.to_string()),
            tags: self.tags_in_lower_case(),
        };
        let Credentials { token, secret } = session::seal(&claims, role, assumer);
        let arn = Principal::session(account, role.name(), &self.name).arn().to_owned();
        let credentials = elements(&[
            ("AccessKeyId", &claims.id),
            ("SecretAccessKey", &secret),
            ("SessionToken", &token),
            ("Expiration", &end.to_string()),
        ]);
        let user =
            elements(&[("Arn", &arn), ("AssumedRoleId", &format!("{}:{}", role.id, self.name))]);
        let result = format!(
            "<Credentials>{credentials}</Credentials><AssumedRoleUser>{user}</AssumedRoleUser>"
        );
        let action = assumer.map_or("AssumeRoleWithWebIdentity", |_| "AssumeRole");
        Assumed { arn, subject: subject.map(str::to_owned), answer: Answer { action, result } }
    }
}

fn unexpired(roles: &[Arc<AccessKey>], now: UnixMillis) -> impl Iterator<Item = &AccessKey> {
    roles
        .iter()
        .map(|role| &**role)
        .filter(move |role| role.grant.expires.is_none_or(|end| now < end))
}

/// The error for a token, by the role whose checks it has passed furthest.
fn distrusted(furthest: Option<Distrust>) -> Error {
    let invalid_token = |text| Error::new(400, "InvalidIdentityToken", text);
    match furthest {
        Some(Distrust::Malformed) => invalid_token("The ID Token provided is not a valid JWT."),
        Some(Distrust::Signature) => {
            invalid_token("No key of the identity provider has signed the token.")
        }
        Some(Distrust::Issuer) => {
            invalid_token("The token is of another issuer than the role trusts.")
        }
        Some(Distrust::Audience) => invalid_token("Incorrect token audience"),
        Some(Distrust::Expired) => {
            Error::new(400, "ExpiredTokenException", "Token expired, or not valid yet")
        }
        Some(Distrust::Subject) | None => Error::new(
            403,
            "AccessDenied",
            "Not authorized to perform sts:AssumeRoleWithWebIdentity",
        ),
    }
}
