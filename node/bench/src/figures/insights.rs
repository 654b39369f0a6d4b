//! What Contributor Insights cost a request.

use super::work::Gets;
use crate::bench::Bench;
use crate::dynamo::{Requests, Session, TABLE, ask};
use crate::error::Result;
use crate::figure::{Basis, Figure, Goal, Row};
use crate::http::Response;
use crate::load::{Fleet, Until, Work};
use crate::side::Side;
use crate::stock;

/// See the module.
pub const FIGURE: Figure = Figure {
    name: "insights",
    how: "32 connections ask for 8,191 cached items of 1 KB by Zipf's law: the cheapest request shows the cost most. One node takes \
          short turns with Contributor Insights disabled and enabled. The ratio is to the mean of the turns before and after.",
    run,
};

const KEY_BITS: u32 = 13;
const ALL: Gets = Gets { keys: 1 << KEY_BITS };

struct ZipfGets;

/// In proportion to 1/rank.
fn rank(request: u64) -> u64 {
    let mut random = fastrand::Rng::with_seed(request);
    loop {
        let least = 1 << random.u32(..KEY_BITS);
        let rank = random.u64(least..2 * least);
        if random.u64(..rank) < least {
            return rank;
        }
    }
}

impl Work for ZipfGets {
    fn request<'a>(&self, number: u64, requests: &'a mut Requests) -> &'a [u8] {
        ALL.request(rank(number), requests)
    }

    fn check(&self, number: u64, reply: &Response<'_>, scratch: &mut Vec<u8>) -> Result<()> {
        ALL.check(rank(number), reply, scratch)
    }
}

fn run(bench: &Bench) -> Result<Vec<Row>> {
    let node = bench.node(&bench.fresh("insights"))?;
    let mut session = Session::open(node.address())?;
    session.create_table(TABLE)?;
    stock::fill(&mut Fleet::open(node.address(), 8, 0)?, ALL.keys.next_multiple_of(25))?;
    let (mut side, length) = (
        Side::open(&node, 32, 0, ZipfGets)?,
        Until::Requests(bench.scale.choose(5_000, 20_000, 50_000)),
    );
    side.warm_up(length)?;
    let mut turn = |action: &str| {
        let members = format!(r#""TableName":"{TABLE}","ContributorInsightsAction":"{action}""#);
        ask(&mut session, "UpdateContributorInsights", &members)?;
        side.turn(length).map(|turn| turn.micros)
    };
    let (mut ratios, mut guards, mut before) = (Vec::new(), Vec::new(), turn("DISABLE")?);
    for _ in 0..5 * bench.scale.pairs() {
        let (with, after) = (turn("ENABLE")?, turn("DISABLE")?);
        ratios.push(with / f64::midpoint(before, after));
        guards.push(after / before);
        before = after;
    }
    Ok(vec![
        Row::sampled("CPU of a GetItem, with / without", "x", Basis::Cpu, ratios)
            .held_to(Goal::at_most(1.03, 1.08)),
        Row::sampled("guard: without / without", "x", Basis::Cpu, guards),
    ])
}
