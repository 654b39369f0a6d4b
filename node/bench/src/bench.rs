//! What every figure needs: the binary, the cores, a place on disk, how much to do.

use std::cell::{Cell, OnceCell, RefCell};
use std::ffi::OsStr;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

use serde::de::DeserializeOwned;
use tempfile::TempDir;

use crate::bare::syncs;
use crate::cluster::{Cluster, Layout, Region};
use crate::cores::Cores;
use crate::error::{Error, Result, io};
use crate::line::Line;
use crate::process::{Server, run_to_end};
use crate::sign::ACCESS_KEY;
use crate::stock::Stock;

/// How much is done.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Scale {
    /// Minutes: to see that it works, and large changes.
    Quick,
    /// What a report is made of.
    Normal,
    /// Longer turns and larger tables.
    Full,
}

impl Scale {
    /// One of three values.
    pub fn choose<T>(self, quick: T, normal: T, full: T) -> T {
        match self {
            Self::Quick => quick,
            Self::Normal => normal,
            Self::Full => full,
        }
    }

    /// How often the bare program and ours take turns.
    pub fn pairs(self) -> usize {
        self.choose(3, 7, 9)
    }

    /// Items of a table that counts as large.
    pub fn items(self) -> u64 {
        self.choose(50_000, 200_000, 1_000_000)
    }
}

/// A run.
pub struct Bench {
    /// How much to do.
    pub scale: Scale,
    /// Which core does what.
    pub cores: Cores,
    node: PathBuf,
    dir: TempDir,
    stock: OnceCell<Stock>,
    folders: Cell<u32>,
    /// Paths of [`Self::fresh`] that were not removed yet.
    used: RefCell<Vec<PathBuf>>,
}

impl Bench {
    /// A run of this binary, with its files below `dir`.
    ///
    /// # Errors
    /// If there is no such binary or directory.
    pub fn new(node: PathBuf, dir: &Path, scale: Scale) -> Result<Self> {
        if !node.is_file() {
            return Err(Error::NoBinary { path: node });
        }
        std::fs::create_dir_all(dir).map_err(io(format!("make {}", dir.display())))?;
        let made = tempfile::Builder::new().prefix("run-").tempdir_in(dir);
        let made = made.map_err(io(format!("make a directory in {}", dir.display())))?;
        let cores = Cores::choose()?;
        cores.become_client()?;
        let (stock, folders) = (OnceCell::new(), Cell::new(0));
        Ok(Self { scale, cores, node, dir: made, stock, folders, used: RefCell::default() })
    }

    /// A path for files that was not used before.
    pub fn fresh(&self, name: &str) -> PathBuf {
        let number = self.folders.get();
        self.folders.set(number + 1);
        let path = self.dir.path().join(format!("{number}-{name}"));
        self.used.borrow_mut().push(path.clone());
        path
    }

    /// Removes the directories of servers, which must have ended, except that of [`Self::stock`]. Then it waits for the disk: what is
    /// measured next would share it with their writes.
    ///
    /// # Errors
    /// If the disk refuses.
    pub fn clear(&self) -> Result<()> {
        let is_stock = |path: &PathBuf| self.stock.get().is_some_and(|stock| stock.data == *path);
        for path in self.used.take().into_iter().filter(|path| !is_stock(path)) {
            // What is left goes with the directory of the run.
            let _ = std::fs::remove_dir_all(path);
        }
        rustix::fs::sync();
        let stalls = syncs::until_calm(&self.dir().join("calm"))?;
        if stalls > 0 {
            say(&format!("with no server running, {stalls} syncs stalled"));
        }
        Ok(())
    }

    /// Where files of this run are.
    pub fn dir(&self) -> &Path {
        self.dir.path()
    }

    /// A data directory with [`Scale::items`] items, made when it is first asked for.
    ///
    /// # Errors
    /// If it cannot be made.
    pub fn stock(&self) -> Result<&Stock> {
        if let Some(stock) = self.stock.get() {
            return Ok(stock);
        }
        let stock = Stock::make(self)?;
        Ok(self.stock.get_or_init(|| stock))
    }

    /// The node on this data, on the server's core.
    ///
    /// # Errors
    /// If it does not serve.
    pub fn node(&self, data: &Path) -> Result<Server> {
        self.cores.on_server(|| self.start(Command::new(&self.node), data))
    }

    /// Another build of the node on this data, on the server's core.
    ///
    /// # Errors
    /// If there is no such binary, or it does not serve.
    pub fn other_node(&self, binary: &Path, data: &Path) -> Result<Server> {
        if !binary.is_file() {
            return Err(Error::NoBinary { path: binary.to_path_buf() });
        }
        self.cores.on_server(|| self.start(Command::new(binary), data))
    }

    /// The node on this data, on both cores: for what is not measured against a bare program.
    ///
    /// # Errors
    /// If it does not serve.
    pub fn node_on_both(&self, data: &Path) -> Result<Server> {
        self.cores.on_both(|| self.start(Command::new(&self.node), data))
    }

