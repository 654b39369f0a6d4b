//! Encryption at rest: gives each tablet the key of its table, and encrypts what goes to the Raft log. The core knows nothing of it.
//!
//! An entry is encrypted under the key of its group's tablet, together with its place in the log. The state of a partition, which has
//! the borders of its range, is under the node's key: it says which table the partition is of.

mod upkeep;

use std::collections::HashMap;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use arc_swap::ArcSwap;
use bytes::Bytes;
use stator_catalog::Catalog;
use stator_keyring::{Error as KeyError, Keyring, Service};
use stator_log::{Record, Recovered};
use stator_model::{LogIndex, PartitionId, TableId, TabletId, Term};
use stator_operation::TableKeys;
use stator_replica::LogTask;
use stator_store::encrypted::EncryptedEngine;
use stator_store::{Engine, PartitionState};

use super::Error;
use super::threads::fail_stop;
use crate::{clock, config};

/// How long a start waits for a service: a plugin may be starting, too.
const PATIENCE: Duration = Duration::from_secs(30);
const ASK_AGAIN: Duration = Duration::from_secs(1);

/// See the module.
pub(super) struct Encryption {
    keyring: Arc<Keyring>,
    names: TableKeys,
    check_every: Duration,
    /// Says which key a table names.
    catalog: ArcSwap<Catalog>,
}

/// The part that the thread of the log owns.
pub(super) struct LogCipher {
    pub(super) encryption: Arc<Encryption>,
    /// As the last `Installed` record of each group says. All records pass here, in the order of the log.
    tablets: HashMap<PartitionId, TabletId>,
}

impl Encryption {
    /// Opens the keys in a folder, or makes them if the data directory is new.
    pub(super) fn open(
        folder: &Path,
        config: &config::Encryption,
        is_new: bool,
    ) -> Result<Arc<Self>, Error> {
        let (services, until) = (config.services(), clock::running() + PATIENCE);
        let may_come = |name: &str| {
            services
                .iter()
                .any(|(it, service)| it == name && !matches!(service, Service::Folder(_)))
        };
        let keyring = loop {
            match Keyring::open(folder, services.clone(), is_new) {
                Err(KeyError::Service { name, why })
                    if may_come(&name) && clock::running() < until =>
                {
                    tracing::warn!(
                        key = name,
                        why,
                        "the data cannot be opened without this key: asking again"
                    );
                    std::thread::park_timeout(ASK_AGAIN);
                }
                opened => break Arc::new(opened?),
            }
        };
        let (names, check_every) = (config.table_keys(), config.check_every);
        Ok(Arc::new(Self { keyring, names, check_every, catalog: ArcSwap::default() }))
    }

    pub(super) fn engine(&self, inner: Arc<dyn Engine>) -> Arc<dyn Engine> {
        Arc::new(EncryptedEngine::new(inner, Arc::clone(&self.keyring) as _, self.keyring.mask()))
    }

    /// Decrypts what the log has, and gives each of its tablets its key.
    pub(super) fn recover(self: &Arc<Self>, recovered: &mut Recovered) -> Result<LogCipher, Error> {
        let mut cipher = LogCipher { encryption: Arc::clone(self), tablets: HashMap::new() };
        let keys = self.keyring.keys();
        for group in &mut recovered.groups {
            let partition = group.group;
            let open = |context: &[u8], sealed: &Bytes| {
                keys.decrypt(context, sealed)
                    .map(Bytes::from)
                    .ok_or(Error::Undecryptable { partition })
            };
            group.state = open(&of_state(partition), &group.state)?;
            for entry in &mut group.entries {
                entry.body = open(&of_entry(partition, entry.term, entry.index), &entry.body)?;
            }
            cipher.installed(partition, group.tablet, &group.state)?;
        }
        self.keyring.destroy_unused()?;
        Ok(cipher)
    }

    /// To be called before the log gets anything that follows from this catalog.
    pub(super) fn follow(&self, catalog: &Catalog) {
        self.catalog.store(Arc::new(catalog.clone()));
    }

    /// A snapshot of a partition is about to be written to this tablet.
    pub(super) fn receives(&self, partition: PartitionId, tablet: TabletId) {
        let catalog = self.catalog.load();
        let table = catalog
            .partition(partition)
            .or_else(|| catalog.parent_of(partition))
            .map(|it| it.table);
        self.assign(tablet, table)
            .unwrap_or_else(|error| fail_stop("a key could not be written", &error));
    }

