//! Answers the nodes of other clusters. A stranger gets one byte, and keeps no place that a node needs: see [`crate::places`].

use std::io;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use prost::Message as _;
use stator_coordinator::Environment as _;
use stator_model::RemoteCluster;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio::time::timeout;
use tokio_rustls::TlsAcceptor;

use super::hello::{HELLO_BYTES, Hello};
use super::{
    Dialler, FRAME_BYTES, Kind, MAGIC, PLAIN, RegionPort, SECURE, Stream, UNKNOWN, read_frame,
    write_frame,
};
use crate::node::Node;
use crate::peer::{Tls, names_cluster};
use crate::places::{Place, Places};

/// Connections at one time, at most.
const CONNECTIONS: usize = 512;
/// How long a dialler may take to prove its cluster.
const HELLO_TIME: Duration = Duration::from_secs(5);
/// How long a connection may take to bring its next request, or to take an answer.
const IDLE_TIME: Duration = Duration::from_secs(60);
/// How long to wait if a connection cannot be accepted.
const ACCEPT_PAUSE: Duration = Duration::from_millis(50);
/// How often to check whether certificates were replaced.
const CERTIFICATE_TIME: Duration = Duration::from_secs(2);

impl RegionPort {
    /// Has a node answer other clusters here, and dial them. To be called before its tasks start.
    ///
    /// # Errors
    /// If the listener cannot be used.
    pub(crate) fn open(self, node: &Arc<Node>) -> io::Result<()> {
        let Self { listener, tls } = self;
        listener.set_nonblocking(true)?;
        let listener = TcpListener::from_std(listener)?;
        tracing::info!(address = %listener.local_addr()?, "other regions are answered");
        if let Some(tls) = &tls {
            tokio::spawn(Arc::clone(tls).follow_files(CERTIFICATE_TIME, "regions"));
        }
        node.dial_with(Dialler::new(node.service().region.clone(), tls.clone()));
        tokio::spawn(serve(listener, Arc::clone(node), tls));
        Ok(())
    }
}

async fn serve(listener: TcpListener, node: Arc<Node>, tls: Option<Arc<Tls>>) {
    // A new node serves even if its catalog has had no leader yet.
    while node.look(|catalog| catalog.cluster()).is_none() {
        node.changed(ACCEPT_PAUSE).await;
    }
    let places = Places::new(CONNECTIONS);
    loop {
        let Ok((stream, _)) = listener.accept().await else {
            tokio::time::sleep(ACCEPT_PAUSE).await;
            continue;
        };
        let (executor, node) = (node.executor(), Arc::clone(&node));
        let (tls, place) = (tls.clone(), places.take().await);
        executor.spawn_for_ever(async move {
            tokio::select! {
                Err(error) = converse(stream, &node, tls.as_deref(), &place) => {
                    tracing::debug!(%error, "a connection of another region has ended");
                }
                () = place.lost() => {}
            }
        });
    }
}

/// Ends only with an error.
async fn converse(
    plain: TcpStream,
    node: &Node,
    tls: Option<&Tls>,
    place: &Place,
) -> io::Result<()> {
    let (mut stream, remote) = timeout(HELLO_TIME, greet(plain, node, tls)).await??;
    loop {
        let request = timeout(IDLE_TIME, read_frame(&mut stream, FRAME_BYTES)).await??;
        let _answered = place.answered();
        // Trust that is taken back, or changed, ends with the next request.
        if node.look(|catalog| catalog.remote_cluster(&remote.region) != Some(&remote)) {
            return Err(io::Error::other("its cluster is declared anew"));
        }
        let answer = match request.first() {
            Some(&kind) if kind == Kind::Tables as u8 => {
                stator_coordinator::regions::answer(node, &remote, request.slice(1..)).await
            }
            Some(&kind) if kind == Kind::Client as u8 => {
                node.answer_forwarded(&remote, request.slice(1..)).await
            }
            Some(_) | None => Bytes::new(),
        };
        timeout(IDLE_TIME, write_frame(&mut stream, &[&answer])).await??;
    }
}

/// The stream of a dialler that has proven to be of this cluster.
async fn greet(
    mut plain: TcpStream,
    node: &Node,
    tls: Option<&Tls>,
) -> io::Result<(Stream, Arc<RemoteCluster>)> {
    plain.set_nodelay(true)?;
    let mut first = [0; MAGIC.len() + 16];
    plain.read_exact(&mut first).await?;
    let claimed = first.strip_prefix(&MAGIC).ok_or(io::ErrorKind::InvalidData)?;
    let known = node.look(|catalog| {
        let remote = catalog.remote_clusters().find(|remote| remote.cluster.0 == claimed)?;
        Some((Arc::clone(remote), catalog.cluster()?))
    });
    // With an authority on one side alone, nothing could be proven.
    let Some((remote, cluster)) = known.filter(|(remote, _)| remote.ca.is_some() == tls.is_some())
    else {
        plain.write_u8(UNKNOWN).await?;
        return Err(io::Error::other("its cluster is not known"));
    };
    let mut stream: Stream = if let Some((tls, ca)) = tls.zip(remote.ca.as_deref()) {
        plain.write_u8(SECURE).await?;
        let acceptor = TlsAcceptor::from(tls.server_for(ca).map_err(io::Error::other)?);
        let secured = acceptor.accept(plain).await?;
        if !names_cluster(secured.get_ref().1.peer_certificates(), &remote.cluster.0) {
            return Err(io::Error::other("its certificate is of another cluster"));
        }
        Box::new(secured)
    } else {
        plain.write_u8(PLAIN).await?;
        Box::new(plain)
    };
    let hello = Hello::decode(read_frame(&mut stream, HELLO_BYTES).await?)?;
    let refusal = hello.refusal((&node.service().region, cluster), &remote);
    write_frame(&mut stream, &[refusal.as_deref().unwrap_or_default().as_bytes()]).await?;
    refusal.map_or(Ok((stream, remote)), |why| Err(io::Error::other(why)))
}
