//! The record of an export or an import.

use std::sync::Arc;

use bytes::Bytes;
use stator_model::transfer::{
    Compression, CsvOptions, Ending, Export, ExportFormat, ExportView, Extent, Import, InputFormat,
    Job, JobId, Listed, Place, Progress, Task,
};
use stator_model::{TableId, Timestamp, UnixMillis};

use super::{array, open, parse, seal, table};
use crate::{Error, FeatureLevel, RecordKind};

const KIND: RecordKind = RecordKind::Job;
const VERSION: u8 = 1;

#[derive(Clone, PartialEq, prost::Message)]
struct Record {
    #[prost(string, optional, tag = "1")]
    token: Option<String>,
    #[prost(string, tag = "2")]
    bucket: String,
    #[prost(string, optional, tag = "3")]
    owner: Option<String>,
    #[prost(string, optional, tag = "4")]
    prefix: Option<String>,
    #[prost(message, optional, tag = "5")]
    export: Option<ExportRecord>,
    #[prost(message, optional, tag = "6")]
    import: Option<ImportRecord>,
    #[prost(message, optional, tag = "7")]
    progress: Option<ProgressRecord>,
    #[prost(message, optional, tag = "8")]
    end: Option<EndRecord>,
    #[prost(bytes = "vec", tag = "9")]
    table_id: Vec<u8>,
    /// The record of the table.
    #[prost(bytes = "bytes", tag = "10")]
    table: Bytes,
    /// From [`FeatureLevel::AWS_POLICIES`] on.
    #[prost(string, optional, tag = "11")]
    requester: Option<String>,
}

#[derive(Clone, PartialEq, prost::Message)]
struct ExportRecord {
    /// 1 DynamoDB JSON, 2 Ion.
    #[prost(uint32, tag = "1")]
    format: u32,
    /// 1 full, 2 incremental with new images, 3 with old ones too.
    #[prost(uint32, tag = "2")]
    extent: u32,
    #[prost(uint64, tag = "3")]
    from: u64,
    #[prost(uint64, tag = "4")]
    to: u64,
    #[prost(bool, tag = "5")]
    is_typed: bool,
    #[prost(bool, tag = "6")]
    is_timed: bool,
    /// From [`FeatureLevel::EXPORT_OPTIONS`] on, like the next.
    #[prost(string, optional, tag = "7")]
    filter: Option<String>,
    #[prost(string, optional, tag = "8")]
    kms_key: Option<String>,
}

#[derive(Clone, PartialEq, prost::Message)]
struct ImportRecord {
    /// 1 DynamoDB JSON, 2 Ion, 3 CSV.
    #[prost(uint32, tag = "1")]
    format: u32,
    /// 1 none, 2 gzip, 3 zstd.
    #[prost(uint32, tag = "2")]
    compression: u32,
    /// One byte, or none.
    #[prost(bytes = "vec", tag = "3")]
    delimiter: Vec<u8>,
    /// Empty: files have a header line.
    #[prost(string, repeated, tag = "4")]
    header: Vec<String>,
}

#[derive(Clone, PartialEq, prost::Message)]
struct ProgressRecord {
    #[prost(uint32, tag = "1")]
    parts: u32,
    #[prost(uint64, tag = "2")]
    items: u64,
    #[prost(uint64, tag = "3")]
    bytes: u64,
    #[prost(uint64, tag = "4")]
    errors: u64,
    #[prost(bytes = "bytes", tag = "5")]
    cursor: Bytes,
    #[prost(uint64, tag = "6")]
    rows: u64,
    #[prost(message, repeated, tag = "7")]
    files: Vec<FileRecord>,
    /// Two timestamps, or none.
    #[prost(fixed64, repeated, tag = "8")]
    period: Vec<u64>,
}

#[derive(Clone, PartialEq, prost::Message)]
struct FileRecord {
    #[prost(uint64, tag = "1")]
    items: u64,
    #[prost(bytes = "vec", tag = "2")]
    md5: Vec<u8>,
}

#[derive(Clone, PartialEq, prost::Message)]
struct EndRecord {
    #[prost(uint64, tag = "1")]
    at: u64,
    /// 1 completed, 2 cancelled, 3 failed.
    #[prost(uint32, tag = "2")]
    ending: u32,
    #[prost(string, tag = "3")]
    code: String,
    #[prost(string, tag = "4")]
    message: String,
}

pub(crate) fn encode(job: &Job) -> Bytes {
    let Place { bucket, owner, prefix } = job.place.clone();
    let (export, import) = match &job.task {
        Task::Export(export) => (Some(ExportRecord::new(export.clone())), None),
        Task::Import(import) => (None, Some(ImportRecord::new(import))),
    };
    let record = Record {
        token: job.token.clone(),
        requester: job.requester.clone(),
        bucket,
        owner,
        prefix,
        export,
        import,
        progress: Some(ProgressRecord::new(job.progress.clone())),
        end: job.end.clone().map(EndRecord::new),
        table_id: job.table.id.as_bytes().to_vec(),
        table: table::encode(&job.table, FeatureLevel::ARCHIVE),
    };
    seal(VERSION, &record)
}

