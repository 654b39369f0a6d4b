//! A database with an index of vectors, and its clients.

use std::sync::atomic::AtomicU64;
use std::time::Duration;

use serde_json::Value;

use super::data::{DIMENSIONS, Data, RESULTS, Vector, dot};
use crate::bench::say;
use crate::clock;
use crate::dynamo::{Session, TABLE, ask};
use crate::error::{Error, Result};
use crate::figures::archive::Admin;
use crate::figures::batches::{CLIENTS, fill};
use crate::load::{Outcome, Pace, Until, drive};
use crate::postgres::{Postgres, Wire};
use crate::process::Server;

pub(super) enum Searcher {
    Stator(Box<Session>),
    Postgres(Wire),
}

impl Searcher {
    /// Stator has no such setting.
    pub(super) fn set_width(&mut self, width: usize) -> Result<()> {
        match self {
            Self::Stator(_) => Ok(()),
            Self::Postgres(wire) => wire.run(&format!("set hnsw.ef_search = {width}")),
        }
    }

    /// The numbers of the nearest vectors.
    fn search(&mut self, text: &str) -> Result<Vec<usize>> {
        let found: Vec<_> = match self {
            Self::Stator(session) => {
                let answer = ask(session, "SearchVectors", text)?;
                let results =
                    answer.get("SearchResults").and_then(Value::as_array).into_iter().flatten();
                results.filter_map(|it| it.pointer("/Item/pk/S")?.as_str()?.parse().ok()).collect()
            }
            Self::Postgres(wire) => {
                wire.execute("search", &[text])?;
                serde_json::from_slice(wire.last_value())?
            }
        };
        if found.len() == RESULTS { Ok(found) } else { Err(Error::MissingItems("a search")) }
    }
}

pub(super) struct Searchers<'a> {
    pub(super) all: Vec<Searcher>,
    /// In seconds.
    pub(super) built_in: f64,
    data: &'a Data,
    /// What is sent for each search.
    texts: Vec<String>,
    node: Option<&'a Server>,
}

fn list(vector: &Vector) -> String {
    let numbers = serde_json::to_string(&vector[..]).unwrap_or_default();
    numbers.replace(',', r#""},{"N":""#).replace('[', r#"[{"N":""#).replace(']', r#""}]"#)
}

impl<'a> Searchers<'a> {
    pub(super) fn of_stator(node: &'a Server, data: &'a Data) -> Result<Self> {
        let count = data.vectors.len();
        say(&format!("filling a node with {count} vectors"));
        Session::open(node.address())?.create_table(TABLE)?;
        fill(node, count, |at| {
            format!(r#""v":{{"L":{}}}"#, data.vectors.get(at).map(list).unwrap_or_default())
        })?;
        let index = format!(
            r#""TableName":"{TABLE}","VectorIndexUpdates":[{{"Create":{{"IndexName":"near","Dimensions":{DIMENSIONS},
            "VectorAttribute":{{"AttributeName":"v"}},"DistanceFunction":"COSINE","Projection":{{"ProjectionType":"KEYS_ONLY"}}}}}}]"#
        );
        let began = clock::now();
        ask(&mut Session::open(node.address())?, "UpdateTable", &index)?;
        Admin::open(node.admin_address()?)?.until_done("vectors", count as u64)?;
        let built_in = (clock::now() - began).as_secs_f64();
        let members =
            format!(r#""TableName":"{TABLE}","IndexName":"near","TopK":{RESULTS},"SearchVector":"#);
        let texts = data.searches.iter().map(|(it, _)| members.clone() + &list(it)).collect();
        Ok(Self { all: Vec::new(), built_in, data, texts, node: Some(node) })
    }

    pub(super) fn of_postgres(postgres: &Postgres, data: &'a Data) -> Result<Self> {
        say("filling PostgreSQL");
        let address = *postgres.addresses.first().ok_or(Error::Http("there is no primary"))?;
        let mut wire = Wire::open(address)?;
        let table = format!("create table items (id integer primary key, v vector({DIMENSIONS}))");
        for statement in [
            "set synchronous_commit = off",
            "set maintenance_work_mem = '1GB'",
            "create extension vector",
            &table,
        ] {
            wire.run(statement)?;
        }
        wire.prepare("put", "insert into items values ($1, $2)")?;
        for (at, vector) in data.vectors.iter().enumerate() {
            wire.execute("put", &[&at.to_string(), &format!("{vector:?}")])?;
        }
        wire.run("vacuum analyze items")?;
        let began = clock::now();
        wire.run("create index on items using hnsw (v vector_cosine_ops)")?;
        let built_in = (clock::now() - began).as_secs_f64();
        let search = format!(
            "select json_agg(id) from (select id from items order by v <=> $1 limit {RESULTS}) found"
        );
        let searcher = |_| {
            let mut wire = Wire::open(address)?;
            wire.prepare("search", &search).map(|()| Searcher::Postgres(wire))
        };
        let texts = data.searches.iter().map(|(it, _)| format!("{it:?}")).collect();
        Ok(Self {
            all: (0..CLIENTS).map(searcher).collect::<Result<_>>()?,
            built_in,
            data,
            texts,
            node: None,
        })
    }

    /// A node closes a connection that was idle for two minutes.
    fn connect(&mut self) -> Result<()> {
        if let Some(node) = self.node {
            let searcher = |_| Ok(Searcher::Stator(Session::open(node.address())?.into()));
            self.all = (0..CLIENTS).map(searcher).collect::<Result<_>>()?;
        }
        Ok(())
    }

    pub(super) fn recall(&mut self) -> Result<f64> {
        self.connect()?;
        let (searcher, mut hits) =
            (self.all.first_mut().ok_or(Error::Http("there is no client"))?, 0);
        for (text, (vector, last)) in self.texts.iter().zip(&self.data.searches) {
            let found =
                searcher.search(text)?.into_iter().filter_map(|at| self.data.vectors.get(at));
            hits += found.filter(|it| dot(vector, it) >= *last).count();
        }
        Ok(hits as f64 / (RESULTS * self.texts.len()) as f64)
    }

    pub(super) fn turn(&mut self, length: Duration) -> Result<Outcome> {
        self.connect()?;
        let text = || fastrand::choice(&self.texts).map_or("", String::as_str);
        let callers =
            self.all.iter_mut().map(|it| move |_, _| it.search(text()).map(|_| clock::now()));
        drive(callers, &AtomicU64::new(0), Pace::Closed(Until::Elapsed(length)))
    }
}
