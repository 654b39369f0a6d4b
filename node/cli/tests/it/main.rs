//! What `stator` does without a database. The rest is tested in `e2e`.

use std::os::unix::process::CommandExt;
use std::process::Command;

/// Whether it succeeds, and all that it prints.
fn run(name: &str, line: &str) -> (bool, String) {
    let mut command = Command::new(env!("CARGO_BIN_EXE_stator"));
    let output = command
        .arg0(name)
        .args(line.split(' '))
        .env_clear()
        .env("KUBECONFIG", "/absent")
        .output()
        .expect("it is built");
    (
        output.status.success(),
        String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned(),
    )
}

#[test]
fn kubectl_and_shells_complete_commands_and_options() {
    let complete = |words| run("bin/kubectl_complete-stator", words).1;
    assert_eq!(complete("res"), "restore\nrestart\n:4\n");
    assert_eq!(complete("-n shop admin hot"), "hot-keys\n:4\n");
    assert_eq!(complete("backup orders --nam"), "--name\n--namespace\n:4\n");
    assert!(run("stator", "completion bash").1.contains("replace-node"));
}

#[test]
fn mistakes_fail_and_say_what_to_do() {
    for (line, remedy) in [
        ("status", "kubectl stator: no Kubernetes cluster is configured"),
        ("restart --endpoint-url http://127.0.0.1:1", "takes no --endpoint-url"),
        ("admin nodes --endpoint-url http://127.0.0.1:1", "needs --admin-address"),
        ("sql --endpoint-url localhost:8000", "such as http://localhost:8000"),
        ("console --port 0 --endpoint-url http://127.0.0.1:1", "does not answer"),
        ("restore copy", "--backup"),
        ("restart --timeout 5", "such as 30s"),
    ] {
        let (is_success, printed) = run("kubectl-stator", line);
        assert!(!is_success && printed.contains(remedy), "{line}: {printed}");
    }
}
