//! The keys of a node that encrypts.

use prometheus::{IntGauge, IntGaugeVec, Opts, Registry};

/// See the module.
pub(crate) struct EncryptionMetrics {
    pub(crate) up: IntGaugeVec,
    pub(crate) versions: IntGaugeVec,
    pub(crate) overwritten: IntGaugeVec,
    pub(crate) wrapped: IntGaugeVec,
    pub(crate) waiting: IntGauge,
}

impl EncryptionMetrics {
    pub(crate) fn register(registry: &Registry) -> prometheus::Result<Self> {
        let family = |name: &str, help: &str, labels: &[&str]| {
            let family = IntGaugeVec::new(Opts::new(name, help), labels)?;
            registry.register(Box::new(family.clone())).map(|()| family)
        };
        Ok(Self {
            up: family(
                "stator_encryption_key_up",
                "1 if the key answered when it was last asked.",
                &["key"],
            )?,
            versions: family(
                "stator_encryption_key_info",
                "Always 1. The label has the version of the key that this node needs to start.",
                &["key", "version"],
            )?,
            overwritten: family(
                "stator_encryption_key_overwritten",
                "1 if the version of the key that this node needs has another value than at first.",
                &["key"],
            )?,
            wrapped: family(
                "stator_encryption_data_keys",
                "Data keys that are under the key.",
                &["key"],
            )?,
            waiting: super::gauge(
                registry,
                "stator_encryption_waiting_data_keys",
                "Data keys that are not yet under the key that their table names.",
            )?,
        })
    }
}
