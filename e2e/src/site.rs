//! A place where a node runs, and the processes that run there one after the other.

use std::ffi::OsString;
use std::fs::{self, File, OpenOptions};
use std::io::{self, Write};
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::process::{ExitStatus, Stdio};
use std::time::Duration;
use std::{env, thread};

use tempfile::TempDir;
use tokio::io::{AsyncBufReadExt, BufReader, Lines};
use tokio::process::{Child, ChildStdout, Command};

/// What a node prints on standard output once it serves, before its URL.
const READY: &str = "stator-node listening on ";

/// How long a node may take from its start until it serves. Recovery of a test's few megabytes takes
/// a fraction of a second; the rest is for a machine that is busy with other things.
pub const START_LIMIT: Duration = Duration::from_secs(60);

/// How long a node may take to end after it was asked to.
const STOP_LIMIT: Duration = Duration::from_secs(30);

/// How much of the log is shown when a test fails.
const SHOWN_BYTES: usize = 16 * 1024;

/// The binary under test: `STATOR_NODE`, or the one that cargo built beside this test.
///
/// # Panics
/// If there is none.
pub fn binary() -> PathBuf {
    let path = match env::var_os("STATOR_NODE") {
        Some(path) => PathBuf::from(path),
        None => built_beside_this_test(),
    };
    assert!(
        path.is_file(),
        "no binary at {}: run `cargo build -p stator-server`, or name one in STATOR_NODE",
        path.display()
    );
    path
}

/// `stator`, with an access key that clusters accept, and nothing of the user's own.
pub fn stator() -> Command {
    let built = || built_beside_this_test().with_file_name("stator");
    let mut command = Command::new(env::var_os("STATOR_CLI").map_or_else(built, PathBuf::from));
    let (id, secret) = crate::client::ACCESS_KEY;
    command
        .env_clear()
        .env("AWS_EC2_METADATA_DISABLED", "true")
        .env("HOME", "/nonexistent")
        .env("AWS_ACCESS_KEY_ID", id)
        .env("AWS_SECRET_ACCESS_KEY", secret)
        .kill_on_drop(true);
    command
}

/// A test lies in `<target>/<profile>/deps`, a binary in `<target>/<profile>`.
fn built_beside_this_test() -> PathBuf {
    let test = env::current_exe().expect("a running program has a path");
    let profile = test.ancestors().nth(2).expect("a test lies two folders deep");
    profile.join("stator-node")
}

/// A data directory and the log of every process that ran on it. Removed when dropped, unless the
/// test is failing: then the log is printed and the files stay.
#[derive(Debug)]
pub struct Site {
    dir: Option<TempDir>,
    path: PathBuf,
    host: Option<String>,
    /// Another binary than the one under test.
    program: Option<PathBuf>,
    /// Where its processes run, if not where the test does.
    working_folder: Option<PathBuf>,
    arguments: Vec<OsString>,
    variables: Vec<(&'static str, OsString)>,
}

impl Site {
    /// An empty place for a node on its own.
    ///
    /// # Panics
    /// If the system has no room for one.
    pub fn new() -> Self {
        Self::listening("127.0.0.1:0")
    }

    /// The same for a node that listens there.
    ///
    /// # Panics
    /// If the system has no room for one.
    pub fn listening(at: &str) -> Self {
        let mut site = Self::empty();
        site.arguments = ["dev", "--listen", at, "--data"].map(OsString::from).to_vec();
        site.arguments.push(site.data().into_os_string());
        site
    }

    /// A place for a node on its own that keeps nothing on a disk.
    ///
    /// # Panics
    /// If the system has no room for one.
    pub fn in_memory() -> Self {
        let mut site = Self::empty();
        site.arguments =
            ["dev", "--listen", "127.0.0.1:0", "--in-memory"].map(OsString::from).to_vec();
        site
    }

