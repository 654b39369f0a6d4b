//! Three nodes that are one database: processes on this machine, each with its own data.

use std::fs::File;
use std::net::{SocketAddr, TcpListener};
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

use serde::Deserialize;
use serde::de::IgnoredAny;

use crate::certificates::Authority;
use crate::clock;
use crate::error::{Error, Result, io};
use crate::line::Line;
use crate::process::{Server, run_to_end};
use crate::sign::ACCESS_KEY;

/// How many nodes there are, and replicas of everything.
pub const NODES: usize = 3;
/// The id of a cluster that is no [`Region`].
const ID: u128 = 0x0011_2233_4455_6677_8899_aabb_ccdd_eeff;
/// How long it may take until all nodes know an access key.
const KEY_LIMIT: Duration = Duration::from_secs(30);

/// What makes a cluster one of several regions.
#[derive(Clone, Copy, Debug)]
pub struct Region {
    /// Its name.
    pub name: &'static str,
    /// The id of its cluster.
    pub id: u128,
    /// Where its first node answers other regions.
    pub port: SocketAddr,
}

/// How many nodes a cluster has, and how they are set.
#[derive(Clone, Copy, Debug)]
pub struct Layout {
    /// Those that form it.
    pub initial: usize,
    /// Those that [join](Cluster::start_spares) later.
    pub spares: usize,
    /// More lines for the configuration of each.
    pub settings: &'static str,
}

impl Layout {
    /// Three nodes, with the memory of the machine.
    pub const ORDINARY: Self = Self { initial: NODES, spares: 0, settings: "" };
    /// Three, with the memory that a node takes in a pod of 1 GiB.
    pub const PODS: Self =
        Self { settings: "memory: {cacheMib: 256, writeBufferMib: 64}\n", ..Self::ORDINARY };
    /// The cache and the write buffer of these, in bytes.
    pub const POD_CACHES: u64 = (256 + 64) << 20;
}

/// The nodes that run, and where each has its configuration.
#[derive(Debug)]
pub struct Cluster {
    binary: PathBuf,
    dir: PathBuf,
    log: PathBuf,
    admin: Vec<SocketAddr>,
    peers: Vec<SocketAddr>,
    initial: usize,
    /// Whether they were given the key that requests are signed with. They keep it.
    has_key: bool,
    /// Empty while they are down.
    nodes: Vec<Server>,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct AccessKeys {
    access_keys: Vec<IgnoredAny>,
}

#[derive(Deserialize)]
struct Partitions {
    partitions: Vec<Partition>,
}

#[derive(Deserialize)]
struct Partition {
    leader: Option<String>,
}

#[derive(Deserialize)]
struct Nodes {
    nodes: Vec<Node>,
}

#[derive(Deserialize)]
struct Node {
    id: String,
    name: String,
}

impl Cluster {
    /// Nodes of this binary below an empty directory, not yet started. What they complain of goes to `log`.
    ///
    /// # Errors
    /// If the directory cannot be written to, or there are no free ports.
    pub fn new(binary: &Path, dir: &Path, log: &Path, region: Option<Region>) -> Result<Self> {
        Self::laid_out(binary, dir, log, region, Layout::ORDINARY)
    }

