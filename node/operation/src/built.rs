//! The list of operations.

use stator_protocol::Service;

use crate::disabled::DisabledOperation;
use crate::kinesis::KinesisOperation;
use crate::scaling::ScalingOperation;
use crate::transfer::TransferOperation;
use crate::{Kind, Operation, OperationSpec};

/// An operation of DynamoDB that needs the permission of its own name.
macro_rules! spec {
    ($kind:ident, $name:ident) => {
        spec!($kind, $name = Operation::$name)
    };
    ($kind:ident, $group:ident($of:ident::$name:ident)) => {
        spec!($kind, $name = Operation::$group($of::$name))
    };
    ($kind:ident, $name:ident = $operation:expr) => {
        OperationSpec {
            operation: $operation,
            service: Service::DynamoDb,
            name: stringify!($name),
            kind: Kind::$kind,
            action: concat!("dynamodb:", stringify!($name)),
        }
    };
}

/// The same of Application Auto Scaling.
macro_rules! scaling {
    ($name:ident) => {
        OperationSpec {
            service: Service::Scaling,
            action: concat!("application-autoscaling:", stringify!($name)),
            ..spec!(Control, Scaling(ScalingOperation::$name))
        }
    };
}

/// Every operation that is built.
pub const OPERATIONS: &[OperationSpec] = &[
    spec!(Control, CreateTable),
    spec!(Control, DescribeTable),
    spec!(Control, ListTables),
    spec!(Control, UpdateTable),
    spec!(Control, DeleteTable),
    spec!(Control, TagResource),
    spec!(Control, UntagResource),
    spec!(Control, ListTagsOfResource),
    spec!(Control, PutResourcePolicy),
    spec!(Control, GetResourcePolicy),
    spec!(Control, DeleteResourcePolicy),
    spec!(Control, UpdateTimeToLive),
    spec!(Control, DescribeTimeToLive),
    spec!(Control, DescribeContinuousBackups),
    spec!(Control, UpdateContinuousBackups),
    spec!(Control, RestoreTableToPointInTime),
    spec!(Control, CreateBackup),
    spec!(Control, DescribeBackup),
    spec!(Control, ListBackups),
    spec!(Control, DeleteBackup),
    spec!(Control, RestoreTableFromBackup),
    spec!(Control, Transfer(TransferOperation::ExportTableToPointInTime)),
    spec!(Control, Transfer(TransferOperation::DescribeExport)),
    spec!(Control, Transfer(TransferOperation::ListExports)),
    spec!(Control, Transfer(TransferOperation::ImportTable)),
    spec!(Control, Transfer(TransferOperation::DescribeImport)),
    spec!(Control, Transfer(TransferOperation::ListImports)),
    spec!(Control, DescribeLimits),
    spec!(Control, DescribeEndpoints),
    spec!(Write, PutItem),
    spec!(Write, UpdateItem),
    spec!(Write, DeleteItem),
    spec!(Write, BatchWriteItem),
    spec!(Read, GetItem),
    spec!(Read, BatchGetItem),
    spec!(Read, Query),
    spec!(Read, Scan),
    spec!(Read, SearchVectors),
    spec!(Write, TransactWriteItems),
    spec!(Read, TransactGetItems),
    OperationSpec { action: "dynamodb:PartiQL*", ..spec!(Statement, ExecuteStatement) },
    OperationSpec { action: "dynamodb:PartiQL*", ..spec!(Statement, BatchExecuteStatement) },
    OperationSpec { action: "dynamodb:PartiQL*", ..spec!(Statement, ExecuteTransaction) },
    OperationSpec { service: Service::Streams, ..spec!(Control, ListStreams) },
    OperationSpec { service: Service::Streams, ..spec!(Control, DescribeStream) },
    OperationSpec { service: Service::Streams, ..spec!(Read, GetShardIterator) },
    OperationSpec { service: Service::Streams, ..spec!(Read, GetRecords) },
    scaling!(RegisterScalableTarget),
    scaling!(DeregisterScalableTarget),
    scaling!(DescribeScalableTargets),
    scaling!(PutScalingPolicy),
    scaling!(DeleteScalingPolicy),
    scaling!(DescribeScalingPolicies),
    scaling!(TagResource),
    scaling!(UntagResource),
    scaling!(ListTagsForResource),
    scaling!(DescribeScheduledActions),
    spec!(Control, UpdateContributorInsights),
    spec!(Control, DescribeContributorInsights),
    spec!(Control, ListContributorInsights),
    spec!(Control, DescribeKinesisStreamingDestination),
    spec!(
        Control,
        EnableKinesisStreamingDestination = Operation::Kinesis(KinesisOperation::Enable)
    ),
    spec!(
        Control,
        UpdateKinesisStreamingDestination = Operation::Kinesis(KinesisOperation::Update)
    ),
    spec!(
        Control,
        DisableKinesisStreamingDestination = Operation::Kinesis(KinesisOperation::Disable)
    ),
    spec!(Control, Disabled(DisabledOperation::CreateGlobalTable)),
    spec!(Control, Disabled(DisabledOperation::UpdateGlobalTable)),
    spec!(Control, Disabled(DisabledOperation::UpdateGlobalTableSettings)),
    spec!(Control, Disabled(DisabledOperation::DescribeGlobalTable)),
    spec!(Control, Disabled(DisabledOperation::DescribeGlobalTableSettings)),
    spec!(Control, Disabled(DisabledOperation::ListGlobalTables)),
    spec!(Control, DescribeTableReplicaAutoScaling),
    spec!(Control, UpdateTableReplicaAutoScaling),
    spec!(Control, Disabled(DisabledOperation::DescribeBulkOperation)),
    spec!(Control, Disabled(DisabledOperation::ListBulkOperations)),
    OperationSpec {
        service: Service::Tagging,
        action: "tag:GetResources",
        ..spec!(Control, GetResources)
    },
];
