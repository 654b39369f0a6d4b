//! What can be fuzzed.

use std::time::Duration;

use stator_operation::Kind;

use crate::seeds::Seeds;
use crate::targets;

/// A reader of foreign bytes, and what it may use.
#[derive(Debug)]
pub struct Target {
    /// Its name, which is also that of its files.
    pub name: &'static str,
    /// What it feeds to which reader.
    pub about: &'static str,
    /// Feeds it an input, which may be anything, and asserts what must hold.
    pub run: fn(&[u8]),
    /// Inputs to begin with.
    pub seeds: Seeds,
    /// What an input may allocate.
    pub memory: Memory,
    /// How long an input may take, however fast others are.
    pub time: Time,
}

/// Bytes that may be allocated at one time for an input: so many in any case, and so many for each byte.
#[derive(Clone, Copy, Debug)]
pub struct Memory {
    /// In any case.
    pub base: u64,
    /// For each byte of the input.
    pub each: u64,
}

impl Memory {
    /// What an input of this length may allocate.
    pub const fn allowed(self, length: usize) -> u64 {
        self.base.saturating_add(self.each.saturating_mul(length as u64))
    }
}

/// CPU time that is never too much, in a build that counts edges: the larger of these two.
#[derive(Clone, Copy, Debug)]
pub struct Time {
    /// In any case.
    pub least: Duration,
    /// For each byte of the input.
    pub each: Duration,
}

impl Time {
    /// What an input of this length may take.
    pub fn allowed(self, length: usize) -> Duration {
        self.each.saturating_mul(u32::try_from(length).unwrap_or(u32::MAX)).max(self.least)
    }
}

/// A page fault or an interrupt can take the 10 ms. YAML that is read to its end takes a third of the time for a byte.
pub(crate) const READ: Time =
    Time { least: Duration::from_millis(10), each: Duration::from_micros(4) };

/// However short a compressed file is, 128 KiB of its text may be read.
const UNPACKED: Time = Time { least: READ.each.saturating_mul(128 << 10), ..READ };

/// An input of any length chooses an item, values and a condition of 24 KiB.
const GENERATED: Time = Time { least: READ.each.saturating_mul(24 << 10), ..READ };

/// A document is reviewed several times, and each time its patterns are compared with all actions and all shapes of ARNs.
const REVIEWED: Time = Time { each: Duration::from_micros(20), ..READ };

const KIB: u64 = 1 << 10;
const MIB: u64 = 1 << 20;

/// Paths are compared while they are read: that takes up to 3 MiB for the 4 KB that an expression may have.
const PATHS: Memory = Memory { base: 4 * MIB, each: 64 };

/// A statement may be twice as long as an expression.
const STATEMENTS: Memory = Memory { base: 8 * MIB, each: 128 };

/// A batch that is refused is shown in its error. Up to 64 KB are read again for that, into a tree that is a hundred times as large.
const BATCHES: Memory = Memory { base: 512 * KIB, each: 128 };

/// The lists of a body may have 10,000 structures, each of some hundred bytes however short it is written.
const STRUCTURES: Memory = Memory { base: 12 * MIB, each: 64 };

