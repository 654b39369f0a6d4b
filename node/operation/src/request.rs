//! Any request and any reply.

use std::sync::Arc;

use stator_protocol::{ApiError, JsonWriter};

use crate::backups::{
    create_backup, delete_backup, describe_backup, describe_continuous_backups, list_backups,
    restore_table_from_backup, restore_table_to_point_in_time, update_continuous_backups,
};
use crate::page::Paged;
use crate::resource_policy;
use crate::statement::{self, StatementRequest};
use crate::streams::{describe_stream, get_records, get_shard_iterator, list_streams};
use crate::transaction::{self, transact_get_items, transact_write_items};
use crate::{
    Alteration, BackupChange, BackupLook, ItemRequest, Look, Operation, StreamRequest, Written,
    batch_get_item, batch_write_item, create_table, delete_item, delete_table, describe_endpoints,
    describe_limits, describe_table, describe_time_to_live, disabled, get_item, get_resources,
    list_tables, list_tags_of_resource, put_item, query, scaling, scan, search_vectors,
    tag_resource, transfer, untag_resource, update_item, update_table, update_time_to_live,
};

/// What a body asked for, checked by every rule that needs no table.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Request {
    /// CreateTable.
    CreateTable(create_table::Input),
    /// DescribeTable.
    DescribeTable(describe_table::Input),
    /// ListTables.
    ListTables(list_tables::Input),
    /// DeleteTable.
    DeleteTable(delete_table::Input),
    /// A change of a table.
    Alter(Alteration),
    /// A look at the catalog.
    Look(Look),
    /// A change of recovery or of backups, or a restore.
    BackupChange(BackupChange),
    /// The start of an export or an import.
    Transfer(Box<transfer::Start>),
    /// A look at recovery or at backups.
    BackupLook(BackupLook),
    /// An operation on items.
    Items(ItemRequest),
    /// An operation on a stream.
    Stream(StreamRequest),
}

