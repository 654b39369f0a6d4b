//! Statements mean what the classic requests mean: random ones are made in both forms, each on a server of its own, and answered
//! alike. The statements' commands go through the wire between nodes.

#![expect(clippy::indexing_slicing, reason = "JSON is read and built by index")]

use proptest::prelude::*;
use proptest::sample::select;
use serde_json::{Map, Value, json};

use crate::world::World;

const PARTITIONS: [&str; 4] = ["a", "b", "c", "it's"];

/// A server whose table `music` has a few items for each partition key.
fn furnished(mut world: World) -> World {
    let key = |name, role| json!({"AttributeName": name, "KeyType": role});
    let defined = |name, of| json!({"AttributeName": name, "AttributeType": of});
    let table = json!({
        "TableName": "music",
        "BillingMode": "PAY_PER_REQUEST",
        "AttributeDefinitions": [defined("pk", "S"), defined("sk", "N")],
        "KeySchema": [key("pk", "HASH"), key("sk", "RANGE")],
    });
    answer(&mut world, "CreateTable", &table);
    world.activate("music");
    for (at, (pk, sk)) in
        PARTITIONS.iter().flat_map(|pk| (0..4).map(move |sk| (pk, sk))).enumerate()
    {
        let (x, y) = (&values()[at % 7].1, &values()[at % 3].1);
        let item = json!({"pk": {"S": pk}, "sk": number(sk).1, "x": x, "y": y});
        answer(&mut world, "PutItem", &json!({"TableName": "music", "Item": item}));
    }
    world
}

fn answer(world: &mut World, operation: &str, body: &Value) -> Value {
    let (_, answer) = world.answer(operation, body.to_string().as_bytes());
    serde_json::from_slice(&answer).expect("every answer is JSON")
}

fn execute(world: &mut World, body: &Value) -> Value {
    answer(world, "ExecuteStatement", body)
}

/// A value as a literal, and in JSON.
type Both = (String, Value);

fn number(number: i32) -> Both {
    (number.to_string(), json!({"N": number.to_string()}))
}

fn text(text: &str) -> Both {
    (format!("'{}'", text.replace('\'', "''")), json!({"S": text}))
}

fn values() -> Vec<Both> {
    let others = [
        ("<<'a', 'b'>>", json!({"SS": ["a", "b"]})),
        ("[1, 'a']", json!({"L": [{"N": "1"}, {"S": "a"}]})),
        ("null", json!({"NULL": true})),
    ];
    let others = others.map(|(literal, value)| (literal.to_owned(), value));
    [number(1), number(2), text("a"), text("ab")].into_iter().chain(others).collect()
}

/// Something in both languages. Each `?` is the next of the values, in either text.
#[derive(Clone, Debug)]
struct Words {
    statement: String,
    expression: String,
    values: Vec<Both>,
}

fn words(statement: &str, expression: &str, values: Vec<Both>) -> Words {
    Words { statement: statement.to_owned(), expression: expression.to_owned(), values }
}

fn same(both: &str, values: Vec<Both>) -> Words {
    words(both, both, values)
}

impl Words {
    fn join(mut self, between: &str, other: Self) -> Self {
        self.statement = format!("{}{between}{}", self.statement, other.statement);
        self.expression = format!("{}{between}{}", self.expression, other.expression);
        self.values.extend(other.values);
        self
    }

    /// An ExecuteStatement. The bits of `literals` say which values are no parameters.
    fn request(&self, literals: u64) -> Value {
        let (mut pieces, mut parameters) = (self.statement.split('?'), Vec::new());
        let mut statement = pieces.next().unwrap_or_default().to_owned();
        for (at, (piece, (literal, value))) in pieces.zip(&self.values).enumerate() {
            let is_literal = literals >> (at % 64) & 1 == 1;
            statement += if is_literal { literal } else { "?" };
            statement += piece;
            parameters.extend((!is_literal).then_some(value));
        }
        let parameters = (!parameters.is_empty()).then_some(parameters);
        json!({"Statement": statement, "Parameters": parameters, "ReturnConsumedCapacity": "TOTAL"})
    }

