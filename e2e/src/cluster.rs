//! A cluster of real processes on this machine, each with a place and addresses of its own.
//!
//! It owns the processes and their files: dropped, also by a test that panics, it ends all of them, however
//! they are. A member keeps files and addresses while its process is away, so that clients made before go on
//! with the next one.

mod commands;
mod probes;

use std::net::{Ipv4Addr, SocketAddr, TcpListener};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use aws_sdk_dynamodb::Client;

pub use self::commands::{admin, try_admin};
use crate::certificates::Authority;
use crate::client::{ACCESS_KEY, config_without_endpoint, retrying};
use crate::network::Network;
use crate::regions::Link;
use crate::run::short_intervals;
use crate::site::{Node, START_LIMIT, Site, Starting};
use crate::slot::Slot;
use crate::turns::{client_in_turn, retrying_client_in_turn};
use crate::wait::eventually;

/// Below the ports that the system gives to outgoing connections, so that none is in the way.
const CLIENT_PORT: u16 = 17_400;
const PEER_PORT: u16 = 17_401;
const ADMIN_PORT: u16 = 17_402;
const REGIONS_PORT: u16 = 17_403;

/// The cluster's id, unless it has a [`Home`].
pub const CLUSTER: &str = "00112233445566778899aabbccddeeff";
/// No load balancer goes by these nodes.
const NO_DELAY: &str = "shutdownDelaySeconds: 0\n";
/// Else streams lose records early on a machine whose disk is nearly full.
const KEEP_STREAMS: &str = "streams: {keepWhenFull: true}\n";

/// How long a member that serves may take until it says that it is ready: it may have to catch up.
const READY_LIMIT: Duration = Duration::from_secs(60);

/// Several nodes that know each other.
#[derive(Debug)]
pub struct Cluster {
    members: Vec<Member>,
    // After the members: processes end before their hosts go.
    network: Option<Network>,
}

/// What tells a cluster from those of other regions.
#[derive(Debug)]
pub struct Home {
    /// The name of its region.
    pub region: &'static str,
    /// Its id.
    pub id: String,
    /// What issues its certificates, if it has any.
    pub authority: Option<Arc<Authority>>,
    /// Further lines of its configuration.
    pub settings: String,
}

#[derive(Debug)]
struct Member {
    // Before the site: a process ends before its files go.
    node: Option<Node>,
    site: Site,
    address: Ipv4Addr,
}

impl Cluster {
    /// Starts this many nodes on empty directories and waits until all are ready.
    ///
    /// # Panics
    /// If one does not become ready in time.
    pub async fn start(count: u8) -> Self {
        Self::start_configured(count, NO_DELAY).await
    }

    /// Likewise, each by this program, as it comes configured.
    ///
    /// # Panics
    /// If one does not become ready in time.
    pub async fn start_by(program: &Path, count: u8) -> Self {
        Self::start_members(CLUSTER, (count, count), "", Some(program)).await
    }

    /// Likewise, each with these lines at the end of its configuration.
    ///
    /// # Panics
    /// If one does not become ready in time.
    pub async fn start_configured(count: u8, more: &str) -> Self {
        Self::start_as(CLUSTER, count, more).await
    }

    /// Likewise, in three zones.
    ///
    /// # Panics
    /// If one does not become ready in time.
    pub async fn start_in_zones(count: u8, more: &str) -> Self {
        Self::start_members(CLUSTER, (count, 3), &(NO_DELAY.to_owned() + more), None).await
    }

    /// Likewise, as the cluster with this id.
    ///
    /// # Panics
    /// If one does not become ready in time.
    pub async fn start_as(id: &str, count: u8, more: &str) -> Self {
        Self::start_members(id, (count, count), more, None).await
    }

    async fn start_members(
        id: &str,
        (count, zones): (u8, u8),
        more: &str,
        program: Option<&Path>,
    ) -> Self {
        let addresses = free_addresses(count);
        let member = |at: usize, address: Ipv4Addr| {
            let mut site = member_site(|data| {
                let text = configuration(at, &addresses, data, None).replacen(CLUSTER, id, 1);
                text.replacen(
                    &format!("zone-{at}"),
                    &format!("zone-{}", at % usize::from(zones)),
                    1,
                ) + more
            });
            site.run(program.map(Path::to_owned));
            Member { node: None, site, address }
        };
        let members = addresses.iter().enumerate().map(|(at, address)| member(at, *address));
        let mut cluster = Self { members: members.collect(), network: None };
        cluster.start_all_again().await;
        cluster.put_access_key(ACCESS_KEY).await;
        cluster
    }

