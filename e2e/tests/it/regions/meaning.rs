//! What a write in one region means in another: conflicts, streams, expiry, transactions. And what operators see meanwhile.

use std::time::SystemTime;

use aws_sdk_dynamodb::types::{AttributeValue, Put, TransactWriteItem};
use aws_sdk_dynamodbstreams::types::{Record, ShardIteratorType};
use stator_e2e::client::streams_client;
use stator_e2e::regions::{Items, LIMIT, REGIONS, Security, State, Table, World, items};
use stator_e2e::wait::{eventually, until_ok};

use super::{assert_has, enable_expiry};

// Rule: replica.last-writer
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_later_write_wins_and_each_region_has_its_own_streams_and_transactions() {
    let mut world = World::start(&[1, 1], Security::Plain).await;
    the_later_write_wins(&world).await;
    streams_show_only_changes(&world).await;
    transactions_are_judged_where_they_are_made(&world).await;
    an_expiry_is_an_ordinary_delete_elsewhere(&world).await;
    operators_see_what_waits(&world).await;
    world.assert_sound();
}

fn text(text: &str) -> AttributeValue {
    AttributeValue::S(text.to_owned())
}

#[expect(clippy::disallowed_methods, reason = "the servers' time is that of the world")]
fn now() -> std::time::Duration {
    SystemTime::now().duration_since(SystemTime::UNIX_EPOCH).expect("it is after 1970")
}

async fn until_both(tables: &[Table; 2], wanted: &Items) {
    for table in tables {
        table.until_items(wanted).await;
    }
}

async fn the_later_write_wins(world: &World) {
    // The region of the greater name wins a tie, so each region is the later one once.
    for (name, early, late) in [("conflicts-a", 0, 1), ("conflicts-b", 1, 0)] {
        let tables = world.global_table::<2>(name).await;
        let before =
            items(&[("put-put", "0"), ("put-delete", "0"), ("delete-put", "0"), ("same", "0")]);
        for (key, value) in &before {
            tables[early].put(key, value).await;
        }
        until_both(&tables, &before).await;

        world.set_links(0, State::Broken);
        for key in ["put-put", "put-delete", "same", "absent"] {
            tables[early].put(key, "early").await;
        }
        tables[early].delete("delete-put").await;
        let then = now().as_millis();
        eventually("a later millisecond", LIMIT, async || {
            (now().as_millis() > then + 1).then_some(())
        })
        .await;
        tables[late].put("put-put", "late").await;
        tables[late].delete("put-delete").await;
        tables[late].put("delete-put", "late").await;
        // These two change nothing where they are made, and count all the same.
        tables[late].put("same", "0").await;
        tables[late].delete("absent").await;
        tables[early].put("last", "of the early one").await;
        world.set_links(0, State::Open);

        let last = ("last", "of the early one");
        let after = items(&[("put-put", "late"), ("delete-put", "late"), ("same", "0"), last]);
        until_both(&tables, &after).await;
    }
}

/// The records of a table's stream in a region, read one by one.
async fn records(world: &World, at: usize, name: &str) -> Vec<Record> {
    let client = streams_client(&format!("http://{}", world[at].addresses()[0]));
    let arn = world.table(at, name).describe().await.latest_stream_arn.expect("it has a stream");
    let stream = client.describe_stream().stream_arn(&arn).send().await.expect("it is there");
    let mut records = Vec::new();
    for shard in stream.stream_description.expect("it is described").shards() {
        let begin =
            client.get_shard_iterator().stream_arn(&arn).set_shard_id(shard.shard_id.clone());
        let begin = begin.shard_iterator_type(ShardIteratorType::TrimHorizon).send().await;
        let (mut iterator, mut empty) = (begin.expect("it can be read").shard_iterator, 0);
        // A page may be empty although more follows, but a reader has to get on.
        while iterator.is_some() && empty < 10 {
            let page = client.get_records().set_shard_iterator(iterator).limit(1).send().await;
            let page = page.expect("it can be read");
            assert!(page.records().len() <= 1);
            empty = if page.records().is_empty() { empty + 1 } else { 0 };
            records.extend_from_slice(page.records());
            iterator = page.next_shard_iterator;
        }
    }
    records
}

