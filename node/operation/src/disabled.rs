//! Describe and List of features that cannot be enabled here. They answer as the service does where the feature was never used: tools
//! that read all settings of a table stop at an error. Global tables of 2017 are such a feature in the service too.

use stator_protocol::{AnyList, AnyMap, ApiError, parse};

use crate::Reply;
use crate::constraint::{Violations, invalid};
use crate::shape::shape;
use crate::table::ARN_CHARS;

/// An operation on such a feature.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum DisabledOperation {
    /// CreateGlobalTable.
    CreateGlobalTable,
    /// UpdateGlobalTable.
    UpdateGlobalTable,
    /// UpdateGlobalTableSettings.
    UpdateGlobalTableSettings,
    /// DescribeGlobalTable.
    DescribeGlobalTable,
    /// DescribeGlobalTableSettings.
    DescribeGlobalTableSettings,
    /// ListGlobalTables.
    ListGlobalTables,

    /// DescribeBulkOperation.
    DescribeBulkOperation,
    /// ListBulkOperations.
    ListBulkOperations,
}

shape! {
    struct Members as "Request" {
        "GlobalTableName" => global_table: String,
        "ReplicationGroup" => group: AnyList,
        "ReplicaUpdates" => updates: Vec<ReplicaUpdate>,
        "GlobalTableBillingMode" => _mode: String,
        "GlobalTableProvisionedWriteCapacityUnits" => _units: i64,
        "GlobalTableProvisionedWriteCapacityAutoScalingSettingsUpdate" => _scaling: AnyMap,
        "GlobalTableGlobalSecondaryIndexSettingsUpdate" => _indexes: AnyList,
        "ReplicaSettingsUpdate" => _replicas: AnyList,
        "ExclusiveStartGlobalTableName" => start: String,
        "RegionName" => region: String,
        "BulkOperationArn" => arn: String,
        "Limit" => limit: i64,
        "MaxResults" => most: i64,
        "NextToken" => token: String,
    }
}

shape! {
    struct ReplicaUpdate as "ReplicaUpdate" { "Create" => create: AnyMap }
}

/// A request, checked.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Input {
    /// DescribeGlobalTable, with the name.
    GlobalTable(String),
    /// A request for a new replica of such a table.
    NewReplica,
    /// Any other operation on one, with the name.
    GlobalTableSettings(String),
    /// DescribeBulkOperation, with the ARN.
    BulkOperation(String),
    /// Any list: its member in the reply.
    List(&'static str),
}

impl Input {
    /// Reads and checks a body.
    pub(crate) fn parse(operation: DisabledOperation, body: &[u8]) -> Result<Self, ApiError> {
        let it: Members = parse(body)?;
        let mut violations = Violations::new();
        let input = match operation {
            DisabledOperation::DescribeGlobalTable => {
                Self::GlobalTable(global_table(&mut violations, it.global_table))
            }
            DisabledOperation::CreateGlobalTable => {
                global_table(&mut violations, it.global_table);
                violations.required("replicationGroup", it.group);
                Self::NewReplica
            }
            DisabledOperation::UpdateGlobalTable => {
                let name = global_table(&mut violations, it.global_table);
                let updates = violations.required("replicaUpdates", it.updates).unwrap_or_default();
                let creates = updates.iter().any(|update| update.create.is_some());
                if creates { Self::NewReplica } else { Self::GlobalTableSettings(name) }
            }
            DisabledOperation::DescribeGlobalTableSettings
            | DisabledOperation::UpdateGlobalTableSettings => {
                Self::GlobalTableSettings(global_table(&mut violations, it.global_table))
            }
            DisabledOperation::ListGlobalTables => {
                violations.name("exclusiveStartGlobalTableName", it.start);
                violations.at_least("limit", it.limit.unwrap_or(1), 1);
                Self::List("GlobalTables")
            }
            DisabledOperation::DescribeBulkOperation => {
                let arn = violations.required("bulkOperationArn", it.arn);
                arn.iter()
                    .for_each(|arn| violations.length("bulkOperationArn", arn, 37, ARN_CHARS));
                Self::BulkOperation(arn.unwrap_or_default())
            }
            DisabledOperation::ListBulkOperations => {
                violations.at_least("maxResults", it.most.unwrap_or(1), 1);
                violations.at_most("maxResults", it.most.unwrap_or(1), 25);
                Self::List("BulkOperationsSummaryList")
            }
        };
        violations.finish()?;
        if matches!(input, Self::List(..)) && it.token.is_some_and(|token| !token.is_empty()) {
            return Err(ApiError::validation("NextToken is not one that a page has returned"));
        }
        Ok(input)
    }

    pub(crate) fn reply(&self) -> Result<Reply, ApiError> {
        match self {
            Self::GlobalTable(name) => {
                Err(ApiError::global_table_not_found("Global table not found: ", name))
            }
            Self::GlobalTableSettings(name) => Err(ApiError::global_table_not_found("", name)),
            Self::NewReplica => Err(invalid(
                "DynamoDB global tables version 2017.11.29 is not supported. We recommend using DynamoDB \
                 global tables version 2019.11.21, instead of version 2017.11.29 (Legacy).",
            )),
            Self::BulkOperation(arn) => Err(ApiError::resource_not_found(arn)),
            Self::List(member) => Ok(Reply::object(|body| body.member(member).array(|_| {}))),
        }
    }
}

fn global_table(violations: &mut Violations, given: Option<String>) -> String {
    let given = violations.required("globalTableName", given);
    violations.name("globalTableName", given).unwrap_or_default()
}
