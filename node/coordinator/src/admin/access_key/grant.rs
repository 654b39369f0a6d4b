//! A grant as the admin API has it, and as the catalog does.

use stator_admin::api::{self, Failure};
use stator_catalog::{Assumers, Grant, Trust};
use stator_model::{UnixMillis, limits};
use stator_policy::{Kind, Policy};

use super::refused;

/// As for the names of objects in Kubernetes.
const NAME_CHARS: usize = 253;
/// Of all texts of a trust together: each node keeps them in memory.
const TRUST_BYTES: usize = 32 * 1024;
/// The names that may assume one role.
const ASSUMERS: usize = 64;

pub(super) fn described(grant: &Grant) -> api::Grant {
    let Grant { name, policy, is_legacy: _, tags, expires, trust, assumers } = grant.clone();
    api::Grant {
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
        assumers: assumers
            .map(|Assumers { names, session_tags }| api::Assumers { names, session_tags }),
    }
}

/// Its policy is no legacy one.
pub(super) fn checked(grant: api::Grant) -> Result<Grant, Failure> {
    let api::Grant { name, policy, tags, expires, trust, assumers } = grant;
    name.iter().try_for_each(|name| check_name("name", name))?;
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
        is_legacy: false,
        tags: tags.into_iter().collect(),
        expires: expires.map(UnixMillis),
        trust: trust.map(checked_trust).transpose()?,
        assumers: assumers.map(checked_assumers).transpose()?,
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

fn checked_assumers(
    api::Assumers { names, session_tags }: api::Assumers,
) -> Result<Assumers, Failure> {
    names.iter().try_for_each(|name| check_name("assumers.names", name))?;
    let (tags, key_chars) = (limits::TAGS, limits::TAG_KEY_CHARS);
    let is_key =
        |key: &String| (1..=key_chars).contains(&key.chars().count()) && !key.contains(['*', ',']);
    if names.len() > ASSUMERS || session_tags.len() > tags || !session_tags.iter().all(is_key) {
        return Err(refused(format!(
            "assumers: give at most {ASSUMERS} names and {tags} keys of tags, each of 1 to {key_chars} characters without * and ,"
        )));
    }
    Ok(Assumers { names, session_tags })
}

fn check_name(field: &str, name: &str) -> Result<(), Failure> {
    let is_plain = |byte: u8| byte.is_ascii_alphanumeric() || b"_+=,.@-".contains(&byte);
    match (1..=NAME_CHARS).contains(&name.len()) && name.bytes().all(is_plain) {
        true => Ok(()),
        false => Err(refused(format!(
            "{field}: give 1 to {NAME_CHARS} letters, digits and characters of _+=,.@-"
        ))),
    }
}
