//! Vector search, beside pgvector.

mod data;
mod searchers;

use std::time::Duration;

use self::data::Data;
use self::searchers::{Searcher, Searchers};
use crate::bench::{Bench, say};
use crate::error::Result;
use crate::figure::{Basis, Figure, Goal, Row};
use crate::postgres::Postgres;

/// See the module.
pub const FIGURE: Figure = Figure {
    name: "vector-search",
    how: "One node and one PostgreSQL share both cores with 8 clients, which send vectors as text. The 50,000 embeddings of 384 dimensions \
          and the 500 others that are searched for are the file `STATOR_EMBEDDINGS`, from `node/bench/data/embeddings.py`. Each indexes a \
          full table by cosine; Stator's time ends when its graph is complete. pgvector has the default HNSW, 1 GB to build it on both \
          cores, and the least `ef_search` with a recall of 0.95. They take seven turns.",
    run,
};

const PEER: &str = "pgvector";
const RECALL: f64 = 0.95;
const TURNS: usize = 7;
const TURN: Duration = Duration::from_secs(2);

fn run(bench: &Bench) -> Result<Vec<Row>> {
    let data = Data::read(bench)?;
    let (postgres, node) =
        (Postgres::start(bench, 1)?, bench.node_on_both(&bench.fresh("vectors"))?);
    bench.cores.on_both(|| {
        let (mut theirs, mut ours) =
            (Searchers::of_postgres(&postgres, &data)?, Searchers::of_stator(&node, &data)?);
        let mut recall = 0.0;
        for width in (10..200).step_by(2) {
            theirs.all.iter_mut().try_for_each(|it| Searcher::set_width(it, width))?;
            recall = theirs.recall()?;
            if recall >= RECALL {
                say(&format!("ef_search is {width}"));
                break;
            }
        }
        let (mut rates, mut their_rates) = (Vec::new(), Vec::new());
        for _ in 0..TURNS {
            rates.push(ours.turn(TURN)?.rate());
            their_rates.push(theirs.turn(TURN)?.rate());
        }
        Ok(vec![
            Row::single("recall@10", "", Basis::Count, ours.recall()?).beside(PEER, &[recall]),
            Row::sampled("searches", "/s", Basis::Wall, rates)
                .held_to(Goal::at_least(1.5, 0.5))
                .beside(PEER, &their_rates),
            Row::single("building the index", "s", Basis::Wall, ours.built_in)
                .held_to(Goal::at_most(0.5, 1.0))
                .beside(PEER, &[theirs.built_in]),
        ])
    })
}
