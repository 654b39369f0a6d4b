//! AWS JSON 1.0 as DynamoDB speaks it: requests in, replies and errors out.
//!
//! Owns the error catalogue, the JSON form of values, the texts for a JSON value of the wrong kind,
//! what the head of a request must look like, and which key signed it. Bytes come in and go out; this crate never
//! opens a socket, never reads a clock, never knows a table or an access key. It keeps nothing between requests.
//!
//! Bodies are untrusted: nothing here panics on them, recursion is bounded by the nesting limit of
//! values, and memory by the size of the body.

pub mod error;
pub mod head;
pub mod json_kind;
pub mod reply;
pub mod shape;
pub mod shown;
pub mod sidecar;
pub mod signature;
pub mod value;
pub mod writer;

pub use error::{ApiError, ErrorCode, ThrottlingReason};
pub use head::{ContentType, Credentials, Service, Target};
pub use json_kind::JsonKind;
pub use shape::{
    AnyList, AnyMap, Entries, Entry, Member, Moment, Scope, Shape, is_json, parse, read_members,
};
pub use value::{Attributes, ComparedValues, NamedValues, ValueError, WrittenKey};
pub use writer::JsonWriter;
