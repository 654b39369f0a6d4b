//! The options of `stator-node runner`.

use std::ffi::OsString;
use std::net::SocketAddr;
use std::path::PathBuf;

use clap::{Args, value_parser};

use super::{LogFormat, loopback};

pub(super) const EXAMPLES: &str = "\
Examples:
  stator-node runner --processes 4 -- python3 -m awslambdaric app.handler
  WEBHOOK_SECRET=whsec_… stator-node runner --listen 0.0.0.0:8080 -- ./bootstrap
Then give a trigger the target  http: {url: \"http://127.0.0.1:8080\"}";

/// Options of `stator-node runner`.
#[derive(Clone, Debug, Args)]
pub struct Runner {
    /// How many processes of the handler run
    #[arg(long, value_name = "N", default_value_t = 1, value_parser = value_parser!(u16).range(1..=1_000))]
    pub processes: u16,

    /// Address and port for calls, /healthz, /readyz and /metrics; port 0 takes a free one and prints it
    #[arg(long, value_name = "ADDR", default_value_t = loopback(8080))]
    pub listen: SocketAddr,

    /// How long a call may take. It also ends shortly before the timeoutSeconds of its trigger
    #[arg(long, value_name = "SECONDS", default_value_t = 900, value_parser = value_parser!(u16).range(1..=900))]
    pub timeout: u16,

    /// The name of the function. Keep that from AWS: Powertools begins its idempotency keys with it
    #[arg(long, value_name = "NAME", default_value = "function", env = "AWS_LAMBDA_FUNCTION_NAME")]
    pub function_name: String,

    /// Only copy this program with its libraries into a folder, from which it runs in any image
    #[arg(long, value_name = "DIR", exclusive = true)]
    pub install: Option<PathBuf>,

    /// How log lines on stderr look. RUST_LOG chooses which ones there are (default: info)
    #[arg(long, value_enum, default_value_t = LogFormat::Text)]
    pub log_format: LogFormat,

    /// The program of the handler, and its arguments
    #[arg(last = true, required_unless_present = "install", value_name = "COMMAND")]
    pub command: Vec<OsString>,
}
