//! The demands of requests about tables, backups and streams.

use stator_model::Tags;
use stator_protocol::ApiError;

use super::{Facts, Judge, Resource};
use crate::backups::restore::{self, SourceReference};
use crate::transfer::Start;
use crate::update_table::ReplicaUpdate;
use crate::{
    Alteration, BackupChange, BackupLook, Kind, Look, Operation, Request, StreamRequest,
    TableReference, resource_policy,
};

type Checked = Result<(), ApiError>;

/// What a restore needs on its new table ("Using IAM with DynamoDB backup and restore", developer guide).
const OF_RESTORED: [&str; 7] = [
    "dynamodb:Scan",
    "dynamodb:Query",
    "dynamodb:UpdateItem",
    "dynamodb:PutItem",
    "dynamodb:GetItem",
    "dynamodb:DeleteItem",
    "dynamodb:BatchWriteItem",
];

impl Judge<'_> {
    /// Judges a request that is not about items.
    ///
    /// # Errors
    /// AccessDeniedException.
    pub fn control(self, operation: Operation, request: &Request) -> Checked {
        let action = operation.spec().action;
        let resource = match request {
            Request::CreateTable(input) => {
                let (resource, settings) = (table(input.table()), &input.definition.settings);
                if !settings.tags.is_empty() {
                    self.tagging("dynamodb:TagResource", resource, &settings.tags)?;
                }
                if !settings.policies.0.is_empty() {
                    self.plain("dynamodb:PutResourcePolicy", resource)?;
                }
                return self.tagging(action, resource, &settings.tags);
            }
            Request::DescribeTable(input) => table(input.table()),
            Request::DeleteTable(input) => table(input.table()),
            Request::ListTables(_) | Request::BackupLook(BackupLook::ListBackups(_))
                if self.guard.is_legacy() =>
            {
                Resource::None
            }
            Request::ListTables(_) => Resource::Table("*"),
            Request::Alter(alteration) => return self.alteration(action, alteration),
            Request::Look(look) => of_look(look),
            Request::BackupChange(BackupChange::UpdateContinuousBackups(input)) => {
                table(input.table())
            }
            Request::BackupChange(BackupChange::CreateBackup(input)) => table(input.table()),
            Request::BackupChange(BackupChange::DeleteBackup(input)) => {
                Resource::of_arn(input.backup.given())
            }
            Request::BackupChange(BackupChange::Restore(input)) => {
                return self.restore(action, input);
            }
            Request::BackupLook(BackupLook::DescribeContinuousBackups(input)) => {
                table(&input.table)
            }
            Request::BackupLook(BackupLook::DescribeBackup(input)) => {
                Resource::of_arn(input.backup.given())
            }
            Request::BackupLook(BackupLook::ListBackups(input)) => {
                Resource::Other(input.table.as_ref().map_or("*", TableReference::name), "backup/*")
            }
            Request::Transfer(start) => match &**start {
                Start::Export(input) => table(&input.table),
                Start::Import(input) => table(input.table()),
            },
            Request::Stream(request) => return self.stream(request),
            Request::Items(request) => return self.items(&mut request.clone()),
        };
        self.plain(action, resource)
    }

    /// Judges a request about a stream.
    ///
    /// # Errors
    /// AccessDeniedException.
    pub fn stream(self, request: &StreamRequest) -> Checked {
        let (action, stream) = match request {
            StreamRequest::DescribeStream(input) => {
                (("dynamodb:DescribeStream", Kind::Control), &input.stream)
            }
            StreamRequest::GetShardIterator(input) => {
                (("dynamodb:GetShardIterator", Kind::Read), &input.stream)
            }
            StreamRequest::GetRecords(input) => {
                (("dynamodb:GetRecords", Kind::Read), input.stream())
            }
        };
        self.ask(action, Resource::Stream(stream.table(), stream.label()), &Facts::default())
    }

    fn restore(self, action: &'static str, input: &restore::Input) -> Checked {
        let source = match &input.source {
            SourceReference::Backup(backup) => Resource::of_arn(backup.given()),
            SourceReference::PointInTime(source, _) => table(source),
        };
        self.plain(action, source)?;
        let of_target: &[_] = if self.guard.is_legacy() { &[action] } else { &OF_RESTORED };
        of_target.iter().try_for_each(|action| self.plain(action, Resource::Table(input.target())))
    }

    fn alteration(self, action: &'static str, alteration: &Alteration) -> Checked {
        let resource = table(alteration.table());
        match alteration {
            Alteration::UpdateTable(input) => {
                self.plain(action, resource)?;
                input.replicas().into_iter().flatten().try_for_each(|update| match update {
                    ReplicaUpdate::Create(..) => {
                        self.plain("dynamodb:CreateTableReplica", resource)
                    }
                    ReplicaUpdate::Update(..) | ReplicaUpdate::Protect(_) => Ok(()),
                    ReplicaUpdate::Delete(_) | ReplicaUpdate::Disassociate(_) => {
                        self.plain("dynamodb:DeleteTableReplica", resource)
                    }
                })
            }
            Alteration::UpdateTimeToLive(_)
            | Alteration::Kinesis(_)
            | Alteration::ReplicaScaling(_) => self.plain(action, resource),
            Alteration::Insights(input) => self.plain(action, input.subject.resource()),
            Alteration::TagResource(input) => self.tagging(action, resource, &input.tags),
            Alteration::UntagResource(input) => self.ask(
                (action, Kind::Control),
                resource,
                &Facts { removed_tags: &input.keys, ..Facts::default() },
            ),
            Alteration::ResourcePolicy(change) => {
                let resource = of_target(&change.target);
                self.plain(action, resource)?;
                match change.document.as_ref().filter(|_| !change.may_lock_out) {
                    None => Ok(()),
                    proposed => self.ask(
                        (action, Kind::Control),
                        resource,
                        &Facts { proposed, ..Facts::default() },
                    ),
                }
            }
            Alteration::Scaling(_) => {
                self.plain(action, Resource::None)?;
                self.plain("dynamodb:UpdateTable", resource)
            }
        }
    }

    fn tagging(self, action: &'static str, resource: Resource<'_>, tags: &Tags) -> Checked {
        self.ask(
            (action, Kind::Control),
            resource,
            &Facts { new_tags: Some(tags), ..Facts::default() },
        )
    }

    fn plain(self, action: &'static str, resource: Resource<'_>) -> Checked {
        self.ask((action, Kind::Control), resource, &Facts::default())
    }
}

/// By its name alone: an ARN of another region or account is refused later.
fn table(reference: &TableReference) -> Resource<'_> {
    Resource::Table(reference.name())
}

fn of_target(target: &resource_policy::Target) -> Resource<'_> {
    let name = target.table.name();
    target.stream.as_deref().map_or(Resource::Table(name), |label| Resource::Stream(name, label))
}

fn of_look(look: &Look) -> Resource<'_> {
    match look {
        Look::ReplicaScaling(input) => table(&input.0),
        Look::Kinesis(input) => table(&input.0),
        Look::DescribeTimeToLive(input) => table(&input.table),
        Look::ListTagsOfResource(input) => table(&input.table),
        Look::GetResourcePolicy(target) => of_target(target),
        Look::Transfer(describe) => match describe.about() {
            (Some(arn), _) => Resource::of_arn(arn),
            (None, listed) => listed.map_or(Resource::None, table),
        },
        Look::DescribeInsights(subject) => subject.resource(),
        Look::ListInsights(_)
        | Look::Disabled(_)
        | Look::DescribeLimits(_)
        | Look::GetResources(_)
        | Look::DescribeEndpoints(_)
        | Look::ListStreams(_)
        | Look::Scaling(_) => Resource::None,
    }
}
