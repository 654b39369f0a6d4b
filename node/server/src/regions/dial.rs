//! Connections to other clusters. Each has one request at a time, and is kept for the next.

use std::collections::HashMap;
use std::io;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use bytes::Bytes;
use futures_util::FutureExt as _;
use prost::Message as _;
use rustls::pki_types::ServerName;
use stator_model::{ClusterId, RemoteCluster};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpStream, lookup_host};
use tokio::sync::Semaphore;
use tokio::time::timeout;
use tokio_rustls::TlsConnector;

use super::hello::{HELLO_BYTES, Hello};
use super::{FRAME_BYTES, Kind, MAGIC, PLAIN, SECURE, Stream, UNKNOWN, read_frame, write_frame};
use crate::peer::{Tls, names_cluster};
use crate::{clock, random};

/// Requests under way to one cluster, at most. More wait for their turn.
const CONNECTIONS: usize = 64;
/// How long a connection is kept without a request: less than the listener keeps it.
const IDLE_TIME: Duration = Duration::from_secs(30);

/// See the module.
pub(crate) struct Dialler {
    region: String,
    tls: Option<Arc<Tls>>,
    pools: Mutex<HashMap<String, Arc<Pool>>>,
}

/// The connections to a cluster, as long as it is declared so.
struct Pool {
    remote: RemoteCluster,
    turns: Semaphore,
    /// With the time of their last answers, the latest last.
    idle: Mutex<Vec<(Stream, Duration)>>,
}

impl Dialler {
    pub(super) fn new(region: String, tls: Option<Arc<Tls>>) -> Self {
        Self { region, tls, pools: Mutex::default() }
    }

    /// Sends a request of the `own` cluster once, and waits for its answer for so long from its turn on.
    ///
    /// # Errors
    /// Why there is none, and what to do.
    pub(crate) async fn ask(
        &self,
        own: ClusterId,
        remote: &RemoteCluster,
        (kind, request): (Kind, &[u8]),
        limit: Duration,
    ) -> Result<Bytes, String> {
        let pool = self.pool(remote);
        let _turn = pool.turns.acquire().await;
        let exchange = async {
            let mut stream = match pool.take() {
                Some(stream) => stream,
                None => self.connect(own, remote).await.map_err(explained)?,
            };
            write_frame(&mut stream, &[&[kind as u8], request]).await?;
            let answer = read_frame(&mut stream, FRAME_BYTES).await?;
            lock(&pool.idle).push((stream, clock::running()));
            Ok(answer)
        };
        let answered = timeout(limit, exchange).await;
        answered.unwrap_or_else(|_late| Err(io::ErrorKind::TimedOut.into())).map_err(
            |error: io::Error| {
                // The others may be as dead, and each would take the whole limit to show it.
                lock(&pool.idle).clear();
                let RemoteCluster { region, address, .. } = remote;
                match error.kind() == io::ErrorKind::Other
                    || error.kind() == io::ErrorKind::InvalidData
                {
                    true => format!("region {region} at {address}: {error}"),
                    false => {
                        format!("region {region} does not answer at {address} ({})", error.kind())
                    }
                }
            },
        )
    }

    fn pool(&self, remote: &RemoteCluster) -> Arc<Pool> {
        let mut pools = lock(&self.pools);
        if let Some(pool) = pools.get(&remote.region).filter(|pool| pool.remote == *remote) {
            return Arc::clone(pool);
        }
        let (turns, idle) = (Semaphore::new(CONNECTIONS), Mutex::default());
        let pool = Arc::new(Pool { remote: remote.clone(), turns, idle });
        pools.insert(remote.region.clone(), Arc::clone(&pool));
        pool
    }

    async fn connect(&self, own: ClusterId, remote: &RemoteCluster) -> io::Result<Stream> {
        let found = lookup_host(&*remote.address).await;
        let mut addresses: Vec<_> =
            found.map_err(|_| io::Error::other("this name is not found"))?.collect();
        // Any node answers.
        let [first] = random::secret();
        let first = usize::from(first) % addresses.len().max(1);
        addresses.rotate_left(first);
        let mut plain = TcpStream::connect(&*addresses).await?;
        plain.set_nodelay(true)?;
        plain.write_all(&[&MAGIC[..], &own.0].concat()).await?;
        let refuse = |why: &str| Err(io::Error::other(why));
        let mut stream: Stream = match (plain.read_u8().await?, &self.tls, &remote.ca) {
            (SECURE, Some(tls), Some(ca)) => {
                let connector = TlsConnector::from(tls.client_for(ca).map_err(io::Error::other)?);
                let name = ServerName::IpAddress(plain.peer_addr()?.ip().into());
                let secured = connector.connect(name, plain).await?;
                if !names_cluster(secured.get_ref().1.peer_certificates(), &remote.cluster.0) {
                    return refuse("its certificate is of another cluster: declare the id of that");
                }
                Box::new(secured)
            }
            (PLAIN, None, None) => Box::new(plain),
            (UNKNOWN, ..) => {
                return refuse(&format!(
                    "it does not trust this cluster: declare {own} there, with its authority if nodes have certificates"
                ));
            }
            (SECURE, Some(_), None) => return refuse("declare the certificate of its authority"),
            (PLAIN | SECURE, ..) => return refuse("both clusters need certificates, or neither"),
            _ => return refuse("this is no port for regions"),
        };
        write_frame(&mut stream, &[&Hello::new(&self.region, remote).encode_to_vec()]).await?;
        let refusal = read_frame(&mut stream, HELLO_BYTES).await?;
        if refusal.is_empty() { Ok(stream) } else { refuse(&String::from_utf8_lossy(&refusal)) }
    }
}

/// Says which side has to mend what, if a certificate is not believed. The words of TLS alone, such as `DecryptError`, do not.
fn explained(error: io::Error) -> io::Error {
    let what_to_do = match error.get_ref().and_then(|inner| inner.downcast_ref()) {
        Some(rustls::Error::InvalidCertificate(_)) => {
            "its certificate is not believed: declare the certificate of its authority here"
        }
        Some(rustls::Error::AlertReceived(_)) => {
            "it does not believe the certificate of this node: declare the authority of this cluster there"
        }
        Some(_) | None => return error,
    };
    io::Error::other(format!("{what_to_do} ({error})"))
}

impl Pool {
    /// A connection that is still open, as far as can be seen.
    fn take(&self) -> Option<Stream> {
        let mut idle = lock(&self.idle);
        idle.retain(|(_, since)| clock::running() < *since + IDLE_TIME);
        // The other end says nothing unasked, but that it has closed.
        std::iter::from_fn(|| idle.pop()).find_map(|(mut stream, _)| {
            let is_silent = stream.read_u8().now_or_never().is_none();
            is_silent.then_some(stream)
        })
    }
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_region_that_is_declared_otherwise_gets_other_connections() {
        let dialler = Dialler::new("a".to_owned(), None);
        let remote = RemoteCluster {
            region: "b".to_owned(),
            cluster: ClusterId([1; 16]),
            address: "old:1".to_owned(),
            ca: None,
            accepts_clients: false,
        };
        for other in [
            RemoteCluster { cluster: ClusterId([2; 16]), ..remote.clone() },
            RemoteCluster { address: "new:1".to_owned(), ..remote.clone() },
            RemoteCluster { ca: Some("another".to_owned()), ..remote.clone() },
        ] {
            let pool = dialler.pool(&remote);
            assert!(Arc::ptr_eq(&pool, &dialler.pool(&remote)));
            assert!(!Arc::ptr_eq(&pool, &dialler.pool(&other)), "{other:?}");
        }
    }
}
