//! Local ports that lead to nodes. Each connection is forwarded by itself, so a port outlives the pods behind it.

use std::net::{Ipv4Addr, SocketAddr};

use k8s_openapi::api::core::v1::Pod;
use kube::ResourceExt;
use kube::api::Portforwarder;
use tokio::net::{TcpListener, TcpStream};

use super::{Namespace, is_ready};
use crate::error::{Error, Result};

impl Namespace {
    /// Opens a port for the rest of the process. It leads to a port of this pod, or of any node.
    pub(super) async fn tunnel(&self, pod: Option<String>, port: u16) -> Result<SocketAddr> {
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await?;
        let (address, namespace) = (listener.local_addr()?, self.clone());
        tokio::spawn(async move {
            while let Ok((local, _)) = listener.accept().await {
                // The client sees a failure as a closed connection.
                tokio::spawn(namespace.clone().relay(local, pod.clone(), port));
            }
        });
        Ok(address)
    }

    /// Fails with the cause if no tunnel would work.
    pub(super) async fn check_tunnels(&self, port: u16) -> Result {
        self.forward(None, port).await.map(|forwarder| forwarder.abort())
    }

    async fn relay(self, mut local: TcpStream, pod: Option<String>, port: u16) -> Result {
        local.set_nodelay(true)?;
        let mut forwarder = self.forward(pod, port).await?;
        let remote = forwarder.take_stream(port).ok_or(Error::NoNode)?;
        let ((mut from_client, mut to_client), (mut from_node, mut to_node)) =
            (local.split(), tokio::io::split(remote));
        tokio::select! {
            _ = tokio::io::copy(&mut from_client, &mut to_node) => {}
            _ = tokio::io::copy(&mut from_node, &mut to_client) => {}
        }
        forwarder.abort();
        Ok(())
    }

    async fn forward(&self, pod: Option<String>, port: u16) -> Result<Portforwarder> {
        let pods = match pod {
            Some(pod) => vec![pod],
            None => self.running_nodes().await?,
        };
        let mut failure = Error::NoNode;
        for pod in pods {
            match self.api::<Pod>().portforward(&pod, &[port]).await {
                Ok(forwarder) => return Ok(forwarder),
                Err(source) => failure = Error::Forward { pod, source: Box::new(source) },
            }
        }
        Err(failure)
    }

    /// Their names; those that are ready come first.
    async fn running_nodes(&self) -> Result<Vec<String>> {
        let mut pods = self.nodes().await?;
        pods.retain(|pod| {
            pod.status.as_ref().and_then(|it| it.phase.as_deref()) == Some("Running")
        });
        pods.sort_by_key(|pod| !is_ready(pod));
        Ok(pods.iter().map(ResourceExt::name_any).collect())
    }
}
