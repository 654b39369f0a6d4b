//! What wraps root keys. Each call reads its files anew, so that keys, tokens and certificates can be replaced at any time.

mod folder;
mod plugin;
mod vault;

use std::collections::BTreeMap;
use std::error::Error;
use std::path::{Path, PathBuf};
use std::time::Duration;

pub use vault::{Login, Token, Vault};

use crate::key::Secret;

/// How long a service may take to answer.
const PATIENCE: Duration = Duration::from_secs(10);

/// Where a key is that wraps root keys.
#[derive(Clone, Debug)]
pub enum Service {
    /// A folder with a file for each key, as a mounted Secret has them.
    Folder(PathBuf),
    /// The transit engine of Vault or OpenBao.
    Vault(Vault),
    /// The socket of a KMS plugin of Kubernetes, version 2.
    Plugin(PathBuf),
}

/// A root key as it is on disk.
#[derive(Clone, PartialEq, prost::Message)]
pub(crate) struct Wrapped {
    /// Which key of the service has wrapped it.
    #[prost(string, tag = "1")]
    pub(crate) version: String,
    #[prost(bytes = "vec", tag = "2")]
    ciphertext: Vec<u8>,
    /// What a plugin wants to see again.
    #[prost(btree_map = "string, bytes", tag = "3")]
    annotations: BTreeMap<String, Vec<u8>>,
}

impl Service {
    pub(crate) fn wrap(&self, secret: &Secret) -> Result<Wrapped, String> {
        match self {
            Self::Folder(path) => folder::wrap(path, secret),
            Self::Vault(vault) => wait(vault.wrap(secret)),
            Self::Plugin(socket) => wait(plugin::wrap(socket, secret)),
        }
    }

    pub(crate) fn unwrap(&self, wrapped: &Wrapped) -> Result<Secret, String> {
        let plain = match self {
            Self::Folder(path) => folder::unwrap(path, wrapped),
            Self::Vault(vault) => wait(vault.unwrap(wrapped)),
            Self::Plugin(socket) => wait(plugin::unwrap(socket, wrapped)),
        };
        plain?.try_into().map_err(|_| "what it has unwrapped is no key".to_owned())
    }
}

/// Calls are a few a minute, from threads that may block.
fn wait<T>(call: impl Future<Output = Result<T, String>>) -> Result<T, String> {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
    let runtime = runtime.map_err(|error| error.to_string())?;
    let answer = runtime.block_on(call);
    // A lookup of a name may hang.
    runtime.shutdown_background();
    answer
}

/// Follows no redirect, which would take the token along.
fn client() -> reqwest::ClientBuilder {
    reqwest::Client::builder()
        .timeout(PATIENCE)
        .no_proxy()
        .redirect(reqwest::redirect::Policy::none())
}

fn read(path: &Path) -> Result<String, String> {
    let text = std::fs::read_to_string(path)
        .map_err(|error| format!("cannot read {}: {error}", path.display()))?;
    Ok(text.trim_start_matches('\u{feff}').trim().to_owned())
}

/// An error of HTTP says why only in its causes.
fn with_causes(error: impl Error) -> String {
    let causes = std::iter::successors(error.source(), |cause| (*cause).source());
    causes.fold(error.to_string(), |text, cause| format!("{text}: {cause}"))
}
