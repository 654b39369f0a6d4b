//! Clusters of several regions on this machine. All that one sends to another passes a [`Link`] of the test.

#![expect(
    clippy::indexing_slicing,
    reason = "a test is to fail if it names a region that is not there, or if JSON has another shape"
)]

mod link;
mod load;
mod table;

use std::collections::BTreeMap;
use std::ops::{Index, IndexMut};
use std::sync::Arc;
use std::time::Duration;

use aws_sdk_dynamodb::Client;
use aws_sdk_dynamodb::config::Region;
use serde_json::Value;

pub use self::link::{Link, State};
pub use self::load::Load;
pub use self::table::{Items, Refusal, Table, items, refusal};
use crate::certificates::Authority;
use crate::cluster::{CLUSTER, Cluster, Home};
use crate::wait::until_ok;

/// The names of the regions, by their numbers. Other clients of the harness sign for none of them.
pub const REGIONS: [&str; 3] = ["eu-west-1", "us-west-2", "ap-south-1"];
/// How long regions may take to agree on a busy machine.
pub const LIMIT: Duration = Duration::from_secs(90);

/// Whether nodes have certificates.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Security {
    /// They have none.
    Plain,
    /// Each cluster has an authority of its own.
    Certificates,
}

/// See the module. Indexed by the number of a region, it is its cluster.
#[derive(Debug)]
pub struct World {
    regions: Vec<(Home, Cluster)>,
    /// By the region that dials, and the one that answers.
    links: BTreeMap<(usize, usize), Link>,
}

impl World {
    /// Starts clusters of so many nodes, which all trust each other and accept each other's clients.
    pub async fn start(sizes: &[u8], security: Security) -> Self {
        Self::start_configured(sizes, security, &[]).await
    }

    /// The same, with further lines in the configurations of the first clusters.
    pub async fn start_configured(sizes: &[u8], security: Security, settings: &[&str]) -> Self {
        let world = Self::launch(sizes, security, settings).await;
        for &(from, to) in world.links.keys() {
            world.trust(from, to).await;
        }
        for at in 0..sizes.len() {
            world.until_reached(at).await;
        }
        world
    }

    /// Starts clusters of so many nodes, which know nothing of each other. The first has the id of all other clusters of tests.
    pub async fn start_strangers(sizes: &[u8], security: Security) -> Self {
        Self::launch(sizes, security, &[]).await
    }

    async fn launch(sizes: &[u8], security: Security, settings: &[&str]) -> Self {
        let start = async |at: usize| {
            let size = *sizes.get(at)?;
            let id = if at == 0 { CLUSTER.to_owned() } else { format!("a{at:031x}") };
            let authority = (security == Security::Certificates).then(Arc::default);
            let settings = settings.get(at).copied().unwrap_or_default().to_owned();
            let home = Home { region: REGIONS[at], id, authority, settings };
            let cluster = Cluster::start_at(&home, size).await;
            Some((home, cluster))
        };
        let started: [_; REGIONS.len()] = tokio::join!(start(0), start(1), start(2)).into();
        let regions: Vec<_> = started.into_iter().flatten().collect();
        let mut links = BTreeMap::new();
        for (to, (_, cluster)) in regions.iter().enumerate() {
            for from in (0..regions.len()).filter(|from| *from != to) {
                links.insert((from, to), Link::start(cluster.region_addresses()).await);
            }
        }
        Self { regions, links }
    }

    /// The id of a region's cluster.
    pub fn id(&self, at: usize) -> &str {
        &self.regions[at].0.id
    }

    /// Its authority, if it has one.
    pub fn authority(&self, at: usize) -> Option<&Arc<Authority>> {
        self.regions[at].0.authority.as_ref()
    }

    /// Declares a region's cluster in another region, and accepts its clients there.
    ///
    /// # Panics
    /// If that is refused.
    pub async fn trust(&self, at: usize, other: usize) {
        let declared = (self.id(other), self.authority(other).map(|it| &**it));
        self.declare((at, other), declared, "--accept-clients").await.expect("it is declared");
    }

    /// Declares at a region that another has this id and authority, with more options. Returns why it does not answer then, or null.
    ///
    /// # Errors
    /// What `stator-node admin` complains of.
    ///
    /// # Panics
    /// If the certificate cannot be written to a file.
    pub async fn declare(
        &self,
        (at, other): (usize, usize),
        (id, authority): (&str, Option<&Authority>),
        more: &str,
    ) -> Result<Value, String> {
        let address = self.link(at, other).address();
        let mut put = format!("region put {} {id} {address} {more}", REGIONS[other]);
        if let Some(authority) = authority {
            let file = self[at].data(0).with_file_name("remote.crt");
            std::fs::write(&file, authority.pem()).expect("it can be written");
            put += &format!(" --ca-certificate {}", file.display());
        }
        let listed = self[at].try_admin(0, &put).await?;
        Ok(of_region(&listed["remoteClusters"], other)["problem"].clone())
    }

