//! `stator-node runner` with a handler that needs no library. `e2e/tests/targets` has those with AWS's runtime clients.

use std::fs;
use std::path::Path;

use reqwest::{Client, Response};
use rustix::process::{Pid, Signal, kill_process};
use serde_json::{Value, json};
use stator_e2e::runner::{Runner, WEBHOOK_SECRET};
use stator_e2e::triggers::{LIMIT, SECRET};
use stator_e2e::wait::eventually;
use tokio::process::Command;

use super::Dev;
use crate::clients::client_programs;

fn command(options: &str) -> Command {
    let script = concat!(env!("CARGO_MANIFEST_DIR"), "/clients/bare_handler.py");
    Runner::command(
        &format!("--listen 127.0.0.1:0 {options}"),
        &[client_programs().join("python"), script.into()],
    )
}

fn client() -> Client {
    Client::builder().no_proxy().tls_certs_only([]).build().expect("it needs nothing")
}

async fn get(url: &str, path: &str) -> (u16, String) {
    let answer = client().get(format!("{url}/{path}")).send().await.expect("it answers");
    (answer.status().as_u16(), answer.text().await.expect("it is text"))
}

async fn until_ready(runner: &Runner) {
    eventually("a process", LIMIT, async || {
        (get(&runner.url, "readyz").await.0 == 200).then_some(())
    })
    .await;
}

async fn post(url: &str, event: &Value, seconds: u64) -> Response {
    let call =
        client().post(url).header("content-type", "application/json").body(event.to_string());
    call.header("stator-timeout-seconds", seconds).send().await.expect("it answers")
}

/// The status and the body of the first answer that a process has given.
async fn call(url: &str, event: Value, seconds: u64) -> (u16, String) {
    let is_from_a_process = |answer: &Response| ![429, 503].contains(&answer.status().as_u16());
    let answer = eventually("a free process", LIMIT, async || {
        Some(post(url, &event, seconds).await).filter(is_from_a_process)
    })
    .await;
    (answer.status().as_u16(), answer.text().await.expect("it is text"))
}

