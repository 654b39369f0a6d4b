//! The ObjectStore `default` of the chart: each database that has none gets it.

use futures_util::StreamExt;
use kube::api::PostParams;
use stator_model::DEFAULT_STORE;

use crate::driver::{OUTSIDE_PACE, Object, Scope, every};
use crate::error::Error;
use crate::kinds::{NodePool, ObjectStore, ObjectStoreSpec};

/// Creates the stores that are missing, for ever.
pub(super) async fn keep(scope: &Scope) {
    let context = &scope.context;
    let Some(defaults) = &context.store_defaults else { return };
    let mut ticks = every(OUTSIDE_PACE);
    while ticks.next().await.is_some() {
        for namespace in scope.store::<NodePool>().state().iter().map(|pool| pool.home()) {
            // By the time that nodes answer, a store that was applied together with the tables is there.
            if !scope.has_backup_kinds()
                || context.clusters.get(&namespace).is_none()
                || scope.get::<ObjectStore>(&namespace, DEFAULT_STORE).is_some()
            {
                continue;
            }
            let store = ObjectStore::new(DEFAULT_STORE, spec_for(&namespace, defaults));
            match context.api(Some(&namespace)).create(&PostParams::default(), &store).await {
                Ok(_) => tracing::info!(namespace, "created the ObjectStore default"),
                Err(kube::Error::Api(status)) if status.is_already_exists() => {}
                Err(error) => {
                    let error = Error::from(error);
                    tracing::warn!(namespace, %error, "cannot create the ObjectStore default");
                }
            }
        }
    }
}

/// Each namespace has a prefix of its own. Otherwise a table would look like the lost one of another namespace.
fn spec_for(namespace: &str, defaults: &ObjectStoreSpec) -> ObjectStoreSpec {
    let mut spec = defaults.clone();
    spec.settings.uri = format!("{}/{namespace}", spec.settings.uri.trim_end_matches('/'));
    spec
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_namespace_has_its_own_prefix() {
        let defaults = serde_saphyr::from_str("{uri: 's3://bucket/all/', region: eu}").unwrap();
        let settings = spec_for("shop", &defaults).settings;
        assert_eq!(settings.uri, "s3://bucket/all/shop");
        assert_eq!(settings.region.as_deref(), Some("eu"));
    }
}
