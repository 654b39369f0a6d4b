//! Finds the nodes of a namespace and changes nothing. Other kinds need them while the pool is paused, unreadable or failing.

use k8s_openapi::api::core::v1::ConfigMap;
use stator_admin_client::Client;

use super::authorities::Authorities;
use super::collect::collect;
use crate::context::Context;
use crate::driver::Scope;
use crate::error::Error;
use crate::identity::{self, Identity};
use crate::kinds::NodePool;

/// Afterwards it is known whether the nodes of the namespace answer.
pub(super) async fn connect(namespace: &str, scope: &Scope) {
    let clusters = &scope.context.clusters;
    // Until a pool has a level, its nodes may lack the access key of the namespace. No Table must be Ready before.
    let pools = scope.all::<NodePool>(namespace);
    if pools.iter().any(|pool| pool.status.as_ref().is_some_and(|it| it.feature_level.is_some())) {
        match client(namespace, &scope.context).await {
            Ok(client) => return clusters.set(namespace, client),
            Err(error) => tracing::warn!(namespace, %error, "cannot look for the nodes"),
        }
    }
    clusters.note_unless_known(namespace);
}

/// `None` if no node answers.
async fn client(namespace: &str, context: &Context) -> Result<Option<Client>, Error> {
    let found = context.api::<ConfigMap>(Some(namespace)).get_opt(identity::NAME).await?;
    let identity = found.and_then(|it| Identity::read(&it.data?));
    let missing = || Error::Unreadable { what: format!("ConfigMap {}", identity::NAME) };
    let authorities = Authorities::get(namespace, &identity.ok_or_else(missing)?, context).await?;
    let (observed, client) = collect(namespace, &authorities, context).await?;
    Ok(observed.cluster.map(|_| client))
}
