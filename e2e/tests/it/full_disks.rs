//! The disks of all replicas are full at once: no more data is taken, and everything else goes on.

use std::fmt::Debug;
use std::path::Path;
use std::process::Command;
use std::time::Duration;

use aws_sdk_dynamodb::Client;
use aws_sdk_dynamodb::types::{AttributeValue, StreamSpecification, StreamViewType};
use stator_e2e::client::{KeyAttribute, make_table, retrying};
use stator_e2e::cluster::Cluster;
use stator_e2e::disk::Disk;
use stator_e2e::random::{Random, seed};
use stator_e2e::run::{cases, evidence, is_root};
use tokio::task::JoinSet;
use tokio::time::Instant;

const NODES: u8 = 3;
const SIZE: &str = "1g";
/// Each is compacted by itself, several at once.
const TABLES: [&str; 4] = ["Full1", "Full2", "Full3", "Full4"];
/// Keys of a table, of which each is written many times, in no order.
const KEYS: u64 = 800;
/// Bytes of an item.
const BYTES: usize = 100_000;
const WRITERS: usize = 8;
/// Requests of each writer after the disks are full.
const AFTER: u64 = 300;
/// Writes of each writer that may be in doubt, of hundreds.
const MOST_DOUBTS: u32 = 3;

/// Moves the files of all nodes to small disks of their own.
async fn move_to_small_disks(cluster: &mut Cluster) -> Vec<Disk> {
    cluster.kill_all().await;
    let mut disks = Vec::new();
    for at in 0..cluster.size() {
        let data = cluster.data(at);
        let disk = Disk::ext4(&data.with_file_name("small"), SIZE);
        let moved = disk.path().join("data");
        let copied = Command::new("cp").arg("-a").args([&data, &moved]).status();
        assert!(copied.is_ok_and(|status| status.success()), "the files can be copied");
        std::fs::remove_dir_all(&data).expect("the files can go");
        std::os::unix::fs::symlink(Path::new(&moved), &data).expect("the link can be made");
        disks.push(disk);
    }
    cluster.start_all_again().await;
    disks
}

/// Nothing that could be compressed.
fn value(random: &mut Random) -> AttributeValue {
    AttributeValue::S((0..BYTES / 16).map(|_| format!("{:016x}", random.next())).collect())
}

fn key(random: &mut Random) -> AttributeValue {
    AttributeValue::S(random.below(KEYS).to_string())
}

/// A client that sends a write again if it is in doubt, as SDKs do. Full disks move leaders, and on a slow machine the answer of
/// the old one can come too late.
struct Writer {
    client: Client,
    doubts: u32,
}

impl Writer {
    fn new(client: &Client) -> Self {
        Self { client: client.clone(), doubts: 0 }
    }

    /// The text of the error, if the write is refused.
    async fn write<T, E: Debug, F: Future<Output = Result<T, E>>>(
        &mut self,
        send: impl Fn(&Client) -> F,
    ) -> Result<(), String> {
        loop {
            let Err(error) = send(&self.client).await else { return Ok(()) };
            let text = format!("{error:?}");
            if !text.contains("InternalServerError") {
                return Err(text);
            }
            self.doubts += 1;
            assert!(self.doubts <= MOST_DOUBTS, "{text}");
        }
    }

