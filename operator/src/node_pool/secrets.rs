//! The identity of a cluster, and the certificates of its nodes: created seldom, and read each time.

use std::collections::BTreeMap;

use k8s_openapi::ByteString;
use k8s_openapi::api::core::v1::{ConfigMap, Secret};
use k8s_openapi::jiff::civil::Date;
use k8s_openapi::jiff::tz::TimeZone;
use k8s_openapi::jiff::{Timestamp, ToSpan};
use kube::{Api, ResourceExt};

use super::authorities::Authorities;
use super::notes::{self, Notes};
use super::{claims, lost};
use crate::authority::NODE_DAYS;
use crate::context::Context;
use crate::error::Error;
use crate::identity::{self, Identity};
use crate::key_secrets::{self, DISK_KEY};
use crate::kinds::NodePool;
use crate::layout::Set;
use crate::objects::{self, Frame};

/// The current day, by which certificates are valid.
pub(super) fn today() -> Date {
    Timestamp::now().to_zoned(TimeZone::UTC).date()
}

/// The cluster of the namespace, and the notes about it. It is created if there is none; `None` if the pool has too few nodes for one.
///
/// If a user deletes the ConfigMap, the cluster keeps its id: the pool's status contains it, and so does each claim.
pub(super) async fn identity(
    namespace: &str,
    pool: &NodePool,
    sets: &[Set],
    context: &Context,
) -> Result<Option<(Identity, Notes)>, Error> {
    let api: Api<ConfigMap> = Api::namespaced(context.client.clone(), namespace);
    let status = pool.status.as_ref();
    let has_answered = status.is_some_and(|status| status.feature_level.is_some());
    if let Some(found) = api.get_opt(identity::NAME).await? {
        let what = || format!("ConfigMap {}", identity::NAME);
        let read = Identity::read(found.data.as_ref().unwrap_or(&BTreeMap::new()));
        let mut read = read.ok_or_else(|| Error::Unreadable { what: what() })?;
        let notes = Notes::of(&found);
        // The status may be of a cluster whose loss was accepted.
        let is_this = status.and_then(|it| it.cluster.as_ref()) == Some(&read.id);
        read.is_formed = notes.get(notes::FORMED).is_some() || (has_answered && is_this);
        return Ok(Some((read, notes)));
    }
    let mut random = [0; 16];
    getrandom::fill(&mut random)?;
    let Some(mut minted) = Identity::mint(random, &pool.name_any(), sets) else {
        return Ok(None);
    };
    let known = status.and_then(|status| status.cluster.clone().zip(Some(has_answered)));
    let known = match known {
        Some(known) => Some(known),
        // A claim has the id only if its disk had data.
        None => claims::cluster(namespace, context).await?.map(|id| (id, true)),
    };
    if let Some((id, is_formed)) = known.filter(|(id, _)| !lost::is_accepted(pool, id)) {
        (minted.id, minted.is_formed) = (id, is_formed);
    }
    context.create(namespace, &objects::identity(&minted)).await?;
    Ok(Some((minted, Notes::default())))
}

/// Protects the Secrets with the disk keys of a pool. Returns one that does not exist.
pub(super) async fn disk_keys<'a>(
    pool: &'a NodePool,
    namespace: &str,
    context: &Context,
) -> Result<Option<&'a str>, Error> {
    let Some(encryption) = &pool.spec.encryption else { return Ok(None) };
    let names: Vec<_> =
        encryption.keys.iter().filter_map(|key| key.secret_name.as_deref()).collect();
    key_secrets::protect(DISK_KEY, &names, namespace, context).await
}

/// Makes sure that the nodes of a set have certificates, and renews these in time.
pub(super) async fn certificates(
    frame: Frame<'_>,
    set: &Set,
    size: i32,
    authorities: &Authorities,
    context: &Context,
) -> Result<(), Error> {
    let (signer, trusted) = (authorities.current(), authorities.trusted());
    let nodes: Vec<String> = (0..size).map(|ordinal| set.node(ordinal)).collect();
    let api: Api<Secret> = Api::namespaced(context.client.clone(), frame.namespace);
    let there = api.get_opt(&set.name).await?;
    let today = today();
    if there.is_some_and(|there| is_current(&there, &nodes, &trusted, today)) {
        return Ok(());
    }
    let leaf = |node: String| {
        let leaf = signer.node(&node, &objects::host(&node, frame.namespace), today)?;
        Ok::<_, Error>((node, leaf))
    };
    let leaves = nodes.into_iter().map(leaf).collect::<Result<BTreeMap<_, _>, _>>()?;
    // They are still valid for a third of their time then.
    let renew = today.saturating_add((NODE_DAYS * 2 / 3).days());
    let made = objects::certificates(frame, set, &trusted, &leaves, renew);
    context.apply(frame.namespace, &made).await?;
    Ok(())
}

/// Whether a Secret contains certificates for all these nodes, and these authorities, and needs no renewal yet.
fn is_current(secret: &Secret, nodes: &[String], trusted: &str, today: Date) -> bool {
    let data = secret.data.as_ref();
    let has = |file: String| data.is_some_and(|data| data.contains_key(&file));
    renew(secret).is_some_and(|day| today < day)
        && data.and_then(|data| text(data, "ca.crt")).as_deref() == Some(trusted)
        && nodes.iter().all(|node| has(format!("{node}.crt")) && has(format!("{node}.key")))
}

/// The day on which the content of a Secret is renewed, if it has one.
pub(super) fn renew(secret: &Secret) -> Option<Date> {
    secret.annotations().get(objects::RENEW)?.parse().ok()
}

/// A file of a Secret, if it is a text.
pub(super) fn text(data: &BTreeMap<String, ByteString>, file: &str) -> Option<String> {
    data.get(file).and_then(|bytes| String::from_utf8(bytes.0.clone()).ok())
}
