//! Monitors that do nothing but report to each other.

use std::collections::BTreeSet;

use prost::Message as _;

use super::report::{HealthMessage, Report, ReportedTrouble};
use super::*;
use crate::event::Now;

const ROUND: Duration = Duration::from_millis(200);
const QUICK: Duration = Duration::from_millis(2);

struct Member {
    monitor: Monitor,
    disk: DiskPace,
    is_stalled: bool,
    link_delay: Duration,
    is_running: bool,
    leads: bool,
    is_catalog_fresh: bool,
    lagging: Vec<Vec<NodeId>>,
}

struct Cluster {
    members: Vec<Member>,
    /// From and to.
    cuts: BTreeSet<(usize, usize)>,
    /// With the time of arrival, the sender and the receiver.
    under_way: Vec<(Duration, usize, usize, HealthMessage)>,
    now: Duration,
}

fn id(at: usize) -> NodeId {
    NodeId::new(at as u64 + 1)
}

impl Cluster {
    fn new(count: usize) -> Self {
        let member = |at| Member {
            monitor: Monitor::new(id(at)),
            disk: DiskPace { waiting: Duration::ZERO, last_sync: QUICK },
            is_stalled: false,
            link_delay: QUICK,
            is_running: true,
            leads: true,
            is_catalog_fresh: true,
            lagging: Vec::new(),
        };
        let members = (0..count).map(member).collect();
        Self { members, cuts: BTreeSet::new(), under_way: Vec::new(), now: Duration::ZERO }
    }

    fn well(count: usize) -> Self {
        let mut cluster = Self::new(count);
        cluster.pass(10);
        assert_eq!(cluster.seen_at(0), "");
        cluster
    }

    fn cut(&mut self, one: usize, other: usize) {
        self.cuts.extend([(one, other), (other, one)]);
    }

    fn pass(&mut self, seconds: u32) {
        (0..5 * seconds).for_each(|_| self.round());
    }

    fn round(&mut self) {
        self.now += ROUND;
        let (now, count) = (self.now, self.members.len());
        for (at, from, to, message) in self.under_way.extract_if(.., |(at, ..)| *at <= now) {
            if self.members[to].is_running {
                self.members[to].monitor.receive(id(from), at, Some(message));
            }
        }
        let delays: Vec<_> = self.members.iter().map(|member| member.link_delay).collect();
        for (at, member) in self.members.iter_mut().enumerate().filter(|(_, it)| it.is_running) {
            member.disk.waiting =
                if member.is_stalled { member.disk.waiting + ROUND } else { Duration::ZERO };
            member.monitor.set_disk_pace(member.disk);
            let others = || (0..count).filter(|other| *other != at);
            let local = Local {
                nodes: others().map(id).collect(),
                rounds: 1,
                leads: member.leads,
                is_catalog_fresh: member.is_catalog_fresh,
                lagging: member.lagging.clone(),
                ..Local::default()
            };
            member
                .monitor
                .look(&local, Now { wall: UnixMillis(now.as_secs() * 1_000), running: now });
            for to in others().filter(|to| !self.cuts.contains(&(at, *to))) {
                let arrival = now + delays[at].max(delays[to]);
                self.under_way.push((arrival, at, to, member.monitor.message(id(to), now)));
            }
        }
    }

    /// The troubles that a node knows of. A node that is unable has a `!`.
    fn seen_at(&self, at: usize) -> String {
        let nodes = self.members[at].monitor.shared().nodes();
        let mut words = Vec::new();
        for (node, health) in nodes.iter() {
            let mark = if health.unable.is_some() { "!" } else { "" };
            let word = |it: &Trouble| format!("{}{mark} {}", node.get() - 1, it.cause.name());
            words.extend(health.troubles.iter().map(word));
        }
        words.join(", ")
    }

    fn those(&self, is_so: impl Fn(&Monitor) -> bool) -> Vec<usize> {
        (0..self.members.len()).filter(|at| is_so(&self.members[*at].monitor)).collect()
    }

    fn unable(&self) -> Vec<usize> {
        self.those(|monitor| monitor.shared().is_unable())
    }
}

