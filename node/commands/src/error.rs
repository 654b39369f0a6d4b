//! Why a command of `admin` fails, and what a person can do about it.

use std::io;
use std::path::PathBuf;

use stator_admin::api::Id;
use stator_admin::cluster_restore::BadChoice;
use stator_admin_client::Error as RequestError;
use stator_catalog::AccessKeyError;
use stator_model::PartitionId;

use crate::output::program;

/// See the module.
#[derive(Debug, thiserror::Error)]
pub(super) enum Error {
    #[error("{0}{remedy}", remedy = remedy(.0))]
    Request(#[from] RequestError),
    #[error("{}", crate::output::Chain(.0))]
    Manifests(#[from] crate::manifest_files::Error),
    #[error("the files have no Trigger")]
    NoTrigger,
    #[error(transparent)]
    AccessKey(#[from] AccessKeyError),
    #[error("there is no access key {0:?}: `{program} admin access-key list` shows their ids", program = program())]
    NoAccessKey(String),
    #[error("{name:?} is the name of a user or a role: give the id of a key, here {ids}")]
    NameForId { name: String, ids: String },
    #[error(
        "there is no role {0:?}: a new one needs --assumable-by, or --issuer, --audience, --subject and --keys"
    )]
    NoRole(String),
    #[error("there is no remote cluster {0:?}: `{program} admin region list` shows them", program = program())]
    NoRegion(String),
    #[error("no secret can be read from standard input ({0}): pipe one line of text into it")]
    Input(io::Error),
    #[error(transparent)]
    Invalid(#[from] stator_admin::Problem),
    #[error("cannot read {path}: {source}")]
    File { path: PathBuf, source: io::Error },
    #[error(
        "the environment has no credentials for this kind of store: --help lists the variables"
    )]
    NoCredentials,
    #[error("{0:?} is no name and no id: these have only a-z, A-Z, 0-9, '_', '.' and '-'")]
    NoName(String),
    #[error("the object store has no archive of such a table from this cluster")]
    NoArchive,
    #[error(
        "the object store has no table of cluster {0}: `{program} admin archive list` shows what it has", program = program())]
    NoCluster(String),
    #[error("{0}: `{program} admin archive list` shows its tables", program = program())]
    BadChoice(#[from] BadChoice),
    #[error("there is no node {0:?}: `{program} admin nodes` lists them", program = program())]
    NoNode(String),
    #[error(
        "several nodes of the name {0:?} are lost: name one by its id, from `{program} admin nodes`", program = program())]
    Ambiguous(String),
    #[error("there is no partition {0}: `{program} admin partitions` lists them", program = program())]
    NoPartition(Id<PartitionId>),
}

fn remedy(error: &RequestError) -> &'static str {
    match error {
        // Nodes say what to do themselves.
        RequestError::Refused(_) => "",
        _ if program() != "stator-node" => ": see `status`, or name another node with --node",
        RequestError::NoNode | RequestError::Unreachable { .. } => {
            ": start one, or name the admin port of one that runs with --address"
        }
        RequestError::Untrusted { .. } | RequestError::Unexpected { .. } => {
            ": check --address, and name the node's configuration with --config if it has certificates"
        }
    }
}
