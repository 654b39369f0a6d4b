//! Point-in-time recovery, backups and restores, through the AWS SDK. The rules of requests are in the sessions of `node/operation`:
//! these tests are about the items that come back.

mod failures;
mod refusals;

use std::collections::BTreeMap;
use std::fs;
use std::ops::Range;
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};
use std::time::{Duration, SystemTime};

use aws_sdk_dynamodb::Client;
use aws_sdk_dynamodb::operation::restore_table_to_point_in_time::builders::RestoreTableToPointInTimeFluentBuilder;
use aws_sdk_dynamodb::primitives::DateTime;
use aws_sdk_dynamodb::types::{
    AttributeValue, BackupStatus, BackupType, BackupTypeFilter, BillingMode, GlobalSecondaryIndex,
    KeyType, LocalSecondaryIndex, PointInTimeRecoveryDescription, PointInTimeRecoverySpecification,
    Projection, ProjectionType, ProvisionedThroughput, TableStatus,
};
use stator_e2e::client::{KeyAttribute, client, make_table, set_up_table, status, until_active};
use stator_e2e::site::Site;
use stator_e2e::wait::eventually;
use stator_e2e::writers::{PK, SK, number};

const LIMIT: Duration = Duration::from_secs(60);
/// What items differ in, and the key of both indexes.
pub(crate) const ROUND: KeyAttribute = KeyAttribute::new("round", 'N');

/// The items of a table: the round in which each partition key was written last.
pub(crate) type Rounds = BTreeMap<u64, u64>;

/// Puts the items with these partition keys, and notes that.
pub(crate) async fn write(
    client: &Client,
    table: &str,
    keys: Range<u64>,
    round: u64,
    rounds: &mut Rounds,
) {
    for key in keys {
        let put = client.put_item().table_name(table).item(PK.name, number(key));
        let put = put.item(SK.name, number(0)).item(ROUND.name, number(round));
        put.send().await.expect("the item can be put");
        rounds.insert(key, round);
    }
}

/// Deletes the items with these partition keys, and notes that.
pub(crate) async fn delete(client: &Client, table: &str, keys: Range<u64>, rounds: &mut Rounds) {
    for key in keys {
        let delete = client.delete_item().table_name(table).key(PK.name, number(key));
        delete.key(SK.name, number(0)).send().await.expect("the item can be deleted");
        rounds.remove(&key);
    }
}

/// What a table has, or one of its indexes.
pub(crate) async fn read(client: &Client, table: &str, index: Option<&str>) -> Rounds {
    let scan = client.scan().table_name(table).set_index_name(index.map(str::to_owned));
    let pages = scan.consistent_read(index.is_none()).into_paginator();
    let items: Vec<_> = pages.items().send().try_collect().await.expect("it can be read");
    let whole = |value: Option<&AttributeValue>| value?.as_n().ok()?.parse().ok();
    let rounds = items.iter().map(|item| whole(item.get(PK.name)).zip(whole(item.get(ROUND.name))));
    let rounds: Rounds = rounds.collect::<Option<_>>().expect("items have their attributes");
    assert_eq!(rounds.len(), items.len(), "no key is there twice");
    rounds
}

/// A second that begins after all that was done so far, and before all that is done next.
#[expect(clippy::disallowed_methods, reason = "a client names a second by its own clock")]
pub(crate) async fn next_second() -> DateTime {
    let now = || DateTime::from(SystemTime::now());
    let second = DateTime::from_secs(now().secs() + 1);
    eventually("the next second", LIMIT, async || (now() > second).then_some(second)).await
}

pub(crate) async fn enable_recovery(
    client: &Client,
    table: &str,
) -> PointInTimeRecoveryDescription {
    let update = client.update_continuous_backups().table_name(table);
    let updated = update.point_in_time_recovery_specification(recovery(true)).send().await;
    let described = updated.expect("recovery can be enabled").continuous_backups_description;
    described.and_then(|it| it.point_in_time_recovery_description).expect("it is described")
}

fn recovery(is_enabled: bool) -> PointInTimeRecoverySpecification {
    let specification = PointInTimeRecoverySpecification::builder();
    specification.point_in_time_recovery_enabled(is_enabled).build().expect("complete")
}

/// The request to restore a table to a second, or else to the latest time.
pub(crate) fn restore(
    client: &Client,
    (source, target): (&str, &str),
    second: Option<DateTime>,
) -> RestoreTableToPointInTimeFluentBuilder {
    let request = client.restore_table_to_point_in_time().source_table_name(source);
    let request = request.target_table_name(target).set_restore_date_time(second);
    request.use_latest_restorable_time(second.is_none())
}

/// Begins a backup and returns its ARN.
pub(crate) async fn back_up(client: &Client, table: &str) -> String {
    let begun = client.create_backup().table_name(table).backup_name("nightly").send().await;
    let details = begun.expect("a backup can be made").backup_details.expect("it is described");
    assert_eq!(details.backup_status, BackupStatus::Creating);
    details.backup_arn
}

async fn backup_status(client: &Client, arn: &str) -> BackupStatus {
    let described = client.describe_backup().backup_arn(arn).send().await.expect("it is there");
    let details = described.backup_description.and_then(|it| it.backup_details);
    details.expect("it is described").backup_status
}

