//! Errors for clients, as another node made them.

use bytes::Bytes;
use prost::Message;
use stator_model::{Access, Exceeded, ItemView as _, binary};
use stator_protocol::{ApiError, ErrorCode, ThrottlingReason};

use super::Error;

#[derive(Clone, PartialEq, Message)]
pub(super) struct RefusalMessage {
    #[prost(uint32, tag = "1")]
    code: u32,
    #[prost(string, optional, tag = "2")]
    message: Option<String>,
    #[prost(bytes = "bytes", optional, tag = "3")]
    item: Option<Bytes>,
    /// The resource that throttles.
    #[prost(string, optional, tag = "4")]
    throttled: Option<String>,
    /// Why. Older nodes throttle only writes, and send none.
    #[prost(string, optional, tag = "5")]
    reason: Option<String>,
    /// Only in the answer to a prepare whose transaction was admitted as a whole.
    #[prost(uint32, tag = "6")]
    unpaid_halves: u32,
}

/// The codes by their numbers, counted from 1.
const CODES: [ErrorCode; 41] = [
    ErrorCode::ValidationException,
    ErrorCode::SerializationException,
    ErrorCode::UnknownOperationException,
    ErrorCode::MissingAuthenticationTokenException,
    ErrorCode::IncompleteSignatureException,
    ErrorCode::InvalidSignatureException,
    ErrorCode::AccessDeniedException,
    ErrorCode::ResourceNotFoundException,
    ErrorCode::TableNotFoundException,
    ErrorCode::ResourceInUseException,
    ErrorCode::LimitExceededException,
    ErrorCode::ConditionalCheckFailedException,
    ErrorCode::ItemCollectionSizeLimitExceededException,
    ErrorCode::ProvisionedThroughputExceededException,
    ErrorCode::ThrottlingException,
    ErrorCode::InternalServerError,
    ErrorCode::ServiceUnavailable,
    ErrorCode::UnrecognizedClientException,
    ErrorCode::ExpiredIteratorException,
    ErrorCode::TrimmedDataAccessException,
    ErrorCode::ObjectNotFoundException,
    ErrorCode::TableInUseException,
    ErrorCode::TableAlreadyExistsException,
    ErrorCode::BackupNotFoundException,
    ErrorCode::BackupInUseException,
    ErrorCode::PointInTimeRecoveryUnavailableException,
    ErrorCode::InvalidRestoreTimeException,
    ErrorCode::InvalidExportTimeException,
    ErrorCode::ExportNotFoundException,
    ErrorCode::ExportConflictException,
    ErrorCode::ImportNotFoundException,
    ErrorCode::ImportConflictException,
    ErrorCode::TransactionConflictException,
    ErrorCode::TransactionCanceledException,
    ErrorCode::TransactionInProgressException,
    ErrorCode::IdempotentParameterMismatchException,
    ErrorCode::DuplicateItemException,
    ErrorCode::ExpiredTokenException,
    ErrorCode::PolicyNotFoundException,
    ErrorCode::GlobalTableNotFoundException,
    ErrorCode::InvalidParameterException,
];