    /// The same, with other nodes.
    ///
    /// # Errors
    /// As [`new`](Self::new).
    pub fn laid_out(
        binary: &Path,
        dir: &Path,
        log: &Path,
        region: Option<Region>,
        layout: Layout,
    ) -> Result<Self> {
        let Layout { initial, spares, settings } = layout;
        std::fs::create_dir_all(dir).map_err(io(format!("make {}", dir.display())))?;
        // All at once, so that no two are the same.
        let free = (0..2 * (initial + spares)).map(|_| TcpListener::bind("127.0.0.1:0"));
        let free = free.collect::<std::io::Result<Vec<_>>>().map_err(io("find free ports"))?;
        let ports = free.iter().map(TcpListener::local_addr).collect::<std::io::Result<Vec<_>>>();
        let ports = ports.map_err(io("find free ports"))?;
        let (peers, admin) = ports.split_at(initial + spares);
        let names: Vec<_> = (0..initial).map(|at| format!("node-{at}")).collect();
        let seeds: Vec<_> = peers.iter().take(initial).map(|peer| format!("\"{peer}\"")).collect();
        for (at, (peer, admin)) in peers.iter().zip(admin).enumerate() {
            let id = region.map_or(ID, |region| region.id);
            let (port, named) =
                region.map_or_else(Default::default, |Region { name, port, .. }| {
                    let port = if at == 0 { port } else { SocketAddr::new(port.ip(), 0) };
                    (format!(", regions: \"{port}\""), format!("region: {name}\n"))
                });
            let text = format!(
                "cluster: {{id: \"{id:032x}\", initialNodes: {names:?}}}\n\
                 node: {{name: node-{at}, zone: zone-{}}}\n\
                 data: \"{}\"\n\
                 listen: {{client: \"127.0.0.1:0\", peer: \"{peer}\", admin: \"{admin}\"{port}}}\n\
                 seeds: [{}]\n{named}{settings}",
                at % initial,
                dir.join(format!("data-{at}")).display(),
                seeds.join(", "),
            );
            let file = dir.join(format!("node-{at}.yaml"));
            std::fs::write(&file, text).map_err(io(format!("write {}", file.display())))?;
        }
        let (binary, dir, log) = (binary.to_path_buf(), dir.to_path_buf(), log.to_path_buf());
        Ok(Self {
            binary,
            dir,
            log,
            peers: peers.to_vec(),
            initial,
            admin: admin.to_vec(),
            has_key: false,
            nodes: Vec::new(),
        })
    }

    /// Has the nodes speak mutual TLS with each other and on their admin ports, as on Kubernetes. Before the start, and not for a
    /// [`Region`].
    ///
    /// # Errors
    /// If the directory cannot be written to.
    pub fn secure(&self) -> Result<()> {
        let authority = Authority::new()?;
        for at in 0..NODES {
            let file = self.configuration(at);
            let mut text =
                std::fs::read_to_string(&file).map_err(io(format!("read {}", file.display())))?;
            text.push_str("tls:\n");
            for (field, pem) in authority.issue(&format!("stator://{ID:032x}/node-{at}"))? {
                let path = file.with_extension(field);
                std::fs::write(&path, pem).map_err(io(format!("write {}", path.display())))?;
                text.push_str(&format!("  {field}: \"{}\"\n", path.display()));
            }
            std::fs::write(&file, text).map_err(io(format!("write {}", file.display())))?;
        }
        Ok(())
    }

    fn configuration(&self, at: usize) -> PathBuf {
        self.dir.join(format!("node-{at}.yaml"))
    }

    /// Puts a line with this delay before the port at which other nodes reach each. Before the start.
    ///
    /// # Errors
    /// If there are no free ports.
    pub fn apart(&self, delay: Duration) -> Result<Vec<Line>> {
        let lines =
            self.peers.iter().map(|peer| Line::to(*peer, delay)).collect::<Result<Vec<_>>>()?;
        let seeds: Vec<_> = lines.iter().map(|line| line.address().to_string()).collect();
        for (at, own) in seeds.iter().enumerate() {
            let file = self.configuration(at);
            let text =
                std::fs::read_to_string(&file).map_err(io(format!("read {}", file.display())))?;
            let rest: String =
                text.split_inclusive('\n').filter(|line| !line.starts_with("seeds:")).collect();
            let text = format!("{rest}seeds: {seeds:?}\nadvertise: {{peer: {own:?}}}\n");
            std::fs::write(&file, text).map_err(io(format!("write {}", file.display())))?;
        }
        Ok(lines)
    }

    /// Starts all nodes on the cores of the calling thread, and waits until they serve.
    ///
    /// # Errors
    /// If one does not.
    pub fn start(&mut self) -> Result<()> {
        let commands = (0..self.initial).map(|at| self.serve(at)).collect();
        self.nodes = Server::start_together(commands, &self.log)?;
        if !self.has_key {
            self.put_key()?;
            self.has_key = true;
        }
        Ok(())
    }

    /// Starts the spare nodes, likewise.
    ///
    /// # Errors
    /// If one does not serve.
    pub fn start_spares(&mut self) -> Result<()> {
        let commands = (self.initial..self.peers.len()).map(|at| self.serve(at)).collect();
        self.nodes.extend(Server::start_together(commands, &self.log)?);
        Ok(())
    }

    /// The first node that runs.
    ///
    /// # Errors
    /// If none does.
    pub fn first(&self) -> Result<&Server> {
        self.nodes.first().ok_or(Error::Http("no node runs"))
    }

