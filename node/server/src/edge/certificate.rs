//! The certificate that clients are shown. Its files may be replaced at any time: connections go on, and new ones get the new one.

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use arc_swap::ArcSwap;
use rustls::ServerConfig;
use tokio_rustls::TlsAcceptor;

use crate::peer::TlsError;
use crate::peer::tls::{self, Time};

/// How often the files are read.
const LOOK_EVERY: Duration = Duration::from_secs(2);

/// See the module.
#[derive(Debug)]
pub struct Certificate {
    /// The chain and the key.
    files: [PathBuf; 2],
    loaded: ArcSwap<Loaded>,
}

struct Loaded {
    bytes: [Vec<u8>; 2],
    config: Arc<ServerConfig>,
}

impl Certificate {
    /// Reads a chain and its key.
    ///
    /// # Errors
    /// If they cannot be read, or do not belong together.
    pub fn open(chain: PathBuf, key: PathBuf) -> Result<Self, TlsError> {
        let files = [chain, key];
        Ok(Self { loaded: ArcSwap::from_pointee(load(&files, read(&files)?)?), files })
    }

    pub(super) fn acceptor(&self) -> TlsAcceptor {
        Arc::clone(&self.loaded.load().config).into()
    }

    /// Takes in new files, for ever.
    pub(super) async fn follow_files(self: Arc<Self>) {
        let refresh = move || {
            let bytes = read(&self.files)?;
            let is_new = bytes != self.loaded.load().bytes;
            if is_new {
                self.loaded.store(Arc::new(load(&self.files, bytes)?));
            }
            Ok(is_new)
        };
        tls::follow(refresh, LOOK_EVERY, "client").await;
    }
}

/// Without the key.
impl std::fmt::Debug for Loaded {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Loaded")
    }
}

fn read([chain, key]: &[PathBuf; 2]) -> Result<[Vec<u8>; 2], TlsError> {
    Ok([tls::read_file(chain)?, tls::read_file(key)?])
}

/// TLS 1.2 too, as DynamoDB has it.
fn load([chain_file, key_file]: &[PathBuf; 2], bytes: [Vec<u8>; 2]) -> Result<Loaded, TlsError> {
    let [chain, key] = &bytes;
    let (chain, key) = (tls::certificates(chain_file, chain)?, tls::private_key(key_file, key)?);
    let config = ServerConfig::builder_with_details(tls::provider(), Arc::new(Time))
        .with_safe_default_protocol_versions()
        .and_then(|builder| builder.with_no_client_auth().with_single_cert(chain, key));
    let unusable = |error: rustls::Error| TlsError::Unusable {
        path: chain_file.clone(),
        what: error.to_string(),
    };
    Ok(Loaded { config: Arc::new(config.map_err(unusable)?), bytes })
}
