//! Keeps the inventory of this cluster in its archive: a version byte and a protobuf message.

use std::time::Duration;

use bytes::Bytes;
use prost::Message;
use stator_admin::api;
use stator_archive::Error;
use stator_catalog::{Catalog, FeatureLevel};
use stator_model::{ClusterId, DEFAULT_STORE, LogIndex, PartitionId, TableStatus};
use stator_operation::TableKeys;
use stator_replica::Published;

use super::{Store, housekeeping_failed, store};
use crate::base::leads;
use crate::{Environment, Task};

const VERSION: u8 = 1;
/// How often the catalog is compared with what was stored.
const LOOK_EVERY: Duration = Duration::from_secs(2);

#[derive(Clone, PartialEq, Message)]
struct Inventory {
    #[prost(message, repeated, tag = "1")]
    tables: Vec<Table>,
    #[prost(string, repeated, tag = "2")]
    access_keys: Vec<String>,
    #[prost(string, repeated, tag = "3")]
    regions: Vec<String>,
    #[prost(bool, tag = "4")]
    is_encrypted: bool,
    #[prost(message, repeated, tag = "5")]
    unclear: Vec<Period>,
}

#[derive(Clone, Copy, PartialEq, Message)]
struct Period {
    #[prost(uint64, tag = "1")]
    from: u64,
    #[prost(uint64, tag = "2")]
    to: u64,
}

#[derive(Clone, PartialEq, Message)]
struct Table {
    #[prost(string, tag = "1")]
    name: String,
    #[prost(string, tag = "2")]
    id: String,
    #[prost(bool, tag = "3")]
    has_recovery: bool,
    #[prost(string, repeated, tag = "4")]
    subscribers: Vec<String>,
}

/// Whether this node has to keep the inventory: it leads the catalog of a cluster that has anything in its archive.
pub(super) fn is_wanted(picture: &Published) -> bool {
    let catalog = &picture.catalog;
    leads(picture, PartitionId::CATALOG)
        && catalog.has_level(FeatureLevel::VERIFIED_BACKUPS)
        && (catalog.backups().next().is_some() || catalog.tables().any(|it| it.archiving.is_some()))
}

/// Stores the inventory when it or the store changes, and now and then in case the bucket has lost it.
pub(crate) async fn run(here: &impl Environment) {
    let (mut stored, mut due, mut is_failing) = (None, here.now(), false);
    while here.view(is_wanted) {
        if let Ok(store) = store(here, DEFAULT_STORE) {
            let is_encrypted = matches!(here.service().keys, TableKeys::Named(_));
            let (index, inventory) =
                here.view(|picture| (picture.index, encode(&picture.catalog, is_encrypted)));
            let current = Some((store.declared.clone(), inventory.clone()));
            if stored != current || here.now() >= due {
                let outcome = put(here, &store, index, inventory).await;
                match &outcome {
                    Ok(_) => Task::Inventory.succeeded(here),
                    // Its counter is for rounds of an hour.
                    Err(error) if is_failing => {
                        _ = Task::Inventory.failed(here, &error.to_string())
                    }
                    Err(error) => {
                        housekeeping_failed(
                            here,
                            Task::Inventory,
                            DEFAULT_STORE,
                            error.to_string(),
                        );
                    }
                }
                is_failing = outcome.is_err();
                stored = current.filter(|_| !is_failing);
                due = here.now() + here.settings().archive.housekeeping_every;
            }
        }
        here.sleep(LOOK_EVERY).await;
    }
}

async fn put(
    here: &impl Environment,
    store: &Store,
    index: LogIndex,
    inventory: Bytes,
) -> Result<(), Error> {
    store.claim(here).await?;
    store.archive.put_inventory(index, inventory).await
}

/// The last inventory of a cluster, if a store has one that this release can read.
pub(crate) async fn inventory(
    store: &Store,
    cluster: ClusterId,
) -> Result<Option<api::Inventory>, Error> {
    Ok(store.archive.inventory(cluster).await?.and_then(|bytes| decode(&bytes)))
}

/// The times that timestamps cannot tell apart, for the clocks made a step.
pub(super) fn unclear(catalog: &Catalog) -> Vec<api::Period> {
    let all = catalog.clock_steps().iter().map(|step| step.unclear().into_inner());
    all.map(|(from, to)| api::Period { from: from.0, to: to.0 }).collect()
}

fn encode(catalog: &Catalog, is_encrypted: bool) -> Bytes {
    let tables = catalog.tables().filter(|it| it.status != TableStatus::Deleting).map(|it| Table {
        name: it.name.clone(),
        id: it.id.to_string(),
        has_recovery: it.settings.recovery.is_some(),
        subscribers: it.triggers.subscribers(),
    });
    let names = catalog.access_keys().map(|it| it.grant.name.clone().unwrap_or(it.id.to_string()));
    let mut access_keys: Vec<_> = names.collect();
    access_keys.sort();
    access_keys.dedup();
    let regions = catalog.remote_clusters().map(|it| it.region.clone()).collect();
    let unclear = unclear(catalog).iter().map(|it| Period { from: it.from, to: it.to }).collect();
    let inventory =
        Inventory { tables: tables.collect(), access_keys, regions, is_encrypted, unclear };
    [&[VERSION][..], &inventory.encode_to_vec()].concat().into()
}

fn decode(bytes: &[u8]) -> Option<api::Inventory> {
    let Inventory { tables, access_keys, regions, is_encrypted, unclear } =
        Inventory::decode(bytes.strip_prefix(&[VERSION])?).ok()?;
    let table = |Table { name, id, has_recovery, subscribers }| api::InventoryTable {
        name,
        id,
        has_recovery,
        subscribers,
    };
    Some(api::Inventory {
        unclear: unclear.iter().map(|it| api::Period { from: it.from, to: it.to }).collect(),
        tables: tables.into_iter().map(table).collect(),
        access_keys,
        regions,
        is_encrypted,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_bytes_never_change() {
        let golden = b"\x01\x0a\x08\x0a\x01t\x12\x01i\x18\x01\x12\x01k\x1a\x01r";
        let table = api::InventoryTable {
            name: "t".into(),
            id: "i".into(),
            has_recovery: true,
            subscribers: Vec::new(),
        };
        let (access_keys, regions) = (vec!["k".to_owned()], vec!["r".to_owned()]);
        assert_eq!(
            decode(golden),
            Some(api::Inventory {
                tables: vec![table],
                access_keys,
                regions,
                is_encrypted: false,
                unclear: Vec::new()
            })
        );
        assert_eq!(decode(&encode(&Catalog::default(), false)), Some(api::Inventory::default()));
        let newer = decode(b"\x01\x0a\x03\x22\x01s\x20\x01").unwrap();
        assert!(newer.is_encrypted && newer.tables[0].subscribers == ["s"]);
        assert_eq!(decode(b"\x02"), None);
    }
}
