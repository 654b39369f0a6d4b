//! Accepts connections and runs each as one task until it ends.

use std::convert::Infallible;
use std::future::{Future, poll_fn};
use std::io;
use std::net::{IpAddr, Ipv6Addr, SocketAddr};
use std::pin::pin;
use std::sync::Arc;
use std::task::Poll;
use std::time::Duration;

use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper_util::rt::TokioIo;
use hyper_util::server::graceful::{GracefulConnection, GracefulShutdown};
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::{TcpListener, TcpSocket, TcpStream};
use tokio::task::JoinSet;
use tokio_rustls::TlsAcceptor;

use super::guard::Guard;
use super::{Certificate, Edge, Service};
use crate::lines::Lines;

/// hyper's buffers: room for the largest head that the guard lets pass, and pieces of bodies.
const BUFFER_BYTES: usize = 64 * 1024;
/// How long to wait when the process or host is out of something that accepting needs.
const ACCEPT_PAUSE: Duration = Duration::from_millis(50);

/// Connections that the kernel holds until they are accepted; it bounds this by its own limit. A
/// herd of clients that comes back at once does not fit in the 128 that are usual.
const BACKLOG: u32 = 4096;

/// Ports that are taken and not yet open: clients are refused until [`Port::listen`]. There is at least one.
#[derive(Debug)]
pub struct Port(Vec<(TcpSocket, Option<Arc<Certificate>>)>);

/// Ports that are open, each with its certificate if it has TLS.
#[derive(Debug)]
pub struct Listener(Vec<(TcpListener, Option<Arc<Certificate>>)>);

/// The other end of a connection.
#[derive(Clone, Copy, Debug)]
pub(super) struct Peer {
    pub(super) address: IpAddr,
    pub(super) is_secure: bool,
}

impl Port {
    /// Takes an address, so that no other process can.
    ///
    /// # Errors
    /// If it cannot be had.
    pub fn take(address: SocketAddr) -> io::Result<Self> {
        Ok(Self(vec![(bind(address)?, None)]))
    }

    /// Takes the port at `[::1]`, too, which is what some clients take `localhost` for. If another process has it, a line of the log
    /// says so; on machines without IPv6 no client needs it.
    pub fn add_localhost(&mut self) {
        let taken = self.address().and_then(|address| {
            let address = SocketAddr::from((Ipv6Addr::LOCALHOST, address.port()));
            bind(address).inspect_err(|error| {
                if error.kind() == io::ErrorKind::AddrInUse {
                    tracing::warn!(%address, "another process has this address: clients that take localhost for it reach that one");
                }
            })
        });
        self.0.extend(taken.ok().map(|socket| (socket, None)));
    }

    /// Has all that are taken so far speak TLS.
    pub fn secure(&mut self, certificate: &Arc<Certificate>) {
        self.0.iter_mut().for_each(|(_, shown)| *shown = Some(Arc::clone(certificate)));
    }

    /// Adds the ports of another.
    pub fn add(&mut self, other: Self) {
        self.0.extend(other.0);
    }

    /// The first address, with a real port where a free one was asked for.
    ///
    /// # Errors
    /// If the system cannot say.
    pub fn address(&self) -> io::Result<SocketAddr> {
        self.0.first().ok_or(io::ErrorKind::NotFound)?.0.local_addr()
    }

    /// Opens the ports. To be called on a runtime.
    ///
    /// # Errors
    /// If another process that took the same port opened it first.
    pub fn listen(self) -> io::Result<Listener> {
        let open =
            |(socket, certificate): (TcpSocket, _)| Ok((socket.listen(BACKLOG)?, certificate));
        self.0.into_iter().map(open).collect::<io::Result<_>>().map(Listener)
    }
}

impl Listener {
    /// The first address.
    ///
    /// # Errors
    /// If the system cannot say.
    pub fn local_addr(&self) -> io::Result<SocketAddr> {
        self.0.first().ok_or(io::ErrorKind::NotFound)?.0.local_addr()
    }

    /// The first address that has TLS.
    pub fn secure_addr(&self) -> Option<SocketAddr> {
        self.0.iter().find(|(_, certificate)| certificate.is_some())?.0.local_addr().ok()
    }

    /// The ports take turns, so that a flood at one does not close the other.
    pub(crate) async fn accept(&mut self) -> io::Result<(TcpStream, IpAddr, Option<TlsAcceptor>)> {
        self.0.rotate_left(1);
        poll_fn(|cx| {
            for (listener, certificate) in &self.0 {
                if let Poll::Ready((stream, peer)) = listener.poll_accept(cx)? {
                    return Poll::Ready(Ok((
                        stream,
                        peer.ip(),
                        certificate.as_ref().map(|it| it.acceptor()),
                    )));
                }
            }
            Poll::Pending
        })
        .await
    }
}

fn bind(address: SocketAddr) -> io::Result<TcpSocket> {
    let socket = match address {
        SocketAddr::V4(_) => TcpSocket::new_v4()?,
        SocketAddr::V6(_) => TcpSocket::new_v6()?,
    };
    // Connections of an earlier process that still fade away do not hold the port.
    socket.set_reuseaddr(true)?;
    socket.bind(address)?;
    Ok(socket)
}

