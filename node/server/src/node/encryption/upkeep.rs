//! The thread that asks the services of keys for new versions, and moves the keys of tables under those that the tables name.

use std::collections::BTreeMap;
use std::sync::{Arc, Weak};
use std::time::Duration;
use std::{io, thread};

use stator_catalog::Catalog;
use stator_keyring::Refreshed;

use super::Encryption;
use crate::clock;
use crate::metrics::EncryptionMetrics;
use crate::node::threads::describe;

const LOOK_EVERY: Duration = Duration::from_millis(200);

struct Upkeep {
    metrics: EncryptionMetrics,
    /// The version of each key that has answered.
    versions: BTreeMap<String, String>,
    check_at: Duration,
    /// What the keys have been compared with.
    seen: Weak<Catalog>,
}

impl Encryption {
    /// Starts the thread. It is not waited for, as a service may keep it for long, and ends after the node.
    pub(in crate::node) fn keep_up(self: &Arc<Self>, metrics: EncryptionMetrics) -> io::Result<()> {
        let mut upkeep = Upkeep {
            metrics,
            versions: BTreeMap::new(),
            check_at: Duration::ZERO,
            seen: Weak::new(),
        };
        let link = Arc::downgrade(self);
        let run = move || {
            while link.upgrade().map(|encryption| upkeep.round(&encryption)).is_some() {
                thread::park_timeout(LOOK_EVERY);
            }
        };
        thread::Builder::new().name("keys".to_owned()).spawn(run).map(drop)
    }
}

impl Upkeep {
    fn round(&mut self, encryption: &Encryption) {
        let keyring = &encryption.keyring;
        let is_due = clock::running() >= self.check_at;
        if is_due {
            keyring.services().for_each(|name| self.check(encryption, name));
            self.check_at = clock::running() + encryption.check_every;
        }
        let catalog = encryption.catalog.load_full();
        if !is_due && self.seen.as_ptr() == Arc::as_ptr(&catalog) {
            return;
        }
        self.seen = Arc::downgrade(&catalog);
        let gauge = |count: usize| i64::try_from(count).unwrap_or(i64::MAX);
        match keyring.rewrap(|table| encryption.wanted(&catalog, table)) {
            Ok(waiting) => self.metrics.waiting.set(gauge(waiting)),
            Err(error) => tracing::error!(
                error = describe(&error),
                "a data key stays under the key that it had"
            ),
        }
        for name in keyring.services() {
            self.metrics.wrapped.with_label_values(&[name]).set(gauge(keyring.wrapped_by(name)));
        }
    }

    fn check(&mut self, encryption: &Encryption, key: &str) {
        let refreshed = encryption.keyring.refresh(key);
        self.metrics.up.with_label_values(&[key]).set(refreshed.is_ok().into());
        match refreshed {
            Ok(Refreshed { version, is_new, is_overwritten }) => {
                let overwritten = self.metrics.overwritten.with_label_values(&[key]);
                let is_news = is_new || overwritten.get() == 0;
                overwritten.set(is_overwritten.into());
                if is_overwritten && is_news {
                    tracing::warn!(
                        key,
                        version,
                        "this version of the key was overwritten with another value, and both open the node: put the first value \
                         back, or add a new version and keep a copy of that"
                    );
                } else if is_new {
                    tracing::info!(
                        key,
                        version,
                        "this version of the key wraps the node's root key from now on"
                    );
                }
                self.metrics.versions.with_label_values(&[key, &version]).set(1);
                if let Some(before) = self
                    .versions
                    .insert(key.to_owned(), version.clone())
                    .filter(|it| *it != version)
                {
                    let _ = self.metrics.versions.remove_label_values(&[key, &before]);
                }
            }
            Err(error) => tracing::warn!(
                error = describe(&error),
                "the node serves on, and may not start without this key"
            ),
        }
    }
}
