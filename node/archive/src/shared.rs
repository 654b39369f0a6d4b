//! Packs that tables share, so that requests to the store follow the nodes and not the tables (ADR 28).
//!
//! ```text
//! a shared pack of each node ──merge──► one merged pack ──roll-up──► a pack of each table
//!       every few seconds              every few minutes                  every hour
//! ```
//!
//! Each section of a shared pack names its table. The sections of one table are its **share**, which readers take like a pack of its
//! own. A merged pack names the packs that it replaces, and readers skip those while they can read it. No shared pack is kept for a
//! backup or a window: all go once the tables have their shares.

mod cache;
mod merge;
mod read;
mod sweep;

use std::sync::Arc;

use stator_model::TableId;

pub(crate) use self::cache::Cache;
pub use self::sweep::RolledShares;
use crate::names::{self, PackName};
use crate::object::{Draft, Object};
use crate::{Archive, Error, Pack};

/// The share of a table, or why its pack cannot be read.
pub(crate) type Share = Result<Arc<Object>, Error>;

/// A shared pack that is being made.
#[derive(Clone)]
pub struct SharedPack {
    draft: Draft,
    most: usize,
}

impl SharedPack {
    /// Adds the sections of a table.
    pub fn add(&mut self, table: TableId, pack: Pack) {
        self.draft.append(table, pack.draft);
    }

    /// Whether it should get no more.
    pub const fn is_full(&self) -> bool {
        self.draft.bytes() >= self.most
    }
}

impl Archive {
    /// An empty shared pack.
    pub const fn shared_pack(&self) -> SharedPack {
        SharedPack { draft: Draft::new(self.sizes.frame), most: self.sizes.object }
    }

    /// Whether a pack has anything, but too little for a request of its own. A larger one is not worth being copied twice.
    pub fn should_share(&self, pack: &Pack) -> bool {
        pack.draft.extents().next().is_some() && pack.bytes() <= self.sizes.share
    }

    /// Stores a shared pack, if it has a section.
    ///
    /// # Errors
    /// If the store fails. It may have the pack all the same, which does no harm.
    pub async fn put_shared(&self, pack: SharedPack) -> Result<(), Error> {
        self.put_shares(pack.draft, false).await
    }

    async fn put_shares(&self, draft: Draft, is_merged: bool) -> Result<(), Error> {
        let Some(name) = PackName::spanning(draft.extents(), is_merged) else { return Ok(()) };
        self.put(&name.write_in(&names::shared_log(self.cluster()), &self.unique()), draft).await
    }
}
