//! What a partition keeps for each [`Reader`] of its change log. Every match here is exhaustive, so that a new reader loses no records.

use bytes::Bytes;
use stator_model::trigger::Subscription;
use stator_model::{PartitionId, Reader, TableDescription, Timestamp, planted};
use stator_store::{ReadView, Result, cursor, keys};

use crate::archive::notes::Notes;
use crate::entry::Effect;
use crate::split::SplitRequest;
use crate::{ReplicaHandle, feed, shipping, trigger};

/// After every moment.
pub(crate) const END: Timestamp = Timestamp::from_bits(u64::MAX);
/// The name of the cursor up to which records of a global table are deleted.
pub(crate) const DELETED: &[u8] = b"deleted";

/// For how long a reader keeps a record.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[expect(clippy::enum_variant_names, reason = "they are used without the name of the type")]
pub(crate) enum Retention {
    /// Until it has read it, even if the disk is nearly full. If it is far behind, writes are refused.
    UntilRead,
    /// Until it has read it, and no longer than streams show it, unless it [loads](loaded_by). If the disk is nearly full, for a minute.
    UntilReadOrExpired,
    /// For as long as streams show it, unless the disk is nearly full.
    UntilExpired,
}

pub(crate) const fn retention(reader: Reader<'_>) -> Retention {
    match reader {
        Reader::Index(_) => Retention::UntilRead,
        Reader::Archive(_) | Reader::Regions | Reader::Trigger(_) => Retention::UntilReadOrExpired,
        Reader::Stream(_) => Retention::UntilExpired,
    }
}

/// Whether it reads records that it has passed again, so that they are never shortened to what streams show.
pub(crate) const fn reads_again(reader: Reader<'_>) -> bool {
    match reader {
        Reader::Regions => true,
        Reader::Stream(_) | Reader::Index(_) | Reader::Archive(_) | Reader::Trigger(_) => false,
    }
}

/// It has all changes up to this moment, as far as that is noted.
pub(crate) fn position(
    reader: Reader<'_>,
    view: &dyn ReadView,
    (handle, table): (&ReplicaHandle, &TableDescription),
) -> Result<Timestamp> {
    Ok(match reader {
        // Its clients have their positions, and none is waited for.
        Reader::Stream(_) => END,
        Reader::Index(index) => feed::noted_in(view, handle, index.id)?.unwrap_or_default(),
        Reader::Archive(archiving) => {
            let progress =
                Notes::new(handle.partition(), archiving).progress(view, handle.tablet())?;
            progress.map(|it| it.until).unwrap_or_default()
        }
        Reader::Regions => shipping::noted_by_all(view, handle, table)?,
        Reader::Trigger(it) => trigger::position(view, handle, it)?,
    })
}

/// The position of the slowest trigger that has had no time for the records of this moment, because of its initial load.
pub(crate) fn loaded_by(
    view: &dyn ReadView,
    (handle, table): (&ReplicaHandle, &TableDescription),
    moment: Timestamp,
) -> Result<Timestamp> {
    let keeps = |it: &Subscription| it.load.is_some_and(|load| load.keeps(moment.millis()));
    let mut loading = table.triggers.subscriptions().filter(keeps);
    loading.try_fold(END, |until, it| Ok(until.min(trigger::position(view, handle, it)?)))
}

/// The note by which it finds that the records with these keys are deleted, if it needs one.
pub(crate) fn gap(
    reader: Reader<'_>,
    view: &dyn ReadView,
    handle: &ReplicaHandle,
    deleted: &[Bytes],
) -> Result<Option<Effect>> {
    let (partition, until) = (handle.partition(), handle.forgotten());
    Ok(match reader {
        // An index misses none. The iterator of a stream is compared with what is left.
        Reader::Index(_) | Reader::Stream(_) => None,
        Reader::Archive(_) if planted!(GapNotNoted) => None,
        Reader::Archive(archiving) => Some(Notes::new(partition, archiving).set_lost(until)),
        Reader::Regions if planted!(NoCopyAfterGap) => None,
        Reader::Regions => Some(set_cursor(partition, DELETED, until)),
        Reader::Trigger(it) => trigger::count_lost(view, handle, it, deleted)?,
    })
}

/// Adds to a split what the child inherits of it.
pub(crate) fn inherit(
    reader: Reader<'_>,
    view: &dyn ReadView,
    parent: &ReplicaHandle,
    split: &mut SplitRequest,
) -> Result<()> {
    match reader {
        Reader::Index(index) => {
            split
                .records
                .extend(feed::first_notes(index, split.planned.child).into_iter().flatten());
        }
        Reader::Archive(archiving) => {
            let notes = Notes::new(parent.partition(), archiving);
            split.archive = Some(notes.inheritance(view, parent.tablet())?);
        }
        // The split itself begins a shard. The positions of regions are records of passes, which are all copied.
        Reader::Stream(_) | Reader::Regions => {}
        // The child begins with its first record, once the parent has come to the split. A load is a pass, which is copied.
        Reader::Trigger(_) => {}
    }
    Ok(())
}

/// The effect that sets a cursor of a partition.
pub(crate) fn set_cursor(partition: PartitionId, name: &[u8], at: Timestamp) -> Effect {
    let key = keys::cursor_key(partition, name).into();
    Effect { key, value: Some(Bytes::copy_from_slice(&cursor::encode(at))) }
}
