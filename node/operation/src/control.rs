//! Operations on tables that exist, in two kinds that each go one way: a look at the catalog, or a change
//! that the catalog decides.

use std::sync::Arc;

use stator_catalog::{Catalog, Command, Refusal};
use stator_model::UnixMillis;
use stator_protocol::ApiError;

use crate::resource_policy;
use crate::streams::list_streams;

use crate::{
    DescribedTable, Operation, Reply, ServiceInfo, TableReference, describe_endpoints,
    describe_limits, describe_time_to_live, disabled, get_resources, insights, kinesis,
    list_tags_of_resource, refusal, scaling, tag_resource, transfer, untag_resource, update_table,
    update_time_to_live,
};

/// A request that a look at the catalog answers.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Look {
    /// DescribeLimits.
    DescribeLimits(describe_limits::Input),
    /// DescribeEndpoints.
    DescribeEndpoints(describe_endpoints::Input),
    /// DescribeTimeToLive.
    DescribeTimeToLive(describe_time_to_live::Input),
    /// ListTagsOfResource.
    ListTagsOfResource(list_tags_of_resource::Input),
    /// GetResources.
    GetResources(get_resources::Input),
    /// ListStreams.
    ListStreams(list_streams::Input),
    /// GetResourcePolicy.
    GetResourcePolicy(resource_policy::Target),
    /// An operation on exports or imports that changes nothing.
    Transfer(transfer::Describe),
    /// An operation of Application Auto Scaling that changes nothing.
    Scaling(scaling::Describe),
    /// An operation that describes a feature which cannot be enabled here.
    Disabled(disabled::Input),
    /// DescribeTableReplicaAutoScaling.
    ReplicaScaling(scaling::replicas::Describe),
    /// DescribeKinesisStreamingDestination.
    Kinesis(kinesis::Describe),
    /// DescribeContributorInsights.
    DescribeInsights(insights::Subject),
    /// ListContributorInsights.
    ListInsights(insights::List),
}

impl Look {
    /// The answer.
    ///
    /// # Errors
    /// Those of the operation; mostly that there is no such table.
    pub fn reply(
        self,
        catalog: &Catalog,
        service: &ServiceInfo,
        now: UnixMillis,
    ) -> Result<Reply, ApiError> {
        Ok(match self {
            Self::DescribeLimits(describe_limits::Input) => Reply::DescribeLimits,
            Self::DescribeEndpoints(input) => Reply::DescribeEndpoints(input.reply()),
            Self::DescribeTimeToLive(input) => {
                Reply::DescribeTimeToLive(input.reply(catalog, service)?)
            }
            Self::ListTagsOfResource(input) => {
                Reply::ListTagsOfResource(input.reply(catalog, service)?)
            }
            Self::ListStreams(input) => Reply::ListStreams(input.reply(catalog, service, now)),
            Self::GetResourcePolicy(target) => target.reply(catalog, service)?,
            Self::GetResources(input) => input.reply(catalog, service),
            Self::Kinesis(input) => input.reply(catalog, service)?,
            Self::DescribeInsights(subject) => subject.describe(catalog, service)?,
            Self::ListInsights(input) => input.reply(catalog, service)?,
            Self::Disabled(input) => input.reply()?,
            Self::ReplicaScaling(input) => input.reply(catalog, service)?,
            Self::Transfer(input) => input.reply(catalog, service)?,
            Self::Scaling(input) => input.reply(catalog, service)?,
        })
    }
}

/// A request to change a table. Shared, because it is needed again once the catalog has answered.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Alteration {
    /// UpdateTable.
    UpdateTable(Arc<update_table::Input>),
    /// UpdateTimeToLive.
    UpdateTimeToLive(Arc<update_time_to_live::Input>),
    /// TagResource.
    TagResource(Arc<tag_resource::Input>),
    /// UntagResource.
    UntagResource(Arc<untag_resource::Input>),
    /// PutResourcePolicy or DeleteResourcePolicy.
    ResourcePolicy(Arc<resource_policy::Change>),
    /// An operation of Application Auto Scaling that changes a target.
    Scaling(Arc<scaling::TargetChange>),
    /// An operation that changes a destination in Kinesis.
    Kinesis(Arc<kinesis::Change>),
    /// UpdateContributorInsights.
    Insights(Arc<insights::Update>),
    /// UpdateTableReplicaAutoScaling.
    ReplicaScaling(Arc<scaling::replicas::Update>),
}

