//! Exports and imports through the AWS SDK, against `dev` and its folder of objects.

#![expect(clippy::indexing_slicing, reason = "a test that misses a member fails")]

mod cluster;
mod exports;
mod imports;

use std::collections::{BTreeMap, HashMap};
use std::io::Read as _;
use std::path::PathBuf;
use std::time::{Duration, SystemTime};

use aws_sdk_dynamodb::Client;
use aws_sdk_dynamodb::operation::export_table_to_point_in_time::builders::ExportTableToPointInTimeFluentBuilder as ExportRequest;
use aws_sdk_dynamodb::operation::import_table::builders::ImportTableFluentBuilder as ImportRequest;
use aws_sdk_dynamodb::primitives::DateTime;
use aws_sdk_dynamodb::types::builders::TableCreationParametersBuilder;
use aws_sdk_dynamodb::types::{
    AttributeValue, BillingMode, ExportDescription, ExportStatus, ImportStatus,
    ImportTableDescription, InputFormat, KeyType, PointInTimeRecoverySpecification, S3BucketSource,
    TableCreationParameters,
};
use stator_e2e::client::{KeyAttribute, client, make_table};
use stator_e2e::site::{Node, Site};
use stator_e2e::wait::eventually;

const PK: KeyAttribute = KeyAttribute::new("pk", 'S');
const BUCKET: &str = "lake";
const LIMIT: Duration = Duration::from_secs(90);

type Item = HashMap<String, AttributeValue>;

/// A client, and the folder store of its server, which has the bucket `lake`.
struct Rig<Host> {
    client: Client,
    objects: PathBuf,
    host: Host,
}

struct Dev {
    node: Node,
    site: Site,
}

impl Rig<Dev> {
    async fn start() -> Self {
        Self::at(Site::new()).await
    }

    async fn at(site: Site) -> Self {
        let (node, objects) = (site.start().await, site.data().join("objects"));
        std::fs::create_dir_all(objects.join(BUCKET)).expect("a folder can be made");
        Self { client: client(&node), objects, host: Dev { node, site } }
    }

    /// The same after `kill -9`, and when that was.
    async fn killed(self) -> (Self, DateTime) {
        self.host.node.kill().await;
        let killed = now();
        (Self::at(self.host.site).await, killed)
    }
}

impl<Host> Rig<Host> {
    fn path(&self, key: &str) -> PathBuf {
        self.objects.join(BUCKET).join(key)
    }

    fn write(&self, key: &str, bytes: impl AsRef<[u8]>) {
        let path = self.path(key);
        std::fs::create_dir_all(path.parent().expect("a folder")).expect("it can be made");
        std::fs::write(path, bytes).expect("it can be written");
    }

    fn read(&self, key: &str) -> Vec<u8> {
        std::fs::read(self.path(key)).unwrap_or_else(|error| panic!("{key}: {error}"))
    }

    /// Makes a table with point-in-time recovery, and returns its ARN.
    async fn recoverable(&self, name: &str) -> String {
        make_table(&self.client, name, PK, None).await;
        let on = PointInTimeRecoverySpecification::builder().point_in_time_recovery_enabled(true);
        let update = self.client.update_continuous_backups().table_name(name);
        let update = update.point_in_time_recovery_specification(on.build().expect("complete"));
        update.send().await.expect("it can be enabled");
        let table =
            self.client.describe_table().table_name(name).send().await.expect("it is there");
        table.table.and_then(|it| it.table_arn).expect("it has an ARN")
    }

    fn export(&self, table_arn: &str) -> ExportRequest {
        self.client.export_table_to_point_in_time().table_arn(table_arn).s3_bucket(BUCKET)
    }

    async fn export_ended(&self, arn: &str) -> ExportDescription {
        eventually("the end of the export", LIMIT, async || {
            let found = self.client.describe_export().export_arn(arn).send().await;
            let found = found.expect("it is there").export_description;
            found.filter(|it| it.export_status != Some(ExportStatus::InProgress))
        })
        .await
    }

    async fn exported(&self, request: ExportRequest) -> ExportDescription {
        self.export_ended(&export_begun(request).await).await
    }

    fn import(&self, table: &str, prefix: &str, format: InputFormat) -> ImportRequest {
        import_request(&self.client, table, prefix, format)
    }

    async fn import_is(
        &self,
        arn: &str,
        wanted: impl Fn(&ImportTableDescription) -> bool,
    ) -> ImportTableDescription {
        eventually("a state of the import", LIMIT, async || {
            let found = self.client.describe_import().import_arn(arn).send().await;
            found.expect("it is there").import_table_description.filter(&wanted)
        })
        .await
    }

    async fn import_ended(&self, arn: &str) -> ImportTableDescription {
        self.import_is(arn, |it| it.import_status != Some(ImportStatus::InProgress)).await
    }

    async fn imported(&self, request: ImportRequest) -> ImportTableDescription {
        self.import_ended(&import_begun(request).await).await
    }

    /// The items of a table by their keys.
    async fn items(&self, table: &str) -> BTreeMap<String, Item> {
        let pages = self.client.scan().table_name(table).consistent_read(true).into_paginator();
        let items: Vec<Item> = pages.items().send().try_collect().await.expect("it can be read");
        items.into_iter().map(|item| (item["pk"].as_s().expect("a string").clone(), item)).collect()
    }
}

async fn export_begun(request: ExportRequest) -> String {
    let begun = request.send().await.expect("it begins").export_description;
    begun.and_then(|it| it.export_arn).expect("it has an ARN")
}

pub(crate) fn import_request(
    client: &Client,
    table: &str,
    prefix: &str,
    format: InputFormat,
) -> ImportRequest {
    let source = S3BucketSource::builder().s3_bucket(BUCKET).s3_key_prefix(prefix);
    let import = client.import_table().s3_bucket_source(source.build().expect("complete"));
    import
        .input_format(format)
        .table_creation_parameters(parameters(table).build().expect("complete"))
}

async fn import_begun(request: ImportRequest) -> String {
    let begun = request.send().await.expect("it begins").import_table_description;
    begun.and_then(|it| it.import_arn).expect("it has an ARN")
}

fn parameters(table: &str) -> TableCreationParametersBuilder {
    let parameters = TableCreationParameters::builder().table_name(table);
    let parameters =
        parameters.attribute_definitions(PK.definition()).key_schema(PK.element(KeyType::Hash));
    parameters.billing_mode(BillingMode::PayPerRequest)
}

fn item(key: &str, value: &str) -> Item {
    let text = |text: &str| AttributeValue::S(text.to_owned());
    Item::from([("pk".to_owned(), text(key)), ("v".to_owned(), text(value))])
}

fn gunzip(bytes: &[u8]) -> String {
    let mut text = String::new();
    flate2::read::GzDecoder::new(bytes).read_to_string(&mut text).expect("it is gzip");
    text
}

#[expect(clippy::disallowed_methods, reason = "the server's time is that of the world")]
fn now() -> DateTime {
    SystemTime::now().into()
}
