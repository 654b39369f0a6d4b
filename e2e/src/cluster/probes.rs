//! What the kubelet and Prometheus read from a member: its readiness and its metrics.

use std::io;
use std::net::SocketAddr;
use std::path::Path;
use std::time::Duration;

use rustls::pki_types::ServerName;
use tokio::io::{AsyncBufReadExt, AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt, BufReader};
use tokio::net::TcpStream;
use tokio_rustls::TlsConnector;

use super::{ADMIN_PORT, Cluster, READY_LIMIT};
use crate::certificates;
use crate::wait::eventually;

impl Cluster {
    /// Waits until a member says that it is ready.
    ///
    /// # Panics
    /// If it does not in time.
    pub async fn until_ready(&mut self, at: usize) {
        self.until_ready_within(at, READY_LIMIT).await;
    }

    pub(super) async fn until_ready_within(&mut self, at: usize, limit: Duration) {
        let what = format!("node {at} to be ready");
        eventually(&what, limit, async || self.is_ready(at).await.then_some(())).await;
    }

    /// Whether a member says that it is ready.
    ///
    /// # Panics
    /// If there is no such member.
    pub async fn is_ready(&self, at: usize) -> bool {
        let site = &self.members.get(at).expect("the cluster has this member").site;
        matches!(is_ready(self.admin_address(at), &site.path().join("ca.crt")).await, Ok(true))
    }

    /// The value of a metric at a member. Its labels are a part of its name.
    ///
    /// # Panics
    /// If the member does not run, expects TLS, or has no such metric.
    pub async fn metric(&self, at: usize, name: &str) -> f64 {
        let page = self.metrics(at).await;
        let value = |line: &str| line.strip_prefix(name)?.strip_prefix(' ')?.parse().ok();
        page.lines().find_map(value).unwrap_or_else(|| panic!("no {name} in:\n{page}"))
    }

    /// Where a member serves its metrics.
    ///
    /// # Panics
    /// If there is no such member.
    pub fn admin_address(&self, at: usize) -> SocketAddr {
        (self.members.get(at).expect("the cluster has this member").address, ADMIN_PORT).into()
    }

    /// All metrics of a member.
    ///
    /// # Panics
    /// If it does not answer.
    pub async fn metrics(&self, at: usize) -> String {
        let mut stream = TcpStream::connect(self.admin_address(at)).await.expect("the node runs");
        stream.write_all(b"GET /metrics HTTP/1.0\r\n\r\n").await.expect("it is read");
        let mut page = String::new();
        stream.read_to_string(&mut page).await.expect("the node answers");
        page
    }
}

/// Whether the node says on its admin port that it takes requests: over TLS, as the kubelet asks, if there is an
/// authority.
async fn is_ready(admin: SocketAddr, authority: &Path) -> io::Result<bool> {
    let stream = TcpStream::connect(admin).await?;
    if !authority.exists() {
        return says_ready(stream, admin).await;
    }
    let connector = TlsConnector::from(certificates::believing(authority));
    let stream = connector.connect(ServerName::from(admin.ip()), stream).await?;
    says_ready(stream, admin).await
}

async fn says_ready(
    mut stream: impl AsyncRead + AsyncWrite + Unpin,
    admin: SocketAddr,
) -> io::Result<bool> {
    let request = format!("GET /readyz HTTP/1.1\r\nHost: {admin}\r\nConnection: close\r\n\r\n");
    stream.write_all(request.as_bytes()).await?;
    let mut status = String::new();
    BufReader::new(stream).read_line(&mut status).await?;
    Ok(status.starts_with("HTTP/1.1 200 "))
}
