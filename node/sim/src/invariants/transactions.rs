//! **A transaction is done whole and once, or not at all.** An attempt that has committed has written all its lists, but for those whose
//! table is gone, each with the timestamp of the commit; its conditions held; and nothing else of a transaction is ever written. Each
//! version of a list follows from the one before. The accounts of a table add up to 0 whenever they are read together.
//!
//! What was acknowledged is done, and what was refused is not. While a token is kept it commits once, and not after a try was cancelled.
//! Where clocks jump, a token may end at any time. In the end there are no intents and no rows.
//! An eventually consistent read lacks no transaction that was acknowledged before the bound of [`staleness`](super::staleness).
//!
//! Entries of the log say what was committed, and in which order. That all of it fits what clients saw says [`serial`](super::serial).
//!
//! Reference: stator-coordinator, `transactions`; "Amazon DynamoDB Transactions: How it works", developer guide.

mod committed;
mod tokens;

use std::collections::{BTreeMap, BTreeSet};

use stator_model::{AttemptId, Commit, TableId, Timestamp};
use stator_store::keys::Key as StoredKey;
use stator_store::own_entries;

use self::committed::Version;
pub use self::committed::{Effects, Log};
use super::agreement::Site;
use super::serial::{self, Operation, Versions};
use crate::history::History;
use crate::linear::{Call, Moment};
use crate::lists::{Action, Change, Deed, Fate, Form, Key, Last, Lists};
use crate::violation::{Verdict, Violation, ensure};

const NAME: &str = "transactions";

/// What was checked.
#[derive(Clone, Copy, Debug, Default)]
pub struct Figures {
    /// Calls of TransactWriteItems.
    pub transactions: u64,
    /// Attempts that committed.
    pub committed: u64,
    /// Tries that were answered with TransactionCanceledException.
    pub cancelled: u64,
    /// Times that an attempt without an answer was cancelled in its row.
    pub abandoned: u64,
    /// Tries that came after the first of their call.
    pub retried: u64,
    /// Tries that were answered with success, and came after their transaction had committed.
    pub repeated: u64,
    /// Tries whose token belonged to other actions.
    pub mismatches: u64,
    /// Consistent reads of lists.
    pub reads: u64,
    /// Sums of all accounts of a table.
    pub audits: u64,
    /// Nodes that were struck right after a step.
    pub strikes: u64,
}

impl Figures {
    /// With those of another run.
    pub const fn add(&mut self, more: Self) {
        self.transactions += more.transactions;
        self.committed += more.committed;
        self.cancelled += more.cancelled;
        self.abandoned += more.abandoned;
        self.retried += more.retried;
        self.repeated += more.repeated;
        self.mismatches += more.mismatches;
        self.reads += more.reads;
        self.audits += more.audits;
        self.strikes += more.strikes;
    }
}

/// The commits of each change, in their order.
type Commits = BTreeMap<u64, Vec<(Commit, Moment)>>;

/// Checks all changes and reads of lists. `living` are the tables that are there in the end; tokens last `kept` milliseconds for certain.
/// `oldest` is as in [`staleness::hold`](super::staleness::hold).
///
/// # Errors
/// The first violation.
pub fn hold(
    history: &History,
    log: &Log,
    living: &BTreeSet<TableId>,
    kept: u64,
    oldest: Option<u64>,
) -> Result<Figures, Violation> {
    let (lists, commits) = (&history.lists, log.commits_of_changes()?);
    let mut order = Order { lists, log, calls: Vec::new(), versions: Versions::new() };
    order.explain(&commits, (living, &history.lasting))?;
    for Call { called, operation: found, .. } in &lists.glances {
        let since = oldest.map_or(*called, |millis| history.times.before(*called, millis));
        found.iter().try_for_each(|(key, last)| order.was_current(*key, *last, since))?;
    }
    order.calls.extend(lists.reads.iter().map(|Call { called, returned, operation }| Call {
        called: *called,
        returned: *returned,
        operation: Operation { number: None, found: operation.clone() },
    }));
    serial::hold(&order.calls, &order.versions)?;
    tokens::hold(lists, &commits, (&history.times, kept))
}

impl Log {
    /// How a list ends by now.
    pub fn last(&self, key: Key) -> Last {
        self.versions.get(&(key.table, key.slot))?.last()?.numbers.last().copied()
    }

