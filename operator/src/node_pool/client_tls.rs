//! TLS for clients, and the way in from outside: the certificate, the Service, and what the status of a pool says about them.

use k8s_openapi::api::core::v1::{Secret, Service};
use k8s_openapi::jiff::ToSpan as _;
use kube::api::DeleteParams;
use kube::{Api, ResourceExt as _};

use super::region_port::balancer;
use super::secrets::{renew, text, today};
use crate::authority::{Authority, NODE_DAYS};
use crate::clusters::Feature;
use crate::context::Context;
use crate::error::Error;
use crate::kinds::{NodePool, NodePoolStatus, Reason, Verdict};
use crate::objects::{self, CLIENT_AUTHORITY, CLIENT_CERTIFICATE, EXTERNAL, Frame, TLS_PORT};

/// The pool without what its nodes cannot have yet, and what that waits for. `level` is the feature level of the cluster, if it answers.
///
/// IMPORTANT: nodes of earlier releases do not start with these settings, and no pod starts without the Secret that it mounts.
pub(super) async fn possible(
    pool: &NodePool,
    level: Option<u32>,
    status: &NodePoolStatus,
    context: &Context,
) -> Result<(NodePool, Option<Verdict>), Error> {
    let mut pool = pool.clone();
    let level = level.or_else(|| status.feature_level?.try_into().ok());
    let without_account = level.and_then(|level| Feature::AWS_POLICIES.missing_at(level));
    let without_account = without_account.filter(|_| pool.spec.account.take().is_some());
    let is_asked_for = pool.spec.client_tls.is_some() || pool.spec.audit.is_some();
    if let Some(too_old) =
        level.and_then(|level| Feature::POLICIES.missing_at(level)).filter(|_| is_asked_for)
    {
        (pool.spec.client_tls, pool.spec.client_service, pool.spec.audit) = (None, None, None);
        return Ok((pool, Some(too_old)));
    }
    let Some(name) = pool.spec.client_tls.as_ref().and_then(|tls| tls.secret_name.clone()) else {
        return Ok((pool, without_account));
    };
    let secret = secrets(&pool.namespace().unwrap_or_default(), context).get_opt(&name).await?;
    let files = secret.and_then(|secret| secret.data).unwrap_or_default();
    if files.contains_key("tls.crt") && files.contains_key("tls.key") {
        return Ok((pool, without_account));
    }
    // Nodes that serve go on as they are. Those that have TLS never go back to plain HTTP, and new ones never begin with it.
    if status.tls_endpoint.is_none() && level.is_some() {
        (pool.spec.client_tls, pool.spec.client_service) = (None, None);
    }
    let text = format!("clientTls: waits for the Secret {name} with tls.crt and tls.key");
    Ok((pool, Some(Verdict::reconciling(Reason::WaitingForSecret, text))))
}

/// Writes the Service, the certificate and what clients have to trust, and notes the endpoints in the status. Returns what that waits for.
pub(super) async fn publish(
    frame: Frame<'_>,
    status: &mut NodePoolStatus,
    context: &Context,
) -> Result<Option<Verdict>, Error> {
    let Frame { namespace, pool, .. } = frame;
    let address = expose(frame, status, context).await?;
    status.external_endpoint = address.as_ref().map(|address| format!("https://{address}"));
    status.tls_endpoint = pool.spec.client_tls.as_ref().map(|_| objects::tls_endpoint(namespace));
    let Some(tls) = &pool.spec.client_tls else { return Ok(None) };
    let trusted = match &tls.secret_name {
        Some(name) => secrets(namespace, context)
            .get_opt(name)
            .await?
            .and_then(|it| text(&it.data?, "ca.crt")),
        None => {
            let outside = address
                .as_ref()
                .and_then(|it| it.rsplit_once(':'))
                .map(|(host, _)| host.trim_matches(['[', ']']));
            let mut hosts = objects::client_hosts(namespace);
            hosts.extend(tls.hosts.iter().flatten().cloned().chain(outside.map(str::to_owned)));
            Some(certify(frame, hosts, context).await?)
        }
    };
    if let Some(trusted) = trusted {
        context.apply(namespace, &objects::trusted_by_clients(frame, &trusted)).await?;
    }
    let text = format!(
        "the Service {EXTERNAL} has no load balancer yet: if that lasts, see its Events, or choose another type in clientService"
    );
    Ok((pool.spec.client_service.is_some() && address.is_none())
        .then(|| Verdict::reconciling(Reason::WaitingForAddress, text)))
}

/// Writes or deletes the Service. Returns the address that clients use, if that is known.
async fn expose(
    frame: Frame<'_>,
    status: &NodePoolStatus,
    context: &Context,
) -> Result<Option<String>, Error> {
    let api: Api<Service> = Api::namespaced(context.client.clone(), frame.namespace);
    let Some(wanted) = &frame.pool.spec.client_service else {
        let is_ours = |it: Service| {
            it.owner_references()
                .iter()
                .any(|owner| Some(&owner.uid) == frame.pool.metadata.uid.as_ref())
        };
        if status.tls_endpoint.is_some() && api.get_opt(EXTERNAL).await?.is_some_and(is_ours) {
            api.delete(EXTERNAL, &DeleteParams::default()).await?;
        }
        return Ok(None);
    };
    context.apply(frame.namespace, &objects::external_service(frame, wanted)).await?;
    Ok(wanted.address.clone().or(balancer(&api.get(EXTERNAL).await?, TLS_PORT)))
}

/// Makes sure that there is a certificate for these hosts, and renews it in time. Returns that of its authority.
async fn certify(frame: Frame<'_>, hosts: Vec<String>, context: &Context) -> Result<String, Error> {
    let (api, today, name) =
        (secrets(frame.namespace, context), today(), format!("{} for clients", frame.namespace));
    let authority = match api.get_opt(CLIENT_AUTHORITY).await? {
        Some(secret) => {
            let files = secret.data.unwrap_or_default();
            let unreadable = || Error::Unreadable { what: format!("Secret {CLIENT_AUTHORITY}") };
            let (certificate, key) =
                text(&files, "ca.crt").zip(text(&files, "ca.key")).ok_or_else(unreadable)?;
            Authority::read(&name, certificate, &key)?
        }
        None => {
            let made = Authority::make(&name, today)?;
            context.create(frame.namespace, &objects::client_authority(&made)).await?;
            made
        }
    };
    let (trusted, listed) = (authority.certificate(), hosts.join(","));
    let is_current = |secret: Secret| {
        renew(&secret).is_some_and(|day| today < day)
            && secret.annotations().get(objects::HOSTS) == Some(&listed)
            && secret.data.and_then(|files| text(&files, "ca.crt")).as_deref() == Some(trusted)
    };
    if !api.get_opt(CLIENT_CERTIFICATE).await?.is_some_and(is_current) {
        let (leaf, renew) = (
            authority.for_clients(hosts, today)?,
            today.saturating_add((NODE_DAYS * 2 / 3).days()),
        );
        context
            .apply(
                frame.namespace,
                &objects::client_certificate(frame, (&leaf, trusted), &listed, renew),
            )
            .await?;
    }
    Ok(trusted.to_owned())
}

fn secrets(namespace: &str, context: &Context) -> Api<Secret> {
    Api::namespaced(context.client.clone(), namespace)
}
