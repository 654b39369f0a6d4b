//! The readers of a table's change log, and what each needs recorded. `stator_replica::readers` has what a partition keeps for each.

use crate::trigger::Subscription;
use crate::{Archiving, GlobalIndex, Projection, Stream, TableDescription};

/// A reader of the change log of each partition of a table.
#[derive(Clone, Copy, Debug)]
pub enum Reader<'a> {
    /// A stream, also one that is disabled and still shows its records.
    Stream(&'a Stream),
    /// A global index.
    Index(&'a GlobalIndex),
    /// The archive.
    Archive(Archiving),
    /// The members in other regions.
    Regions,
    /// A trigger, or a destination in Kinesis.
    Trigger(Subscription),
}

/// Which images of an item are needed whole. Of the others a record has the keys, and what indexes project.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct WholeImages {
    /// The item as it was.
    pub old: bool,
    /// The item as it is.
    pub new: bool,
}

impl Reader<'_> {
    /// What it needs of a new write; `None` if it needs no record.
    pub fn images(self) -> Option<WholeImages> {
        let (old, new) = match self {
            Self::Stream(stream) if stream.disabled.is_some() => return None,
            Self::Stream(stream) => (stream.view.shows_old(), stream.view.shows_new()),
            // Of the old item it needs only where its entry is.
            Self::Index(index) => (false, index.projection == Projection::All),
            Self::Archive(_) => (true, true),
            Self::Regions => (false, true),
            Self::Trigger(trigger) if trigger.follows_streams => return None,
            Self::Trigger(_) => (true, true),
        };
        Some(WholeImages { old, new })
    }

    /// Whether it reads only what is recorded while a stream is enabled.
    pub const fn needs_stream(self) -> bool {
        match self {
            Self::Stream(_) | Self::Regions => true,
            Self::Index(_) | Self::Archive(_) => false,
            Self::Trigger(trigger) => trigger.follows_streams,
        }
    }
}

impl TableDescription {
    /// All readers of its change log.
    pub fn readers(&self) -> impl Iterator<Item = Reader<'_>> + Clone {
        let streams = self.streams.iter().map(Reader::Stream);
        let indexes = self.global_indexes.iter().map(Reader::Index);
        let others = self.archiving.map(Reader::Archive).into_iter();
        let others = others.chain(self.global().map(|_| Reader::Regions));
        streams
            .chain(indexes)
            .chain(others)
            .chain(self.triggers.subscriptions().map(Reader::Trigger))
    }
}
