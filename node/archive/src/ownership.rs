//! To which forming of a cluster its folder belongs.
//!
//! A cluster that is formed anew from the same configuration has the same id, and an empty catalog. By that catalog nothing in the
//! folder is needed. So a folder has a mark with the id of the node that founded its cluster, which is random and never changes.

use std::collections::BTreeSet;

use bytes::Bytes;
use stator_model::{NodeId, TableId};

use crate::{Archive, Error, names};

/// What the catalog of one forming has, and that of no other.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Forming {
    /// The node that founded the cluster. It may be gone.
    pub founder: NodeId,
    /// The nodes that it has now.
    pub nodes: BTreeSet<NodeId>,
    /// The names and ids of its tables, and of those that its backups are of.
    pub tables: BTreeSet<(String, TableId)>,
}

/// What the folder of a cluster is to a forming that may write there.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Ownership {
    /// It has the mark of this forming.
    Marked,
    /// It has no mark, but objects that only this forming can have written. Earlier releases made no marks, and a mark can be lost.
    Evident,
    /// It has no archive.
    Empty,
}

impl Archive {
    /// Finds out whether a forming may write and delete in the folder of its cluster. Writes nothing.
    ///
    /// # Errors
    /// [`Error::Foreign`] if it must not.
    pub async fn ownership(&self, forming: &Forming) -> Result<Ownership, Error> {
        let (cluster, own) = (self.cluster(), self.mark_name(forming));
        let marks = match self.list(names::folder(&own)).await {
            // SeaweedFS makes a bucket with its first object. On other servers the put of the mark fails.
            Err(Error::Store(why)) if why.contains("NoSuchBucket") => return Ok(Ownership::Empty),
            marks => marks?,
        };
        if let Some(other) = marks.iter().find(|mark| mark.name != own) {
            return Err(Error::Foreign(other.name.clone()));
        }
        if !marks.is_empty() {
            return Ok(Ownership::Marked);
        }
        let mut writers = self.claims().await?;
        let mut nodes = forming.nodes.iter().chain([&forming.founder]);
        if nodes.any(|node| writers.contains(&self.claim_name(*node))) {
            return Ok(Ownership::Evident);
        }
        let table_names = self.table_names(cluster).await?;
        for (name, id) in forming.tables.iter().filter(|(name, _)| table_names.contains(name)) {
            if self.tables(cluster, name).await?.iter().any(|table| table.id == *id) {
                return Ok(Ownership::Evident);
            }
        }
        let table = table_names.first().map(|name| format!("{cluster}/tables/{name}"));
        let other = table.or_else(|| writers.pop_last());
        other.map_or(Ok(Ownership::Empty), |other| Err(Error::Foreign(other)))
    }

    /// Marks the folder, unless it has the mark. To be called before anything is written or deleted there.
    ///
    /// # Errors
    /// [`Error::Foreign`] if it belongs to another forming. Of two that mark it at the same moment, both stop.
    pub async fn own(&self, forming: &Forming) -> Result<(), Error> {
        if self.ownership(forming).await? != Ownership::Marked {
            self.put_plain(&self.mark_name(forming), Bytes::new()).await?;
            self.ownership(forming).await?;
        }
        Ok(())
    }

    fn mark_name(&self, forming: &Forming) -> String {
        format!("{}/formings/{}", self.cluster(), forming.founder)
    }
}