pub(crate) fn decode(id: JobId, value: &[u8]) -> Result<Job, Error> {
    let record: Record = match open(KIND, value)? {
        (VERSION, message) => parse(KIND, message)?,
        (version, _) => return Err(Error::UnknownVersion { record: KIND, version }),
    };
    let table_id = TableId::from_bytes(array(KIND, "table", &record.table_id)?);
    Ok(Job {
        id,
        token: record.token,
        requester: record.requester,
        table: Arc::new(table::decode(table_id, &record.table)?),
        place: Place { bucket: record.bucket, owner: record.owner, prefix: record.prefix },
        task: match (record.export, record.import) {
            (Some(export), None) => Task::Export(export.read()?),
            (None, Some(import)) => Task::Import(import.read()?),
            _ => return Err(wrong("task")),
        },
        progress: record.progress.unwrap_or_default().read()?,
        end: record.end.map(EndRecord::read).transpose()?,
    })
}

const fn wrong(field: &'static str) -> Error {
    Error::Field { record: KIND, field }
}

impl ExportRecord {
    fn new(Export { format, extent, is_typed, is_timed, filter, kms_key }: Export) -> Self {
        let (UnixMillis(from), UnixMillis(to)) = extent.span();
        let format = match format {
            ExportFormat::DynamoDbJson => 1,
            ExportFormat::Ion => 2,
        };
        let extent = match extent {
            Extent::Full(_) => 1,
            Extent::Incremental { view: ExportView::NewImage, .. } => 2,
            Extent::Incremental { view: ExportView::NewAndOldImages, .. } => 3,
        };
        Self { format, extent, from, to, is_typed, is_timed, filter, kms_key }
    }

    fn read(self) -> Result<Export, Error> {
        let (from, to) = (UnixMillis(self.from), UnixMillis(self.to));
        let format = match self.format {
            1 => ExportFormat::DynamoDbJson,
            2 => ExportFormat::Ion,
            _ => return Err(wrong("format")),
        };
        let extent = match self.extent {
            1 => Extent::Full(to),
            2 => Extent::Incremental { from, to, view: ExportView::NewImage },
            3 => Extent::Incremental { from, to, view: ExportView::NewAndOldImages },
            _ => return Err(wrong("extent")),
        };
        Ok(Export {
            format,
            extent,
            is_typed: self.is_typed,
            is_timed: self.is_timed,
            filter: self.filter,
            kms_key: self.kms_key,
        })
    }
}

impl ImportRecord {
    fn new(import: &Import) -> Self {
        let (format, CsvOptions { delimiter, header }) = match &import.format {
            InputFormat::DynamoDbJson => (1, CsvOptions::default()),
            InputFormat::Ion => (2, CsvOptions::default()),
            InputFormat::Csv(options) => (3, options.clone()),
        };
        let compression = match import.compression {
            Compression::None => 1,
            Compression::Gzip => 2,
            Compression::Zstd => 3,
        };
        let (delimiter, header) = (Vec::from_iter(delimiter), header.unwrap_or_default());
        Self { format, compression, delimiter, header }
    }

    fn read(self) -> Result<Import, Error> {
        let header = Some(self.header).filter(|names| !names.is_empty());
        let format = match self.format {
            1 => InputFormat::DynamoDbJson,
            2 => InputFormat::Ion,
            3 => {
                InputFormat::Csv(CsvOptions { delimiter: self.delimiter.first().copied(), header })
            }
            _ => return Err(wrong("format")),
        };
        let compression = match self.compression {
            1 => Compression::None,
            2 => Compression::Gzip,
            3 => Compression::Zstd,
            _ => return Err(wrong("compression")),
        };
        Ok(Import { format, compression })
    }
}

impl ProgressRecord {
    fn new(progress: Progress) -> Self {
        let Progress { parts, items, bytes, errors, cursor, rows, period, files } = progress;
        let file = |Listed { items, md5 }| FileRecord { items, md5: md5.to_vec() };
        let files = files.into_iter().map(file).collect();
        let period =
            period.iter().flat_map(|(after, until)| [after.bits(), until.bits()]).collect();
        Self { parts, items, bytes, errors, cursor, rows, files, period }
    }

    fn read(self) -> Result<Progress, Error> {
        let Self { parts, items, bytes, errors, cursor, rows, files, period } = self;
        let file = |FileRecord { items, md5 }| Ok(Listed { items, md5: array(KIND, "md5", &md5)? });
        let files = files.into_iter().map(file).collect::<Result<_, Error>>()?;
        let period = match *period {
            [] => None,
            [after, until] => Some((Timestamp::from_bits(after), Timestamp::from_bits(until))),
            _ => return Err(wrong("period")),
        };
        Ok(Progress { parts, items, bytes, errors, cursor, rows, period, files })
    }
}

impl EndRecord {
    fn new((UnixMillis(at), ending): (UnixMillis, Ending)) -> Self {
        match ending {
            Ending::Completed => Self { at, ending: 1, ..Self::default() },
            Ending::Cancelled => Self { at, ending: 2, ..Self::default() },
            Ending::Failed { code, message } => Self { at, ending: 3, code, message },
        }
    }

    fn read(self) -> Result<(UnixMillis, Ending), Error> {
        let ending = match self.ending {
            1 => Ending::Completed,
            2 => Ending::Cancelled,
            3 => Ending::Failed { code: self.code, message: self.message },
            _ => return Err(wrong("ending")),
        };
        Ok((UnixMillis(self.at), ending))
    }
}
