//! What the data of a release holds: tables with every kind of key, index and value, a stream, and items that expire.

use std::collections::{BTreeMap, HashMap};
use std::time::{Duration, SystemTime};

use aws_sdk_dynamodb::Client;
use aws_sdk_dynamodb::primitives::Blob;
use aws_sdk_dynamodb::types::{
    AttributeValue, BillingMode, CreateGlobalSecondaryIndexAction, GlobalSecondaryIndex,
    GlobalSecondaryIndexUpdate, IndexStatus, KeyType, LocalSecondaryIndex, Projection,
    ProjectionType, StreamSpecification, StreamViewType, TimeToLiveSpecification,
};
use stator_e2e::client::{KeyAttribute, make_table, until_active, until_gone};
use stator_e2e::consumer::Consumer;
use stator_e2e::wait::eventually;

type Item = HashMap<String, AttributeValue>;

/// Two keys, two local indexes, two global ones of which one came later, a stream, and items that expire.
const SONGS: &str = "Songs";
/// A number is its key.
const NUMBERS: &str = "Numbers";
/// Bytes are its keys.
const BYTES: &str = "Bytes";
const ITEMS: usize = 60;
/// The year 2100.
const FAR: &str = "4102444800";
/// How long indexes and expiry may take.
const LIMIT: Duration = Duration::from_secs(90);

fn s(text: impl Into<String>) -> AttributeValue {
    AttributeValue::S(text.into())
}

fn n(number: impl ToString) -> AttributeValue {
    AttributeValue::N(number.to_string())
}

fn b(bytes: &[u8]) -> AttributeValue {
    AttributeValue::B(Blob::new(bytes))
}

/// A song with a value of every type.
fn song(at: usize) -> Item {
    let map = HashMap::from([("deep".to_owned(), AttributeValue::L(vec![n(at), s("ü")]))]);
    let genre = match at % 3 {
        0 => "jazz",
        1 => "soul",
        _ => "folk",
    };
    let fields = [
        ("artist", s(format!("artist {}", at % 7))),
        ("number", n(at)),
        ("genre", s(genre)),
        ("rank", n(1000 - at)),
        ("year", n(1950 + at)),
        ("expires", n(FAR)),
        ("cover", b(&[0, 255, 7])),
        ("live", AttributeValue::Bool(at.is_multiple_of(2))),
        ("none", AttributeValue::Null(true)),
        ("tags", AttributeValue::Ss(vec!["a".to_owned(), "b".to_owned()])),
        ("sizes", AttributeValue::Ns(vec!["-1.5".to_owned()])),
        ("blobs", AttributeValue::Bs(vec![Blob::new([1])])),
        ("more", AttributeValue::M(map)),
        ("text", s("la ".repeat(10 * at))),
    ];
    fields.map(|(name, value)| (name.to_owned(), value)).into()
}

fn number(at: usize) -> Item {
    HashMap::from([("id".to_owned(), n(format!("{at}.5"))), ("value".to_owned(), s("v"))])
}

fn bytes(at: usize) -> Item {
    let at = u8::try_from(at).expect("there are few");
    HashMap::from([("id".to_owned(), b(&[at % 3, 0])), ("sort".to_owned(), b(&[255, at]))])
}

fn projection(of: ProjectionType) -> Projection {
    Projection::builder().projection_type(of).build()
}

fn key(name: &'static str, kind: char) -> KeyAttribute {
    KeyAttribute::new(name, kind)
}

