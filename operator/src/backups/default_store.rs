//! The ObjectStore `default` of the chart: each database that has none gets it.

use kube::ResourceExt;
use kube::api::PostParams;
use kube::runtime::reflector::{ObjectRef, Store};
use stator_model::DEFAULT_STORE;
use tokio::time::{MissedTickBehavior, interval};

use super::{INTERVAL, Reconciler, api};
use crate::error::Error;
use crate::kinds::{ObjectStore, ObjectStoreSpec};

/// Creates the stores that are missing. Never ends.
pub(super) async fn keep(reconciler: &Reconciler, stores: Store<ObjectStore>) {
    let context = &reconciler.context;
    let Some(defaults) = &context.store_defaults else { return std::future::pending().await };
    // This fails only if a controller ends, and then the process ends, too.
    let _ = stores.wait_until_ready().await;
    let mut schedule = interval(INTERVAL);
    schedule.set_missed_tick_behavior(MissedTickBehavior::Delay);
    loop {
        schedule.tick().await;
        for namespace in
            reconciler.databases.pools.state().iter().filter_map(|pool| pool.namespace())
        {
            // By the time that nodes answer, a store that was applied together with the tables is there.
            if context.clusters.get(&namespace).is_none()
                || stores.get(&ObjectRef::new(DEFAULT_STORE).within(&namespace)).is_some()
            {
                continue;
            }
            let store = ObjectStore::new(DEFAULT_STORE, spec_for(&namespace, defaults));
            match api(context, Some(&namespace)).create(&PostParams::default(), &store).await {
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
