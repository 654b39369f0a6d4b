//! The four operations on a table's destinations in Kinesis ("EnableKinesisStreamingDestination" and the others, API reference).

use serde::de::MapAccess;
use stator_catalog::{Catalog, Command, KinesisChange, Refusal, TriggerCommand, TriggerRefusal};
use stator_model::trigger::{KinesisDestination, KinesisState, Precision};
use stator_protocol::{ApiError, JsonKind, JsonWriter, Scope, Shape, parse, read_members};

use crate::constraint::Violations;
use crate::options::Choice;
use crate::table::{ARN_CHARS, loaded};
use crate::{Reply, ServiceInfo, TableReference, refusal};

const PRECISION: &str = "ApproximateCreationDateTimePrecision";
const ENABLE: &str = "EnableKinesisStreamingConfiguration";
const UPDATE: &str = "UpdateKinesisStreamingConfiguration";
/// The service says "enable" for all three.
const WRONG_STATE: &str = "Table is not in a valid state to enable Kinesis Streaming Destination: ";
const NO_UPDATE: &str = "Streaming destination cannot be updated with given parameters: ";

/// An operation that changes a destination.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum KinesisOperation {
    /// EnableKinesisStreamingDestination.
    Enable,
    /// UpdateKinesisStreamingDestination.
    Update,
    /// DisableKinesisStreamingDestination.
    Disable,
}

impl Choice for Precision {
    const WORDS: &[(&str, Self)] =
        &[("MILLISECOND", Self::Millisecond), ("MICROSECOND", Self::Microsecond)];
}

#[derive(Default)]
struct Members {
    table: Option<String>,
    stream: Option<String>,
    enable: Option<Configuration>,
    update: Option<Configuration>,
}

impl Shape for Members {
    fn mismatch(found: JsonKind) -> String {
        found.instead_of_structure("KinesisStreamingDestinationInput")
    }

    fn from_object<'de, A: MapAccess<'de>>(object: A, scope: &Scope) -> Result<Self, A::Error> {
        let mut it = Self::default();
        read_members(object, scope, |name, member| match name {
            "TableName" => member.set(&mut it.table),
            "StreamArn" => member.set(&mut it.stream),
            ENABLE => member.set(&mut it.enable),
            UPDATE => member.set(&mut it.update),
            _ => member.ignore(),
        })?;
        Ok(it)
    }
}

#[derive(Default)]
struct Configuration(Option<String>);

impl Shape for Configuration {
    fn mismatch(found: JsonKind) -> String {
        found.instead_of_structure("KinesisStreamingConfiguration")
    }

    fn from_object<'de, A: MapAccess<'de>>(object: A, scope: &Scope) -> Result<Self, A::Error> {
        let mut it = Self::default();
        read_members(object, scope, |name, member| match name {
            PRECISION => member.set(&mut it.0),
            _ => member.ignore(),
        })?;
        Ok(it)
    }
}

/// A request to change a destination, checked.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Change {
    pub(crate) operation: KinesisOperation,
    pub(crate) table: TableReference,
    stream: String,
    /// An update has one.
    precision: Option<Precision>,
}

impl Change {
    pub(crate) fn parse(operation: KinesisOperation, body: &[u8]) -> Result<Self, ApiError> {
        let it: Members = parse(body)?;
        let table = TableReference::of_tables(it.table)?;
        let mut violations = Violations::new();
        let stream = violations.required("streamArn", it.stream);
        stream.iter().for_each(|arn| violations.length("streamArn", arn, 37, ARN_CHARS));
        let (path, given) = match operation {
            KinesisOperation::Update => ("updateKinesisStreamingConfiguration", it.update),
            KinesisOperation::Enable | KinesisOperation::Disable => {
                ("enableKinesisStreamingConfiguration", it.enable)
            }
        };
        let path = format!("{path}.approximateCreationDateTimePrecision");
        let precision = violations.choice(path, given.and_then(|it| it.0).as_deref());
        violations.finish()?;
        match (operation, precision) {
            (KinesisOperation::Update, None) => Err(ApiError::validation(format!(
                "{NO_UPDATE}{UPDATE} cannot be null or contain only null values"
            ))),
            (KinesisOperation::Disable, Some(_)) => Err(ApiError::validation(format!(
                "{ENABLE} cannot be given to DisableKinesisStreamingDestination"
            ))),
            _ => Ok(Self { operation, table, stream: stream.unwrap_or_default(), precision }),
        }
    }

    /// The ARN of the stream, if it is to be enabled: the node has to find out whether it can be used.
    pub fn to_enable(&self) -> Option<&str> {
        (self.operation == KinesisOperation::Enable).then_some(&self.stream)
    }

