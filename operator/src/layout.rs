//! The names of a pool's nodes, and their zones. Everything that belongs to a node is found by its name alone.

use crate::kinds::NodePoolSpec;

/// A StatefulSet of a pool: its nodes in one zone, or all if it names no zones.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Set {
    /// Its name. Its nodes are named `NAME-0`, `NAME-1` and so on.
    pub name: String,
    /// The zone.
    pub zone: Option<String>,
    /// How many nodes the pool says.
    pub replicas: i32,
}

impl Set {
    /// The node with this number.
    pub fn node(&self, ordinal: i32) -> String {
        format!("{}-{ordinal}", self.name)
    }

    /// The nodes that the pool says.
    pub fn nodes(&self) -> impl Iterator<Item = String> {
        (0..self.replicas).map(|ordinal| self.node(ordinal))
    }

    /// Whether a node is one of these.
    pub fn has(&self, node: &str) -> bool {
        self.ordinal(node).is_some_and(|ordinal| ordinal < self.replicas)
    }

    /// The number of a node, if it is one of this set, however many that has.
    pub fn ordinal(&self, node: &str) -> Option<i32> {
        let digits = node.strip_prefix(&self.name)?.strip_prefix('-')?;
        // A set named `a` has no node `a-b-0`, none `a-00` and none `a--1`.
        digits.parse().ok().filter(|ordinal: &i32| *ordinal >= 0 && ordinal.to_string() == digits)
    }
}

/// The sets of a pool. If the nodes cannot be spread evenly, the first zones have one more.
pub fn sets(pool: &str, spec: &NodePoolSpec) -> Vec<Set> {
    let Some(zones) = &spec.zones else {
        return vec![Set { name: pool.to_owned(), zone: None, replicas: spec.replicas }];
    };
    let count = i32::try_from(zones.len()).unwrap_or(i32::MAX).max(1);
    // A zone is the value of a label, which allows more characters than the name of an object.
    let plain = |zone: &str| zone.to_ascii_lowercase().replace(['.', '_'], "-");
    let set = |(at, zone): (i32, &String)| Set {
        name: format!("{pool}-{}", plain(zone)),
        zone: Some(zone.clone()),
        replicas: spec.replicas / count + i32::from(at < spec.replicas % count),
    };
    (0..).zip(zones).map(set).collect()
}

/// The nodes of these sets, the first of each before the second of any.
pub fn nodes(sets: &[Set]) -> Vec<String> {
    let most = sets.iter().map(|set| set.replicas).max().unwrap_or(0);
    let row = |ordinal| {
        let there = sets.iter().filter(move |set| ordinal < set.replicas);
        there.map(move |set| set.node(ordinal))
    };
    (0..most).flat_map(row).collect()
}

#[cfg(test)]
pub(crate) mod tests {
    use super::*;
    use crate::kinds::Storage;
    use k8s_openapi::apimachinery::pkg::api::resource::Quantity;

    pub(crate) fn spec(replicas: i32, zones: &[&str]) -> NodePoolSpec {
        let zones: Vec<String> = zones.iter().map(|&zone| zone.to_owned()).collect();
        NodePoolSpec {
            replicas,
            zones: (!zones.is_empty()).then_some(zones),
            storage: Storage {
                size: Quantity("1Gi".to_owned()),
                storage_class_name: None,
                when_scaled: None,
                auto_grow: None,
            },
            auto_scaling: None,
            suspend: None,
            hold_feature_level: None,
            upgrade_window: None,
            throughput: None,
            region: None,
            account: None,
            region_service: None,
            client_tls: None,
            client_service: None,
            network_policy: None,
            encryption: None,
            audit: None,
            default_access_key: None,
            image: None,
            resources: None,
            node_selector: None,
            tolerations: None,
            priority_class_name: None,
            template: None,
        }
    }

    #[test]
    fn nodes_are_spread_over_zones() {
        let sets = sets("default", &spec(5, &["a", "b", "c"]));
        let sizes: Vec<_> = sets.iter().map(|set| (set.name.as_str(), set.replicas)).collect();
        assert_eq!(sizes, [("default-a", 2), ("default-b", 2), ("default-c", 1)]);
        let names = ["default-a-0", "default-b-0", "default-c-0", "default-a-1", "default-b-1"];
        assert_eq!(nodes(&sets), names);
    }

    #[test]
    fn a_zone_may_have_capitals_dots_and_underscores() {
        let sets = sets("default", &spec(3, &["DC1.Rack_2", "b", "c"]));
        assert_eq!(sets[0].name, "default-dc1-rack-2");
        assert_eq!(sets[0].zone.as_deref(), Some("DC1.Rack_2"), "hosts have it as it is");
    }

    #[test]
    fn a_pool_without_zones_is_one_set() {
        let sets = sets("default", &spec(3, &[]));
        assert_eq!(nodes(&sets), ["default-0", "default-1", "default-2"]);
    }

    #[test]
    fn a_node_is_of_one_set_only() {
        let set = Set { name: "a".to_owned(), zone: None, replicas: 1 };
        assert_eq!(set.ordinal("a-7"), Some(7));
        for other in ["a", "a-", "a-b-0", "a-07", "a--1", "b-0", "a-x"] {
            assert_eq!(set.ordinal(other), None, "{other}");
        }
    }
}
