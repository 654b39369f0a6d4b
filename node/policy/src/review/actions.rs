//! The actions of DynamoDB in AWS, and the resources that each is asked for ("Actions, resources, and condition keys for Amazon
//! DynamoDB", service authorization reference).

use std::sync::LazyLock;

use self::Target::{AllTables, Backup, Export, Import, Index, Nothing, Stream, Table};
use crate::pattern::{NoContext, Pattern};

/// A kind of resource.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Target {
    Table,
    Index,
    Stream,
    Backup,
    Export,
    Import,
    /// `table/*`, literally.
    AllTables,
    /// Only `*` matches it.
    Nothing,
}

const GROUPS: [(&[Target], &str); 10] = [
    (
        &[Table],
        "AssociateTableReplica BatchGetItem BatchWriteItem ConditionCheckItem CreateBackup CreateGlobalTable \
         CreateGlobalTableWitness CreateTable CreateTableReplica DeleteGlobalTableWitness DeleteItem DeleteTable \
         DeleteTableReplica DescribeContinuousBackups DescribeKinesisStreamingDestination DescribeTable \
         DescribeTableReplicaAutoScaling DescribeTimeToLive DisableKinesisStreamingDestination \
         EnableKinesisStreamingDestination ExportTableToPointInTime GetItem ImportTable PartiQLDelete PartiQLInsert \
         PartiQLUpdate PutItem ReadDataForReplication ReplicateSettings RestoreTableFromAwsBackup RestoreTableToPointInTime \
         StartAwsBackupJob StartBulkPutItems UpdateContinuousBackups UpdateGlobalTable UpdateGlobalTableSettings \
         UpdateGlobalTableVersion UpdateItem UpdateKinesisStreamingDestination UpdateTable UpdateTableReplicaAutoScaling \
         UpdateTimeToLive WriteDataForReplication",
    ),
    (
        &[Table, Index],
        "DescribeContributorInsights PartiQLSelect Query Scan SearchVectors UpdateContributorInsights",
    ),
    (
        &[Table, Stream],
        "DeleteResourcePolicy GetResourcePolicy ListTagsOfResource PutResourcePolicy TagResource UntagResource",
    ),
    (&[Stream], "DescribeStream GetRecords GetShardIterator"),
    (&[Backup], "DeleteBackup DescribeBackup ListBackups RestoreTableFromBackup"),
    (&[Export], "DescribeExport"),
    (&[Import], "DescribeImport"),
    (&[AllTables], "ListTables"),
    (
        &[Table, Nothing],
        "CancelBulkOperation DescribeBulkOperation InjectError ListBulkOperations ListContributorInsights ListExports ListImports",
    ),
    (
        &[Nothing],
        "DescribeEndpoints DescribeGlobalTable DescribeGlobalTableSettings DescribeLimits DescribeReservedCapacity \
         DescribeReservedCapacityOfferings GetAbacStatus ListGlobalTables ListStreams PurchaseReservedCapacityOfferings \
         UpdateAbacStatus",
    ),
];

/// In lower case, with their service.
static ACTIONS: LazyLock<Vec<(String, &[Target])>> = LazyLock::new(|| {
    let named = |(targets, names): (&'static [Target], &'static str)| {
        names.split(' ').map(move |name| (format!("dynamodb:{name}").to_lowercase(), targets))
    };
    GROUPS.into_iter().flat_map(named).collect()
});

/// The targets of all actions that a pattern matches; none if it matches no action of DynamoDB.
pub(super) fn targets(action: &Pattern) -> impl Iterator<Item = Target> {
    let matched = ACTIONS.iter().filter(|(name, _)| action.matches(name, &NoContext));
    matched.flat_map(|(_, targets)| targets.iter().copied())
}
