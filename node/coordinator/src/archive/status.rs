//! How far the archive of a table is. The leaders of its partitions know that; their answers count only if their ranges cover all keys,
//! for a table may have more partitions than the catalog here shows.

use std::collections::BTreeSet;
use std::time::Duration;

use bytes::Bytes;
use prost::Message;
use stator_archive::Span;
use stator_model::{
    DEFAULT_STORE, KeyRange, NodeId, TableDescription, TableId, Timestamp, UnixMillis,
};
use stator_replica::ReplicaHandle;
use stator_replica::archive::Source;

use super::packs::{Led, look};
use super::question::{self, Asked, PATIENCE};
use crate::Environment;
use crate::archive::Archives;
use crate::base::Backoff;
use crate::base::attempts::settle;

/// How long [`window`] waits for all leaders, and for the latest changes.
const WINDOW_TIME: Duration = Duration::from_secs(2);
/// How long to wait before they are asked again, at first and at most.
const AGAIN_AFTER: (Duration, Duration) = (Duration::from_millis(5), Duration::from_millis(500));

/// What the leaders of a table's partitions are asked.
#[derive(Clone, PartialEq, Message)]
pub(super) struct Ask {
    #[prost(bytes = "vec", tag = "1")]
    table: Vec<u8>,
    /// To close and upload up to this timestamp.
    #[prost(fixed64, tag = "2")]
    wanted: u64,
    /// To answer only with a proof that they lead, and with all transactions finished that have committed: their highest timestamps are then above all that was acknowledged.
    #[prost(bool, tag = "3")]
    proven: bool,
    /// To look whether the archive can restore their ranges, and to make new bases if not.
    #[prost(bool, tag = "4")]
    doubted: bool,
    /// To answer only if the table has been archived since this version, or since a later one. A node whose catalog is behind would
    /// answer for an earlier time in the archive, and a gap may follow that.
    #[prost(uint64, tag = "5")]
    since: u64,
    /// To note that the archive has lost the instants between these two timestamps. 0 if it has not.
    #[prost(fixed64, tag = "6")]
    gap_from: u64,
    #[prost(fixed64, tag = "7")]
    gap_to: u64,
}

impl Asked for Ask {
    const KIND: u8 = 1;
    type Answer = Answer;
}

impl Ask {
    /// About the time in the archive that this description is in, or about the next one if it is in none.
    pub(super) fn about(table: &TableDescription) -> Self {
        let since = table.archiving.map_or(table.version, |it| it.since).get();
        Self { table: table.id.as_bytes().to_vec(), since, ..Self::default() }
    }

    pub(super) fn wanting(self, until: Timestamp) -> Self {
        Self { wanted: until.bits(), ..self }
    }

    pub(super) fn proven(self) -> Self {
        Self { proven: true, ..self }
    }

    pub(super) fn doubted(self) -> Self {
        Self { doubted: true, ..self }
    }

    pub(super) fn with_gap(self, gap: Option<Span>) -> Self {
        let (gap_from, gap_to) = gap.map_or((0, 0), |it| (it.from.bits(), it.to.bits()));
        Self { gap_from, gap_to, ..self }
    }

    fn gap(&self) -> Option<Span> {
        let [from, to] = [self.gap_from, self.gap_to].map(Timestamp::from_bits);
        (from < to).then_some(Span { from, to })
    }

    fn table(&self) -> Option<TableId> {
        self.table.as_slice().try_into().ok().map(TableId::from_bytes)
    }
}

#[derive(Clone, PartialEq, Message)]
pub(super) struct Answer {
    /// Those that the node leads, and whose changes have begun to be archived.
    #[prost(message, repeated, tag = "1")]
    partitions: Vec<Partition>,
    #[prost(uint64, optional, tag = "2")]
    waits_since: Option<u64>,
    #[prost(string, optional, tag = "3")]
    problem: Option<String>,
}

#[derive(Clone, PartialEq, Message)]
struct Partition {
    #[prost(bytes = "bytes", tag = "1")]
    start: Bytes,
    #[prost(bytes = "bytes", optional, tag = "2")]
    end: Option<Bytes>,
    #[prost(fixed64, tag = "3")]
    highest: u64,
    #[prost(fixed64, tag = "4")]
    until: u64,
    #[prost(fixed64, tag = "5")]
    opened: u64,
    #[prost(fixed64, optional, tag = "6")]
    gap: Option<u64>,
    /// 0 none, 1 that of its parent, 2 its own.
    #[prost(uint32, tag = "7")]
    base: u32,
    /// 0 if it never was.
    #[prost(fixed64, tag = "8")]
    proved: u64,
}

/// What the leaders have answered.
#[derive(Clone, Debug, Default)]
pub(super) struct Status {
    /// `None` unless there is an answer for all keys.
    pub(super) all: Option<Archived>,
    waits_since: Option<UnixMillis>,
    /// Why uploads fail, if they do.
    pub(super) problem: Option<String>,
}