pub(crate) async fn until_available(client: &Client, arn: &str) {
    let is_available = async || backup_status(client, arn).await == BackupStatus::Available;
    eventually("the backup to be AVAILABLE", LIMIT, async || is_available().await.then_some(()))
        .await;
}

/// Restores a backup into a new table, and reads that.
pub(crate) async fn read_backup(client: &Client, arn: &str, target: &str) -> Rounds {
    let restore = client.restore_table_from_backup().backup_arn(arn).target_table_name(target);
    restore.send().await.expect("the backup can be restored");
    until_active(client, target).await;
    read(client, target, None).await
}

/// All files in a folder and below it whose path has this text, in order.
pub(crate) fn files(folder: &Path, part: &str) -> Vec<PathBuf> {
    let paths = fs::read_dir(folder).into_iter().flatten().flatten().map(|entry| entry.path());
    let all = paths.flat_map(|path| if path.is_dir() { files(&path, part) } else { vec![path] });
    let mut found: Vec<_> = all.filter(|path| path.to_string_lossy().contains(part)).collect();
    found.sort();
    found
}

/// Damages a file in its middle. Done again, it mends it.
fn flip_a_bit(file: &Path) {
    let file = fs::File::options().read(true).write(true).open(file).expect("it can be changed");
    let (middle, mut byte) = (file.metadata().expect("it has a size").len() / 2, [0]);
    file.read_exact_at(&mut byte, middle).expect("it can be read");
    file.write_all_at(&byte.map(|it| it ^ 1), middle).expect("it can be written");
}

fn local_index(name: &str) -> LocalSecondaryIndex {
    let index = LocalSecondaryIndex::builder().index_name(name).projection(keys_only());
    let index = index.key_schema(PK.element(KeyType::Hash));
    index.key_schema(ROUND.element(KeyType::Range)).build().expect("complete")
}

fn global_index(name: &str, units: Option<ProvisionedThroughput>) -> GlobalSecondaryIndex {
    let index = GlobalSecondaryIndex::builder().index_name(name).projection(keys_only());
    let index = index.key_schema(ROUND.element(KeyType::Hash));
    index.set_provisioned_throughput(units).build().expect("complete")
}

fn keys_only() -> Projection {
    Projection::builder().projection_type(ProjectionType::KeysOnly).build()
}

/// Makes a table with the indexes `local` and `global`.
pub(crate) async fn make_indexed(client: &Client, name: &str) {
    let create = client.create_table().table_name(name).billing_mode(BillingMode::PayPerRequest);
    let create = create
        .set_attribute_definitions(Some([PK, SK, ROUND].map(KeyAttribute::definition).to_vec()))
        .set_key_schema(Some(vec![PK.element(KeyType::Hash), SK.element(KeyType::Range)]))
        .local_secondary_indexes(local_index("local"))
        .global_secondary_indexes(global_index("global", None));
    set_up_table(client, create).await;
}

// Rule: restore.instant, restore.indexes, restore.billing, restore.under-way
#[tokio::test]
async fn a_table_comes_back_as_it_was_at_a_second_with_its_indexes_or_with_overrides() {
    let site = Site::new();
    let node = site.start().await;
    let (client, mut rounds) = (client(&node), Rounds::new());
    make_indexed(&client, "orders").await;
    write(&client, "orders", 0..30, 1, &mut rounds).await;
    enable_recovery(&client, "orders").await;
    write(&client, "orders", 20..40, 2, &mut rounds).await;
    delete(&client, "orders", 0..5, &mut rounds).await;
    let (then, second) = (rounds.clone(), next_second().await);
    write(&client, "orders", 35..50, 3, &mut rounds).await;
    delete(&client, "orders", 10..25, &mut rounds).await;

    let begun = restore(&client, ("orders", "whole"), Some(second)).send().await.unwrap();
    let begun = begun.table_description.unwrap();
    let summary = begun.restore_summary.unwrap();
    assert_eq!(begun.table_status, Some(TableStatus::Creating));
    assert_eq!((summary.restore_date_time, summary.restore_in_progress), (second, true));
    assert!(summary.source_table_arn.unwrap().ends_with(":table/orders"));
    // `dev` has waited for it.
    let whole = client.describe_table().table_name("whole").send().await.unwrap().table.unwrap();
    assert_eq!((whole.table_status, whole.restore_summary), (Some(TableStatus::Active), None));
    assert_eq!(whole.item_count, Some(35));
    for index in [None, Some("local"), Some("global")] {
        assert_eq!(read(&client, "whole", index).await, then, "{index:?}");
    }

    let units = ProvisionedThroughput::builder().read_capacity_units(50).write_capacity_units(60);
    let units = units.build().unwrap();
    let overridden = restore(&client, ("orders", "other"), Some(second))
        .billing_mode_override(BillingMode::Provisioned)
        .provisioned_throughput_override(units.clone())
        .set_local_secondary_index_override(Some(Vec::new()))
        .global_secondary_index_override(global_index("renamed", Some(units)));
    let other = overridden.send().await.unwrap().table_description.unwrap();
    assert_eq!(other.provisioned_throughput().unwrap().write_capacity_units, Some(60));
    assert_eq!(other.local_secondary_indexes, None);
    assert_eq!(read(&client, "other", Some("renamed")).await, then);

    // The new table is one of its own.
    let mut later = then.clone();
    write(&client, "whole", 30..60, 4, &mut later).await;
    for index in [None, Some("local"), Some("global")] {
        assert_eq!(read(&client, "whole", index).await, later, "{index:?}");
    }
    assert_eq!(read(&client, "orders", None).await, rounds);
    site.assert_quiet();
}

