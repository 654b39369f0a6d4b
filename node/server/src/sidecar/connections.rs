//! Connections to nodes: made on demand, used for one request at a time, closed when they are idle.
//!
//! A new connection to a node begins with `GET /`, to see that it is that node: from a laptop its address may lead to another database.
//! With TLS, every node has to show a certificate for the host of the endpoint.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use bytes::Bytes;
use http_body_util::{BodyExt as _, Full};
use hyper::body::Incoming;
use hyper::client::conn::http1::{Builder, SendRequest};
use hyper::header::{CONNECTION, HOST};
use hyper::{Request, Response};
use hyper_util::rt::TokioIo;
use rustls::pki_types::ServerName;
use rustls::{ClientConfig, RootCertStore};
use stator_commands::output::Chain;
use stator_protocol::sidecar::{MODE, Mode, NODE};
use stator_sidecar::{Destination, Failure};
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::TcpStream;
use tokio::time::timeout;
use tokio_rustls::TlsConnector;

use super::Error;
use crate::cli::Endpoint;
use crate::clock;
use crate::lines::Lines;
use crate::peer::tls::{self, Time};

/// How long it may take to make a connection, with TLS and the greeting.
const CONNECT_TIME: Duration = Duration::from_secs(2);
/// A connection is closed when it was idle for so long. Nodes close theirs after twice as long.
const IDLE_TIME: Duration = Duration::from_secs(60);
/// hyper's buffer for one connection.
const BUFFER_BYTES: usize = 64 << 10;
const LATE: &str = "it does not answer in time";

pub(super) type Connection = SendRequest<Full<Bytes>>;
type Cause = Box<dyn std::error::Error + Send + Sync>;

/// See the module.
pub(super) struct Connections {
    pub(super) endpoint: Endpoint,
    tls: Option<(ServerName<'static>, Trust)>,
    /// Each since when; the newest is the last.
    idle: Mutex<BTreeMap<Destination, Vec<(Connection, Duration)>>>,
    lines: Arc<Lines>,
}

/// Whose certificates are believed.
enum Trust {
    /// It is read for each connection.
    File(PathBuf),
    /// As they were at the start.
    System(Arc<ClientConfig>),
}

impl Connections {
    pub(super) fn new(endpoint: Endpoint, authority: Option<PathBuf>) -> Result<Self, Error> {
        let tls = match (endpoint.is_secure, authority) {
            (false, None) => None,
            (false, Some(_)) => return Err(Error::NoTls),
            (true, authority) => {
                let host = endpoint.host.trim_matches(['[', ']']).to_owned();
                let name =
                    ServerName::try_from(host).map_err(|_| Error::Host(endpoint.host.clone()))?;
                let trust =
                    authority.map_or_else(Trust::of_system, |path| Ok(Trust::File(path)))?;
                trust.config()?;
                Some((name, trust))
            }
        };
        Ok(Self { endpoint, tls, idle: Mutex::default(), lines: Arc::default() })
    }

    /// Sends a request once. The connection can be given back when the answer is read.
    pub(super) async fn send(
        &self,
        to: &Destination,
        mut request: Request<Full<Bytes>>,
    ) -> Result<(Response<Incoming>, Connection), Failure> {
        loop {
            let idle = self.take_idle(to);
            let is_new = idle.is_none();
            let mut connection = match idle {
                Some(connection) => connection,
                None => self.in_time(to, self.dial(to)).await.ok_or(Failure::NotSent)?,
            };
            let unsent = match connection.ready().await {
                Err(_closed) => request,
                Ok(()) => match connection.try_send_request(request).await {
                    Ok(response) => return Ok((response, connection)),
                    Err(mut error) => {
                        error.take_message().ok_or_else(|| self.lost(to, error.error()))?
                    }
                },
            };
            if is_new {
                return Err(Failure::NotSent);
            }
            request = unsent;
        }
    }