    /// Likewise, each on a host of its own, so that links between them can be [cut](Self::cut). They show
    /// each other certificates.
    ///
    /// # Panics
    /// If one does not become ready in time, or this process may not make hosts.
    pub async fn start_apart(count: u8) -> Self {
        let network = Network::new(count);
        let authority = Authority::new();
        let member = |at: usize, address: Ipv4Addr| {
            let mut site = member_site(|data| {
                configuration(at, network.addresses(), data, None) + NO_DELAY + &tls(data)
            });
            authority.issue(CLUSTER, &name(at), address, site.path());
            site.move_to(network.host(at));
            Member { node: None, site, address }
        };
        let members =
            network.addresses().iter().enumerate().map(|(at, address)| member(at, *address));
        let mut cluster = Self { members: members.collect(), network: Some(network) };
        cluster.start_all_again().await;
        cluster.put_access_key(ACCESS_KEY).await;
        cluster
    }

    /// Likewise on this host. All that the others send to the first node passes the link.
    ///
    /// # Panics
    /// If one does not become ready in time.
    pub async fn start_behind_link(count: u8) -> (Self, Link) {
        let addresses = free_addresses(count);
        let first = SocketAddr::from((*addresses.first().expect("it has a node"), PEER_PORT));
        let link = Link::start(vec![first]).await;
        let member = |(at, address): (usize, &Ipv4Addr)| {
            let site = member_site(|data| {
                let text = configuration(at, &addresses, data, None) + NO_DELAY;
                match at {
                    0 => format!("{text}advertise: {{peer: \"{}\"}}\n", link.address()),
                    _ => text.replace(&first.to_string(), &link.address().to_string()),
                }
            });
            Member { node: None, site, address: *address }
        };
        let members = addresses.iter().enumerate().map(member).collect();
        let mut cluster = Self { members, network: None };
        cluster.start_all_again().await;
        cluster.put_access_key(ACCESS_KEY).await;
        (cluster, link)
    }

    /// Likewise on this host, with a port for other regions.
    ///
    /// # Panics
    /// If one does not become ready in time.
    pub async fn start_at(home: &Home, count: u8) -> Self {
        let addresses = free_addresses(count);
        let member = |(at, address): (usize, &Ipv4Addr)| {
            let site = member_site(|data| {
                let tls = home.authority.as_ref().map(|_| tls(data)).unwrap_or_default();
                let more =
                    tls + &home.settings + &short_intervals("expiry: 1s, upkeep: 1s, regions: 1s");
                configuration(at, &addresses, data, Some(home)) + NO_DELAY + KEEP_STREAMS + &more
            });
            if let Some(authority) = &home.authority {
                authority.issue(&home.id, &name(at), *address, site.path());
            }
            Member { node: None, site, address: *address }
        };
        let members = addresses.iter().enumerate().map(member).collect();
        let mut cluster = Self { members, network: None };
        cluster.start_all_again().await;
        cluster.put_access_key(ACCESS_KEY).await;
        cluster
    }

    /// The place of a member.
    pub fn site(&mut self, at: usize) -> &mut Site {
        &mut self.member(at).site
    }

    /// Where other regions reach the members.
    pub fn region_addresses(&self) -> Vec<SocketAddr> {
        self.members.iter().map(|member| (member.address, REGIONS_PORT).into()).collect()
    }

    /// Where a member answers its peers, and where operators.
    ///
    /// # Panics
    /// If there is no such member.
    pub fn inner_addresses(&self, at: usize) -> [SocketAddr; 2] {
        let address = self.members.get(at).expect("the cluster has this member").address;
        [PEER_PORT, ADMIN_PORT].map(|port| (address, port).into())
    }

