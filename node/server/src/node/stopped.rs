//! A node that is stopped, opened to see what can be saved of its groups.

use std::collections::BTreeSet;

use stator_model::NodeId;
use stator_replica::recover::{self, Survivor};

use super::data_dir::{DataDir, identity_in};
use super::disk::{self, Disk};
use super::{Error, data_dir};
use crate::cli::Storage;
use crate::config::Config;
use crate::metrics::Metrics;

/// What it has. No process can serve the directory while this lives.
pub(crate) struct Stopped {
    /// See there.
    pub(crate) survivor: Survivor,
    _dir: DataDir,
}

impl Stopped {
    /// Opens the directory. Nothing in it is changed that matters: it counts as one more start.
    ///
    /// # Errors
    /// If there is no such node, it runs, or what it has cannot be read.
    pub(crate) fn open(config: &Config) -> Result<Self, Error> {
        let Storage::Directory(path) = &config.data else {
            return Err(recover::Error::NoCatalog.into());
        };
        let identity = identity_in(path)?;
        let identity = identity.ok_or_else(|| data_dir::Error::Nobody { path: path.clone() })?;
        let dir = DataDir::open(path)?;
        dir.check_owner(Some((&config.cluster.id, &config.node.name)))?;
        let options =
            disk::Options { encryption: config.encryption.as_ref(), ..Default::default() };
        let disk = Disk::open(&dir, options, &Metrics::new()?.of_node()?)?;
        let (recovered, engine) = disk.into_past();
        let survivor = Survivor::new(identity.node, recovered, engine)?;
        Ok(Self { survivor, _dir: dir })
    }

    /// See [`Survivor::go_on_without`].
    ///
    /// # Errors
    /// As there.
    pub(crate) fn go_on_without(self, lost: &BTreeSet<NodeId>) -> Result<(), Error> {
        Ok(self.survivor.go_on_without(lost)?)
    }
}
