//! ImportTable: makes a table, and begins to fill it from the files in a bucket ("ImportTable", API reference).

use serde::de::MapAccess;
use stator_catalog::{JobCommand, JobRefusal, NewJob, Refusal};
use stator_model::binary::BinaryItem;
use stator_model::transfer::{Compression, CsvOptions, Import, InputFormat, Place};
use stator_model::{Item, ItemView, Location, TableDescription, limits};
use stator_protocol::{ApiError, JsonKind, Scope, Shape, parse, read_members};

use super::place::{PlaceMembers, check_folders, check_token};
use super::{Occasion, invalid_request};
use crate::constraint::Violations;
use crate::create_table::imported::Parameters;
use crate::options::Choice;
use crate::{ServiceInfo, TableReference, create_table, index_keys, keys};

/// Names of `HeaderList`.
const HEADERS: usize = 255;
/// Bytes of all of them. The service limits only each name; every node keeps them in memory.
const HEADER_BYTES: usize = 1 << 16;

#[derive(Default)]
struct Members {
    token: Option<String>,
    source: Option<PlaceMembers>,
    format: Option<String>,
    options: Option<Options>,
    compression: Option<String>,
    table: Option<Parameters>,
}

impl Shape for Members {
    fn mismatch(found: JsonKind) -> String {
        found.instead_of_structure("ImportTableInput")
    }

    fn from_object<'de, A: MapAccess<'de>>(object: A, scope: &Scope) -> Result<Self, A::Error> {
        let mut it = Self::default();
        read_members(object, scope, |name, member| match name {
            "ClientToken" => member.set(&mut it.token),
            "S3BucketSource" => member.set(&mut it.source),
            "InputFormat" => member.set(&mut it.format),
            "InputFormatOptions" => member.set(&mut it.options),
            "InputCompressionType" => member.set(&mut it.compression),
            "TableCreationParameters" => member.set(&mut it.table),
            _ => member.ignore(),
        })?;
        Ok(it)
    }
}

impl Shape for PlaceMembers {
    fn mismatch(found: JsonKind) -> String {
        found.instead_of_structure("S3BucketSource")
    }

    fn from_object<'de, A: MapAccess<'de>>(object: A, scope: &Scope) -> Result<Self, A::Error> {
        let mut it = Self::default();
        read_members(object, scope, |name, member| match name {
            "S3Bucket" => member.set(&mut it.bucket),
            "S3BucketOwner" => member.set(&mut it.owner),
            "S3KeyPrefix" => member.set(&mut it.prefix),
            _ => member.ignore(),
        })?;
        Ok(it)
    }
}

/// `InputFormatOptions`.
struct Options(Option<Csv>);

impl Shape for Options {
    fn mismatch(found: JsonKind) -> String {
        found.instead_of_structure("InputFormatOptions")
    }

    fn from_object<'de, A: MapAccess<'de>>(object: A, scope: &Scope) -> Result<Self, A::Error> {
        let mut csv = None;
        read_members(object, scope, |name, member| match name {
            "Csv" => member.set(&mut csv),
            _ => member.ignore(),
        })?;
        Ok(Self(csv))
    }
}

/// `CsvOptions`.
#[derive(Default)]
struct Csv {
    delimiter: Option<String>,
    header: Option<Vec<String>>,
}

impl Shape for Csv {
    fn mismatch(found: JsonKind) -> String {
        found.instead_of_structure("CsvOptions")
    }

    fn from_object<'de, A: MapAccess<'de>>(object: A, scope: &Scope) -> Result<Self, A::Error> {
        let mut it = Self::default();
        read_members(object, scope, |name, member| match name {
            "Delimiter" => member.set(&mut it.delimiter),
            "HeaderList" => member.set(&mut it.header),
            _ => member.ignore(),
        })?;
        Ok(it)
    }
}

impl Csv {
    fn check(self, violations: &mut Violations) -> CsvOptions {
        let delimiter = self.delimiter.and_then(|text| match text.as_bytes() {
            [byte] if CsvOptions::DELIMITERS.contains(byte) => Some(*byte),
            _ => {
                let pattern = r"satisfy regular expression pattern: [,;:|\t ]";
                violations.add(text, "inputFormatOptions.csv.delimiter", pattern);
                None
            }
        });
        if let Some(names) = &self.header {
            let path = "inputFormatOptions.csv.headerList";
            violations.counted(path, (&format!("[{}]", names.join(", ")), names.len()), 1, HEADERS);
            for (name, place) in names.iter().zip(1..).take(HEADERS) {
                let path = format!("{path}.{place}.member");
                violations.length(path, name, 1, limits::ATTRIBUTE_NAME_BYTES + 1);
            }
        }
        CsvOptions { delimiter, header: self.header }
    }
}

