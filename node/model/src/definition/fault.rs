//! Rules that a [`TableDraft`](super::TableDraft) breaks. Positions count from 0.

use super::KeyRole;
use crate::vector::VectorConflict;

/// What of a table a fault is about.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Of {
    /// The table itself.
    Table,
    /// The local index at this position.
    Local(usize),
    /// The global index at this position.
    Global(usize),
    /// The vector index at this position.
    Vector(usize),
}

/// A rule that is broken.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Fault {
    /// A stream is on, and it is not said what it shows.
    StreamWithoutView,
    /// No stream is on, and it is said what it shows.
    ViewWithoutStream,

    /// Units are missing, and the table is provisioned.
    NoUnits(Of),
    /// There are units, and the table is on demand.
    UnitsOnDemand(Of),
    /// Units, to read or else to write, are not 1 to [`UNITS`](crate::limits::UNITS).
    Units {
        /// Of what.
        of: Of,
        /// Whether to read.
        read: bool,
        /// How many were asked for.
        units: i64,
    },
    /// A cap, to read or else to write, is less than 1.
    Cap {
        /// Of what.
        of: Of,
        /// Whether to read.
        read: bool,
        /// How many were asked for.
        units: i64,
    },
    /// There is a cap, to read or else to write, and the table is provisioned.
    CapOfProvisioned {
        /// Of what.
        of: Of,
        /// Whether to read.
        read: bool,
    },
    /// It is to be ready for less than it is ready for anyway.
    TooCold {
        /// Of what.
        of: Of,
        /// Whether to read.
        read: bool,
    },
    /// An index is to be ready, and it is not said for what.
    WarmOfNothing(Of),

    /// The attribute at this position is defined already.
    DefinedTwice(usize),
    /// The attribute at this position is defined, and no key has it.
    NotUsed(usize),
    /// A key has too few or too many attributes.
    KeyLength {
        /// Of what.
        of: Of,
        /// How many.
        length: usize,
    },
    /// An attribute of a key is not defined.
    NotDefined {
        /// Of what.
        of: Of,
        /// Its position in the key.
        at: usize,
    },
    /// An attribute is in a key twice.
    SameName {
        /// Of what.
        of: Of,
        /// The later position in the key.
        at: usize,
    },
    /// The first attribute of a key is not HASH.
    FirstNotHash(Of),
    /// The second attribute of a key is not RANGE.
    SecondNotRange(Of),
    /// An attribute with HASH is behind one with RANGE.
    HashBehindRange(Of),
    /// A key has too many attributes in this role.
    TooMany {
        /// Of what.
        of: Of,
        /// The role.
        role: KeyRole,
        /// How many there are.
        count: usize,
    },

    /// There is a list of local indexes without any.
    NoLocalIndexes,
    /// There is a list of global indexes without any.
    NoGlobalIndexes,
    /// There are too many local indexes: so many.
    LocalIndexes(usize),
    /// There are too many global indexes: so many.
    GlobalIndexes(usize),
    /// All indexes together name too many attributes: so many.
    Included(usize),
    /// There are local indexes, and the table has no sort key.
    LocalWithoutSortKey,
    /// An index has the name of another one.
    NameTaken(Of),
    /// A local index has another partition key than its table.
    OtherPartitionKey(Of),
    /// A local index has no sort key.
    NoSortKey(Of),
    /// It is not said what an index holds.
    NoProjection(Of),
    /// An index is to hold attributes that are named, and none is.
    NothingIncluded(Of),
    /// Attributes are named that an index is to hold, and it does not take names.
    IncludedAnyway(Of),
    /// An attribute is named twice that an index is to hold.
    IncludedTwice(Of),

    /// There is a list of vector indexes without any.
    NoVectorIndexes,
    /// The vector index at this position cannot be.
    Vector(usize, VectorFault),
    /// The vector indexes do not fit the table.
    Vectors(VectorConflict),
    /// There are too many tags: so many.
    Tags(usize),
    /// The tag at this position cannot be.
    Tag(usize, TagFault),
}

/// A rule of tags that is broken.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TagFault {
    /// The key is none.
    Key,
    /// The key is reserved.
    Reserved,
    /// The value is none.
    Value,
    /// An earlier tag has the key.
    Twice,
}

/// A rule of one vector index that is broken.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum VectorFault {
    /// It has no dimensions, or too many.
    Dimensions,
    /// An attribute of its search schema is not defined.
    NotDefined,
    /// One is in it twice.
    Twice,
    /// Several are the HASH.
    Hashes,
    /// Too many are inline filters.
    Filters,
}
