//! What the operator counts.

use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition;
use kube::runtime::reflector::Store;
use kube::{Resource, ResourceExt};
use prometheus::{
    Encoder, HistogramOpts, HistogramVec, IntCounterVec, IntGauge, IntGaugeVec, Opts, Registry,
    TextEncoder,
};

use crate::kinds::{BACKUPS_HEALTHY, SCALING_ACTIVE};

/// See the module.
pub(crate) struct Metrics {
    registry: Registry,
    works: IntGauge,
    objects: IntGaugeVec,
    held: IntGaugeVec,
    reconciles: IntCounterVec,
    seconds: HistogramVec,
    writes: IntCounterVec,
    watch_failures: IntCounterVec,
    /// Each adds the objects of a store to `objects`.
    stores: Mutex<Vec<Box<dyn Fn() + Send + Sync>>>,
}

impl Metrics {
    pub(crate) fn new() -> prometheus::Result<Self> {
        let works = IntGauge::new(
            "stator_operator_works",
            "Whether this operator looks after objects: 1, or 0 while another one does",
        )?;
        // Not `namespace`: Prometheus gives that name to where the operator runs.
        let objects = IntGaugeVec::new(
            Opts::new(
                "stator_operator_objects",
                "Objects by their kind and namespace, by the condition that is True now, and its reason",
            ),
            &["kind", "object_namespace", "condition", "reason"],
        )?;
        let held = IntGaugeVec::new(
            Opts::new(
                "stator_operator_scaling_held",
                "Objects whose condition ScalingActive is False, by their kind and namespace, and its reason",
            ),
            &["kind", "object_namespace", "reason"],
        )?;
        let reconciles = IntCounterVec::new(
            Opts::new(
                "stator_operator_reconciles_total",
                "How often an object was looked after, by its kind and how that ended: ok, or what failed",
            ),
            &["kind", "outcome"],
        )?;
        let seconds = HistogramVec::new(
            HistogramOpts::new(
                "stator_operator_reconcile_duration_seconds",
                "How long it took to look after an object",
            ),
            &["kind"],
        )?;
        let writes = IntCounterVec::new(
            Opts::new(
                "stator_operator_writes_total",
                "Objects written to the API server, by their kind; none while nothing changes",
            ),
            &["kind"],
        )?;
        let watch_failures = IntCounterVec::new(
            Opts::new(
                "stator_operator_watch_failures_total",
                "How often the objects of a kind could not be listed or watched",
            ),
            &["kind"],
        )?;
        let registry = prometheus::default_registry().clone();
        registry.register(Box::new(works.clone()))?;
        registry.register(Box::new(objects.clone()))?;
        registry.register(Box::new(held.clone()))?;
        registry.register(Box::new(reconciles.clone()))?;
        registry.register(Box::new(seconds.clone()))?;
        registry.register(Box::new(writes.clone()))?;
        registry.register(Box::new(watch_failures.clone()))?;
        let stores = Mutex::default();
        Ok(Self {
            registry,
            works,
            objects,
            held,
            reconciles,
            seconds,
            writes,
            watch_failures,
            stores,
        })
    }

    /// From now on this operator works.
    pub(crate) fn works(&self) {
        self.works.set(1);
    }

    /// From now on counts the objects of this store, too, by their conditions.
    pub(crate) fn count<K>(&self, store: Store<K>, conditions: fn(&K) -> &[Condition])
    where
        K: Resource<DynamicType = ()> + Clone + Send + Sync + 'static,
    {
        let (kind, objects, held) = (K::kind(&()), self.objects.clone(), self.held.clone());
        let count = move || {
            for object in store.state() {
                let namespace = object.namespace().unwrap_or_default();
                if conditions(&object).is_empty() {
                    objects
                        .with_label_values(&[&*kind, &namespace, "Reconciling", "NotObserved"])
                        .inc();
                }
                for Condition { type_, status, reason, .. } in conditions(&object) {
                    if type_ == BACKUPS_HEALTHY {
                        continue;
                    }
                    match (type_ == SCALING_ACTIVE, status == "True") {
                        (false, true) => {
                            objects.with_label_values(&[&*kind, &namespace, type_, reason]).inc()
                        }
                        (true, false) => {
                            held.with_label_values(&[&*kind, &namespace, reason]).inc()
                        }
                        (false, false) | (true, true) => {}
                    }
                }
            }
        };
        self.stores.lock().unwrap_or_else(PoisonError::into_inner).push(Box::new(count));
    }