/// What happened to an item, and to which value, by a stream.
fn events(records: &[Record], key: &str) -> Vec<String> {
    let event = |record: &Record| {
        let change = record.dynamodb.as_ref()?;
        change.keys.as_ref()?["k"].as_s().ok().filter(|it| *it == key)?;
        let value = change.new_image.as_ref().and_then(|image| image["v"].as_s().ok());
        let by = record.user_identity.as_ref().map(|_| "by the service");
        let words =
            [record.event_name.as_ref().map(|it| it.as_str()), value.map(String::as_str), by];
        Some(words.into_iter().flatten().collect::<Vec<_>>().join(" "))
    };
    records.iter().filter_map(event).collect()
}

async fn streams_show_only_changes(world: &World) {
    let tables = world.global_table::<2>("streamed").await;
    tables[0].put("item", "first").await;
    until_both(&tables, &items(&[("item", "first")])).await;
    for table in [&tables[0], &tables[1], &tables[0]] {
        table.put("item", "first").await;
        table.delete("nothing").await;
    }
    for (at, other) in [(0, 1), (1, 0)] {
        world.until_shown("streamed", (at, other), |it| it["pendingBytes"] == 0).await;
    }
    tables[1].put("item", "second").await;
    until_both(&tables, &items(&[("item", "second")])).await;
    tables[0].delete("item").await;
    until_both(&tables, &Items::new()).await;
    for (at, region) in REGIONS.into_iter().enumerate().take(2) {
        let records = records(world, at, "streamed").await;
        assert_eq!(events(&records, "item"), ["INSERT first", "MODIFY second", "REMOVE"]);
        assert_eq!(records.len(), 3, "{records:?}");
        assert!(records.iter().all(|it| it.aws_region() == Some(region)), "{records:?}");
    }
}

/// Takes a seat, if it is free, and writes a ticket.
async fn book(table: &Table, passenger: &str) -> bool {
    let put = |key: &str, value: &str| {
        let put =
            Put::builder().table_name(&table.name).item("k", text(key)).item("v", text(value));
        let put = put.condition_expression("attribute_not_exists(k)").build();
        TransactWriteItem::builder().put(put.expect("complete")).build()
    };
    let both = vec![put("seat", passenger), put(passenger, "ticket")];
    let answer = table.client.transact_write_items().set_transact_items(Some(both)).send().await;
    let cancelled = |error: &aws_sdk_dynamodb::Error| {
        assert!(
            matches!(error, aws_sdk_dynamodb::Error::TransactionCanceledException(_)),
            "{error}"
        );
    };
    answer.map_err(Into::into).inspect_err(cancelled).is_ok()
}

async fn transactions_are_judged_where_they_are_made(world: &World) {
    let tables = world.global_table::<2>("seats").await;
    world.set_links(0, State::Broken);
    assert!(book(&tables[0], "ada").await && book(&tables[1], "bob").await);
    assert!(!book(&tables[0], "eve").await);
    world.set_links(0, State::Open);
    until_both(&tables, &items(&[("seat", "bob"), ("ada", "ticket"), ("bob", "ticket")])).await;
}

async fn an_expiry_is_an_ordinary_delete_elsewhere(world: &World) {
    let tables = world.global_table::<2>("sessions").await;
    enable_expiry(&tables[0]).await;
    tables[0].put("ends", "a").await;
    tables[0].put("renewed", "a").await;
    until_both(&tables, &items(&[("ends", "a"), ("renewed", "a")])).await;

    world.set_links(0, State::Broken);
    // Batches of these are under way, so that the other region gets an item's last version together with its delete. Else it might
    // find the expired item itself.
    for _ in 0..40 {
        tables[0].delete("nothing").await;
    }
    let soon = AttributeValue::N((now().as_secs() + 2).to_string());
    for key in ["ends", "renewed"] {
        tables[0].putting(key, "a").item("expires", soon.clone()).send().await.expect("stored");
    }
    // After the version that expires, and before its delete.
    tables[1].put("renewed", "b").await;
    tables[0].until_items(&Items::new()).await;
    world.set_links(0, State::Open);

    until_both(&tables, &items(&[("renewed", "b")])).await;
    for (at, last) in [(0, "REMOVE by the service"), (1, "REMOVE")] {
        let events = events(&records(world, at, "sessions").await, "ends");
        assert_eq!(events.last().map(String::as_str), Some(last), "{events:?}");
    }
}

