//! A table of queues, with a sparse global index of the jobs that are open.

use crate::dynamo::{Session, ask};
use crate::error::Result;

pub(super) const JOBS: &str = "jobs";
pub(super) const OPEN_JOBS: &str = "open-jobs";

pub(super) fn create_table(session: &mut Session) -> Result<()> {
    let attribute =
        |name, kind| format!(r#"{{"AttributeName":"{name}","AttributeType":"{kind}"}}"#);
    let attributes =
        [attribute("pk", "S"), attribute("sk", "N"), attribute("opened", "S")].join(",");
    let schema = |hash| {
        format!(
            r#""KeySchema":[{{"AttributeName":"{hash}","KeyType":"HASH"}},{{"AttributeName":"sk","KeyType":"RANGE"}}]"#
        )
    };
    let projection = r#""Projection":{"ProjectionType":"ALL"}"#;
    let index = format!(r#"{{"IndexName":"{OPEN_JOBS}",{},{projection}}}"#, schema("opened"));
    let members = format!(
        r#""TableName":"{JOBS}","BillingMode":"PAY_PER_REQUEST","AttributeDefinitions":[{attributes}],{},"GlobalSecondaryIndexes":[{index}]"#,
        schema("pk")
    );
    ask(session, "CreateTable", &members)?;
    session.until_active(JOBS)
}

/// The jobs under one partition key.
#[derive(Clone, Copy)]
pub(super) struct Queue<'a> {
    pub(super) name: &'a str,
    /// Whether the sort keys of later jobs are higher.
    pub(super) is_ascending: bool,
}

impl Queue<'_> {
    fn key_members(self, job: usize) -> String {
        let sign = if self.is_ascending { "" } else { "-" };
        format!(r#""pk":{{"S":"{}"}},"sk":{{"N":"{sign}{}"}}"#, self.name, job + 1)
    }

    /// The member `Key` of a request.
    pub(super) fn key(self, job: usize) -> String {
        format!(r#""Key":{{{}}}"#, self.key_members(job))
    }

    /// The member `Item` of a request.
    pub(super) fn item(self, job: usize) -> String {
        let token = super::batches::token(job, 100);
        format!(r#""Item":{{{},"opened":{{"S":"{}"}},{token}}}"#, self.key_members(job), self.name)
    }

    /// The members of a Query for the oldest jobs.
    pub(super) fn head(self, is_of_index: bool, jobs: usize) -> String {
        let Self { name, is_ascending } = self;
        let (index, hash) = match is_of_index {
            true => (format!(r#""IndexName":"{OPEN_JOBS}","#), "opened"),
            false => (String::new(), "pk"),
        };
        format!(
            r#""TableName":"{JOBS}",{index}"Limit":{jobs},"ScanIndexForward":{is_ascending},"KeyConditionExpression":"{hash} = :q","ExpressionAttributeValues":{{":q":{{"S":"{name}"}}}}"#
        )
    }
}
