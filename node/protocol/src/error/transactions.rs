//! The errors of transactions.

use super::{ApiError, Detail, ErrorCode};
use crate::JsonWriter;

/// The code of an action that was not the cause.
const NONE: &str = "None";

impl ApiError {
    /// A write of an item that a transaction holds.
    pub fn transaction_conflict() -> Self {
        Self::new(ErrorCode::TransactionConflictException, "Transaction is ongoing for the item")
    }

    /// Another request with this token is under way.
    pub fn transaction_in_progress() -> Self {
        let message = "The transaction with the given request token is already in progress";
        Self::new(ErrorCode::TransactionInProgressException, message)
    }

    /// The token has been used for other actions.
    pub fn token_mismatch() -> Self {
        let message = "Specified idempotent token was used with different request parameters \
                       within the idempotency window";
        Self::new(ErrorCode::IdempotentParameterMismatchException, message)
    }

    /// Nothing of a transaction was done. Each action has a reason or none, and each reason a [code](Self::reason_code).
    pub fn transaction_cancelled(reasons: Vec<Option<Self>>) -> Self {
        let codes: Vec<_> = reasons.iter().map(|reason| code_of(reason.as_ref())).collect();
        let message = format!(
            "Transaction cancelled, please refer cancellation reasons for specific reasons [{}]",
            codes.join(", ")
        );
        let detail = Some(Box::new(Detail::Reasons(reasons)));
        Self { detail, ..Self::new(ErrorCode::TransactionCanceledException, message) }
    }

    /// The reasons of a transaction that was cancelled; else none.
    pub fn cancellation_reasons(&self) -> &[Option<Self>] {
        match self.detail.as_deref() {
            Some(Detail::Reasons(reasons)) => reasons,
            Some(Detail::Item(_)) | None => &[],
        }
    }

    /// The half units that a refused action has cost, if its transaction pays for it. Clients do not see them.
    pub const fn unpaid_halves(&self) -> u32 {
        self.unpaid_halves
    }

    /// Sets [`Self::unpaid_halves`].
    pub const fn set_unpaid_halves(&mut self, halves: u32) {
        self.unpaid_halves = halves;
    }

    /// What this is called as the reason of an action; `None` if it fails the whole request instead.
    pub fn reason_code(&self) -> Option<&'static str> {
        const CODES: [(ErrorCode, &str); 7] = [
            (ErrorCode::ConditionalCheckFailedException, "ConditionalCheckFailed"),
            (ErrorCode::TransactionConflictException, "TransactionConflict"),
            (
                ErrorCode::ItemCollectionSizeLimitExceededException,
                "ItemCollectionSizeLimitExceeded",
            ),
            (ErrorCode::ProvisionedThroughputExceededException, "ProvisionedThroughputExceeded"),
            (ErrorCode::DuplicateItemException, "DuplicateItem"),
            (ErrorCode::ThrottlingException, "ThrottlingError"),
            (ErrorCode::ValidationException, "ValidationError"),
        ];
        CODES.iter().find(|(code, _)| *code == self.code).map(|(_, name)| *name)
    }

    /// What this is called as the error of one statement of a batch, where nothing fails the whole request.
    pub fn member_code(&self) -> &'static str {
        const CODES: [(ErrorCode, &str); 2] = [
            (ErrorCode::ResourceNotFoundException, "ResourceNotFound"),
            (ErrorCode::AccessDeniedException, "AccessDenied"),
        ];
        let other = || CODES.iter().find(|(code, _)| *code == self.code).map(|(_, name)| *name);
        self.reason_code().or_else(other).unwrap_or("InternalServerError")
    }

    pub(super) fn write_cancellation_reasons(&self, body: &mut JsonWriter) {
        let reasons = self.cancellation_reasons();
        if !reasons.is_empty() {
            body.member("CancellationReasons").array(|list| {
                reasons.iter().for_each(|reason| write_reason(reason.as_ref(), list));
            });
        }
    }
}

fn code_of(reason: Option<&ApiError>) -> &'static str {
    reason.and_then(ApiError::reason_code).unwrap_or(NONE)
}

fn write_reason(reason: Option<&ApiError>, list: &mut JsonWriter) {
    list.object(|members| {
        members.member("Code").text(code_of(reason));
        if let Some(message) = reason.and_then(ApiError::message) {
            members.member("Message").text(message);
        }
        if let Some(item) = reason.and_then(ApiError::item) {
            members.member("Item").item(item);
        }
    });
}