async fn make_songs(client: &Client) {
    let (artist, number, rank) = (key("artist", 'S'), key("number", 'N'), key("rank", 'N'));
    let (genre, year) = (key("genre", 'S'), key("year", 'N'));
    let local = |name: &str, sort: KeyAttribute, of| {
        let index = LocalSecondaryIndex::builder().index_name(name).projection(projection(of));
        let keys = index.key_schema(artist.element(KeyType::Hash));
        keys.key_schema(sort.element(KeyType::Range)).build().expect("complete")
    };
    let genres = GlobalSecondaryIndex::builder()
        .index_name("by-genre")
        .key_schema(genre.element(KeyType::Hash))
        .key_schema(number.element(KeyType::Range))
        .projection(projection(ProjectionType::All));
    let stream = StreamSpecification::builder().stream_enabled(true);
    let stream = stream.stream_view_type(StreamViewType::NewAndOldImages).build();
    let mut request = client.create_table().table_name(SONGS);
    for attribute in [artist, number, rank, genre, year] {
        request = request.attribute_definitions(attribute.definition());
    }
    request
        .billing_mode(BillingMode::PayPerRequest)
        .key_schema(artist.element(KeyType::Hash))
        .key_schema(number.element(KeyType::Range))
        .local_secondary_indexes(local("by-rank", rank, ProjectionType::All))
        .local_secondary_indexes(local("by-year", year, ProjectionType::KeysOnly))
        .global_secondary_indexes(genres.build().expect("complete"))
        .stream_specification(stream.expect("complete"))
        .send()
        .await
        .expect("the table can be created");
    until_active(client, SONGS).await;
    let expiry = TimeToLiveSpecification::builder().enabled(true).attribute_name("expires");
    let request = client.update_time_to_live().table_name(SONGS);
    let request = request.time_to_live_specification(expiry.build().expect("complete"));
    request.send().await.expect("items can expire");
}

/// An index that is made when items are there.
async fn add_index(client: &Client) {
    let (year, artist) = (key("year", 'N'), key("artist", 'S'));
    let index = CreateGlobalSecondaryIndexAction::builder()
        .index_name("all-by-year")
        .key_schema(year.element(KeyType::Hash))
        .key_schema(artist.element(KeyType::Range))
        .projection(projection(ProjectionType::KeysOnly));
    let update = GlobalSecondaryIndexUpdate::builder().create(index.build().expect("complete"));
    let request = client.update_table().table_name(SONGS);
    let request = request.attribute_definitions(year.definition());
    let request = request.attribute_definitions(artist.definition());
    let request = request.global_secondary_index_updates(update.build());
    request.send().await.expect("an index can be added");
    eventually("the index to be ACTIVE", LIMIT, async || {
        let table = client.describe_table().table_name(SONGS).send().await.expect("there").table?;
        let mut indexes = table.global_secondary_indexes?.into_iter();
        indexes.all(|it| it.index_status == Some(IndexStatus::Active)).then_some(())
    })
    .await;
}

async fn put(client: &Client, table: &str, item: Item) {
    let request = client.put_item().table_name(table).set_item(Some(item));
    request.send().await.expect("it can be stored");
}

/// Writes all of it to an empty database.
pub(super) async fn write(client: &Client) {
    make_songs(client).await;
    make_table(client, NUMBERS, key("id", 'N'), None).await;
    make_table(client, BYTES, key("id", 'B'), Some(key("sort", 'B'))).await;
    for at in 0..ITEMS {
        // Each replaces another one, for the sake of the stream.
        let old = HashMap::from([("genre".to_owned(), s("old"))]);
        put(client, SONGS, song(at).into_iter().chain(old).collect()).await;
        put(client, SONGS, song(at)).await;
        put(client, NUMBERS, number(at)).await;
        put(client, BYTES, bytes(at)).await;
    }
    add_index(client).await;
    // What is in memory becomes tables where a tablet is dropped.
    for at in 0..20 {
        let name = format!("Gone{at}");
        make_table(client, &name, key("id", 'S'), None).await;
        client.delete_table().table_name(&name).send().await.expect("it can be deleted");
        until_gone(client, &name).await;
    }
}

async fn scan(client: &Client, table: &str) -> Vec<Item> {
    let request = client.scan().table_name(table).consistent_read(true);
    request.send().await.expect("it can be read").items.unwrap_or_default()
}