    /// The data directory of a node.
    pub fn data(&self, at: usize) -> PathBuf {
        self.dir.join(format!("data-{at}"))
    }

    /// `stator-node serve` for a node.
    fn serve(&self, at: usize) -> Command {
        let mut command = Command::new(&self.binary);
        command.arg("serve").arg("--config").arg(self.configuration(at));
        command.env("RUST_LOG", "warn");
        command
    }

    /// Has the nodes accept what requests are signed with, and waits until all do.
    fn put_key(&self) -> Result<()> {
        let (id, secret) = ACCESS_KEY;
        let file = self.dir.join("secret");
        std::fs::write(&file, secret).map_err(io(format!("write {}", file.display())))?;
        let input = File::open(&file).map_err(io(format!("read {}", file.display())))?;
        let mut command = self.admin(0);
        command.args(["access-key", "put", id, "--secret-from-stdin"]).stdin(input);
        let put = command.status().map_err(io("run stator-node admin"))?;
        let knows = |at| {
            let mut command = self.admin(at);
            command.args(["access-key", "list"]);
            run_to_end(command, &self.log)
                .is_ok_and(|keys: AccessKeys| !keys.access_keys.is_empty())
        };
        if put.success() && clock::poll(KEY_LIMIT, || (0..self.initial).all(knows)) {
            return Ok(());
        }
        Err(Error::TooLong { what: "a new access key", seconds: KEY_LIMIT.as_secs() })
    }

    /// `stator-node admin` for a node.
    fn admin(&self, at: usize) -> Command {
        let mut command = Command::new(&self.binary);
        command.args(["admin", "--json", "--config"]).arg(self.configuration(at));
        command
    }

    /// Ends all of them by SIGKILL.
    ///
    /// # Errors
    /// If the system refuses.
    pub fn kill(&mut self) -> Result<()> {
        std::mem::take(&mut self.nodes).into_iter().try_for_each(Server::kill)
    }

    /// Ends all of them in order, one after the other.
    ///
    /// # Errors
    /// If one does not end in time.
    pub fn stop(self) -> Result<()> {
        self.nodes.into_iter().try_for_each(Server::stop)
    }

    /// Ends one node by SIGKILL.
    ///
    /// # Errors
    /// If the system refuses.
    pub fn kill_one(&mut self, at: usize) -> Result<()> {
        self.nodes.remove(at).kill()
    }

    /// Starts the node, on the cores of the calling thread, that was [killed](Self::kill_one).
    ///
    /// # Errors
    /// If it does not serve.
    pub fn start_one(&mut self, at: usize) -> Result<()> {
        self.nodes.insert(at, Server::start(self.serve(at), &self.log)?);
        Ok(())
    }

    /// Where the nodes answer operators.
    pub fn admin_addresses(&self) -> &[SocketAddr] {
        &self.admin
    }

    /// The nodes that run.
    pub fn nodes(&self) -> &[Server] {
        &self.nodes
    }

    /// The node that leads the only partition there is.
    ///
    /// # Errors
    /// If there is none, or it has no leader.
    pub fn leader(&self) -> Result<&Server> {
        let partitions: Partitions = self.ask("partitions")?;
        let nodes: Nodes = self.ask("nodes")?;
        let leader = partitions.partitions.into_iter().next().and_then(|it| it.leader);
        let names = (0..NODES).map(|at| format!("node-{at}"));
        let name = nodes.nodes.iter().find(|it| leader.as_ref() == Some(&it.id)).map(|it| &it.name);
        let found = names.zip(&self.nodes).find(|(it, _)| Some(it) == name);
        found.map(|(_, node)| node).ok_or(Error::Http("nobody leads the table"))
    }

    /// Gives `stator-node admin` an order that has no answer. Returns whether it was taken.
    ///
    /// # Errors
    /// If that cannot be run.
    pub fn order(&self, what: &str) -> Result<bool> {
        let done = self.admin(0).args(what.split(' ')).output();
        Ok(done.map_err(io("run stator-node admin"))?.status.success())
    }

    /// What `stator-node admin` prints for these words.
    ///
    /// # Errors
    /// If it fails.
    pub fn ask<T: serde::de::DeserializeOwned>(&self, what: &str) -> Result<T> {
        let mut command = self.admin(0);
        command.args(what.split(' '));
        run_to_end(command, &self.log)
    }
}
