//! An object with `serviceAccounts` or `assumableBy`: a role that trusts the tokens of this Kubernetes cluster, or other keys.

use std::time::Duration;

use axum::http::Request;
use k8s_openapi::api::core::v1::ConfigMap;
use kube::{Api, ResourceExt as _};
use serde::Deserialize;
use stator_admin::api::{Grant, NewAccessKey, Trust};
use stator_policy::DEFAULT_ACCOUNT;
use xxhash_rust::xxh3::xxh3_64;

use super::{PREFIX, Work, delete};
use crate::driver::Outcome;
use crate::error::Error;
use crate::kinds::{AccessKeyStatus, Reason, ServiceAccountName, Verdict};
use crate::objects;

/// How often the keys of the API server are read: nodes do not reach it themselves.
const KEYS_EVERY: Duration = Duration::from_secs(60);

#[derive(Deserialize)]
struct Discovery {
    issuer: String,
}

impl Work<'_> {
    pub(super) async fn role(&self, status: &mut AccessKeyStatus) -> Result<Outcome, Error> {
        let trust = match &self.object.spec.service_accounts {
            Some(accounts) => Some(self.trust(accounts).await?),
            None => None,
        };
        let audience = trust.as_ref().map(|trust| trust.audience.clone());
        // Of this life of the object: sessions of an earlier one stay revoked.
        let id =
            format!("{PREFIX}{:016X}", xxh3_64(self.object.uid().unwrap_or_default().as_bytes()));
        let grant = Some(Grant { trust, ..self.grant.clone() });
        let (own, others): (Vec<_>, Vec<_>) =
            self.known.iter().cloned().partition(|key| key.id == id);
        if !own.iter().any(|key| key.grant == grant) {
            self.cluster.put_access_key(&id, &NewAccessKey { secret: None, grant }).await?;
        }
        delete(&others, self.cluster).await?;
        let arn = self.arn("role");
        (status.principal_arn, status.audience) = (Some(arn.clone()), audience.clone());
        let Some(audience) = audience else {
            let text = format!("applications call AssumeRole for {arn}");
            return Ok(Verdict::ready(Reason::KeyAccepted, text).into());
        };
        let (name, namespace) =
            (self.object.name_any(), self.object.namespace().unwrap_or_default());
        let map = self.object.spec.config_map_name.as_ref().unwrap_or(&name);
        let there = Api::<ConfigMap>::namespaced(self.context.client.clone(), &namespace)
            .get_opt(map)
            .await?;
        if let Some(taken) = self.taken("ConfigMap", there.as_ref()) {
            return Ok(taken);
        }
        // Every node knows the default account, also while they get another one.
        let arn = format!("arn:aws:iam::{DEFAULT_ACCOUNT}:role/{name}");
        self.context
            .apply(&namespace, &objects::role(map, &arn, &self.settings, self.object))
            .await?;
        let text = format!(
            "pods start with envFrom of the ConfigMap {map}, and a projected token for the audience {audience}"
        );
        Ok(Outcome::from(Verdict::ready(Reason::KeyAccepted, text))
            .until(Some(self.now + KEYS_EVERY)))
    }

    async fn trust(&self, accounts: &[ServiceAccountName]) -> Result<Trust, Error> {
        let (namespace, client) =
            (self.object.namespace().unwrap_or_default(), &self.context.client);
        let get = |path| Request::get(path).body(Vec::new()).map_err(kube::Error::HttpError);
        let Discovery { issuer } =
            client.request(get("/.well-known/openid-configuration")?).await?;
        let keys = client.request_text(get("/openid/v1/jwks")?).await?;
        let subject = |it: &ServiceAccountName| {
            format!(
                "system:serviceaccount:{}:{}",
                it.namespace.as_ref().unwrap_or(&namespace),
                it.name
            )
        };
        // Not that of AWS: a token that is shown here must be good nowhere else.
        let audience = format!("dynamodb.{namespace}.svc");
        Ok(Trust { issuer, audience, subjects: accounts.iter().map(subject).collect(), keys })
    }
}
