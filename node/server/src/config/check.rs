//! What a configuration may not say though every field of it is of the right type.

use std::collections::BTreeSet;
use std::net::SocketAddr;

use stator_catalog::forming::INITIAL_NODES;

use super::Config;
use crate::{cli, peer};

/// Seeds, at most. A name may stand for many nodes.
const SEEDS: usize = 64;
/// Bytes of a zone, a pool or an address, at most: what the longest DNS name needs, and a port.
const TEXT_BYTES: usize = 260;

/// What is wrong with a field, and what to do about it.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Problem {
    /// No node can have the name.
    #[error("{0:?} cannot be the name of a node: give a DNS name in lower case, such as node-0")]
    Name(String),
    /// There are no initial nodes.
    #[error("no node is named: name those that form the cluster")]
    NoNodes,
    /// There are too many.
    #[error(
        "{0} nodes are named, and at most {INITIAL_NODES} form a cluster: name fewer, the others join it"
    )]
    ManyNodes(usize),
    /// One stands there twice.
    #[error("{0} is named twice: name each node once")]
    NodeTwice(String),
    /// A text is longer than it can be.
    #[error("it is longer than {TEXT_BYTES} bytes: shorten it")]
    Long,
    /// Not `host:port`.
    #[error("{0:?} is no address: give host:port, such as node-0.nodes:7000")]
    Address(String),
    /// No node can be reached there.
    #[error("{0:?} has port 0, which cannot be dialled: give the port that others reach")]
    PortZero(String),
    /// It listens everywhere and does not say where that is.
    #[error(
        "{listen} is no address that others can dial: say in {advertise} where they reach this node"
    )]
    Everywhere {
        /// The address.
        listen: SocketAddr,
        /// The field that would help.
        advertise: &'static str,
    },
    /// Anybody could read and forge what nodes and operators say.
    #[error(
        "{0} can be reached by other machines: give certificates in tls, or listen on loopback"
    )]
    Exposed(SocketAddr),
    /// The others are never found.
    #[error("no address is given: give host:port of the peer port of other nodes")]
    NoSeeds,
    /// There are too many.
    #[error(
        "{0} addresses are given, and at most {SEEDS} are taken: give a name that stands for several"
    )]
    ManySeeds(usize),
    /// A key of `encryption` cannot be used.
    #[error("{0}")]
    Key(&'static str),
    /// No table is called so.
    #[error("{0:?} matches no table: give a name, or the start of names and *")]
    Table(String),
    /// No region is called so.
    #[error("give {0}")]
    Region(&'static str),
}

/// A field, and what is wrong with it.
type Located = (String, Problem);

impl Config {
    /// Finds the first contradiction.
    pub(super) fn check(&self) -> Result<(), Located> {
        self.check_names()?;
        self.check_addresses()?;
        self.check_seeds()?;
        self.encryption.as_ref().map_or(Ok(()), super::Encryption::check)?;
        if let Some((field, name)) = self.audit.impossible() {
            return Err((field, Problem::Table(name.to_owned())));
        }
        check_region("region", &self.region)?;
        let mut accepted = self.accepted_regions.iter().enumerate();
        accepted.try_for_each(|(at, name)| check_region(&format!("acceptedRegions[{at}]"), name))
    }

    fn check_names(&self) -> Result<(), Located> {
        check_name("node.name", &self.node.name)?;
        for (field, text) in [("node.zone", &self.node.zone), ("node.pool", &self.node.pool)] {
            if text.len() > TEXT_BYTES {
                return Err(at(field, Problem::Long));
            }
        }
        let initial = &self.cluster.initial_nodes;
        let wrong = |problem| Err(at("cluster.initialNodes", problem));
        match initial.len() {
            0 => return wrong(Problem::NoNodes),
            1..=INITIAL_NODES => {}
            count => return wrong(Problem::ManyNodes(count)),
        }
        let mut names = BTreeSet::new();
        for (index, name) in initial.iter().enumerate() {
            let field = format!("cluster.initialNodes[{index}]");
            check_name(&field, name)?;
            if !names.insert(name) {
                return Err((field, Problem::NodeTwice(name.clone())));
            }
        }
        Ok(())
    }

    fn check_addresses(&self) -> Result<(), Located> {
        let (listen, advertise) = (&self.listen, &self.advertise);
        // Clients sign what they send, so theirs may be anywhere.
        let ports = [("listen.peer", listen.peer), ("listen.admin", listen.admin)];
        let ports = ports.into_iter().chain(listen.regions.map(|port| ("listen.regions", port)));
        let is_exposed = |port: SocketAddr| self.tls.is_none() && !port.ip().is_loopback();
        if let Some((field, port)) = ports.into_iter().find(|(_, port)| is_exposed(*port)) {
            return Err(at(field, Problem::Exposed(port)));
        }
        let ports = [
            ("listen.client", listen.client, "advertise.client", &advertise.client),
            ("listen.peer", listen.peer, "advertise.peer", &advertise.peer),
        ];
        for (field, listen, advertise, said) in ports {
            match said {
                Some(address) => check_address(advertise, address)?,
                None if listen.ip().is_unspecified() => {
                    return Err(at(field, Problem::Everywhere { listen, advertise }));
                }
                None => {}
            }
        }
        Ok(())
    }

    fn check_seeds(&self) -> Result<(), Located> {
        let forms_alone = self.cluster.initial_nodes == [self.node.name.as_str()];
        match self.seeds.len() {
            0 if !forms_alone => return Err(at("seeds", Problem::NoSeeds)),
            0..=SEEDS => {}
            count => return Err(at("seeds", Problem::ManySeeds(count))),
        }
        let mut seeds = self.seeds.iter().enumerate();
        seeds.try_for_each(|(index, seed)| check_address(&format!("seeds[{index}]"), seed))
    }
}

fn at(field: &str, problem: Problem) -> Located {
    (field.to_owned(), problem)
}

fn check_region(field: &str, name: &str) -> Result<(), Located> {
    cli::region(name).map(drop).map_err(|text| at(field, Problem::Region(text)))
}

fn check_name(field: &str, name: &str) -> Result<(), Located> {
    if peer::is_name(name) { Ok(()) } else { Err(at(field, Problem::Name(name.to_owned()))) }
}

/// Whether this is `host:port`. Whether the host is there shows when it is looked up.
fn check_address(field: &str, address: &str) -> Result<(), Located> {
    if address.len() > TEXT_BYTES {
        return Err(at(field, Problem::Long));
    }
    let parts = address.rsplit_once(':').filter(|(host, _)| is_host(host));
    match parts.and_then(|(_, port)| port.parse::<u16>().ok()) {
        Some(0) => Err(at(field, Problem::PortZero(address.to_owned()))),
        Some(_) => Ok(()),
        None => Err(at(field, Problem::Address(address.to_owned()))),
    }
}

/// A name, an address of IPv4, or one of IPv6 in brackets.
fn is_host(host: &str) -> bool {
    let in_brackets = host.strip_prefix('[').and_then(|host| host.strip_suffix(']'));
    let plain = |byte: u8| byte.is_ascii_alphanumeric() || matches!(byte, b'.' | b'-' | b'_');
    match in_brackets {
        Some(address) => address.parse::<std::net::Ipv6Addr>().is_ok(),
        None => !host.is_empty() && host.bytes().all(plain),
    }
}
