//! Keys in Vault, and behind a KMS plugin of Kubernetes. `make check` leaves it out, for both have to be installed first:
//! `.ci/accept key-services` does that.

use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::time::Duration;
use std::{env, fs};

use base64::Engine as _;
use base64::prelude::BASE64_URL_SAFE_NO_PAD;
use serde_json::{Value, json};
use stator_e2e::cluster::{Cluster, free_addresses};
use stator_e2e::encryption::{assert_readable, make_table_under, until_all_report};
use stator_e2e::run::{cases, evidence};
use stator_e2e::scripted::Scripted;
use stator_e2e::wait::until_ok;
use stator_e2e::writers::{Writers, put};
use tempfile::TempDir;
use tokio::process::{Child, Command};

const LIMIT: Duration = Duration::from_secs(60);
const WRITES_A_SECOND: u32 = 5;

fn program(name: &str) -> Command {
    let folder = env::var_os("STATOR_KEY_SERVICES")
        .expect("STATOR_KEY_SERVICES names the folder of the programs");
    let mut command = Command::new(PathBuf::from(folder).join(name));
    command.kill_on_drop(true).env_clear().stdout(Stdio::null());
    command
}

async fn cluster_with(key: Value) -> Cluster {
    let encryption = json!({"keys": [key], "checkEvery": "1s"});
    Cluster::start_configured(3, &format!("shutdownDelaySeconds: 0\nencryption: {encryption}\n"))
        .await
}

/// A Vault with TLS and the key `stator`. Nodes get a token that may do nothing but encrypt and decrypt with that.
struct Vault {
    server: Child,
    folder: TempDir,
    address: String,
}

impl Vault {
    async fn start() -> Self {
        let folder = tempfile::tempdir().expect("there is room");
        let host = *free_addresses(1).first().expect("there is one");
        let mut server = program("vault");
        server.args([
            "server",
            "-dev-tls",
            "-dev-no-store-token",
            "-dev-root-token-id=root",
            "-dev-tls-cert-dir=.",
            "-log-level=error",
        ]);
        server.args([format!("-dev-listen-address={host}:17400"), format!("-dev-tls-san={host}")]);
        let server = server
            .current_dir(&folder)
            .env("HOME", folder.path())
            .spawn()
            .expect("it can be started");
        let vault = Self { server, folder, address: format!("https://{host}:17400") };
        until_ok(LIMIT, async || vault.try_run("secrets enable transit").await).await;
        let policy = ["encrypt", "decrypt"]
            .map(|it| format!("path \"transit/{it}/stator\" {{ capabilities = [\"update\"] }}\n"));
        fs::write(vault.file("policy.hcl"), policy.concat()).expect("there is room");
        vault.run("write -f transit/keys/stator").await;
        vault.run("policy write stator policy.hcl").await;
        vault.new_token().await;
        vault
    }

    async fn new_token(&self) -> String {
        self.new_token_with("-ttl=24h").await
    }

    async fn new_token_with(&self, option: &str) -> String {
        let token = self.run(&format!("token create -policy=stator -field=token {option}")).await;
        fs::write(self.file("token"), format!("{token}\n")).expect("there is room");
        token
    }

    /// The entry of `encryption.keys` for its key.
    fn key(&self, login: &Value) -> Value {
        let (token, authority) = (self.file("token"), self.file("vault-ca.pem"));
        let key = json!({"address": self.address, "key": "stator", "tokenFile": token, "login": login, "authority": authority});
        json!({"name": "vault", "vault": key})
    }

    /// Waits until a token that is made now, with this lifetime, has ended.
    async fn outlive(&self, lifetime: &str) {
        let token = self.run(&format!("token create -field=token -ttl={lifetime}")).await;
        until_ok(LIMIT, async || match self.try_run(&format!("token lookup {token}")).await {
            Ok(_) => Err("the token is still valid".to_owned()),
            Err(_) => Ok(()),
        })
        .await;
    }