    /// An empty place for a member of a cluster, whose configuration follows from where its data lies.
    ///
    /// # Panics
    /// If the system has no room for one.
    pub fn of_member(configuration: impl FnOnce(&Path) -> String) -> Self {
        // All members share one disk here, so a sync that stalls would cost each of them its leases at once.
        let folder = env::var_os("STATOR_CLUSTER_TMPDIR").map_or_else(env::temp_dir, PathBuf::from);
        let mut site = Self::empty_in(&folder);
        let file = site.path.join("node.yaml");
        fs::write(&file, configuration(&site.data())).expect("the configuration can be written");
        site.arguments = vec!["serve".into(), "--config".into(), file.into_os_string()];
        site
    }

    /// A place for a sidecar of the cluster at this URL.
    ///
    /// # Panics
    /// If the system has no room for one.
    pub fn of_sidecar(endpoint: &str) -> Self {
        let mut site = Self::empty();
        let arguments = ["sidecar", "--listen", "127.0.0.1:0", "--endpoint", endpoint];
        site.arguments = arguments.map(OsString::from).to_vec();
        site
    }

    fn empty() -> Self {
        Self::empty_in(&env::temp_dir())
    }

    fn empty_in(folder: &Path) -> Self {
        let dir = tempfile::Builder::new()
            .prefix("stator-e2e-")
            .tempdir_in(folder)
            .expect("a temporary directory can be made");
        let path = dir.path().to_path_buf();
        let (arguments, variables) = (Vec::new(), Vec::new());
        Self {
            dir: Some(dir),
            path,
            host: None,
            program: None,
            working_folder: None,
            arguments,
            variables,
        }
    }

    /// Gives processes that start from now on one argument more.
    pub fn add_argument(&mut self, argument: impl Into<OsString>) {
        self.arguments.push(argument.into());
    }

    /// Gives processes that start from now on a variable in their environment.
    pub fn set_variable(&mut self, name: &'static str, value: impl Into<OsString>) {
        self.variables.push((name, value.into()));
    }

    /// Has processes that start from now on run on this host of a [network](crate::network).
    pub fn move_to(&mut self, host: String) {
        self.host = Some(host);
    }

    /// Has processes that start from now on run this program; `None`: the binary under test.
    pub fn run(&mut self, program: Option<PathBuf>) {
        self.program = program;
    }

    /// Has processes that start from now on run in this folder.
    pub fn work_in(&mut self, folder: PathBuf) {
        self.working_folder = Some(folder);
    }

    /// Where the test may put files of its own, under names other than `data`, `node.yaml` and
    /// `stderr.log`.
    pub fn path(&self) -> &Path {
        &self.path
    }

    /// Where the node keeps its data.
    pub fn data(&self) -> PathBuf {
        self.path.join("data")
    }

    /// What the processes here wrote to standard error, so far.
    pub fn log(&self) -> String {
        let bytes = fs::read(self.log_path()).unwrap_or_default();
        String::from_utf8_lossy(&bytes).into_owned()
    }

    /// Starts a process and waits until it serves.
    ///
    /// # Panics
    /// If it ends instead, or does not serve in time.
    pub async fn start(&self) -> Node {
        self.launch().serving().await
    }

    /// Starts a process and does not wait for it: to kill it while it recovers.
    ///
    /// # Panics
    /// If it cannot be started.
    pub fn launch(&self) -> Starting {
        let program = self.program.clone().unwrap_or_else(binary);
        let mut command = match &self.host {
            None => Command::new(program),
            Some(host) => {
                // It becomes the binary, so that signals go there.
                let mut command = Command::new("ip");
                command.args(["netns", "exec", host]).arg(program);
                command
            }
        };
        if let Some(folder) = &self.working_folder {
            command.current_dir(folder);
        }
        let mut child = command
            .args(&self.arguments)
            .envs(self.variables.iter().cloned())
            .stdin(Stdio::null())
            .stdout(Stdio::piped())
            .stderr(self.append_log())
            .kill_on_drop(true)
            .spawn()
            .expect("the binary can be started");
        let stdout = child.stdout.take().expect("standard output is a pipe");
        Starting { child, lines: BufReader::new(stdout).lines() }
    }

