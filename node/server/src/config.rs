//! The configuration file of a node of several: `stator-node serve --config node.yaml`.
//!
//! Read as strictly as manifests are, with the same bounds and the same errors: whatever is not known is refused
//! with its line and its path, and so is what contradicts itself, with what to do about it. Nothing of it is
//! kept; what a node must not forget of its first start is in its data directory.
//!
//! `${NAME}` in a text is the environment variable of that name, so that one file serves all pods of a StatefulSet:
//! `name: "${POD_NAME}"`. `$${` is a plain `${`.
//!
//! ```yaml
//! cluster:
//!   id: "00112233445566778899aabbccddeeff"   # 32 hexadecimal digits, the same for all nodes
//!   initialNodes: [node-0, node-1, node-2]   # those that form the cluster; others join it
//! node: {name: node-0, zone: zone-a, pool: default}
//! data: /var/lib/stator
//! listen: {client: "127.0.0.1:8000", peer: "127.0.0.1:7000", admin: "127.0.0.1:9000", regions: "127.0.0.1:7100"}
//! advertise: {client: "node-0.nodes:8000", peer: "node-0.nodes:7000"}   # as listen, if absent
//! seeds: ["nodes.shop.svc:7000"]           # looked up again and again
//! tls: {certificate: tls.crt, key: tls.key, authority: ca.crt, protectMetrics: false}
//! repair: {after: 30m, mibPerSecond: 32}   # when and how fast others take the place of a silent node
//! region: us-east-1                        # in ARNs
//! acceptedRegions: [us-east-1]             # that clients may sign for; any, if absent
//! maxStalenessMillis: 1000                 # eventually consistent reads see all that is older
//! memory: {cacheMib: 1024, writeBufferMib: 128}   # shares of the memory that there is, if absent
//! shutdownDelaySeconds: 5                  # for load balancers that go by /readyz
//! ```

use std::fmt;
use std::fs::File;
use std::io::{self, Read};
use std::net::SocketAddr;
use std::num::NonZeroU32;
use std::path::{Path, PathBuf};

use serde::de::{Unexpected, Visitor};
use serde::{Deserialize, Deserializer};
use stator_admin::{Document, FILE_BYTES, Place};
use stator_catalog::Addresses;
use stator_replica::STALENESS;

mod audit;
mod check;
mod encryption;
mod global_indexes;
mod intervals;
mod memory;
#[cfg(test)]
mod reference;
mod repair;
mod streams;
#[cfg(test)]
mod tests;

pub use audit::Audit;
pub use check::Problem;
pub use encryption::Encryption;
pub use global_indexes::GlobalIndexes;
pub use intervals::Intervals;
pub(crate) use memory::DEFAULT_VECTOR_BYTES;
pub use memory::Memory;
pub use repair::Repair;
pub use streams::Streams;

use crate::cli::Storage;
use crate::peer::TlsFiles;

/// What a node is configured with. Every value has been checked.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Config {
    /// The cluster that the node belongs to. All its nodes have the same here.
    pub cluster: Cluster,
    /// The node.
    pub node: Node,
    /// Where its data goes: into a directory, made if missing.
    #[serde(deserialize_with = "directory")]
    #[cfg_attr(test, schemars(with = "String"))]
    pub data: Storage,
    /// Where the node listens.
    pub listen: Listen,
    /// Where others reach it. Default: as `listen`.
    #[serde(default)]
    pub advertise: Advertise,
    /// `host:port` of peer ports to begin with. A name may stand for several nodes.
    #[serde(default)]
    pub seeds: Vec<String>,
    /// Names of nodes that do not start: they open only the admin port, and no file of their data directory.
    #[serde(default)]
    pub fenced: Vec<String>,
    /// Mutual TLS between nodes, and for the admin API. It may be absent only if `listen.peer` and `listen.admin` are on loopback.
    pub tls: Option<Tls>,
    /// TLS for clients. Default: plain HTTP.
    pub client_tls: Option<ClientTls>,
    /// The keys that encrypt the data directory. It cannot be added to, or taken from, a directory that exists.
    pub encryption: Option<Encryption>,
    /// Which requests about items the audit log has. It always has those about tables.
    #[serde(default)]
    pub audit: Audit,
    /// What becomes of the replicas of a node that is silent for long.
    #[serde(default)]
    pub repair: Repair,
    /// How long shards of streams are.
    #[serde(default)]
    pub streams: Streams,
    /// How far global indexes may be behind.
    #[serde(default)]
    pub global_indexes: GlobalIndexes,
    /// How often background work is done: each from `1s` to `10m`, unless it says otherwise. Shorter intervals suit tests, and cost more CPU.
    #[serde(default)]
    pub intervals: Intervals,
    /// The AWS region to answer as. Default: `us-east-1`.
    #[serde(default = "region")]
    pub region: String,
    /// The AWS account to answer as, the same on all nodes. ARNs with the default always match, too. Default: `000000000000`.
    #[serde(default = "default_account", deserialize_with = "account")]
    pub account: String,
    /// The regions that clients may sign for. Default: any.
    #[serde(default)]
    pub accepted_regions: Vec<String>,
    /// How old the answer to an eventually consistent read may be. With 0 only leaders answer. Default: 1000.
    #[serde(default = "max_staleness_millis")]
    pub max_staleness_millis: u32,
    /// How much memory the store takes.
    #[serde(default)]
    pub memory: Memory,
    /// Mebibytes above which replicas leave a keyspace of the store, unless an eighth of the disk is less. Default: 16384.
    #[serde(default = "keyspace_mib")]
    pub keyspace_mib: NonZeroU32,
    /// For how long a node serves after SIGTERM while `/readyz` fails, so that load balancers can notice. Default: 5.
    #[serde(default = "shutdown_delay_seconds")]
    pub shutdown_delay_seconds: u16,
}