    pub(crate) fn reconciled(&self, kind: &str, outcome: &str, took: Duration) {
        self.reconciles.with_label_values(&[kind, outcome]).inc();
        self.seconds.with_label_values(&[kind]).observe(took.as_secs_f64());
    }

    pub(crate) fn watch_failed(&self, kind: &str) {
        self.watch_failures.with_label_values(&[kind]).inc();
    }

    pub(crate) fn wrote(&self, kind: &str) {
        self.writes.with_label_values(&[kind]).inc();
    }

    /// All metrics, in the format of Prometheus.
    pub(crate) fn text(&self) -> prometheus::Result<Vec<u8>> {
        let mut text = Vec::new();
        // Locked to the end: two requests at once would count all objects twice.
        let stores = self.stores.lock().unwrap_or_else(PoisonError::into_inner);
        self.objects.reset();
        self.held.reset();
        stores.iter().for_each(|count| count());
        TextEncoder::new().encode(&self.registry.gather(), &mut text)?;
        Ok(text)
    }
}

#[cfg(test)]
mod tests {
    use k8s_openapi::jiff::Timestamp;
    use kube::runtime::{reflector, watcher};
    use serde_json::json;

    use super::*;
    use crate::driver::Object;
    use crate::kinds::{NodePool, Reason, Verdict};

    fn pool(verdict: &Verdict) -> NodePool {
        let conditions = verdict.conditions(&[], Some(1), Timestamp::UNIX_EPOCH);
        let pool = json!({
            "apiVersion": "stator.dev/v1alpha1",
            "kind": "NodePool",
            "metadata": {"name": "default", "namespace": "shop"},
            "spec": {"replicas": 3, "storage": {"size": "1Gi"}},
            "status": {"conditions": conditions},
        });
        serde_json::from_value(pool).expect("a pool")
    }

    #[test]
    fn objects_are_counted_as_they_are_now() {
        let metrics = Metrics::new().expect("names are good");
        let (pools, mut writer) = reflector::store();
        metrics.count(pools, NodePool::conditions);
        let count = || {
            let text = String::from_utf8(metrics.text().expect("a text")).expect("UTF-8");
            let objects = text.lines().filter(|line| line.starts_with("stator_operator_objects{"));
            objects.map(str::to_owned).collect::<Vec<_>>()
        };
        assert_eq!(count(), [""; 0]);
        let all_serve = Verdict::ready(Reason::NodesReady, "3 nodes serve");
        for (verdict, condition) in [(Verdict::paused(), "Stalled"), (all_serve, "Ready")] {
            writer.apply_watcher_event(&watcher::Event::Apply(pool(&verdict)));
            let reason = verdict.reason.name();
            let labels = format!(
                r#"condition="{condition}",kind="NodePool",object_namespace="shop",reason="{reason}""#
            );
            assert_eq!(count(), [format!("stator_operator_objects{{{labels}}} 1")]);
        }
        let new = NodePool { status: None, ..pool(&Verdict::paused()) };
        writer.apply_watcher_event(&watcher::Event::Apply(new));
        assert!(count()[0].contains(r#"reason="NotObserved"} 1"#), "{:?}", count());
        writer.apply_watcher_event(&watcher::Event::Delete(pool(&Verdict::paused())));
        assert_eq!(count(), [""; 0]);
    }
}