/// A number that no code loses when the catalogue grows.
const fn number(code: ErrorCode) -> u32 {
    match code {
        ErrorCode::ValidationException => 1,
        ErrorCode::SerializationException => 2,
        ErrorCode::UnknownOperationException => 3,
        ErrorCode::MissingAuthenticationTokenException => 4,
        ErrorCode::IncompleteSignatureException => 5,
        ErrorCode::InvalidSignatureException => 6,
        ErrorCode::AccessDeniedException => 7,
        ErrorCode::ResourceNotFoundException => 8,
        ErrorCode::TableNotFoundException => 9,
        ErrorCode::ResourceInUseException => 10,
        ErrorCode::LimitExceededException => 11,
        ErrorCode::ConditionalCheckFailedException => 12,
        ErrorCode::ItemCollectionSizeLimitExceededException => 13,
        ErrorCode::ProvisionedThroughputExceededException => 14,
        ErrorCode::ThrottlingException => 15,
        ErrorCode::InternalServerError => 16,
        ErrorCode::ServiceUnavailable => 17,
        ErrorCode::UnrecognizedClientException => 18,
        ErrorCode::ExpiredIteratorException => 19,
        ErrorCode::TrimmedDataAccessException => 20,
        ErrorCode::ObjectNotFoundException => 21,
        ErrorCode::TableInUseException => 22,
        ErrorCode::TableAlreadyExistsException => 23,
        ErrorCode::BackupNotFoundException => 24,
        ErrorCode::BackupInUseException => 25,
        ErrorCode::PointInTimeRecoveryUnavailableException => 26,
        ErrorCode::InvalidRestoreTimeException => 27,
        ErrorCode::InvalidExportTimeException => 28,
        ErrorCode::ExportNotFoundException => 29,
        ErrorCode::ExportConflictException => 30,
        ErrorCode::ImportNotFoundException => 31,
        ErrorCode::ImportConflictException => 32,
        ErrorCode::TransactionConflictException => 33,
        ErrorCode::TransactionCanceledException => 34,
        ErrorCode::TransactionInProgressException => 35,
        ErrorCode::IdempotentParameterMismatchException => 36,
        ErrorCode::DuplicateItemException => 37,
        ErrorCode::ExpiredTokenException => 38,
        ErrorCode::PolicyNotFoundException => 39,
        ErrorCode::GlobalTableNotFoundException => 40,
        ErrorCode::InvalidParameterException => 41,
    }
}

pub(super) fn message(error: &ApiError) -> RefusalMessage {
    let bytes = |item: &stator_model::Item| {
        let mut bytes = Vec::new();
        item.put_binary(&mut bytes);
        bytes.into()
    };
    RefusalMessage {
        code: number(error.code()),
        message: error.message().map(str::to_owned),
        item: error.item().map(bytes),
        throttled: error.throttling_reason().map(|it| it.resource.clone()),
        reason: error.throttling_reason().map(|it| it.reason.clone()),
        unpaid_halves: error.unpaid_halves(),
    }
}

/// The error of a message, which has an item only if one may be shown.
pub(super) fn error(message: RefusalMessage, may_show: bool) -> Result<ApiError, Error> {
    let code = CODES.into_iter().find(|code| number(*code) == message.code);
    let code = code.ok_or(Error::Field("code"))?;
    let shows = may_show && code == ErrorCode::ConditionalCheckFailedException;
    if message.item.is_some() && !shows {
        return Err(Error::Field("item"));
    }
    let reason = message.throttled.map(|resource| match message.reason {
        Some(reason) => ThrottlingReason { reason, resource },
        None if code == ErrorCode::ThrottlingException => {
            ThrottlingReason::new(resource, Access::Write, Exceeded::KeyRange)
        }
        None => ThrottlingReason::new(resource, Access::Write, Exceeded::Provisioned),
    });
    let item = message.item.map(binary::parse_attributes).transpose();
    let item = item.map_err(|source| Error::Attributes { field: "item", source })?;
    let mut error = ApiError::from_parts(code, message.message, item, reason);
    error.set_unpaid_halves(message.unpaid_halves);
    if error.throttling_reason().is_some() && !error.is_throttled() {
        return Err(Error::Field("throttled"));
    }
    Ok(error)
}

#[cfg(test)]
mod tests {
    use stator_model::Billing;

    use super::*;

    #[test]
    fn every_code_has_a_number_of_its_own_and_comes_back() {
        for (at, code) in (1..).zip(CODES) {
            assert_eq!(number(code), at);
            let sent = ApiError::from_parts(code, Some("text".to_owned()), None, None);
            assert_eq!(error(message(&sent), false), Ok(sent));
        }
        let throttled = ApiError::throttled(
            Billing::PayPerRequest,
            ("music", Some("by-artist")),
            Access::Write,
            Exceeded::KeyRange,
        );
        let older = RefusalMessage { reason: None, ..message(&throttled) };
        assert_eq!(error(older, false), Ok(throttled.clone()));
        assert_eq!(error(message(&throttled), false), Ok(throttled.clone()));
        let wrong = RefusalMessage { code: 1, ..message(&throttled) };
        assert_eq!(error(wrong, false), Err(Error::Field("throttled")));
        for code in [0, 99] {
            let unknown = RefusalMessage { code, ..RefusalMessage::default() };
            assert_eq!(error(unknown, false), Err(Error::Field("code")));
        }
    }
}