    fn commits_of_changes(&self) -> Result<Commits, Violation> {
        let mut commits = Commits::new();
        for (commit, moment) in &self.commits {
            let unprepared = || Violation::new(NAME, format!("{commit:?} has appended to no list"));
            let number = self.numbers.get(&commit.attempt).ok_or_else(unprepared)?;
            commits.entry(*number).or_default().push((*commit, *moment));
        }
        Ok(commits)
    }

    /// The highest timestamp of the transactions that had appended to a list of a table, and were acknowledged, before a moment.
    pub fn acknowledged(&self, lists: &Lists, table: TableId, before: Moment) -> Timestamp {
        let appends = |it: &Action| it.key.table == table && matches!(it.deed, Deed::Append(_));
        let counts = |change: &Change| {
            change.acknowledged().is_some_and(|at| at < before)
                && change.actions.iter().any(appends)
        };
        let commits = self.commits_of_changes().unwrap_or_default().into_iter();
        let commits = commits.filter(|(number, _)| lists.changes.get(number).is_some_and(counts));
        commits.filter_map(|(_, commits)| Some(commits.first()?.0.at)).max().unwrap_or_default()
    }
}

/// The operations that were done, and what each has written.
struct Order<'a> {
    lists: &'a Lists,
    log: &'a Log,
    calls: Vec<Call<Operation<Key>>>,
    versions: Versions<Key>,
}

/// An attempt that has committed.
struct Attempt<'a> {
    place: usize,
    number: u64,
    at: Timestamp,
    /// Its actions for which no version was found yet.
    left: Vec<&'a Action>,
}

impl<'a> Order<'a> {
    fn explain(
        &mut self,
        commits: &Commits,
        (living, lasting): (&BTreeSet<TableId>, &BTreeSet<TableId>),
    ) -> Verdict {
        let mut attempts = BTreeMap::new();
        for (number, change) in &self.lists.changes {
            // An answer speaks of the first commit. There is another only after the token has ended.
            let mut returned = change.acknowledged();
            for (commit, _) in commits.get(number).into_iter().flatten() {
                let place = self.call(Some(*number), change.called(), returned.take());
                let (number, at, left) = (*number, commit.at, change.actions.iter().collect());
                attempts.insert(commit.attempt, Attempt { place, number, at, left });
            }
        }
        let actions = self.lists.changes.values().flat_map(|change| &change.actions);
        for key in actions.map(|action| action.key).collect::<BTreeSet<_>>() {
            self.explain_list((key, !lasting.contains(&key.table)), &mut attempts)?;
        }
        attempts.values().try_for_each(|attempt| self.explain_rest(attempt, living))
    }

    /// Checks that a list has ended so in a version that no write had replaced which was acknowledged before this moment.
    fn was_current(&self, key: Key, last: Last, since: Moment) -> Verdict {
        let versions = self.versions.get(&key).map_or(&[][..], Vec::as_slice);
        let due = versions.iter().rposition(|(writer, _)| {
            self.calls.get(*writer).and_then(|call| call.returned).is_some_and(|at| at < since)
        });
        let is_first = due.is_none() && last.is_none();
        let is_later = versions.iter().skip(due.unwrap_or(0)).any(|(_, it)| *it == last);
        ensure(is_first || is_later, NAME, || {
            format!(
                "{last:?} was read of {key:?}: it was never committed, or replaced before {since}"
            )
        })
    }

    fn call(&mut self, number: Option<u64>, called: Moment, returned: Option<Moment>) -> usize {
        self.calls.push(Call {
            called,
            returned,
            operation: Operation { number, found: Vec::new() },
        });
        self.calls.len() - 1
    }