    /// Three nodes that are one database, on both cores.
    ///
    /// # Errors
    /// If one does not serve.
    pub fn cluster_on_both(&self, name: &str) -> Result<Cluster> {
        self.cores.on_both(|| self.start_cluster(name, None))
    }

    /// Likewise with TLS between the nodes, of this build or of another.
    ///
    /// # Errors
    /// If one does not serve.
    pub fn secure_cluster(&self, other: Option<&Path>) -> Result<Cluster> {
        let binary = other.unwrap_or(&self.node);
        let mut cluster = Cluster::new(binary, &self.fresh("secure"), &self.log(), None)?;
        cluster.secure()?;
        self.cores.on_both(|| cluster.start())?;
        Ok(cluster)
    }

    /// A cluster of this layout, on both cores.
    ///
    /// # Errors
    /// If a node does not serve.
    pub fn cluster(&self, name: &str, layout: Layout) -> Result<Cluster> {
        let mut cluster =
            Cluster::laid_out(&self.node, &self.fresh(name), &self.log(), None, layout)?;
        self.cores.on_both(|| cluster.start())?;
        Ok(cluster)
    }

    /// A node on the server's core, into which a library is preloaded.
    ///
    /// # Errors
    /// If it does not serve.
    pub fn node_with_library(&self, data: &Path, library: &Path) -> Result<Server> {
        let mut command = Command::new(&self.node);
        command.env("LD_PRELOAD", library);
        self.cores.on_server(|| self.start(command, data))
    }

    /// A cluster with this delay each way between any two nodes.
    ///
    /// # Errors
    /// If a node does not serve.
    pub fn wide_cluster(&self, delay: Duration) -> Result<(Cluster, Vec<Line>)> {
        self.cores.on_both(|| {
            let mut cluster = Cluster::new(&self.node, &self.fresh("wide"), &self.log(), None)?;
            let lines = cluster.apart(delay)?;
            cluster.start().map(|()| (cluster, lines))
        })
    }

    /// A sidecar in front of this address, on the cores of the calling thread.
    ///
    /// # Errors
    /// If it does not serve.
    pub fn sidecar(&self, endpoint: SocketAddr) -> Result<Server> {
        let mut command = Command::new(&self.node);
        command.args([
            "sidecar",
            "--listen",
            "127.0.0.1:0",
            "--endpoint",
            &format!("http://{endpoint}"),
        ]);
        let (id, secret) = ACCESS_KEY;
        command.envs([
            ("RUST_LOG", "warn"),
            ("AWS_ACCESS_KEY_ID", id),
            ("AWS_SECRET_ACCESS_KEY", secret),
        ]);
        Server::start(command, &self.log())
    }

    /// Three nodes on both cores, as one of several regions.
    ///
    /// # Errors
    /// If one does not serve.
    pub fn cluster_of(&self, region: Region) -> Result<Cluster> {
        self.cores.on_both(|| self.start_cluster(region.name, Some(region)))
    }

    /// One node that is a region, on the server's core. It answers other regions at `port`, and chooses its id.
    ///
    /// # Errors
    /// If it does not serve.
    pub fn node_of(&self, region: &str, port: SocketAddr) -> Result<Server> {
        let more = ["--region", region, "--regions-listen", &port.to_string()];
        self.cores
            .on_server(|| self.start_with(Command::new(&self.node), &self.fresh(region), &more))
    }

    fn start_cluster(&self, name: &str, region: Option<Region>) -> Result<Cluster> {
        let mut cluster = Cluster::new(&self.node, &self.fresh(name), &self.log(), region)?;
        cluster.start()?;
        Ok(cluster)
    }

    fn start(&self, command: Command, data: &Path) -> Result<Server> {
        self.start_with(command, data, &[])
    }

    fn start_with(&self, mut command: Command, data: &Path, more: &[&str]) -> Result<Server> {
        command.args(["dev", "--listen", "127.0.0.1:0", "--data"]).arg(data).args(more);
        // Only what must be said is written.
        command.env("RUST_LOG", "warn");
        Server::start(command, &self.log())
    }

    /// A bare program that serves, on the server's core.
    ///
    /// # Errors
    /// If it does not serve.
    pub fn bare_server(&self, arguments: &[&OsStr]) -> Result<Server> {
        self.cores.on_server(|| Server::start(bare(arguments)?, &self.log()))
    }

    /// What a bare program prints at its end, on the server's core.
    ///
    /// # Errors
    /// If it fails.
    pub fn bare<T: DeserializeOwned>(&self, arguments: &[&OsStr]) -> Result<T> {
        self.cores.on_server(|| run_to_end(bare(arguments)?, &self.log()))
    }

    /// The standard error of all servers. It is beside [`Self::dir`], which is removed even if the run fails.
    pub fn log(&self) -> PathBuf {
        self.dir.path().with_extension("log")
    }
}

/// This same program, as a bare denominator.
fn bare(arguments: &[&OsStr]) -> Result<Command> {
    let own = std::env::current_exe().map_err(io("find this program"))?;
    let mut command = Command::new(own);
    command.arg("bare").args(arguments);
    Ok(command)
}

/// Says what goes on.
pub fn say(text: &str) {
    eprintln!("   {text}");
}