impl Request {
    /// Reads and checks the body of a request.
    ///
    /// # Errors
    /// SerializationException and ValidationException, in the service's order: see the crate.
    pub fn parse(operation: Operation, body: &[u8]) -> Result<Self, ApiError> {
        Ok(match operation {
            Operation::CreateTable => Self::CreateTable(create_table::Input::parse(body)?),
            Operation::DescribeTable => Self::DescribeTable(describe_table::Input::parse(body)?),
            Operation::ListTables => Self::ListTables(list_tables::Input::parse(body)?),
            Operation::DeleteTable => Self::DeleteTable(delete_table::Input::parse(body)?),
            Operation::UpdateTable => {
                let input = update_table::Input::parse(body)?;
                Self::Alter(Alteration::UpdateTable(input.into()))
            }
            Operation::Kinesis(operation) => Self::Alter(Alteration::Kinesis(
                crate::kinesis::Change::parse(operation, body)?.into(),
            )),
            Operation::DescribeKinesisStreamingDestination => {
                Self::Look(Look::Kinesis(crate::kinesis::Describe::parse(body)?))
            }
            Operation::UpdateContributorInsights => {
                Self::Alter(Alteration::Insights(crate::insights::Update::parse(body)?.into()))
            }
            Operation::DescribeContributorInsights => {
                Self::Look(Look::DescribeInsights(crate::insights::Subject::parse(body)?))
            }
            Operation::ListContributorInsights => {
                Self::Look(Look::ListInsights(crate::insights::List::parse(body)?))
            }
            Operation::DescribeTableReplicaAutoScaling => {
                Self::Look(Look::ReplicaScaling(scaling::replicas::Describe::parse(body)?))
            }
            Operation::UpdateTableReplicaAutoScaling => Self::Alter(Alteration::ReplicaScaling(
                scaling::replicas::Update::parse(body)?.into(),
            )),
            Operation::UpdateTimeToLive => {
                let input = update_time_to_live::Input::parse(body)?;
                Self::Alter(Alteration::UpdateTimeToLive(input.into()))
            }
            Operation::TagResource => {
                let input = tag_resource::Input::parse(body)?;
                Self::Alter(Alteration::TagResource(input.into()))
            }
            Operation::UntagResource => {
                let input = untag_resource::Input::parse(body)?;
                Self::Alter(Alteration::UntagResource(input.into()))
            }
            Operation::ListTagsOfResource => {
                let input = list_tags_of_resource::Input::parse(body)?;
                Self::Look(Look::ListTagsOfResource(input))
            }
            Operation::PutResourcePolicy => {
                Self::Alter(Alteration::ResourcePolicy(resource_policy::Change::put(body)?.into()))
            }
            Operation::DeleteResourcePolicy => Self::Alter(Alteration::ResourcePolicy(
                resource_policy::Change::delete(body)?.into(),
            )),
            Operation::GetResourcePolicy => {
                Self::Look(Look::GetResourcePolicy(resource_policy::Target::parse(body)?))
            }
            Operation::DescribeTimeToLive => {
                let input = describe_time_to_live::Input::parse(body)?;
                Self::Look(Look::DescribeTimeToLive(input))
            }
            Operation::DescribeContinuousBackups => {
                let input = describe_continuous_backups::Input::parse(body)?;
                Self::BackupLook(BackupLook::DescribeContinuousBackups(input))
            }
            Operation::UpdateContinuousBackups => {
                let input = update_continuous_backups::Input::parse(body)?;
                Self::BackupChange(BackupChange::UpdateContinuousBackups(input))
            }
            Operation::RestoreTableToPointInTime => {
                let restore = restore_table_to_point_in_time::parse(body)?;
                Self::BackupChange(BackupChange::Restore(restore.into()))
            }
            Operation::CreateBackup => {
                Self::BackupChange(BackupChange::CreateBackup(create_backup::Input::parse(body)?))
            }
            Operation::DescribeBackup => {
                Self::BackupLook(BackupLook::DescribeBackup(describe_backup::Input::parse(body)?))
            }
            Operation::ListBackups => {
                Self::BackupLook(BackupLook::ListBackups(list_backups::Input::parse(body)?.into()))
            }
            Operation::DeleteBackup => {
                Self::BackupChange(BackupChange::DeleteBackup(delete_backup::Input::parse(body)?))
            }
            Operation::RestoreTableFromBackup => {
                let restore = restore_table_from_backup::parse(body)?;
                Self::BackupChange(BackupChange::Restore(restore.into()))
            }
            Operation::DescribeLimits => {
                Self::Look(Look::DescribeLimits(describe_limits::Input::parse(body)?))
            }
            Operation::DescribeEndpoints => {
                Self::Look(Look::DescribeEndpoints(describe_endpoints::Input::parse(body)?))
            }
            Operation::PutItem => Self::Items(ItemRequest::PutItem(put_item::Input::parse(body)?)),
            Operation::UpdateItem => {
                Self::Items(ItemRequest::UpdateItem(update_item::Input::parse(body)?))
            }
            Operation::DeleteItem => {
                Self::Items(ItemRequest::DeleteItem(delete_item::Input::parse(body)?))
            }
            Operation::BatchWriteItem => {
                Self::Items(ItemRequest::BatchWriteItem(batch_write_item::Input::parse(body)?))
            }
            Operation::GetItem => Self::Items(ItemRequest::GetItem(get_item::Input::parse(body)?)),
            Operation::BatchGetItem => {
                Self::Items(ItemRequest::BatchGetItem(batch_get_item::Input::parse(body)?))
            }
            Operation::Query => Self::Items(ItemRequest::Query(query::Input::parse(body)?)),
            Operation::Scan => Self::Items(ItemRequest::Scan(scan::Input::parse(body)?)),
            Operation::SearchVectors => {
                Self::Items(ItemRequest::SearchVectors(search_vectors::Input::parse(body)?.into()))
            }
            Operation::TransactWriteItems => Self::Items(ItemRequest::TransactWriteItems(
                transact_write_items::Input::parse(body)?,
            )),
            Operation::TransactGetItems => {
                Self::Items(ItemRequest::TransactGetItems(transact_get_items::Input::parse(body)?))
            }
            Operation::ListStreams => {
                Self::Look(Look::ListStreams(list_streams::Input::parse(body)?))
            }
            Operation::DescribeStream => {
                let input = describe_stream::Input::parse(body)?;
                Self::Stream(StreamRequest::DescribeStream(input))
            }
            Operation::GetShardIterator => {
                let input = get_shard_iterator::Input::parse(body)?;
                Self::Stream(StreamRequest::GetShardIterator(input))
            }
            Operation::ExecuteStatement => {
                StatementRequest::One(statement::execute::Input::parse(body)?.into()).into()
            }
            Operation::ExecuteTransaction => {
                StatementRequest::Transaction(statement::transaction::Input::parse(body)?).into()
            }
            Operation::BatchExecuteStatement => {
                StatementRequest::Batch(statement::batch::Input::parse(body)?).into()
            }
            Operation::Transfer(operation) => transfer::parse(operation, body)?,
            Operation::Scaling(operation) => scaling::parse(operation, body)?,
            Operation::Disabled(operation) => {
                Self::Look(Look::Disabled(disabled::Input::parse(operation, body)?))
            }
            Operation::GetResources => {
                Self::Look(Look::GetResources(get_resources::Input::parse(body)?))
            }
            Operation::GetRecords => {
                Self::Stream(StreamRequest::GetRecords(get_records::Input::parse(body)?))
            }
        })
    }
}