    /// Waits until all regions that one has declared answer it.
    pub async fn until_reached(&self, at: usize) {
        until_ok(LIMIT, async || {
            let listed = self[at].admin(0, "region list").await;
            let mut all = listed["remoteClusters"].as_array().into_iter().flatten();
            all.all(|it| it["problem"].is_null()).then_some(()).ok_or_else(|| listed.to_string())
        })
        .await;
    }

    /// Destroys a region's cluster with all its files, and starts an empty one with another id. It and the others trust each other.
    pub async fn make_anew(&mut self, at: usize, size: u8) {
        let (home, cluster) = &mut self.regions[at];
        home.id = format!("b{}", home.id.chars().skip(2).chain(['0']).collect::<String>());
        home.authority = home.authority.as_ref().map(|_| Arc::default());
        *cluster = Cluster::start_at(home, size).await;
        for other in (0..self.regions.len()).filter(|other| *other != at) {
            self.links.insert((other, at), Link::start(self[at].region_addresses()).await);
            self.link(at, other).set(State::Open);
            self.trust(at, other).await;
            self.trust(other, at).await;
        }
        self.until_reached(at).await;
    }

    /// The way by which one region dials another.
    pub fn link(&self, from: usize, to: usize) -> &Link {
        &self.links[&(from, to)]
    }

    /// Sets all links from and to a region.
    pub fn set_links(&self, at: usize, state: State) {
        let its = self.links.iter().filter(|((from, to), _)| *from == at || *to == at);
        its.for_each(|(_, link)| link.set(state));
    }

    /// A client of a region that tries again as the SDK does by default.
    pub fn client(&self, at: usize) -> Client {
        signed_for(&self[at].retrying_client(), REGIONS[at])
    }

    /// The table of this name in a region.
    pub fn table(&self, at: usize, name: &str) -> Table {
        Table { client: self.client(at), name: name.to_owned() }
    }

    /// Creates a table in the first region, and replicas in the next ones.
    pub async fn global_table<const COUNT: usize>(&self, name: &str) -> [Table; COUNT] {
        let tables: [Table; COUNT] = std::array::from_fn(|at| self.table(at, name));
        tables[0].create().await;
        for at in 1..COUNT {
            tables[0].add(at).await;
            self.until_members(name, &Vec::from_iter(0..=at)).await;
        }
        tables
    }

    /// Waits until the table is ACTIVE in these regions, and each has the others as its replicas.
    pub async fn until_members(&self, name: &str, regions: &[usize]) {
        for at in regions {
            let others = regions.iter().copied().filter(|other| other != at);
            self.table(*at, name).until_replicas(&others.collect::<Vec<_>>()).await;
        }
    }

    /// Waits until `stator-node admin replicas` in one region shows another so, and returns what it shows.
    pub async fn until_shown(
        &self,
        name: &str,
        (at, other): (usize, usize),
        is_so: impl Fn(&Value) -> bool,
    ) -> Value {
        until_ok(LIMIT, async || {
            let shown = self[at].try_admin(0, &format!("replicas {name}")).await?;
            let replica = Some(of_region(&shown["replicas"], other).clone());
            replica.filter(&is_so).ok_or_else(|| format!("{} shows {shown}", REGIONS[at]))
        })
        .await
    }

    /// Fails if a process panicked, or ended by itself.
    pub fn assert_sound(&mut self) {
        self.regions.iter_mut().for_each(|(_, cluster)| cluster.assert_sound());
    }
}

impl Index<usize> for World {
    type Output = Cluster;

    fn index(&self, at: usize) -> &Cluster {
        &self.regions[at].1
    }
}

impl IndexMut<usize> for World {
    fn index_mut(&mut self, at: usize) -> &mut Cluster {
        &mut self.regions[at].1
    }
}

/// The same client, but that it signs for this region.
pub fn signed_for(client: &Client, region: &'static str) -> Client {
    Client::from_conf(client.config().to_builder().region(Region::new(region)).build())
}

/// The entry of a region in a list of the admin API, or null.
pub fn of_region(list: &Value, at: usize) -> &Value {
    let mut all = list.as_array().into_iter().flatten();
    all.find(|it| it["region"] == REGIONS[at]).unwrap_or(&Value::Null)
}
