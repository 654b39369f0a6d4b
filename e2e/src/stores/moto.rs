//! The S3, the Kinesis and the queues of moto, run by `e2e/clients/moto_s3.py`.

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;
use std::process::Stdio;

use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader, Lines};
use tokio::process::{Child, ChildStdin, ChildStdout, Command};

use super::{LIMIT, Store};

/// All objects of a bucket, by their names.
pub type Objects = BTreeMap<String, Vec<u8>>;

/// A server that verifies signatures. It is killed when this is dropped.
#[derive(Debug)]
pub struct Moto {
    _process: Child,
    commands: ChildStdin,
    answers: Lines<BufReader<ChildStdout>>,
    endpoint: String,
}

impl Moto {
    /// Starts one with the `python` of this folder.
    ///
    /// # Panics
    /// If that has no moto.
    pub async fn start(programs: &Path) -> Self {
        let mut command = Command::new(programs.join("python"));
        command.arg(concat!(env!("CARGO_MANIFEST_DIR"), "/clients/moto_s3.py"));
        command.env_clear().env("AWS_EC2_METADATA_DISABLED", "true");
        command.stdin(Stdio::piped()).stdout(Stdio::piped()).kill_on_drop(true);
        let mut process = command.spawn().expect("python can be started");
        let commands = process.stdin.take().expect("its input is a pipe");
        let answers = BufReader::new(process.stdout.take().expect("its output is a pipe")).lines();
        let mut moto = Self { _process: process, commands, answers, endpoint: String::new() };
        moto.endpoint = moto.answer().await;
        moto
    }

    /// Sends a command of the script, and returns its answer.
    ///
    /// # Panics
    /// If it fails.
    pub async fn ask(&mut self, command: &str) -> String {
        self.commands.write_all(format!("{command}\n").as_bytes()).await.expect("moto runs");
        self.answer().await
    }

    async fn answer(&mut self) -> String {
        let line = tokio::time::timeout(LIMIT, self.answers.next_line()).await;
        let line = line.expect("moto answers in time").expect("its output is text");
        line.expect("moto has ended: if it is not installed, run `make clients`")
    }

    /// Makes an access key. Returns its id, and the store with it.
    ///
    /// # Panics
    /// If that fails.
    pub async fn new_key(&mut self) -> (String, Store) {
        let answer = self.ask("key").await;
        let key = answer.split_once(' ').expect("an id and a secret");
        (key.0.to_owned(), Store::s3(&self.endpoint, key))
    }

    /// Its URL.
    pub fn endpoint(&self) -> &str {
        &self.endpoint
    }

    /// Reads all objects.
    ///
    /// # Panics
    /// If that fails.
    pub async fn objects(&mut self) -> Objects {
        let root = tempfile::tempdir().expect("there is room");
        self.ask(&format!("save {}", root.path().display())).await;
        let (mut folders, mut objects) = (vec![root.path().to_owned()], Objects::new());
        while let Some(folder) = folders.pop() {
            for entry in fs::read_dir(folder).expect("it is a folder") {
                let path = entry.expect("it can be listed").path();
                if path.is_dir() {
                    folders.push(path);
                } else {
                    let name = path.strip_prefix(&root).expect("it is inside").display();
                    objects.insert(name.to_string(), fs::read(&path).expect("it can be read"));
                }
            }
        }
        objects
    }

    /// Replaces an object, or deletes it.
    ///
    /// # Panics
    /// If that fails.
    pub async fn set(&mut self, name: &str, bytes: Option<&[u8]>) {
        let file = tempfile::NamedTempFile::new().expect("there is room");
        fs::write(&file, bytes.unwrap_or_default()).expect("there is room");
        match bytes {
            Some(_) => self.ask(&format!("put {name} {}", file.path().display())).await,
            None => self.ask(&format!("delete {name}")).await,
        };
    }
}
