//! PartiQL through the AWS SDK, on three nodes.

use std::collections::HashMap;
use std::time::Duration;

use aws_sdk_dynamodb::Client;
use aws_sdk_dynamodb::operation::execute_statement::builders::ExecuteStatementFluentBuilder;
use aws_sdk_dynamodb::operation::execute_transaction::ExecuteTransactionError;
use aws_sdk_dynamodb::types::{
    AttributeValue, BatchStatementErrorCodeEnum as Code, BatchStatementRequest,
    BatchStatementResponse, KeyType, ParameterizedStatement, ProvisionedThroughput,
};
use stator_e2e::client::{make_table, set_up_table};
use stator_e2e::cluster::Cluster;
use stator_e2e::writers::{PK, SK, number};

const PATIENCE: Duration = Duration::from_secs(60);
const COLLECTIONS: u64 = 20;
const ITEMS: u64 = 5;

async fn batch(client: &Client, statements: Vec<String>) -> Vec<BatchStatementResponse> {
    let member = |text| BatchStatementRequest::builder().statement(text).consistent_read(true);
    let members = statements.into_iter().map(|text| member(text).build().expect("complete"));
    let request = client.batch_execute_statement().set_statements(Some(members.collect()));
    request.send().await.expect("a batch is answered").responses.expect("it has responses")
}

fn codes(responses: &[BatchStatementResponse]) -> Vec<Option<Code>> {
    responses.iter().map(|response| response.error()?.code.clone()).collect()
}

fn key(item: &HashMap<String, AttributeValue>) -> (u64, u64) {
    let of = |name: &str| item[name].as_n().expect("a number").parse().expect("a whole one");
    (of(PK.name), of(SK.name))
}

/// The keys on all pages. Each page comes from another node than the one before.
async fn pages(client: &Client, statement: &str) -> Vec<(u64, u64)> {
    let (mut found, mut token) = (Vec::new(), None);
    loop {
        let request = client.execute_statement().statement(statement).consistent_read(true);
        let page = request.limit(7).set_next_token(token).send().await.expect("a page");
        found.extend(page.items().iter().map(key));
        token = page.next_token;
        if token.is_none() {
            return found;
        }
    }
}

// Rule: statement.plan, statement.order-by, statement.token, statement.batch
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn pages_go_over_several_partitions_and_on_from_any_node() {
    let mut cluster = Cluster::start(3).await;
    let client = cluster.client_in_turn(PATIENCE);
    make_table(&client, "songs", PK, Some(SK)).await;
    let all: Vec<_> = (0..COLLECTIONS).flat_map(|pk| (0..ITEMS).map(move |sk| (pk, sk))).collect();
    for keys in all.chunks(25) {
        let insert = |(pk, sk): &(u64, u64)| {
            format!("INSERT INTO songs VALUE {{'pk': {pk}, 'sk': {sk}, 'plays': {}}}", pk + sk)
        };
        let responses = batch(&client, keys.iter().map(insert).collect()).await;
        assert_eq!(codes(&responses), vec![None; keys.len()]);
    }
    for count in 2..=3 {
        cluster.begin_split("songs").await;
        cluster.until_partitions("songs", count).await;
    }

    let mut scanned = pages(&client, "SELECT * FROM songs WHERE plays > 3").await;
    scanned.sort_unstable();
    assert_eq!(scanned, Vec::from_iter(all.iter().copied().filter(|(pk, sk)| pk + sk > 3)));
    let options: Vec<u64> = (0..COLLECTIONS + 2).collect();
    let statement = format!(
        "SELECT pk, sk FROM songs WHERE pk IN {options:?} AND (sk < 2 OR sk = 4) ORDER BY pk DESC, sk DESC"
    );
    let expected = all.iter().rev().copied().filter(|(_, sk)| *sk < 2 || *sk == 4);
    assert_eq!(pages(&client, &statement).await, Vec::from_iter(expected));

    let select = |pk| format!("SELECT * FROM songs WHERE pk = {pk} AND sk = 1");
    let responses = batch(&client, options.iter().map(select).collect()).await;
    let found: Vec<_> = responses.iter().map(|response| response.item().map(key)).collect();
    let expected = options.iter().map(|pk| (*pk < COLLECTIONS).then_some((*pk, 1)));
    assert_eq!(found, Vec::from_iter(expected));
    cluster.assert_sound();
}