    /// A connection has ended under a request. The others to that node are suspect.
    pub(super) fn lost(
        &self,
        to: &Destination,
        error: &(dyn std::error::Error + 'static),
    ) -> Failure {
        self.close_all(to);
        self.warn(to, error, "a connection to the cluster is lost");
        Failure::Lost
    }

    pub(super) fn give_back(&self, to: &Destination, connection: Connection) {
        self.idle().entry(to.clone()).or_default().push((connection, clock::running()));
    }

    pub(super) fn close_all(&self, to: &Destination) {
        self.idle().remove(to);
    }

    /// Closes connections that are idle, for ever.
    pub(super) async fn close_idle(&self) {
        loop {
            tokio::time::sleep(IDLE_TIME / 4).await;
            self.idle().retain(|_, all| {
                all.retain(|(_, since)| clock::running() < *since + IDLE_TIME);
                !all.is_empty()
            });
        }
    }

    /// Logs that a request was given up.
    pub(super) fn unanswered(&self, to: &Destination) {
        self.warn(to, &*Cause::from(LATE), "a request to the cluster is given up");
    }

    /// Whether a new connection gets an answer. The old ones are closed: behind the endpoint they may lead to a node that hangs.
    pub(super) async fn probe(&self, to: &Destination) -> bool {
        self.close_all(to);
        let probe = async {
            let mut connection = self.dial(to).await?;
            match to {
                // The kernel accepts connections for a process that hangs.
                Destination::Endpoint => drop(self.greet(&mut connection).await?),
                Destination::Node(_) => self.give_back(to, connection),
            }
            Ok(())
        };
        self.in_time(to, probe).await.is_some()
    }

    /// What comes of connecting. Why nothing does is logged.
    async fn in_time<T>(
        &self,
        to: &Destination,
        connecting: impl Future<Output = Result<T, Cause>>,
    ) -> Option<T> {
        let connected =
            timeout(CONNECT_TIME, connecting).await.unwrap_or_else(|_| Err(LATE.into()));
        connected.inspect_err(|error| self.warn(to, &**error, "cannot connect to the cluster")).ok()
    }

    async fn greet(&self, connection: &mut Connection) -> Result<Response<Incoming>, Cause> {
        let greeting = Request::get("/").header(HOST, self.endpoint.address());
        let greeting = greeting.header(MODE, Mode::Any.to_string()).body(Full::default())?;
        Ok(connection.send_request(greeting).await?)
    }

    async fn dial(&self, to: &Destination) -> Result<Connection, Cause> {
        let stream = TcpStream::connect(self.address(to)).await?;
        stream.set_nodelay(true)?;
        let mut connection = match &self.tls {
            None => speak_http(stream).await?,
            Some((name, trust)) => {
                speak_http(TlsConnector::from(trust.config()?).connect(name.clone(), stream).await?)
                    .await?
            }
        };
        let Destination::Node(node) = to else { return Ok(connection) };
        let (head, body) = self.greet(&mut connection).await?.into_parts();
        if head.headers.get(NODE).is_none_or(|identity| *identity != node.identity) {
            return Err("something else answers at the address of this node".into());
        }
        if head.headers.contains_key(CONNECTION) {
            return Err("the node is stopping".into());
        }
        body.collect().await?;
        Ok(connection)
    }

    fn take_idle(&self, to: &Destination) -> Option<Connection> {
        let (connection, since) = self.idle().get_mut(to)?.pop()?;
        // A laptop may have slept.
        (clock::running() < since + IDLE_TIME).then_some(connection)
    }

    pub(super) fn address(&self, to: &Destination) -> String {
        match to {
            Destination::Endpoint => self.endpoint.address(),
            Destination::Node(node) => node.address.clone(),
        }
    }

    fn warn(&self, to: &Destination, error: &(dyn std::error::Error + 'static), what: &str) {
        if self.lines.may_write(|count| tracing::warn!(count, "more connections failed")) {
            tracing::warn!(address = self.address(to), error = %Chain(error), "{what}");
        }
    }

    fn idle(&self) -> MutexGuard<'_, BTreeMap<Destination, Vec<(Connection, Duration)>>> {
        self.idle.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

async fn speak_http(
    stream: impl AsyncRead + AsyncWrite + Unpin + Send + 'static,
) -> hyper::Result<Connection> {
    let (connection, driver) =
        Builder::new().max_buf_size(BUFFER_BYTES).handshake(TokioIo::new(stream)).await?;
    // Its errors are those of the request that it carries.
    tokio::spawn(driver);
    Ok(connection)
}

impl Trust {
    fn of_system() -> Result<Self, Error> {
        let mut roots = RootCertStore::empty();
        match roots.add_parsable_certificates(rustls_native_certs::load_native_certs().certs) {
            (0, _) => Err(Error::NoAuthority),
            _ => config(roots).map(Self::System),
        }
    }

    fn config(&self) -> Result<Arc<ClientConfig>, Error> {
        match self {
            Self::System(config) => Ok(Arc::clone(config)),
            Self::File(path) => {
                let mut roots = RootCertStore::empty();
                let all = tls::certificates(path, &tls::read_file(path)?)?;
                all.into_iter().try_for_each(|certificate| roots.add(certificate))?;
                config(roots)
            }
        }
    }
}

fn config(roots: RootCertStore) -> Result<Arc<ClientConfig>, Error> {
    let builder = ClientConfig::builder_with_details(tls::provider(), Arc::new(Time));
    let builder = builder.with_safe_default_protocol_versions()?;
    Ok(Arc::new(builder.with_root_certificates(roots).with_no_client_auth()))
}

#[cfg(test)]
mod tests {
    use stator_model::NodeId;
    use stator_sidecar::Node;
    use tokio::net::TcpListener;

    use super::*;

    #[tokio::test]
    async fn a_node_gets_no_request_for_another_that_had_its_address() {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap().to_string();
        let node = axum::Router::new().fallback(async || [(NODE, "present")]);
        tokio::spawn(async { axum::serve(listener, node).await });
        let connections =
            Connections::new(format!("http://{address}").parse().unwrap(), None).unwrap();
        let send = async |identity: &str| {
            let to = Destination::Node(Arc::new(Node {
                id: NodeId::new(1),
                identity: identity.to_owned(),
                address: address.clone(),
                zone: String::new(),
            }));
            let (_, connection) = connections.send(&to, Request::default()).await?;
            connections.give_back(&to, connection);
            Ok(())
        };
        assert_eq!(send("present").await, Ok(()));
        assert_eq!(send("former").await, Err(Failure::NotSent));
    }
}