    /// Sets this member of a classic request.
    fn put(&self, member: &str, request: &mut Value) {
        let mut expression = self.expression.clone();
        for (_, value) in &self.values {
            let values = &mut request["ExpressionAttributeValues"];
            let name = format!(":v{}", values.as_object().map_or(0, Map::len));
            expression = expression.replacen('?', &name, 1);
            values[name] = value.clone();
        }
        request[member] = expression.into();
    }
}

fn any_number() -> impl Strategy<Value = Both> {
    (0..5).prop_map(number)
}

fn any_partition() -> impl Strategy<Value = Both> {
    select(&["a", "b", "c", "it's", "none"][..]).prop_map(text)
}

fn any_predicate() -> impl Strategy<Value = Words> {
    let comparator = || select(&["=", "<>", "<", "<=", ">", ">="][..]);
    let two = |numbers: std::ops::Range<i32>| (numbers.clone(), numbers);
    prop_oneof![
        (select(&["x = ?", "? <> y", "contains(x, ?)", "z <> ?"][..]), select(values()))
            .prop_map(|(both, value)| same(both, vec![value])),
        (select(&["x", "size(y)", "x[0]", "sk"][..]), comparator(), any_number())
            .prop_map(|(name, how, value)| same(&format!("{name} {how} ?"), vec![value])),
        (comparator(), any_number())
            .prop_map(|(how, value)| same(&format!("? {how} sk"), vec![value])),
        two(0..3).prop_map(|(low, more)| same(
            "sk BETWEEN ? AND ?",
            vec![number(low), number(low + more)]
        )),
        two(0..3).prop_map(|(one, more)| {
            words("sk IN [?, ?]", "sk IN (?, ?)", vec![number(one), number(one + more + 1)])
        }),
        any_partition().prop_map(|value| same("pk = ?", vec![value])),
        Just(words("BEGINS_WITH(x, ?) = false", "NOT begins_with(x, ?)", vec![text("a")])),
        Just(words("z IS MISSING", "attribute_not_exists(z)", Vec::new())),
        Just(words("x[1] IS NOT MISSING", "attribute_exists(x[1])", Vec::new())),
    ]
}

fn any_condition() -> impl Strategy<Value = Words> {
    any_predicate().prop_recursive(3, 8, 2, |inner| {
        let enclosed =
            |open, it| same(open, Vec::new()).join("", it).join("", same(")", Vec::new()));
        prop_oneof![
            (inner.clone(), select(&[" AND ", " OR "][..]), inner.clone())
                .prop_map(move |(left, how, right)| enclosed("(", left.join(how, right))),
            (inner.clone(), inner)
                .prop_map(move |(left, right)| enclosed("(NOT ", left.join(" AND ", right))),
        ]
    })
}

/// All items of a SELECT, read in pages of this size.
fn pages(world: &mut World, mut request: Value, limit: usize) -> Result<Vec<Value>, Value> {
    let mut items = Vec::new();
    request["Limit"] = limit.into();
    for _ in 0..100 {
        let page = execute(world, &request);
        let found = page["Items"].as_array().ok_or_else(|| page["message"].clone())?;
        assert!(found.len() <= limit);
        items.extend(found.iter().cloned());
        request["NextToken"] = page["NextToken"].clone();
        if page["NextToken"].is_null() {
            return Ok(items);
        }
    }
    panic!("the pages do not end: {request}");
}

fn scan(world: &mut World, filter: Option<&Words>) -> Vec<Value> {
    let mut request = json!({"TableName": "music"});
    filter.iter().for_each(|filter| filter.put("FilterExpression", &mut request));
    let page = answer(world, "Scan", &request);
    page["Items"].as_array().unwrap_or_else(|| panic!("{request}: {page}")).clone()
}

fn key_of(item: &Value) -> (String, String) {
    (item["pk"]["S"].to_string(), item["sk"]["N"].to_string())
}

/// A write of one item in both forms. What it says of the item's key is added to both.
#[derive(Clone, Debug)]
enum Write {
    Insert(Both),
    Update(Words, (&'static str, &'static str), Words),
    Delete(Words),
}