/// All partitions of a table together.
#[derive(Clone, Copy, Debug)]
pub(super) struct Archived {
    /// The highest timestamp of any.
    pub(super) highest: Timestamp,
    /// All are closed up to this one.
    pub(super) closed: Timestamp,
    /// The log of all is without a gap after this timestamp,
    pub(super) opened: Timestamp,
    /// and up to this one.
    pub(super) until: Timestamp,
    /// Where it ended before it was opened anew, if it was.
    pub(super) gap: Option<Timestamp>,
    /// Whether all have a base since then.
    pub(super) has_bases: bool,
    /// Whether none relies on its parent's.
    pub(super) has_own_bases: bool,
    /// All were found equal to the archive at this timestamp, or later.
    proved: Option<Timestamp>,
}

impl Status {
    /// Whether the table can be restored up to this timestamp.
    pub(super) fn has(&self, until: Timestamp) -> bool {
        self.all.is_some_and(|all| all.until >= until && all.has_bases)
    }

    fn of(answers: Vec<Answer>) -> Self {
        let waits_since = answers.iter().filter_map(|it| it.waits_since).min().map(UnixMillis);
        let problem = answers.iter().find_map(|it| it.problem.clone());
        let mut partitions: Vec<_> = answers.into_iter().flat_map(|it| it.partitions).collect();
        partitions.sort_by(|left, right| left.start.cmp(&right.start));
        let all = || partitions.iter();
        let is_all = KeyRange::cover_all(all().map(|it| (&it.start, it.end.as_ref())));
        let greatest = |field: fn(&Partition) -> u64| {
            Timestamp::from_bits(all().map(field).max().unwrap_or(0))
        };
        let last_gap = all().filter(|it| it.gap.is_some()).max_by_key(|it| it.opened);
        // IMPORTANT: a parent uploads the changes of its child's range up to the split. The child does not learn of a gap in those.
        let has_base = |partition: &Partition| {
            let is_after_gaps = last_gap.is_none_or(|gap| gap.opened <= partition.opened);
            partition.base >= 2 || partition.base == 1 && is_after_gaps
        };
        let all = is_all.then(|| Archived {
            highest: greatest(|it| it.highest),
            closed: Timestamp::from_bits(all().map(|it| it.highest).min().unwrap_or(0)),
            opened: greatest(|it| it.opened),
            until: Timestamp::from_bits(all().map(|it| it.until).min().unwrap_or(0)),
            gap: last_gap.and_then(|it| it.gap).map(Timestamp::from_bits),
            has_bases: all().all(has_base),
            has_own_bases: all().all(|it| it.base >= 2),
            proved: all().map(|it| it.proved).min().filter(|at| *at > 0).map(Timestamp::from_bits),
        });
        Self { all, waits_since, problem }
    }
}

/// Asks all leaders, again and again until `is_enough` or the deadline. Returns the last answers.
pub(super) async fn ask_until(
    here: &impl Environment,
    ask: &Ask,
    deadline: Duration,
    is_enough: impl Fn(&Status) -> bool,
) -> Status {
    let mut backoff = Backoff::between(AGAIN_AFTER.0, AGAIN_AFTER.1);
    loop {
        let (status, pause) = (ask_all(here, ask).await, backoff.next_pause());
        if is_enough(&status) || here.now() + pause >= deadline {
            return status;
        }
        here.sleep(pause).await;
    }
}

pub(super) async fn ask_all(here: &impl Environment, ask: &Ask) -> Status {
    let nodes: BTreeSet<NodeId> = here.view(|picture| {
        let partitions = ask.table().into_iter().flat_map(|it| picture.catalog.partitions_of(it));
        partitions.flat_map(|it| it.members()).map(|(node, _)| node).collect()
    });
    let mut asked = Vec::new();
    for node in nodes.into_iter().filter(|node| *node == here.id() || here.is_up(*node)) {
        asked.push(async move {
            if node == here.id() {
                return Some(answer(here, ask).await);
            }
            question::ask(here, node, ask).await.ok()
        });
    }
    Status::of(here.all(asked).await.into_iter().flatten().collect())
}

/// How far the partitions of a table are that are led here.
pub(super) async fn answer(here: &impl Environment, ask: &Ask) -> Answer {
    let is_current = |led: &Led| led.table.archiving.is_some_and(|it| it.since.get() >= ask.since);
    let Some(led) = ask.table().and_then(|table| Led::of(here, table)).filter(is_current) else {
        return Answer::default();
    };
    let mut proofs = Vec::new();
    for handle in &led.partitions {
        proofs.push(
            async move { !ask.proven || settle(here, handle, here.now() + PATIENCE / 2).await },
        );
    }
    let proven =
        led.partitions.iter().zip(here.all(proofs).await).filter(|(_, is_proven)| *is_proven);
    let partitions = proven.filter_map(|(handle, _)| partition(here, &led.table, handle)).collect();
    let mut answer = Answer { partitions, ..Answer::default() };
    if let Some(upload) = here.shared().state::<Archives>().upload(led.table.id) {
        let is_short = answer.partitions.iter().any(|it| it.until < ask.wanted);
        if is_short || answer.partitions.len() < led.partitions.len() || ask.doubted {
            if let Some(gap) = ask.gap() {
                upload.state().gap = Some(gap);
            }
            upload.state().doubts += u64::from(ask.doubted);
            upload.want(Timestamp::from_bits(ask.wanted));
        }
        let state = upload.state();
        (answer.waits_since, answer.problem) =
            (state.waits_since().map(|it| it.0), state.problem());
    }
    answer
}