    /// Starts a process that must refuse to serve, and returns what it says.
    ///
    /// # Panics
    /// If it serves, or ends with success.
    pub async fn refused_start(&self) -> String {
        let before = self.log().len();
        let status = self.launch().ended().await;
        assert!(!status.success(), "a node that cannot serve ends with a failure");
        self.log().split_off(before)
    }

    /// Fails if a process here logged a warning or an error: in a test that expects none, one is a
    /// defect.
    ///
    /// # Panics
    /// If there is one.
    pub fn assert_quiet(&self) {
        self.assert_quiet_except(&[]);
    }

    /// The same, except for lines with one of these texts.
    ///
    /// # Panics
    /// If there is another.
    pub fn assert_quiet_except(&self, texts: &[&str]) {
        let log = self.log();
        let is_expected = |line: &str| texts.iter().any(|text| line.contains(text));
        let loud: Vec<&str> =
            log.lines().filter(|line| is_loud(line) && !is_expected(line)).collect();
        assert!(loud.is_empty(), "unexpected in the log:\n{}", loud.join("\n"));
    }

    /// Fails if a process here panicked: it may go on without the part that did, and nothing would show it.
    ///
    /// # Panics
    /// If one did.
    pub fn assert_no_panic(&self) {
        let log = self.log();
        let panicked = log.lines().find(|line| line.contains("panicked at"));
        assert!(panicked.is_none(), "a node panicked: {panicked:?}");
    }

    fn log_path(&self) -> PathBuf {
        self.path.join("stderr.log")
    }

    fn append_log(&self) -> File {
        OpenOptions::new()
            .create(true)
            .append(true)
            .open(self.log_path())
            .expect("the log can be written")
    }
}

impl Default for Site {
    fn default() -> Self {
        Self::new()
    }
}

impl Drop for Site {
    fn drop(&mut self) {
        if !thread::panicking() {
            return;
        }
        if let Some(dir) = self.dir.take() {
            show(&dir.keep(), &self.log());
        }
    }
}

/// Prints the end of a log, where the cause of a failure mostly stands.
fn show(kept: &Path, log: &str) {
    let from = log.len().saturating_sub(SHOWN_BYTES);
    let from = log.ceil_char_boundary(from);
    let tail = log.get(from..).unwrap_or_default();
    // Straight to the stream: a panic while panicking would hide the first one.
    let mut out = io::stderr().lock();
    let _written = writeln!(out, "files kept in {}; the node's log ends:\n{tail}", kept.display());
}

/// Whether a line of the log, in either of its formats, is a warning, an error or a panic.
fn is_loud(line: &str) -> bool {
    [" WARN ", " ERROR ", "\"level\":\"WARN\"", "\"level\":\"ERROR\"", "panicked at"]
        .iter()
        .any(|mark| line.contains(mark))
}

/// A process that may not serve yet.
#[derive(Debug)]
pub struct Starting {
    child: Child,
    lines: Lines<BufReader<ChildStdout>>,
}

impl Starting {
    /// Waits until it serves.
    ///
    /// # Panics
    /// If it ends instead, or does not serve in time.
    pub async fn serving(self) -> Node {
        self.serving_within(START_LIMIT).await
    }

    pub(crate) async fn serving_within(mut self, limit: Duration) -> Node {
        match tokio::time::timeout(limit, self.ready()).await {
            Ok(Some(address)) => Node { starting: self, address },
            Ok(None) => {
                let status = self.child.wait().await;
                panic!("the node ended before it served: {status:?}");
            }
            Err(_) => panic!("the node does not serve after {limit:?}"),
        }
    }

