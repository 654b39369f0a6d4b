//! No typing error in a setting that reaches a library ends a node.
//!
//! Each setting names a server of the test, which refuses all requests. No error changes the host.

use std::fs;
use std::net::SocketAddr;
use std::path::Path;

use serde_json::json;
use stator_e2e::certificates::Authority;
use stator_e2e::client::make_table;
use stator_e2e::cluster::{Cluster, free_addresses};
use stator_e2e::random::{Random, seed};
use stator_e2e::run::cases;
use stator_e2e::site::Site;
use stator_e2e::wait::eventually;
use stator_e2e::writers::{PK, SK};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpListener;

use super::{CONFIGURATION, LIMIT, id};
use crate::backups::{Rounds, enable_recovery, write};

/// What comes along when a value is pasted, quoted, or read from a file.
const ENDINGS: [&str; 16] = [
    "\n", "\r\n", " ", "\t", ",", ";", "\"", "'", ">", "}", "\\", ":", "%", "\u{a0}", "\u{201d}",
    "/ #",
];
const PORTS: [&str; 6] = ["90000", "PORT", "${PORT}", "<port>", ":1", "-1"];

/// An option or a variable with its right value. That of an option that begins with `@` goes into a file.
type Setting = (&'static str, String);

async fn refusing_server() -> SocketAddr {
    let listener = TcpListener::bind((free_addresses(1)[0], 0)).await.unwrap();
    let address = listener.local_addr().unwrap();
    tokio::spawn(async move {
        while let Ok((mut stream, _)) = listener.accept().await {
            tokio::spawn(async move {
                let _ = stream.read(&mut [0; 8192]).await;
                let refusal = b"HTTP/1.1 403 -\r\nconnection: close\r\ncontent-length: 0\r\n\r\n";
                let _ = stream.write_all(refusal).await;
            });
        }
    });
    address
}

fn mistyped(random: &mut Random, value: &str, server: SocketAddr) -> String {
    let port = format!(":{}", server.port());
    match random.below(3) {
        0 if value.contains(&port) => value.replace(&port, &format!(":{}", random.pick(&PORTS))),
        // A file that was cut off.
        1 if value.len() > 200 => value[..random.index(value.len())].to_owned(),
        _ => format!("{value}{}", random.pick(&ENDINGS)),
    }
}

/// Commands with their settings. One without a name is an argument.
fn commands(server: SocketAddr) -> Vec<(&'static str, Vec<Setting>)> {
    let (url, pem) = (format!("http://{server}"), Authority::new().pem());
    let store = |uri: &str, credentials: &[(&'static str, &str)]| {
        let settings = [
            ("", uri),
            ("--endpoint", &url),
            ("--region", "us-east-1"),
            ("@--ca-certificate", &pem),
        ];
        let settings =
            settings.iter().chain(credentials).map(|(name, value)| (*name, (*value).to_owned()));
        ("object-store put default --credentials-from-env", settings.collect())
    };
    let google = json!({"gcs_base_url": url, "disable_oauth": true, "client_email": "", "private_key": "", "private_key_id": ""});
    let point = "MKBCTNIcKUSDii11ySs3526iDZ8AiTo7Tu6KPAqv7D4";
    let keys = json!({"keys": [{"kty": "EC", "crv": "P-256", "x": point, "y": point}]});
    let policy = json!({"Version": "2012-10-17", "Statement": [{"Effect": "Allow", "Action": "dynamodb:*", "Resource": "*"}]});
    vec![
        store(
            "s3://b/p",
            &[
                ("AWS_ACCESS_KEY_ID", "id"),
                ("AWS_SECRET_ACCESS_KEY", "s"),
                ("AWS_SESSION_TOKEN", "t"),
            ],
        ),
        store(
            "az://b/p",
            &[("AZURE_STORAGE_ACCOUNT_NAME", "account"), ("AZURE_STORAGE_ACCOUNT_KEY", "a2V5")],
        ),
        store(
            "az://b/p",
            &[("AZURE_STORAGE_ACCOUNT_NAME", "account"), ("AZURE_STORAGE_SAS_KEY", "sv=1&sig=a")],
        ),
        store("gs://b/p", &[("GOOGLE_SERVICE_ACCOUNT_KEY", &google.to_string())]),
        (
            "region put",
            vec![
                ("", "eu-west-1".into()),
                ("", id(2)),
                ("", server.to_string()),
                ("@--ca-certificate", pem.clone()),
            ],
        ),
        (
            "access-key role the-role-of-the-shop",
            vec![
                ("--name", "shop".into()),
                ("--issuer", url.clone()),
                ("--audience", "stator".into()),
                ("--subject", "web".into()),
                ("@--keys", keys.to_string()),
                ("@--policy", policy.to_string()),
            ],
        ),
    ]
}

/// Runs a command, and returns what it has printed.
async fn run(cluster: &Cluster, words: &str, settings: &[Setting], folder: &Path) -> String {
    let mut command = cluster.admin_cli(0);
    command.env_clear().args(words.split(' '));
    for (name, value) in settings {
        if let Some(option) = name.strip_prefix('@') {
            fs::write(folder.join(option), value).unwrap();
            command.arg(option).arg(folder.join(option));
        } else if name.starts_with(char::is_uppercase) {
            command.env(name, value);
        } else {
            command.args(Some(name).filter(|name| !name.is_empty())).arg(value);
        }
    }
    let output = command.output().await.unwrap();
    assert!(matches!(output.status.code(), Some(0..=2)), "{output:?}");
    String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn no_typing_error_in_a_store_a_region_or_a_role_ends_a_node() {
    let (seed, server, folder) = (seed(), refusing_server().await, tempfile::tempdir().unwrap());
    println!("STATOR_SEED={seed}");
    let (mut random, commands) = (Random::new(seed), commands(server));
    let mut cluster = Cluster::start_as(&id(1), 1, CONFIGURATION).await;
    for (words, settings) in &commands {
        let said = run(&cluster, words, settings, folder.path()).await;
        assert!(
            !said.starts_with("stator-node:") && !said.starts_with("error:"),
            "{words}: {said}"
        );
    }
    let client = cluster.retrying_client();
    make_table(&client, "orders", PK, Some(SK)).await;
    enable_recovery(&client, "orders").await;
    for round in 0..cases(200) {
        let (words, mut settings) = random.pick(&commands).clone();
        let at = random.index(settings.len());
        settings[at].1 = mistyped(&mut random, &settings[at].1, server);
        println!("{words} {:?}", settings[at]);
        run(&cluster, words, &settings, folder.path()).await;
        if words.starts_with("region") {
            cluster.admin(0, "region list").await;
        }
        cluster.assert_sound();
        write(&client, "orders", 0..1, round, &mut Rounds::new()).await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_typing_error_about_vault_gives_a_message() {
    let (seed, server, host) = (seed(), refusing_server().await, free_addresses(1)[0]);
    println!("STATOR_SEED={seed}");
    let (mut random, pem) = (Random::new(seed), Authority::new().pem());
    for _ in 0..cases(20) {
        let mut values =
            [&format!("http://{server}"), "transit", "key", "token", &pem].map(str::to_owned);
        let at = random.index(values.len());
        values[at] = mistyped(&mut random, &values[at], server);
        println!("{:?}", values[at]);
        let [address, mount, key, token, authority] = values;
        let site = Site::of_member(|data| {
            let [token_file, authority_file] =
                ["token", "vault.crt"].map(|it| data.with_file_name(it));
            fs::write(&token_file, token)
                .and_then(|()| fs::write(&authority_file, authority))
                .unwrap();
            let vault = json!({"address": address, "mount": mount, "key": key, "tokenFile": token_file, "authority": authority_file});
            let configuration = json!({
                "cluster": {"id": id(1), "initialNodes": ["node-0"]},
                "node": {"name": "node-0"},
                "data": data,
                "listen": {"client": format!("{host}:17400"), "peer": format!("{host}:17401"), "admin": format!("{host}:17402")},
                "encryption": {"keys": [{"name": "cluster", "vault": vault}]},
            });
            configuration.to_string()
        });
        let starting = site.launch();
        let signs = ["cannot be opened without this key", "encryption.keys[0]", "panicked at"];
        let has_answered = async || signs.iter().any(|it| site.log().contains(it)).then_some(());
        eventually("a message", LIMIT, has_answered).await;
        starting.kill().await;
        site.assert_no_panic();
    }
}
