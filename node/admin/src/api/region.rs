//! Other clusters as they are declared and as they answer, and the replicas of a global table.

use serde::{Deserialize, Serialize};
use stator_model::region::is_region_name;
use stator_model::{self as model, ClusterId};

use crate::Violation;
use crate::validate::Violations;

/// The feature level from which on a cluster has remote clusters and global tables.
pub const REGIONS_LEVEL: u32 = 10;
/// Bytes of `caCertificate`, at most.
const CERTIFICATE_BYTES: usize = 65_536;
/// Bytes of `address`, at most: the longest DNS name, and a port.
const ADDRESS_BYTES: usize = 260;
const REGION: &str = "is the name of a region: 1 to 32 of a-z, 0-9 and '-'";

/// The cluster of another region. Nothing of it is a secret.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct DeclareRemote {
    /// Its id: 32 hexadecimal digits.
    pub cluster: String,
    /// `host:port` of its port for regions. A name may stand for several nodes.
    pub address: String,
    /// The certificates of its authorities, in PEM. Absent only where nodes have no certificates.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ca_certificate: Option<String>,
    /// Whether its clients may do everything here, by requests that they sign for this region.
    #[serde(default)]
    pub accept_clients: bool,
}

impl DeclareRemote {
    /// The cluster of this region.
    ///
    /// # Errors
    /// All that is wrong with it.
    pub fn validate(&self, region: &str) -> Result<model::RemoteCluster, Vec<Violation>> {
        let mut violations = Violations::default();
        if !is_region_name(region) {
            violations.add("region", REGION);
        }
        let cluster = self.cluster.parse().unwrap_or_else(|_no_id| {
            violations.add("cluster", "is the id of a cluster: 32 hexadecimal digits");
            ClusterId([0; 16])
        });
        let is_plain = |it: u8| it.is_ascii_alphanumeric() || b".-_[]:".contains(&it);
        let is_address = self.address.rsplit_once(':').is_some_and(|(host, port)| {
            !host.is_empty()
                && host.bytes().all(is_plain)
                && port.parse().is_ok_and(|it: u16| it > 0)
        });
        if !is_address || self.address.len() > ADDRESS_BYTES {
            violations.add("address", "is HOST:PORT, such as stator.us.example.com:7100");
        }
        let is_pem = |it: &String| {
            it.len() <= CERTIFICATE_BYTES
                && it.contains("-----BEGIN CERTIFICATE-----")
                && !it.contains("PRIVATE KEY")
        };
        if !self.ca_certificate.as_ref().is_none_or(is_pem) {
            let problem =
                format!("has certificates in PEM and no key, of at most {CERTIFICATE_BYTES} bytes");
            violations.add("caCertificate", problem);
        }
        let Self { address, ca_certificate: ca, accept_clients: accepts_clients, .. } =
            self.clone();
        let region = region.to_owned();
        violations.or(model::RemoteCluster { region, cluster, address, ca, accepts_clients })
    }
}

/// This region, and the others that it trusts.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct Regions {
    /// The name of this region.
    pub region: String,
    /// The id of this cluster.
    pub cluster: String,
    /// The others, in order of their regions.
    pub remote_clusters: Vec<Remote>,
}

/// A remote cluster.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct Remote {
    /// The name of its region.
    pub region: String,
    /// Its id.
    pub cluster: String,
    /// Where it is dialled.
    pub address: String,
    /// Whether its clients may use the tables here.
    pub accept_clients: bool,
    /// Why it has not answered just now, and what to do.
    pub problem: Option<String>,
}

/// The regions that are to have a replica of a table. A region that is in neither list stays as it is.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct DeclareReplicas {
    /// Those that are to have one, this one included. If the table here is empty and another region is first, it waits for that one,
    /// so that all clusters can be told the same.
    #[serde(default)]
    pub regions: Vec<String>,
    /// Those that are to have none. This one keeps its table, as a table of one region.
    #[serde(default)]
    pub remove: Vec<String>,
    /// Whether the others of them delete their tables.
    #[serde(default)]
    pub delete: bool,
}

impl DeclareReplicas {
    /// Checks it for the cluster of this region.
    ///
    /// # Errors
    /// All that is wrong with it.
    pub fn validate(&self, here: &str) -> Result<(), Vec<Violation>> {
        let mut violations = Violations::default();
        let mut seen = std::collections::BTreeSet::new();
        for (field, regions) in [("regions", &self.regions), ("remove", &self.remove)] {
            for (at, region) in regions.iter().enumerate() {
                if !is_region_name(region) {
                    violations.add(format!("{field}[{at}]"), REGION);
                } else if !seen.insert(region) {
                    violations.add(format!("{field}[{at}]"), format!("names {region} once more"));
                }
            }
        }
        if !self.regions.is_empty() && self.regions.iter().all(|region| region != here) {
            violations.add("regions", format!("must have {here}, the region of this cluster"));
        }
        violations.or(())
    }
}

/// The members of a table, as this cluster knows them.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct Replicas {
    /// Whether the table has no other member yet, and waits for another region to add it.
    pub is_waiting: bool,
    /// The table here, then those in other regions.
    pub replicas: Vec<Replica>,
}

/// One member of a table.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase")]
pub struct Replica {
    /// The name of its region.
    pub region: String,
    /// `CREATING`, `CREATION_FAILED`, `ACTIVE` or `DELETING`.
    pub status: String,
    /// For how long the oldest write of this region has waited for it. `null` for this region, or if a leader has not answered.
    pub lag_millis: Option<u64>,
    /// Bytes of the changes that wait for it, likewise.
    pub pending_bytes: Option<u64>,
    /// Why it does not get them, and what to do.
    pub problem: Option<String>,
    /// Whether that is because clocks differ.
    pub is_clock_skewed: bool,
    /// Its settings that the table here does not follow.
    pub settings_differ: Option<String>,
}
