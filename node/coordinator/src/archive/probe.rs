//! Whether a store works: for this node, and for a folder also whether the other nodes have the same one.

use prost::Message;
use stator_archive::Error;
use stator_model::StoreKind;

use super::question::{self, Asked};
use super::{Store, store};
use crate::Environment;

/// Whether a node lacks the object of a probe.
#[derive(Clone, PartialEq, Message)]
pub(super) struct Sees {
    #[prost(string, tag = "1")]
    store: String,
    /// A node whose catalog still has another one does not look.
    #[prost(string, tag = "2")]
    uri: String,
    #[prost(string, tag = "3")]
    object: String,
}

#[derive(Clone, Copy, PartialEq, Message)]
pub(super) struct Seen {
    #[prost(bool, tag = "1")]
    is_missing: bool,
}

impl Asked for Sees {
    const KIND: u8 = 2;
    type Answer = Seen;
}

/// Whether this node can and may list, write, read and delete in a store.
///
/// # Errors
/// Why not, in words.
pub async fn probe(here: &impl Environment, name: &str) -> Result<(), String> {
    let store = store(here, name).map_err(|error| error.to_string())?;
    let probed = async {
        store.ownership(here).await?;
        let object = store.archive.put_probe(here.id()).await?;
        let read = store.archive.read_probe(&object).await;
        let apart = nodes_without(here, &store, &object).await;
        store.archive.bucket().delete(&object).await?;
        read.map(|()| apart)
    };
    match &*probed.await.map_err(|error: Error| error.to_string())? {
        [] => Ok(()),
        apart => Err(format!(
            "what this node writes to the folder is not there on {}, so no restore would find all objects: mount one folder on all \
             nodes, or use a bucket",
            apart.join(", ")
        )),
    }
}

/// The names of the other nodes that do not find an object in a folder.
async fn nodes_without(here: &impl Environment, store: &Store, object: &str) -> Vec<String> {
    let mut nodes: Vec<_> = here.view(|picture| picture.catalog.nodes().cloned().collect());
    let is_folder = store.declared.uri.kind == StoreKind::Folder;
    nodes.retain(|node| is_folder && node.id != here.id() && here.is_up(node.id));
    nodes.sort_by(|left, right| left.name.cmp(&right.name));
    let (store, uri) = (store.declared.name.clone(), store.declared.uri.to_string());
    let sees = Sees { store, uri, object: object.to_owned() };
    let mut asked = Vec::new();
    for node in &nodes {
        asked.push(question::ask(here, node.id, &sees));
    }
    let answers = here.all(asked).await;
    let apart = nodes.iter().zip(answers).filter(|(_, seen)| seen.is_ok_and(|it| it.is_missing));
    apart.map(|(node, _)| node.name.clone()).collect()
}

pub(super) async fn answer(here: &impl Environment, sees: &Sees) -> Seen {
    let store = store(here, &sees.store).ok().filter(|it| it.declared.uri.to_string() == sees.uri);
    let Some(store) = store else { return Seen::default() };
    Seen {
        is_missing: matches!(store.archive.read_probe(&sees.object).await, Err(Error::Missing(_))),
    }
}
