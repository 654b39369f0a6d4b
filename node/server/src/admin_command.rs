//! `stator-node admin`: finds the node that the command line names, and runs the command there.

use std::process::ExitCode;
use std::sync::Arc;
use std::time::Duration;

use stator_admin_client::{Client, Tls};
use stator_commands::AdminCli;
use stator_commands::options::AdminCommand;
use stator_commands::output::fail;

use crate::cli::{Admin, loopback};
use crate::config::{self, Config};
use crate::greeting::reachable;
use crate::peer;

/// How long it may take to be connected: there is no other node to try.
const CONNECT_TIME: Duration = Duration::from_secs(20);

#[derive(Debug, thiserror::Error)]
enum Error {
    #[error(transparent)]
    Config(#[from] config::Error),
    #[error(transparent)]
    Tls(#[from] peer::TlsError),
}

/// Carries out the command line.
pub(crate) fn run(options: &Admin) -> ExitCode {
    match (tokio::runtime::Builder::new_current_thread().enable_all().build(), connect(options)) {
        (Ok(runtime), Ok(cli)) => runtime.block_on(cli.run(&options.command)),
        (Err(error), _) => fail(&error),
        (_, Err(error)) => fail(&error),
    }
}

fn connect(options: &Admin) -> Result<AdminCli, Error> {
    let read = |file| Config::read(file, &config::environment);
    let config = options.config.as_deref().map(read).transpose()?;
    let default = loopback(if options.command == AdminCommand::Reset { 8000 } else { 9000 });
    let own = config.as_ref().map_or(default, |config| reachable(config.listen.admin));
    let named = options.address.as_deref();
    let named = named.map(|it| it.trim_start_matches("http://").trim_end_matches('/').to_owned());
    let address = named.unwrap_or_else(|| own.to_string());
    let file = options.config.as_ref().map(|file| format!("--config {} ", file.display()));
    let target = format!("{}--address {address}", file.unwrap_or_default());
    let tls = config.map_or(Ok(None), tls)?;
    let client = Client { nodes: vec![address], tls, connect_time: CONNECT_TIME };
    Ok(AdminCli { client, target, format: options.json.then_some(std::convert::identity) })
}

/// The certificates of the node whose configuration this is, if it has any.
fn tls(Config { tls, cluster, node, .. }: Config) -> Result<Option<Tls>, Error> {
    let Some(tls) = tls else { return Ok(None) };
    let opened = peer::Tls::open(tls.files(), &cluster.id, &node.name)?;
    let config = Arc::clone(&opened.current().client);
    Ok(Some(Tls { config, cluster: format!("{:032x}", u128::from_be_bytes(cluster.id)) }))
}
