//! A cluster believes another only as it is declared, and only on its port for regions.

use std::io;
use std::net::SocketAddr;
use std::sync::Arc;

use aws_sdk_dynamodb::Client;
use rustls::ClientConfig;
use rustls::pki_types::ServerName;
use serde_json::Value;
use stator_e2e::certificates::{Authority, showing};
use stator_e2e::client::{ACCESS_KEY, credentials};
use stator_e2e::regions::{LIMIT, REGIONS, Security, Table, World, items, refusal, signed_for};
use stator_e2e::wait::until_ok;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio_rustls::TlsConnector;

use super::assert_has;

const OTHER_ID: &str = "cccccccccccccccccccccccccccccccc";

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_cluster_is_believed_only_as_it_is_declared() {
    let mut world = World::start_strangers(&[1, 1], Security::Certificates).await;
    wrong_declarations_are_explained(&world).await;
    world.trust(0, 1).await;
    world.trust(1, 0).await;
    a_foreign_certificate_opens_one_port_for_one_cluster(&world).await;
    let tables = world.global_table("orders").await;
    clients_are_forwarded_only_if_they_are_accepted(&world).await;
    trust_is_taken_back(&world, &tables).await;
    accepted_regions_limit_what_is_forwarded(&mut world).await;
    world.assert_sound();
}

async fn wrong_declarations_are_explained(world: &World) {
    let (stranger, own) = (Authority::new(), |at| world.authority(at).map(|it| &**it));
    let problem = async |declared| world.declare((0, 1), declared, "").await.expect("it is noted");
    let right = (world.id(1), own(1));
    assert_has(
        &problem(right).await,
        &format!("it does not trust this cluster: declare {}", world.id(0)),
    );

    // The listener has a wrong authority, then the dialler.
    world.declare((1, 0), (world.id(0), Some(&stranger)), "").await.expect("it is noted");
    // A connection that is reset may lose the alert.
    until_ok(LIMIT, async || {
        let why = problem(right).await.to_string();
        why.contains("it does not believe the certificate of this node").then_some(()).ok_or(why)
    })
    .await;
    world.trust(1, 0).await;
    assert_has(&problem((world.id(1), Some(&stranger))).await, "its certificate is not believed");
    assert_has(&problem((OTHER_ID, own(1))).await, "its certificate is of another cluster");
    assert_has(&problem((world.id(1), None)).await, "declare the certificate of its authority");
    let table = world.table(0, "early");
    table.create().await;
    let refused = table.update_replica("Create", 1).await.expect_err("it is not reached");
    assert_has(&refused, "ValidationException: Cannot create a replica: region us-west-2 at ");
    assert_eq!(problem(right).await, Value::Null);

    for (ask, why) in [
        (
            format!("region put {} {OTHER_ID} 127.0.0.1:1", REGIONS[0]),
            "is the region of this cluster",
        ),
        (
            format!("region put other {} 127.0.0.1:1", world.id(0)),
            "the cluster with this id is this one",
        ),
        (format!("region put other {} 127.0.0.1:1", world.id(1)), "is that of region us-west-2"),
        ("region put other 12 127.0.0.1:1".to_owned(), "32 hexadecimal digits"),
        (format!("region put other {OTHER_ID} 127.0.0.1"), "is HOST:PORT"),
        ("replicas nothing".to_owned(), "there is no table \"nothing\""),
    ] {
        assert_has(&world[0].try_admin(0, &ask).await.expect_err(&ask), why);
    }
}

/// Shows a certificate on a stream, sends a request, and returns the first bytes of the answer.
async fn ask(stream: TcpStream, config: &Arc<ClientConfig>, request: &[u8]) -> io::Result<String> {
    let name = ServerName::from(stream.peer_addr()?.ip());
    let mut stream = TlsConnector::from(Arc::clone(config)).connect(name, stream).await?;
    stream.write_all(request).await?;
    let mut answer = Vec::with_capacity(4096);
    stream.read_buf(&mut answer).await?;
    Ok(String::from_utf8_lossy(&answer).into_owned())
}

async fn connect(address: SocketAddr) -> TcpStream {
    TcpStream::connect(address).await.expect("the node listens")
}