    /// Fails unless the nodes take a new version of the key, and start again.
    async fn assert_is_reached(&self, cluster: &mut Cluster) {
        self.run("write -f transit/keys/stator/rotate").await;
        until_all_report(cluster, r#"stator_encryption_key_info{key="vault",version="v2"} 1"#)
            .await;
        cluster.kill_all().await;
        cluster.start_all_again().await;
        assert_readable(&cluster.retrying_client(), "cards").await;
        cluster.assert_sound();
    }

    fn file(&self, name: &str) -> PathBuf {
        self.folder.path().join(name)
    }

    async fn run(&self, command: &str) -> String {
        self.try_run(command).await.expect(command)
    }

    async fn try_run(&self, arguments: &str) -> Result<String, String> {
        let mut command = program("vault");
        command
            .args(arguments.split(' '))
            .current_dir(&self.folder)
            .env("HOME", self.folder.path())
            .stdout(Stdio::piped());
        command.envs([
            ("VAULT_ADDR", &*self.address),
            ("VAULT_TOKEN", "root"),
            ("VAULT_CACERT", "vault-ca.pem"),
        ]);
        let output = command.output().await.expect("it can be started");
        let text = |bytes| String::from_utf8_lossy(bytes).into_owned();
        if output.status.success() { Ok(text(&output.stdout)) } else { Err(text(&output.stderr)) }
    }

    async fn signal(&self, name: &str) {
        let id = self.server.id().expect("it runs").to_string();
        let sent = Command::new("sh").args(["-c", "kill -s $0 $1", name, &id]).status().await;
        assert!(sent.is_ok_and(|status| status.success()));
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn nodes_serve_while_vault_is_away_and_follow_its_keys_and_tokens() {
    let vault = Vault::start().await;
    let first_token = vault.new_token().await;
    let mut cluster = cluster_with(vault.key(&Value::Null)).await;
    let client = cluster.retrying_client();
    make_table_under(&client, "before", "vault").await;

    vault.signal("STOP").await;
    until_all_report(&cluster, r#"stator_encryption_key_up{key="vault"} 0"#).await;
    let without_retries = cluster.client_in_turn(LIMIT);
    let writers =
        Writers::begin(WRITES_A_SECOND, move |at| put(&without_retries, "before", (at + 2, 0), 1));
    let (minutes, mut failed) = (cases(1), 0);
    for _ in 0..minutes {
        failed += writers.next(60 * u64::from(WRITES_A_SECOND)).await.failed;
    }
    drop(writers);
    assert_eq!(failed, 0);
    make_table_under(&client, "meanwhile", "vault").await;
    cluster.kill(0).await;
    let refusal = cluster.site(0).refused_start().await;
    assert!(refusal.contains(r#"the key "vault" cannot be used"#), "{refusal}");
    vault.signal("CONT").await;
    cluster.start_again(0).await;

    vault.new_token().await;
    vault.run(&format!("token revoke {first_token}")).await;
    vault.run("write -f transit/keys/stator/rotate").await;
    until_all_report(&cluster, r#"stator_encryption_key_info{key="vault",version="v2"} 1"#).await;
    vault.run("write transit/keys/stator/config min_decryption_version=2").await;
    cluster.kill_all().await;
    cluster.start_all_again().await;
    for table in ["before", "meanwhile"] {
        assert_readable(&client, table).await;
    }
    assert!(!cluster.site(0).log().contains(&first_token));
    evidence("vault", &[("minutes_without_vault", &minutes), ("failed_writes", &failed)]);
    cluster.assert_sound();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn nodes_renew_a_token_that_would_have_ended() {
    let vault = Vault::start().await;
    vault.new_token_with("-period=15s").await;
    let mut cluster = cluster_with(vault.key(&Value::Null)).await;
    make_table_under(&cluster.retrying_client(), "cards", "vault").await;
    vault.outlive("30s").await;
    vault.assert_is_reached(&mut cluster).await;
}

/// Vault leaves the signature to the API server.
fn service_account_token() -> String {
    let claims = json!({
        "sub": "system:serviceaccount:shop:stator-nodes",
        "aud": ["vault"],
        "kubernetes.io": {"namespace": "shop", "serviceaccount": {"name": "stator-nodes", "uid": "1"}},
    });
    let parts = [json!({"alg": "RS256"}), claims, json!("signature")];
    parts.map(|part| BASE64_URL_SAFE_NO_PAD.encode(part.to_string())).join(".")
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn nodes_log_in_by_kubernetes_and_again_when_their_token_can_be_renewed_no_more() {
    let api_server = Scripted::start(|_| {
        let user = json!({"username": "system:serviceaccount:shop:stator-nodes", "uid": "1"});
        let status = json!({"authenticated": true, "user": user, "audiences": ["vault"]});
        (201, json!({"status": status}).to_string())
    })
    .await;
    let (vault, host) = (Vault::start().await, api_server.address);
    vault.run("auth enable kubernetes").await;
    let config = format!(
        "kubernetes_host=http://{host} disable_local_ca_jwt=true kubernetes_ca_cert=@vault-ca.pem"
    );
    vault.run(&format!("write auth/kubernetes/config {config}")).await;
    vault
        .run(
            "write auth/kubernetes/role/shop bound_service_account_names=stator-nodes \
             bound_service_account_namespaces=shop audience=vault token_policies=stator token_ttl=10s token_max_ttl=20s",
        )
        .await;
    fs::write(vault.file("token"), service_account_token()).unwrap();
    let mut cluster = cluster_with(vault.key(&json!({"role": "shop"}))).await;
    make_table_under(&cluster.retrying_client(), "cards", "vault").await;
    vault.outlive("30s").await;
    // Meanwhile each node has made some hundred calls.
    let logins = api_server.requests_with("tokenreviews").len();
    assert!((2 * cluster.size()..10 * cluster.size()).contains(&logins), "{logins}");
    vault.assert_is_reached(&mut cluster).await;

    vault.run("delete auth/kubernetes/role/shop").await;
    cluster.kill(0).await;
    let refusal = cluster.site(0).refused_start().await;
    assert!(refusal.contains(r#"the login as "shop" at auth/kubernetes"#), "{refusal}");
    evidence("vault-login", &[("seconds", &30), ("maximum_lifetime", &20), ("logins", &logins)]);
}

fn plugin(socket: &Path) -> Child {
    let _ = fs::remove_file(socket);
    program("kms-plugin")
        .arg(socket)
        .arg(socket.with_file_name("id"))
        .spawn()
        .expect("it can be started")
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn nodes_follow_the_keys_of_a_plugin_and_wait_for_it_when_they_start() {
    let folder = tempfile::tempdir().unwrap();
    let (socket, id) = (folder.path().join("kms.sock"), folder.path().join("id"));
    fs::write(&id, "first").unwrap();
    let mut running = plugin(&socket);
    let mut cluster = cluster_with(json!({"name": "kms", "plugin": socket})).await;
    let client = cluster.retrying_client();
    make_table_under(&client, "cards", "kms").await;
    // It answers with errors.
    fs::remove_file(&id).unwrap();
    until_all_report(&cluster, r#"stator_encryption_key_up{key="kms"} 0"#).await;
    assert_readable(&client, "cards").await;
    fs::write(&id, "second").unwrap();
    until_all_report(&cluster, r#"stator_encryption_key_info{key="kms",version="second"} 1"#).await;

    cluster.kill_all().await;
    running.kill().await.unwrap();
    let log = cluster.site(0).path().join("stderr.log");
    let late = async {
        until_ok(LIMIT, async || {
            let is_waiting = fs::read_to_string(&log).unwrap().contains("asking again");
            is_waiting.then_some(()).ok_or_else(|| "the node does not wait".to_owned())
        })
        .await;
        plugin(&socket)
    };
    let (_running, ()) = tokio::join!(late, cluster.start_all_again());
    assert_readable(&client, "cards").await;
    evidence("kms-plugin", &[("versions_of_a_plugin's_key", &2)]);
    cluster.assert_sound();
}