fn partition(
    here: &impl Environment,
    table: &TableDescription,
    handle: &ReplicaHandle,
) -> Option<Partition> {
    let place = super::store(here, DEFAULT_STORE).ok().map(|store| store.place());
    let of = |source: &Source<'_>| {
        // The store has moved, and the partition has not begun there yet.
        let progress = source.progress.filter(|it| place.is_none_or(|place| it.place == place))?;
        let progress = progress.despite(source.lost);
        let KeyRange { start, end } = source.range().clone();
        let base = source.base.filter(|base| base.opened == progress.opened);
        Some(Partition {
            start,
            end,
            highest: source.highest().bits(),
            until: progress.until.bits(),
            opened: progress.opened.bits(),
            gap: progress.gap.map(Timestamp::bits),
            base: base.map_or(0, |base| if base.at == Timestamp::ZERO { 1 } else { 2 }),
            proved: base.and_then(|base| base.proved).map_or(0, Timestamp::bits),
        })
    };
    look(here, (table, handle), |source| Ok(of(source)))?
}

/// Whether the latest changes are uploaded first.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Freshness {
    /// No. The latest moment of a table without writes may be a minute ago. For those that ask again and again.
    AsItIs,
    /// Yes, if that takes two seconds at most. It costs a pack, and wakes all partitions.
    Now,
}

/// The moments to which a table with point-in-time recovery can be restored.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Window {
    /// `EarliestRestorableDateTime`: the start of its period, when recovery was enabled, or the end of the last gap.
    pub earliest: UnixMillis,
    /// `LatestRestorableDateTime`, which is not before the earliest.
    pub latest: UnixMillis,
    /// Whether the leaders of all partitions have answered. If not, both are the start of the period.
    pub is_known: bool,
    /// Whether all its items are in the archive. Until then a restore waits, and a lost cluster has nothing.
    pub has_bases: bool,
    /// What waits to be uploaded, if anything does. A few seconds are normal.
    pub behind: Option<Behind>,
    /// Both ends of the last gap, if that is inside of the period.
    pub gap: Option<(UnixMillis, UnixMillis)>,
    /// All partitions were found equal to the archive at this moment, or later.
    pub proved: Option<UnixMillis>,
}

/// Something waits to be uploaded.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Behind {
    /// Since when.
    pub since: UnixMillis,
    /// Why, if uploads fail; else they are under way.
    pub why: Option<String>,
    /// Until when partitions keep their changes, unless their disks get full. After that there is a gap.
    pub kept_until: UnixMillis,
}

/// The window of a table; `None` without point-in-time recovery. Takes two seconds at most.
pub async fn window(
    here: &impl Environment,
    table: &TableDescription,
    freshness: Freshness,
) -> Option<Window> {
    let now = here.wall();
    let start = table.window_start(now)?;
    let wanted = if freshness == Freshness::Now { Timestamp::before(now) } else { Timestamp::ZERO };
    let is_enough = |status: &Status| match freshness {
        Freshness::AsItIs => true,
        Freshness::Now => status.has(wanted) || status.problem.is_some(),
    };
    let ask = Ask::about(table).wanting(wanted);
    let status = ask_until(here, &ask, here.now() + WINDOW_TIME, is_enough).await;
    Some(Window::of(here, start, &status))
}

impl Window {
    pub(super) fn of(here: &impl Environment, start: UnixMillis, status: &Status) -> Self {
        let all = status.all;
        let earliest = all.map_or(start, |all| start.max(all.opened.millis()));
        let kept = u64::try_from(here.settings().changes_kept.as_millis()).unwrap_or(u64::MAX);
        let gap = all.and_then(|all| Some((all.gap?.millis(), all.opened.millis())));
        Self {
            earliest,
            latest: all.map_or(start, |all| earliest.max(all.until.after(UnixMillis(0)).millis())),
            is_known: all.is_some(),
            has_bases: all.is_some_and(|all| all.has_bases),
            behind: status.waits_since.map(|since| Behind {
                since,
                why: status.problem.clone(),
                kept_until: UnixMillis(since.0.saturating_add(kept)),
            }),
            gap: gap.filter(|(_, to)| *to > start),
            proved: all.and_then(|all| all.proved).map(Timestamp::millis),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_base_of_a_parent_does_not_count_across_a_gap_that_the_child_does_not_know() {
        let has_bases = |gap, base| {
            let border = Bytes::from_static(b"m");
            let (start, end) = (border.clone(), Some(border));
            let parent = Partition { end, opened: 20, gap, base: 2, ..Partition::default() };
            let child = Partition { start, opened: 5, base, ..Partition::default() };
            let answer = Answer { partitions: vec![parent, child], ..Answer::default() };
            Status::of(vec![answer]).all.unwrap().has_bases
        };
        assert!(has_bases(None, 1) && has_bases(Some(10), 2));
        assert!(!has_bases(Some(10), 1));
    }
}
