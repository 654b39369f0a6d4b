//! The hosts of the test cluster, which are containers, and their failures.

use std::process::Command;

use k8s_openapi::api::core::v1::Pod;
use kube::ResourceExt;

use crate::pool;

/// The path of the small disk of a host.
const DISK: &str = "/mnt/e2e-small-disk";

/// Where the volumes of claims are mounted.
const VOLUMES: &str = "/var/local-path-provisioner";

/// A failure of a host, which ends when this is dropped, even if the test fails.
pub(crate) struct Outage {
    mend: Command,
}

/// Evicts all pods of a host that can run on others, as far as their budgets of disruptions allow it, and keeps new pods away.
pub(crate) fn drain(host: &str) -> Outage {
    let options = ["--ignore-daemonsets", "--delete-emptydir-data", "--timeout=3m"];
    let mut drain = Command::new("kubectl");
    let mut uncordon = Command::new("kubectl");
    drain.args(["drain", host]).args(options);
    uncordon.args(["uncordon", host]);
    Outage::begin(drain, uncordon)
}

/// Cuts a host off from the network.
pub(crate) fn cut_off(host: &str) -> Outage {
    let rules = |how: &str| {
        let table = "iptables --wait --table mangle";
        let ways = ["PREROUTING --in-interface", "POSTROUTING --out-interface"];
        inside(host, &ways.map(|way| format!("{table} {how} {way} eth0 --jump DROP")).join(" && "))
    };
    Outage::begin(rules("--insert"), rules("--delete"))
}

/// Suspends the API server.
pub(crate) fn freeze_api_server(host: &str) -> Outage {
    freeze(host, "pidof kube-apiserver")
}

/// Suspends a pod.
pub(crate) fn freeze_pod(pod: &Pod) -> Outage {
    // Several pods of a host may run the same program.
    let name = pod.name_any();
    let find = format!("grep --files-with-matches --text POD_NAME={name} /proc/[0-9]*/environ");
    freeze(pool::host(pod), &format!("{find} 2>/dev/null | cut --delimiter=/ --fields=3"))
}

/// Runs a command on the host of a pod, with the number of its sidecar's process in `$process`.
pub(crate) fn at_sidecar(pod: &Pod, command: &str) {
    let find = format!(
        "grep --files-with-matches --text HOSTNAME={} /proc/[0-9]*/environ",
        pod.name_any()
    );
    let script = format!(
        "for process in $({find} 2>/dev/null | cut --delimiter=/ --fields=3); do
           if grep --quiet --text token-file /proc/$process/cmdline; then {command}; fi
         done"
    );
    run(&mut inside(pool::host(pod), &script)).unwrap_or_else(|complaint| panic!("{complaint}"));
}

/// Gives a host a disk of a gigabyte, and returns its path.
pub(crate) fn small_disk(host: &str) -> (&'static str, Outage) {
    let make = format!("mkdir -p {DISK} && mount -t tmpfs -o size=1g tmpfs {DISK}");
    // Pods that use it keep it until they end.
    (DISK, Outage::begin(inside(host, &make), inside(host, &format!("umount --lazy {DISK}"))))
}

/// Fills a host's [small disk](small_disk) except for 100 MiB.
pub(crate) fn fill_disk(host: &str) -> Outage {
    let available = format!("$(df --output=avail --block-size=1M {DISK} | tail -n 1)");
    let fill = format!("fallocate --length $(({available} - 100))MiB {DISK}/filler");
    Outage::begin(inside(host, &fill), inside(host, &format!("rm {DISK}/filler")))
}

/// Fills so many MiB of a volume of this host.
pub(crate) fn fill_volume(host: &str, volume: &str, mebibytes: u32) {
    let fill = format!("cd {VOLUMES}/{volume}_*/ && fallocate --length {mebibytes}MiB filler");
    run(&mut inside(host, &fill)).unwrap_or_else(|complaint| panic!("{complaint}"));
}

/// Cuts the segments of the Raft log short on a volume of this host.
pub(crate) fn damage_log(host: &str, volume: &str) {
    let cut = format!("truncate --size 40 {VOLUMES}/{volume}_*/log/*");
    run(&mut inside(host, &cut)).unwrap_or_else(|complaint| panic!("{complaint}"));
}

fn freeze(host: &str, find: &str) -> Outage {
    // The process may answer until all its threads have stopped: this waits for that.
    let stop = format!(
        "for process in $({find}); do
           kill -STOP $process
           while grep -q '^State:.[RSD]' /proc/$process/task/*/status; do :; done
         done"
    );
    Outage::begin(inside(host, &stop), inside(host, &format!("kill -CONT $({find})")))
}

fn inside(host: &str, script: &str) -> Command {
    let mut command = Command::new("docker");
    command.args(["exec", host, "sh", "-c", script]);
    command
}

impl Outage {
    fn begin(mut harm: Command, mend: Command) -> Self {
        let outage = Self { mend };
        run(&mut harm).unwrap_or_else(|complaint| panic!("{complaint}"));
        outage
    }
}

impl Drop for Outage {
    fn drop(&mut self) {
        if let Err(complaint) = run(&mut self.mend) {
            println!("the cluster stays harmed: {complaint}");
        }
    }
}

fn run(command: &mut Command) -> Result<(), String> {
    let output = command.output().map_err(|error| format!("{command:?}: {error}"))?;
    let complaint = String::from_utf8_lossy(&output.stderr);
    output.status.success().then_some(()).ok_or_else(|| format!("{command:?}: {complaint}"))
}
