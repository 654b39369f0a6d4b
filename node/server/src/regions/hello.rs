//! What a dialler says of both ends once they have proven their clusters.

use stator_catalog::{FeatureLevel, FeatureRange};
use stator_model::{ClusterId, RemoteCluster};

/// Bytes of a hello and of its answer, at most.
pub(super) const HELLO_BYTES: u32 = 4096;

/// Fields may be added.
#[derive(Clone, PartialEq, prost::Message)]
pub(super) struct Hello {
    /// The feature levels whose messages it speaks. Both speak the lower maximum.
    #[prost(uint32, tag = "1")]
    min_level: u32,
    #[prost(uint32, tag = "2")]
    max_level: u32,
    #[prost(string, tag = "3")]
    region: String,
    /// What it has dialled.
    #[prost(string, tag = "4")]
    to_region: String,
    #[prost(bytes = "vec", tag = "5")]
    to_cluster: Vec<u8>,
}

impl Hello {
    pub(super) fn new(region: &str, to: &RemoteCluster) -> Self {
        Self {
            min_level: FeatureLevel::REGIONS.get(),
            max_level: FeatureRange::SUPPORTED.max().get(),
            region: region.to_owned(),
            to_region: to.region.clone(),
            to_cluster: to.cluster.0.to_vec(),
        }
    }

    /// Why the listener of this region and cluster refuses a dialler that it knows so, in words for the dialler's operators.
    pub(super) fn refusal(
        &self,
        (region, cluster): (&str, ClusterId),
        from: &RemoteCluster,
    ) -> Option<String> {
        let (least, most) = (FeatureLevel::REGIONS.get(), FeatureRange::SUPPORTED.max().get());
        let Self { min_level, max_level, .. } = self;
        if *min_level > most || *max_level < least {
            Some(format!(
                "it handles feature levels {least} to {most}, and this one {min_level} to {max_level}: upgrade the older one"
            ))
        } else if self.to_cluster != cluster.0 {
            Some(format!("the cluster at its address has the id {cluster}: declare that"))
        } else if self.to_region != region {
            Some(format!(
                "the cluster at its address is of region {region}: declare it by that name"
            ))
        } else if self.region != from.region {
            Some(format!(
                "it knows this cluster as region {}, not as {}: mend that there",
                from.region, self.region
            ))
        } else {
            None
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn remote(region: &str, id: u8) -> RemoteCluster {
        let (region, cluster, address) = (region.to_owned(), ClusterId([id; 16]), String::new());
        RemoteCluster { region, cluster, address, ca: None, accepts_clients: false }
    }

    #[test]
    fn both_ends_are_what_they_are_declared_as_and_share_a_level() {
        let refusal = |hello: Hello| hello.refusal(("b", ClusterId([2; 16])), &remote("a", 1));
        let hello = || Hello::new("a", &remote("b", 2));
        assert_eq!(refusal(hello()), None);
        assert_eq!(refusal(Hello { max_level: 1000, ..hello() }), None, "a later version");
        for (hello, text) in [
            (Hello { min_level: 999, max_level: 1000, ..hello() }, "upgrade the older one"),
            (Hello::new("a", &remote("b", 3)), "has the id 0202"),
            (Hello::new("a", &remote("c", 2)), "is of region b"),
            (Hello::new("c", &remote("b", 2)), "as region a, not as c"),
        ] {
            assert!(refusal(hello).is_some_and(|it| it.contains(text)), "{text}");
        }
    }
}
