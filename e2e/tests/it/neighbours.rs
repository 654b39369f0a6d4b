//! One client's small requests, while others ask for as much as the quotas allow.

mod trouble;

use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;
use std::time::Duration;

use aws_sdk_dynamodb::Client;
use aws_sdk_dynamodb::types::AttributeValue;
use stator_e2e::client::{KeyAttribute, make_table, retrying};
use stator_e2e::cluster::Cluster;
use stator_e2e::run;
use tokio::time::Instant;

use self::trouble::{CLIENTS, Others, Target, Trouble};
use crate::costly::TABLE;
use crate::raw::SECRET;

const PK: KeyAttribute = KeyAttribute::new("pk", 'S');
/// The table of the small requests.
const SMALL: &str = "small";
/// How long each thing goes on, times `STATOR_CASES`.
const WHILE: Duration = Duration::from_millis(500);
/// A node that has just started has more to do, and would make others look better beside it.
const WARM_UP: Duration = Duration::from_secs(2);

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn small_requests_go_on_beside_the_largest_on_one_node() {
    let cluster = start(1).await;
    small_requests_go_on(cluster, (0, None), &Trouble::pairs()).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn small_requests_go_on_beside_the_largest_on_three_nodes() {
    let cluster = start(3).await;
    small_requests_go_on(cluster, (0, None), &Trouble::pairs()).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn small_requests_go_on_beside_reads_of_a_table_without_a_leader() {
    let mut cluster = start(5).await;
    let lost = cluster.lose_a_majority(&[SMALL, TABLE]).await;
    let mut pairs = vec![[Trouble::Leaderless; 2]];
    pairs.extend(Trouble::ANYWHERE.map(|other| [Trouble::Leaderless, other]));
    small_requests_go_on(cluster, (lost.survivor, Some(lost.table)), &pairs).await;
}

async fn start(nodes: u8) -> Cluster {
    let cluster = Cluster::start(nodes).await;
    for client in CLIENTS {
        cluster.put_access_key((client, SECRET)).await;
    }
    for table in [SMALL, TABLE] {
        make_table(&cluster.retrying_client(), table, PK, None).await;
    }
    cluster
}

/// All clients ask the member `at`. Two different troubles at once are left to runs with more cases.
async fn small_requests_go_on(
    mut cluster: Cluster,
    (at, leaderless): (usize, Option<String>),
    pairs: &[[Trouble; 2]],
) {
    let target =
        Target { client: cluster.address(at), inner: cluster.inner_addresses(at), leaderless };
    let client = cluster.clients_without_retries().swap_remove(at);
    let length = WHILE * u32::try_from(run::cases(1)).expect("not so many");
    small_requests(&retrying(&client), WARM_UP).await;
    let quiet = p99(&small_requests(&client, length).await);
    let mut worst = Duration::ZERO;
    for troubles in pairs.iter().filter(|[one, other]| one == other || length > WHILE) {
        let others = Others::begin(*troubles, &target);
        let meanwhile = beside(others, &client, length);
        let p99 = p99(&meanwhile);
        println!("{troubles:?}: {} requests, p99 {} ms", meanwhile.len(), millis(p99));
        worst = worst.max(p99);
    }
    cluster.assert_sound();
    let figures: [(&str, &dyn std::fmt::Display); 3] = [
        ("nodes", &cluster.size()),
        ("quiet_p99_ms", &millis(quiet)),
        ("worst_p99_ms", &millis(worst)),
    ];
    run::evidence("neighbours", &figures);
}

/// Sends small requests while the others send theirs.
fn beside(mut others: Others, client: &Client, length: Duration) -> Vec<Duration> {
    let has_ended = AtomicBool::new(false);
    thread::scope(|scope| {
        for sender in &mut others.senders {
            scope.spawn(|| sender.go_on(&has_ended));
        }
        let _end = End(&has_ended);
        tokio::task::block_in_place(|| {
            tokio::runtime::Handle::current().block_on(small_requests(client, length))
        })
    })
}

/// Has the others end, also if a test fails.
struct End<'a>(&'a AtomicBool);

impl Drop for End<'_> {
    fn drop(&mut self) {
        self.0.store(true, Ordering::Relaxed);
    }
}

/// Puts and gets a small item for so long, and returns how long each request took.
async fn small_requests(client: &Client, length: Duration) -> Vec<Duration> {
    let key = AttributeValue::S("mine".to_owned());
    let (began, mut took) = (Instant::now(), Vec::new());
    for number in 0_u64.. {
        if began.elapsed() > length {
            break;
        }
        let number = AttributeValue::N(number.to_string());
        let sent = Instant::now();
        let put = client.put_item().table_name(SMALL).item("pk", key.clone());
        put.item("n", number.clone()).send().await.expect("it is small");
        took.push(sent.elapsed());
        let sent = Instant::now();
        let get = client.get_item().table_name(SMALL).key("pk", key.clone());
        let found = get.consistent_read(true).send().await.expect("it is small");
        took.push(sent.elapsed());
        assert_eq!(found.item.expect("it was put").get("n"), Some(&number));
    }
    took
}

fn p99(took: &[Duration]) -> Duration {
    let mut sorted = took.to_vec();
    sorted.sort();
    sorted.get(sorted.len() * 99 / 100).copied().unwrap_or_default()
}

fn millis(took: Duration) -> String {
    format!("{:.1}", took.as_secs_f64() * 1e3)
}