#[test]
fn a_stalled_disk_is_named_and_its_node_turns_clients_away_until_it_answers() {
    let mut cluster = Cluster::well(3);
    cluster.members[1].is_stalled = true;
    cluster.pass(4);
    assert_eq!(cluster.seen_at(0), "");
    cluster.pass(2);
    assert_eq!(cluster.seen_at(0), "1 disk-stalled");
    cluster.pass(6);
    assert_eq!(cluster.seen_at(0), "1! disk-stalled");
    cluster.members[1].is_stalled = false;
    cluster.pass(1);
    assert_eq!(cluster.unable(), [1]);
    cluster.pass(2);
    assert_eq!((cluster.unable(), cluster.seen_at(0)), (vec![], String::new()));
}

#[test]
fn a_node_is_out_of_reach_if_a_link_to_it_is_down_or_its_disk_hangs() {
    let mut cluster = Cluster::well(5);
    let out_of_reach = |cluster: &Cluster| {
        let health = cluster.members[0].monitor.shared();
        (0..5).filter(|at| health.is_out_of_reach(id(*at))).collect::<Vec<_>>()
    };
    assert_eq!(out_of_reach(&cluster), [0; 0]);
    cluster.cuts.extend([(1, 0), (0, 2)]);
    cluster.members[3].is_stalled = true;
    (0..4).for_each(|_| cluster.round());
    assert_eq!(out_of_reach(&cluster), [1], "that is known before any election");
    cluster.pass(5);
    assert_eq!(out_of_reach(&cluster), [1, 2, 3]);
    cluster.cuts.clear();
    cluster.members[3].is_stalled = false;
    cluster.pass(1);
    assert_eq!(out_of_reach(&cluster), [0; 0]);
}

#[test]
fn a_fault_of_all_nodes_is_named_and_changes_nothing() {
    let mut cluster = Cluster::well(3);
    for member in &mut cluster.members {
        (member.disk.last_sync, member.link_delay) = (300 * QUICK, 150 * QUICK);
        member.is_catalog_fresh = false;
    }
    cluster.pass(60);
    assert_eq!(cluster.seen_at(0), "");
    for member in &mut cluster.members {
        (member.is_stalled, member.is_catalog_fresh) = (true, true);
    }
    cluster.pass(60);
    assert_eq!(cluster.seen_at(0), "0 disk-stalled, 1 disk-stalled, 2 disk-stalled");
    assert!(!(1..3).any(|other| cluster.members[0].monitor.can_lead(id(other))));
}

#[test]
fn a_slow_disk_costs_leadership_and_slow_links_cost_clients_too() {
    let mut cluster = Cluster::well(5);
    cluster.members[1].disk.last_sync = 100 * QUICK;
    cluster.members[2].link_delay = 150 * QUICK;
    cluster.members[3].disk.last_sync = 40 * QUICK;
    cluster.pass(11);
    assert_eq!(cluster.seen_at(0), "1 slow-disk, 2! slow-links");
    assert_eq!(cluster.those(Monitor::is_unfit), [1, 2]);
}

#[test]
fn both_ends_of_a_cut_link_are_unfit_and_serve_once_neither_leads() {
    for cuts in [vec![(0, 1)], vec![(0, 1), (1, 0)]] {
        let mut cluster = Cluster::well(3);
        cluster.cuts.extend(cuts);
        cluster.pass(7);
        assert_eq!([0, 1, 2].map(|at| cluster.seen_at(at)), ["0 link-cut, 1 link-cut"; 3]);
        assert_eq!((cluster.those(Monitor::is_unfit), cluster.unable()), (vec![0, 1], vec![]));
        cluster.members[0].leads = false;
        cluster.pass(10);
        assert_eq!(cluster.unable(), [0], "the other end still leads");
        cluster.members[1].leads = false;
        cluster.pass(3);
        assert_eq!(cluster.unable(), [0; 0]);
    }
}

#[test]
fn the_end_with_more_cut_links_is_blamed() {
    let mut cluster = Cluster::well(5);
    cluster.cut(0, 1);
    cluster.cut(0, 2);
    cluster.pass(10);
    assert_eq!(cluster.seen_at(4), "0! link-cut, 0! link-cut");
}

