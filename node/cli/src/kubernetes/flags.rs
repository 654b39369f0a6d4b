//! The flags of kubectl.

use std::path::PathBuf;
use std::time::Duration;

use clap::Args;
use kube::Config;
use kube::config::{AuthInfo, KubeConfigOptions, Kubeconfig};
use tokio::sync::OnceCell;

use super::Namespace;
use crate::error::Result;
use crate::options::duration;
use crate::output::quoted;

#[derive(Args)]
#[command(next_help_heading = "Options of kubectl")]
pub(crate) struct Flags {
    /// The namespace of the database [default: that of the context]
    #[arg(short, long, global = true, value_name = "NAME", conflicts_with = "endpoint_url")]
    namespace: Option<String>,
    /// The kubeconfig [default: $KUBECONFIG, or ~/.kube/config]
    #[arg(long, global = true, value_name = "FILE")]
    kubeconfig: Option<PathBuf>,
    /// Its context
    #[arg(
        long = "context",
        id = "kube-context",
        global = true,
        value_name = "NAME",
        conflicts_with = "endpoint_url"
    )]
    context: Option<String>,
    /// Its cluster
    #[arg(
        long = "cluster",
        id = "kube-cluster",
        global = true,
        value_name = "NAME",
        hide_short_help = true
    )]
    pub(crate) cluster: Option<String>,
    /// Its user
    #[arg(long, global = true, value_name = "NAME", hide_short_help = true)]
    user: Option<String>,
    /// Act as this user
    #[arg(long = "as", global = true, value_name = "USER", hide_short_help = true)]
    as_user: Option<String>,
    /// And in these groups
    #[arg(long, global = true, value_name = "GROUP", requires = "as_user", hide_short_help = true)]
    as_group: Vec<String>,
    /// The address of the API server
    #[arg(short, long, global = true, value_name = "URL", hide_short_help = true)]
    server: Option<http::Uri>,
    /// A bearer token for it
    #[arg(long, global = true, hide_short_help = true)]
    token: Option<String>,
    /// Do not check its certificate
    #[arg(long, global = true, hide_short_help = true)]
    insecure_skip_tls_verify: bool,
    /// How long it may be silent
    #[arg(long, global = true, value_name = "TIME", value_parser = duration, hide_short_help = true)]
    request_timeout: Option<Duration>,
    #[arg(skip)]
    connected: OnceCell<Namespace>,
}

impl Flags {
    pub(crate) async fn namespace(&self) -> Result<&Namespace> {
        self.connected.get_or_try_init(|| self.connect()).await
    }

    /// Those that choose the database, for a command in a hint.
    pub(crate) fn in_hints(&self) -> String {
        let file = self.kubeconfig.as_ref().map(|path| path.display().to_string());
        let all = [
            ("kubeconfig", &file),
            ("context", &self.context),
            ("cluster", &self.cluster),
            ("namespace", &self.namespace),
        ];
        let given = all
            .into_iter()
            .filter_map(|(flag, value)| Some(format!("--{flag} {}", quoted(value.as_ref()?))));
        given.collect::<Vec<_>>().join(" ")
    }

    async fn connect(&self) -> Result<Namespace> {
        let mut config = self.read().await?;
        if let Some(token) = &self.token {
            config.auth_info =
                AuthInfo { token: Some(token.clone().into()), ..AuthInfo::default() };
        }
        if self.as_user.is_some() {
            config.auth_info.impersonate = self.as_user.clone();
            config.auth_info.impersonate_groups = Some(self.as_group.clone());
        }
        config.cluster_url = self.server.clone().unwrap_or(config.cluster_url);
        config.accept_invalid_certs |= self.insecure_skip_tls_verify;
        config.read_timeout = self.request_timeout.filter(|it| !it.is_zero());
        config.connect_timeout = config.read_timeout.or(config.connect_timeout);
        let name = self.namespace.clone().unwrap_or_else(|| config.default_namespace.clone());
        Ok(Namespace { client: config.try_into()?, name })
    }

    async fn read(&self) -> Result<Config> {
        let file = match (&self.kubeconfig, &self.context) {
            (Some(path), _) => Kubeconfig::read_from(path)?,
            (None, Some(_)) => Kubeconfig::read()?,
            (None, None) => match Kubeconfig::read() {
                Ok(file) => file,
                Err(error) => {
                    return Ok(self
                        .server
                        .clone()
                        .map(Config::new)
                        .or(Config::incluster().ok())
                        .ok_or(error)?);
                }
            },
        };
        let chosen = KubeConfigOptions {
            context: self.context.clone(),
            cluster: self.cluster.clone(),
            user: self.user.clone(),
        };
        Ok(Config::from_custom_kubeconfig(file, &chosen).await?)
    }
}
