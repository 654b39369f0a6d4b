//! The certificate authority of a cluster, and how another one replaces it while the cluster serves.
//!
//! One authority signs; nodes and operator may trust a second one. Each step waits until every node has followed the previous one, so that
//! all trust each other at any time:
//!
//! ```text
//! one authority ──a user wants it, or it is old──► the next is trusted, too
//!       ▲                                                    │ once each node trusts it
//!       └── once each node has a new certificate ◄── it signs, and the previous is trusted, too
//! ```
//!
//! Other regions have copies of the certificate. With a `regionService` the next authority signs only once a user confirms that they have
//! its certificate, too.
//!
//! The Secret contains the current step: the next operator continues from there.

use std::collections::BTreeMap;

use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use k8s_openapi::api::core::v1::Secret;
use k8s_openapi::jiff::civil::Date;
use kube::api::{Patch, PatchParams};
use kube::{Api, ResourceExt};
use serde_json::{Value, json};
use xxhash_rust::xxh3::xxh3_64;

use super::observed::Pod;
use super::secrets::{renew, text, today};
use crate::authority::Authority;
use crate::clusters;
use crate::context::{Context, MANAGER};
use crate::error::Error;
use crate::identity::Identity;
use crate::kinds::{NodePool, Reason, Verdict};
use crate::objects;

/// Whenever the value of this annotation of a pool changes, its cluster gets another authority.
const RENEWAL: &str = "stator.dev/renew-authority";
/// The value of this annotation of a pool names the next authority that all other regions trust.
const COPIED: &str = "stator.dev/authority-copied";

/// See the module.
pub(super) struct Authorities {
    current: Authority,
    other: Other,
    /// The Secret that contains them.
    secret: Secret,
}

/// What is trusted besides the authority that signs.
enum Other {
    None,
    /// The authority that will sign.
    Next(Authority),
    /// The certificate of the authority that signed before.
    Previous(String),
}

impl Authorities {
    /// Reads those of the pool's cluster. A new cluster gets its first one.
    pub(super) async fn of(
        pool: &NodePool,
        identity: &Identity,
        context: &Context,
    ) -> Result<Self, Error> {
        let namespace = pool.namespace().unwrap_or_default();
        let api: Api<Secret> = Api::namespaced(context.client.clone(), &namespace);
        let secret = match api.get_opt(objects::AUTHORITY).await? {
            Some(secret) => secret,
            None => {
                let made = Authority::make(&identity.id, today())?;
                let object = objects::authority(&made, annotations(pool, today()));
                context.create(&namespace, &object).await?;
                api.get(objects::AUTHORITY).await?
            }
        };
        Self::read(secret, &identity.id)
    }

    /// Reads those of a cluster that has some.
    pub(super) async fn get(
        namespace: &str,
        identity: &Identity,
        context: &Context,
    ) -> Result<Self, Error> {
        Self::read(context.api(Some(namespace)).get(objects::AUTHORITY).await?, &identity.id)
    }

    fn read(secret: Secret, cluster: &str) -> Result<Self, Error> {
        let data = secret.data.clone().unwrap_or_default();
        let read = |certificate, key| {
            let files = text(&data, certificate).zip(text(&data, key));
            files.map(|(certificate, key)| Authority::read(cluster, certificate, &key)).transpose()
        };
        let Some(current) = read("ca.crt", "ca.key")? else {
            return Err(Error::Unreadable { what: format!("Secret {}", objects::AUTHORITY) });
        };
        let other = match (read("next.crt", "next.key")?, text(&data, "previous.crt")) {
            (Some(next), _) => Other::Next(next),
            (None, Some(previous)) => Other::Previous(previous),
            (None, None) => Other::None,
        };
        Ok(Self { current, other, secret })
    }

    /// The authority that signs.
    pub(super) const fn current(&self) -> &Authority {
        &self.current
    }

    /// The certificates of all that are trusted, in PEM.
    pub(super) fn trusted(&self) -> String {
        let other = match &self.other {
            Other::None => "",
            Other::Next(next) => next.certificate(),
            Other::Previous(certificate) => certificate,
        };
        format!("{}{other}", self.current.certificate())
    }

