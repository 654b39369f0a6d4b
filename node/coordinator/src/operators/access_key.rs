//! What operators ask for about access keys and roles.

use std::fmt::Display;
use std::sync::Arc;

use stator_admin::api::{self, Failure, NewAccessKey, POLICIES_LEVEL, Reason};
use stator_catalog::{
    AccessKey, AccessKeyCommand, AccessKeyId, Catalog, Command, FeatureLevel, Grant, Secret, Trust,
};
use stator_model::{UnixMillis, limits};
use stator_policy::{Kind, Policy};

const _: () = assert!(POLICIES_LEVEL == FeatureLevel::POLICIES.get());

/// As for the names of objects in Kubernetes.
const NAME_CHARS: usize = 253;
/// Of all texts of a trust together: each node keeps them in memory.
const TRUST_BYTES: usize = 32 * 1024;

/// Has the catalog accept a key. `random` is for the secret of a new role.
pub(super) fn put(
    catalog: &Catalog,
    id: &str,
    new: &NewAccessKey,
    random: [u8; 32],
) -> Result<Command, Failure> {
    let (known, id) = (catalog.access_key(id), AccessKeyId::new(id).map_err(refused)?);
    let grant = new.grant.as_ref().map(checked).transpose()?;
    let grant = grant.or_else(|| known.map(|key| key.grant.clone())).unwrap_or_default();
    // The holder of a key knows its secret, and could seal tokens with it.
    let known = known.filter(|key| key.grant.trust.is_some() == grant.trust.is_some());
    let secret = match (&new.secret, known) {
        (Some(secret), _) => Secret::new(&*secret.0),
        (None, Some(key)) => Ok(key.secret.clone()),
        (None, None) if grant.trust.is_some() => {
            Secret::new(random.map(|byte| format!("{byte:02x}")).concat())
        }
        (None, None) => {
            return Err(refused("there is no such access key, and a new one needs a secret"));
        }
    };
    let key = AccessKey { id, secret: secret.map_err(refused)?, grant };
    Ok(Command::AccessKey(AccessKeyCommand::Put(Arc::new(key))))
}

/// Has the catalog accept a key no more.
pub(super) fn delete(id: &str) -> Result<Command, Failure> {
    Ok(Command::AccessKey(AccessKeyCommand::Delete(AccessKeyId::new(id).map_err(refused)?)))
}

/// A key as operators see it.
pub fn described(key: &AccessKey) -> api::AccessKey {
    let Grant { name, policy, tags, expires, trust } = key.grant.clone();
    let grant = api::Grant {
        name,
        policy: policy.map(|policy| policy.text().to_owned()),
        tags: tags.iter().map(|(key, value)| (key.to_owned(), value.to_owned())).collect(),
        expires: expires.map(|moment| moment.0),
        trust: trust.map(|Trust { issuer, audience, subjects, keys }| api::Trust {
            issuer,
            audience,
            subjects,
            keys,
        }),
    };
    api::AccessKey {
        id: key.id.to_string(),
        grant: Some(grant).filter(|it| *it != api::Grant::default()),
    }
}

fn checked(grant: &api::Grant) -> Result<Grant, Failure> {
    let api::Grant { name, policy, tags, expires, trust } = grant.clone();
    let is_plain = |byte: u8| byte.is_ascii_alphanumeric() || b"_+=,.@-".contains(&byte);
    if name
        .as_ref()
        .is_some_and(|it| !(1..=NAME_CHARS).contains(&it.len()) || !it.bytes().all(is_plain))
    {
        return Err(refused(format!(
            "name: give 1 to {NAME_CHARS} letters, digits and characters of _+=,.@-"
        )));
    }
    let (most, key_chars, value_chars) =
        (limits::TAGS, limits::TAG_KEY_CHARS, limits::TAG_VALUE_CHARS);
    let fits = |(key, value): (&String, &String)| {
        (1..=key_chars).contains(&key.chars().count()) && value.chars().count() <= value_chars
    };
    if tags.len() > most || !tags.iter().all(fits) {
        return Err(refused(format!(
            "tags: give at most {most}, with keys of 1 to {key_chars} characters and values of at most {value_chars}"
        )));
    }
    let policy = policy.map(|text| Policy::parse(&text, Kind::Identity)).transpose();
    Ok(Grant {
        name,
        policy: policy.map_err(|problem| refused(format!("policy: {problem}")))?,
        tags: tags.into_iter().collect(),
        expires: expires.map(UnixMillis),
        trust: trust.map(checked_trust).transpose()?,
    })
}

fn checked_trust(
    api::Trust { issuer, audience, subjects, keys }: api::Trust,
) -> Result<Trust, Failure> {
    let texts = || subjects.iter().chain([&issuer, &audience, &keys]);
    if subjects.is_empty()
        || texts().any(String::is_empty)
        || texts().map(String::len).sum::<usize>() > TRUST_BYTES
    {
        return Err(refused(format!(
            "trust: give an issuer, an audience, subjects and keys, of at most {TRUST_BYTES} bytes together"
        )));
    }
    stator_access::check_key_set(&keys)
        .map_err(|problem| refused(format!("trust.keys: {problem}")))?;
    Ok(Trust { issuer, audience, subjects, keys })
}

fn refused(why: impl Display) -> Failure {
    Failure::new(Reason::BadRequest, why.to_string())
}

#[cfg(test)]
mod tests {
    use stator_admin::api::SecretKey;
    use stator_catalog::Change;

    use super::*;

    const ID: &str = "shop-application";

    fn with_secret(secret: &str) -> NewAccessKey {
        NewAccessKey { secret: Some(SecretKey(secret.to_owned())), grant: None }
    }

    #[test]
    fn what_cannot_be_a_key_is_refused_without_its_secret() {
        let put = |id, secret| put(&Catalog::default(), id, &with_secret(secret), [0; 32]);
        assert!(put(ID, "sixteen-letters!").is_ok());
        for (id, secret) in [("shop", "sixteen-letters!"), (ID, "short")] {
            let failure = put(id, secret).expect_err("is refused");
            assert_eq!(failure.reason, Reason::BadRequest);
            assert!(!failure.message.contains(secret), "{failure}");
        }
        assert!(delete("a/b").is_err());
    }

    #[test]
    fn a_new_secret_keeps_the_policy_and_a_new_policy_the_secret() {
        let mut catalog = Catalog::default();
        let mut declare = |new: NewAccessKey| {
            let Ok(Command::AccessKey(AccessKeyCommand::Put(key))) =
                put(&catalog, ID, &new, [0; 32])
            else {
                panic!("it is refused");
            };
            catalog.apply(&Change::PutAccessKey(Arc::clone(&key)));
            (key.secret.reveal().to_owned(), key.grant.policy.is_some())
        };
        let policy =
            r#"{"Statement":{"Effect":"Allow","Action":"dynamodb:GetItem","Resource":"*"}}"#;
        let grant = Some(api::Grant { policy: Some(policy.to_owned()), ..api::Grant::default() });
        assert_eq!(
            declare(with_secret("the-first-secret")),
            ("the-first-secret".to_owned(), false)
        );
        assert_eq!(
            declare(NewAccessKey { secret: None, grant }),
            ("the-first-secret".to_owned(), true)
        );
        assert_eq!(
            declare(with_secret("the-second-secret")),
            ("the-second-secret".to_owned(), true)
        );
    }
}
