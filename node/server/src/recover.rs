//! `stator-node recover`: the last resort of an operator, on the disk of a stopped node.
//!
//! It prints what is kept, and changes nothing without the cluster's id. [`stator_replica::recover`] makes the change as safe as it can be. This
//! module prevents mistakes of the user: to give up a node that is not gone, to continue on two nodes, or on a node that lacks entries which
//! another one has.

use std::cmp::Reverse;
use std::collections::BTreeSet;
use std::io::{self, Write};
use std::net::{TcpStream, ToSocketAddrs};
use std::process::ExitCode;
use std::time::Duration;

use stator_catalog::{Catalog, NodeDescription};
use stator_commands::output::{Chain, println};
use stator_commands::{EXIT_FAILED, show};
use stator_model::{NodeId, TableId};
use stator_replica::recover::{End, Fate, Survivor};

use crate::cli::Recover;
use crate::config::{self, Config};
use crate::node::{self, Stopped};

/// How long to wait for an answer of a node that should be gone.
const CONNECT_TIME: Duration = Duration::from_secs(1);

#[derive(Debug, thiserror::Error)]
enum Error {
    #[error(transparent)]
    Config(#[from] config::Error),
    #[error(transparent)]
    Node(#[from] node::Error),
    #[error("there is no node {name:?}; there are {known}")]
    NoNode { name: String, known: String },
    #[error("{0} is this node, which is to go on")]
    Here(String),
    #[error(
        "the catalog may have its majority: {left} vote and are not named. Start them, and declare {name} lost with \
         `stator-node admin lost {name}`; or, if they are gone for good too, name them with --lost"
    )]
    Majority { name: String, left: String },
    #[error(
        "{name} answers at {address}: it is not gone. If another node is there now, stop that first"
    )]
    Answers { name: String, address: String },
    #[error(
        "{name} is left, too, and may know more of the catalog: stop it, run this command there, and repeat here what it \
         says with --seen {name}=TERM/INDEX"
    )]
    Unseen { name: String },
    #[error(
        "the catalog has to go on at {name}, which knows as much or more: do it there, and only there"
    )]
    OtherNode { name: String },
    #[error("this is cluster {here}, and not {said}")]
    Cluster { here: String, said: String },
}

/// Carries out the command line.
pub(crate) fn run(options: &Recover) -> ExitCode {
    match answer(options) {
        Ok(text) => {
            println(&text);
            ExitCode::SUCCESS
        }
        Err(error) => {
            let _ = writeln!(io::stderr(), "stator-node: {}", Chain(&error));
            ExitCode::from(EXIT_FAILED)
        }
    }
}

fn answer(options: &Recover) -> Result<String, Error> {
    let config = Config::read(&options.config, &config::environment)?;
    let stopped = Stopped::open(&config)?;
    let plan = Plan::new(&stopped.survivor, &options.lost)?;
    let said = plan.text();
    if !plan.is_needed() {
        return Ok(said);
    }
    let cluster = format!("{:032x}", u128::from_be_bytes(config.cluster.id));
    let compared = plan.compare(&options.seen);
    let Some(accepted) = &options.accept_loss else {
        let next = match compared {
            Err(error) => format!("Before that: {error}."),
            Ok(()) => format!("If that is so, run the command again with --accept-loss {cluster}"),
        };
        return Ok(format!("{said}\n\nNothing is changed yet. {next}"));
    };
    if *accepted != cluster {
        return Err(Error::Cluster { here: cluster, said: accepted.clone() });
    }
    compared?;
    let gone = plan.gone.clone();
    stopped.go_on_without(&gone)?;
    Ok(format!("{said}\n\nThat is done, and on the disk: start this node."))
}

/// What would be done.
struct Plan<'a> {
    survivor: &'a Survivor,
    /// The nodes that are gone for good.
    gone: BTreeSet<NodeId>,
    /// Whether the catalog has lost its majority with them.
    is_catalog_lost: bool,
}

impl<'a> Plan<'a> {
    fn new(survivor: &'a Survivor, named: &[String]) -> Result<Self, Error> {
        let (catalog, mut gone) = (survivor.catalog(), survivor.lost());
        let mut new = Vec::new();
        for name in named {
            let node = find(catalog, name)?;
            if node.id == survivor.node() {
                return Err(Error::Here(name.clone()));
            }
            if gone.insert(node.id) {
                new.push(node);
            }
        }
        let left = survivor.voters_left(&gone);
        if let (Some(node), false) = (new.first(), left.is_empty()) {
            let left = left.iter().map(|id| name_of(catalog, *id));
            let left = left.collect::<Vec<_>>().join(" and ");
            return Err(Error::Majority { name: node.name.clone(), left });
        }
        new.into_iter().try_for_each(refuse_alive)?;
        Ok(Self { survivor, gone, is_catalog_lost: left.is_empty() })
    }

