//! What users install without a checkout, each in an environment that has nothing else.

use std::path::{Path, PathBuf};
use std::process::Stdio;

use stator_e2e::client::ACCESS_KEY;
use stator_e2e::run::cases;
use stator_e2e::site::binary;
use tempfile::TempDir;
use tokio::io::{AsyncBufReadExt, BufReader};
use tokio::process::Command;

use crate::clients::{built, client_programs, output_of, repository};

const PUT_ITEM: &str = "import boto3; boto3.client('dynamodb').put_item(\
    TableName='airports', Item={'state': {'S': 'NY'}, 'iata': {'S': 'JFK'}})";

#[tokio::test]
async fn the_wheel_the_archive_and_the_npm_package_have_a_node_that_serves() {
    let made = TempDir::new().expect("a folder");
    let (made, programs) = (made.path(), binary());
    let programs = programs.parent().expect("lies in a folder");
    run(Command::new(repository().join(".ci/release/packages")).arg(made).arg(programs)).await;

    let wheel = find(made, ".whl");
    let installed = install_by_pip(made, &[&wheel.to_string_lossy(), "pytest", "boto3"]).await;
    serves(&installed.join("stator-node")).await;
    let mut pytest = Command::new(installed.join("pytest"));
    pytest.args(["-p", "no:cacheprovider"]).arg(repository().join("e2e/clients/packages"));
    run(pytest.env_clear().env("PYTHONDONTWRITEBYTECODE", "1").current_dir(made)).await;

    let unpacked = folder(made, "unpacked");
    let unpack = ["--strip-components=1", "--extract", "--file"];
    run(Command::new("tar").args(unpack).arg(find(made, ".tar.gz")).current_dir(&unpacked)).await;
    serves(&unpacked.join("stator-node")).await;
    run(Command::new(unpacked.join("kubectl-stator")).arg("--version")).await;

    if built("javascript").is_some() {
        with_npm(made).await;
    }
    if cases(1) > 1 {
        // Both build it, which takes a while.
        let url = format!("file://{}", repository().display());
        serves(&install_by_pip(made, &[&format!("git+{url}")]).await.join("stator-node")).await;
        let root = made.join("cargo");
        let install = ["install", "--locked", "--git", &url, "stator-server", "--root"];
        run(Command::new("cargo").args(install).arg(&root)).await;
        serves(&root.join("bin/stator-node")).await;
    }
}

async fn with_npm(made: &Path) {
    run(Command::new(repository().join(".ci/release/npm")).arg(made)).await;
    let project = folder(made, "project");
    let install = ["install", "--offline", "--no-audit", "--prefix", "."];
    run(Command::new("npm").args(install).arg(find(made, ".tgz")).current_dir(&project)).await;
    let test = project.join("npm.test.mjs");
    std::fs::copy(repository().join("e2e/clients/packages/npm.test.mjs"), &test).expect("room");
    let samples = repository().join("e2e/samples");
    run(Command::new("node").arg(test).env("SAMPLES", samples).current_dir(&project)).await;
}

fn find(made: &Path, end: &str) -> PathBuf {
    let files = std::fs::read_dir(made).expect("a folder");
    let mut files = files.map(|file| file.expect("a file").path());
    files.find(|file| file.to_string_lossy().ends_with(end)).expect("was made")
}

fn folder(made: &Path, name: &str) -> PathBuf {
    std::fs::create_dir(made.join(name)).expect("is new");
    made.join(name)
}

/// Installs what pip takes into an environment of its own, and returns its folder of programs.
async fn install_by_pip(made: &Path, what: &[&str]) -> PathBuf {
    let environment = made.join("environment");
    run(Command::new("python3").args(["-m", "venv", "--clear"]).arg(&environment)).await;
    let mut pip = Command::new(environment.join("bin/pip"));
    // With this variable, a wheel that is made from sources takes that program instead of building one.
    pip.env_remove("STATOR_NODE");
    pip.args(["install", "--disable-pip-version-check", "--quiet", "--no-input", "--no-compile"]);
    run(pip.args(what).arg("--constraint").arg(repository().join("e2e/clients/requirements.txt")))
        .await;
    environment.join("bin")
}

/// Runs a program to its end.
async fn run(command: &mut Command) {
    let output = command.stdin(Stdio::null()).output().await.expect("can be started");
    let [out, error] = [&output.stdout, &output.stderr].map(|it| String::from_utf8_lossy(it));
    assert!(output.status.success(), "{command:?} fails: {out}{error}");
}

/// Fails unless this program, which finds nothing around it, takes an item.
async fn serves(program: &Path) {
    let mut node = Command::new(program)
        .args(["dev", "--in-memory", "--listen", "127.0.0.1:0", "--manifests"])
        .arg(repository().join("e2e/samples"))
        .env_clear()
        .stdin(Stdio::null())
        .stdout(Stdio::piped())
        .kill_on_drop(true)
        .spawn()
        .expect("can be started");
    let mut lines = BufReader::new(node.stdout.take().expect("is a pipe")).lines();
    let first = lines.next_line().await.expect("text").expect("a line");
    let endpoint = first.strip_prefix("stator-node listening on ").expect("it names its port");
    output_of(&client_programs().join("python"), &["-c", PUT_ITEM], endpoint, ACCESS_KEY).await;
}
