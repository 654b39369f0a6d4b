//! Restores and imports where units are enforced.

use std::fmt::Write as _;
use std::fs;

use aws_sdk_dynamodb::types::{
    BillingMode, GlobalSecondaryIndex, InputFormat, KeyType, Projection, ProjectionType,
    ProvisionedThroughput, S3BucketSource, TableCreationParameters,
};
use stator_e2e::client::until_active;
use stator_e2e::cluster::Cluster;
use stator_e2e::writers::PK;

use super::{CONFIGURATION, back_up, id, put_store};
use crate::backups::ROUND;

/// With one unit, an index would need hours for these.
const ITEMS: i64 = 20_000;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_table_is_active_with_all_items_in_an_index_of_one_unit() {
    let folder = tempfile::tempdir().unwrap();
    let mut rows = "pk,round\n".to_owned();
    (0..ITEMS).for_each(|key| writeln!(rows, "{key},{}", key % 100).unwrap());
    fs::create_dir(folder.path().join("lake")).unwrap();
    fs::write(folder.path().join("lake/orders.csv"), rows).unwrap();
    // Else a replica of the index may be a second behind.
    let cluster =
        Cluster::start_as(&id(1), 3, &format!("{CONFIGURATION}maxStalenessMillis: 0\n")).await;
    cluster.admin(0, &put_store("default", folder.path())).await;
    let client = cluster.retrying_client();

    let units =
        ProvisionedThroughput::builder().read_capacity_units(10_000).write_capacity_units(1);
    let units = units.build().unwrap();
    let index = GlobalSecondaryIndex::builder()
        .index_name("rounds")
        .key_schema(ROUND.element(KeyType::Hash));
    let index =
        index.projection(Projection::builder().projection_type(ProjectionType::All).build());
    let table = TableCreationParameters::builder()
        .table_name("orders")
        .set_attribute_definitions(Some(vec![PK.definition(), ROUND.definition()]))
        .key_schema(PK.element(KeyType::Hash))
        .billing_mode(BillingMode::Provisioned)
        .global_secondary_indexes(index.provisioned_throughput(units.clone()).build().unwrap())
        .provisioned_throughput(units);
    let source = S3BucketSource::builder().s3_bucket("lake").build().unwrap();
    let import = client.import_table().s3_bucket_source(source).input_format(InputFormat::Csv);
    import.table_creation_parameters(table.build().unwrap()).send().await.unwrap();
    let indexed = async |table: &str| {
        until_active(&client, table).await;
        let scan = client.scan().table_name(table).index_name("rounds").into_paginator();
        let items: Vec<_> = scan.items().send().try_collect().await.unwrap();
        i64::try_from(items.len()).unwrap()
    };
    assert_eq!(indexed("orders").await, ITEMS);

    let backup = back_up(&cluster, "orders").await;
    let arn = format!("arn:aws:dynamodb:us-east-1:000000000000:table/orders/backup/{backup}");
    client
        .restore_table_from_backup()
        .backup_arn(arn)
        .target_table_name("again")
        .send()
        .await
        .unwrap();
    assert_eq!(indexed("again").await, ITEMS);
}
