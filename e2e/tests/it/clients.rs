//! The clients that people use, unmodified but for one race that the scenario in Go avoids: the AWS SDKs for Python, JavaScript, Java and Go, and the
//! AWS CLI, and libraries above them. Each runs a program of `e2e/clients` against `dev` and a cluster, and the programs do much the same.

use std::io::Write;
use std::path::{Path, PathBuf};
use std::time::Duration;
use std::{env, fs, io};

use aws_sdk_dynamodb::types::ProvisionedThroughput;
use stator_e2e::client::{ACCESS_KEY, until_active};
use stator_e2e::cluster::Cluster;
use stator_e2e::site::{Node, Site};
use stator_e2e::wait::eventually;
use tokio::process::Command;

/// How long a scenario may take. The waiters of some clients poll every second at best, the AWS CLI
/// takes a second or two to start, each time.
const LIMIT: Duration = Duration::from_secs(300);
/// The bucket of exports and imports.
const BUCKET: &str = "lake";

/// The folder with the clients' programs: `STATOR_CLIENTS`, or `.venv/bin` of the repository, where
/// `make clients` puts them.
///
/// # Panics
/// If they are not there: a client that is not tested is a failure, never a skip.
pub(crate) fn client_programs() -> PathBuf {
    let folder = match env::var_os("STATOR_CLIENTS") {
        Some(folder) => PathBuf::from(folder),
        None => repository().join(".venv/bin"),
    };
    assert!(folder.join("aws").is_file(), "no AWS CLI in {}: run `make clients`", folder.display());
    folder
}

/// The root of the repository.
pub(crate) fn repository() -> PathBuf {
    let here = Path::new(env!("CARGO_MANIFEST_DIR"));
    here.parent().expect("the crate lies in the repository").to_path_buf()
}

/// Runs a program against a node the way a person would, and returns what it printed.
///
/// # Panics
/// If it fails, with everything that it printed.
pub(crate) async fn run_against(node: &Node, program: &Path, arguments: &[&str]) -> String {
    let (printed, _complaints) = output_against(node, program, arguments).await;
    printed
}

/// The same, and what it printed to standard error.
async fn output_against(node: &Node, program: &Path, arguments: &[&str]) -> (String, String) {
    output_of(program, arguments, &node.endpoint(), ("key", "secret")).await
}

/// The same against whatever listens there, with an access key, id and secret, that it accepts.
pub(crate) async fn output_of(
    program: &Path,
    arguments: &[&str],
    endpoint: &str,
    (id, secret): (&str, &str),
) -> (String, String) {
    let key = [("AWS_ACCESS_KEY_ID", id), ("AWS_SECRET_ACCESS_KEY", secret)];
    output_with(program, arguments, endpoint, &key).await
}

/// The same with the credentials that these variables lead to.
pub(crate) async fn output_with(
    program: &Path,
    arguments: &[&str],
    endpoint: &str,
    variables: &[(&str, &str)],
) -> (String, String) {
    let programs = client_programs();
    let path = env::join_paths(
        std::iter::once(programs.clone())
            .chain(env::split_paths(&env::var_os("PATH").unwrap_or_default())),
    );
    let mut command = Command::new(program);
    command
        .args(arguments)
        .env("PATH", path.expect("no folder has a colon in its name"))
        .env("AWS_ENDPOINT_URL", endpoint)
        // The older clients know the first name, the newer ones the second.
        .env("AWS_DEFAULT_REGION", "us-east-1")
        .env("AWS_REGION", "us-east-1")
        // The configuration of the user who runs the tests must not matter.
        .env("AWS_CONFIG_FILE", "/dev/null")
        .env("AWS_SHARED_CREDENTIALS_FILE", "/dev/null")
        .env("PYTHONDONTWRITEBYTECODE", "1")
        // A scenario ends before the optimising compiler of Java pays.
        .env("JAVA_TOOL_OPTIONS", "-XX:TieredStopAtLevel=1")
        .env_remove("AWS_PROFILE")
        .env("AWS_EC2_METADATA_DISABLED", "true")
        .env_remove("AWS_ACCESS_KEY_ID")
        .env_remove("AWS_SECRET_ACCESS_KEY")
        .env_remove("AWS_SESSION_TOKEN")
        .envs(variables.iter().copied())
        .kill_on_drop(true);
    let output = tokio::time::timeout(LIMIT, command.output());
    let output = output.await.expect("the scenario ends in time").expect("it can be started");
    let printed = String::from_utf8_lossy(&output.stdout).into_owned();
    let complaints = String::from_utf8_lossy(&output.stderr).into_owned();
    assert!(
        output.status.success(),
        "{} failed at {endpoint}:\n{complaints}{printed}",
        program.display()
    );
    (printed, complaints)
}