impl<S: Service> Edge<S> {
    /// Serves the clients of `listener` until `stop` completes; then accepts no more, lets requests in
    /// flight finish for as long as [`super::Limits::stop_time`], and closes what is left.
    ///
    /// Returns how many connections had to be cut off.
    pub async fn serve(
        self: Arc<Self>,
        mut listener: Listener,
        stop: impl Future<Output = ()>,
    ) -> usize {
        let graceful = GracefulShutdown::new();
        let mut connections = JoinSet::new();
        let mut stop = pin!(async {
            stop.await;
            if let Some(sidecars) = &self.sidecars {
                sidecars.take_leave().await;
            }
        });
        let second = listener.secure_addr().filter(|it| Some(*it) != listener.local_addr().ok());
        if let Some((sidecars, secure)) = self.sidecars.as_ref().zip(second) {
            sidecars.set_tls_port(secure.port());
        }
        let failures = Arc::default();
        // Ends with this call.
        let mut following = JoinSet::new();
        if let Some(certificate) =
            listener.0.iter().find_map(|(_, certificate)| certificate.clone())
        {
            following.spawn(certificate.follow_files());
        }
        loop {
            tokio::select! {
                biased;
                () = &mut stop => break,
                Some(_ended) = connections.join_next() => self.count(&connections),
                accepted = listener.accept() => match accepted {
                    Ok(accepted) => self.admit(accepted, &graceful, &mut connections),
                    Err(error) => accept_failed(&error, &failures).await,
                },
            }
        }
        drop(listener);
        self.drain(graceful, connections).await
    }

    fn admit(
        self: &Arc<Self>,
        (stream, address, tls): (TcpStream, IpAddr, Option<TlsAcceptor>),
        graceful: &GracefulShutdown,
        connections: &mut JoinSet<()>,
    ) {
        if connections.len() >= self.limits.connections {
            self.metrics.connections_refused.inc();
            return;
        }
        // Replies are whole writes; waiting for more to send would only delay them. A socket that
        // refuses is one that its client has closed.
        let _ = stream.set_nodelay(true);
        let (edge, watcher) = (Arc::clone(self), graceful.watcher());
        let peer = Peer { address, is_secure: tls.is_some() };
        let failed =
            |error: &dyn std::fmt::Display| tracing::debug!(%error, "client connection failed");
        // Two tasks, for one that could be either would be as large as both.
        match tls {
            None => connections.spawn(async move {
                watcher
                    .watch(edge.connection(stream, peer))
                    .await
                    .unwrap_or_else(|error| failed(&error));
            }),
            Some(tls) => connections.spawn(async move {
                let secured = tokio::time::timeout(edge.limits.head_time, tls.accept(stream)).await;
                match secured.unwrap_or_else(|late| Err(late.into())) {
                    Ok(stream) => watcher
                        .watch(edge.connection(stream, peer))
                        .await
                        .unwrap_or_else(|error| failed(&error)),
                    Err(error) => failed(&error),
                }
            }),
        };
        self.count(connections);
    }

    /// HTTP on a socket, until it ends.
    fn connection<Io>(
        self: &Arc<Self>,
        io: Io,
        peer: Peer,
    ) -> impl GracefulConnection<Output = hyper::Result<()>, Error = hyper::Error> + Send + use<Io, S>
    where
        Io: AsyncRead + AsyncWrite + Unpin + Send + 'static,
    {
        let guard = Guard::new(io, Arc::clone(&self.limits), Arc::clone(&self.metrics));
        // Behind one pointer: with the peer among its captures, the whole future of each request is copied.
        let shared = Arc::new((Arc::clone(self), peer));
        let service = service_fn(move |request| {
            let shared = Arc::clone(&shared);
            async move {
                let (edge, peer) = &*shared;
                Ok::<_, Infallible>(edge.answer(request, *peer).await)
            }
        });
        builder().serve_connection(TokioIo::new(guard), service)
    }

    fn count(&self, connections: &JoinSet<()>) {
        self.metrics.connections.set(i64::try_from(connections.len()).unwrap_or(i64::MAX));
    }

    async fn drain(&self, graceful: GracefulShutdown, mut connections: JoinSet<()>) -> usize {
        let drained = async {
            graceful.shutdown().await;
            while connections.join_next().await.is_some() {}
        };
        let in_time = tokio::time::timeout(self.limits.stop_time, drained).await;
        let left = connections.len();
        if in_time.is_err() {
            tracing::warn!(connections = left, "clients cut off: their requests took too long");
        }
        connections.shutdown().await;
        self.count(&connections);
        left
    }
}

fn builder() -> http1::Builder {
    let mut builder = http1::Builder::new();
    // No timer: the guard has the deadlines. Half-closed: see the module of the edge.
    builder.half_close(true).max_buf_size(BUFFER_BYTES);
    builder
}

pub(crate) async fn accept_failed(error: &io::Error, lines: &Arc<Lines>) {
    let gone_before_we_came = matches!(
        error.kind(),
        io::ErrorKind::ConnectionAborted
            | io::ErrorKind::ConnectionReset
            | io::ErrorKind::Interrupted
    );
    if !gone_before_we_came {
        let sum_up = |count| tracing::warn!(count, "more connections could not be accepted");
        if lines.may_write(sum_up) {
            tracing::warn!(%error, "cannot accept connections");
        }
        tokio::time::sleep(ACCEPT_PAUSE).await;
    }
}

#[cfg(test)]
mod tests;