// Rule: restore.instant, recovery.window
#[tokio::test]
async fn the_latest_time_can_be_restored_at_once_and_has_every_write() {
    let site = Site::new();
    let node = site.start().await;
    let (client, mut rounds) = (client(&node), Rounds::new());
    make_table(&client, "orders", PK, Some(SK)).await;
    write(&client, "orders", 0..20, 1, &mut rounds).await;
    let enabled = enable_recovery(&client, "orders").await;
    assert_eq!(enabled.recovery_period_in_days, Some(35));
    restore(&client, ("orders", "first"), None).send().await.unwrap();
    assert_eq!(read(&client, "first", None).await, rounds);

    // Both ends of the window are as good as their word.
    let described = client.describe_continuous_backups().table_name("orders").send().await.unwrap();
    let described = described.continuous_backups_description.unwrap();
    let window = described.point_in_time_recovery_description.unwrap();
    assert_eq!(window.earliest_restorable_date_time, enabled.earliest_restorable_date_time);
    let ends = [window.earliest_restorable_date_time, window.latest_restorable_date_time];
    for (target, end) in ["earliest", "latest"].into_iter().zip(ends) {
        restore(&client, ("orders", target), Some(end.unwrap())).send().await.unwrap();
        assert_eq!(read(&client, target, None).await, rounds, "{target}");
    }

    write(&client, "orders", 10..30, 2, &mut rounds).await;
    restore(&client, ("orders", "second"), None).send().await.unwrap();
    assert_eq!(read(&client, "second", None).await, rounds);
    site.assert_quiet();
}

// Rule: backup.instant, backup.delete
#[tokio::test]
async fn a_backup_has_all_writes_before_its_request_and_none_after_its_reply() {
    let mut site = Site::new();
    // Else CreateBackup would answer only when the backup is complete.
    site.add_argument("--eventual");
    let node = site.start().await;
    let client = client(&node);
    for (table, has_recovery) in [("plain", false), ("recovered", true)] {
        let mut rounds = Rounds::new();
        make_table(&client, table, PK, Some(SK)).await;
        write(&client, table, 0..20, 1, &mut rounds).await;
        if has_recovery {
            enable_recovery(&client, table).await;
        }
        write(&client, table, 15..30, 2, &mut rounds).await;
        let (then, arn) = (rounds.clone(), back_up(&client, table).await);
        write(&client, table, 25..40, 3, &mut rounds).await;
        delete(&client, table, 0..10, &mut rounds).await;
        until_available(&client, &arn).await;
        client.delete_table().table_name(table).send().await.unwrap();
        assert_eq!(read_backup(&client, &arn, &format!("{table}-again")).await, then, "{table}");

        let deleted = client.delete_backup().backup_arn(&arn).send().await.unwrap();
        let source = deleted.backup_description.unwrap().source_table_details.unwrap();
        assert_eq!(source.item_count, Some(30));
        let gone = client.describe_backup().backup_arn(&arn).send().await.unwrap_err();
        assert!(gone.into_service_error().is_backup_not_found_exception());
    }
    site.assert_quiet();
}

// Rule: backup.deleted-table
#[tokio::test]
async fn a_deleted_table_comes_back_under_its_name_from_its_system_backup() {
    let site = Site::new();
    let node = site.start().await;
    let (client, mut rounds) = (client(&node), Rounds::new());
    make_indexed(&client, "orders").await;
    enable_recovery(&client, "orders").await;
    write(&client, "orders", 0..20, 1, &mut rounds).await;
    // `dev` waits for each step.
    let own = back_up(&client, "orders").await;
    assert_eq!(backup_status(&client, &own).await, BackupStatus::Available);
    write(&client, "orders", 10..30, 2, &mut rounds).await;
    client.delete_table().table_name("orders").send().await.unwrap();
    assert_eq!(status(&client, "orders").await, None);

    let listed = client.list_backups().backup_type(BackupTypeFilter::System).send().await.unwrap();
    let [backup] = listed.backup_summaries() else { panic!("{listed:?}") };
    assert_eq!(backup.backup_name(), Some("orders$DeletedTableBackup"));
    assert_eq!(backup.backup_type, Some(BackupType::System));
    assert!(backup.backup_size_bytes > Some(0), "{backup:?}");
    let arn = backup.backup_arn().unwrap();
    assert_eq!(read_backup(&client, arn, "orders").await, rounds);
    assert_eq!(read(&client, "orders", Some("global")).await, rounds);
    site.assert_quiet();
}