/// Runs a scenario against `dev` and against a cluster: it must say that its checks passed. Returns what it printed to standard error.
///
/// # Panics
/// If not.
async fn assert_scenario(program: &Path, arguments: &[&str]) -> String {
    let (dev, cluster) =
        tokio::join!(against_dev(program, arguments), against_cluster(program, arguments));
    for (printed, complaints) in [&dev, &cluster] {
        assert!(printed.trim_end().ends_with("checks passed"), "{printed}{complaints}");
    }
    dev.1 + &cluster.1
}

async fn against_dev(program: &Path, arguments: &[&str]) -> (String, String) {
    let site = Site::new();
    let node = site.start().await;
    fs::create_dir_all(site.data().join("objects").join(BUCKET)).expect("a folder can be made");
    let output = output_against(&node, program, arguments).await;
    site.assert_quiet();
    output
}

/// Three nodes that check signatures and enforce throughput.
async fn against_cluster(program: &Path, arguments: &[&str]) -> (String, String) {
    let objects = tempfile::tempdir().expect("a folder can be made");
    fs::create_dir(objects.path().join(BUCKET)).expect("a folder can be made");
    // The scenarios compare what eventually consistent reads find.
    let mut cluster = Cluster::start_configured(3, "maxStalenessMillis: 0\n").await;
    assert_eq!(cluster.admin(0, "status").await.get("throughput"), Some(&"Enforce".into()));
    let store = format!("object-store put default file://{}", objects.path().display());
    cluster.admin(0, &store).await;
    let endpoint = format!("http://{}", cluster.address(0));
    let output = output_of(program, arguments, &endpoint, ACCESS_KEY).await;
    cluster.assert_sound();
    output
}

/// The folder where `make clients` has built the scenario of a language. None if this machine has not
/// the tools of that language, which is said on standard error.
///
/// # Panics
/// If it was not built from the sources of now, or lacks its tools with `CI=true`: then a client that
/// is not tested is a failure.
pub(crate) fn built(language: &str) -> Option<PathBuf> {
    let folder = repository().join("target/clients").join(language);
    if let Ok(reason) = fs::read_to_string(folder.join("missing")) {
        assert!(env::var("CI").as_deref() != Ok("true"), "{reason}");
        // Straight to the stream: what a test prints is hidden when it passes.
        let _written = write!(io::stderr().lock(), "skipped: {reason}");
        return None;
    }
    let sources = repository().join("e2e/clients").join(language);
    for source in fs::read_dir(&sources).expect("the scenario has a folder") {
        let source = source.expect("the folder can be read").path();
        let copy = folder.join(source.file_name().expect("a file has a name"));
        let same = fs::read(&copy).ok() == fs::read(&source).ok();
        assert!(same, "{} is not what was built: run `make clients`", source.display());
    }
    Some(folder)
}

#[tokio::test]
async fn boto3_works_unmodified() {
    let script = repository().join("e2e/clients/scenario.py");
    let python = client_programs().join("python");
    assert_scenario(&python, &[&script.to_string_lossy()]).await;
}

#[tokio::test]
async fn pynamodb_does_its_transactions_unmodified() {
    let script = repository().join("e2e/clients/pynamodb_models.py");
    assert_scenario(&client_programs().join("python"), &[&script.to_string_lossy()]).await;
}