fn any_write() -> impl Strategy<Value = Write> {
    let set = || vec![values().swap_remove(4)];
    let change = prop_oneof![
        select(values()).prop_map(|value| words(
            "SET x = ? SET z = y",
            "SET x = ?, z = y",
            vec![value]
        )),
        any_number().prop_map(|value| same("SET y = y - ? REMOVE z", vec![value])),
        Just(same("SET x = list_append(x, ?)", vec![values().swap_remove(5)])),
        Just(same("REMOVE x[0]", Vec::new())),
        Just(words("SET z = set_add(z, ?)", "ADD z ?", set())),
        Just(words("SET x = set_delete(x, ?)", "DELETE x ?", set())),
    ];
    let returning = select(vec![
        ("", "NONE"),
        ("RETURNING ALL OLD *", "ALL_OLD"),
        ("RETURNING ALL NEW *", "ALL_NEW"),
        ("RETURNING MODIFIED OLD *", "UPDATED_OLD"),
        ("RETURNING MODIFIED NEW *", "UPDATED_NEW"),
    ]);
    // A second equality of a key is refused, and under an OR it is none.
    let condition =
        || any_condition().prop_map(|it| same("(q = ? OR ", vec![number(0)]).join("", it));
    let condition = move || condition().prop_map(|it| it.join("", same(")", Vec::new())));
    prop_oneof![
        1 => select(values()).prop_map(Write::Insert),
        3 => (change, returning, condition()).prop_map(|(a, b, c)| Write::Update(a, b, c)),
        1 => condition().prop_map(Write::Delete),
    ]
}

impl Write {
    /// The statement, and the classic operation with its request.
    fn forms(self, pk: Both, sk: Both) -> (Words, &'static str, Value) {
        let key = json!({"pk": pk.1, "sk": sk.1});
        let mut request = json!({"TableName": "music", "ReturnConsumedCapacity": "TOTAL"});
        let plain = |text: &str| same(text, Vec::new());
        let named = same("WHERE pk = ? AND sk = ? AND", vec![pk.clone(), sk.clone()]);
        request["Key"] = key.clone();
        match self {
            Self::Insert(value) => {
                request["Item"] = key;
                request["Item"]["x"] = value.1.clone();
                request["ConditionExpression"] = "attribute_not_exists(pk)".into();
                let statement = "INSERT INTO music VALUE {'pk': ?, 'sk': ?, 'x': ?}";
                (same(statement, vec![pk, sk, value]), "PutItem", request)
            }
            Self::Update(change, (returning, return_values), condition) => {
                change.put("UpdateExpression", &mut request);
                let whole = plain("attribute_exists(pk)").join(" AND ", condition.clone());
                whole.put("ConditionExpression", &mut request);
                request["ReturnValues"] = return_values.into();
                let statement = plain("UPDATE music").join(" ", change).join(" ", named);
                (statement.join(" ", condition).join(" ", plain(returning)), "UpdateItem", request)
            }
            Self::Delete(condition) => {
                let whole = plain("attribute_not_exists(pk)").join(" OR ", condition.clone());
                whole.put("ConditionExpression", &mut request);
                request["ReturnValues"] = "ALL_OLD".into();
                let statement = plain("DELETE FROM music").join(" ", named).join(" ", condition);
                (statement.join(" ", plain("RETURNING ALL OLD *")), "DeleteItem", request)
            }
        }
    }
}

/// `base` cases times `STATOR_CASES`. `STATOR_SEED` repeats a run; a case that fails is printed.
fn config(base: u32) -> ProptestConfig {
    let number = |name| std::env::var(name).ok().and_then(|number| number.parse::<u64>().ok());
    let cases = base * number("STATOR_CASES").map_or(1, |times| times.try_into().unwrap_or(1));
    let mut config = ProptestConfig { cases, failure_persistence: None, ..Default::default() };
    config.max_global_rejects = cases;
    if let Some(seed) = number("STATOR_SEED") {
        config.rng_seed = proptest::test_runner::RngSeed::Fixed(seed);
    }
    config
}

