//! Nodes, their clients and a sidecar on `::1`.

use std::net::{Ipv4Addr, Ipv6Addr, SocketAddr, TcpListener};
use std::path::Path;
use std::process::Stdio;
use std::time::Duration;

use aws_sdk_dynamodb::Client;
use stator_e2e::certificates::Authority;
use stator_e2e::client::{ACCESS_KEY, client, config_without_endpoint, make_table, retrying};
use stator_e2e::cluster::CLUSTER;
use stator_e2e::site::{Site, binary};
use stator_e2e::wait::until_ok;
use stator_e2e::writers::{PK, number, put};
use tokio::io::AsyncWriteExt;
use tokio::process::Command;

const LIMIT: Duration = Duration::from_secs(60);
/// There is only one such address, so tests in other clones need other ports.
const PORTS: std::ops::Range<u16> = 18_000..30_000;

/// The claim of ten ports, and the first of them.
fn free_ports() -> (TcpListener, u16) {
    let bind = |port| TcpListener::bind((Ipv6Addr::LOCALHOST, port)).ok();
    let claim = |first: u16| {
        let claim = bind(first + 9)?;
        (first..first + 9).all(|port| bind(port).is_some()).then_some((claim, first))
    };
    PORTS.step_by(10).find_map(claim).expect("some ports are free")
}

fn has_ipv6() -> bool {
    let has = TcpListener::bind((Ipv6Addr::LOCALHOST, 0)).is_ok();
    if !has {
        println!("skipped: this machine has no ::1");
    }
    has
}

fn member(at: u16, first: u16, authority: &Authority) -> Site {
    let [client, peer, admin] =
        [0, 3, 6].map(|offset| format!("\"[::1]:{}\"", first + offset + at));
    let seeds = [3, 4, 5].map(|offset| format!("\"[::1]:{}\"", first + offset)).join(", ");
    let site = Site::of_member(|data| {
        let (folder, data) = (data.parent().expect("it has one").display(), data.display());
        format!(
            "cluster: {{id: {CLUSTER}, initialNodes: [node-0, node-1, node-2]}}\n\
             node: {{name: node-{at}}}\ndata: {data}\nseeds: [{seeds}]\nshutdownDelaySeconds: 0\n\
             listen: {{client: {client}, peer: {peer}, admin: {admin}}}\n\
             tls: {{certificate: {folder}/tls.crt, key: {folder}/tls.key, authority: {folder}/ca.crt}}\n"
        )
    });
    authority.issue(CLUSTER, &format!("node-{at}"), Ipv6Addr::LOCALHOST, site.path());
    site
}

async fn put_access_key(member: &Path) -> Result<(), String> {
    let mut command = Command::new(binary());
    command.args(["admin", "--config"]).arg(member.join("node.yaml"));
    command.args(["access-key", "put", ACCESS_KEY.0, "--secret-from-stdin"]);
    let mut child =
        command.stdin(Stdio::piped()).stderr(Stdio::piped()).spawn().expect("it can be started");
    let mut input = child.stdin.take().expect("it is a pipe");
    input.write_all(ACCESS_KEY.1.as_bytes()).await.expect("it is read");
    drop(input);
    let output = child.wait_with_output().await.expect("it ends");
    output.status.success().then_some(()).ok_or_else(|| format!("{output:?}"))
}

async fn until_read(client: &Client) {
    let get = client.get_item().table_name("orders").key(PK.name, number(1)).consistent_read(true);
    let found = until_ok(LIMIT, async || get.clone().send().await.map_err(|it| format!("{it:?}")));
    assert!(found.await.item.is_some());
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_cluster_with_tls_forms_serves_a_sidecar_and_outlives_a_node() {
    if !has_ipv6() {
        return;
    }
    let ((_claim, first), authority) = (free_ports(), Authority::new());
    let sites = [0, 1, 2].map(|at| member(at, first, &authority));
    let mut nodes = Vec::new();
    for starting in sites.each_ref().map(Site::launch) {
        nodes.push(starting.serving().await);
    }
    until_ok(LIMIT, async || put_access_key(sites[0].path()).await).await;
    let writer = retrying(&client(&nodes[0]));
    make_table(&writer, "orders", PK, None).await;
    put(&writer, "orders", (1, 1), 1).send().await.unwrap();

    let mut site = Site::of_sidecar(&nodes[1].endpoint());
    site.set_variable("AWS_ACCESS_KEY_ID", ACCESS_KEY.0);
    site.set_variable("AWS_SECRET_ACCESS_KEY", ACCESS_KEY.1);
    let sidecar = site.start().await;
    nodes.remove(0).kill().await;
    for node in nodes.iter().chain([&sidecar]) {
        until_read(&client(node)).await;
    }
    sites.iter().for_each(Site::assert_no_panic);
}

#[tokio::test]
async fn a_port_of_all_addresses_serves_both_families() {
    if !has_ipv6() {
        return;
    }
    let mut site = Site::listening("[::]:0");
    site.add_argument("--insecure-listen-anywhere");
    let node = site.start().await;
    for ip in [Ipv4Addr::LOCALHOST.into(), Ipv6Addr::LOCALHOST.into()] {
        let url = format!("http://{}", SocketAddr::new(ip, node.address().port()));
        let client = Client::from_conf(config_without_endpoint().endpoint_url(url).build());
        client.list_tables().send().await.unwrap();
    }
}
