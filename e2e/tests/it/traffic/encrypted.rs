//! A node on an encrypted directory. `dev` does not encrypt, so it is the only member of a cluster.

use std::fs;
use std::net::Ipv4Addr;
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::sync::Mutex;

use serde_json::json;
use stator_e2e::client::ACCESS_KEY;
use stator_e2e::cluster::{CLUSTER, free_addresses};
use stator_e2e::site::binary;
use tempfile::TempDir;
use tokio::process::Command;

/// The addresses of processes that have ended: there are thousands in a run.
static FREE: Mutex<Vec<Ipv4Addr>> = Mutex::new(Vec::new());

/// The address, the configuration and the root key of one process. The key is the same for all.
#[derive(Debug)]
pub(super) struct Member {
    address: Ipv4Addr,
    folder: TempDir,
}

impl Member {
    pub(super) fn new(data: &Path) -> Self {
        let free = FREE.lock().expect("no thread has panicked").pop();
        let address = free.or_else(|| free_addresses(1).pop()).expect("there is one");
        let member = Self { address, folder: tempfile::tempdir().expect("there is room") };
        let (keys, port) = (member.folder.path().join("root"), |port| format!("{address}:{port}"));
        let configuration = json!({
            "cluster": {"id": CLUSTER, "initialNodes": ["node"]},
            "node": {"name": "node"},
            "data": data,
            "listen": {"client": port(17_400), "peer": port(17_401), "admin": port(17_402)},
            "shutdownDelaySeconds": 0,
            "encryption": {"keys": [{"name": "cluster", "folder": keys}]},
        });
        fs::create_dir(&keys).expect("there is room");
        fs::write(keys.join("1"), "5a".repeat(32)).expect("there is room");
        fs::write(member.folder.path().join("secret"), ACCESS_KEY.1).expect("there is room");
        fs::write(member.configuration(), configuration.to_string()).expect("there is room");
        member
    }

    pub(super) fn configuration(&self) -> PathBuf {
        self.folder.path().join("node.yaml")
    }

    /// The directory may be from before it had one. If this fails, as when the process dies, so do the requests.
    pub(super) async fn put_access_key(&self) {
        let secret = fs::File::open(self.folder.path().join("secret")).expect("it was written");
        let mut command = Command::new(binary());
        command.args(["admin", "--config"]).arg(self.configuration());
        command.args(["access-key", "put", ACCESS_KEY.0, "--secret-from-stdin"]).stdin(secret);
        let status = command.stdout(Stdio::null()).stderr(Stdio::null()).status().await;
        status.expect("the binary can be started");
    }
}

impl Drop for Member {
    fn drop(&mut self) {
        if let Ok(mut free) = FREE.lock() {
            free.push(self.address);
        }
    }
}