impl Request {
    /// The same request, sent to this host.
    #[must_use]
    pub fn sent_to(self, host: &str) -> Self {
        match self {
            Self::Look(Look::DescribeEndpoints(input)) => {
                Self::Look(Look::DescribeEndpoints(input.sent_to(host)))
            }
            Self::CreateTable(_)
            | Self::DescribeTable(_)
            | Self::ListTables(_)
            | Self::DeleteTable(_)
            | Self::Alter(_)
            | Self::Look(_)
            | Self::Transfer(_)
            | Self::BackupChange(_)
            | Self::BackupLook(_)
            | Self::Items(_)
            | Self::Stream(_) => self,
        }
    }

    /// Whether it is a transaction that may write.
    pub const fn may_have_token(&self) -> bool {
        let Self::Items(request) = self else { return false };
        matches!(
            request,
            ItemRequest::TransactWriteItems(_)
                | ItemRequest::Statements(StatementRequest::Transaction(_))
        )
    }

    /// Whether it may take long though it is short.
    pub fn asks_much(&self) -> bool {
        match self {
            Self::Items(request) => request.asks_much(),
            Self::CreateTable(_)
            | Self::DeleteTable(_)
            | Self::Alter(_)
            | Self::Transfer(_)
            | Self::BackupChange(_) => true,
            Self::DescribeTable(_)
            | Self::ListTables(_)
            | Self::Look(_)
            | Self::BackupLook(_)
            | Self::Stream(_) => false,
        }
    }

    /// Whether the answer may be many times larger than the request: a node should not make many
    /// at once.
    pub fn may_answer_much(&self) -> bool {
        match self {
            Self::Items(ItemRequest::Statements(request)) => request.reads(),
            Self::Items(
                ItemRequest::TransactGetItems(_)
                | ItemRequest::BatchGetItem(_)
                | ItemRequest::Query(_)
                | ItemRequest::SearchVectors(_)
                | ItemRequest::Scan(_),
            )
            | Self::Stream(StreamRequest::GetRecords(_)) => true,
            Self::Items(
                ItemRequest::PutItem(_)
                | ItemRequest::UpdateItem(_)
                | ItemRequest::DeleteItem(_)
                | ItemRequest::BatchWriteItem(_)
                | ItemRequest::TransactWriteItems(_)
                | ItemRequest::GetItem(_),
            )
            | Self::CreateTable(_)
            | Self::DescribeTable(_)
            | Self::ListTables(_)
            | Self::DeleteTable(_)
            | Self::Alter(_)
            | Self::Look(_)
            | Self::Transfer(_)
            | Self::BackupChange(_)
            | Self::BackupLook(_)
            | Self::Stream(StreamRequest::DescribeStream(_) | StreamRequest::GetShardIterator(_)) => {
                false
            }
        }
    }
}