/// In seconds since 1970.
#[expect(clippy::disallowed_methods, reason = "the server's time is that of the world")]
pub(crate) fn an_hour_ago() -> u64 {
    let now = SystemTime::now().duration_since(SystemTime::UNIX_EPOCH).expect("it is after 1970");
    now.as_secs() - 3600
}

/// Items in an order that does not depend on where they lie.
fn sorted(items: Vec<Item>) -> Vec<String> {
    let text = |item: Item| format!("{:?}", item.into_iter().collect::<BTreeMap<_, _>>());
    let mut all: Vec<String> = items.into_iter().map(text).collect();
    all.sort_unstable();
    all
}

async fn check_items(client: &Client) {
    let expected = |item: fn(usize) -> Item| sorted((0..ITEMS).map(item).collect());
    assert_eq!(sorted(scan(client, SONGS).await), expected(song));
    assert_eq!(sorted(scan(client, NUMBERS).await), expected(number));
    assert_eq!(sorted(scan(client, BYTES).await), expected(bytes));
}

/// How many songs an index has where this attribute has this value.
async fn count(client: &Client, index: &str, name: &str, value: AttributeValue) -> usize {
    let request = client.query().table_name(SONGS).index_name(index);
    let request = request.key_condition_expression("#k = :v");
    let request = request.expression_attribute_names("#k", name);
    let request = request.expression_attribute_values(":v", value);
    let count = request.send().await.expect("it can be read").count;
    usize::try_from(count).expect("a number of items")
}

/// Reads all that was written, and goes on from there.
pub(super) async fn check(client: &Client, endpoint: &str) {
    check_items(client).await;
    let of_artist = (0..ITEMS).filter(|at| at % 7 == 3).count();
    for index in ["by-rank", "by-year"] {
        assert_eq!(count(client, index, "artist", s("artist 3")).await, of_artist, "{index}");
    }
    assert_eq!(count(client, "by-genre", "genre", s("folk")).await, ITEMS / 3);
    assert_eq!(count(client, "by-genre", "genre", s("old")).await, 0);
    assert_eq!(count(client, "all-by-year", "year", n(1960)).await, 1);

    // One is changed, one goes, and one comes that has expired already.
    let changed = song(9).into_iter().chain([("genre".to_owned(), s("new"))]).collect();
    put(client, SONGS, changed).await;
    eventually("the index to follow", LIMIT, async || {
        (count(client, "by-genre", "genre", s("new")).await == 1).then_some(())
    })
    .await;
    let table = client.describe_table().table_name(SONGS).send().await.expect("there").table;
    let stream = table.and_then(|table| table.latest_stream_arn).expect("it has a stream");
    let mut consumer = Consumer::new(&[endpoint], &stream);
    eventually("the stream to go on", LIMIT, async || {
        consumer.catch_up().await;
        let changes = consumer.records().iter().filter_map(|record| record.dynamodb.as_ref());
        let mut genres = changes.filter_map(|change| change.new_image.as_ref()?.get("genre"));
        genres.any(|genre| genre.as_s().is_ok_and(|genre| genre == "new")).then_some(())
    })
    .await;
    put(client, SONGS, song(9)).await;
    let mut expired = song(ITEMS);
    expired.insert("expires".to_owned(), n(an_hour_ago()));
    put(client, SONGS, expired).await;
    eventually("the item to expire", LIMIT, async || {
        (scan(client, SONGS).await.len() == ITEMS).then_some(())
    })
    .await;
    let request = client.delete_item().table_name(NUMBERS).key("id", n("7.5"));
    request.send().await.expect("it can be deleted");
    put(client, NUMBERS, number(7)).await;
    make_table(client, "New", key("id", 'S'), None).await;
}

/// All is there as [`check`] left it.
pub(super) async fn check_kept(client: &Client) {
    check_items(client).await;
    assert_eq!(scan(client, "New").await, Vec::new());
}
