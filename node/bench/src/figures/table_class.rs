//! What the class for infrequent access saves, and what it costs.

use std::time::Duration;

use fastrand::Rng;
use serde_json::{Map, Value, json};

use super::archive::Admin;
use super::batches::{fill, send};
use super::disk::table_bytes;
use crate::bench::Bench;
use crate::dynamo::{Session, TABLE, ask};
use crate::error::{Error, Result};
use crate::figure::{Basis, Figure, Goal, Row};
use crate::load::Until;
use crate::process::Server;
use crate::{clock, stock};

/// See the module.
pub const FIGURE: Figure = Figure {
    name: "table-class",
    how: "Two nodes get the same 100,000 items, and one table then changes its class. The items are random orders of about 1.5 KB, and no two are the same: \
          ids, amounts and times are drawn, and words come from a vocabulary of 5,000. \
          Disk is that of the store's tables, without journals. 8 clients use random keys, at both nodes in turns.",
    run,
};

const WORDS: u64 = 5_000;

fn typed(plain: &Value) -> Value {
    match plain {
        Value::Null => json!({"NULL": true}),
        Value::Bool(flag) => json!({"BOOL": flag}),
        Value::Number(number) => json!({"N": number.to_string()}),
        Value::String(text) => json!({"S": text}),
        Value::Array(list) => json!({"L": list.iter().map(typed).collect::<Value>()}),
        Value::Object(map) => {
            json!({"M": map.iter().map(|(name, it)| (name.clone(), typed(it))).collect::<Map<_, _>>()})
        }
    }
}

/// A word of the vocabulary. The first ones are the most frequent.
fn word(random: &mut Rng) -> String {
    let rank = random.u64(1..=WORDS);
    let mut letters = Rng::with_seed(random.u64(..rank));
    (0..letters.usize(3..10)).map(|_| letters.lowercase()).collect()
}

fn text(random: &mut Rng, words: usize) -> String {
    (0..words).map(|_| word(random)).collect::<Vec<_>>().join(" ")
}

/// The attributes of the order with this number.
pub(super) fn order(number: usize) -> String {
    let random = &mut Rng::with_seed(number as u64);
    let line = |random: &mut Rng| {
        json!({
            "product": format!("SKU-{:06}", random.u32(..200_000)),
            "description": text(random, 8),
            "quantity": random.u8(1..5),
            "priceCents": random.u32(100..50_000),
        })
    };
    let order = json!({
        "customer": format!("{:032x}", random.u128(..)),
        "payment": format!("{:032x}", random.u128(..)),
        "status": random.choice(["PLACED", "PAID", "SHIPPED", "DELIVERED"]),
        "createdAt": random.u64(1_700_000_000_000..1_800_000_000_000),
        "address": {"name": text(random, 2), "street": text(random, 3), "postcode": random.u32(..100_000)},
        "lines": (0..random.u8(3..13)).map(|_| line(random)).collect::<Value>(),
        "note": text(random, 20),
    });
    format!(r#""order":{}"#, typed(&order))
}

/// Has a table of the only node compressed, and waits until its items are.
pub(super) fn compress(node: &Server, table: &str) -> Result<()> {
    let class = format!(r#""TableName":"{table}","TableClass":"STANDARD_INFREQUENT_ACCESS""#);
    ask(&mut Session::open(node.address())?, "UpdateTable", &class)?;
    Admin::open(node.admin_address()?)?.until_done("table-class", 0)
}

fn run(bench: &Bench) -> Result<Vec<Row>> {
    let items = bench.scale.choose(20_000, 100_000, 100_000);
    let folders = ["standard", "infrequent"].map(|name| bench.fresh(name));
    let nodes @ [_, infrequent] = &[bench.node(&folders[0])?, bench.node(&folders[1])?];
    for node in nodes {
        Session::open(node.address())?.create_table(TABLE)?;
        fill(node, items, order)?;
    }
    let began = clock::now();
    compress(infrequent, TABLE)?;
    let took = (clock::now() - began).as_secs_f64();
    // The old files go a little later.
    stock::settle(infrequent.pid())?;
    clock::wait_until(clock::now() + Duration::from_secs(5));
    let [plain, compressed] = folders.each_ref().map(|it| table_bytes(it));
    let mut rows = vec![
        Row::single("disk of STANDARD", "MB", Basis::Count, plain / 1e6).shown(),
        Row::single("disk / that", "x", Basis::Count, compressed / plain)
            .held_to(Goal::at_most(0.45, 0.7))
            .shown(),
        Row::single("changing the class", "s", Basis::Wall, took).shown(),
    ];
    for operation in ["GetItem", "Scan", "PutItem"] {
        let members = |_| {
            let at = fastrand::usize(..items);
            let key = format!(r#""pk":{{"S":"{at}"}}"#);
            let rest = match operation {
                "GetItem" => format!(r#""Key":{{{key}}}"#),
                "Scan" => format!(r#""Limit":20,"ExclusiveStartKey":{{{key}}}"#),
                _ => format!(r#""Item":{{{key},{}}}"#, order(fastrand::usize(items..))),
            };
            format!(r#""TableName":"{TABLE}",{rest}"#)
        };
        let cpu = |node: &Server| {
            let before = node.usage()?;
            let outcome = send(node, operation, Until::Elapsed(Duration::from_secs(1)), members)?;
            Ok::<_, Error>(node.usage()?.since(&before).micros_each(outcome.requests))
        };
        let ratios = (0..bench.scale.pairs())
            .map(|_| Ok(cpu(infrequent)? / cpu(&nodes[0])?))
            .collect::<Result<_>>()?;
        rows.push(
            Row::sampled(format!("CPU of {operation} / STANDARD"), "x", Basis::Cpu, ratios)
                .held_to(Goal::at_most(1.5, 1.5))
                .shown(),
        );
    }
    Ok(rows)
}