/// The answer to a request that succeeded.
#[derive(Debug)]
pub enum Reply {
    /// CreateTable.
    CreateTable(create_table::Output),
    /// DescribeTable.
    DescribeTable(describe_table::Output),
    /// ListTables.
    ListTables(list_tables::Output),
    /// DeleteTable.
    DeleteTable(delete_table::Output),
    /// UpdateTable.
    UpdateTable(update_table::Output),
    /// TagResource and UntagResource. The one reply whose body is not JSON: it is empty.
    Tagged,
    /// ListTagsOfResource.
    ListTagsOfResource(list_tags_of_resource::Output),
    /// Any operation on a resource policy.
    ResourcePolicy(resource_policy::Output),
    /// DescribeTimeToLive.
    DescribeTimeToLive(describe_time_to_live::Output),
    /// UpdateTimeToLive, which answers what it was asked for.
    UpdateTimeToLive(Arc<update_time_to_live::Input>),
    /// Any operation on recovery or backups: its body.
    Backups(String),
    /// Any operation on exports or imports: its body.
    Transfer(String),
    /// DescribeLimits.
    DescribeLimits,
    /// DescribeEndpoints.
    DescribeEndpoints(describe_endpoints::Output),
    /// Any operation that writes one item.
    Written(Written),
    /// BatchWriteItem.
    BatchWriteItem(batch_write_item::Output),
    /// GetItem.
    GetItem(get_item::Output),
    /// BatchGetItem.
    BatchGetItem(batch_get_item::Output),
    /// Query or Scan.
    Page(Paged),
    /// TransactWriteItems.
    TransactWriteItems(transaction::write::Output),
    /// TransactGetItems.
    TransactGetItems(transaction::get::Output),
    /// Any operation with PartiQL statements.
    Statements(statement::Output),
    /// ListStreams.
    ListStreams(list_streams::Output),
    /// DescribeStream.
    DescribeStream(describe_stream::Output),
    /// GetShardIterator.
    GetShardIterator(get_shard_iterator::Output),
    /// GetRecords.
    GetRecords(get_records::Output),
    /// Any other operation: its body.
    Object(String),
    /// Any operation on tables that another node carried out: the body that it made.
    Forwarded(String),
}

impl Reply {
    /// One with these members.
    pub(crate) fn object(members: impl FnOnce(&mut JsonWriter)) -> Self {
        let mut writer = JsonWriter::new();
        writer.object(members);
        Self::Object(String::from_utf8_lossy(&writer.into_bytes()).into_owned())
    }

    /// Writes the body.
    pub fn write_json(&self, writer: &mut JsonWriter) {
        match self {
            Self::CreateTable(output) => output.write_json(writer),
            Self::DescribeTable(output) => output.write_json(writer),
            Self::ListTables(output) => output.write_json(writer),
            Self::DeleteTable(output) => output.write_json(writer),
            Self::UpdateTable(output) => output.write_json(writer),
            Self::Tagged => {}
            Self::ResourcePolicy(output) => output.write_json(writer),
            Self::ListTagsOfResource(output) => output.write_json(writer),
            Self::DescribeTimeToLive(output) => output.write_json(writer),
            Self::UpdateTimeToLive(input) => input.write_json(writer),
            Self::DescribeLimits => describe_limits::write_json(writer),
            Self::DescribeEndpoints(output) => output.write_json(writer),
            Self::Written(written) => written.write_json(writer),
            Self::BatchWriteItem(output) => output.write_json(writer),
            Self::GetItem(output) => output.write_json(writer),
            Self::BatchGetItem(output) => output.write_json(writer),
            Self::Page(page) => page.write_json(writer),
            Self::TransactWriteItems(output) => output.write_json(writer),
            Self::TransactGetItems(output) => output.write_json(writer),
            Self::Statements(output) => output.write_json(writer),
            Self::ListStreams(output) => output.write_json(writer),
            Self::DescribeStream(output) => output.write_json(writer),
            Self::GetShardIterator(output) => output.write_json(writer),
            Self::GetRecords(output) => output.write_json(writer),
            Self::Backups(body)
            | Self::Transfer(body)
            | Self::Object(body)
            | Self::Forwarded(body) => writer.json(body),
        }
    }

    /// The body.
    pub fn to_body(&self) -> Vec<u8> {
        let mut writer = JsonWriter::new();
        self.write_json(&mut writer);
        writer.into_bytes()
    }
}
