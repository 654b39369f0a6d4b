//! A Prometheus 3 reads the metrics of operators and nodes. `.ci/prometheus` builds it, which takes minutes: so only `make accept` runs
//! the test. A unit test always checks the content type of the answers.

use std::env;
use std::io::{BufRead, BufReader, Read, Write};
use std::net::{TcpListener, TcpStream};
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::time::Duration;

use serde_json::Value;
use tokio::time::{interval, timeout};

/// How long Prometheus may take to read everything once.
const LIMIT: Duration = Duration::from_secs(60);

#[tokio::test]
async fn a_real_prometheus_reads_the_metrics_of_operators_and_nodes() {
    let Some(program) = env::var_os("STATOR_PROMETHEUS") else {
        println!(
            "skipped: Prometheus takes minutes to build; `.ci/accept properties` runs this test"
        );
        return;
    };
    let folder = Path::new(env!("CARGO_TARGET_TMPDIR")).join("prometheus");
    std::fs::create_dir_all(&folder).expect("a folder can be made");

    // An API server that never answers: operators wait for it, and have metrics meanwhile.
    let silent = TcpListener::bind("127.0.0.1:0").expect("a port is free");
    let kubeconfig = folder.join("kubeconfig");
    let address = silent.local_addr().expect("it has one");
    let text = format!(
        "{{apiVersion: v1, kind: Config, current-context: it, users: [{{name: it, user: {{}}}}], \
         contexts: [{{name: it, context: {{cluster: it, user: it}}}}], \
         clusters: [{{name: it, cluster: {{server: \"http://{address}\"}}}}]}}"
    );
    std::fs::write(&kubeconfig, text).expect("it can be written");
    let operator = Path::new(env!("CARGO_BIN_EXE_stator-operator"));
    let (_operator, operator_port) = start(
        Command::new(operator).args(["--listen", "127.0.0.1:0"]).env("KUBECONFIG", &kubeconfig),
        "address=",
    );
    let node = operator.with_file_name("stator-node");
    let free = ["--listen", "127.0.0.1:0", "--admin-listen", "127.0.0.1:0"];
    let (_node, node_port) =
        start(Command::new(node).args(["dev", "--in-memory"]).args(free), "admin=");

    let config = folder.join("prometheus.yml");
    let text = format!(
        "{{global: {{scrape_interval: 1s}}, scrape_configs: [\
         {{job_name: operator, static_configs: [{{targets: ['{operator_port}']}}]}}, \
         {{job_name: node, static_configs: [{{targets: ['{node_port}']}}]}}]}}"
    );
    std::fs::write(&config, text).expect("it can be written");
    let (_prometheus, api) = start(
        Command::new(program)
            .arg(format!("--config.file={}", config.display()))
            .arg(format!("--storage.tsdb.path={}", folder.join("data").display()))
            .arg("--web.listen-address=127.0.0.1:0"),
        "msg=\"Listening on\" component=web address=",
    );

    let read = async {
        let mut looks = interval(Duration::from_millis(200));
        loop {
            looks.tick().await;
            let found: Value =
                serde_json::from_str(&get(&api, "/api/v1/targets")).unwrap_or_default();
            let targets = found["data"]["activeTargets"].as_array().cloned().unwrap_or_default();
            if targets.len() == 2 && targets.iter().all(|it| it["health"] != "unknown") {
                return targets;
            }
        }
    };
    for target in timeout(LIMIT, read).await.expect("Prometheus reads its targets") {
        assert_eq!(target["health"], "up", "{target:#}");
    }
}

/// A process that ends with the test.
struct Running(Child);

impl Drop for Running {
    fn drop(&mut self) {
        // It may have ended by itself.
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

/// Starts a program, and reads its address from its logs.
fn start(program: &mut Command, before: &str) -> (Running, String) {
    let program = program.stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::piped());
    let mut started = program.spawn().expect("the program was built");
    let logs = BufReader::new(started.stderr.take().expect("it has logs"));
    let running = Running(started);
    let mut lines = logs.lines().map_while(Result::ok);
    let address = lines.find_map(|line| {
        let (_, rest) = line.split_once(before)?;
        rest.split_whitespace().next().map(str::to_owned)
    });
    // Nothing else reads them, and a full pipe would stop the program.
    std::thread::spawn(move || lines.for_each(drop));
    (running, address.expect("it says where it listens"))
}

fn get(address: &str, path: &str) -> String {
    let mut answer = String::new();
    let mut stream = TcpStream::connect(address).expect("it listens");
    write!(stream, "GET {path} HTTP/1.0\r\n\r\n").expect("it reads");
    stream.read_to_string(&mut answer).expect("it answers");
    answer.split_once("\r\n\r\n").map(|(_, body)| body.to_owned()).unwrap_or_default()
}
