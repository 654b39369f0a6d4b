//! Clients that people use, through TLS with a private authority, by the variables and files that they read anyway.

use std::cell::Cell;
use std::fs;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::time::Duration;

use rustls::pki_types::pem::PemObject as _;
use rustls::pki_types::{CertificateDer, ServerName};
use stator_e2e::certificates::{Authority, believing};
use stator_e2e::client::until_gone;
use stator_e2e::cluster::{CLUSTER, Cluster, free_addresses};
use stator_e2e::provider::{Provider, ROLE};
use stator_e2e::run::{cases, evidence};
use stator_e2e::site::Site;
use stator_e2e::wait::eventually;
use tokio::net::TcpStream;
use tokio::process::Command;
use tokio_rustls::TlsConnector;

use crate::clients::{built, class_path, client_programs, output_with, repository};

const LIMIT: Duration = Duration::from_secs(60);

/// A program with its arguments.
pub(crate) type Program = (PathBuf, Vec<String>);

fn boto3() -> Program {
    (
        client_programs().join("python"),
        vec![repository().join("e2e/clients/counter.py").display().to_string()],
    )
}

pub(crate) fn programs() -> Vec<Program> {
    let cli =
        (client_programs().join("aws"), vec!["dynamodb".to_owned(), "list-tables".to_owned()]);
    let go = built("go").map(|folder| (folder.join("scenario"), Vec::new()));
    let java = built("java").map(|folder| {
        ("java".into(), vec!["-classpath".to_owned(), class_path(&folder), "Scenario".to_owned()])
    });
    [boto3(), cli].into_iter().chain(go).chain(java).collect()
}

async fn run((program, arguments): &Program, address: SocketAddr, variables: &[(&str, &str)]) {
    let arguments: Vec<&str> = arguments.iter().map(String::as_str).collect();
    output_with(program, &arguments, &format!("https://{address}"), variables).await;
}

/// Waits until new connections are shown the certificate in this folder.
async fn until_shown(address: SocketAddr, folder: &Path) {
    let wanted = CertificateDer::from_pem_file(folder.join("tls.crt")).expect("it is one");
    let connector = TlsConnector::from(believing(&folder.join("ca.crt")));
    eventually("the new certificate", LIMIT, async || {
        let stream = TcpStream::connect(address).await.expect("the node listens");
        let stream =
            connector.connect(ServerName::from(address.ip()), stream).await.expect("it is trusted");
        (stream.get_ref().1.peer_certificates()?.first() == Some(&wanted)).then_some(())
    })
    .await;
}

/// Java reads no PEM. Returns the options with which it trusts the authority.
async fn trust_store(folder: &Path) -> String {
    let import =
        "-importcert -noprompt -file ca.crt -keystore trusted.p12 -storepass changeit".split(' ');
    // A machine without Java does not run that client.
    let _made = Command::new("keytool").args(import).current_dir(folder).output().await;
    format!(
        "-Djavax.net.ssl.trustStore={}/trusted.p12 -Djavax.net.ssl.trustStorePassword=changeit",
        folder.display()
    )
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn clients_fail_never_while_certificates_and_keys_are_replaced() {
    let (authority, files, host) =
        (Authority::new(), tempfile::tempdir().unwrap(), free_addresses(1)[0]);
    let (address, folder) = (SocketAddr::from((host, 17_400)), files.path());
    let file = |name: &str| folder.join(name).display().to_string();
    authority.issue(CLUSTER, "clients", host, folder);
    let tls = format!(
        "clientTls: {{certificate: {}, key: {}, listen: \"{address}\"}}\n",
        file("tls.crt"),
        file("tls.key")
    );
    let (mut cluster, provider) = (Cluster::start_configured(1, &tls).await, Provider::new());
    // Sessions end so soon that boto3 gets a new one for each request.
    provider.trust(&cluster, "--expires-in 9m").await;
    let token = provider.save("token", &provider.token(&[])).display().to_string();
    let (bundle, credentials, java) =
        (file("trusted.crt"), file("credentials"), trust_store(folder).await);
    // Each new certificate writes `ca.crt` again, and a client would find it empty meanwhile.
    fs::copy(file("ca.crt"), &bundle).unwrap();
    let trust = [("AWS_CA_BUNDLE", &*bundle), ("JAVA_TOOL_OPTIONS", &java)];
    let by_file = [&trust[..], &[("AWS_SHARED_CREDENTIALS_FILE", &credentials)]].concat();
    let by_role =
        [&trust[..], &[("AWS_ROLE_ARN", ROLE), ("AWS_WEB_IDENTITY_TOKEN_FILE", &token)]].concat();

    let id = |number: u64| format!("the-key-of-run-{number:03}");
    cluster.put_access_key((&id(0), "the-secret-of-no-run")).await;
    let (certificates, mut runs) = (Cell::new(0), 0);
    let replace = async {
        loop {
            authority.issue(CLUSTER, "clients", host, folder);
            until_shown(address, folder).await;
            certificates.set(certificates.get() + 1);
        }
    };
    let work = async {
        // The other port stays plain.
        let plain = cluster.retrying_client();
        let clear = async || {
            for table in plain.list_tables().send().await.unwrap().table_names() {
                plain.delete_table().table_name(table).send().await.unwrap();
                until_gone(&plain, table).await;
            }
        };
        for program in programs() {
            let enough = certificates.get() + cases(1);
            while certificates.get() < enough {
                let (new, secret) = (id(runs + 1), format!("the-secret-of-run-{runs}"));
                cluster.put_access_key((&new, &secret)).await;
                fs::write(
                    &credentials,
                    format!(
                        "[default]\naws_access_key_id = {new}\naws_secret_access_key = {secret}\n"
                    ),
                )
                .unwrap();
                let revoke = format!("access-key delete {}", id(runs));
                tokio::join!(run(&program, address, &by_file), cluster.admin(0, &revoke));
                clear().await;
                runs += 1;
            }
            // Java needs one more library for roles, and this SDK for Go takes no endpoint for STS.
            if program.0.starts_with(client_programs()) {
                provider.trust(&cluster, "--expires-in 9m").await;
                run(&program, address, &by_role).await;
                clear().await;
            }
        }
    };
    tokio::select! {
        () = replace => {}
        () = work => {}
    }
    evidence(
        "client-tls",
        &[("certificates", &certificates.get()), ("access_keys", &runs), ("errors", &0)],
    );
    cluster.assert_sound();
}

#[tokio::test]
async fn dev_makes_a_certificate_that_boto3_trusts_and_keeps_it() {
    let mut site = Site::new();
    site.add_argument("--tls");
    let authority = site.data().join("tls/ca.crt");
    site.start().await.kill().await;
    let trusted = site.path().join("trusted.crt");
    fs::copy(authority, &trusted).unwrap();
    let (node, bundle) = (site.start().await, trusted.display().to_string());
    let variables = [
        ("AWS_CA_BUNDLE", &*bundle),
        ("AWS_ACCESS_KEY_ID", "any"),
        ("AWS_SECRET_ACCESS_KEY", "any"),
    ];
    run(&boto3(), node.address(), &variables).await;
    site.assert_quiet();
}
