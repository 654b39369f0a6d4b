//! A run in which nodes run all their tasks: its exports, imports and splits by size.

use futures_util::FutureExt as _;
use serde_json::json;
use stator_coordinator::{Environment as _, PARTITION_BYTES, Task};
use stator_model::{ClusterId, DEFAULT_STORE};
use stator_operation::Operation;
use stator_operation::transfer::TransferOperation;

use super::World;
use crate::flight::Purpose;
use crate::invariants::jobs::{self, EXPORTED, IMPORTED};
use crate::owner::{RESTORED, Wish};
use crate::random::Random;
use crate::violation::{Verdict, Violation};

/// Imports of a run, at most. Each adds a table.
const IMPORTS: usize = 2;
/// The steps that a run may take to come to rest do not grow with the partitions.
const PARTITIONS: usize = 14;

impl World<'_> {
    /// Now and then the owner asks some node for an export or an import.
    pub(super) fn ask_for_job(&mut self) -> Option<()> {
        let every = self.plan.busy?.jobs;
        let at = self.random.chance(1, every).then(|| self.random.place(self.nodes.len()))?;
        let catalog = self.catalog_at(at)?;
        let imports = catalog.tables().filter(|it| it.name.ends_with("-import")).count();
        let (operation, body) = if imports < IMPORTS && self.random.chance(1, 4) {
            let bucket = self.archived.as_ref()?.stores.bucket.objects();
            for (name, text) in jobs::objects() {
                bucket.put(&name, text.into()).now_or_never()?.ok()?;
            }
            let table = json!({
                "TableName": format!("{RESTORED}{imports}-import"),
                "AttributeDefinitions": [{"AttributeName": "pk", "AttributeType": "S"}],
                "KeySchema": [{"AttributeName": "pk", "KeyType": "HASH"}],
                "BillingMode": "PAY_PER_REQUEST",
            });
            let source = json!({"S3Bucket": "world", "S3KeyPrefix": IMPORTED});
            let body = json!({"S3BucketSource": source, "InputFormat": "DYNAMODB_JSON", "TableCreationParameters": table});
            (TransferOperation::ImportTable, body)
        } else {
            let tables: Vec<_> =
                catalog.tables().filter(|it| it.settings.recovery.is_some()).collect();
            let table = tables.get(self.random.place(tables.len()))?;
            let arn = self.nodes.get(at)?.process.as_ref()?.around.service().table_arn(&table.name);
            let body = json!({"TableArn": arn, "S3Bucket": "world", "S3Prefix": EXPORTED});
            (TransferOperation::ExportTableToPointInTime, body)
        };
        self.wish(at, Wish::Job(Operation::Transfer(operation), body.to_string()));
        Some(())
    }

    /// Checks what a node's catalog shows of exports and splits.
    pub(super) fn check_tasks(&mut self, at: usize) -> Verdict {
        let (Some(plan), Some(archived), Some(catalog)) =
            (self.plan.busy, &self.archived, self.catalog_at(at))
        else {
            return Ok(());
        };
        let stores = &archived.stores;
        let archive = || stores.open(DEFAULT_STORE, ClusterId(self.cluster), &mut Random::new(0));
        self.jobs.look(&catalog, &*stores.bucket.objects(), archive)?;
        self.summary.exports = self.jobs.exports;
        self.may_split = catalog.partitions().count() < PARTITIONS;
        if !self.may_split {
            let watch = Purpose::Listed(Task::WatchSplits);
            self.nodes.iter_mut().for_each(|node| node.own.retain(|own| own.purpose != watch));
        }
        if plan.partition_bytes == PARTITION_BYTES && catalog.unfinished_splits().next().is_some() {
            return Err(Violation::new(
                "splits",
                "a partition is split that is neither large nor hot",
            ));
        }
        Ok(())
    }
}