/// `cluster`.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Cluster {
    /// Its id, made once: 32 hexadecimal digits in quotes.
    #[serde(deserialize_with = "cluster_id")]
    #[cfg_attr(test, schemars(with = "String"))]
    pub id: [u8; 16],
    /// The names of the nodes that form it.
    pub initial_nodes: Vec<String>,
}

/// `node`.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Node {
    /// Its name, a DNS name.
    pub name: String,
    /// Its failure domain, such as a rack or an availability zone. Replicas are spread over zones.
    #[serde(default)]
    pub zone: String,
    /// The NodePool that it belongs to. Default: `default`.
    #[serde(default = "pool")]
    pub pool: String,
}

/// `listen`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Listen {
    /// For clients.
    #[cfg_attr(test, schemars(with = "String"))]
    pub client: SocketAddr,
    /// For other nodes.
    #[cfg_attr(test, schemars(with = "String"))]
    pub peer: SocketAddr,
    /// For operators, /healthz, /readyz and /metrics.
    #[cfg_attr(test, schemars(with = "String"))]
    pub admin: SocketAddr,
    /// For the nodes of other clusters. Without it the node takes no part in global tables.
    #[cfg_attr(test, schemars(with = "Option<String>"))]
    pub regions: Option<SocketAddr>,
}

/// `advertise`: `host:port` each.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Advertise {
    /// For clients.
    pub client: Option<String>,
    /// For other nodes.
    pub peer: Option<String>,
}

/// `tls`: files in PEM.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Tls {
    /// This node's certificate, and what leads from it to the authority.
    pub certificate: PathBuf,
    /// Its key.
    pub key: PathBuf,
    /// The certificates of the authority that all nodes are signed by.
    pub authority: PathBuf,
    /// Whether `/metrics` needs a client certificate too: metrics have the names of tables. Default: false.
    #[serde(default)]
    pub protect_metrics: bool,
}

/// `clientTls`: files in PEM, which may be replaced while the node runs.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct ClientTls {
    /// The certificate for the names that clients use, and what leads from it to its authority.
    pub certificate: PathBuf,
    /// Its key.
    pub key: PathBuf,
    /// A second port that has TLS, while `listen.client` stays plain. If absent, `listen.client` has TLS.
    #[cfg_attr(test, schemars(with = "Option<String>"))]
    pub listen: Option<SocketAddr>,
}

/// The configuration is refused.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// There is no reading the file.
    #[error("cannot read the configuration {path}: check that it exists and is readable")]
    Read {
        /// The file.
        path: PathBuf,
        /// Why not.
        #[source]
        source: io::Error,
    },
    /// It is not YAML, or not with these fields.
    #[error(transparent)]
    Document(#[from] stator_admin::Error),
    /// A field contradicts another one, or says what cannot be.
    #[error("{place}: {field}: {problem}")]
    Field {
        /// Where it stands, or should.
        place: Place,
        /// The field.
        field: String,
        /// What is wrong, and what to do.
        problem: Problem,
    },
}

