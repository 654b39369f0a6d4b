//! The tour and the drills of other pages, run as they stand: what a newcomer pastes must work.
//!
//! Every fenced block whose info string ends in `tour` is run in order, each in a process of its own.
//! A `json tour` block is what the block before it must print: one JSON value or several.
//!
//! The `sh drill` blocks run in one shell, and print the `text drill` blocks.

use std::fs;
use std::path::Path;

use stator_e2e::client::ACCESS_KEY;
use stator_e2e::cluster::free_addresses;
use stator_e2e::site::{Node, Site, binary};

use crate::clients::{client_programs, output_of, repository, run_against};

/// Where the tour says that the database is.
const ENDPOINT: &str = "http://127.0.0.1:8000";

/// A fenced block: its language and its text.
type Block = (String, String);

/// The blocks of a page whose info string ends in this mark, in order.
fn marked(page: &str, mark: &str) -> Vec<Block> {
    let mut blocks = Vec::new();
    let mut lines = page.lines();
    while let Some(line) = lines.next() {
        let Some(info) = line.strip_prefix("```") else { continue };
        let text: Vec<&str> = lines.by_ref().take_while(|line| *line != "```").collect();
        if let Some(language) = info.strip_suffix(mark) {
            blocks.push((language.to_owned(), text.join("\n")));
        }
    }
    blocks
}

async fn run_block(node: &Node, language: &str, text: &str) -> String {
    let text = text.replace(ENDPOINT, &node.endpoint());
    match language {
        "sh" => run_against(node, Path::new("bash"), &["-euc", &text]).await,
        "python" => run_against(node, &client_programs().join("python"), &["-c", &text]).await,
        other => panic!("the tour has a block in {other}"),
    }
}

#[tokio::test]
async fn the_tour_works_as_it_stands() {
    let page = fs::read_to_string(repository().join("docs/start/tour.md")).expect("it is there");
    let blocks = marked(&page, " tour");
    let languages: Vec<&str> = blocks.iter().map(|(language, _)| language.as_str()).collect();
    let expected = ["sh", "python", "sh", "json", "sh", "json", "python", "sh"];
    assert_eq!(languages, expected, "the tour is found");

    let mut site = Site::new();
    // As `make run` starts it.
    site.add_argument("--manifests");
    site.add_argument(repository().join("e2e/samples"));
    let node = site.start().await;
    let mut printed = String::new();
    for (language, text) in &blocks {
        if language == "json" {
            let parse = |text: &str| {
                let values = serde_json::Deserializer::from_str(text).into_iter();
                values.collect::<Result<Vec<serde_json::Value>, _>>().expect("JSON")
            };
            assert_eq!(parse(&printed), parse(text));
        } else {
            printed = run_block(&node, language, text).await;
        }
    }
    site.assert_quiet();
}

/// The commands of a page's drill and their output, which has this among other things.
fn drill(page: &str, printed: &str) -> (String, String) {
    let page = fs::read_to_string(repository().join(page)).expect("it is there");
    let blocks = marked(&page, " drill");
    let all = |wanted: &str| -> String {
        let texts = blocks.iter().filter(|(language, _)| language == wanted);
        texts.map(|(_, text)| format!("{text}\n")).collect()
    };
    assert!(all("text").contains(printed), "the drill is found");
    (all("sh"), all("text"))
}

async fn run_drill(page: &str, printed: &str) {
    let (commands, expected) = drill(page, printed);
    let site = Site::new();
    let node = site.start().await;
    assert_eq!(run_block(&node, "sh", &commands).await, expected);
    site.assert_quiet();
}

/// Runs a drill that starts its nodes, at an address of this test. Its clients use this port unless they name another.
pub(crate) async fn run_drill_with_own_nodes(page: &str, printed: &str, port: u16) {
    let (commands, expected) = drill(page, printed);
    // A site keeps the logs of the nodes if the test fails.
    let folder = Site::of_member(|_| String::new());
    let host = free_addresses(1).pop().expect("one is free").to_string();
    let node = binary().canonicalize().expect("it is built");
    std::os::unix::fs::symlink(node, folder.path().join("stator-node")).expect("there is room");
    // The nodes end with the shell, and `timeout` ends that.
    let script = format!(
        "export PATH={0}:$PATH TMPDIR={0}; trap 'jobs -p | xargs -r kill -9 || true' EXIT\n{1}",
        folder.path().display(),
        commands.replace("127.0.0.1", &host)
    );
    let (arguments, endpoint) = (["240", "bash", "-euc", &script], format!("http://{host}:{port}"));
    let (printed, _) = output_of(Path::new("timeout"), &arguments, &endpoint, ACCESS_KEY).await;
    assert_eq!(printed, expected.replace("127.0.0.1", &host));
}

#[tokio::test]
async fn the_restore_drill_works_as_it_stands() {
    run_drill("docs/operations/restore-drill.md", "$DeletedTableBackup").await;
}

#[tokio::test]
async fn the_example_of_streams_and_indexes_works_as_it_stands() {
    let path = "docs/guides/streams-indexes-ttl.md";
    let page = fs::read_to_string(repository().join(path)).expect("it is there");
    let manifest = tempfile::Builder::new().suffix(".yaml").tempfile().expect("it is made");
    fs::write(&manifest, &marked(&page, "yaml")[0].1).expect("it is written");
    let mut site = Site::new();
    site.add_argument("--manifests");
    site.add_argument(manifest.path());
    let node = site.start().await;
    let (commands, expected) = drill(path, "INSERT");
    assert_eq!(run_block(&node, "sh", &commands).await, expected);
    site.assert_quiet();
}

#[tokio::test]
async fn the_example_of_vector_search_works_as_it_stands() {
    run_drill("docs/guides/vector-search.md", "lemon").await;
}

#[tokio::test]
async fn the_example_of_transactions_works_as_it_stands() {
    run_drill("docs/guides/transactions.md", "ConditionalCheckFailed").await;
}
