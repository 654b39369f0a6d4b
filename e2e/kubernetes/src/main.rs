//! An application that uses a table, and checks every answer. Tests run it in a pod: `stator-app TABLE TRIES`, or `stator-app TABLE until-stopped`
//! and later, in another pod, `stator-app TABLE stop`. `follow` reads the stream of the table; `flood` and `trickle` load it until the pod is deleted;
//! `make` and `delete` are for tables without an object; `digest` prints a hash of all items. For global tables, `contest` writes until it gets
//! an order on its port, `census` counts what that has written, and `stator-app ADDRESS link` is a proxy. `reread` is for a cache,
//! and `receive` is the target of a trigger.
//!
//! All its configuration comes from the environment, as for every program with an AWS SDK, and it retries as the SDK does by default. Some writers
//! have their own items ([`own`]), the others share theirs ([`shared`]). It prints a report, and fails if a request failed or an answer was wrong.

use std::process::ExitCode;
use std::sync::Arc;
use std::time::Duration;

use aws_sdk_dynamodb::Client;
use aws_sdk_dynamodb::types::AttributeValue;

use crate::report::Report;
use crate::table::Table;
use crate::until::Until;

mod cached;
mod contested;
mod link;
mod listen;
mod own;
mod receive;
mod report;
mod shared;
mod stream;
mod table;
mod until;

/// How many writers of each kind there are.
const WRITERS: u64 = 4;

/// The item that stops the writers.
const STOP: &str = "stop";

/// How often to check whether that item exists.
const LOOK_EVERY: Duration = Duration::from_millis(500);

#[tokio::main]
async fn main() -> ExitCode {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let [table, task] = arguments.as_slice() else {
        eprintln!(
            "usage: stator-app TABLE TRIES|until-stopped|stop|follow|flood|trickle|make|delete|digest|contest|census|link|reread|receive"
        );
        return ExitCode::from(2);
    };
    let http = aws_smithy_http_client::Builder::new().build_http();
    let config = aws_config::from_env().http_client(http).load().await;
    let table = Table { client: Client::new(&config), name: table.clone() };
    let report = match task.as_str() {
        "digest" | "census" => match table.digest(task == "census").await {
            Ok(digest) => {
                println!("{digest}");
                return ExitCode::SUCCESS;
            }
            Err(error) => Err(error),
        },
        "link" => link::run(&table.name).await.map(|()| Report::default()).map_err(table::text),
        "contest" => {
            let until = Until::stopped();
            let (ordered, report) =
                tokio::join!(until.stop_on_order(), contested::write(&table, &until));
            ordered.map(|()| report).map_err(table::text)
        }
        "reread" => {
            let until = Until::stopped();
            let (ordered, report) =
                tokio::join!(until.stop_on_order(), cached::read(&table, &until));
            ordered.map_err(table::text).and(report)
        }
        "make" => table.make().await.map(|()| Report::default()),
        "delete" => table.delete().await.map(|()| Report::default()),
        "follow" => stream::follow(&table, &aws_sdk_dynamodbstreams::Client::new(&config)).await,
        "receive" => receive::run(&table, &aws_sdk_dynamodbstreams::Client::new(&config)).await,
        "flood" => Ok(load(&table, Duration::ZERO).await),
        "trickle" => Ok(load(&table, Duration::from_secs(2)).await),
        "stop" => table.put(STOP, 0).await.map(|()| Report::default()),
        "until-stopped" => {
            let until = Until::stopped();
            tokio::spawn(listen(table.clone(), until.clone()));
            work(&table, &until).await
        }
        tries => match tries.parse::<u64>() {
            Ok(tries) => work(&table, &Until::tried(tries.div_ceil(2 * WRITERS))).await,
            Err(error) => Err(format!("{tries}: {error}")),
        },
    };
    match report {
        Ok(report) => {
            print!("{report}");
            if report.is_good() { ExitCode::SUCCESS } else { ExitCode::FAILURE }
        }
        Err(error) => {
            println!("{error}");
            ExitCode::FAILURE
        }
    }
}

/// Stops the writers once the item [`STOP`] exists.
async fn listen(table: Table, until: Until) {
    while !matches!(table.get(STOP).await, Ok(Some(_))) {
        tokio::time::sleep(LOOK_EVERY).await;
    }
    until.stop();
}

/// Four writers put items of 20 units for ever, each with this pause after one.
async fn load(table: &Table, pause: Duration) -> Report {
    let write = async |writer: u64| {
        for number in (0..64).cycle() {
            let put = table.client.put_item().table_name(&table.name);
            let put = put.item("id", AttributeValue::S(format!("{writer}-{number}")));
            // Many are throttled, and the SDK pauses then.
            let _ = put.item("text", AttributeValue::S("x".repeat(20_000))).send().await;
            tokio::time::sleep(pause).await;
        }
    };
    tokio::join!(write(0), write(1), write(2), write(3));
    Report::default()
}

/// Runs all writers.
async fn work(table: &Table, until: &Until) -> Result<Report, String> {
    let chains = Arc::new(shared::Chains::default());
    let mut writers = Vec::new();
    for writer in 0..WRITERS {
        let (table, until) = (|| table.clone(), || until.clone());
        writers.push(tokio::spawn(own::write(table(), writer, until())));
        writers.push(tokio::spawn(shared::write(table(), writer, Arc::clone(&chains), until())));
    }
    let mut all = Report::default();
    for writer in writers {
        all.add(writer.await.map_err(|error| error.to_string())?);
    }
    Ok(all)
}