// Rule: statement.insert, statement.update, statement.delete, statement.batch-errors, statement.capacity, statement.nesting
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn every_node_writes_and_refuses_alike_and_statements_take_units() {
    let mut cluster = Cluster::start(3).await;
    let clients = cluster.clients_without_retries();
    make_table(&clients[0], "songs", PK, Some(SK)).await;
    for (pk, client) in (0..).zip(&clients) {
        let run = |statement: &str| -> ExecuteStatementFluentBuilder {
            client.execute_statement().statement(statement).parameters(number(pk))
        };
        let insert = "INSERT INTO songs VALUE {'pk': ?, 'sk': 0, 'plays': 1}";
        run(insert).send().await.unwrap();
        let twice = run(insert).send().await.unwrap_err().into_service_error();
        assert!(twice.is_duplicate_item_exception(), "{twice}");
        let update = "UPDATE songs SET plays = plays + 1 WHERE pk = ? AND sk = 0 AND plays = 1 \
                      RETURNING MODIFIED NEW *";
        let updated = run(update).send().await.unwrap();
        assert_eq!(updated.items(), [HashMap::from([("plays".to_owned(), number(2))])]);
        let again = run(update).send().await.unwrap_err().into_service_error();
        assert!(again.is_conditional_check_failed_exception(), "{again}");
        let deepest = format!(
            "{}plays = 2{}{}",
            "(".repeat(1000),
            " AND sk < 1) OR n = 0)".repeat(148),
            ")".repeat(704)
        );
        let select = run(&format!("SELECT * FROM songs WHERE pk = ? AND NOT NOT {deepest}"));
        assert_eq!(select.consistent_read(true).send().await.unwrap().items().len(), 1);
        let deleted = run(&format!(
            "DELETE FROM songs WHERE pk = ? AND sk = 0 AND n <> 0 AND (n = 0 OR {deepest}) RETURNING ALL OLD *"
        ));
        assert_eq!(key(&deleted.send().await.unwrap().items()[0]), (pk, 0));
    }

    let units = ProvisionedThroughput::builder().read_capacity_units(1).write_capacity_units(1);
    let request =
        clients[0].create_table().table_name("few").attribute_definitions(PK.definition());
    let request = request.key_schema(PK.element(KeyType::Hash));
    set_up_table(&clients[0], request.provisioned_throughput(units.build().unwrap())).await;
    // This takes the burst, and the units of more than a minute.
    let large = AttributeValue::S("v".repeat(390 << 10));
    let insert =
        clients[1].execute_statement().statement("INSERT INTO few VALUE {'pk': 0, 'v': ?}");
    insert.parameters(large).send().await.unwrap();
    let statements = ["few", "songs", "absent"]
        .map(|table| format!("INSERT INTO {table} VALUE {{'pk': 9, 'sk': 9}}"));
    let expected = [Some(Code::ProvisionedThroughputExceeded), None, Some(Code::ResourceNotFound)];
    assert_eq!(codes(&batch(&clients[2], statements.to_vec()).await), expected);
    let throttled = clients[2].execute_statement().statement(&statements[0]).send().await;
    let throttled = throttled.unwrap_err().into_service_error();
    assert!(throttled.is_provisioned_throughput_exceeded_exception(), "{throttled}");
    cluster.assert_sound();
}

// Rule: statement.transaction, statement.transaction-reasons, statement.transaction-reads, statement.transaction-token
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_transaction_of_statements_is_done_once_and_whole_whichever_node_gets_it() {
    let mut cluster = Cluster::start(3).await;
    let clients = cluster.clients_without_retries();
    for table in ["songs", "albums"] {
        make_table(&clients[0], table, PK, Some(SK)).await;
    }
    let transaction = |client: &Client, statements: &[&str]| {
        let member =
            |text: &&str| ParameterizedStatement::builder().statement(*text).build().unwrap();
        client
            .execute_transaction()
            .set_transact_statements(Some(statements.iter().map(member).collect()))
    };
    let album = "INSERT INTO albums VALUE {'pk': 0, 'sk': 0, 'songs': 0}";
    transaction(&clients[0], &[album]).send().await.unwrap();
    let add = [
        "UPDATE albums SET songs = songs + 1 WHERE pk = 0 AND sk = 0",
        "INSERT INTO songs VALUE {'pk': 0, 'sk': 1}",
    ];
    for client in &clients {
        let answer = transaction(client, &add).client_request_token("once").send().await.unwrap();
        assert_eq!(answer.responses, Some(Vec::new()));
    }
    for client in &clients {
        let check = "EXISTS(SELECT * FROM songs WHERE pk = 9 AND sk = 9 AND plays IS MISSING)";
        let error = transaction(client, &[add[0], add[1], check]).send().await.unwrap_err();
        let ExecuteTransactionError::TransactionCanceledException(error) =
            error.into_service_error()
        else {
            panic!("it is not cancelled");
        };
        let codes: Vec<_> = error.cancellation_reasons().iter().flat_map(|it| it.code()).collect();
        assert_eq!(codes, ["None", "DuplicateItem", "ConditionalCheckFailed"]);
        let reads = [
            "SELECT songs FROM albums WHERE pk = 0 AND sk = 0",
            "SELECT * FROM songs WHERE pk = 0 AND sk = 2",
        ];
        let responses = transaction(client, &reads).send().await.unwrap().responses.unwrap();
        let items: Vec<_> = responses.into_iter().map(|response| response.item).collect();
        assert_eq!(items, [Some(HashMap::from([("songs".to_owned(), number(1))])), None]);
    }
    cluster.assert_sound();
}