proptest! {
    #![proptest_config(config(400))]

    // Rule: statement.plan, statement.order-by, statement.limit
    #[test]
    fn a_select_finds_what_a_scan_with_its_filter_finds(
        keys in prop::sample::subsequence(vec!["a", "b", "it's", "none"], 0..=3).prop_shuffle(),
        // A single predicate most often narrows the range, and small pages end on its bounds.
        condition in prop_oneof![any_predicate(), any_condition()],
        (by_partition, by_sort) in (any::<bool>(), any::<bool>()),
        (limit, literals) in (select(&[1, 1, 2, 3, 20][..]), any::<u64>()),
    ) {
        let mut world = furnished(World::forwarding());
        let mut condition = condition;
        let mut order = String::new();
        if !keys.is_empty() {
            let options = format!("pk IN ({})", vec!["?"; keys.len()].join(", "));
            condition = same(&options, keys.into_iter().map(text).collect()).join(" AND ", condition);
            let word = |is_descending| if is_descending { "DESC" } else { "ASC" };
            order = format!("ORDER BY pk {}, sk {}", word(by_partition), word(by_sort));
        }
        let mut expected = scan(&mut world, Some(&condition));
        let statement = same("SELECT * FROM music WHERE", Vec::new()).join(" ", condition);
        let request = statement.join(" ", same(&order, Vec::new())).request(literals);
        let mut found = match pages(&mut world, request, limit) {
            Ok(found) => found,
            Err(message) => {
                let overlap = "Overlapping conditions with range keys are not supported in where clause";
                prop_assert_eq!(message, overlap);
                return Err(TestCaseError::reject(overlap));
            }
        };
        let turned = |order: std::cmp::Ordering, is_descending| if is_descending { order.reverse() } else { order };
        let by_keys = |one: &Value, other: &Value| {
            let (one, other) = (key_of(one), key_of(other));
            turned(one.0.cmp(&other.0), by_partition).then(turned(one.1.cmp(&other.1), by_sort))
        };
        expected.sort_by(by_keys);
        if order.is_empty() {
            found.sort_by(by_keys);
        }
        prop_assert_eq!(found, expected);
    }
}

proptest! {
    #![proptest_config(config(100))]

    // Rule: statement.insert, statement.update, statement.delete, statement.returning, statement.capacity
    #[test]
    fn writes_answer_and_leave_what_the_classic_requests_do(
        writes in prop::collection::vec((any_write(), any_partition(), any_number(), any::<u64>()), 1..20),
    ) {
        let (mut one, mut other) = (furnished(World::forwarding()), furnished(World::new()));
        for (write, pk, sk, literals) in writes {
            let (statement, operation, request) = write.forms(pk, sk);
            let got = execute(&mut one, &statement.request(literals));
            let classic = answer(&mut other, operation, &request);
            let expected = match (classic.get("__type"), operation) {
                (None, _) => json!({
                    "Items": Vec::from_iter(classic.get("Attributes")),
                    "ConsumedCapacity": classic["ConsumedCapacity"],
                }),
                (Some(_), "PutItem") => json!({
                    "__type": "com.amazonaws.dynamodb.v20120810#DuplicateItemException",
                    "message": "Duplicate primary key exists in table",
                }),
                (Some(_), _) => classic,
            };
            prop_assert_eq!(got, expected, "{}", statement.statement);
        }
        prop_assert_eq!(scan(&mut one, None), scan(&mut other, None));
    }

    // Rule: statement.parameters
    #[test]
    fn a_parameter_is_a_value_whatever_it_contains(
        pieces in prop::collection::vec(
            select(&["'", "\"", "a", "' OR 'a' = 'a", " OR pk > ", "--", "/*", "*/", "?", ";", "}", "\\", "\0",
                "'; DELETE FROM music WHERE pk = 'a' AND sk = 0 --", "' REMOVE x WHERE pk = '"][..]),
            1..6,
        ),
    ) {
        let hostile = json!({"S": pieces.concat() + "!"});
        let mut world = furnished(World::forwarding());
        let before = scan(&mut world, None);
        let mut run = |statement: &str| {
            let parameters = vec![&hostile; statement.matches('?').count()];
            execute(&mut world, &json!({"Statement": statement, "Parameters": parameters}))["Items"].clone()
        };
        prop_assert_eq!(run("SELECT * FROM music WHERE pk = ? OR x = ?"), json!([]));
        prop_assert_eq!(run("INSERT INTO music VALUE {'pk': ?, 'sk': 0, 'x': [?]}"), json!([]));
        prop_assert_eq!(run("UPDATE music SET y = ? WHERE pk = ? AND sk = 0"), json!([]));
        let item = json!({"pk": hostile, "sk": {"N": "0"}, "x": {"L": [hostile]}, "y": hostile});
        prop_assert_eq!(run("DELETE FROM music WHERE pk = ? AND sk = 0 RETURNING ALL OLD *"), json!([item]));
        prop_assert_eq!(scan(&mut world, None), before);
    }
}

