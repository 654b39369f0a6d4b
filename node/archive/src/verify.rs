//! Whether what a catalog promises of a table can be restored by a new process that has only the bucket and the key ring.
//!
//! All that calls a backup or a window restorable asks here. It uses the planner of restores, and reads lists, keys and the
//! directories of objects, but no items: [`Archive::check`] reads those first.

use stator_model::{ArchivedTable, BackupId, KeyRange, Timestamp, Until};

use crate::plan::Survey;
use crate::{Archive, Error, Span};

/// Reads an archive without what its process remembers, such as data keys. It remembers what it reads itself: make a new one for
/// each check.
pub struct Verifier(pub(crate) Archive);

/// What is said to be restorable of a table.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Promises {
    /// Its backups, with their instants.
    pub backups: Vec<(BackupId, Until)>,
    /// Its window of recovery.
    pub window: Option<Span>,
}

/// What can be restored of a table.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Verdict {
    /// The instants that the archive has, in order.
    pub spans: Vec<Span>,
    /// If [`Until::End`] can be restored: the timestamp up to which all keys have their changes then.
    pub end: Option<Timestamp>,
    /// See [`Archive::last_change`].
    pub last_change: Option<Timestamp>,
    /// The objects that are known to be damaged or missing.
    pub unreadable: Vec<Error>,
    /// The promised backups that cannot be restored, and why.
    pub lost_backups: Vec<(BackupId, Error)>,
    /// Why not all of the promised window can.
    pub lost_window: Option<Error>,
}

impl Verifier {
    /// Compares promises with the bucket.
    ///
    /// # Errors
    /// If the store fails, or the ring lacks a key. That says nothing about the promises.
    pub async fn verify(
        &self,
        table: &ArchivedTable,
        promises: &Promises,
    ) -> Result<Verdict, Error> {
        let mut survey = Survey::new(&self.0, table, KeyRange::ALL).await?;
        let last_change = survey.log.last_change;
        let (spans, unreadable) = (survey.spans().await?, survey.unreadable());
        let lack = || Error::Unrestorable { spans: spans.clone(), unreadable: unreadable.clone() };
        let mut lost_backups = Vec::new();
        for (id, until) in &promises.backups {
            let why = match survey.plan(*until).await? {
                Some(_) => damage(self.0.backup(table.cluster, *id).await)?,
                None => Some(lack()),
            };
            lost_backups.extend(why.map(|why| (*id, why)));
        }
        let lost_window = match promises.window {
            Some(window) if !spans.iter().any(|span| span.covers(window)) => Some(lack()),
            Some(_) => damage(self.0.about(table).await)?,
            None => None,
        };
        let end = survey.plan(Until::End).await?.map(|plan| plan.common_until());
        Ok(Verdict { spans, end, last_change, unreadable, lost_backups, lost_window })
    }

    /// The same for one instant of a range, which needs less of the log.
    ///
    /// # Errors
    /// [`Error::Unrestorable`] if it cannot be restored.
    pub async fn verify_instant(
        &self,
        table: &ArchivedTable,
        range: &KeyRange,
        until: Until,
    ) -> Result<(), Error> {
        self.0.plan(table, range, until).await.map(drop)
    }
}

/// The damage that a read has met, if any.
fn damage<T>(read: Result<T, Error>) -> Result<Option<Error>, Error> {
    match read {
        Err(error) if error.unreadable().is_some() => Ok(Some(error)),
        read => read.map(|_| None),
    }
}
