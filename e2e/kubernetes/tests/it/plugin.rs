//! Each command of `kubectl stator`.

use std::os::unix::fs::symlink;
use std::process::Stdio;
use std::{env, fs};

use kube::ResourceExt;
use serde_json::{Value, json};
use tempfile::TempDir;
use tokio::io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader, Lines};
use tokio::net::TcpStream;
use tokio::process::{Child, ChildStdout, Command};

use crate::app::App;
use crate::bucket::{Bucket, put_secrets};
use crate::namespace::{Namespace, in_namespace, table};
use crate::pool;
use crate::step::step;

/// A shell with the plugin and the AWS CLI, whose context has the namespace.
pub(crate) struct Shell(TempDir);

impl Shell {
    pub(crate) async fn new(namespace: &Namespace) -> Self {
        let (folder, test) =
            (TempDir::new().expect("there is room"), env::current_exe().expect("it runs"));
        let program = test.ancestors().nth(2).expect("a test lies two folders deep").join("stator");
        for name in ["kubectl-stator", "kubectl_complete-stator"] {
            symlink(&program, folder.path().join(name)).expect("the folder is new");
        }
        let config = Command::new("kubectl").args(["config", "view", "--flatten"]).output().await;
        fs::write(folder.path().join("config"), config.expect("kubectl is installed").stdout)
            .expect("there is room");
        let shell = Self(folder);
        shell
            .run(&format!("kubectl config set-context --current --namespace {}", namespace.name))
            .await;
        shell
    }

    fn command(&self, script: &str) -> Command {
        let (folder, mut command) = (self.0.path(), Command::new("bash"));
        let clients = concat!(env!("CARGO_MANIFEST_DIR"), "/../../.venv/bin");
        let path =
            format!("{}:{clients}:{}", folder.display(), env::var("PATH").unwrap_or_default());
        command.args(["-euo", "pipefail", "-c", script]).current_dir(folder).kill_on_drop(true);
        command
            .env("PATH", path)
            .env("KUBECONFIG", folder.join("config"))
            .env("AWS_EC2_METADATA_DISABLED", "true");
        command
    }

    async fn output(&self, script: &str, succeeds: bool) -> [String; 2] {
        let output = step(script, self.command(script).output()).await.expect("bash is installed");
        let printed =
            [output.stdout, output.stderr].map(|it| String::from_utf8_lossy(&it).into_owned());
        assert_eq!(output.status.success(), succeeds, "{script}: {}", printed.concat());
        printed
    }

    pub(crate) async fn run(&self, script: &str) -> String {
        let [answer, _progress] = self.output(script, true).await;
        answer
    }

    /// What a script prints, if it succeeds. That is no step of the test.
    pub(crate) async fn try_run(&self, script: &str) -> Option<String> {
        let output = self.command(script).output().await.expect("bash is installed");
        output.status.success().then(|| String::from_utf8_lossy(&output.stdout).into_owned())
    }

    pub(crate) async fn prints(&self, script: &str, text: &str) {
        let printed = self.run(script).await;
        assert!(printed.contains(text), "{script}: {printed}");
    }

    async fn fails(&self, script: &str, text: &str) {
        let printed = self.output(script, false).await.concat();
        assert!(printed.contains(text), "{script}: {printed}");
    }

    fn start(&self, command: &str) -> (Child, Lines<BufReader<ChildStdout>>) {
        let mut child = self
            .command(&format!("exec {command}"))
            .stdout(Stdio::piped())
            .spawn()
            .expect("bash is installed");
        let lines = BufReader::new(child.stdout.take().expect("it is a pipe")).lines();
        (child, lines)
    }

    async fn console(&self) -> (Child, String) {
        let (console, mut lines) = self.start("kubectl stator console --port 0 -o json");
        let ready: Value =
            serde_json::from_str(&lines.next_line().await.ok().flatten().expect("it starts"))
                .expect("it is JSON");
        (console, ready["console"].as_str().expect("it has a link").to_owned())
    }
}

