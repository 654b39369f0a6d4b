//! What a job may do in a bucket. It uses the credentials of the nodes, so the policies of its caller are asked here.
//!
//! Each attempt asks again: objects may have come since the last one, and a policy may have changed.

use std::collections::BTreeSet;
use std::sync::Arc;

use stator_access::Requester;
use stator_archive::{Bucket, BucketError, Listed};
use stator_catalog::Catalog;
use stator_model::TableDescription;
use stator_model::transfer::Job;
use stator_operation::Kind;
use stator_operation::permission::{Demand, Resource};
use stator_operation::transfer::job_arn;
use stator_policy::{Answer, Key};
use stator_transfer::{ExportedTable, Provenance, is_data};

use super::{Stop, place};
use crate::{Environment, Observation};

/// Bytes of the summary of an export, at most.
const SUMMARY_BYTES: u64 = 64 << 10;

/// See the module.
pub(super) struct Rights<'a, E> {
    here: &'a E,
    job: &'a Job,
    requester: Requester,
}

impl<'a, E: Environment> Rights<'a, E> {
    /// `None` if the job has no requester.
    pub(super) fn of(here: &'a E, job: &'a Job) -> Result<Option<Self>, Stop> {
        let Some(text) = &job.requester else { return Ok(None) };
        let key = |id: &str| here.view(|picture| picture.catalog.access_key(id).cloned());
        let requester = Requester::decode(text, &here.service().account, key);
        let revoked =
            || denied(here, job, "The access key or role that asked for it was revoked".to_owned());
        Ok(Some(Self { here, job, requester: requester.ok_or_else(revoked)? }))
    }

    /// Whether an export may write these keys.
    pub(super) fn check_export(&self, keys: &[String]) -> Result<(), Stop> {
        keys.iter().try_for_each(|key| self.check_s3("s3:PutObject", &format!("/{key}")))
    }

    /// Whether an import may read these objects.
    pub(super) async fn check_import(
        &self,
        bucket: &dyn Bucket,
        objects: &[Listed],
    ) -> Result<(), Stop> {
        self.check_s3("s3:ListBucket", "")?;
        let keys = || objects.iter().map(|it| it.name.as_str()).filter(|key| is_data(key));
        keys().try_for_each(|key| self.check_s3("s3:GetObject", &format!("/{key}")))?;
        for export in keys().filter_map(Provenance::of).collect::<BTreeSet<_>>() {
            self.check_source(bucket, &export).await?;
        }
        Ok(())
    }

    /// Only a Deny counts: a policy that was written for this cluster says nothing of S3.
    fn check_s3(&self, action: &'static str, path: &str) -> Result<(), Stop> {
        let Requester { caller, origin } = &self.requester;
        if !caller.is_restricted() || caller.is_legacy() {
            return Ok(());
        }
        let arn = format!("arn:aws:s3:::{}{path}", self.job.place.bucket);
        let demand = Demand::without_request(
            (action, Kind::Control),
            Resource::Foreign(&arn),
            None,
            self.here.service(),
        );
        match caller.explain(&demand, origin, &[]).answer {
            Answer::ExplicitDeny => Err(self.refusal(&demand, " with an explicit deny")),
            Answer::Allow | Answer::ImplicitDeny => Ok(()),
        }
    }

    /// Whether the caller may scan the table that these files were exported from.
    async fn check_source(&self, bucket: &dyn Bucket, export: &Provenance) -> Result<(), Stop> {
        let needs = ", whose export lies under the prefix";
        let job = self
            .look(|catalog| catalog.job(export.job?).filter(|it| it.export().is_some()).cloned());
        if let Some(job) = job {
            let now = self.look(|catalog| catalog.named_table(&job.table.id).cloned());
            return self.check_scan(
                &job.table.name,
                Some(now.as_ref().unwrap_or(&job.table)),
                needs,
            );
        }
        let Some(ExportedTable { name, id }) = summary(bucket, export).await? else {
            let needs = ", which files below AWSDynamoDB/ need unless a manifest-summary.json names their table";
            return if export.is_certain { self.check_scan("*", None, needs) } else { Ok(()) };
        };
        // Another table of that name may be a restored one, whose Deny counts; or that of another team, whose Allow must not.
        let namesake = self.look(|catalog| catalog.table_by_name(&name).cloned());
        if namesake.as_ref().is_some_and(|table| Some(table.id) != id) {
            self.check_scan(&name, None, needs)?;
        }
        self.check_scan(&name, namesake.as_ref(), needs)
    }

    fn check_scan(
        &self,
        name: &str,
        table: Option<&Arc<TableDescription>>,
        needs: &str,
    ) -> Result<(), Stop> {
        let Requester { caller, origin } = &self.requester;
        let demand = Demand::without_request(
            ("dynamodb:Scan", Kind::Read),
            Resource::Table(name),
            table,
            self.here.service(),
        );
        match caller.explain(&demand, origin, &[(Key::Select, "ALL_ATTRIBUTES".to_owned())]).answer
        {
            Answer::Allow => Ok(()),
            Answer::ExplicitDeny | Answer::ImplicitDeny => Err(self.refusal(&demand, needs)),
        }
    }

    fn refusal(&self, demand: &Demand<'_>, rest: &str) -> Stop {
        let (user, action, resource) = (self.requester.caller.arn(), demand.action, demand.arn());
        let why = format!(
            "User: {user} is not authorized to perform: {action} on resource: {resource}{rest}"
        );
        denied(self.here, self.job, why)
    }

    fn look<T>(&self, look: impl FnOnce(&Catalog) -> T) -> T {
        self.here.view(|picture| look(&picture.catalog))
    }
}

async fn summary(bucket: &dyn Bucket, export: &Provenance) -> Result<Option<ExportedTable>, Stop> {
    match bucket.get(&export.summary_key, 0..SUMMARY_BYTES).await {
        Ok(text) => Ok(ExportedTable::read(&text)),
        Err(BucketError::Missing) => Ok(None),
        Err(error) => match place::at_first(error) {
            // The nodes may read only the data.
            Stop::Ended(_) => Ok(None),
            stop @ (Stop::Problem(_) | Stop::Later) => Err(stop),
        },
    }
}

fn denied(here: &impl Environment, job: &Job, why: String) -> Stop {
    here.note(Observation::JobDenied { arn: job_arn(job, here.service()), why: why.clone() });
    place::denied(why)
}
