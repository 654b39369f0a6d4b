//! IDENTITY: whose directory it is, as a text with a checksum.
//!
//! Format 1 is of a node that is a cluster by itself. Format 2 is of a node of several, and has its name. Format 3
//! is the same for a directory that is encrypted. Each is written where it is needed, so that a program that only knows the first still opens what is its.

use std::path::Path;

use stator_log::LogId;
use stator_model::NodeId;

use super::Error;
use crate::random;

/// The format of the directory as a whole. A later one is refused.
pub(super) const FORMAT: u32 = 3;
pub(super) const HEADING: &str = "stator-node data directory";

/// What IDENTITY says.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Identity {
    /// The cluster's id, minted once.
    pub cluster: [u8; 16],
    /// This node's id in it.
    pub node: NodeId,
    /// What the configuration calls it; `None`: it is a cluster by itself.
    pub name: Option<String>,
    /// The Raft log that belongs to this directory.
    pub log: LogId,
    /// Whether log and store are encrypted. Only a node of several can be.
    pub is_encrypted: bool,
}

/// The id of a new node of several: drawn, because there is no node yet that could hand them out. It is below 2^63,
/// for programs that keep it in a signed number, and not 0, which is no node for Raft.
pub fn mint_node() -> NodeId {
    NodeId::new((u64::from_le_bytes(random::secret()) >> 1).max(1))
}

/// The text of IDENTITY.
pub(super) fn render(identity: &Identity) -> String {
    let cluster = u128::from_be_bytes(identity.cluster);
    let (format, name) = match &identity.name {
        Some(name) => (2 + u32::from(identity.is_encrypted), format!("name {name}\n")),
        None => (1, String::new()),
    };
    let body = format!(
        "{HEADING}\nformat {format}\ncluster {cluster:032x}\nnode {}\n{name}log {}\n",
        identity.node.get(),
        identity.log,
    );
    let sum = crc32fast::hash(body.as_bytes());
    format!("{body}crc32 {sum:08x}\n")
}

/// What the text of IDENTITY says.
pub(super) fn parse(text: &str, path: &Path) -> Result<Identity, Error> {
    let damaged = |what| Error::Damaged { path: path.to_path_buf(), what };
    let field = |name: &'static str| {
        text.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix(' '))
    };
    if !text.starts_with(HEADING) {
        return Err(damaged("it does not begin with its heading"));
    }
    // The format is looked at before the checksum: a later one may sum otherwise.
    let format: u32 = field("format")
        .and_then(|format| format.parse().ok())
        .ok_or_else(|| damaged("its format is missing"))?;
    if format > FORMAT {
        return Err(Error::Newer { path: path.to_path_buf(), found: format });
    }
    let (body, sum) =
        text.rsplit_once("crc32 ").ok_or_else(|| damaged("its checksum is missing"))?;
    if sum != format!("{:08x}\n", crc32fast::hash(body.as_bytes())) {
        return Err(damaged("its checksum does not fit"));
    }
    let cluster = field("cluster").and_then(|id| u128::from_str_radix(id, 16).ok());
    let node = field("node").and_then(|id| id.parse().ok());
    let log = field("log").and_then(|id| id.parse().ok());
    let name = field("name").map(str::to_owned);
    let has_its_name = (format >= 2) == name.is_some();
    match (cluster, node, log) {
        (Some(cluster), Some(node), Some(log)) if has_its_name => Ok(Identity {
            cluster: cluster.to_be_bytes(),
            node: NodeId::new(node),
            name,
            log,
            is_encrypted: format == 3,
        }),
        _ => Err(damaged("a field is missing or unreadable")),
    }
}
