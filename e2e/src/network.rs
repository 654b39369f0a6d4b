//! Hosts of their own on this machine, joined by a switch: links between them can be cut, each way for itself.
//!
//! A host is a network namespace; the switch is a bridge that this process reaches too. A link that is cut loses
//! every packet in silence, as a broken network does: the sender takes an address for the other's that no host has.
//! Connections stay, and go on once the link is mended. It needs root; dropped, it leaves nothing behind.

use std::io::Write;
use std::net::Ipv4Addr;
use std::process::{Command, Stdio};

use crate::slot::Slot;

/// Hosts of one network, at most: the addresses of one network, without the first, the last and the bridge's.
const HOSTS: u8 = 13;

/// A link-layer address that no host has.
const NO_HOST: &str = "02:00:00:00:00:01";

/// Hosts and what joins them.
#[derive(Debug)]
pub struct Network {
    /// No two processes have the same, as long as both run; nor two networks of one.
    name: String,
    /// The last is the bridge's.
    addresses: Vec<Ipv4Addr>,
}

impl Network {
    /// Makes a network of this many hosts.
    ///
    /// # Panics
    /// If there is no room for them, or the system refuses.
    pub fn new(hosts: u8) -> Self {
        assert!(hosts <= HOSTS, "a network has {HOSTS} hosts at most");
        let slot = Slot::claim();
        let addresses = (1..=hosts).chain([HOSTS + 1]).map(|host| slot.bridged(host)).collect();
        let network = Self { name: format!("stator{}", slot.number()), addresses };
        network.build();
        network
    }

    /// The addresses of the hosts.
    pub fn addresses(&self) -> &[Ipv4Addr] {
        self.addresses.split_last().map_or(&[], |(_, hosts)| hosts)
    }

    /// By which name `ip netns exec` knows the host.
    pub fn host(&self, at: usize) -> String {
        format!("{}n{at}", self.name)
    }

    /// Loses all that the one host sends to the other from now on.
    ///
    /// # Panics
    /// If the system refuses.
    pub fn cut(&self, from: usize, to: usize) {
        let to = self.address(to);
        ip(
            &["-n", &self.host(from)],
            &format!("neigh replace {to} lladdr {NO_HOST} dev eth0 nud permanent\n"),
        );
    }

    /// Mends what was cut.
    ///
    /// # Panics
    /// If it was not.
    pub fn mend(&self, from: usize, to: usize) {
        let to = self.address(to);
        ip(&["-n", &self.host(from)], &format!("neigh del {to} dev eth0\n"));
    }

    fn address(&self, host: usize) -> Ipv4Addr {
        *self.addresses().get(host).expect("the network has this host")
    }

    fn build(&self) {
        let name = &self.name;
        let bridge = self.addresses.last().expect("there is a bridge");
        let mut lines = format!(
            "link add {name} type bridge\naddr add {bridge}/28 dev {name}\nlink set {name} up\n"
        );
        for at in 0..self.addresses().len() {
            let host = self.host(at);
            lines += &format!(
                "netns add {host}\nlink add {host} type veth peer name eth0 netns {host}\n\
                 link set {host} master {name}\nlink set {host} up\n"
            );
        }
        ip(&[], &lines);
        for (at, address) in self.addresses().iter().enumerate() {
            let lines =
                format!("link set lo up\nlink set eth0 up\naddr add {address}/28 dev eth0\n");
            ip(&["-n", &self.host(at)], &lines);
        }
    }
}

impl Drop for Network {
    fn drop(&mut self) {
        let hosts = (0..self.addresses().len()).map(|at| format!("netns del {}\n", self.host(at)));
        let lines: String = hosts.chain([format!("link del {}\n", self.name)]).collect();
        // What was never built cannot go.
        let _ = run(&["-force"], &lines);
    }
}

/// Has iproute2 carry out these lines.
fn ip(options: &[&str], lines: &str) {
    assert!(run(options, lines), "ip {options:?} refused a line of:\n{lines}");
}

fn run(options: &[&str], lines: &str) -> bool {
    let mut command = Command::new("ip");
    let child = command.args(options).args(["-batch", "-"]).stdin(Stdio::piped()).spawn();
    let mut child = child.expect("there is a program ip: install iproute2");
    let mut stdin = child.stdin.take().expect("its input is a pipe");
    let written = stdin.write_all(lines.as_bytes());
    drop(stdin);
    written.is_ok() && child.wait().is_ok_and(|status| status.success())
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use tokio::process::Command;

    use super::*;
    use crate::run::is_root;
    use crate::wait::eventually;

    const LIMIT: Duration = Duration::from_secs(30);

    /// Whether a datagram of one host reaches the other: it waits for longer than a busy machine takes to send one.
    async fn reaches(network: &Network, from: usize, to: usize) -> bool {
        const LISTEN: &str = "import socket, sys\n\
            s = socket.socket(socket.AF_INET, socket.SOCK_DGRAM); s.bind((sys.argv[1], 7)); s.settimeout(3)\n\
            print('ready', flush=True); s.recv(9)";
        const SEND: &str = "import socket, sys\n\
            socket.socket(socket.AF_INET, socket.SOCK_DGRAM).sendto(b'hello', (sys.argv[1], 7))";
        let python = |host, program| {
            let mut command = Command::new("ip");
            command.args(["netns", "exec", &network.host(host), "python3", "-c", program]);
            command.arg(network.address(to).to_string());
            command.stderr(Stdio::null());
            command
        };
        let mut listener = python(to, LISTEN).stdout(Stdio::piped()).spawn().expect("python runs");
        let mut ready = [0; 6];
        let mut stdout = listener.stdout.take().expect("is a pipe");
        tokio::io::AsyncReadExt::read_exact(&mut stdout, &mut ready).await.expect("it listens");
        assert!(python(from, SEND).status().await.is_ok_and(|status| status.success()));
        listener.wait().await.is_ok_and(|status| status.success())
    }

    #[tokio::test]
    async fn a_link_is_cut_one_way() {
        if !is_root("make network namespaces") {
            return;
        }
        let network = Network::new(3);
        let open = async |from, to| reaches(&network, from, to).await.then_some(());
        eventually("the network to be there", LIMIT, async || open(0, 1).await).await;
        network.cut(0, 1);
        assert!(!reaches(&network, 0, 1).await);
        assert!(reaches(&network, 1, 0).await && reaches(&network, 0, 2).await);
        network.mend(0, 1);
        assert!(reaches(&network, 0, 1).await);
    }
}
