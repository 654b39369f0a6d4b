//! `stator admin`.

use std::process::ExitCode;

use clap::Args;
use stator_admin_client::Client;
use stator_commands::AdminCli;
use stator_commands::options::AdminCommand;
use stator_console::AdminPorts;

use crate::error::{Error, Result};
use crate::options::Global;
use crate::output::{Output, document};

#[derive(Args)]
pub(crate) struct Options {
    /// The node to ask [default: the first that answers]
    #[arg(long = "node", id = "asked-node", global = true, value_name = "NAME")]
    node: Option<String>,
    #[command(subcommand)]
    command: AdminCommand,
}

pub(crate) async fn run(global: &Global, Options { node, command }: Options) -> Result<ExitCode> {
    let client = choose(&global.admin_ports().await?, node).await?;
    let target = match global.is_on_kubernetes() {
        true => global.kubernetes.in_hints(),
        false => format!("--admin-address {}", client.nodes.concat()),
    };
    let format: Option<fn(String) -> String> = match global.output {
        Output::Text => None,
        Output::Json => Some(std::convert::identity),
        Output::Yaml => Some(|json| document(&serde_json::from_str(&json).unwrap_or_default())),
    };
    Ok(AdminCli { client, target, format }.run(&command).await)
}

/// One node for the whole command, because some begin work on a node and follow it there.
async fn choose(ports: &AdminPorts, name: Option<String>) -> Result<Client> {
    let mut nodes = ports.each();
    if let Some(name) = name {
        return nodes.remove(&name).ok_or(Error::NotFound {
            kind: "node",
            name,
            known: nodes.into_keys().collect(),
        });
    }
    let mut failure = Error::NoNode;
    for node in nodes.into_values() {
        match node.status().await {
            Ok(_) => return Ok(node),
            Err(error) => failure = error.into(),
        }
    }
    Err(failure)
}