    async fn put(&mut self, table: &str, id: &AttributeValue, value: &AttributeValue) -> Put {
        let send = |client: &Client| {
            let put = client.put_item().table_name(table).item("id", id.clone());
            put.item("value", value.clone()).send()
        };
        match self.write(send).await {
            Ok(()) => Put::Done,
            Err(text) if text.contains("nearly full") => Put::NoRoom,
            Err(text) if text.contains("ThrottlingException") => Put::Throttled,
            Err(text) => panic!("{text}"),
        }
    }
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Put {
    Done,
    NoRoom,
    Throttled,
}

/// Replaces an item; whether there was room for it.
async fn put(writer: &mut Writer, random: &mut Random) -> bool {
    let table = *random.pick(&TABLES);
    writer.put(table, &key(random), &value(random)).await != Put::NoRoom
}

/// Fills the disks, and then goes on with all that a client may do. Returns how many writes there was room for.
async fn write(mut writer: Writer, mut random: Random) -> (u64, u64) {
    let (mut before, mut after) = (0, 0);
    while put(&mut writer, &mut random).await {
        before += 1;
    }
    for _ in 0..cases(AFTER) {
        match random.below(3) {
            0 => after += u64::from(put(&mut writer, &mut random).await),
            1 => {
                let get = writer.client.get_item().table_name(*random.pick(&TABLES));
                let get = get.key("id", key(&mut random));
                get.consistent_read(true).send().await.expect("reads go on");
            }
            _ => {
                let (table, id) = (*random.pick(&TABLES), key(&mut random));
                let send = |client: &Client| {
                    client.delete_item().table_name(table).key("id", id.clone()).send()
                };
                writer.write(send).await.expect("deletes go on");
            }
        }
    }
    (before, after)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn reads_and_deletes_go_on_when_the_disks_of_all_replicas_are_full() {
    if !is_root("mount file systems") {
        return;
    }
    let seed = seed();
    println!("STATOR_SEED={seed}");
    let mut random = Random::new(seed);
    let mut cluster = Cluster::start(NODES).await;
    let clients = cluster.clients_without_retries();
    for table in TABLES {
        let client = clients.first().expect("a node");
        make_table(client, table, KeyAttribute::new("id", 'S'), None).await;
    }
    let disks = move_to_small_disks(&mut cluster).await;
    let mut writers = JoinSet::new();
    for client in clients.iter().cycle().take(WRITERS) {
        writers.spawn(write(Writer::new(client), random.fork()));
    }
    let done = writers.join_all().await;
    let (before, after) =
        done.into_iter().fold((0, 0), |(one, two), (before, after)| (one + before, two + after));
    let left = disks.iter().map(Disk::left).min().expect("there are disks") >> 20;
    evidence("full-disks", &[("before", &before), ("after", &after), ("left-mib", &left)]);
    cluster.assert_sound();
    // They can be started, too.
    cluster.kill_all().await;
    cluster.start_all_again().await;
    cluster.assert_sound();
    drop(cluster);
}

/// Writes of a table whose stream holds the images before and after each.
const STREAMED: u64 = 4_000;
/// How long a write is sent again, and how far apart.
const ROOM_WITHIN: Duration = Duration::from_secs(300);
const BACK_OFF: Duration = Duration::from_millis(50);

/// Replaces some items again and again. Returns how often there was no room.
async fn replace(mut writer: Writer, mut random: Random) -> u64 {
    let mut refused = 0;
    for _ in 0..cases(STREAMED) / WRITERS as u64 {
        let id = AttributeValue::S(random.below(20).to_string());
        let value = value(&mut random);
        let deadline = Instant::now() + ROOM_WITHIN;
        loop {
            match writer.put("Streamed", &id, &value).await {
                Put::Done => break,
                Put::NoRoom => refused += 1,
                Put::Throttled => {}
            }
            assert!(Instant::now() < deadline, "the nodes make no room");
            tokio::time::sleep(BACK_OFF).await;
        }
    }
    refused
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_small_table_is_written_for_ever_though_its_stream_is_larger_than_the_disks() {
    if !is_root("mount file systems") {
        return;
    }
    let mut random = Random::new(seed());
    let mut cluster = Cluster::start(NODES).await;
    let clients = cluster.clients_without_retries();
    let client = clients.first().expect("a node");
    make_table(client, "Streamed", KeyAttribute::new("id", 'S'), None).await;
    let stream = StreamSpecification::builder()
        .stream_enabled(true)
        .stream_view_type(StreamViewType::NewAndOldImages);
    let stream = stream.build().expect("it is whole");
    let update =
        retrying(client).update_table().table_name("Streamed").stream_specification(stream);
    update.send().await.expect("a table gets a stream");
    let disks = move_to_small_disks(&mut cluster).await;
    let mut writers = JoinSet::new();
    for client in clients.iter().cycle().take(WRITERS) {
        writers.spawn(replace(Writer::new(client), random.fork()));
    }
    let refused: u64 = writers.join_all().await.into_iter().sum();
    let left = disks.iter().map(Disk::left).min().expect("there are disks") >> 20;
    evidence(
        "full-streams",
        &[("writes", &cases(STREAMED)), ("refused", &refused), ("left-mib", &left)],
    );
    cluster.assert_sound();
}