#[derive(Clone, Copy)]
enum Format {
    DynamoDbJson,
    Ion,
    Csv,
}

impl Choice for Format {
    const WORDS: &'static [(&'static str, Self)] =
        &[("DYNAMODB_JSON", Self::DynamoDbJson), ("ION", Self::Ion), ("CSV", Self::Csv)];
}

impl Choice for Compression {
    const WORDS: &'static [(&'static str, Self)] =
        &[("GZIP", Self::Gzip), ("ZSTD", Self::Zstd), ("NONE", Self::None)];
}

/// An ImportTable request, checked.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Input {
    table: create_table::Input,
    token: Option<String>,
    place: Place,
    import: Import,
}

impl Input {
    pub(super) fn parse(body: &[u8]) -> Result<Self, ApiError> {
        let it: Members = parse(body)?;
        let mut violations = Violations::new();
        check_token(&mut violations, it.token.as_deref());
        let source = violations.required("s3BucketSource", it.source);
        let place =
            source.and_then(|it| it.check(&mut violations, "s3BucketSource.", "s3KeyPrefix"));
        let format = violations.required("inputFormat", it.format);
        let format = violations.choice("inputFormat", format.as_deref());
        let csv = it.options.and_then(|Options(csv)| csv).map(|csv| csv.check(&mut violations));
        let compression = violations.choice("inputCompressionType", it.compression.as_deref());
        let Some(parameters) = violations.required("tableCreationParameters", it.table) else {
            return Err(violations.into_error());
        };
        let table = parameters.check(violations)?;

        let names = csv.iter().flat_map(|csv| csv.header.iter().flatten());
        if names.map(String::len).sum::<usize>() > HEADER_BYTES {
            return Err(invalid_request(format!("HeaderList has more than {HEADER_BYTES} bytes.")));
        }
        let has_options = csv.is_some();
        let format = match format.expect("an absent format is a violation") {
            Format::Csv => InputFormat::Csv(csv.unwrap_or_default()),
            Format::DynamoDbJson => InputFormat::DynamoDbJson,
            Format::Ion => InputFormat::Ion,
        };
        if has_options && !matches!(format, InputFormat::Csv(_)) {
            let name = format.name();
            return Err(invalid_request(format!(
                "Unsupported InputFormatOptions for the given input format: {name}."
            )));
        }
        let place = place.expect("an absent bucket is a violation");
        check_folders("S3KeyPrefix", place.folder())?;
        let import = Import { format, compression: compression.unwrap_or_default() };
        Ok(Self { table, token: it.token, place, import })
    }

    pub(crate) fn table(&self) -> &TableReference {
        self.table.table()
    }

    pub(super) fn validate(
        &self,
        service: &ServiceInfo,
        occasion: Occasion,
    ) -> Result<JobCommand, ApiError> {
        let Occasion { tag, random, partitions, requester, .. } = occasion;
        Ok(JobCommand::Import {
            new: NewJob { token: self.token.clone(), requester, place: self.place.clone(), tag },
            table: self.table.clone().new_table(service, random, partitions)?.into(),
            import: self.import.clone(),
        })
    }
}

pub(super) fn refused(refusal: &Refusal) -> ApiError {
    if *refusal == JobRefusal::Conflict.into() {
        ApiError::import_conflict()
    } else if let Refusal::TableInUse { name, .. } = refusal {
        create_table::already_exists(name)
    } else {
        create_table::refused(refusal)
    }
}

/// Checks an item of an import as PutItem does, and returns its place and its stored form. Such a table has no local index.
///
/// # Errors
/// What PutItem would answer.
pub fn checked_item(
    table: &TableDescription,
    item: &Item,
) -> Result<(Location, BinaryItem), ApiError> {
    let size = item.size();
    if !size.is_allowed() {
        return Err(ApiError::validation("Item size has exceeded the maximum allowed size"));
    }
    let key = keys::of_item(item, &table.key_schema)?;
    index_keys::check_put(table, item)?;
    Ok((key.location(&table.hash_secret), BinaryItem::new(item, size)))
}