// Rule: statement.transaction-limits
#[test]
fn a_transaction_has_a_hundred_statements_and_four_megabytes() {
    // So many inserts, which have so many bytes together.
    let refusal = |count: usize, bytes: usize| {
        let insert = |at: usize| {
            let text = format!("INSERT INTO music VALUE {{'pk': 'new', 'sk': {at}, 'v': ?}}");
            let share = bytes / count + usize::from(at < bytes % count);
            json!({"Parameters": [{"S": "v".repeat(share - text.len())}], "Statement": text})
        };
        let request = json!({"TransactStatements": Vec::from_iter((0..count).map(insert))});
        let answer = answer(&mut furnished(World::new()), "ExecuteTransaction", &request);
        answer["message"].as_str().map(str::to_owned)
    };
    let most = 4 << 20;
    assert_eq!((refusal(99, most - 1), refusal(100, most)), (None, None));
    assert!(refusal(101, most).unwrap().ends_with("length less than or equal to 100"));
    assert!(refusal(100, most + 1).unwrap().contains("size cannot exceed"));
}

// Rule: statement.token
#[test]
fn a_token_goes_on_only_with_its_statement_and_parameters() {
    let mut world = furnished(World::new());
    let statement = "SELECT sk FROM music WHERE pk = ?";
    let mut page = |statement: &str, key: &str, token: &Value| {
        let parameters = [json!({"S": key})];
        let request = json!({"Statement": statement, "Parameters": parameters, "Limit": 1, "NextToken": token});
        execute(&mut world, &request)
    };
    let token = page(statement, "a", &Value::Null)["NextToken"].clone();
    assert_eq!(page(statement, "a", &token)["Items"], json!([{"sk": {"N": "1"}}]));
    let other = "NextToken does not match request";
    assert_eq!(page(statement, "b", &token)["message"], other);
    assert_eq!(page("SELECT x FROM music WHERE pk = ?", "a", &token)["message"], other);
    // The first 12 characters are version and fingerprint: this one has the key of another partition.
    let of_other = page(statement, "b", &Value::Null)["NextToken"].clone();
    let (token, of_other) = (token.as_str().unwrap(), of_other.as_str().unwrap());
    for made_up in [format!("{}{}", &token[..12], &of_other[12..]), token[..16].to_owned()] {
        assert_eq!(page(statement, "a", &made_up.into())["message"], "Invalid NextToken");
    }
}

// Rule: statement.limit
#[test]
fn a_page_over_several_keys_ends_with_a_megabyte() {
    let mut world = furnished(World::forwarding());
    for pk in ["k", "l", "m", "n"] {
        let item = json!({"pk": {"S": pk}, "sk": {"N": "0"}, "v": {"S": "v".repeat(400_000)}});
        answer(&mut world, "PutItem", &json!({"TableName": "music", "Item": item}));
    }
    let mut request = json!({"Statement": "SELECT pk FROM music WHERE pk IN ['n', 'k', 'l', 'm']"});
    let first = execute(&mut world, &request);
    assert_eq!(first["Items"], json!(["n", "k", "l"].map(|pk| json!({"pk": {"S": pk}}))));
    request["NextToken"] = first["NextToken"].clone();
    assert_eq!(execute(&mut world, &request), json!({"Items": [{"pk": {"S": "m"}}]}));
}
