//! Vector search, beside pgvector and with ten times the vectors.

mod data;
mod searchers;

use std::time::Duration;

use self::data::Data;
use self::searchers::{Searcher, Searchers};
use crate::bench::{Bench, say};
use crate::error::Result;
use crate::figure::{Basis, Figure, Goal, Row};
use crate::postgres::Postgres;

/// Beside pgvector.
pub const SEARCH: Figure = Figure {
    name: "vectors",
    title: "Vector search beside pgvector",
    how: "One node and one PostgreSQL share both cores with 8 clients, which send vectors as text. The 50,000 embeddings of 384 dimensions \
          and the 500 others that are searched for are the file `STATOR_EMBEDDINGS`, from `node/bench/data/embeddings.py`. Each indexes a \
          full table by cosine; Stator's time ends when its graph is complete. pgvector has the default HNSW, 1 GB to build it on both \
          cores, and the least `ef_search` with a recall of 0.95. They take five turns.",
    run: search,
};

/// With ten times the vectors.
pub const GROWTH: Figure = Figure {
    name: "vector-growth",
    title: "Vector search in ten times the vectors",
    how: "One node has those 50,000 embeddings. Another has 500,000: ten copies, each with its dimensions rotated by another number of \
          places, as are the vectors that are searched for.",
    run: growth,
};

const RECALL: f64 = 0.95;
const TURNS: usize = 5;
const TURN: Duration = Duration::from_secs(2);

fn search(bench: &Bench) -> Result<Vec<Row>> {
    let Some(data) = Data::read(bench, 1)? else { return Ok(Vec::new()) };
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
        let (own_recall, mut rates, mut ratios) = (ours.recall()?, Vec::new(), Vec::new());
        for _ in 0..TURNS {
            let rate = ours.turn(TURN)?.rate();
            rates.push(rate);
            ratios.push(rate / theirs.turn(TURN)?.rate());
        }
        Ok(vec![
            Row::single("recall@10", "", Basis::Count, own_recall)
                .held_to(Goal::at_least(RECALL, RECALL))
                .shown(),
            Row::single("the same of pgvector", "", Basis::Count, recall).shown(),
            Row::sampled("searches", "/s", Basis::Wall, rates).shown(),
            Row::sampled("the same / pgvector", "x", Basis::Wall, ratios)
                .held_to(Goal::at_least(1.5, 0.5))
                .shown(),
            Row::single("building the index", "s", Basis::Wall, ours.built_in).shown(),
            Row::single("the same / pgvector", "x", Basis::Wall, ours.built_in / theirs.built_in)
                .held_to(Goal::at_most(0.5, 1.0))
                .shown(),
        ])
    })
}

fn growth(bench: &Bench) -> Result<Vec<Row>> {
    let Some((few, many)) = Data::read(bench, 1)?.zip(Data::read(bench, 10)?) else {
        return Ok(Vec::new());
    };
    let nodes =
        [bench.node_on_both(&bench.fresh("few"))?, bench.node_on_both(&bench.fresh("many"))?];
    bench.cores.on_both(|| {
        let mut both =
            [Searchers::of_stator(&nodes[0], &few)?, Searchers::of_stator(&nodes[1], &many)?];
        let (recall, mut ratios) = (both[1].recall()?, Vec::new());
        for _ in 0..TURNS {
            let mut cpu = [0.0; 2];
            for ((node, searchers), cpu) in nodes.iter().zip(&mut both).zip(&mut cpu) {
                let (before, outcome) = (node.usage()?, searchers.turn(TURN)?);
                *cpu = node.usage()?.since(&before).micros_each(outcome.requests);
            }
            ratios.push(cpu[1] / cpu[0]);
        }
        Ok(vec![
            Row::sampled("CPU of a search / that in a tenth", "x", Basis::Cpu, ratios)
                .held_to(Goal::at_most(4.0, 4.0))
                .shown(),
            Row::single("recall@10", "", Basis::Count, recall)
                .held_to(Goal::at_least(RECALL, RECALL))
                .shown(),
            Row::single("building the index", "s", Basis::Wall, both[1].built_in).shown(),
        ])
    })
}