impl Alteration {
    /// Which operation this is.
    pub fn operation(&self) -> Operation {
        match self {
            Self::UpdateTable(_) => Operation::UpdateTable,
            Self::UpdateTimeToLive(_) => Operation::UpdateTimeToLive,
            Self::TagResource(_) => Operation::TagResource,
            Self::UntagResource(_) => Operation::UntagResource,
            Self::ResourcePolicy(change) => change.operation(),
            Self::Scaling(input) => Operation::Scaling(input.operation()),
            Self::Kinesis(input) => Operation::Kinesis(input.operation),
            Self::Insights(_) => Operation::UpdateContributorInsights,
            Self::ReplicaScaling(_) => Operation::UpdateTableReplicaAutoScaling,
        }
    }

    /// The table that the request names.
    pub fn table(&self) -> &TableReference {
        match self {
            Self::UpdateTable(input) => input.table(),
            Self::UpdateTimeToLive(input) => input.table(),
            Self::TagResource(input) => input.table(),
            Self::UntagResource(input) => input.table(),
            Self::ResourcePolicy(change) => &change.target.table,
            Self::Scaling(input) => input.table(),
            Self::Kinesis(input) => &input.table,
            Self::Insights(input) => &input.subject.table,
            Self::ReplicaScaling(input) => &input.table,
        }
    }

    /// Makes this a command of the catalog.
    ///
    /// # Errors
    /// Those of the operation for the ARN of a table elsewhere, and for a table that is being restored: it is not found yet.
    pub fn validate(&self, catalog: &Catalog, service: &ServiceInfo) -> Result<Command, ApiError> {
        let command = match self {
            Self::UpdateTable(input) => input.validate(catalog, service),
            Self::UpdateTimeToLive(input) => input.validate(service),
            Self::TagResource(input) => input.validate(service),
            Self::UntagResource(input) => input.validate(service),
            Self::ResourcePolicy(change) => return change.validate(catalog, service),
            Self::Scaling(input) => input.validate(service),
            Self::Kinesis(input) => input.validate(service, None),
            Self::ReplicaScaling(input) => input.validate(service),
            Self::Insights(input) => input.validate(catalog, service),
        }?;
        match catalog.table_by_name(self.table().name()).filter(|it| it.loading.is_some()) {
            Some(table) => Err(self.refused(&Refusal::TableNotFound { name: table.name.clone() })),
            None => Ok(command),
        }
    }

    /// What the client gets when the catalog refuses.
    pub fn refused(&self, refusal: &Refusal) -> ApiError {
        match self {
            Self::UpdateTable(_) | Self::UpdateTimeToLive(_) => refusal::error(refusal),
            Self::TagResource(input) => input.refused(refusal),
            Self::UntagResource(input) => input.refused(refusal),
            Self::ResourcePolicy(change) => change.refused(refusal),
            Self::Scaling(input) => input.refused(refusal),
            Self::Kinesis(input) => input.refused(refusal),
            Self::Insights(_) => insights::Update::refused(refusal),
            Self::ReplicaScaling(_) => scaling::replicas::refused(refusal),
        }
    }

    /// The answer once the table is as it was asked to be.
    pub fn reply(&self, table: DescribedTable, service: &ServiceInfo) -> Reply {
        match self {
            Self::UpdateTable(input) => Reply::UpdateTable(input.reply(table)),
            Self::UpdateTimeToLive(input) => Reply::UpdateTimeToLive(Arc::clone(input)),
            Self::TagResource(_) | Self::UntagResource(_) => Reply::Tagged,
            Self::ResourcePolicy(change) => change.reply(table.before.as_deref(), &table.table),
            Self::Scaling(input) => input.reply(service),
            Self::Kinesis(input) => input.reply(),
            Self::Insights(input) => input.reply(&table.table),
            Self::ReplicaScaling(_) => scaling::replicas::described(&table.table),
        }
    }
}