#[tokio::test]
async fn the_vector_store_of_langchain_works_unmodified() {
    let Some(python) = std::env::var_os("STATOR_LANGCHAIN") else {
        return println!("skipped: only `.ci/accept vectors` installs LangChain");
    };
    let script = repository().join("e2e/clients/langchain/store.py");
    assert_scenario(python.as_ref(), &[&script.to_string_lossy()]).await;
}

#[tokio::test]
async fn the_aws_cli_works_unmodified() {
    assert_scenario(&repository().join("e2e/clients/scenario.sh"), &[]).await;
}

#[tokio::test]
async fn the_aws_sdk_for_javascript_works_unmodified() {
    let Some(folder) = built("javascript") else { return };
    let script = folder.join("scenario.js");
    assert_scenario(Path::new("node"), &[&script.to_string_lossy()]).await;
}

#[tokio::test]
async fn electrodb_and_dynamodb_toolbox_do_their_transactions_unmodified() {
    let Some(folder) = built("javascript") else { return };
    let script = folder.join("libraries.js");
    assert_scenario(Path::new("node"), &[&script.to_string_lossy()]).await;
}

#[tokio::test]
async fn the_aws_sdk_for_java_works_unmodified() {
    let Some(folder) = built("java") else { return };
    assert_scenario(Path::new("java"), &["-classpath", &class_path(&folder), "Scenario"]).await;
}

/// Where `java` finds what was built in this folder.
pub(crate) fn class_path(folder: &Path) -> String {
    let classes = env::join_paths([folder.join("classes"), folder.join("lib/*")]);
    let classes = classes.expect("no folder has a colon in its name");
    classes.into_string().expect("the repository has a name in Unicode")
}

/// On a cluster whose shards are short, and whose table is split: the library has to go from parents to their children.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_kinesis_client_library_follows_a_stream() {
    let Some(folder) = built("kinesis") else { return };
    let mut cluster = Cluster::start_configured(3, "streams: {shardAge: 2s}\n").await;
    let endpoint = cluster.addresses().first().map(|address| format!("http://{address}"));
    let endpoint = endpoint.expect("there are nodes");
    let arguments = ["-classpath", &class_path(&folder), "Scenario"];
    let split = async {
        let scan = cluster.retrying_client().scan().table_name("Orders");
        let has_items = async || scan.clone().send().await.ok().filter(|page| page.count > 1);
        eventually("orders for both halves", Duration::from_secs(120), has_items).await;
        cluster.begin_split("Orders").await;
    };
    let ((printed, complaints), ()) =
        tokio::join!(output_of(Path::new("java"), &arguments, &endpoint, ACCESS_KEY), split);
    assert!(printed.trim_end().ends_with("checks passed"), "{printed}{complaints}");
    cluster.assert_sound();
}

#[tokio::test]
async fn the_aws_sdk_for_go_works_unmodified() {
    let Some(folder) = built("go") else { return };
    let complaints = assert_scenario(&folder.join("scenario"), &[]).await;
    // A wrong checksum of an answer is a warning of this SDK, not an error.
    assert_eq!(complaints, "");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn boto3_sets_auto_scaling_which_outlives_all_nodes_and_whose_units_bring_partitions() {
    let mut cluster = Cluster::start(3).await;
    let (python, script) =
        (client_programs().join("python"), repository().join("e2e/clients/auto_scaling.py"));
    let endpoints: Vec<String> =
        cluster.addresses().iter().map(|it| format!("http://{it}")).collect();
    let run = async |task: &str, at: usize| {
        output_of(&python, &[&script.to_string_lossy(), task], &endpoints[at], ACCESS_KEY).await
    };
    run("register", 0).await;
    cluster.kill_all().await;
    cluster.start_all_again().await;
    let client = cluster.retrying_client();
    until_active(&client, "scaled").await;
    let units = ProvisionedThroughput::builder().read_capacity_units(5).write_capacity_units(2_500);
    let update =
        client.update_table().table_name("scaled").provisioned_throughput(units.build().unwrap());
    update.send().await.unwrap();
    assert_eq!(cluster.until_partitions("scaled", 3).await.len(), 3);
    run("check", 1).await;
    cluster.assert_sound();
}
