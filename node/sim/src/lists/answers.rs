//! What answers to clients of lists go down as.

use serde_json::Value;
use stator_operation::Reply;
use stator_protocol::{ApiError, ErrorCode};

use super::bodies::BALANCE;
use super::{Ask, Fate, Form, Found, Key, Last, Lists, NUMBERS, SLOT, Way};
use crate::content::number_of;
use crate::linear::{Call, Moment};
use crate::violation::{Verdict, Violation, ensure};

/// After these nothing was done, and another try may do it.
const NOT_DONE: [ErrorCode; 4] = [
    ErrorCode::ResourceNotFoundException,
    ErrorCode::ServiceUnavailable,
    ErrorCode::ThrottlingException,
    ErrorCode::ProvisionedThroughputExceededException,
];

impl Lists {
    /// Notes the answer to a request, in tables with so many accounts. Returns what it says of a change.
    ///
    /// # Errors
    /// If the API does not give that answer to the request, or money is missing.
    pub fn answered(
        &mut self,
        (ask, at): (&Ask, (Moment, Moment)),
        result: &Result<Reply, ApiError>,
        accounts: u64,
    ) -> Result<Option<Fate>, Violation> {
        let body =
            result.as_ref().map_or_else(|it| it.to_body().to_vec(), |it| it.to_body().to_vec());
        let body: Value = serde_json::from_slice(&body).unwrap_or_default();
        let strange = || Violation::new("replies", format!("{ask:?} got {body}"));
        match (ask, result.as_ref().err().map(ApiError::code)) {
            (Ask::Write { number, nth }, code) => {
                self.written((*number, *nth), at, code, &body).map(Some).ok_or_else(strange)
            }
            (Ask::Read(way, keys), None) => {
                let items = items(*way, keys, &body).ok_or_else(strange)?;
                let found =
                    keys.iter().zip(&items).map(|(key, item)| Some((*key, last(*key, *item)?)));
                self.note_read(*way, at, found.collect::<Option<_>>().ok_or_else(strange)?);
                if *way == Way::Together {
                    self.audit(keys, &items, accounts)?;
                }
                Ok(None)
            }
            (Ask::Read(Way::Together, _), Some(ErrorCode::TransactionCanceledException)) => {
                Ok(None)
            }
            (Ask::Read(..), Some(code)) => {
                NOT_DONE.contains(&code).then_some(None).ok_or_else(strange)
            }
        }
    }

    fn written(
        &mut self,
        (number, nth): (u64, usize),
        at: (Moment, Moment),
        error: Option<ErrorCode>,
        body: &Value,
    ) -> Option<Fate> {
        let change = self.changes.get_mut(&number)?;
        let (is_plain, has_token) = (change.form == Form::Plain, change.token().is_some());
        let fate = match error {
            None => Fate::Done,
            Some(ErrorCode::InternalServerError) => return Some(Fate::Unknown),
            Some(ErrorCode::TransactionConflictException) if is_plain => Fate::NotDone,
            Some(ErrorCode::TransactionCanceledException) if !is_plain => Fate::Cancelled,
            Some(ErrorCode::IdempotentParameterMismatchException) if has_token => Fate::Mismatch,
            Some(ErrorCode::TransactionInProgressException) if has_token => Fate::NotDone,
            Some(code) => NOT_DONE.contains(&code).then_some(Fate::NotDone)?,
        };
        *change.tries.get_mut(nth)? = Call { called: at.0, returned: Some(at.1), operation: fate };
        let actions = change.actions.clone();
        if fate == Fate::Cancelled {
            let reasons = body.get("CancellationReasons")?.as_array()?;
            (reasons.len() == actions.len()).then_some(())?;
            let has_failed = |reason: &Value| reason["Code"] == "ConditionalCheckFailed";
            for (action, reason) in actions.iter().zip(reasons).filter(|(_, it)| has_failed(it)) {
                let found = last(action.key, reason.get("Item"))?;
                (action.expects? != found).then_some(())?;
                self.note_read(Way::Together, at, vec![(action.key, found)]);
            }
        }
        Some(fate)
    }

    fn note_read(&mut self, way: Way, (called, returned): (Moment, Moment), found: Found) {
        let read = |operation| Call { called, returned: Some(returned), operation };
        match way {
            Way::Together | Way::Get { consistent: true } => self.reads.push(read(found)),
            Way::Get { consistent: false } => self.glances.push(read(found)),
            Way::Query { .. } => self.reads.extend(found.into_iter().map(|it| read(vec![it]))),
        }
    }

    /// Adds up each table of which all accounts were read.
    fn audit(&mut self, keys: &[Key], items: &[Option<&Value>], accounts: u64) -> Verdict {
        for first in keys.iter().filter(|key| key.is_account && key.slot == 0) {
            let read =
                keys.iter().zip(items).filter(|(it, _)| it.is_account && it.table == first.table);
            let balances: Vec<i64> =
                read.map(|(_, item)| item.and_then(balance).unwrap_or(0)).collect();
            if balances.len() as u64 == accounts {
                ensure(balances.iter().sum::<i64>() == 0, "transactions", || {
                    format!("the accounts of {} have {balances:?}", first.table)
                })?;
                self.audits += 1;
            }
        }
        Ok(())
    }
}

fn balance(item: &Value) -> Option<i64> {
    item.get(BALANCE)?.get("N")?.as_str()?.parse().ok()
}

/// For each key its item; `None` if the body has anything else.
fn items<'a>(way: Way, keys: &[Key], body: &'a Value) -> Option<Vec<Option<&'a Value>>> {
    let items: Vec<_> = match way {
        Way::Together => {
            body.get("Responses")?.as_array()?.iter().map(|it| it.get("Item")).collect()
        }
        Way::Get { .. } => vec![body.get("Item")],
        Way::Query { .. } => {
            let page = body.get("Items")?.as_array()?;
            let of = |key: &Key| page.iter().find(|it| number_of(it, SLOT) == Some(key.slot));
            let items: Vec<_> = keys.iter().map(of).collect();
            (items.iter().flatten().count() == page.len()).then_some(items)?
        }
    };
    (items.len() == keys.len()).then_some(items)
}

/// How the list ends; `None` if the item is not that list.
fn last(key: Key, item: Option<&Value>) -> Option<Last> {
    let Some(item) = item else { return Some(None) };
    let end = item.get(NUMBERS)?.get("L")?.as_array()?.last()?.get("N")?.as_str()?.parse().ok()?;
    let is_whole = number_of(item, SLOT) == Some(key.slot) && number_of(item, "write") == Some(end);
    is_whole.then_some(Some(end))
}