/// Every target.
pub static TARGETS: &[Target] = &[
    Target {
        name: "control-requests",
        about: "bodies of the operations on tables, from bytes to the answer of a catalog",
        run: targets::requests::control,
        seeds: Seeds::Requests(Kind::Control),
        memory: STRUCTURES,
        time: READ,
    },
    Target {
        name: "write-requests",
        about: "bodies of PutItem, UpdateItem, DeleteItem and BatchWriteItem, evaluated against items",
        run: targets::requests::write,
        seeds: Seeds::Requests(Kind::Write),
        memory: BATCHES,
        time: READ,
    },
    Target {
        name: "read-requests",
        about: "bodies of GetItem, BatchGetItem, Query and Scan, evaluated against tables",
        run: targets::requests::read,
        seeds: Seeds::Requests(Kind::Read),
        memory: BATCHES,
        time: READ,
    },
    Target {
        name: "statement-requests",
        about: "bodies of the operations with PartiQL statements, evaluated against tables",
        run: targets::requests::statements,
        seeds: Seeds::Requests(Kind::Statement),
        memory: STATEMENTS,
        time: READ,
    },
    Target {
        name: "statements",
        about: "PartiQL statements with their parameters, run on tables by way of another node",
        run: targets::statements::run,
        seeds: Seeds::Expressions(&["statement"]),
        memory: STATEMENTS,
        time: READ,
    },
    Target {
        name: "conditions",
        about: "condition and filter expressions, evaluated against items",
        run: targets::expressions::condition,
        seeds: Seeds::Expressions(&["condition", "filter"]),
        memory: Memory { base: 128 * KIB, each: 128 },
        time: READ,
    },
    Target {
        name: "key-conditions",
        about: "key conditions, bound to a key schema",
        run: targets::expressions::key_condition,
        seeds: Seeds::Expressions(&["key_condition"]),
        memory: Memory { base: 128 * KIB, each: 128 },
        time: READ,
    },
    Target {
        name: "projections",
        about: "projection expressions, applied to items",
        run: targets::expressions::projection,
        seeds: Seeds::Expressions(&["projection"]),
        memory: PATHS,
        time: READ,
    },
    Target {
        name: "updates",
        about: "update expressions, applied to items and to none",
        run: targets::expressions::update,
        seeds: Seeds::Expressions(&["update"]),
        memory: PATHS,
        time: READ,
    },
    Target {
        name: "numbers",
        about: "two numbers: read, shown, ordered, added and subtracted",
        run: targets::values::numbers,
        seeds: Seeds::Numbers,
        memory: Memory { base: 4 * KIB, each: 8 },
        time: READ,
    },
    Target {
        name: "values",
        about: "attribute values in JSON, to the stored form and back",
        run: targets::values::json,
        seeds: Seeds::Items,
        memory: Memory { base: 16 * KIB, each: 128 },
        time: READ,
    },
    Target {
        name: "stored-items",
        about: "items in their stored form",
        run: targets::values::stored,
        seeds: Seeds::StoredItems,
        memory: Memory { base: 16 * KIB, each: 128 },
        time: READ,
    },
    Target {
        name: "store-records",
        about: "keys, partition states and collection sizes of the store",
        run: targets::records::store,
        seeds: Seeds::StoreRecords,
        memory: Memory { base: 16 * KIB, each: 128 },
        time: READ,
    },
    Target {
        name: "write-sets",
        about: "what a Raft entry carries",
        run: targets::records::write_set,
        seeds: Seeds::WriteSets,
        memory: Memory { base: 16 * KIB, each: 128 },
        time: READ,
    },
    Target {
        name: "catalog",
        about: "records of the catalog, one by one and loaded together",
        run: targets::records::catalog,
        seeds: Seeds::Catalog,
        memory: Memory { base: 128 * KIB, each: 128 },
        time: READ,
    },
    Target {
        name: "log",
        about: "segments of the Raft log: batches with good checksums and any contents",
        run: targets::log::open,
        seeds: Seeds::Log,
        memory: Memory { base: 4 * MIB, each: 16 * KIB },
        time: READ,
    },
    Target {
        name: "manifests",
        about: "YAML files of tables",
        run: targets::manifests::read,
        seeds: Seeds::Manifests,
        memory: Memory { base: 256 * KIB, each: 256 },
        time: READ,
    },
    Target {
        name: "heads",
        about: "HTTP heads, whole and in pieces, and the headers that the API has",
        run: targets::heads::watch,
        seeds: Seeds::Heads,
        memory: Memory { base: 16 * KIB, each: 8 },
        time: READ,
    },
    Target {
        name: "imports",
        about: "files of imports: CSV, DynamoDB JSON and Ion, plain and compressed",
        run: targets::imports::read,
        seeds: Seeds::Imports,
        memory: Memory { base: 8 * MIB, each: 128 },
        time: UNPACKED,
    },
    Target {
        name: "costs",
        about: "conditions at the edges of the quotas, and what is looked at to evaluate them",
        run: targets::costs::condition,
        seeds: Seeds::Costs,
        memory: Memory { base: 4 * MIB, each: 0 },
        time: GENERATED,
    },
    Target {
        name: "policies",
        about: "policies of callers and of tables: read, stored, and asked about a request",
        run: targets::policies::decide,
        seeds: Seeds::Policies,
        memory: Memory { base: 256 * KIB, each: 256 },
        time: REVIEWED,
    },
    Target {
        name: "credentials",
        about: "forms of STS, web identity tokens, key sets and session tokens",
        run: targets::credentials::assume,
        seeds: Seeds::Credentials,
        memory: Memory { base: 128 * KIB, each: 256 },
        time: READ,
    },
    Target {
        name: "regions",
        about: "messages between regions, with their descriptions of tables and their items",
        run: targets::regions::read,
        seeds: Seeds::Regions,
        memory: Memory { base: 256 * KIB, each: 512 },
        time: READ,
    },
    Target {
        name: "sidecar",
        about: "requests through a sidecar, and the answers, routes and frames of nodes",
        run: targets::sidecar::read,
        seeds: Seeds::Sidecar,
        memory: STATEMENTS,
        time: READ,
    },
];

impl Target {
    /// The target of this name.
    pub fn find(name: &str) -> Option<&'static Self> {
        TARGETS.iter().find(|target| target.name == name)
    }
}
