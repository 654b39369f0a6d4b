//! What a deleted table leaves while its streams can be read (ADR 30).

use crate::{
    Attachment, Billing, DescriptionVersion, Stream, TableDescription, TableOwner, TableSettings,
    UnixMillis,
};

/// The state of a deleted table that has given up its name and its items. Its status stays DELETING.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Remains {
    /// Its partitions serve its streams. It was deleted at this moment.
    Streams(UnixMillis),
    /// Its partitions are being destroyed.
    Purged,
}

impl TableDescription {
    /// What is left of this table if it is deleted now.
    ///
    /// IMPORTANT: its stream stays enabled in the description. Transactions that have committed are still recorded by it.
    #[must_use]
    pub fn to_remains(&self, now: UnixMillis) -> Self {
        // The conditions of policies may name its tags.
        let TableSettings { encryption, tags, mut policies, .. } = self.settings.clone();
        policies.0.remove(&Attachment::Table);
        Self {
            remains: Some(Remains::Streams(now)),
            version: self.version.next(),
            global_indexes: Vec::new(),
            time_to_live: None,
            restored: None,
            replication: None,
            billing: Billing::PayPerRequest,
            owner: TableOwner::Api,
            settings: TableSettings { encryption, tags, policies, ..TableSettings::default() },
            ..self.clone()
        }
    }

    /// When it was deleted, if it is kept for its streams.
    pub const fn deleted(&self) -> Option<UnixMillis> {
        match self.remains {
            Some(Remains::Streams(deleted)) => Some(deleted),
            Some(Remains::Purged) | None => None,
        }
    }

    /// When its last stream was disabled, if it is kept for its streams.
    pub fn streams_disabled(&self) -> Option<UnixMillis> {
        self.deleted().map(|at| self.streams.last().and_then(|it| it.disabled).unwrap_or(at))
    }

    /// Its streams as clients see them at `now`, the oldest first.
    pub fn readable_streams(&self, now: UnixMillis) -> impl Iterator<Item = Stream> {
        let shown = |it: &Stream| Stream { disabled: it.disabled.or(self.deleted()), ..*it };
        self.streams.iter().map(shown).filter(move |stream| stream.is_readable(now))
    }

    /// The version that its partitions are to reach.
    pub const fn target_version(&self) -> DescriptionVersion {
        if self.remains.is_some() { DescriptionVersion::LAST } else { self.version }
    }

    /// What lists of partitions call it: another table may have its name.
    pub fn listed_name(&self) -> String {
        format!("{}{}", self.name, if self.remains.is_some() { " (deleted)" } else { "" })
    }
}
