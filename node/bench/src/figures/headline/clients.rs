//! The same requests for both databases.

use std::net::SocketAddr;
use std::sync::LazyLock;

use crate::dynamo::{Session, TABLE, ask, must_be_ok};
use crate::error::{Error, Result};
use crate::postgres::Wire;

/// Items with one partition key.
const COLLECTION: u64 = 20;
const FIELDS: usize = 10;
const FIELD_BYTES: usize = 100;

/// Fields are random pieces of this, so that making them costs the client little. It fits the processor's cache, and is far larger
/// than a block that either database compresses.
static LETTERS: LazyLock<String> =
    LazyLock::new(|| std::iter::repeat_with(fastrand::lowercase).take(256 << 10).collect());

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Operation {
    Read,
    EventualRead,
    Query,
    Write,
}

pub(super) enum Client {
    Stator(SocketAddr, Box<Session>),
    Postgres { primary: Wire, any: Wire },
}

/// The members of an object. Each text is between `before` and `after`.
fn fields(before: &str, after: &str) -> String {
    let mut members = String::with_capacity(2 * FIELDS * FIELD_BYTES);
    for digit in ('0'..).take(FIELDS) {
        let start = fastrand::usize(..LETTERS.len() - FIELD_BYTES);
        let text = LETTERS.get(start..start + FIELD_BYTES).unwrap_or_default();
        members.extend(['"', 'f', digit]);
        members.extend(["\":", before, "\"", text, "\"", after, ","]);
    }
    members.pop();
    members
}

pub(super) fn create_sql_table(primary: SocketAddr) -> Result<()> {
    let mut wire = Wire::open(primary)?;
    wire.prepare("", "create table items (pk text, sk integer, item jsonb, primary key (pk, sk))")?;
    wire.execute("", &[]).map(drop)
}

pub(super) fn create_table(node: SocketAddr) -> Result<()> {
    let mut session = Session::open(node)?;
    let table = format!(
        r#""TableName":"{TABLE}","BillingMode":"PAY_PER_REQUEST",
        "KeySchema":[{{"AttributeName":"pk","KeyType":"HASH"}},{{"AttributeName":"sk","KeyType":"RANGE"}}],
        "AttributeDefinitions":[{{"AttributeName":"pk","AttributeType":"S"}},{{"AttributeName":"sk","AttributeType":"N"}}]"#
    );
    ask(&mut session, "CreateTable", &table)?;
    session.until_active(TABLE)
}

impl Client {
    pub(super) fn of_stator(node: SocketAddr) -> Result<Self> {
        Ok(Self::Stator(node, Box::new(Session::open(node)?)))
    }

    /// A node closes a connection that was idle for two minutes.
    pub(super) fn reconnect(&mut self) -> Result<()> {
        if let Self::Stator(node, _) = self {
            *self = Self::of_stator(*node)?;
        }
        Ok(())
    }

    /// Eventual reads go to `any`.
    pub(super) fn of_postgres(primary: SocketAddr, any: SocketAddr) -> Result<Self> {
        let (mut primary, mut any) = (Wire::open(primary)?, Wire::open(any)?);
        for wire in [&mut primary, &mut any] {
            wire.prepare("read", "select item from items where pk = $1 and sk = $2")?;
        }
        primary.prepare("query", "select item from items where pk = $1 order by sk")?;
        primary.prepare("write", "insert into items values ($1, $2, $3) on conflict (pk, sk) do update set item = excluded.item")?;
        Ok(Self::Postgres { primary, any })
    }

    /// Items are overwritten all the time, so only the size of a reply is checked.
    pub(super) fn call(&mut self, operation: Operation, item: u64) -> Result<()> {
        let (pk, sk) = (&*format!("user{}", item / COLLECTION), &*(item % COLLECTION).to_string());
        let bytes = match self {
            Self::Stator(_, session) => call_node(session, operation, pk, sk)?,
            Self::Postgres { primary, any } => match operation {
                Operation::Read => primary.execute("read", &[pk, sk])?,
                Operation::EventualRead => any.execute("read", &[pk, sk])?,
                Operation::Query => primary.execute("query", &[pk])?,
                Operation::Write => {
                    primary.execute("write", &[pk, sk, &format!("{{{}}}", fields("", ""))])?
                }
            },
        };
        let items = match operation {
            Operation::Read | Operation::EventualRead => 1,
            Operation::Query => COLLECTION,
            Operation::Write => 0,
        };
        if (bytes / (FIELDS * FIELD_BYTES)) as u64 >= items {
            Ok(())
        } else {
            Err(Error::MissingItems("a reply"))
        }
    }
}

fn call_node(session: &mut Session, operation: Operation, pk: &str, sk: &str) -> Result<usize> {
    let key = format!(r#""pk":{{"S":"{pk}"}},"sk":{{"N":"{sk}"}}"#);
    let (name, members) = match operation {
        Operation::Read => ("GetItem", format!(r#""ConsistentRead":true,"Key":{{{key}}}"#)),
        Operation::EventualRead => ("GetItem", format!(r#""Key":{{{key}}}"#)),
        Operation::Query => (
            "Query",
            format!(
                r#""ConsistentRead":true,"KeyConditionExpression":"pk = :pk","ExpressionAttributeValues":{{":pk":{{"S":"{pk}"}}}}"#
            ),
        ),
        Operation::Write => {
            ("PutItem", [r#""Item":{"#, &key, ",", &fields(r#"{"S":"#, "}"), "}"].concat())
        }
    };
    let request = session.requests.make(name, |body| {
        body.extend([r#""TableName":""#, TABLE, "\",", &members].concat().as_bytes())
    });
    let reply = session.connection.call(request)?;
    must_be_ok(name, &reply).map(|()| reply.body.len())
}
