//! What a trigger costs the writes of its table.

use std::io::{self, BufRead as _, BufReader, Read as _, Write as _};
use std::net::{SocketAddr, TcpListener, TcpStream};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::thread;
use std::time::Duration;

use serde_json::{Value, json};

use super::listeners::compare_nodes;
use crate::bench::Bench;
use crate::clock;
use crate::dynamo::{Session, TABLE, ask, must_be_ok};
use crate::error::{Error, Result, io};
use crate::figure::{Figure, Goal, Row};
use crate::http::Connection;
use crate::process::Server;

/// See the module.
pub const FIGURE: Figure = Figure {
    name: "trigger",
    how: "As with a stream, but both tables have one, and a trigger with its default settings sends the changes of the second to an \
          HTTP server on the client's core. A turn ends once that has all of them.",
    run,
};

/// A change that has not come by then never will.
const LIMIT: Duration = Duration::from_secs(60);
const TOO_LONG: Error = Error::TooLong { what: "a trigger to call", seconds: LIMIT.as_secs() };

fn run(bench: &Bench) -> Result<Vec<Row>> {
    let (plain, other) =
        (bench.node(&bench.fresh("streamed"))?, bench.node(&bench.fresh("trigger"))?);
    Session::open(plain.address())?.create_streamed_table(TABLE)?;
    let records = follow(&other)?;
    let until_delivered = |_: &Server, session: &mut Session| {
        let table = ask(session, "DescribeTable", &format!(r#""TableName":"{TABLE}""#))?;
        let items = table.pointer("/Table/ItemCount").and_then(Value::as_u64).unwrap_or(u64::MAX);
        clock::poll(LIMIT, || records.load(Ordering::Relaxed) >= items)
            .then_some(())
            .ok_or(TOO_LONG)
    };
    compare_nodes(bench, (&plain, &other), until_delivered, Goal::at_most(1.3, 1.6))
}

/// Makes the table, and a trigger to a server of its own. Returns the count of the records that this has got.
fn follow(node: &Server) -> Result<Arc<AtomicU64>> {
    let admin = node.admin_address()?;
    Session::open(node.address())?.create_streamed_table(TABLE)?;
    let listener = TcpListener::bind("127.0.0.1:0").map_err(io("listen"))?;
    let (address, records) =
        (listener.local_addr().map_err(io("listen"))?, Arc::<AtomicU64>::default());
    let counted = Arc::clone(&records);
    thread::spawn(move || {
        for stream in listener.incoming().flatten() {
            let counted = Arc::clone(&counted);
            thread::spawn(move || serve(stream, &counted));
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

fn serve(stream: TcpStream, records: &AtomicU64) -> io::Result<()> {
    stream.set_nodelay(true)?;
    let (mut stream, mut body) = (BufReader::new(stream), Vec::new());
    loop {
        let mut head = String::new();
        while stream.read_line(&mut head)? > "\r\n".len() {}
        let length = head.lines().find_map(|it| it.strip_prefix("content-length: ")?.parse().ok());
        body.resize(length.ok_or(io::ErrorKind::UnexpectedEof)?, 0);
        stream.read_exact(&mut body)?;
        let text = std::str::from_utf8(&body).unwrap_or_default();
        stream.get_mut().write_all(b"HTTP/1.1 204 No Content\r\n\r\n")?;
        records.fetch_add(text.matches("\"eventID\"").count() as u64, Ordering::Relaxed);
    }
}
