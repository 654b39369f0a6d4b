//! Counts the consistent reads that followers answer, although their processes come and go.

use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::task::JoinSet;

use crate::cluster::Cluster;

/// The counter of a process.
pub const CONSISTENT_READS: &str = "stator_replica_follower_consistent_reads_total";
const LOOK_EVERY: Duration = Duration::from_millis(250);

/// See the module. It misses the last reads of each process.
#[derive(Debug)]
pub struct FollowerReads {
    count: Arc<AtomicU64>,
    _tasks: JoinSet<()>,
}

impl FollowerReads {
    /// Begins to count, at all members.
    pub fn watch(cluster: &Cluster) -> Self {
        let count = Arc::<AtomicU64>::default();
        let watch = |at| {
            let ([_, admin], count) = (cluster.inner_addresses(at), Arc::clone(&count));
            async move {
                let (mut looks, mut last) = (tokio::time::interval(LOOK_EVERY), 0);
                loop {
                    looks.tick().await;
                    let Some(now) = counter(admin).await else { continue };
                    // A new process begins at 0.
                    count.fetch_add(now.checked_sub(last).unwrap_or(now), Ordering::Relaxed);
                    last = now;
                }
            }
        };
        Self { _tasks: (0..cluster.size()).map(watch).collect(), count }
    }

    /// How many there were so far.
    pub fn count(&self) -> u64 {
        self.count.load(Ordering::Relaxed)
    }
}

async fn counter(admin: SocketAddr) -> Option<u64> {
    let (mut stream, mut page) = (TcpStream::connect(admin).await.ok()?, String::new());
    stream.write_all(b"GET /metrics HTTP/1.0\r\n\r\n").await.ok()?;
    stream.read_to_string(&mut page).await.ok()?;
    page.lines().find_map(|line| line.strip_prefix(CONSISTENT_READS)?.trim().parse().ok())
}
