//! Accepts connections and runs each as one task until it ends.

use std::future::{Future, poll_fn};
use std::io;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::task::Poll;
use std::time::Duration;

use rustix::io::Errno;
use tokio::net::{TcpListener, TcpSocket, TcpStream};
use tokio::task::JoinSet;
use tokio_rustls::TlsAcceptor;

use super::connection::Peer;
use super::socket::Stream;
use super::{Certificate, Edge, Service};
use crate::executor::Executor;
use crate::lines::Lines;

/// How long to wait when the process or host is out of something that accepting needs.
const ACCEPT_PAUSE: Duration = Duration::from_millis(50);

/// How often the edge asks whether its service is able.
const LOOK_EVERY: Duration = Duration::from_millis(250);

/// Connections that the kernel holds until they are accepted; it bounds this by its own limit. A
/// herd of clients that comes back at once does not fit in the 128 that are usual.
const BACKLOG: u32 = 4096;

/// Ports that are taken and not yet open: clients are refused until [`Port::listen`]. There is at least one.
#[derive(Debug)]
pub struct Port(Vec<(TcpSocket, Option<Arc<Certificate>>)>);

/// Ports that are open, each with its certificate if it has TLS.
#[derive(Debug)]
pub struct Listener(Vec<(TcpListener, Option<Arc<Certificate>>)>);

impl Port {
    /// Takes an address, so that no other process can.
    ///
    /// # Errors
    /// If it cannot be had.
    pub fn take(address: SocketAddr) -> io::Result<Self> {
        Ok(Self(vec![(bind_or_ipv4(address, bind)?, None)]))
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
                        peer.ip().to_canonical(),
                        certificate.as_ref().map(|it| it.acceptor()),
                    )));
                }
            }
            Poll::Pending
        })
        .await
    }
}

/// `[::]` stands for all addresses of both families. A kernel without IPv6 has only those of IPv4.
pub(crate) fn bind_or_ipv4<T>(
    address: SocketAddr,
    bind: impl Fn(SocketAddr) -> io::Result<T>,
) -> io::Result<T> {
    let lacks_ipv6 = |error: &io::Error| Errno::from_io_error(error) == Some(Errno::AFNOSUPPORT);
    match bind(address) {
        Err(error) if address.ip() == Ipv6Addr::UNSPECIFIED && lacks_ipv6(&error) => {
            bind((Ipv4Addr::UNSPECIFIED, address.port()).into())
        }
        bound => bound,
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
        executor: &Executor,
        stop: impl Future<Output = ()>,
    ) -> usize {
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
        following.spawn(Arc::clone(&self).dismiss_while_unable());
        loop {
            tokio::select! {
                biased;
                () = &mut stop => break,
                Some(_ended) = connections.join_next() => self.count(&connections),
                accepted = listener.accept() => match accepted {
                    Ok(accepted) => self.admit(accepted, executor, &mut connections),
                    Err(error) => accept_failed(&error, &failures).await,
                },
            }
        }
        drop(listener);
        self.drain(connections).await
    }

    /// Closes idle connections too. Else an SDK would use up its retries on those in its pool.
    async fn dismiss_while_unable(self: Arc<Self>) {
        let mut was_unable = false;
        loop {
            tokio::time::sleep(LOOK_EVERY).await;
            let is_unable = self.service.unable().is_some();
            if is_unable && !was_unable {
                self.dismissals.fetch_add(1, Ordering::SeqCst);
                self.stop.notify_waiters();
            }
            was_unable = is_unable;
        }
    }

    fn admit(
        self: &Arc<Self>,
        (stream, address, tls): (TcpStream, IpAddr, Option<TlsAcceptor>),
        executor: &Executor,
        connections: &mut JoinSet<()>,
    ) {
        if connections.len() >= self.limits.connections {
            self.metrics.connections_refused.inc();
            return;
        }
        // Replies are whole writes; waiting for more to send would only delay them. A socket that
        // refuses is one that its client has closed.
        let _ = stream.set_nodelay(true);
        let (edge, peer) = (Arc::clone(self), Peer::new(address, tls.is_some()));
        connections.spawn(executor.spawn(async move {
            let stream: Box<dyn Stream> = match tls {
                None => Box::new(stream),
                Some(tls) => match Box::pin(secure(stream, &tls, edge.limits.head_time)).await {
                    Ok(stream) => stream,
                    Err(error) => return tracing::debug!(%error, "client connection failed"),
                },
            };
            edge.converse(stream, peer).await;
        }));
        self.count(connections);
    }

    fn count(&self, connections: &JoinSet<()>) {
        self.metrics.connections.set(i64::try_from(connections.len()).unwrap_or(i64::MAX));
    }

    async fn drain(&self, mut connections: JoinSet<()>) -> usize {
        self.is_stopping.store(true, Ordering::SeqCst);
        self.stop.notify_waiters();
        let drained = async { while connections.join_next().await.is_some() {} };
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

async fn secure(
    stream: TcpStream,
    tls: &TlsAcceptor,
    limit: Duration,
) -> io::Result<Box<dyn Stream>> {
    Ok(Box::new(tokio::time::timeout(limit, tls.accept(stream)).await??))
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
mod tests {
    use super::*;

    #[test]
    fn without_ipv6_all_addresses_are_those_of_ipv4() {
        let kernel = |address: SocketAddr| match address {
            SocketAddr::V4(_) => Ok(address.to_string()),
            SocketAddr::V6(_) => Err(Errno::AFNOSUPPORT.into()),
        };
        let bound = |address: &str| bind_or_ipv4(address.parse().unwrap(), kernel).ok();
        assert_eq!(bound("[::]:8000").as_deref(), Some("0.0.0.0:8000"));
        assert_eq!(bound("[::1]:8000"), None);
    }
}