    /// Finds the writer of each version of a list, whose item may expire or not.
    fn explain_list(
        &mut self,
        (key, expires): (Key, bool),
        attempts: &mut BTreeMap<AttemptId, Attempt<'a>>,
    ) -> Verdict {
        let may_be_done = |it: &Change| it.tries.iter().any(|it| it.operation != Fate::NotDone);
        let plain =
            self.lists.changes.iter().filter(|(_, it)| it.form == Form::Plain && may_be_done(it));
        let plain = plain.filter_map(|(number, it)| Some((*number, (it, it.actions.first()?))));
        let mut plain: BTreeMap<_, _> = plain.filter(|(_, (_, it))| it.key == key).collect();
        let mut deletes = plain.extract_if(.., |_, (_, it)| it.deed == Deed::Delete).count();
        let versions = self.log.versions.get(&(key.table, key.slot)).map_or(&[][..], Vec::as_slice);
        let (mut before, mut stamped): (&[u64], _) = (&[], None);
        for version @ Version { numbers, stamp, attempt } in versions {
            let wrong = |what| {
                Violation::new(NAME, format!("{key:?} had {before:?}, and {version:?} {what}"))
            };
            let writer = match (attempt.and_then(|it| attempts.get_mut(&it)), numbers.last()) {
                (Some(attempt), _) => {
                    let action = attempt.left.extract_if(.., |it| it.key == key).next();
                    let fits =
                        action.is_some_and(|it| follows(it, attempt.number, (before, numbers)));
                    fits.then_some(())
                        .ok_or_else(|| wrong("is not what its transaction makes of it"))?;
                    let is_stamped = stamp.is_none_or(|stamp| stamp == attempt.at);
                    is_stamped
                        .then_some(attempt.place)
                        .ok_or_else(|| wrong("is not of its commit"))?
                }
                (None, Some(number)) => {
                    let write = plain
                        .remove(number)
                        .filter(|(_, it)| follows(it, *number, (before, numbers)));
                    let (change, _) = write.ok_or_else(|| wrong("follows from no write"))?;
                    self.call(Some(*number), change.called(), change.acknowledged())
                }
                // Which delete it was, nothing says. That plain ones keep their time, the registers show.
                (None, None) => {
                    if !before.last().is_some_and(|last| expires && key.expires_with(*last)) {
                        deletes = deletes.checked_sub(1).ok_or_else(|| wrong("has no delete"))?;
                    }
                    self.call(None, 0, None)
                }
            };
            (stamp.is_none() || *stamp > stamped).then_some(()).ok_or_else(|| wrong("is older"))?;
            self.versions.entry(key).or_default().push((writer, numbers.last().copied()));
            (before, stamped) = (numbers, stamped.max(*stamp));
        }
        let lost = plain.iter().find(|(_, (change, _))| change.acknowledged().is_some());
        ensure(lost.is_none(), NAME, || format!("{lost:?} was acknowledged, and is in no entry"))
    }

    /// An action that has written nothing has read its item. Or its table went before it was finished: then it is the last there.
    fn explain_rest(&mut self, attempt: &Attempt<'_>, living: &BTreeSet<TableId>) -> Verdict {
        for Action { key, deed, expects } in attempt.left.iter().copied() {
            let (number, is_living) = (attempt.number, living.contains(&key.table));
            let found = match deed {
                Deed::Check => vec![expects.flatten()],
                Deed::Delete if is_living => expects.iter().copied().chain([None]).collect(),
                Deed::Put if is_living => expects.iter().copied().chain([Some(number)]).collect(),
                Deed::Delete | Deed::Put => Vec::new(),
                Deed::Append(_) => {
                    ensure(!is_living, NAME, || {
                        format!("{number} has committed, and {key:?} lacks it")
                    })?;
                    self.versions.entry(*key).or_default().push((attempt.place, Some(number)));
                    Vec::new()
                }
            };
            if let Some(call) = self.calls.get_mut(attempt.place) {
                call.operation.found.extend(found.into_iter().map(|last| (*key, last)));
            }
        }
        Ok(())
    }
}

/// Whether an action of the change with this number may make the one of the other.
fn follows(action: &Action, number: u64, (before, after): (&[u64], &[u64])) -> bool {
    action.expects.is_none_or(|last| last == before.last().copied())
        && match action.deed {
            Deed::Append(_) => after.split_last() == Some((&number, before)),
            Deed::Put => after == [number],
            Deed::Delete => after.is_empty(),
            Deed::Check => false,
        }
}

/// In the end: looks for what is left of transactions.
///
/// # Errors
/// The first intent or row.
pub fn nothing_is_left(sites: &[Site<'_>]) -> Verdict {
    let broken = |error: stator_store::Error| Violation::new(NAME, error.to_string());
    for (node, picture, engine) in sites {
        let view = engine.snapshot().map_err(broken)?;
        for partition in picture.catalog.partitions() {
            let Some(handle) = picture.replicas.get(&partition.id) else { continue };
            for entry in own_entries(&*view, handle.tablet(), (partition.id, &partition.range), &[])
            {
                let key = StoredKey::parse(&entry.map_err(broken)?.0);
                let is_row = partition.table == TableId::TRANSACTIONS
                    && matches!(key, Ok(StoredKey::Item(_)));
                ensure(!is_row && !matches!(key, Ok(StoredKey::Intent(..))), NAME, || {
                    format!("{} still has {key:?} on {node}", partition.id)
                })?;
            }
        }
    }
    Ok(())
}