    /// The groups that continue without a majority, or are lost: each with its table, and what is kept of it.
    fn kept(&self) -> Vec<[String; 3]> {
        let (catalog, here) = (self.survivor.catalog(), self.survivor.node());
        let has = |node, end: End| {
            let (term, index) = (end.term.get(), end.index.get());
            format!("what {} has, up to entry {index} of term {term}", name_of(catalog, node))
        };
        let of_catalog = self.is_catalog_lost.then(|| has(here, self.survivor.end()));
        let of_catalog = of_catalog.map(|kept| ["catalog".to_owned(), "-".to_owned(), kept]);
        let tables = catalog.partitions().filter_map(|partition| {
            let kept = match self.survivor.fate(partition, &self.gone) {
                Fate::Whole => return None,
                Fate::Here(end) => has(here, end),
                Fate::Elsewhere(node) => {
                    let name = name_of(catalog, node);
                    format!("what {name} has: if no node leads it, run this there, too")
                }
                Fate::Nothing => "nothing".to_owned(),
            };
            let table = catalog.table(&partition.table).map(|table| table.listed_name());
            Some([partition.id.to_string(), table.unwrap_or_default(), kept])
        });
        of_catalog.into_iter().chain(tables).collect()
    }

    /// Whether a group has to continue on this node.
    fn is_needed(&self) -> bool {
        let fate = |partition| self.survivor.fate(partition, &self.gone);
        let mut partitions = self.survivor.catalog().partitions();
        self.is_catalog_lost || partitions.any(|it| matches!(fate(it), Fate::Here(_)))
    }

    fn text(&self) -> String {
        let (catalog, end) = (self.survivor.catalog(), self.survivor.end());
        // The operator reads this line.
        let mut lines =
            vec![format!("{}: its catalog ends at {end}", name_of(catalog, self.survivor.node()))];
        let kept = self.kept();
        if kept.is_empty() {
            let voters = self.survivor.voters_left(&self.gone);
            let voters: Vec<_> = voters.into_iter().map(|id| name_of(catalog, id)).collect();
            lines.push(format!(
                "Nothing here has to go on without a majority. The catalog has one with {}: start them. Those that \
                 are gone for good are named with --lost.",
                voters.join(", ")
            ));
            return lines.join("\n");
        }
        let mut gone: Vec<_> = self.gone.iter().map(|id| name_of(catalog, *id)).collect();
        gone.sort();
        lines.push(format!("Gone for good: {}", gone.join(", ")));
        lines.push(String::new());
        let head = ["GROUP", "TABLE", "KEPT"].map(str::to_owned);
        let rows = std::iter::once(head).chain(kept).map(|row| row.to_vec());
        lines.push(show::table(rows.collect()));
        lines.push(String::new());
        lines.push(
            "Writes that were acknowledged and are not in what is kept are lost. The nodes that are gone never come \
             back, even if their disks turn up."
                .to_owned(),
        );
        if self.survivor.catalog().table(&TableId::TRANSACTIONS).is_some() {
            lines.push("Transactions of the last moments may be left half done.".to_owned());
        }
        lines.join("\n")
    }

    /// Checks that the catalog may continue on this node: of all remaining nodes, only the one with the most entries may.
    fn compare(&self, seen: &[(String, End)]) -> Result<(), Error> {
        let (catalog, here) = (self.survivor.catalog(), self.survivor.node());
        if !self.is_catalog_lost {
            return Ok(());
        }
        for node in catalog.nodes().filter(|it| it.id != here && !self.gone.contains(&it.id)) {
            let is_meant = |name: &str| name == node.name || name == node.id.to_string();
            let name = name_of(catalog, node.id);
            let Some((_, end)) = seen.iter().find(|(name, _)| is_meant(name)) else {
                return Err(Error::Unseen { name });
            };
            // If several nodes have the same entries, each of them names the same one.
            if (*end, Reverse(node.id)) > (self.survivor.end(), Reverse(here)) {
                return Err(Error::OtherNode { name });
            }
        }
        Ok(())
    }
}

/// The node that a user names: by its id, or by its present or former name.
fn find<'a>(catalog: &'a Catalog, text: &str) -> Result<&'a NodeDescription, Error> {
    let by_id = catalog.nodes().find(|node| node.id.to_string() == text);
    let found = by_id
        .or_else(|| catalog.node_by_name(text))
        .or_else(|| catalog.nodes().find(|node| node.name == text));
    found.map(|node| &**node).ok_or_else(|| {
        let known = catalog.nodes().map(|node| name_of(catalog, node.id));
        Error::NoNode { name: text.to_owned(), known: known.collect::<Vec<_>>().join(", ") }
    })
}

fn name_of(catalog: &Catalog, id: NodeId) -> String {
    let name = catalog.node(id).map(|node| node.name.clone());
    name.filter(|name| !name.is_empty()).unwrap_or_else(|| id.to_string())
}

/// Refuses to give up a node if something answers at its address.
fn refuse_alive(node: &NodeDescription) -> Result<(), Error> {
    let address = &node.addresses.peer;
    // A host name without an address has no node any more.
    let mut found = address.to_socket_addrs().into_iter().flatten();
    if found.any(|at| TcpStream::connect_timeout(&at, CONNECT_TIME).is_ok()) {
        return Err(Error::Answers { name: node.name.clone(), address: address.clone() });
    }
    Ok(())
}