#[tokio::test]
async fn a_handler_that_fails_exits_floods_or_hangs_costs_one_call() {
    let mut command = command("--function-name shipping --timeout 20");
    let runner = Runner::start(command.env("AWS_LAMBDA_MAX_CONCURRENCY", "9")).await;
    let folder = tempfile::tempdir().expect("there is room");
    let file = folder.path().join("processes");
    for (action, seconds, problem) in [
        ("fail", 30, "the handler has failed with ValueError\n"),
        ("exit", 30, "the process of the handler has ended\n"),
        ("flood", 30, "the handler has failed with Function.ResponseSizeTooLarge\n"),
        ("hang", 4, "the handler has timed out, and is killed\n"),
    ] {
        assert_eq!(
            call(&runner.url, json!({"do": action, "file": file}), seconds).await,
            (500, problem.to_owned())
        );
    }
    for process in fs::read_to_string(&file).expect("it has hung").split(' ') {
        let is_dead = || {
            !fs::read_to_string(format!("/proc/{process}/stat"))
                .is_ok_and(|it| !it.contains(") Z "))
        };
        eventually("all its processes to be gone", LIMIT, async || is_dead().then_some(())).await;
    }
    let seen: Value =
        call(&runner.url, json!({"do": "echo"}), 30).await.1.parse().expect("it is JSON");
    assert_eq!(seen["variables"]["AWS_LAMBDA_FUNCTION_NAME"], "shipping");
    assert!(seen["variables"]["AWS_LAMBDA_MAX_CONCURRENCY"].is_null());
    assert!(
        seen["millisLeft"].as_f64().is_some_and(|left| left > 0.0 && left <= 20_000.0),
        "{seen}"
    );
    let metrics = get(&runner.url, "metrics").await.1;
    for line in
        [r#"{outcome="timed_out"} 1"#, r#"{outcome="failed"} 2"#, "stator_runner_busy_processes 0"]
    {
        assert!(metrics.contains(line), "{metrics}");
    }
}

#[tokio::test]
async fn a_full_runner_turns_calls_away_and_on_sigterm_it_finishes_those_that_run() {
    let mut runner = Runner::start(&mut command("")).await;
    let folder = tempfile::tempdir().expect("there is room");
    let (url, file) = (runner.url.clone(), folder.path().join("go"));
    let event = json!({"do": "hold", "file": file});
    until_ready(&runner).await;
    let held = tokio::spawn(async move { post(&url, &event, 300).await.status() });
    eventually("the call to run", LIMIT, async || {
        file.with_extension("held").exists().then_some(())
    })
    .await;
    let other = post(&runner.url, &json!({"do": "echo"}), 30).await;
    assert_eq!(
        (other.status().as_u16(), other.headers()["connection"].as_bytes()),
        (429, &b"close"[..])
    );

    let process = runner.process.id().and_then(|id| Pid::from_raw(id.try_into().ok()?));
    kill_process(process.expect("it runs"), Signal::TERM).expect("it runs");
    eventually("it to stop", LIMIT, async || {
        (get(&runner.url, "readyz").await.0 == 503).then_some(())
    })
    .await;
    fs::write(file, "").expect("there is room");
    assert_eq!(held.await.expect("it is answered"), 200);
    assert!(runner.process.wait().await.expect("it ends").success());
}

#[tokio::test]
async fn it_takes_only_the_calls_of_a_trigger_with_its_secret_and_hides_that() {
    let folder = tempfile::tempdir().expect("there is room");
    let records = folder.path().join("records");
    let mut command = command("--processes 2");
    let runner =
        Runner::start(command.env("WEBHOOK_SECRET", WEBHOOK_SECRET).env("RECORDS", &records)).await;
    until_ready(&runner).await;
    assert_eq!(call(&runner.url, json!({"do": "echo"}), 30).await.0, 401);
    let dev = Dev::start().await;
    dev.write("a").await;
    let settings = json!({"target": {"http": {"url": runner.url}, "secretName": SECRET}, "maximumRetryAttempts": 0});
    dev.apply(&settings, &json!({"WEBHOOK_SECRET": WEBHOOK_SECRET.replace('M', "N")})).await;
    dev.until_listed(|it| it["lastError"].to_string().contains("is not signed with")).await;
    assert!(!records.exists());
    dev.apply(&settings, &json!({"WEBHOOK_SECRET": WEBHOOK_SECRET})).await;
    eventually("the record", LIMIT, async || {
        fs::read_to_string(&records).ok().filter(|it| it.contains("INSERT"))
    })
    .await;

    let script =
        format!("env >{0}.new; mv {0}.new {0}; sleep 1", folder.path().join("env").display());
    let _other = Runner::start(
        Runner::command("--listen 127.0.0.1:0", &["sh", "-c", &script])
            .env("WEBHOOK_SECRET", WEBHOOK_SECRET),
    )
    .await;
    let variables = eventually("its variables", LIMIT, async || {
        fs::read_to_string(folder.path().join("env")).ok()
    })
    .await;
    assert!(variables.contains("AWS_LAMBDA_RUNTIME_API") && !variables.contains("whsec_"));
}

#[tokio::test]
async fn what_keeps_it_from_starting_is_named() {
    let mut bad_secret = command("");
    bad_secret.env("WEBHOOK_SECRET", "password");
    for (mut command, cause) in [
        (Runner::command("--listen 0.0.0.0:0", &["true"]), "set WEBHOOK_SECRET"),
        (bad_secret, "must be whsec_"),
        (
            Runner::command("--listen 127.0.0.1:0", &["no-such-handler"]),
            "cannot start \"no-such-handler\"",
        ),
    ] {
        let output = command.output().await.expect("it is built");
        let printed = String::from_utf8_lossy(&output.stderr);
        assert!(!output.status.success() && printed.contains(cause), "{printed}");
    }
    let runner = Runner::start(&mut Runner::command("--listen 127.0.0.1:0", &["false"])).await;
    assert_eq!(post(&runner.url, &json!({}), 30).await.status(), 503);
}

#[cfg(target_os = "linux")]
#[tokio::test]
async fn it_installs_itself_with_its_loader() {
    let folder = tempfile::tempdir().expect("there is room");
    let install = Command::new(stator_e2e::site::binary())
        .args(["runner", "--install"])
        .arg(folder.path())
        .status()
        .await;
    assert!(install.expect("it is built").success());
    let at = |name| folder.path().join(name);
    let mut listing = Command::new(at("ld.so"));
    let listed = listing
        .arg("--library-path")
        .arg(folder.path())
        .arg("--list")
        .arg(at("stator-node"))
        .output()
        .await;
    let listed = String::from_utf8(listed.expect("it runs").stdout).expect("it is text");
    let mut libraries = listed.lines().filter_map(|line| line.split_once("=> ")).peekable();
    assert!(
        libraries.peek().is_some()
            && libraries.all(|(_, path)| Path::new(path).starts_with(folder.path())),
        "{listed}"
    );
}
