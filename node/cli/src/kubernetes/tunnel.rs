//! Local ports that lead to nodes. Each connection is forwarded by itself, so a port outlives the pods behind it.

use std::net::{Ipv4Addr, SocketAddr};
use std::sync::Arc;
use std::time::Duration;

use k8s_openapi::api::core::v1::Pod;
use kube::ResourceExt;
use kube::api::Portforwarder;
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::Mutex;
use tokio::time::{Instant, sleep};

use super::{Namespace, is_ready};
use crate::error::{Error, Result};

/// How long a list of pods is used for further connections.
const LIST_TIME: Duration = Duration::from_secs(5);
/// After a failure to accept, such as for lack of file descriptors.
const ACCEPT_PAUSE: Duration = Duration::from_millis(100);

/// Where a local port leads.
struct Tunnel {
    namespace: Namespace,
    /// `None` for any node.
    pod: Option<String>,
    port: u16,
    running: Mutex<Option<Running>>,
}

/// The nodes that run.
struct Running {
    listed: Instant,
    ready: Vec<String>,
    others: Vec<String>,
}

impl Namespace {
    /// Opens a port for the rest of the process. It leads to a port of this pod, or of the nodes in turn.
    pub(super) async fn tunnel(&self, pod: Option<String>, port: u16) -> Result<SocketAddr> {
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await?;
        let (address, tunnel) = (listener.local_addr()?, Arc::new(Tunnel::new(self, pod, port)));
        tokio::spawn(async move {
            loop {
                match listener.accept().await {
                    // The client sees a failure as a closed connection.
                    Ok((local, _)) => drop(tokio::spawn(Arc::clone(&tunnel).relay(local))),
                    Err(_) => sleep(ACCEPT_PAUSE).await,
                }
            }
        });
        Ok(address)
    }

    /// Fails with the cause if no tunnel would work.
    pub(super) async fn check_tunnels(&self, port: u16) -> Result {
        Tunnel::new(self, None, port).forward().await.map(|forwarder| forwarder.abort())
    }
}

impl Tunnel {
    fn new(namespace: &Namespace, pod: Option<String>, port: u16) -> Self {
        Self { namespace: namespace.clone(), pod, port, running: Mutex::default() }
    }

    async fn relay(self: Arc<Self>, mut local: TcpStream) -> Result {
        local.set_nodelay(true)?;
        let mut forwarder = self.forward().await?;
        let remote = forwarder.take_stream(self.port).ok_or(Error::NoNode)?;
        let ((mut from_client, mut to_client), (mut from_node, mut to_node)) =
            (local.split(), tokio::io::split(remote));
        tokio::select! {
            _ = tokio::io::copy(&mut from_client, &mut to_node) => {}
            _ = tokio::io::copy(&mut from_node, &mut to_client) => {}
        }
        forwarder.abort();
        Ok(())
    }

    async fn forward(&self) -> Result<Portforwarder> {
        let mut failure = Error::NoNode;
        for pod in self.pods().await? {
            match self.namespace.api::<Pod>().portforward(&pod, &[self.port]).await {
                Ok(forwarder) => return Ok(forwarder),
                Err(source) => failure = Error::Forward { pod, source: Box::new(source) },
            }
        }
        Err(failure)
    }

    /// The pods to try for the next connection.
    async fn pods(&self) -> Result<Vec<String>> {
        if let Some(pod) = &self.pod {
            return Ok(vec![pod.clone()]);
        }
        let mut known = self.running.lock().await;
        let running = match known.take().filter(|it| it.listed.elapsed() < LIST_TIME) {
            Some(running) => running,
            None => Running::of(self.namespace.nodes().await?),
        };
        Ok(known.insert(running).next_turn())
    }
}

impl Running {
    fn of(mut pods: Vec<Pod>) -> Self {
        pods.retain(|it| it.status.as_ref().and_then(|it| it.phase.as_deref()) == Some("Running"));
        // A command with a single connection must not always load the same node.
        fastrand::shuffle(&mut pods);
        let (ready, others): (Vec<_>, Vec<_>) = pods.into_iter().partition(is_ready);
        let names = |pods: Vec<Pod>| pods.iter().map(ResourceExt::name_any).collect();
        Self { listed: Instant::now(), ready: names(ready), others: names(others) }
    }

    /// All names. Those that are ready come first, and each of them is the first in its turn.
    fn next_turn(&mut self) -> Vec<String> {
        let step = self.ready.len().min(1);
        self.ready.rotate_left(step);
        [&*self.ready, &*self.others].concat()
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use serde_json::json;

    use super::*;

    #[test]
    fn connections_go_to_the_ready_nodes_in_turn() {
        let pod = |(name, phase, ready)| {
            let status =
                json!({"phase": phase, "conditions": [{"type": "Ready", "status": ready}]});
            serde_json::from_value(json!({"metadata": {"name": name}, "status": status})).unwrap()
        };
        let pods = [
            ("a", "Running", "False"),
            ("b", "Running", "True"),
            ("c", "Running", "True"),
            ("d", "Pending", "False"),
        ];
        let mut running = Running::of(pods.map(pod).into());
        let turns: BTreeSet<_> = (0..2).map(|_| running.next_turn().concat()).collect();
        assert_eq!(turns, ["bca", "cba"].map(str::to_owned).into());
        assert!(Running::of(Vec::new()).next_turn().is_empty());
    }
}
