//! `stator-node dev --nodes N`: all nodes of a cluster in one process.
//!
//! Each is a node as `serve` runs it, with a configuration that is made here, and a folder of the data directory:
//!
//! ```text
//! DIR/node-0/   a data directory, as every node of several has one
//! DIR/node-1/
//! ```
//!
//! They talk over loopback, in plain text, on ports that are others at every start: all of them are known before
//! the first node starts. What the cluster's id is, the folders say.

use std::io;
use std::net::{SocketAddr, TcpListener};
use std::path::Path;
use std::time::Duration;

use stator_admin::DeclaredTable;

use super::around::{Around, Open, listen};
use super::dev_certificate::DevCertificate;
use super::member::{self, Clients, Site};
use super::{StartError, console};
use crate::admin;
use crate::cli::{Dev, Storage, loopback};
use crate::config::{
    Advertise, Cluster, Config, GlobalIndexes, Intervals, Listen, Memory, Node, Repair, Streams,
    keyspace_mib, max_staleness_millis,
};
use crate::greeting::greeting;
use crate::manifests::Manifests;
use crate::node::data_dir::{self, identity_in};
use crate::regions::RegionPort;
use crate::{node, random};

/// Runs the cluster until a signal ends it.
pub(super) fn run(
    options: &Dev,
    manifests: Manifests,
    tls: Option<&DevCertificate>,
    began: Duration,
) -> Result<(), StartError> {
    let ports: Result<Vec<_>, _> = (0..options.nodes).map(|at| take(options, at, began)).collect();
    let ports = ports?;
    let seeds: io::Result<Vec<_>> =
        ports.iter().map(|(_, peer)| peer.local_addr().map(|at| at.to_string())).collect();
    let seeds = seeds.map_err(StartError::Threads)?;
    let storage = options.storage();
    check(&storage, options.nodes)?;
    let id = cluster(&storage, options.nodes)?;
    let names: Vec<_> = (0..options.nodes).map(name).collect();
    let site = |(at, (mut around, peer)): (u8, (Around, TcpListener))| {
        tls.iter().for_each(|tls| around.port.secure(&tls.certificate));
        let name = name(at);
        let config = Config {
            cluster: Cluster { id, initial_nodes: names.clone() },
            data: match &storage {
                Storage::Directory(path) => Storage::Directory(path.join(&name)),
                Storage::Memory => Storage::Memory,
            },
            node: Node { name, zone: format!("zone-{at}"), pool: "default".to_owned() },
            // They are taken already.
            listen: Listen {
                client: loopback(0),
                peer: loopback(0),
                admin: loopback(0),
                regions: None,
            },
            advertise: Advertise::default(),
            seeds: seeds.clone(),
            fenced: Vec::new(),
            tls: None,
            client_tls: None,
            encryption: None,
            audit: Default::default(),
            region: options.region.clone(),
            account: options.account.clone(),
            accepted_regions: Vec::new(),
            memory: Memory::SMALL,
            keyspace_mib: keyspace_mib(),
            // A user waits for the prompt.
            shutdown_delay_seconds: 0,
            // A follower of a global index may lack a write that its leader has.
            max_staleness_millis: if options.eventual { max_staleness_millis() } else { 0 },
            repair: Repair::default(),
            global_indexes: GlobalIndexes::default(),
            streams: Streams::default(),
            intervals: Intervals::default(),
        };
        Ok(Site {
            regions: region_port(options, at)?,
            config,
            around,
            peer,
            clients: Clients::Any { eventual: options.eventual, throughput: options.throughput },
        })
    };
    let sites = (0..).zip(ports).map(site).collect::<Result<_, StartError>>()?;
    let tables: Vec<DeclaredTable> = manifests.tables().cloned().collect();
    let console = console::bind(options)?;
    let greet = |open: &[Open]| {
        let ports: Vec<_> = open.iter().map(|it| (it.client, it.admin.address())).collect();
        let link = console.and_then(|it| console::start(it, open, options, tls));
        greeting(&ports, options, tls.map(|it| &*it.authority), &tables, link.as_deref())
    };
    member::run(sites, (manifests, node::OwnStore::of(options)), greet)
}

pub(super) fn name(at: u8) -> String {
    format!("node-{at}")
}

/// Takes the ports of a node.
fn take(options: &Dev, at: u8, began: Duration) -> Result<(Around, TcpListener), StartError> {
    let client = ("--listen", nth(options.listen.address, at));
    let admin = ("--admin-listen", nth(options.admin_listen, at));
    let resets = admin::Options { resets: true, ..Default::default() };
    let mut around = Around::new(began, client, admin, resets)?;
    if options.listen.is_localhost {
        around.port.add_localhost();
    }
    // The files that the process may open are for all.
    around.limits.connections /= usize::from(options.nodes);
    Ok((around, listen(("--nodes", loopback(0)))?))
}

/// Takes the port of a node for other regions, if one is asked for.
pub(super) fn region_port(options: &Dev, at: u8) -> Result<Option<RegionPort>, StartError> {
    let listener = options.regions_listen.map(|first| listen(("--regions-listen", nth(first, at))));
    Ok(listener.transpose()?.map(|listener| RegionPort { listener, tls: None }))
}

/// The port after so many others; any free one for port 0, and where there are no more.
fn nth(first: SocketAddr, at: u8) -> SocketAddr {
    let port = first.port().checked_add(u16::from(at)).filter(|_| first.port() != 0);
    SocketAddr::new(first.ip(), port.unwrap_or_default())
}

/// Refuses a directory whose cluster has more nodes than this, or whose one node is a cluster by itself and
/// cannot have others.
pub(super) fn check(storage: &Storage, nodes: u8) -> Result<(), StartError> {
    let Storage::Directory(path) = storage else { return Ok(()) };
    let is_node = |path: &Path| path.join("IDENTITY").exists();
    let alone = is_node(path);
    let several = (0..u8::MAX).take_while(|at| is_node(&path.join(name(*at)))).count();
    let wanted = usize::from(nodes);
    let fits = if wanted == 1 { alone || several == 0 } else { !alone && several <= wanted };
    if fits {
        return Ok(());
    }
    let words = |nodes| match nodes {
        1 => "a cluster of one (stator-node dev)".to_owned(),
        _ => format!("a cluster of {nodes} (stator-node dev --nodes {nodes})"),
    };
    let (found, wanted) = (words(if alone { 1 } else { several }), words(wanted));
    Err(of_directory(data_dir::Error::Other { path: path.clone(), found, wanted }))
}

/// The cluster that the nodes in these folders are of; a new one if there are none.
fn cluster(storage: &Storage, nodes: u8) -> Result<[u8; 16], StartError> {
    let Storage::Directory(path) = storage else { return Ok(random::secret()) };
    for at in 0..nodes {
        if let Some(identity) = identity_in(&path.join(name(at))).map_err(of_directory)? {
            return Ok(identity.cluster);
        }
    }
    Ok(random::secret())
}

fn of_directory(error: data_dir::Error) -> StartError {
    node::Error::from(error).into()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ports_follow_the_first_as_long_as_there_are_any() {
        let port = |first: u16, at| nth(SocketAddr::from(([127, 0, 0, 1], first)), at).port();
        assert_eq!([0, 1, 2].map(|at| port(8000, at)), [8000, 8001, 8002]);
        assert_eq!([0, 1, 2].map(|at| port(0, at)), [0, 0, 0]);
        assert_eq!([0, 1].map(|at| port(65_535, at)), [65_535, 0]);
    }
}