impl Config {
    /// Reads the file. `variable` is the value of an environment variable, if it is set.
    ///
    /// # Errors
    /// The first thing that is wrong.
    pub fn read(path: &Path, variable: &dyn Fn(&str) -> Option<String>) -> Result<Self, Error> {
        let most = u64::try_from(FILE_BYTES).unwrap_or(u64::MAX).saturating_add(1);
        let mut bytes = Vec::new();
        File::open(path)
            .and_then(|file| file.take(most).read_to_end(&mut bytes))
            .map_err(|source| Error::Read { path: path.to_path_buf(), source })?;
        Self::parse(&path.to_string_lossy(), &bytes, variable)
    }

    /// Reads what is in a file. `file` is what errors call it.
    ///
    /// # Errors
    /// The first thing that is wrong.
    pub fn parse(
        file: &str,
        bytes: &[u8],
        variable: &dyn Fn(&str) -> Option<String>,
    ) -> Result<Self, Error> {
        let document = Document::read(file, bytes)?.with_variables(variable)?;
        let config: Self = document.parse()?;
        config.check().map_err(|(field, problem)| {
            let place = document.place(&field);
            Error::Field { place, field, problem }
        })?;
        Ok(config)
    }

    /// Where others reach this node, which listens here: port 0 has become a real one.
    pub fn addresses(&self, client: SocketAddr, peer: SocketAddr) -> Addresses {
        let or = |said: &Option<String>, bound: SocketAddr| {
            said.clone().unwrap_or_else(|| bound.to_string())
        };
        let Advertise { client: said_client, peer: said_peer } = &self.advertise;
        Addresses { client: or(said_client, client), peer: or(said_peer, peer) }
    }
}

/// The variables of this process.
pub(crate) fn environment(name: &str) -> Option<String> {
    std::env::var(name).ok()
}

impl Tls {
    /// The files.
    pub fn files(&self) -> TlsFiles {
        let Self { certificate, key, authority, .. } = self.clone();
        TlsFiles { certificate, key, authority }
    }
}

fn default_account() -> String {
    stator_policy::DEFAULT_ACCOUNT.to_owned()
}

fn region() -> String {
    "us-east-1".to_owned()
}

pub(crate) const fn keyspace_mib() -> NonZeroU32 {
    NonZeroU32::new(16 << 10).expect("it is not 0")
}

pub(crate) fn max_staleness_millis() -> u32 {
    u32::try_from(STALENESS.as_millis()).unwrap_or(u32::MAX)
}

/// Two failed probes of a readiness probe of 2 seconds, and a moment for all to hear of them.
const fn shutdown_delay_seconds() -> u16 {
    5
}

fn pool() -> String {
    "default".to_owned()
}

fn directory<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Storage, D::Error> {
    PathBuf::deserialize(deserializer).map(Storage::Directory)
}

/// In quotes, because an id may happen to have no letter, and is a number then for YAML.
fn cluster_id<'de, D: Deserializer<'de>>(deserializer: D) -> Result<[u8; 16], D::Error> {
    struct Id;

    impl Visitor<'_> for Id {
        type Value = [u8; 16];

        fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
            f.write_str("32 hexadecimal digits in quotes")
        }

        fn visit_str<E: serde::de::Error>(self, text: &str) -> Result<[u8; 16], E> {
            let is_whole = text.len() == 32 && text.bytes().all(|byte| byte.is_ascii_hexdigit());
            let id = u128::from_str_radix(text, 16).ok().filter(|_| is_whole);
            let invalid = || E::invalid_value(Unexpected::Str(text), &self);
            id.map(u128::to_be_bytes).ok_or_else(invalid)
        }
    }

    deserializer.deserialize_str(Id)
}

/// It needs quotes if it begins with 0, which YAML drops from a number.
fn account<'de, D: Deserializer<'de>>(deserializer: D) -> Result<String, D::Error> {
    struct Account;

    impl Visitor<'_> for Account {
        type Value = String;

        fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
            f.write_str("12 digits in quotes")
        }

        fn visit_i64<E: serde::de::Error>(self, number: i64) -> Result<String, E> {
            self.visit_str(&number.to_string())
        }

        fn visit_str<E: serde::de::Error>(self, text: &str) -> Result<String, E> {
            crate::cli::account(text).map_err(|_| E::invalid_value(Unexpected::Str(text), &self))
        }
    }

    deserializer.deserialize_any(Account)
}
