//! Jobs as replies describe them.

use stator_model::transfer::{
    CsvOptions, Ending, Export, Extent, Import, InputFormat, Job, Task, export_key,
};
use stator_model::{Billing, Encryption, KeyAttribute, TableDescription};
use stator_protocol::JsonWriter;

use crate::description::{write_caps, write_definition, write_key_schema, write_projection};
use crate::{ServiceInfo, vector_index};

/// The ARN of a job.
pub fn job_arn(job: &Job, service: &ServiceInfo) -> String {
    let kind = if job.export().is_some() { "export" } else { "import" };
    format!("{}/{kind}/{}", service.table_arn(&job.table.name), job.id)
}

/// Writes the one member of a reply about a job.
pub(super) fn write(reply: &mut JsonWriter, job: &Job, service: &ServiceInfo) {
    let name = if job.export().is_some() { "ExportDescription" } else { "ImportTableDescription" };
    reply.member(name).object(|description| {
        match &job.task {
            Task::Export(export) => write_export(description, job, export, service),
            Task::Import(import) => write_import(description, job, import, service),
        }
        description.member("TableId").text(&job.table.id.to_string());
        optional(description, "ClientToken", job.token.as_deref());
        if let Some((_, Ending::Failed { code, message })) = &job.end {
            description.member("FailureCode").text(code);
            description.member("FailureMessage").text(message);
        }
    });
}

/// Writes what a list has of a job.
pub(super) fn write_summary(summary: &mut JsonWriter, job: &Job, service: &ServiceInfo) {
    match &job.task {
        Task::Export(export) => {
            summary.member("ExportArn").text(&job_arn(job, service));
            summary.member("ExportStatus").text(status(job));
            summary.member("ExportType").text(export_type(export));
        }
        Task::Import(import) => {
            summary.member("ImportArn").text(&job_arn(job, service));
            summary.member("ImportStatus").text(status(job));
            write_table_and_times(summary, job, service);
            summary.member("S3BucketSource").object(|source| {
                let owner = job.place.owner.as_ref().unwrap_or(&service.account);
                source.member("S3BucketOwner").text(owner);
                source.member("S3Bucket").text(&job.place.bucket);
                optional(source, "S3KeyPrefix", job.place.prefix.as_deref());
            });
            summary.member("InputFormat").text(import.format.name());
        }
    }
}

fn write_export(description: &mut JsonWriter, job: &Job, export: &Export, service: &ServiceInfo) {
    description.member("ExportArn").text(&job_arn(job, service));
    description.member("ExportStatus").text(status(job));
    write_table_and_times(description, job, service);
    description.member("S3Bucket").text(&job.place.bucket);
    optional(description, "S3BucketOwner", job.place.owner.as_deref());
    optional(description, "S3Prefix", job.place.prefix.as_deref());
    description.member("S3SseAlgorithm").text(if export.kms_key.is_some() {
        "KMS"
    } else {
        "AES256"
    });
    optional(description, "S3SseKmsKeyId", export.kms_key.as_deref());
    export.filter.iter().for_each(|json| description.member("FilterSpecification").json(json));
    description.member("DestinationType").text("S3");
    description.member("ExportFormat").text(export.format.name());
    optional(description, "ExportType", export.is_typed.then(|| export_type(export)));
    match export.extent {
        Extent::Full(at) => description.member("ExportTime").timestamp(at),
        Extent::Incremental { from, to, view } => {
            description.member("IncrementalExportSpecification").object(|period| {
                period.member("ExportFromTime").timestamp(from);
                period.member("ExportToTime").timestamp(to);
                period.member("ExportViewType").text(view.name());
            });
        }
    }
    if let Some((_, Ending::Completed)) = job.end {
        let name = format!("{}/manifest-summary.json", job.id);
        description.member("ExportManifest").text(&export_key(job.place.prefix.as_deref(), &name));
        description.member("ItemCount").integer(job.progress.items);
        description.member("BilledSizeBytes").integer(job.progress.bytes);
    }
}

