//! PostgreSQL with quorum commit. Its programs are those that `pg_config` on the PATH names.

mod wire;

use std::fs::{self, File};
use std::net::{SocketAddr, TcpListener};
use std::os::unix::fs::chown;
use std::os::unix::process::CommandExt;
use std::path::PathBuf;
use std::process::{Child, Command};
use std::time::Duration;

use rustix::process::{Pid, Signal, geteuid, kill_process};

pub use self::wire::Wire;
use crate::bench::Bench;
use crate::clock;
use crate::error::{Error, Result, io};

/// It refuses to run as root.
const UNPRIVILEGED_USER: u32 = 65534;
const USER: &str = "bench";
const START_LIMIT: Duration = Duration::from_secs(60);
const SETTINGS: [&str; 6] = [
    "--shared_buffers=512MB",
    "--max_wal_size=4GB",
    "--max_connections=200",
    "--listen_addresses=127.0.0.1",
    "--unix_socket_directories=",
    "--synchronous_standby_names=ANY 1 (*)",
];

/// The servers end when this is dropped.
pub struct Postgres {
    /// Its name and its version.
    pub version: String,
    /// The first is the primary.
    pub addresses: Vec<SocketAddr>,
    servers: Vec<Child>,
    programs: PathBuf,
    folder: PathBuf,
    log: PathBuf,
}

fn configured(option: &str) -> Result<String> {
    let output = Command::new("pg_config").arg(option).output();
    let output =
        output.map_err(io("run pg_config: install PostgreSQL from Debian or conda-forge"))?;
    Ok(String::from_utf8_lossy(&output.stdout).trim().to_owned())
}

impl Postgres {
    /// Starts so many servers on both cores.
    ///
    /// # Errors
    /// If one does not serve.
    pub fn start(bench: &Bench, servers: usize) -> Result<Self> {
        let (folder, owner) =
            (bench.fresh("postgres"), geteuid().is_root().then_some(UNPRIVILEGED_USER));
        fs::create_dir(&folder)
            .and_then(|()| chown(&folder, owner, None))
            .map_err(io("make a folder for PostgreSQL"))?;
        let version = configured("--version")?.split(' ').take(2).collect::<Vec<_>>().join(" ");
        let (programs, log) = (configured("--bindir")?.into(), bench.log());
        let mut all =
            Self { version, addresses: Vec::new(), servers: Vec::new(), programs, folder, log };
        bench.cores.on_both(|| (0..servers).try_for_each(|number| all.add(number)))?;
        Ok(all)
    }

    fn add(&mut self, number: usize) -> Result<()> {
        let data = &*format!("--pgdata={number}");
        let mut setup = match self.addresses.first() {
            None => self.spawn("initdb", &[data, "--username", USER, "--locale=C"])?,
            Some(primary) => {
                let source = format!("--dbname=postgres://{USER}@{primary}/postgres");
                self.spawn(
                    "pg_basebackup",
                    &[data, &source, "--write-recovery-conf", "--checkpoint=fast"],
                )?
            }
        };
        let is_set_up = setup.wait().is_ok_and(|status| status.success());
        let address = TcpListener::bind("127.0.0.1:0")
            .and_then(|it| it.local_addr())
            .map_err(io("find a free port"))?;
        let place = [&*format!("-D{number}"), &format!("-p{}", address.port())];
        self.servers.push(self.spawn("postgres", &[&place[..], &SETTINGS].concat())?);
        self.addresses.push(address);
        if is_set_up && clock::poll(START_LIMIT, || Wire::open(address).is_ok()) {
            return Ok(());
        }
        Err(Error::NotServing {
            program: self.version.clone(),
            why: "it has not started",
            log: self.log.clone(),
        })
    }

    fn spawn(&self, program: &str, arguments: &[&str]) -> Result<Child> {
        let log = || {
            File::options().append(true).create(true).open(&self.log).map_err(io("open the log"))
        };
        let mut command = Command::new(self.programs.join(program));
        command.args(arguments).current_dir(&self.folder).env_clear().stdout(log()?).stderr(log()?);
        if geteuid().is_root() {
            command.uid(UNPRIVILEGED_USER).gid(UNPRIVILEGED_USER);
        }
        command.spawn().map_err(io(format!("start {program}")))
    }

    /// The servers, and those that they have started by now.
    pub fn processes(&self) -> Vec<u32> {
        let family = |pid| {
            format!(
                "{pid} {}",
                fs::read_to_string(format!("/proc/{pid}/task/{pid}/children")).unwrap_or_default()
            )
        };
        let all: String = self.servers.iter().map(|server| family(server.id())).collect();
        all.split_whitespace().filter_map(|pid| pid.parse().ok()).collect()
    }
}

impl Drop for Postgres {
    fn drop(&mut self) {
        for server in &mut self.servers {
            // With SIGKILL its children and its shared memory would stay.
            let _ = kill_process(Pid::from_child(server), Signal::QUIT);
            let _ = server.wait();
        }
    }
}
