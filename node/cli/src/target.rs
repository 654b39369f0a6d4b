//! The database that the command line names: that of a namespace, or one at an address.

use std::env;

use stator_client::{Client, Endpoint};
use stator_console::AdminPorts;

use crate::error::{Error, Result};
use crate::kubernetes::Namespace;
use crate::options::Global;

impl Global {
    pub(crate) fn is_on_kubernetes(&self) -> bool {
        self.endpoint_url.is_none() && self.admin_address.is_empty()
    }

    pub(crate) async fn namespace(&self) -> Result<&Namespace> {
        if !self.is_on_kubernetes() {
            return Err(Error::NeedsKubernetes);
        }
        self.kubernetes.namespace().await
    }

    /// A client of the DynamoDB API.
    pub(crate) async fn client(&self) -> Result<Client> {
        if self.is_on_kubernetes() {
            return Ok(Client::new(self.namespace().await?.endpoint(&self.secret).await?)?);
        }
        let variable = |name| env::var(name).ok().filter(|value| !value.is_empty());
        let read = |path| std::fs::read(&path).map_err(Error::file(path));
        // The defaults are those with which `stator-node dev` works.
        Ok(Client::new(Endpoint {
            url: self.endpoint_url.clone().ok_or(Error::NeedsOption("--endpoint-url"))?,
            tunnel: None,
            authorities: variable("AWS_CA_BUNDLE").map(read).transpose()?,
            region: variable("AWS_REGION")
                .or(variable("AWS_DEFAULT_REGION"))
                .unwrap_or("us-east-1".to_owned()),
            access_key: variable("AWS_ACCESS_KEY_ID").unwrap_or("any".to_owned()),
            secret_key: variable("AWS_SECRET_ACCESS_KEY").unwrap_or("any".to_owned()),
            session_token: variable("AWS_SESSION_TOKEN"),
        })?)
    }

    pub(crate) async fn admin_ports(&self) -> Result<AdminPorts> {
        if self.is_on_kubernetes() {
            return self.namespace().await?.admin_ports().await;
        }
        if self.admin_address.is_empty() {
            return Err(Error::NeedsOption("--admin-address"));
        }
        let addresses = self
            .admin_address
            .iter()
            .map(|it| it.trim_start_matches("http://").trim_end_matches('/'));
        Ok(AdminPorts::fixed(addresses.map(|it| (it.to_owned(), it.to_owned())).collect()))
    }
}