    /// Loses all that the one member sends to the other from now on.
    ///
    /// # Panics
    /// If they are not on hosts of their own.
    pub fn cut(&self, from: usize, to: usize) {
        self.network().cut(from, to);
    }

    /// Mends what was [cut](Self::cut).
    ///
    /// # Panics
    /// If it was not.
    pub fn mend(&self, from: usize, to: usize) {
        self.network().mend(from, to);
    }

    fn network(&self) -> &Network {
        self.network.as_ref().expect("members are on hosts of their own")
    }

    /// How many members it has, running or not.
    pub const fn size(&self) -> usize {
        self.members.len()
    }

    /// Where clients reach the members.
    pub fn addresses(&self) -> Vec<SocketAddr> {
        (0..self.size()).map(|at| self.address(at)).collect()
    }

    /// Where clients reach a member.
    ///
    /// # Panics
    /// If there is no such member.
    pub fn address(&self, at: usize) -> SocketAddr {
        (self.members.get(at).expect("the cluster has this member").address, CLIENT_PORT).into()
    }

    /// The id of a member's process.
    ///
    /// # Panics
    /// If it does not run.
    pub fn process(&mut self, at: usize) -> u32 {
        self.running(at).process()
    }

    /// A client of each member for set-up and verification: it retries as the SDK does by default.
    pub fn clients(&self) -> Vec<Client> {
        self.clients_without_retries().iter().map(retrying).collect()
    }

    /// A client of each member for the requests under test: it sends each exactly once.
    pub fn clients_without_retries(&self) -> Vec<Client> {
        let client = |address: SocketAddr| {
            let config = config_without_endpoint().endpoint_url(format!("http://{address}"));
            Client::from_conf(config.build())
        };
        self.addresses().into_iter().map(client).collect()
    }

    /// A client that sends every request exactly once, each to the next member, and gives up after
    /// `patience`.
    pub fn client_in_turn(&self, patience: Duration) -> Client {
        client_in_turn(&self.addresses(), patience)
    }

    /// A client that tries again as the SDK does by default, each time at the next member.
    pub fn retrying_client(&self) -> Client {
        retrying_client_in_turn(&self.addresses())
    }

    /// Ends a member by SIGKILL and waits until it is gone.
    ///
    /// # Panics
    /// If it does not run.
    pub async fn kill(&mut self, at: usize) {
        self.take_running(at).kill().await;
    }

    /// Ends all members by SIGKILL, none of them before the others, and waits until they are gone.
    ///
    /// # Panics
    /// If one does not run.
    pub async fn kill_all(&mut self) {
        let mut nodes: Vec<Node> = (0..self.size()).map(|at| self.take_running(at)).collect();
        nodes.iter_mut().for_each(Node::strike);
        for node in nodes {
            node.ended().await;
        }
    }

    /// Takes notice that a member ended by itself, as it may where that is right.
    ///
    /// # Panics
    /// If it did not.
    pub fn bury(&mut self, at: usize) {
        assert!(!self.is_running(at), "node {at} runs");
        self.member(at).node = None;
    }

    /// Asks a member to end (SIGTERM) and waits until it has.
    ///
    /// # Panics
    /// If it does not run, does not end in time, or ends with a failure.
    pub async fn stop(&mut self, at: usize) {
        let status = self.take_running(at).stop().await;
        assert!(status.success(), "node {at} was asked to end and ended with a failure: {status}");
    }

    /// Ends a member as [`stop`](Self::stop) does, and starts it again by the binary under test.
    ///
    /// # Panics
    /// As `stop` and [`start_again`](Self::start_again).
    pub async fn upgrade(&mut self, at: usize) {
        self.stop(at).await;
        self.member(at).site.run(None);
        self.start_again(at).await;
    }

    /// Lets a member do nothing any more (SIGSTOP); its connections stay open.
    ///
    /// # Panics
    /// If it does not run.
    pub async fn pause(&mut self, at: usize) {
        self.running(at).signal("STOP").await;
        // The other threads go on until the one that gets the signal has had a core.
        let threads = format!("/proc/{}/task", self.process(at));
        eventually("all threads to stop", READY_LIMIT, async || {
            let all = std::fs::read_dir(&threads).ok()?.flatten();
            let mut states =
                all.filter_map(|it| std::fs::read_to_string(it.path().join("status")).ok());
            states.all(|status| status.contains("\nState:\tT")).then_some(())
        })
        .await;
    }