async fn a_foreign_certificate_opens_one_port_for_one_cluster(world: &World) {
    let folder = tempfile::tempdir().expect("there is room");
    let issued = |by: usize, cluster: &str| {
        let authority = world.authority(by).expect("it has one");
        authority.issue(cluster, "node-7", [127, 0, 0, 1], folder.path());
        showing(&world[0].data(0).with_file_name("ca.crt"), folder.path())
    };
    let (own, remote) = (issued(0, world.id(0)), issued(1, world.id(1)));
    // The authority of the other region can write any id into a certificate.
    let (disguised, third) = (issued(1, world.id(0)), issued(1, OTHER_ID));

    let [peer, admin] = world[0].inner_addresses(0);
    let request = b"GET /v1/regions HTTP/1.1\r\nhost: localhost\r\n\r\n";
    let answer = ask(connect(admin).await, &own, request).await.expect("it is believed");
    assert!(answer.starts_with("HTTP/1.1 200 "), "{answer}");
    let is_alert = |answer: &io::Result<String>| {
        answer.as_ref().is_err_and(|error| error.to_string().contains("received fatal alert"))
    };
    assert!(!is_alert(&ask(connect(peer).await, &own, request).await));
    for (port, config) in
        [(peer, &remote), (peer, &disguised), (admin, &remote), (admin, &disguised)]
    {
        // No request: a port that closes on unread bytes may lose its alert.
        let answer = tokio::time::timeout(LIMIT, ask(connect(port).await, config, b""));
        let answer = answer.await.expect("it is closed");
        assert!(is_alert(&answer), "{port}: {answer:?}");
    }

    let as_remote = async |config| {
        let mut stream = connect(world[0].region_addresses()[0]).await;
        let id = u128::from_str_radix(world.id(1), 16).expect("it is an id").to_be_bytes();
        stream.write_all(&[&b"STRG"[..], &id].concat()).await.expect("it is read");
        assert_eq!(stream.read_u8().await.expect("it answers"), 2, "TLS follows");
        // An empty hello.
        ask(stream, config, &[0; 4]).await.unwrap_or_default()
    };
    assert_has(&as_remote(&remote).await, "it handles feature levels 10 to ");
    for config in [&own, &disguised, &third] {
        assert_eq!(as_remote(config).await, "");
    }
}

async fn clients_are_forwarded_only_if_they_are_accepted(world: &World) {
    let client = signed_for(&world.client(0), REGIONS[1]);
    let far = Table { client: client.clone(), name: "only-there".to_owned() };
    far.create().await;
    far.put("item", "forwarded").await;
    assert_eq!(world.table(1, "only-there").items().await, items(&[("item", "forwarded")]));
    assert_has(&far.describe().await.table_arn.expect("it has one"), ":us-west-2:");
    let local = world.table(0, "only-there").scan(None).await;
    assert_has(&local.expect_err("it is not here"), "ResourceNotFoundException");

    // The signature is checked before.
    let wrong = credentials((ACCESS_KEY.0, "another secret"));
    let wrong = Client::from_conf(client.config().to_builder().credentials_provider(wrong).build());
    let refused = wrong.list_tables().send().await.map_err(refusal).expect_err("it is wrong");
    assert_has(&refused, "InvalidSignatureException");

    let declared = (world.id(0), world.authority(0).map(|it| &**it));
    world.declare((1, 0), declared, "").await.expect("it is noted");
    assert_eq!(
        far.scan(None).await.expect_err("it is not accepted"),
        "AccessDeniedException: The request is signed for region us-west-2, which does not accept the clients of region \
         eu-west-1: sign for eu-west-1, or set acceptClients where us-west-2 declares eu-west-1"
    );
}

async fn trust_is_taken_back(world: &World, [first, second]: &[Table; 2]) {
    // Replicas need no `acceptClients`.
    first.put("before", "trusted").await;
    let before = items(&[("before", "trusted")]);
    second.until_items(&before).await;

    world[1].admin(0, &format!("region delete {}", REGIONS[0])).await;
    first.put("first", "waits").await;
    second.put("second", "waits").await;
    let says = |why: &'static str| {
        move |it: &Value| {
            it["pendingBytes"].as_u64() > Some(0) && it["problem"].to_string().contains(why)
        }
    };
    world.until_shown("orders", (0, 1), says("it does not trust this cluster")).await;
    world.until_shown("orders", (1, 0), says("region eu-west-1 is not known here")).await;
    assert_eq!((first.items().await.len(), second.items().await.len()), (2, 2));

    world.trust(1, 0).await;
    let all = items(&[("before", "trusted"), ("first", "waits"), ("second", "waits")]);
    first.until_items(&all).await;
    second.until_items(&all).await;
}

async fn accepted_regions_limit_what_is_forwarded(world: &mut World) {
    let far = signed_for(&world.client(0), REGIONS[1]);
    far.list_tables().send().await.expect("it is forwarded");
    world[0].stop(0).await;
    let file = world[0].site(0).path().join("node.yaml");
    let config = std::fs::read_to_string(&file).expect("it is there");
    std::fs::write(file, config + "acceptedRegions: [eu-west-1]\n").expect("it can be written");
    world[0].start_again(0).await;
    let refused = far.list_tables().send().await.map_err(refusal).expect_err("it is not listed");
    assert_has(&refused, "Credential should be scoped to a valid region, not 'us-west-2'");
    let forwarded = signed_for(&world.client(1), REGIONS[0]).list_tables().send().await;
    forwarded.expect("what the other region forwards is signed for this one");
}