    /// Waits until it serves and returns its address; `None` if its output ends before.
    async fn ready(&mut self) -> Option<SocketAddr> {
        while let Some(line) = self.lines.next_line().await.expect("its output is UTF-8") {
            if let Some((_, address)) =
                line.strip_prefix(READY).and_then(|url| url.split_once("://"))
            {
                return Some(address.parse().expect("the node prints the address it serves"));
            }
        }
        None
    }

    /// Waits until it ends by itself.
    ///
    /// # Panics
    /// If it does not in time.
    pub async fn ended(mut self) -> ExitStatus {
        let ended = tokio::time::timeout(START_LIMIT, self.child.wait()).await;
        ended.expect("the process ends by itself").expect("our own child can be waited for")
    }

    /// Ends it by SIGKILL and waits until it is gone.
    ///
    /// # Panics
    /// If the system refuses.
    pub async fn kill(mut self) {
        self.child.kill().await.expect("our own child can be killed");
    }
}

/// A process that serves.
#[derive(Debug)]
pub struct Node {
    starting: Starting,
    address: SocketAddr,
}

impl Node {
    /// Where it serves.
    pub const fn address(&self) -> SocketAddr {
        self.address
    }

    /// The same as clients write it.
    pub fn endpoint(&self) -> String {
        format!("http://{}", self.address)
    }

    /// The number of the process.
    ///
    /// # Panics
    /// If it has been waited for.
    pub fn process(&self) -> u32 {
        self.starting.child.id().expect("the process was not waited for")
    }

    /// The next line that it prints behind its address.
    ///
    /// # Panics
    /// If there is none.
    pub async fn line(&mut self) -> String {
        let line = self.starting.lines.next_line().await.expect("its output is UTF-8");
        line.expect("the node prints more")
    }

    /// Whether the process has not ended by itself.
    ///
    /// # Panics
    /// If the system cannot say.
    pub fn is_running(&mut self) -> bool {
        let ended = self.starting.child.try_wait().expect("our own child can be waited for");
        ended.is_none()
    }

    /// Sends it SIGKILL and does not wait: to kill several at once.
    ///
    /// # Panics
    /// If the system refuses.
    pub fn strike(&mut self) {
        self.starting.child.start_kill().expect("our own child can be killed");
    }

    /// Sends it a signal, by its name without `SIG`.
    ///
    /// # Panics
    /// If the system refuses.
    pub async fn signal(&self, name: &str) {
        let id = self.process().to_string();
        // The shell's own `kill`: to send it from here would need unsafe code or one more crate.
        let sent = Command::new("sh").args(["-c", "kill -s $0 $1", name, &id]).status().await;
        assert!(sent.is_ok_and(|status| status.success()), "SIG{name} could not be sent to {id}");
    }

    /// Ends it by SIGKILL, which it cannot see coming, and waits until it is gone.
    ///
    /// # Panics
    /// If the system refuses.
    pub async fn kill(self) {
        self.starting.kill().await;
    }

    /// Waits until it has ended by itself.
    ///
    /// # Panics
    /// If it does not end in time.
    pub async fn ended(self) -> ExitStatus {
        self.starting.ended().await
    }

    /// Asks it to end (SIGTERM) and waits until it has.
    ///
    /// # Panics
    /// If it does not end in time.
    pub async fn stop(mut self) -> ExitStatus {
        self.signal("TERM").await;
        let ended = tokio::time::timeout(STOP_LIMIT, self.starting.child.wait()).await;
        ended.expect("the node ends soon after SIGTERM").expect("our own child can be waited for")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn warnings_and_errors_are_loud_in_both_log_formats() {
        assert!(is_loud("2026-11-21T10:00:00Z  WARN stator_server: disk is slow"));
        assert!(is_loud(r#"{"timestamp":"x","level":"ERROR","fields":{}}"#));
        assert!(is_loud("thread 'core' panicked at node/replica/src/lib.rs:1:1:"));
        assert!(!is_loud("2026-11-21T10:00:00Z  INFO stator_server: no WARNING here"));
    }
}