    /// Lets a paused member go on (SIGCONT), as if no time had passed.
    ///
    /// # Panics
    /// If it does not run.
    pub async fn resume(&mut self, at: usize) {
        self.running(at).signal("CONT").await;
        self.until_ready(at).await;
    }

    /// The same for all members, which are ready only together.
    ///
    /// # Panics
    /// If one does not run.
    pub async fn resume_all(&mut self) {
        for at in 0..self.size() {
            self.running(at).signal("CONT").await;
        }
        for at in 0..self.size() {
            self.until_ready(at).await;
        }
    }

    /// Starts a member that does not run, on the files that it has, and waits until it is ready.
    ///
    /// # Panics
    /// If it runs, or does not become ready in time.
    pub async fn start_again(&mut self, at: usize) {
        self.start_again_within(at, START_LIMIT).await;
    }

    /// The same for a member with much data: it may take so long to open that, and as long again to catch up.
    ///
    /// # Panics
    /// As [`Self::start_again`].
    pub async fn start_again_within(&mut self, at: usize, limit: Duration) {
        let starting = self.launch(at);
        self.member(at).node = Some(starting.serving_within(limit).await);
        self.until_ready_within(at, limit).await;
    }

    /// Starts all members, of which none runs, at the same time and waits until all are ready.
    ///
    /// # Panics
    /// If one runs, or does not become ready in time.
    pub async fn start_all_again(&mut self) {
        let starting: Vec<Starting> = (0..self.size()).map(|at| self.launch(at)).collect();
        for (at, starting) in starting.into_iter().enumerate() {
            self.member(at).node = Some(starting.serving().await);
        }
        for at in 0..self.size() {
            self.until_ready(at).await;
        }
    }

    /// The process, the place and the admin address of its only member.
    pub(crate) fn into_only(mut self) -> (Node, Site, SocketAddr) {
        let Member { node, site, address } = self.members.pop().expect("it has a member");
        (node.expect("it runs"), site, SocketAddr::from((address, ADMIN_PORT)))
    }

    /// Where a member keeps its data.
    pub fn data(&self, at: usize) -> PathBuf {
        self.members.get(at).expect("the cluster has this member").site.data()
    }

    /// Starts these members at the same time: all of them must end before they let a client in. Returns their exit codes.
    ///
    /// # Panics
    /// If one runs, serves, or ends with success.
    pub async fn refused_starts(&mut self, which: &[usize]) -> Vec<Option<i32>> {
        let (mut starting, mut codes) = (Vec::new(), Vec::new());
        for at in which {
            let before = self.member(*at).site.log().len();
            starting.push((*at, before, self.launch(*at)));
        }
        for (at, before, starting) in starting {
            let status = starting.ended().await;
            assert!(!status.success(), "node {at} ended with success");
            codes.push(status.code());
            let said = self.member(at).site.log().split_off(before);
            assert!(!said.contains(" serving "), "node {at} served:\n{said}");
        }
        codes
    }

    /// Fails if a process panicked, or ended by itself.
    ///
    /// # Panics
    /// If one did.
    pub fn assert_sound(&mut self) {
        for (at, member) in self.members.iter_mut().enumerate() {
            member.site.assert_no_panic();
            let ended = member.node.as_mut().is_some_and(|node| !node.is_running());
            assert!(!ended, "node {at} ended by itself");
        }
    }

    fn member(&mut self, at: usize) -> &mut Member {
        self.members.get_mut(at).expect("the cluster has this member")
    }

    /// Whether a member's process has not ended.
    pub fn is_running(&mut self, at: usize) -> bool {
        self.member(at).node.as_mut().is_some_and(Node::is_running)
    }

    fn running(&mut self, at: usize) -> &mut Node {
        let node = self.member(at).node.as_mut().expect("the node was started");
        assert!(node.is_running(), "node {at} ended by itself");
        node
    }

    fn take_running(&mut self, at: usize) -> Node {
        self.running(at);
        self.member(at).node.take().expect("the node runs")
    }

