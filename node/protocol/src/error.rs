//! The errors that a client sees: each with its texts, in one place.

use std::borrow::Cow;
use std::fmt;

use stator_model::{Item, ItemView};

use self::code::TextKey;
use crate::JsonWriter;

mod backups;
mod code;
mod throttled;
mod transactions;
mod transfer;

pub use code::ErrorCode;

pub use throttled::ThrottlingReason;

/// An error as the client gets it. What the log says is another matter.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ApiError {
    code: ErrorCode,
    message: Option<Cow<'static, str>>,
    detail: Option<Box<Detail>>,
    /// What throttles the request.
    reason: Option<Box<ThrottlingReason>>,
    /// See [`Self::unpaid_halves`].
    unpaid_halves: u32,
}

/// What an error shows beside its message.
#[derive(Clone, Debug, PartialEq, Eq)]
enum Detail {
    /// The item that a failed condition looked at, if the request wants to see it.
    Item(Item),
    /// For each action of a transaction, why it was cancelled.
    Reasons(Vec<Option<ApiError>>),
}

/// A message: a text of the service, or one made from it.
type Message = Cow<'static, str>;

impl ApiError {
    fn new(code: ErrorCode, message: impl Into<Message>) -> Self {
        Self { message: Some(message.into()), ..Self::without_message(code) }
    }

    const fn without_message(code: ErrorCode) -> Self {
        Self { code, message: None, detail: None, reason: None, unpaid_halves: 0 }
    }

    /// A request that the service's rules refuse.
    pub fn validation(message: impl Into<Message>) -> Self {
        Self::new(ErrorCode::ValidationException, message)
    }

    /// A request that the rules of the Resource Groups Tagging API refuse.
    pub fn invalid_parameter(message: impl Into<Message>) -> Self {
        Self::new(ErrorCode::InvalidParameterException, message)
    }

    /// A JSON value of the wrong kind.
    pub fn serialization(message: impl Into<Message>) -> Self {
        Self::new(ErrorCode::SerializationException, message)
    }

    /// A body that is not JSON: the one SerializationException without a message.
    pub const fn unparsable() -> Self {
        Self::without_message(ErrorCode::SerializationException)
    }

    /// A target that the API has never had.
    pub const fn unknown_operation() -> Self {
        Self::without_message(ErrorCode::UnknownOperationException)
    }

    /// No credentials.
    pub fn missing_authentication_token() -> Self {
        let message = "Request is missing Authentication Token";
        Self::new(ErrorCode::MissingAuthenticationTokenException, message)
    }

    /// Credentials with parts missing.
    pub fn incomplete_signature(message: impl Into<Message>) -> Self {
        Self::new(ErrorCode::IncompleteSignatureException, message)
    }

    /// Credentials in the header and in the query string.
    pub const fn credentials_twice() -> Self {
        Self::without_message(ErrorCode::InvalidSignatureException)
    }

    /// Credentials that contradict the request that they are for.
    pub fn invalid_signature(message: impl Into<Message>) -> Self {
        Self::new(ErrorCode::InvalidSignatureException, message)
    }

    /// A signature that the holder of the access key did not make, or not of this request.
    pub fn signature_mismatch() -> Self {
        Self::invalid_signature(
            "The request signature we calculated does not match the signature you provided. Check your \
             AWS Secret Access Key and signing method. Consult the service documentation for details.",
        )
    }

    /// An unknown access key, or a session that was never opened.
    pub fn unrecognized_client() -> Self {
        let message = "The security token included in the request is invalid.";
        Self::new(ErrorCode::UnrecognizedClientException, message)
    }

    /// Temporary credentials whose time is over.
    pub fn expired_token() -> Self {
        let message = "The security token included in the request is expired";
        Self::new(ErrorCode::ExpiredTokenException, message)
    }

    /// No resource policy, or not the revision that was expected: `detail` says which.
    pub fn policy_not_found(detail: &str) -> Self {
        let message =
            format!("Resource-based policy not found for the provided ResourceArn: {detail}");
        Self::new(ErrorCode::PolicyNotFoundException, message)
    }

