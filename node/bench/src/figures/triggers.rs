//! What a trigger costs the writes of its table, and how soon it calls.

use std::io::{self, BufRead as _, BufReader, Read as _, Write as _};
use std::net::{SocketAddr, TcpListener, TcpStream};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::mpsc::{self, Sender};
use std::thread;
use std::time::{Duration, Instant};

use serde_json::{Value, json};

use super::lag::{CONNECTIONS, WRITES_PER_SECOND, ask, put_marker};
use super::listeners::compare_nodes;
use super::work::NewItems;
use crate::bench::Bench;
use crate::clock;
use crate::dynamo::{Session, TABLE, must_be_ok, must_be_put};
use crate::error::{Error, Result, io};
use crate::figure::{Basis, Figure, Goal, Row};
use crate::http::Connection;
use crate::load::Fleet;
use crate::process::Server;
use crate::stats::quantile;

/// Its CPU time.
pub const CPU: Figure = Figure {
    name: "trigger",
    title: "PutItem into a table with a trigger",
    how: "As with a stream, but both tables have one, and a trigger with its default settings sends the changes of the second to an \
          HTTP server on the client's core. A turn ends once that has all of them.",
    run: cpu,
};

/// Its delay.
pub const LAG: Figure = Figure {
    name: "trigger-lag",
    title: "From a write to the call of a trigger",
    how: "32 connections put 2,000 new items of 1 KB a second, by a schedule. Another client changes an item. The figure is the time \
          from the reply to that write until an HTTP server has read the call with the change. Lambda polls every 250 ms.",
    run: lag,
};

/// A change that has not come by then never will.
const LIMIT: Duration = Duration::from_secs(60);
const TOO_LONG: Error = Error::TooLong { what: "a trigger to call", seconds: LIMIT.as_secs() };

fn cpu(bench: &Bench) -> Result<Vec<Row>> {
    let (plain, other) =
        (bench.node(&bench.fresh("streamed"))?, bench.node(&bench.fresh("trigger"))?);
    Session::open(plain.address())?.create_streamed_table(TABLE)?;
    let records = follow(&other, mpsc::channel().0)?;
    let until_delivered = |_: &Server, session: &mut Session| {
        let table = ask(session, "DescribeTable", &format!(r#""TableName":"{TABLE}""#))?;
        let items = table.pointer("/Table/ItemCount").and_then(Value::as_u64).unwrap_or(u64::MAX);
        clock::poll(LIMIT, || records.load(Ordering::Relaxed) >= items)
            .then_some(())
            .ok_or(TOO_LONG)
    };
    compare_nodes(bench, (&plain, &other), until_delivered, Goal::at_most(1.3, 1.6))
}

fn lag(bench: &Bench) -> Result<Vec<Row>> {
    let (node, (marked, markers)) = (bench.node(&bench.fresh("trigger-lag"))?, mpsc::channel());
    follow(&node, marked)?;
    let length = Duration::from_secs(bench.scale.choose(3, 15, 60));
    let (mut session, mut fleet) =
        (Session::open(node.address())?, Fleet::open(node.address(), CONNECTIONS, 0)?);
    let mut millis = thread::scope(|scope| {
        let load = scope.spawn(|| fleet.scheduled(WRITES_PER_SECOND, length, &NewItems));
        let mut millis = Vec::new();
        while !load.is_finished() {
            let put = session
                .requests
                .make("PutItem", |body| put_marker(&format!("marker-{}", millis.len()), body));
            must_be_put(&session.connection.call(put)?)?;
            let replied = clock::now();
            let called: Instant = markers.recv_timeout(LIMIT).map_err(|_| TOO_LONG)?;
            millis.push(called.saturating_duration_since(replied).as_secs_f64() * 1e3);
        }
        load.join().expect("a load does not panic")?;
        Ok::<_, Error>(millis)
    })?;
    node.stop()?;
    millis.sort_by(f64::total_cmp);
    let row = |name, share| Row::single(name, "ms", Basis::Wall, quantile(&millis, share));
    let median = row("until the call, p50", 0.5).held_to(Goal::at_most(5.0, 25.0));
    Ok(vec![median.noted(format!("of {} changes", millis.len())), row("until the call, p99", 0.99)])
}

/// Makes the table, and a trigger to a server of its own. Returns the count of the records that this has got. It sends the time of each call that
/// has a marker.
fn follow(node: &Server, marked: Sender<Instant>) -> Result<Arc<AtomicU64>> {
    let admin = node.admin_address()?;
    Session::open(node.address())?.create_streamed_table(TABLE)?;
    let listener = TcpListener::bind("127.0.0.1:0").map_err(io("listen"))?;
    let (address, records) =
        (listener.local_addr().map_err(io("listen"))?, Arc::<AtomicU64>::default());
    let counted = Arc::clone(&records);
    thread::spawn(move || {
        for stream in listener.incoming().flatten() {
            let (counted, marked) = (Arc::clone(&counted), marked.clone());
            thread::spawn(move || serve(stream, &counted, &marked));
        }
    });
    declare(admin, address)?;
    Ok(records)
}

fn declare(admin: SocketAddr, target: SocketAddr) -> Result<()> {
    let spec = json!({"tableName": TABLE, "startingPosition": "TRIM_HORIZON", "target": {"http": {"url": format!("http://{target}")}}});
    let body = json!({"spec": spec}).to_string();
    let head = format!(
        "PUT /v1/triggers/bench HTTP/1.1\r\nhost: {admin}\r\ncontent-type: application/json"
    );
    let mut connection = Connection::open(admin)?;
    let reply = connection
        .call(format!("{head}\r\ncontent-length: {}\r\n\r\n{body}", body.len()).as_bytes())?;
    must_be_ok("a trigger", &reply)
}

fn serve(stream: TcpStream, records: &AtomicU64, marked: &Sender<Instant>) -> io::Result<()> {
    stream.set_nodelay(true)?;
    let (mut stream, mut body) = (BufReader::new(stream), Vec::new());
    loop {
        let mut head = String::new();
        while stream.read_line(&mut head)? > "\r\n".len() {}
        let length = head.lines().find_map(|it| it.strip_prefix("content-length: ")?.parse().ok());
        body.resize(length.ok_or(io::ErrorKind::UnexpectedEof)?, 0);
        stream.read_exact(&mut body)?;
        let (now, text) = (clock::now(), std::str::from_utf8(&body).unwrap_or_default());
        stream.get_mut().write_all(b"HTTP/1.1 204 No Content\r\n\r\n")?;
        records.fetch_add(text.matches("\"eventID\"").count() as u64, Ordering::Relaxed);
        if text.contains("\"marker\"") {
            // Only the figure of the delay listens.
            let _ = marked.send(now);
        }
    }
}