    fn launch(&mut self, at: usize) -> Starting {
        let member = self.member(at);
        assert!(member.node.is_none(), "node {at} runs");
        member.site.launch()
    }
}

/// What a member is called.
fn name(at: usize) -> String {
    format!("node-{at}")
}

/// The line that gives a member the certificates beside its data.
fn tls(data: &Path) -> String {
    let folder = data.parent().expect("data lies in a folder").display();
    format!(
        "tls: {{certificate: \"{folder}/tls.crt\", key: \"{folder}/tls.key\", \
         authority: \"{folder}/ca.crt\"}}\n"
    )
}

/// The site of a member with this configuration. With `STATOR_KEY_FOLDER` its disk is encrypted, unless the test has its own keys.
fn member_site(configuration: impl FnOnce(&Path) -> String) -> Site {
    Site::of_member(|data| {
        let text = configuration(data);
        match std::env::var("STATOR_KEY_FOLDER") {
            Ok(folder) if !text.contains("\nencryption:") => {
                format!("encryption: {{keys: [{{name: cluster, folder: \"{folder}\"}}]}}\n{text}")
            }
            Ok(_) | Err(_) => text,
        }
    })
}

/// What a member reads at its start.
fn configuration(at: usize, addresses: &[Ipv4Addr], data: &Path, home: Option<&Home>) -> String {
    let names: Vec<String> = (0..addresses.len()).map(name).collect();
    let others = addresses.iter().enumerate().filter(|(other, _)| *other != at);
    let seeds: Vec<String> =
        others.map(|(_, address)| format!("\"{address}:{PEER_PORT}\"")).collect();
    let address = addresses.get(at).expect("every member has an address");
    let id = home.map_or(CLUSTER, |home| &home.id);
    let port = home.map(|_| format!(", regions: \"{address}:{REGIONS_PORT}\"")).unwrap_or_default();
    let region = home.map(|home| format!("region: {}\n", home.region)).unwrap_or_default();
    format!(
        "cluster: {{id: {id}, initialNodes: [{names}]}}\n\
         node: {{name: {name}, zone: zone-{at}, pool: default}}\n\
         data: \"{data}\"\n\
         listen: {{client: \"{address}:{CLIENT_PORT}\", peer: \"{address}:{PEER_PORT}\", \
         admin: \"{address}:{ADMIN_PORT}\"{port}}}\n\
         seeds: [{seeds}]\n{region}",
        name = name(at),
        names = names.join(", "),
        data = data.display(),
        seeds = seeds.join(", "),
    )
}

/// Loopback addresses that no other test has: 127.X.Y.1 and so on. Ports can then be fixed, and a node that comes back finds its
/// own free.
///
/// # Panics
/// If there are none.
pub fn free_addresses(count: u8) -> Vec<Ipv4Addr> {
    // The nodes of a test that was killed may still run.
    for _ in 0..=u8::MAX {
        let slot = Slot::claim();
        let addresses: Vec<Ipv4Addr> = (1..=count).map(|member| slot.loopback(member)).collect();
        if addresses.iter().all(|address| is_free(*address)) {
            return addresses;
        }
    }
    panic!("ports {CLIENT_PORT} to {REGIONS_PORT} are taken on all loopback addresses");
}

fn is_free(address: Ipv4Addr) -> bool {
    let ports = [CLIENT_PORT, PEER_PORT, ADMIN_PORT, REGIONS_PORT];
    ports.iter().all(|port| TcpListener::bind((address, *port)).is_ok())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_member_gets_its_name_and_the_addresses_of_the_others() {
        let addresses = [1, 2, 3].map(|last| Ipv4Addr::new(127, 9, 9, last));
        let text = configuration(1, &addresses, Path::new("/data"), None);
        let expected = r#"cluster: {id: 00112233445566778899aabbccddeeff, initialNodes: [node-0, node-1, node-2]}
node: {name: node-1, zone: zone-1, pool: default}
data: "/data"
listen: {client: "127.9.9.2:17400", peer: "127.9.9.2:17401", admin: "127.9.9.2:17402"}
seeds: ["127.9.9.1:17401", "127.9.9.3:17401"]
"#;
        assert_eq!(text, expected);
    }
}