    /// No such table, or one that does not serve yet or any more: what operations on items answer.
    pub fn table_not_found() -> Self {
        Self::new(ErrorCode::ResourceNotFoundException, "Requested resource not found")
    }

    /// No such target or policy of auto-scaling.
    pub fn object_not_found(message: impl Into<Message>) -> Self {
        Self::new(ErrorCode::ObjectNotFoundException, message)
    }

    /// No such table: what operations on tables answer.
    pub fn named_table_not_found(name: &str) -> Self {
        let message = format!("Requested resource not found: Table: {name} not found");
        Self::new(ErrorCode::ResourceNotFoundException, message)
    }

    /// No such table: what operations answer that name it by its ARN.
    pub fn resource_not_found(arn: &str) -> Self {
        let message = format!("Requested resource not found: ResourceArn: {arn} not found");
        Self::new(ErrorCode::ResourceNotFoundException, message)
    }

    /// No such global table of version 2017.11.29. The operations differ in how the text begins.
    pub fn global_table_not_found(beginning: &str, name: &str) -> Self {
        let message = format!("{beginning}Global table with name: '{name}' does not exist.");
        Self::new(ErrorCode::GlobalTableNotFoundException, message)
    }

    /// No such table, or one without replicas: what operations on the auto-scaling of replicas answer.
    pub fn replicas_not_found(name: &str) -> Self {
        Self {
            code: ErrorCode::ResourceNotFoundException,
            ..Self::global_table_not_found("", name)
        }
    }

    /// No such index of a table that is there.
    pub fn index_not_found(name: &str, table: &str) -> Self {
        let message = format!("Requested resource not found: Index {name} for table {table}");
        Self::new(ErrorCode::ResourceNotFoundException, message)
    }

    /// No such stream: what DescribeStream answers.
    pub fn stream_not_found(arn: &str) -> Self {
        let message = format!("Requested resource not found: Stream: {arn} not found");
        Self::new(ErrorCode::ResourceNotFoundException, message)
    }

    /// No such stream: what operations on its shards answer.
    pub fn stream_is_gone() -> Self {
        let message = "Requested resource not found: Stream does not exist";
        Self::new(ErrorCode::ResourceNotFoundException, message)
    }

    /// No such shard, or not any more.
    pub fn shard_is_gone() -> Self {
        let message = "Requested resource not found: Shard does not exist";
        Self::new(ErrorCode::ResourceNotFoundException, message)
    }

    /// A shard iterator that is too old.
    pub fn expired_iterator() -> Self {
        Self::new(ErrorCode::ExpiredIteratorException, "Shard iterator has expired")
    }

    /// A record that is gone.
    pub fn trimmed() -> Self {
        let message = "The data you are trying to access has been trimmed";
        Self::new(ErrorCode::TrimmedDataAccessException, message)
    }

    /// A table of another account.
    pub fn access_denied() -> Self {
        Self::new(ErrorCode::AccessDeniedException, "Access is denied")
    }

    /// The same with a reason that the service does not have.
    pub fn access_denied_because(message: impl Into<Message>) -> Self {
        Self::new(ErrorCode::AccessDeniedException, message)
    }

    /// A table in a state that forbids the operation.
    pub fn resource_in_use(message: impl Into<Message>) -> Self {
        Self::new(ErrorCode::ResourceInUseException, message)
    }

    /// Too many tables, or too many changes of tables at once.
    pub fn limit_exceeded(message: impl Into<Message>) -> Self {
        Self::new(ErrorCode::LimitExceededException, message)
    }

    /// A write whose condition does not hold. `item` is shown to the client as the one that it does not
    /// hold for.
    pub fn conditional_check_failed(item: Option<Item>) -> Self {
        let code = ErrorCode::ConditionalCheckFailedException;
        let message = Some("The conditional request failed".into());
        let detail = item.map(Detail::Item).map(Box::new);
        Self { message, detail, ..Self::without_message(code) }
    }

    /// An INSERT of a key that an item has.
    pub fn duplicate_item() -> Self {
        Self::new(ErrorCode::DuplicateItemException, "Duplicate primary key exists in table")
    }

    /// An item collection that would grow beyond its limit.
    pub fn collection_too_large() -> Self {
        Self::new(ErrorCode::ItemCollectionSizeLimitExceededException, "Collection size exceeded.")
    }