/// Both APIs answer through the console.
async fn assert_serves(link: &str) {
    let (host, token) =
        link.trim_start_matches("http://").split_once("/#token=").expect("it has a token");
    for (request, expected) in
        [("POST /api/dynamodb/ListTables", "TableNames"), ("GET /api/slow", "requests")]
    {
        let (mut stream, mut answer) =
            (TcpStream::connect(host).await.expect("it listens"), String::new());
        let request = format!(
            "{request} HTTP/1.0\r\nhost: {host}\r\nauthorization: Bearer {token}\r\ncontent-length: 2\r\n\r\n{{}}"
        );
        stream.write_all(request.as_bytes()).await.expect("it reads");
        stream.read_to_string(&mut answer).await.expect("it answers");
        assert!(answer.contains(expected) && !answer.contains("null"), "{answer}");
    }
}

#[tokio::test]
async fn the_plugin_reads_backs_up_restores_and_reports_with_the_rights_of_its_user() {
    in_namespace("e2e-plugin", async |namespace| {
        let (shell, bucket) = (Shell::new(namespace).await, Bucket::start(namespace).await);
        shell.fails("kubectl stator status", "has no database").await;
        put_secrets(namespace, 1).await;
        let (mut nodes, mut notes) = (pool::with_disks_of(""), table("notes"));
        nodes["spec"]["storage"] = json!({"size": "1Gi"});
        nodes["spec"]["clientTls"] = json!({"allowPlain": false});
        notes["spec"]["contributorInsights"] = json!("ENABLED");
        notes["spec"]["continuousBackups"] = json!({"pointInTimeRecoveryEnabled": true});
        for object in [nodes, bucket.manifest(), notes] {
            namespace.apply(&object).await.expect("it is valid");
        }
        namespace.until_ready("Table", "notes").await;
        reads(&shell).await;
        restores(&shell).await;
        reports(&shell).await;
        follows_rbac(&shell).await;
    })
    .await;
}

