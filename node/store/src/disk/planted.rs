//! Defects that only the unit tests of this crate can switch on. Each breaks an invariant of ADR 51, and a test has to find it.
//!
//! The simulator has no disk, so these are not among its [defects](stator_model::planted).

/// See the module.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Defect {
    /// A merge goes past a level that has files.
    MergePassesLevel,
    /// A merge goes into a level that another one uses.
    MergesShareLevel,
    /// The overlapping files of level 0 are moved down as they are.
    Level0Moved,
    /// A merge begins whatever room there is.
    RoomIgnored,
    /// The room of a merge is reserved anew while the files that it has replaced still take it.
    RoomReservedTwice,
    /// Files are dropped while their keyspace is merged.
    DropBesideMerge,
    /// A batch that ends in a deletion has no marker.
    MarkerOmitted,
    /// A gap counts as soon as one read has found it.
    GapTrustedAtOnce,
    /// A put leaves the gap that it lies in.
    PutKeepsGap,
    /// An ingestion leaves the gaps of its tablet.
    IngestionKeepsGaps,
}

#[cfg(test)]
thread_local! {
    static ARMED: std::cell::Cell<Option<Defect>> = const { std::cell::Cell::new(None) };
}

impl Defect {
    #[cfg(not(test))]
    pub(super) const fn is_armed(self) -> bool {
        false
    }

    #[cfg(test)]
    pub(super) fn is_armed(self) -> bool {
        ARMED.get() == Some(self)
    }

    /// Fails unless the check fails while this thread has the defect.
    #[cfg(test)]
    pub(super) fn assert_found(self, check: impl FnOnce() + std::panic::UnwindSafe) {
        ARMED.set(Some(self));
        let outcome = std::panic::catch_unwind(check);
        ARMED.set(None);
        assert!(outcome.is_err(), "{self:?} is not found");
    }
}
