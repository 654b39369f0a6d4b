//! The inventory of a cluster: what it has, also of what is not archived. So a recovery can name what is lost.

use bytes::Bytes;
use stator_model::{ClusterId, LogIndex};

use crate::object::Draft;
use crate::{Archive, Error};

impl Archive {
    /// Stores the inventory at an index of the catalog, and deletes earlier ones. One that comes late replaces no later one.
    ///
    /// # Errors
    /// If the store fails.
    pub async fn put_inventory(&self, index: LogIndex, inventory: Bytes) -> Result<(), Error> {
        let folder = folder(self.cluster());
        let name = format!("{folder}/{:016x}", index.get());
        self.put(&name, Draft::of(inventory)).await?;
        for earlier in self.list(&folder).await?.iter().filter(|it| it.name < name) {
            self.bucket().delete(&earlier.name).await?;
        }
        Ok(())
    }

    /// The last inventory of a cluster; `None` if it has none that can be read.
    ///
    /// # Errors
    /// If the store fails, or the ring lacks a key.
    pub async fn inventory(&self, cluster: ClusterId) -> Result<Option<Bytes>, Error> {
        let Some(last) = self.list(&folder(cluster)).await?.pop() else { return Ok(None) };
        match self.open(&last.name).await {
            Err(error) if error.unreadable().is_some() => Ok(None),
            opened => opened.map(|object| Some(object.content)),
        }
    }
}

fn folder(cluster: ClusterId) -> String {
    format!("{cluster}/inventory")
}
