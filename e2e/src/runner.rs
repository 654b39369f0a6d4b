//! `stator-node runner` as a process of a test.

use std::ffi::OsStr;
use std::process::Stdio;

use tokio::io::{AsyncBufReadExt as _, BufReader};
use tokio::process::{Child, Command};

use crate::site::binary;

/// A secret that signs calls.
pub const WEBHOOK_SECRET: &str = "whsec_MDEyMzQ1Njc4OTAxMjM0NTY3ODkwMTIzNDU2Nzg5";

/// A runner that is killed when this is dropped.
#[derive(Debug)]
pub struct Runner {
    /// Its process.
    pub process: Child,
    /// Where it takes calls.
    pub url: String,
}

impl Runner {
    /// The command with these options, for this handler.
    pub fn command(options: &str, handler: &[impl AsRef<OsStr>]) -> Command {
        let mut command = Command::new(binary());
        command.arg("runner").args(options.split_whitespace()).arg("--").args(handler);
        command.env_remove("WEBHOOK_SECRET").kill_on_drop(true);
        command
    }

    /// Returns once it listens.
    ///
    /// # Panics
    /// If it does not.
    pub async fn start(command: &mut Command) -> Self {
        let mut process = command.stdout(Stdio::piped()).spawn().expect("it is built");
        let mut lines = BufReader::new(process.stdout.take().expect("it is a pipe")).lines();
        let line = lines.next_line().await.ok().flatten().expect("it starts");
        // Its handlers write there too.
        tokio::spawn(async move { while let Ok(Some(_)) = lines.next_line().await {} });
        Self { process, url: line.rsplit(' ').next().unwrap_or_default().to_owned() }
    }
}
