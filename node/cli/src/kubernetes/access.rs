//! The two APIs of a database, with the credentials that the user may read in its namespace.

use std::collections::BTreeMap;
use std::time::Duration;

use k8s_openapi::api::core::v1::{ConfigMap, Secret};
use k8s_openapi::jiff::Timestamp;
use k8s_openapi::jiff::tz::TimeZone;
use kube::ResourceExt;
use stator_admin_client::Tls;
use stator_client::Endpoint;
use stator_console::AdminPorts;
use stator_operator::authority::Authority;
use stator_operator::names;
use tokio::sync::watch;
use url::Url;

use super::Namespace;
use crate::error::{Error, Result};

/// How often to look for new nodes.
const NODES_EVERY: Duration = Duration::from_secs(15);

fn text(secret: &Secret, name: &str) -> Option<String> {
    String::from_utf8(secret.data.as_ref()?.get(name)?.0.clone()).ok()
}

impl Namespace {
    /// The DynamoDB API, with the access key in this Secret.
    pub(crate) async fn endpoint(&self, secret: &str) -> Result<Endpoint> {
        let pool = self.pool().await?;
        let found = self.api::<Secret>().get_opt(secret).await?.unwrap_or_default();
        let field = |name| text(&found, name).ok_or_else(|| Error::NoAccessKey(secret.to_owned()));
        let (access_key, secret_key) =
            (field(names::ACCESS_KEY_ID)?, field(names::SECRET_ACCESS_KEY)?);
        let url = pool.status.and_then(|status| Url::parse(&status.endpoint?).ok());
        let (port, mut url) = url.as_ref().and_then(Url::port).zip(url).ok_or(Error::NoNode)?;
        let authorities = match url.scheme() {
            "https" => self.api::<ConfigMap>().get_opt(names::CLIENT_AUTHORITY).await?,
            _ => None,
        };
        self.check_tunnels(port).await?;
        let tunnel = self.tunnel(None, port).await?;
        url.set_port(Some(tunnel.port())).map_err(|()| Error::NoNode)?;
        Ok(Endpoint {
            url,
            tunnel: Some(tunnel),
            authorities: authorities.and_then(|it| Some(it.data?.remove("ca.crt")?.into_bytes())),
            region: field("AWS_REGION")?,
            access_key,
            secret_key,
            session_token: None,
        })
    }

    /// The admin API of each node.
    pub(crate) async fn admin_ports(&self) -> Result<AdminPorts> {
        let tls = self.certificate().await?;
        self.check_tunnels(names::ADMIN_PORT).await?;
        let (namespace, mut opened) = (self.clone(), BTreeMap::new());
        let (sender, nodes) = watch::channel(self.admin_tunnels(&mut opened).await?);
        tokio::spawn(async move {
            while tokio::time::timeout(NODES_EVERY, sender.closed()).await.is_err() {
                if let Ok(nodes) = namespace.admin_tunnels(&mut opened).await {
                    sender.send_replace(nodes);
                }
            }
        });
        Ok(AdminPorts { nodes, tls: Some(tls) })
    }

    /// It exists only in this process.
    async fn certificate(&self) -> Result<Tls> {
        let cluster = self.pool().await?.status.and_then(|it| it.cluster).ok_or(Error::NoNode)?;
        let secret = self.api::<Secret>().get(names::AUTHORITY).await?;
        let file = |name| text(&secret, name).unwrap_or_default();
        let trusted = ["ca.crt", "next.crt", "previous.crt"].map(file).concat();
        let today = Timestamp::now().to_zoned(TimeZone::UTC).date();
        Ok(Authority::read(&cluster, file("ca.crt"), &file("ca.key"))?.client(
            "kubectl-stator",
            &trusted,
            today,
        )?)
    }

    /// Those of the nodes that there are now.
    async fn admin_tunnels(
        &self,
        opened: &mut BTreeMap<String, String>,
    ) -> Result<BTreeMap<String, String>> {
        let nodes: Vec<_> = self.nodes().await?.iter().map(ResourceExt::name_any).collect();
        for node in &nodes {
            if !opened.contains_key(node) {
                let port = self.tunnel(Some(node.clone()), names::ADMIN_PORT).await?.port();
                // The certificates of nodes have this name.
                opened.insert(node.clone(), format!("localhost:{port}"));
            }
        }
        Ok(opened.clone().into_iter().filter(|(node, _)| nodes.contains(node)).collect())
    }
}
