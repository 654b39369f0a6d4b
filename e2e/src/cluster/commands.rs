//! The commands that an operator runs beside a member: `stator-node admin` and `stator-node recover`.

use std::process::Stdio;

use tokio::io::AsyncWriteExt;
use tokio::process::Command;

use super::{Cluster, READY_LIMIT};
use crate::site::binary;
use crate::wait::eventually;

impl Cluster {
    /// Runs `stator-node recover` on the files of a member that does not run. What it says: an error if it failed.
    ///
    /// # Errors
    /// What it complains of.
    ///
    /// # Panics
    /// If it cannot be started.
    pub async fn recover(&self, at: usize, arguments: &[&str]) -> Result<String, String> {
        let config = self.data(at).with_file_name("node.yaml");
        let mut command = Command::new(binary());
        command.arg("recover").arg("--config").arg(config).args(arguments);
        let output = command.output().await.expect("the binary can be started");
        let text = |bytes: Vec<u8>| String::from_utf8(bytes).expect("is text");
        if output.status.success() { Ok(text(output.stdout)) } else { Err(text(output.stderr)) }
    }

    /// Has the cluster accept a new access key, id and secret, and waits until all members do.
    ///
    /// # Panics
    /// If it fails.
    pub async fn put_access_key(&self, (id, secret): (&str, &str)) {
        let mut command = self.admin_command(0);
        command.args(["access-key", "put", id, "--secret-from-stdin"]).stdin(Stdio::piped());
        let mut child = command.spawn().expect("the binary can be started");
        let mut input = child.stdin.take().expect("standard input is a pipe");
        input.write_all(secret.as_bytes()).await.expect("it is read");
        drop(input);
        assert!(child.wait().await.is_ok_and(|status| status.success()), "{id} is not accepted");
        for at in 0..self.size() {
            let what = format!("node {at} to know {id}");
            eventually(&what, READY_LIMIT, async || {
                let known = self.admin(at, "access-key list").await;
                known.to_string().contains(id).then_some(())
            })
            .await;
        }
    }

    /// What `stator-node admin` says at a member, as JSON; null if nothing but that it is done.
    ///
    /// # Panics
    /// If it fails.
    pub async fn admin(&self, at: usize, ask: &str) -> serde_json::Value {
        self.try_admin(at, ask).await.unwrap_or_else(|error| panic!("{error}"))
    }

    /// As [`admin`](Self::admin).
    ///
    /// # Errors
    /// What it complains of, if it fails.
    pub async fn try_admin(&self, at: usize, ask: &str) -> Result<serde_json::Value, String> {
        answer(self.admin_command(at), ask).await
    }

    /// What it prints for a person.
    ///
    /// # Panics
    /// If it fails.
    pub async fn admin_text(&self, at: usize, ask: &str) -> String {
        let output = self.admin_cli(at).args(ask.split_whitespace()).output().await;
        let output = output.expect("the binary can be started");
        assert!(output.status.success(), "{output:?}");
        String::from_utf8(output.stdout).expect("is text")
    }

    fn admin_command(&self, at: usize) -> Command {
        let mut command = self.admin_cli(at);
        command.arg("--json");
        command
    }

    /// `stator-node admin` as a person beside the member says it.
    pub fn admin_cli(&self, at: usize) -> Command {
        let mut command = Command::new(binary());
        command.args(["admin", "--config"]);
        command.arg(self.data(at).with_file_name("node.yaml"));
        command
    }
}

/// What `stator-node admin` says of a node at this address, as JSON; null if nothing but that it is done.
///
/// # Panics
/// If it fails.
pub async fn admin(address: &str, ask: &str) -> serde_json::Value {
    try_admin(address, ask).await.unwrap_or_else(|error| panic!("{error}"))
}

/// As [`admin`].
///
/// # Errors
/// What it complains of, if it fails.
pub async fn try_admin(address: &str, ask: &str) -> Result<serde_json::Value, String> {
    let mut command = Command::new(binary());
    command.args(["admin", "--json", "--address", address]);
    answer(command, ask).await
}

async fn answer(mut command: Command, ask: &str) -> Result<serde_json::Value, String> {
    let output = command.args(ask.split_whitespace()).output().await;
    let output = output.expect("the binary can be started");
    if !output.status.success() {
        return Err(String::from_utf8_lossy(&output.stderr).into_owned());
    }
    if output.stdout.is_empty() {
        return Ok(serde_json::Value::Null);
    }
    Ok(serde_json::from_slice(&output.stdout).expect("is JSON"))
}