async fn reads(shell: &Shell) {
    shell.run(r#"kubectl stator sql "INSERT INTO notes VALUE {'id': 'private;1'}""#).await;
    shell.fails("kubectl stator sql 'SELECT * FROM ntoes'", "ResourceNotFoundException").await;
    let scan = "aws dynamodb scan --consistent-read --table-name notes";
    shell.prints(&format!("kubectl stator env -- {scan}"), "private;1").await;
    // As in a pipeline of CI: there is no terminal, and the leader of the session has ended.
    let detached = r#"eval "$(setsid sh -c 'kubectl stator env --for 1m &')""#;
    shell.prints(&format!("{detached}; : $AWS_ENDPOINT_URL_DYNAMODB; {scan}"), "private;1").await;
    shell.prints("kubectl stator env -- sh -c 'exit 7' || echo $?", "7").await;
    shell.fails("kubectl stator env --secret absent", "there is no Secret absent").await;
    shell.prints("kubectl stator admin hot-keys", "private;1").await;
    shell.fails("kubectl stator admin drain absent", "`kubectl stator admin nodes`").await;
    shell.prints("kubectl stator logs --tail -1 | grep ' listening on ' | cut -d ' ' -f 1 | sort -u | wc -l", "3").await;
    shell.prints("kubectl __complete stator repl", "replace-node").await;
    let (_console, link) = shell.console().await;
    assert_serves(&link).await;
}

async fn restores(shell: &Shell) {
    shell.fails("kubectl stator backup ntoes", "only notes").await;
    shell.prints("kubectl stator backup notes --name first -o json", "AVAILABLE").await;
    shell.fails("kubectl stator backup notes --name first", "exists already").await;
    shell.run("kubectl stator restore Of_Second --from notes --at $(date -u +%FT%TZ)").await;
    shell
        .prints(
            "echo 'SELECT * FROM Of_Second;' | kubectl stator sql -o json",
            r#"{"id":"private;1"}"#,
        )
        .await;
    shell
        .fails(
            "kubectl stator restore early --from notes --at 2020-01-01T00:00:00Z",
            "Unrestorable",
        )
        .await;
    shell.fails("kubectl stator status", "Table early: Unrestorable").await;
    shell.prints("kubectl stator restore early --from notes -o yaml", "\nkind: Table\n").await;
    shell.run(r#"kubectl patch table/notes --type merge -p '{"spec": {"deletionPolicy": "Delete"}}'; kubectl delete table notes early"#).await;
    shell.run("kubectl stator restore notes --backup first").await;
    shell.prints("kubectl stator sql 'SELECT * FROM notes'", "private;1").await;
    shell.prints("until kubectl stator status; do :; done", "Healthy.").await;
}

async fn reports(shell: &Shell) {
    shell.prints("kubectl stator report all.tar.gz -o json", r#""missing":[]"#).await;
    let all = shell.run("tar -xzOf all.tar.gz").await;
    for part in [
        "TableActive",
        "listening on",
        "stator_server_requests_total",
        "catalogLeader",
        "stator_operator",
    ] {
        assert!(all.contains(part), "{part}");
    }
    let template = r#"{{range .items}}{{range $name, $it := .data}}{{$name}} {{$it}} {{base64decode $it | printf "%q"}}{{"\n"}}{{end}}{{end}}"#;
    let secrets = shell.run(&format!("kubectl get secrets -o go-template='{template}'")).await;
    let keys = secrets
        .lines()
        .filter_map(|line| line.strip_prefix("AWS_SECRET_ACCESS_KEY "))
        .flat_map(|it| it.split(' '));
    let keys: Vec<_> = keys.map(|it| it.trim_matches('"')).filter(|it| it.len() >= 20).collect();
    assert!(!keys.is_empty());
    for secret in keys.into_iter().chain(["PRIVATE KEY", "private;1"]) {
        assert!(!all.contains(secret), "{secret}");
    }
}

async fn follows_rbac(shell: &Shell) {
    shell.fails("kubectl stator status --as viewer", "forbidden").await;
    shell.run("kubectl create rolebinding viewer --clusterrole view --user viewer").await;
    shell.run("until kubectl auth can-i list tables --as viewer; do :; done").await;
    shell.prints("kubectl stator status --as viewer", "You lack the rights to ask the nodes").await;
    shell.prints("kubectl stator report --as viewer -o json", "the admin API").await;
    for command in ["admin nodes", "console --port 0", "env", "sql x", "backup notes", "restart"] {
        shell.fails(&format!("kubectl stator {command} --as viewer"), "forbidden").await;
    }
}

#[tokio::test]
async fn nodes_are_restarted_and_replaced_while_an_application_a_console_and_logs_go_on() {
    in_namespace("e2e-plugin-nodes", async |namespace| {
        let (shell, app) = (Shell::new(namespace).await, App::at_work(namespace).await);
        let (_console, link) = shell.console().await;
        assert_serves(&link).await;
        let before = pool::nodes(namespace).await;
        let node = before[0].name_any();
        let (_logs, mut lines) =
            shell.start(&format!("kubectl stator logs {node} --follow --tail 1"));
        lines.next_line().await.unwrap();
        shell.run("kubectl stator restart").await;
        for (old, new) in before.iter().zip(pool::nodes(namespace).await) {
            assert!(old.uid() != new.uid() && pool::serves(&new));
        }
        step("the log of the new pod", async {
            while !lines.next_line().await.unwrap().unwrap().contains("listening on") {}
        })
        .await;
        shell.fails("kubectl stator replace-node absent", &node).await;
        let identity =
            format!("kubectl stator admin status --node {node} -o json | grep -o '\"node\":[^,]*'");
        for _ in 0..2 {
            let old = shell.run(&identity).await;
            shell.run(&format!("kubectl stator replace-node {node}")).await;
            assert_ne!(shell.run(&identity).await, old);
            shell.prints("kubectl stator admin status -o json", r#""underReplicated":0"#).await;
        }
        assert_serves(&link).await;
        app.has_missed_nothing().await;
    })
    .await;
}
