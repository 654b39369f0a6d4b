//! The target of a trigger. It must get every record that the table's stream has.

use std::collections::BTreeSet;
use std::io;

use tokio::io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader};
use tokio::net::TcpStream;

use crate::link::DONE;
use crate::listen::listen;
use crate::report::Report;
use crate::stream;
use crate::table::{Table, text};

/// Takes calls on the port 8080 that have the variable `TOKEN` as their authorization. It ends once it has all records and the order to stop.
/// No program may write meanwhile.
pub(crate) async fn run(
    table: &Table,
    client: &aws_sdk_dynamodbstreams::Client,
) -> Result<Report, String> {
    let records = stream::read(client, &table.stream().await?).await?;
    let mut missing: BTreeSet<String> = records.into_iter().filter_map(|it| it.event_id).collect();
    let authorization = format!("authorization: {}\r\n", std::env::var("TOKEN").map_err(text)?);
    let (listener, mut report, mut order) =
        (listen(8080).await.map_err(text)?, Report::default(), None);
    while order.is_none() || !missing.is_empty() {
        let mut stream = listener.accept().await.map_err(text)?.0;
        let Ok((head, body)) = read(&mut stream).await else { continue };
        if head.starts_with("GET /stop ") {
            order = Some(stream);
            continue;
        }
        let is_allowed = head.contains(&authorization);
        for id in body.split("\"eventID\":\"").filter_map(|it| it.split('"').next()) {
            report.writes += u64::from(is_allowed && missing.remove(id));
        }
        // A probe has closed its connection by now.
        let _ = stream
            .write_all(if is_allowed { DONE } else { b"HTTP/1.0 401 Unauthorized\r\n\r\n" })
            .await;
    }
    order.ok_or("there is an order")?.write_all(DONE).await.map_err(text)?;
    Ok(report)
}

/// The head and the body of a request.
async fn read(stream: &mut TcpStream) -> io::Result<(String, String)> {
    let (mut stream, mut head, mut body) = (BufReader::new(stream), String::new(), String::new());
    while !head.ends_with("\r\n\r\n") && stream.read_line(&mut head).await? > 0 {}
    let length = head.lines().find_map(|it| it.strip_prefix("content-length: ")?.parse().ok());
    stream.take(length.unwrap_or(0)).read_to_string(&mut body).await?;
    Ok((head, body))
}