fn write_import(description: &mut JsonWriter, job: &Job, import: &Import, service: &ServiceInfo) {
    write_summary(description, job, service);
    if let InputFormat::Csv(options) = &import.format
        && *options != CsvOptions::default()
    {
        description.member("InputFormatOptions").object(|it| write_csv(it.member("Csv"), options));
    }
    description.member("InputCompressionType").text(import.compression.name());
    description.member("TableCreationParameters").object(|it| write_table(it, &job.table));
    let progress = &job.progress;
    description.member("ProcessedSizeBytes").integer(progress.bytes);
    description.member("ProcessedItemCount").integer(progress.items + progress.errors);
    description.member("ImportedItemCount").integer(progress.items);
    description.member("ErrorCount").integer(progress.errors);
}

fn write_table(parameters: &mut JsonWriter, table: &TableDescription) {
    parameters.member("TableName").text(&table.name);
    parameters.member("AttributeDefinitions").array(|list| {
        let mut written: Vec<&KeyAttribute> = Vec::new();
        for key in table.key_schema.attributes().chain(table.index_keys()) {
            if !written.contains(&key) {
                write_definition(list, key);
                written.push(key);
            }
        }
    });
    parameters
        .member("KeySchema")
        .array(|list| write_key_schema(list, &(&table.key_schema).into()));
    parameters.member("BillingMode").text(match table.billing {
        Billing::Provisioned { .. } => "PROVISIONED",
        Billing::PayPerRequest => "PAY_PER_REQUEST",
    });
    write_units(parameters, table.billing);
    write_caps(parameters, table.settings.on_demand);
    if let Encryption::Kms { key } = &table.settings.encryption {
        parameters.member("SSESpecification").object(|it| {
            it.member("Enabled").flag(true);
            it.member("SSEType").text("KMS");
            optional(it, "KMSMasterKeyId", key.as_deref());
        });
    }
    vector_index::write_all(parameters, &table.global_indexes, |_, _| {});
    if table.secondary_indexes().next().is_none() {
        return;
    }
    parameters.member("GlobalSecondaryIndexes").array(|list| {
        for index in table.secondary_indexes() {
            list.object(|it| {
                it.member("IndexName").text(&index.name);
                it.member("KeySchema").array(|list| write_key_schema(list, &index.key_schema));
                write_projection(it.member("Projection"), &index.projection);
                write_units(it, index.billing);
                write_caps(it, index.on_demand);
            });
        }
    });
}

/// Unlike a description, parameters have no units on demand.
fn write_units(parameters: &mut JsonWriter, billing: Billing) {
    if let Some((read, write)) = billing.units() {
        parameters.member("ProvisionedThroughput").object(|throughput| {
            throughput.member("ReadCapacityUnits").integer(read);
            throughput.member("WriteCapacityUnits").integer(write);
        });
    }
}

fn write_csv(writer: &mut JsonWriter, options: &CsvOptions) {
    writer.object(|csv| {
        let delimiter = options.delimiter.map(|byte| char::from(byte).to_string());
        optional(csv, "Delimiter", delimiter.as_deref());
        if let Some(names) = &options.header {
            csv.member("HeaderList").array(|list| names.iter().for_each(|name| list.text(name)));
        }
    });
}

fn write_table_and_times(description: &mut JsonWriter, job: &Job, service: &ServiceInfo) {
    description.member("TableArn").text(&service.table_arn(&job.table.name));
    description.member("StartTime").timestamp(job.id.started);
    if let Some((ended, _)) = job.end {
        description.member("EndTime").timestamp(ended);
    }
}

fn optional(object: &mut JsonWriter, name: &str, text: Option<&str>) {
    if let Some(text) = text {
        object.member(name).text(text);
    }
}

const fn status(job: &Job) -> &'static str {
    match job.end {
        None => "IN_PROGRESS",
        Some((_, Ending::Completed)) => "COMPLETED",
        Some((_, Ending::Cancelled)) => "CANCELLED",
        Some((_, Ending::Failed { .. })) => "FAILED",
    }
}

const fn export_type(export: &Export) -> &'static str {
    match export.extent {
        Extent::Full(_) => "FULL_EXPORT",
        Extent::Incremental { .. } => "INCREMENTAL_EXPORT",
    }
}
