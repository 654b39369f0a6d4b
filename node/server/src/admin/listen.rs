//! Connections of the admin port: plain ones from this machine, or TLS.
//!
//! With TLS a client needs no certificate for probes and metrics: supervisors and Prometheus have none. For all other requests it needs one. If a
//! client shows a certificate that the authority has not signed, the handshake fails.
//!
//! Probes are answered however many silent connections there are: see [`crate::places`].

use std::io;
use std::sync::Arc;
use std::time::Duration;

use axum::Router;
use hyper::server::conn::http1;
use hyper::service::{Service, service_fn};
use hyper_util::rt::{TokioIo, TokioTimer};
use hyper_util::service::TowerToHyperService;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::{TcpListener, TcpStream};
use tokio::time::timeout;
use tokio_rustls::TlsAcceptor;

use crate::audit;
use crate::lines::Lines;
use crate::peer::Tls;
use crate::peer::first_uri;
use crate::places::{Place, Places};

/// How long to wait if a connection cannot be accepted, for example because the process has too many open files.
const ACCEPT_PAUSE: Duration = Duration::from_millis(50);

/// The requests that are answered, by client.
#[derive(Clone)]
pub(super) struct Routers {
    /// For operators.
    pub(super) operators: Router,
    /// For clients without a certificate of the cluster.
    pub(super) others: Router,
}

/// What each connection of the port needs.
#[derive(Clone)]
pub(super) struct Port {
    /// `None`: all clients are operators.
    pub(super) tls: Option<Arc<Tls>>,
    pub(super) routers: Routers,
    /// The time limit for a TLS handshake, and then for the head of a request.
    pub(super) head_time: Duration,
}

impl Port {
    /// Serves connections for ever, at most so many at one time.
    pub(super) async fn serve(self, listener: TcpListener, connections: usize) {
        let places = Places::new(connections);
        let failures: Arc<Lines> = Arc::default();
        loop {
            let stream = match listener.accept().await {
                Ok((stream, _peer)) => stream,
                Err(error) => {
                    let sum_up = |count| {
                        tracing::warn!(count, "more admin connections could not be accepted")
                    };
                    if failures.may_write(sum_up) {
                        tracing::warn!(%error, "cannot accept connections on the admin port");
                    }
                    tokio::time::sleep(ACCEPT_PAUSE).await;
                    continue;
                }
            };
            let (port, place) = (self.clone(), Arc::new(places.take().await));
            tokio::spawn(async move {
                tokio::select! {
                    ended = port.converse(stream, &place) => if let Err(error) = ended {
                        tracing::debug!(%error, "admin connection failed");
                    },
                    () = place.lost() => tracing::debug!("a silent admin connection made room"),
                }
            });
        }
    }

    async fn converse(self, stream: TcpStream, place: &Arc<Place>) -> io::Result<()> {
        let Self { tls, routers, head_time } = self;
        let ended = if let Some(tls) = tls {
            let acceptor = TlsAcceptor::from(Arc::clone(&tls.current().admin));
            let stream = timeout(head_time, acceptor.accept(stream)).await??;
            let is_operator = tls.is_of_cluster(stream.get_ref().1.peer_certificates());
            let router = if is_operator { routers.operators } else { routers.others };
            let name = first_uri(stream.get_ref().1.peer_certificates());
            audit::OPERATOR.scope(name, answer(stream, router, head_time, place)).await
        } else {
            answer(stream, routers.operators, head_time, place).await
        };
        ended.map_err(io::Error::other)
    }
}

async fn answer<Io>(
    stream: Io,
    router: Router,
    head_time: Duration,
    place: &Arc<Place>,
) -> hyper::Result<()>
where
    Io: AsyncRead + AsyncWrite + Unpin + Send + 'static,
{
    let router = TowerToHyperService::new(router);
    let service = service_fn(|request| {
        let (answer, place) = (router.call(request), Arc::clone(place));
        async move {
            let _answered = place.answered();
            answer.await
        }
    });
    let mut builder = http1::Builder::new();
    builder.timer(TokioTimer::new()).header_read_timeout(head_time);
    builder.serve_connection(TokioIo::new(stream), service).await
}
