//! A bank and the tills of three nodes, asked for more and for less than their table has, with answers that take time.
//!
//! - **No unit is spent twice.** While the bank answers, no more is served than has flowed in, but for the debt of one request at each node.
//! - **All units can be used**, at one node or at several, from three seconds after the load has changed.
//! - **Nothing is refused** from three seconds after the load has fallen to half of the units.
//! - **Without the bank** a node goes on with what it had.

use std::time::Duration;

use stator_capacity::{Bank, Grant, Limit, Till};
use stator_model::{Exceeded, NodeId};

use crate::random::Random;
use crate::violation::{Verdict, ensure};

const NAME: &str = "units";
const NODES: u64 = 3;
/// Milliseconds in which a new load has to be served as it should, and in which that is measured.
const SETTLING: u64 = 3_000;
const MEASURED: u64 = 5_000;

struct Site {
    till: Till,
    /// Requests that wait for the bank.
    waiting: u64,
    /// When its answer arrives, or is given up.
    answer: Option<(u64, Option<Grant>)>,
}

struct Table {
    random: Random,
    limit: Limit,
    /// Units of one request.
    cost: u32,
    bank: Option<Bank>,
    sites: Vec<Site>,
    millis: u64,
    served: u64,
    refused: u64,
}

/// Makes the run of this seed.
///
/// # Errors
/// The first violation.
pub fn run(seed: u64) -> Verdict {
    let mut random = Random::new(seed);
    let cost = u32::try_from(random.within(1, 9)).unwrap_or(1);
    let limit =
        Limit { units: random.within(20, 200) * u64::from(cost), kind: Exceeded::Provisioned };
    let site = |_| Site { till: Till::new(limit, Duration::ZERO), waiting: 0, answer: None };
    let (bank, sites) = (Some(Bank::new(limit, Duration::ZERO)), (0..NODES).map(site).collect());
    let mut table = Table { random, limit, cost, bank, sites, millis: 0, served: 0, refused: 0 };
    for percent in [300, 1_000, 50, 1_000] {
        let nodes = table.random.within(1, NODES);
        table.ask(percent, nodes, SETTLING)?;
        table.measure(percent, nodes)?;
    }
    table.ask(300, 1, 2 * SETTLING)?;
    table.bank = None;
    table.measure(300, 1)
}

impl Table {
    fn measure(&mut self, percent: u64, nodes: u64) -> Verdict {
        let before = (self.served, self.refused);
        self.ask(percent, nodes, MEASURED)?;
        let served = (self.served - before.0) * 100_000 / MEASURED / self.limit.units;
        let refused = self.refused - before.1;
        let is_right = if percent < 100 { refused == 0 } else { (90..=110).contains(&served) };
        ensure(is_right, NAME, || {
            format!(
                "asked for {percent} % at {nodes} nodes, {served} % are served and {refused} requests refused"
            )
        })
    }

    /// Asks the last nodes for this part of the units, for so long.
    fn ask(&mut self, percent: u64, nodes: u64, millis: u64) -> Verdict {
        let requests = percent * self.limit.units / u64::from(self.cost);
        for _ in 0..millis {
            self.millis += 1;
            for node in 0..NODES {
                let arrived = (requests + self.random.below(100_000 * nodes)) / (100_000 * nodes);
                self.serve(node, if node + nodes >= NODES { arrived } else { 0 });
            }
            let most =
                self.limit.units * (self.millis + 1_000) / 1_000 + NODES * u64::from(self.cost);
            ensure(self.bank.is_none() || self.served <= most, NAME, || {
                format!("{} units are served after {} ms, of {most}", self.served, self.millis)
            })?;
        }
        Ok(())
    }

    fn serve(&mut self, node: u64, arrived: u64) {
        let Some(site) = usize::try_from(node).ok().and_then(|at| self.sites.get_mut(at)) else {
            return;
        };
        let now = Duration::from_millis(self.millis);
        match site.answer.take_if(|(at, _)| *at <= self.millis) {
            Some((_, Some(grant))) => site.till.granted(grant, now),
            Some((_, None)) => site.till.unanswered(NODES, now),
            None => {}
        }
        site.waiting += arrived;
        while site.waiting > 0
            && let Some(is_admitted) = site.till.admit(2, || now)
        {
            site.waiting -= 1;
            if is_admitted {
                site.till.correct(2, 2 * self.cost);
                self.served += u64::from(self.cost);
            } else {
                self.refused += 1;
            }
        }
        if site.waiting > 0 && site.answer.is_none() {
            let till = (NodeId::new(node), site.till.ask(now));
            let grant = self.bank.as_mut().map(|bank| bank.grant(self.limit, till, now));
            let takes = if grant.is_some() { self.random.below(20) } else { 250 };
            site.answer = Some((self.millis + takes, grant));
        }
    }
}