    /// The node failed. The message says nothing of how: that is for the log.
    pub fn internal() -> Self {
        Self::new(ErrorCode::InternalServerError, "Internal server error")
    }

    /// No replica can decode the item with this key.
    pub fn undecodable(key: &dyn ItemView) -> Self {
        let mut json = JsonWriter::new();
        json.item(key);
        let message = format!(
            "The item with the key {} is damaged on all replicas: delete it without a condition, and put it again",
            String::from_utf8_lossy(&json.into_bytes())
        );
        Self::new(ErrorCode::InternalServerError, message)
    }

    /// The node cannot answer now; trying again soon may work.
    pub fn unavailable() -> Self {
        let message = "The service is temporarily unable to handle the request; try again";
        Self::new(ErrorCode::ServiceUnavailable, message)
    }

    /// The node sends its clients to others, for this reason.
    pub fn node_unable(reason: &str) -> Self {
        let message = format!("This node cannot serve, for {reason}; try another");
        Self::new(ErrorCode::ServiceUnavailable, message)
    }

    /// Only a client that has closed just its sending side gets to see this.
    pub fn abandoned() -> Self {
        let message = "The request was not done: it had to wait, and its client has closed the \
                       connection; try again";
        Self::new(ErrorCode::ServiceUnavailable, message)
    }

    /// The node keeps what is left of its disk for itself. The service has no such error; SDKs try this
    /// one again, which is right once there is room again.
    pub fn disk_full() -> Self {
        let message = "The disk of this node is nearly full: it takes no new data until there is \
                       more space. Reads and deletes go on";
        Self::new(ErrorCode::ServiceUnavailable, message)
    }

    /// The same of the followers that a leader needs.
    pub fn quorum_full() -> Self {
        let message = "Too many nodes of this partition are down or have a disk that is nearly full: \
                       it takes no new data until there is more space. Reads go on, and so do deletes \
                       until such a disk is completely full";
        Self::new(ErrorCode::ServiceUnavailable, message)
    }

    /// The error that another node sends: that with this code, this message, this item and this reason.
    pub fn from_parts(
        code: ErrorCode,
        message: Option<String>,
        item: Option<Item>,
        reason: Option<ThrottlingReason>,
    ) -> Self {
        Self {
            code,
            message: message.map(Cow::Owned),
            detail: item.map(Detail::Item).map(Box::new),
            reason: reason.map(Box::new),
            unpaid_halves: 0,
        }
    }

    /// Which error.
    pub const fn code(&self) -> ErrorCode {
        self.code
    }

    /// The HTTP status.
    pub const fn status(&self) -> u16 {
        self.code.status()
    }

    /// Whether SDKs send the request again by themselves.
    pub const fn is_retryable(&self) -> bool {
        self.code.is_retryable()
    }

    /// The message, if there is one.
    pub fn message(&self) -> Option<&str> {
        self.message.as_deref()
    }

    /// The item that a failed condition looked at, if the client is to see it.
    pub fn item(&self) -> Option<&Item> {
        match self.detail.as_deref() {
            Some(Detail::Item(item)) => Some(item),
            Some(Detail::Reasons(_)) | None => None,
        }
    }

    /// The body of the answer: `{"__type":"<prefix>#<name>","message":"…"}`, and the `Item` of a condition
    /// that failed, the `CancellationReasons` of a transaction, or the `ThrottlingReasons` of a request that has to wait.
    pub fn to_body(&self) -> Vec<u8> {
        let mut writer = JsonWriter::new();
        writer.object(|body| {
            body.member("__type").text(&format!("{}#{}", self.code.prefix(), self.code.name()));
            let key = match self.code.text_key() {
                TextKey::Lower => Some("message"),
                TextKey::Upper => Some("Message"),
                TextKey::None => None,
            };
            if let (Some(key), Some(message)) = (key, &self.message) {
                body.member(key).text(message);
            }
            if let Some(item) = self.item() {
                body.member("Item").item(item);
            }
            self.write_cancellation_reasons(body);
            self.write_reasons(body);
        });
        writer.into_bytes()
    }
}

