//! The tables that a cluster had, and the states that its archive has of each. A `limit` is the last instant that may be restored.

use std::collections::BTreeMap;

use crate::api::{ArchivedState, ArchivedTable, Backup, BackupStatus, Contents, Instants};

/// A state, and up to when it has the changes of its table.
pub(super) type State = (ArchivedState, u64);

/// The last table of one name.
pub(super) struct Candidate<'a> {
    pub(super) name: &'a str,
    pub(super) id: &'a str,
    /// By the limit, or else when the cluster was lost.
    pub(super) is_deleted: bool,
    has_recovery: bool,
    archive: Option<&'a ArchivedTable>,
    /// The oldest first.
    backups: Vec<&'a Backup>,
}

/// For each name the last table that was made by the limit, in order of the names.
pub(super) fn candidates(contents: &Contents, limit: Option<u64>) -> Vec<Candidate<'_>> {
    let listed = contents.inventory.iter().flat_map(|it| &it.tables);
    let listed: BTreeMap<&str, _> = listed.map(|it| (&*it.id, it)).collect();
    let archives: BTreeMap<&str, _> = contents.tables.iter().map(|it| (&*it.id, it)).collect();
    let mut archived: Vec<_> = contents.tables.iter().collect();
    archived.sort_by_key(|it| it.created);
    // Of one name, a later one replaces an earlier one.
    let all = archived.iter().map(|it| (&*it.name, &*it.id));
    let all = all.chain(listed.values().map(|it| (&*it.name, &*it.id)));
    let was_made = |(_, id): &(&str, &str)| {
        archives.get(id).zip(limit).is_none_or(|(it, limit)| it.created <= Instants::moment(limit))
    };
    let last: BTreeMap<_, _> = all.filter(was_made).collect();
    let candidate = |(name, id)| {
        let (archive, listed) = (archives.get(id).copied(), listed.get(id));
        let backups: Vec<_> = contents.backups.iter().filter(|it| it.table_id == id).collect();
        let deleted_at = backups.iter().find(|it| it.of_deleted_table).map(|it| it.created);
        let is_gone = deleted_at.is_some() || contents.inventory.is_some() && listed.is_none();
        // Without the backup of its deletion, a table is known to have lived only as long as it was archived.
        let seen_last = deleted_at.or_else(|| archive?.last_change);
        let outlived = seen_last.zip(limit).is_some_and(|(seen, at)| seen > Instants::moment(at));
        let was_archived = archive.is_some_and(|it| it.has_recovery);
        let has_recovery = listed.map_or(was_archived, |it| it.has_recovery);
        Candidate { name, id, is_deleted: is_gone && !outlived, has_recovery, archive, backups }
    };
    last.into_iter().map(candidate).collect()
}

impl<'a> Candidate<'a> {
    /// Its archive, if that is expected to have the common instant.
    pub(super) fn current_log(&self) -> Option<&'a ArchivedTable> {
        self.archive.filter(|_| self.has_recovery && !self.is_deleted)
    }

    /// Its archive, if that has a window: also one that has ended, for recovery was disabled or the table deleted.
    fn log(&self) -> Option<&'a ArchivedTable> {
        self.archive.filter(|it| self.has_recovery || it.has_recovery)
    }

    pub(super) fn state_at(&self, at: u64) -> Option<State> {
        self.log().filter(|log| log.has(at)).map(|_| instant(at))
    }

    pub(super) fn last_state(&self, limit: Option<u64>) -> Option<State> {
        let logged = self.log().and_then(|log| match (limit, log.latest) {
            (None, Some(moment)) => Some((ArchivedState::Latest, moment)),
            _ => {
                let mut ends = log.restorable.iter().map(|it| it.to);
                ends.rfind(|end| limit.is_none_or(|limit| *end <= limit)).map(instant)
            }
        });
        let is_usable = |backup: &&&Backup| {
            backup.status == BackupStatus::Available
                && limit.is_none_or(|limit| backup.created <= Instants::moment(limit))
        };
        let backup = self.backups.iter().rfind(is_usable);
        let backup = backup.map(|it| (ArchivedState::Backup(it.id.clone()), it.created));
        match self.current_log() {
            Some(_) if limit.is_none() => logged.or(backup),
            Some(_) | None => logged.into_iter().chain(backup).max_by_key(|(_, moment)| *moment),
        }
    }

    pub(super) fn why_lost(&self, limit: Option<u64>) -> String {
        if limit.is_some() && self.last_state(None).is_some() {
            return "the archive has only later states of it".to_owned();
        }
        let failure = self.backups.last().and_then(|it| it.failure.clone());
        failure.or_else(|| self.archive?.problem.clone()).unwrap_or_else(|| {
            match self.has_recovery {
                true => "the archive has no complete copy of it".to_owned(),
                false => "it had no point-in-time recovery, and this store has no backup of it"
                    .to_owned(),
            }
        })
    }
}

/// The beginning of a second is the last instant of the millisecond before it.
const fn instant(at: u64) -> State {
    (ArchivedState::Instant(at), Instants::moment(at.saturating_add(1)))
}