#[test]
fn a_node_that_is_down_or_cut_off_costs_the_others_nothing() {
    let mut cluster = Cluster::well(5);
    cluster.members[0].is_running = false;
    (0..5).for_each(|other| cluster.cut(1, other));
    for _ in 0..20 {
        cluster.pass(1);
        assert_eq!(cluster.those(Monitor::is_unfit), [0; 0]);
    }
    assert_eq!((cluster.seen_at(2), cluster.unable()), ("0 silent, 1 silent".to_owned(), vec![1]));
    cluster.members[0].is_running = true;
    cluster.cuts.clear();
    cluster.pass(1);
    assert_eq!((cluster.seen_at(2), cluster.unable()), (String::new(), vec![]));
}

#[test]
fn a_pause_of_the_process_counts_for_no_symptom() {
    let mut cluster = Cluster::well(3);
    cluster.members[0].is_catalog_fresh = false;
    cluster.pass(1);
    cluster.members[0].is_running = false;
    cluster.pass(30);
    cluster.members[0].is_running = true;
    cluster.pass(2);
    assert_eq!((cluster.seen_at(1), cluster.unable()), (String::new(), vec![]));
    cluster.pass(5);
    assert_eq!(cluster.seen_at(1), "0! stale-catalog");
}

#[test]
fn a_link_that_was_never_up_counts_as_cut_only_after_a_minute() {
    let mut cluster = Cluster::new(3);
    cluster.cut(0, 1);
    cluster.pass(59);
    assert_eq!(cluster.seen_at(2), "");
    cluster.pass(6);
    assert_eq!(cluster.seen_at(2), "0 link-cut, 1 link-cut");
}

#[test]
fn leadership_returns_after_a_good_minute_and_later_after_each_relapse() {
    let mut cluster = Cluster::well(3);
    let mut minutes_of_probation = || {
        cluster.members[1].is_stalled = true;
        cluster.pass(10);
        cluster.members[1].is_stalled = false;
        cluster.pass(1);
        assert!(cluster.members[0].monitor.can_lead(id(1)));
        (1..).find(|_| {
            cluster.pass(60);
            cluster.members[0].monitor.is_proven(id(1))
        })
    };
    assert_eq!([(); 7].map(|()| minutes_of_probation().unwrap()), [1, 2, 4, 8, 16, 30, 30]);
}

#[test]
fn a_partition_lags_by_its_leader_unless_its_node_explains_that() {
    let mut cluster = Cluster::well(4);
    cluster.members[3].is_running = false;
    cluster.members[0].lagging = vec![vec![id(1)], vec![id(1)], vec![id(3)]];
    cluster.pass(4);
    assert_eq!(cluster.seen_at(2), "1 lagging, 3 silent");
    assert_eq!(cluster.members[2].monitor.shared().nodes()[&id(0)].lagging_partitions, 2);
}

#[test]
fn bytes_of_a_report_never_change() {
    let trouble = Trouble { cause: Cause::LinkCut(NodeId::new(2)), since: UnixMillis(3) };
    let report = Report {
        node: 1,
        age_micros: 2,
        missed: vec![3],
        sync_micros: 4,
        round_trip_micros: 5,
        troubles: vec![trouble.into()],
        unable: Some(Trouble { cause: Cause::Diverged, ..trouble }.into()),
        can_serve: true,
        can_lead: true,
        is_on_probation: true,
        leads: true,
        catalog_index: 6,
        lagging_nodes: vec![7],
        lagging_partitions: 8,
    };
    #[rustfmt::skip]
    let golden = [
        8, 1, 16, 2, 26, 68,
        9, 1, 0, 0, 0, 0, 0, 0, 0, 16, 2, 26, 8, 3, 0, 0, 0, 0, 0, 0, 0, 32, 4, 40, 5,
        50, 13, 8, 5, 17, 2, 0, 0, 0, 0, 0, 0, 0, 24, 3, 58, 4, 8, 8, 24, 3,
        64, 1, 72, 1, 80, 1, 88, 1, 96, 6, 106, 8, 7, 0, 0, 0, 0, 0, 0, 0, 112, 8,
    ];
    assert_eq!(HealthMessage { stamp: 1, echo: 2, reports: vec![report] }.encode_to_vec(), golden);
    assert_eq!(ReportedTrouble::from(trouble).known(), Some(trouble));
    assert_eq!(ReportedTrouble { cause: 9, peer: 0, since: 0 }.known(), None);
}