impl fmt::Display for ApiError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.message {
            Some(message) => write!(f, "{}: {message}", self.code.name()),
            None => f.write_str(self.code.name()),
        }
    }
}

impl std::error::Error for ApiError {}

#[cfg(test)]
mod tests {
    use stator_model::{Access, Billing, Exceeded};

    use stator_model::AttributeValue;

    use super::*;

    fn body(error: &ApiError) -> String {
        String::from_utf8(error.to_body()).unwrap()
    }

    // Rule: wire.error-body
    #[test]
    fn bodies_have_the_prefix_and_text_key_of_their_error() {
        let validation = ApiError::validation("a \"quoted\" text");
        assert_eq!(
            body(&validation),
            r#"{"__type":"com.amazon.coral.validate#ValidationException","message":"a \"quoted\" text"}"#
        );
        assert_eq!(
            body(&ApiError::serialization("Unexpected field type")),
            r#"{"__type":"com.amazon.coral.service#SerializationException","Message":"Unexpected field type"}"#
        );
        assert_eq!(
            body(&ApiError::unparsable()),
            r#"{"__type":"com.amazon.coral.service#SerializationException"}"#
        );
        assert_eq!(
            body(&ApiError::unknown_operation()),
            r#"{"__type":"com.amazon.coral.service#UnknownOperationException"}"#
        );
        assert_eq!(
            body(&ApiError::named_table_not_found("t")),
            r#"{"__type":"com.amazonaws.dynamodb.v20120810#ResourceNotFoundException","message":"Requested resource not found: Table: t not found"}"#
        );
    }

    #[test]
    fn a_failed_condition_shows_the_item_if_there_is_one_to_show() {
        let failed = ApiError::conditional_check_failed(None);
        let start = r#"{"__type":"com.amazonaws.dynamodb.v20120810#ConditionalCheckFailedException","message":"The conditional request failed""#;
        assert_eq!(body(&failed), format!("{start}}}"));
        assert_eq!((failed.status(), failed.is_retryable()), (400, false));
        let item = vec![("k".to_owned(), AttributeValue::Bool(true))];
        let failed = ApiError::conditional_check_failed(Item::from_pairs(item).ok());
        assert_eq!(body(&failed), format!(r#"{start},"Item":{{"k":{{"BOOL":true}}}}}}"#));
    }

    #[test]
    fn only_what_may_pass_is_retryable() {
        assert_eq!(
            (ApiError::internal().status(), ApiError::internal().is_retryable()),
            (500, true)
        );
        assert_eq!(
            (ApiError::unavailable().status(), ApiError::unavailable().is_retryable()),
            (503, true)
        );
        let throttled = ApiError::throttled(
            Billing::PayPerRequest,
            ("music", None),
            Access::Write,
            Exceeded::KeyRange,
        );
        assert_eq!((throttled.status(), throttled.is_retryable()), (400, true));
        assert_eq!(throttled.code(), ErrorCode::ThrottlingException);
        assert!(body(&throttled).starts_with(
            r#"{"__type":"com.amazon.coral.availability#ThrottlingException","message":"Through"#
        ));
        let refused = ApiError::table_not_found();
        assert_eq!((refused.status(), refused.is_retryable()), (400, false));
    }

    // Rule: wire.throttling-reasons
    #[test]
    fn a_write_that_has_to_wait_is_told_for_what() {
        let arn = |resource: &str| format!("arn:{resource}");
        let table = ApiError::throttled(
            Billing::PayPerRequest,
            ("music", None),
            Access::Write,
            Exceeded::KeyRange,
        )
        .with_arns(arn);
        assert!(body(&table).ends_with(
            r#","throttlingReasons":[{"reason":"TableWriteKeyRangeThroughputExceeded","resource":"arn:table/music"}]}"#
        ));
        let billing = Billing::Provisioned { read: 1, write: 1 };
        let index = ApiError::throttled(
            billing,
            ("music", Some("by-a")),
            Access::Write,
            Exceeded::Provisioned,
        );
        assert!(body(&index.with_arns(arn)).ends_with(
            r#","ThrottlingReasons":[{"reason":"IndexWriteProvisionedThroughputExceeded","resource":"arn:table/music/index/by-a"}]}"#
        ));
    }
}