    /// Takes the next step to another authority if all nodes have followed the last one. Returns how far that is, or `None` if nothing is
    /// to be done.
    pub(super) async fn renew(
        self,
        pool: &NodePool,
        nodes: &[Pod],
        context: &Context,
    ) -> Result<Option<Verdict>, Error> {
        let (namespace, today) = (pool.namespace().unwrap_or_default(), today());
        if let Other::Next(next) = &self.other
            && let Some(verdict) = not_copied(pool, next)
        {
            return Ok(Some(verdict));
        }
        let (trusted, signer, what) = match &self.other {
            Other::None if !self.is_due(pool, today) => return Ok(None),
            Other::None => (self.trusted(), &self.current, "to answer"),
            Other::Next(next) => (self.trusted(), next, "to trust the next one"),
            Other::Previous(_) => {
                let certificate = self.current.certificate().to_owned();
                (certificate, &self.current, "to have a certificate of the new one")
            }
        };
        let client = clusters::client(Vec::new(), signer.operator(&trusted, today)?);
        let about = |how: &str| {
            let text = format!("the cluster gets another certificate authority: {how}");
            Ok(Some(Verdict::reconciling(Reason::AuthorityChanging, text)))
        };
        for node in nodes {
            let address = objects::admin_address(&node.name, &namespace);
            if let Err(error) = client.at(address).membership().await {
                tracing::debug!(namespace, node = node.name, %error, "has not followed yet");
                // Kubernetes takes a minute or two to bring a Secret to its pods.
                return about(&format!("waiting for {} {what}", node.name));
            }
        }
        let (data, annotations, how) = match self.other {
            Other::None => {
                let next = Other::Next(Authority::make(self.current.cluster(), today)?);
                (data(&self.current, &next), annotations(pool, today), "nodes get its certificate")
            }
            Other::Next(next) => {
                let previous = Other::Previous(self.current.certificate().to_owned());
                (data(&next, &previous), json!({}), "it signs from now on")
            }
            Other::Previous(_) => {
                (data(&self.current, &Other::None), json!({}), "the previous one is forgotten")
            }
        };
        // With the version of the Secret, the API server refuses this if the Secret has changed meanwhile.
        let metadata = json!({
            "resourceVersion": self.secret.resource_version(),
            "annotations": annotations,
        });
        let patch = Patch::Merge(json!({"metadata": metadata, "data": data}));
        let api: Api<Secret> = Api::namespaced(context.client.clone(), &namespace);
        let field_manager = Some(MANAGER.to_owned());
        let params = PatchParams { field_manager, ..PatchParams::default() };
        api.patch(objects::AUTHORITY, &params, &patch).await?;
        context.metrics.wrote("Secret");
        about(how)
    }

    /// Whether another authority is to replace this one.
    fn is_due(&self, pool: &NodePool, today: Date) -> bool {
        let wanted = pool.annotations().get(RENEWAL);
        let is_new = wanted.is_some() && wanted != self.secret.annotations().get(RENEWAL);
        // Old ones without a day are valid for 30 years.
        is_new || renew(&self.secret).is_some_and(|day| day <= today)
    }
}

/// Why the next authority must not sign yet: other regions would refuse the nodes from then on.
fn not_copied(pool: &NodePool, next: &Authority) -> Option<Verdict> {
    let name = format!("ca-{:08x}", xxh3_64(next.certificate().as_bytes()) >> 32);
    let text = format!(
        "the cluster gets another certificate authority: copy status.remoteCluster to the RemoteCluster in each other region, then set \
         the annotation {COPIED}={name}"
    );
    let waits = pool.spec.region_service.is_some() && pool.annotations().get(COPIED) != Some(&name);
    waits.then(|| Verdict::stalled(Reason::AuthorityNotCopied, text))
}

/// The annotations of the Secret for an authority that is created now.
fn annotations(pool: &NodePool, today: Date) -> Value {
    let wanted = pool.annotations().get(RENEWAL).map(|value| (RENEWAL, value.clone()));
    let renew = (objects::RENEW, Authority::renew(today).to_string());
    json!(BTreeMap::from_iter(wanted.into_iter().chain([renew])))
}

/// The files of the Secret; null deletes one.
fn data(current: &Authority, other: &Other) -> Value {
    let file = |text: &str| BASE64_STANDARD.encode(text);
    let (next, previous) = match other {
        Other::None => (None, None),
        Other::Next(next) => (Some(next), None),
        Other::Previous(certificate) => (None, Some(certificate)),
    };
    json!({
        "ca.crt": file(current.certificate()),
        "ca.key": file(&current.key()),
        "next.crt": next.map(|next| file(next.certificate())),
        "next.key": next.map(|next| file(&next.key())),
        "previous.crt": previous.map(|certificate| file(certificate)),
    })
}