    fn assign(&self, tablet: TabletId, table: Option<TableId>) -> Result<(), KeyError> {
        self.keyring.assign(tablet, table, self.wanted(&self.catalog.load(), table).as_deref())
    }

    /// The name of the key that is to wrap that of a table, or of the node; `None` if the table is not known, and empty if its key is not.
    fn wanted(&self, catalog: &Catalog, table: Option<TableId>) -> Option<String> {
        let Some(table) = table else { return self.keyring.services().next().map(str::to_owned) };
        let table = catalog.table(&catalog.table(&table)?.index_of.unwrap_or(table))?;
        Some(self.names.name_of(&table.settings.encryption).unwrap_or_default().to_owned())
    }
}

impl LogCipher {
    /// Encrypts what a task writes. The key of a new table is on disk when this returns.
    pub(super) fn seal(&mut self, task: &mut LogTask) -> Result<(), KeyError> {
        let keys = self.encryption.keyring.keys();
        for group in task.checkpoint.iter_mut().flat_map(|checkpoint| &mut checkpoint.groups) {
            group.state = keys.encrypt(None, &of_state(group.group), &group.state).into();
            for entry in &mut group.entries {
                let place = of_entry(group.group, entry.term, entry.index);
                entry.body = keys.encrypt(Some(group.tablet), &place, &entry.body).into();
            }
        }
        self.seal_records(&mut task.records)
    }

    fn seal_records(&mut self, records: &mut [Record]) -> Result<(), KeyError> {
        let mut keys = self.encryption.keyring.keys();
        for record in records {
            match record {
                Record::Entry { group, term, index, body, .. } => {
                    let tablet = self.tablets.get(group).copied();
                    *body = keys.encrypt(tablet, &of_entry(*group, *term, *index), body).into();
                }
                Record::Installed { group, tablet, state, .. } => {
                    self.installed(*group, *tablet, state)?;
                    keys = self.encryption.keyring.keys();
                    *state = keys.encrypt(None, &of_state(*group), state).into();
                }
                Record::Destroyed { group, .. } => _ = self.tablets.remove(group),
                Record::HardState { .. } => {}
            }
        }
        Ok(())
    }

    fn installed(
        &mut self,
        partition: PartitionId,
        tablet: TabletId,
        state: &[u8],
    ) -> Result<(), KeyError> {
        self.tablets.insert(partition, tablet);
        self.encryption
            .assign(tablet, PartitionState::decode(state).ok().and_then(|state| state.table))
    }
}

fn of_state(partition: PartitionId) -> [u8; 8] {
    partition.get().to_be_bytes()
}

fn of_entry(partition: PartitionId, term: Term, index: LogIndex) -> Vec<u8> {
    [partition.get(), term.get(), index.get()].map(u64::to_be_bytes).concat()
}

#[cfg(test)]
mod tests {
    use stator_model::ReplicaId;

    use super::*;

    #[test]
    fn an_entry_is_under_the_key_of_the_tablet_that_was_installed_last() {
        let folder = tempfile::tempdir().unwrap();
        std::fs::write(folder.path().join("1"), "1".repeat(64)).unwrap();
        let config = serde_json::json!({ "keys": [{ "name": "main", "folder": folder.path() }] });
        let config = serde_json::from_value(config).unwrap();
        let keyring = tempfile::tempdir().unwrap();
        let encryption = Encryption::open(keyring.path(), &config, true).unwrap();
        let mut cipher = LogCipher { encryption, tablets: HashMap::new() };
        let (group, replica) = (PartitionId::new(7), ReplicaId::new(1));
        let (term, index) = (Term::new(1), LogIndex::new(1));
        // A replica that waits for a snapshot has no table yet.
        for (prefix, table) in [(1, None), (2, Some(TableId::from_bytes([1; 16])))] {
            let tablet = TabletId { keyspace: 1, prefix };
            let state = PartitionState { table, ..PartitionState::blank() }.encode().into();
            let mut records = [
                Record::Installed { group, replica, tablet, index, term, state },
                Record::Entry { group, replica, term, index, body: Bytes::new() },
            ];
            cipher.seal_records(&mut records).unwrap();
            let [_, Record::Entry { body, .. }] = records else { panic!("it stays an entry") };
            // A sealed value begins with the id of its key.
            let key_of = |tablet| cipher.encryption.keyring.keys().encrypt(tablet, &[], &[]);
            assert_eq!(body[..4], key_of(Some(tablet))[..4]);
            assert_eq!(body[..4] == key_of(None)[..4], table.is_none());
        }
    }
}
