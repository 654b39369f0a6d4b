//! `dev` as a test suite runs it: a line for programs, and an end with its parent.

use std::io::{BufRead, BufReader, Read};
use std::net::SocketAddr;
use std::process::{Child, Command, Stdio};

use rustix::process::{Pid, Signal, kill_process};
use serde_json::{Value, json};

use crate::support::*;

/// `dev` below a shell that waits for it. Both are killed when this is dropped.
struct Family {
    shell: Child,
    ready: Value,
}

impl Family {
    fn start(options: &str) -> Self {
        let script = format!(
            r#""$0" dev --in-memory --listen 127.0.0.1:0 --ready-format json {options}; exit $?"#
        );
        let mut shell = Command::new("sh")
            .args(["-c", &script, env!("CARGO_BIN_EXE_stator-node")])
            .env_remove("RUST_LOG")
            .stdin(Stdio::null())
            .stdout(Stdio::piped())
            .stderr(Stdio::piped())
            .spawn()
            .expect("starts");
        let mut line = String::new();
        BufReader::new(shell.stdout.as_mut().expect("piped")).read_line(&mut line).expect("text");
        Self { shell, ready: serde_json::from_str(&line).expect("the first line is JSON") }
    }

    fn address(&self, pointer: &str) -> SocketAddr {
        let url = self.ready.pointer(pointer).and_then(Value::as_str);
        url.and_then(|it| it.strip_prefix("http://")?.parse().ok()).expect("an address")
    }

    fn kill_parent(&mut self) {
        self.shell.kill().expect("runs");
        self.shell.wait().expect("ends");
    }
}

impl Drop for Family {
    fn drop(&mut self) {
        let pid = self.ready.get("pid").and_then(|it| Pid::from_raw(it.as_i64()?.try_into().ok()?));
        let _ = pid.map(|pid| kill_process(pid, Signal::KILL));
        let _ = self.shell.kill();
        let _ = self.shell.wait();
    }
}

fn assert_serves(address: SocketAddr) {
    let mut client = Client::connect(address);
    client.send(list_tables("", "{}"));
    client.response().expect("200 OK", r#"{"TableNames":[]}"#);
}

#[test]
fn the_line_in_json_names_every_node_and_they_outlive_their_parent() {
    let mut family = Family::start("--nodes 2 --region local");
    assert_eq!((&family.ready["region"], &family.ready["tables"]), (&json!("local"), &json!([])));
    assert_eq!(family.address("/endpoint"), family.address("/nodes/0/endpoint"));
    assert_ne!(family.address("/endpoint"), family.address("/nodes/1/endpoint"));
    family.kill_parent();
    assert_serves(family.address("/nodes/1/endpoint"));
    let mut admin = Client::connect(family.address("/admin"));
    admin.send("GET /readyz HTTP/1.1\r\nhost: x\r\n\r\n");
    assert_eq!(admin.response().status, "HTTP/1.1 200 OK");
}

#[test]
fn it_stops_in_order_when_its_parent_is_killed() {
    for nodes in [1, 3] {
        let mut family = Family::start(&format!("--exit-with-parent --nodes {nodes}"));
        assert_serves(family.address("/endpoint"));
        family.kill_parent();
        let (mut pipe, mut logs) = (family.shell.stderr.take().unwrap(), String::new());
        pipe.read_to_string(&mut logs).unwrap();
        assert!(
            logs.contains("the parent process has ended") && logs.contains("stopped"),
            "{logs}"
        );
    }
}

#[test]
fn a_log_that_has_lost_its_reader_does_not_end_the_process() {
    let mut family = Family::start("");
    drop(family.shell.stderr.take());
    let pid = family.ready["pid"].as_i64().and_then(|it| Pid::from_raw(it.try_into().ok()?));
    kill_process(pid.unwrap(), Signal::TERM).unwrap();
    assert_eq!(family.shell.wait().unwrap().code(), Some(0));
}