async fn operators_see_what_waits(world: &World) {
    let tables = world.global_table::<2>("watched").await;
    let until_metric = async |name: &str, is_so: fn(f64) -> bool| {
        let series = format!("stator_region_{name}{{region=\"{}\",table=\"watched\"}}", REGIONS[1]);
        until_ok(LIMIT, async || {
            let value = world[0].metric(0, &series).await;
            is_so(value).then_some(()).ok_or_else(|| format!("{series} is {value}"))
        })
        .await;
    };
    let shipped = async || world[0].metric(0, "stator_region_shipped_writes_total").await;
    let before = shipped().await;

    world.set_links(0, State::Broken);
    for number in 0..20 {
        tables[0].put(&number.to_string(), &"x".repeat(1000)).await;
    }
    until_metric("pending_bytes", |bytes| (20_000.0..30_000.0).contains(&bytes)).await;
    until_metric("lag_seconds", |seconds| seconds > 0.5).await;
    until_metric("reached", |reached| reached == 0.0).await;
    let shown =
        world.until_shown("watched", (0, 1), |it| it["lagMillis"].as_u64() > Some(500)).await;
    assert!(shown["pendingBytes"].as_u64() >= Some(20_000), "{shown}");
    let problem =
        format!("region {} does not answer at {}", REGIONS[1], world.link(0, 1).address());
    assert_has(&shown["problem"], &problem);
    assert_has(&world[0].admin_text(0, "replicas watched").await, &problem);
    assert_has(&world[0].admin_text(0, "region list").await, &format!("no: {problem}"));
    let described = tables[0].describe().await;
    assert_has(described.replicas()[0].replica_status_description().unwrap_or_default(), &problem);

    world.set_links(0, State::Open);
    until_metric("pending_bytes", |bytes| bytes == 0.0).await;
    until_metric("lag_seconds", |seconds| seconds == 0.0).await;
    until_metric("reached", |reached| reached == 1.0).await;
    assert_eq!((tables[1].items().await.len(), shipped().await - before), (20, 20.0));
    let printed = world[0].admin_text(0, "replicas watched").await;
    let words: Vec<&str> = printed.split_whitespace().collect();
    let [here, there, _] = REGIONS;
    let expected =
        format!("REGION STATUS LAG PENDING PROBLEM {here} ACTIVE - - - {there} ACTIVE 0 ms 0 B -");
    assert_eq!(words.join(" "), expected);
}

#[cfg(target_os = "linux")]
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn another_region_confirms_a_clock_that_is_corrected() {
    let mut world = World::start(&[1, 1], Security::Plain).await;
    let tables = world.global_table::<2>("orders").await;
    world[1].stop(0).await;
    let jump = world[1].site(0).let_clock_jump(-3_600);
    world[1].start_again(0).await;
    jump.set(true);
    world[1].admin(0, "clock accept").await;
    jump.set(false);
    // It waits there for as long as the step is held.
    tables[0].put("item", "now").await;
    until_both(&tables, &items(&[("item", "now")])).await;
}

#[cfg(target_os = "linux")]
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn writes_of_a_region_whose_clock_is_ahead_wait_and_move_no_other_clock() {
    let mut world = World::start(&[1, 1], Security::Plain).await;
    let tables = world.global_table::<2>("orders").await;
    world[1].stop(0).await;
    world[1].site(0).set_clock_ahead(4);
    world[1].start_again(0).await;

    let began = now();
    tables[1].put("item", "from the future").await;
    let shown = world.until_shown("orders", (1, 0), |it| it["isClockSkewed"] == true).await;
    assert_has(&shown["problem"], "the clocks here are ahead of those of region eu-west-1");
    // The other way nothing waits.
    tables[0].put("other", "now").await;
    until_both(&tables, &items(&[("item", "from the future"), ("other", "now")])).await;
    assert!((now() - began).as_millis() > 3_400, "it has waited for {:?}", now() - began);

    // A write wins over what it has replaced, whatever the clock of that was.
    tables[0].put("item", "seen and replaced").await;
    until_both(&tables, &items(&[("item", "seen and replaced"), ("other", "now")])).await;
    world.until_shown("orders", (1, 0), |it| it["isClockSkewed"] == false).await;
    world.assert_sound();
}
