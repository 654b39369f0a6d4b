//! The access key of a namespace: a Secret that applications start with, and the same key in the cluster.
//!
//! The cluster follows the Secret. A user may write another key into it, or delete it to get a new one. Applications that run still use the
//! old key, which stays valid for a day.

use std::collections::BTreeMap;

use k8s_openapi::api::core::v1::Secret;
use k8s_openapi::jiff::{SignedDuration, Timestamp};
use kube::api::DeleteParams;
use kube::runtime::events::EventType;
use kube::{Api, ResourceExt};
use stator_admin::api::{NewAccessKey, SecretKey};
use stator_admin_client::Client;

use super::notes::{self, Notes};
use super::secrets::text;
use crate::context::Context;
use crate::error::Error;
use crate::kinds::NodePool;
use crate::objects;
use crate::objects::Settings;

/// How long a key stays valid that is in no Secret any more. The documentation promises that.
const AFTERLIFE: SignedDuration = SignedDuration::from_hours(24);
/// The old key that this annotation of a pool or an AccessKey names is revoked at once.
pub(crate) const REVOKE: &str = "stator.dev/revoke-access-key";
/// How the ids of generated keys begin. Only these are revoked.
const PREFIX: &str = "STATOR";
/// The length of AWS's ids.
const ID_CHARS: usize = 20;
/// The length of AWS's secrets. An alphabet of 32 characters gives 200 random bits.
const SECRET_CHARS: usize = 40;

/// An access key.
pub(crate) struct Key {
    pub(crate) id: String,
    pub(crate) secret: String,
}

impl Key {
    /// A new one, whose id begins so.
    pub(crate) fn generate(prefix: &str) -> Result<Self, Error> {
        Ok(Self {
            id: format!("{prefix}{}", random(ID_CHARS - prefix.len())?),
            secret: random(SECRET_CHARS)?,
        })
    }

    /// That in a Secret, if there is one.
    pub(crate) fn of(secret: &Secret) -> Option<Self> {
        let field = |name| text(secret.data.as_ref()?, name).filter(|it| !it.is_empty());
        Some(Self {
            id: field(objects::ACCESS_KEY_ID)?,
            secret: field(objects::SECRET_ACCESS_KEY)?,
        })
    }
}

/// The key of the namespace, unless the pool wants none. It is generated if there is none.
pub(super) async fn key(
    pool: &NodePool,
    namespace: &str,
    context: &Context,
) -> Result<Option<Key>, Error> {
    let api: Api<Secret> = Api::namespaced(context.client.clone(), namespace);
    let found = api.get_opt(objects::ACCESS_KEY).await?;
    if pool.spec.default_access_key == Some(false) {
        if found.is_some() {
            api.delete(objects::ACCESS_KEY, &DeleteParams::default()).await?;
        }
        return Ok(None);
    }
    let key = found.as_ref().and_then(Key::of).map_or_else(|| Key::generate(PREFIX), Ok)?;
    let settings = Settings {
        endpoint: &objects::endpoint(namespace, pool.allows_plain()),
        region: pool.region(&context.region),
    };
    context
        .apply(
            namespace,
            &objects::access_key(objects::ACCESS_KEY, (&key.id, &key.secret), &settings, None),
        )
        .await?;
    Ok(Some(key))
}

/// Has the cluster accept this key, and old ones as long as they are valid.
pub(super) async fn allow(
    key: Option<&Key>,
    pool: &NodePool,
    namespace: &str,
    cluster: &Client,
    notes: &mut Notes,
    context: &Context,
) -> Result<(), Error> {
    // Sent each time: the secret may have changed, and nodes report no secrets. If it is the same, nothing is written.
    if let Some(Key { id, secret }) = key {
        cluster
            .put_access_key(
                id,
                &NewAccessKey { secret: Some(SecretKey(secret.clone())), grant: None },
            )
            .await?;
    }
    let known = cluster.access_keys().await?.access_keys;
    let old = known
        .into_iter()
        .map(|it| it.id)
        .filter(|id| id.starts_with(PREFIX) && key.is_none_or(|key| *id != key.id));
    let noted = notes.get(notes::OLD_KEYS).and_then(|text| serde_json::from_str(text).ok());
    let revoked = pool.annotations().get(REVOKE).map(String::as_str);
    let Old { good, ended } = sort(old, &noted.unwrap_or_default(), revoked, Timestamp::now());
    let text = (!good.is_empty()).then(|| serde_json::json!(good).to_string());
    notes.set((notes::OLD_KEYS, text.as_deref()), namespace, context).await?;
    if let Some(id) = revoked
        .filter(|id| notes.get(notes::REVOKED) != Some(id) && !ended.iter().any(|it| it == id))
    {
        let text = format!(
            "{REVOKE} revokes nothing: {id} is no old key. If the Secret has it, delete the Secret"
        );
        context.record_event(pool, EventType::Warning, "NoSuchKey", &text).await;
    }
    notes.set((notes::REVOKED, revoked), namespace, context).await?;
    for id in ended {
        cluster.delete_access_key(&id).await?;
    }
    Ok(())
}

/// Keys that are in no Secret any more.
#[derive(Debug, PartialEq)]
struct Old {
    /// Those that are valid until then.
    good: BTreeMap<String, Timestamp>,
    ended: Vec<String>,
}

fn sort(
    old: impl Iterator<Item = String>,
    noted: &BTreeMap<String, Timestamp>,
    revoked: Option<&str>,
    now: Timestamp,
) -> Old {
    let end = |id: &String| noted.get(id).copied().unwrap_or(now + AFTERLIFE);
    let (good, ended): (Vec<_>, Vec<_>) = old
        .map(|id| (end(&id), id))
        .partition(|(end, id)| *end > now && revoked != Some(id.as_str()));
    Old {
        good: good.into_iter().map(|(end, id)| (id, end)).collect(),
        ended: ended.into_iter().map(|(_, id)| id).collect(),
    }
}

/// A random text of this length that needs no quotes in any file.
fn random(length: usize) -> Result<String, Error> {
    const ALPHABET: &[u8; 32] = b"ABCDEFGHIJKLMNOPQRSTUVWXYZ234567";
    let mut bytes = vec![0; length];
    getrandom::fill(&mut bytes)?;
    let character = |byte: &u8| ALPHABET.get(usize::from(byte % 32)).copied().map(char::from);
    Ok(bytes.iter().filter_map(character).collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_key_whose_secret_is_gone_is_good_for_a_day_more_or_until_it_is_revoked() {
        let start = Timestamp::from_second(1_000_000).expect("in range");
        let keys = || ["one", "two"].map(str::to_owned).into_iter();
        let first = sort(keys(), &BTreeMap::new(), None, start);
        assert_eq!(first.ended, [""; 0]);
        assert_eq!(first.good["one"], start + AFTERLIFE);
        // Another operator finds the note.
        let later = start + AFTERLIFE / 2;
        let revoked = sort(keys(), &first.good, Some("two"), later);
        assert_eq!((revoked.good.len(), revoked.good["one"]), (1, start + AFTERLIFE));
        assert_eq!(revoked.ended, ["two"]);
        let ended = sort(keys(), &first.good, None, start + AFTERLIFE);
        assert_eq!((ended.good.len(), ended.ended.len()), (0, 2));
    }
}