    /// Makes this a command of the catalog. `problem` is why a stream that is to be enabled cannot be used.
    ///
    /// # Errors
    /// For the ARN of a table elsewhere.
    pub fn validate(
        &self,
        service: &ServiceInfo,
        problem: Option<String>,
    ) -> Result<Command, ApiError> {
        let change = match self.operation {
            KinesisOperation::Enable => {
                KinesisChange::Enable { precision: self.precision, problem }
            }
            KinesisOperation::Update => KinesisChange::Update(self.precision.unwrap_or_default()),
            KinesisOperation::Disable => KinesisChange::Disable,
        };
        let (table, stream) = (self.table.local_name(service)?.to_owned(), self.stream.clone());
        Ok(Command::Trigger(TriggerCommand::Kinesis { table, stream, change }))
    }

    pub(crate) fn refused(&self, refusal: &Refusal) -> ApiError {
        let Refusal::Trigger(refusal) = refusal else { return refusal::error(refusal) };
        let (stream, table) = (&self.stream, self.table.name());
        ApiError::validation(match refusal {
            TriggerRefusal::Live => format!(
                "{WRONG_STATE}EnableKinesisStreamingDestination must be DISABLED or ENABLE_FAILED to perform ENABLE operation."
            ),
            TriggerRefusal::NotActive => {
                let verb =
                    if self.operation == KinesisOperation::Update { "UPDATE" } else { "DISABLE" };
                format!(
                    "{WRONG_STATE}KinesisStreamingDestination must be ACTIVE to perform {verb} operation."
                )
            }
            TriggerRefusal::NoDestination => format!(
                "{WRONG_STATE}No streaming destination with streamArn: {stream} found for table with tableName: {table}"
            ),
            TriggerRefusal::SamePrecision => {
                let precision = word(self.precision.unwrap_or_default());
                format!("{NO_UPDATE}Precision is already set to the desired value of {precision}")
            }
            TriggerRefusal::Stale
            | TriggerRefusal::OtherTable(_)
            | TriggerRefusal::NoStream(_)
            | TriggerRefusal::TooMany
            | TriggerRefusal::TooManyWait => {
                return ApiError::internal();
            }
        })
    }

    pub(crate) fn reply(&self) -> Reply {
        let (status, member) = match self.operation {
            KinesisOperation::Enable => ("ENABLING", Some(ENABLE)),
            KinesisOperation::Update => ("UPDATING", Some(UPDATE)),
            KinesisOperation::Disable => ("DISABLING", None),
        };
        Reply::object(|body| {
            body.member("TableName").text(self.table.name());
            body.member("StreamArn").text(&self.stream);
            body.member("DestinationStatus").text(status);
            if let Some(member) = member {
                body.member(member).object(|it| write_precision(it, self.precision));
            }
        })
    }
}

/// A DescribeKinesisStreamingDestination, checked.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Describe(pub(crate) TableReference);

impl Describe {
    pub(crate) fn parse(body: &[u8]) -> Result<Self, ApiError> {
        Ok(Self(TableReference::of_tables(parse::<Members>(body)?.table)?))
    }

    pub(crate) fn reply(
        &self,
        catalog: &Catalog,
        service: &ServiceInfo,
    ) -> Result<Reply, ApiError> {
        let table = loaded(catalog, self.0.local_name(service)?);
        let table = table.ok_or_else(|| ApiError::named_table_not_found(self.0.name()))?;
        let describe = |it: &mut JsonWriter, destination: &KinesisDestination| {
            it.member("StreamArn").text(&destination.stream);
            it.member("DestinationStatus").text(match &destination.state {
                KinesisState::Live(since) if catalog.runs_under(table.id, *since) => "ACTIVE",
                KinesisState::Live(_) => "ENABLING",
                KinesisState::Disabled => "DISABLED",
                KinesisState::Failed(_) => "ENABLE_FAILED",
            });
            if let KinesisState::Failed(why) = &destination.state {
                it.member("DestinationStatusDescription").text(why);
            }
            write_precision(it, destination.precision);
        };
        Ok(Reply::object(|body| {
            body.member("TableName").text(&table.name);
            body.member("KinesisDataStreamDestinations").array(|list| {
                table.triggers.kinesis.iter().for_each(|one| list.object(|it| describe(it, one)));
            });
        }))
    }
}

fn write_precision(object: &mut JsonWriter, precision: Option<Precision>) {
    precision.into_iter().for_each(|it| object.member(PRECISION).text(word(it)));
}

fn word(precision: Precision) -> &'static str {
    Precision::WORDS.iter().find(|(_, it)| *it == precision).map_or("", |(word, _)| word)
}
