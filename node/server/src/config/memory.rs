//! `memory`: how much of it the store and vector indexes take.
//!
//! By default that is a share of what the process may have: the limit of its container (cgroup v1 or v2), what its pod asked for if it
//! has no limit, or else what the machine has. The rest is for requests, for what replicas have in hand, and for the page cache.

use std::fs;
use std::num::NonZeroU32;
use std::path::Path;

use serde::Deserialize;
use stator_store::Options;

const MIB: u64 = 1 << 20;
/// One part in so many goes to the caches for reads.
const CACHE_PART: u64 = 4;
const LEAST_CACHE: u64 = 16 * MIB;
/// One part in so many goes to write buffers. They may be half over their size for a while.
const WRITE_BUFFER_PART: u64 = 16;
const LEAST_WRITE_BUFFER: u64 = 32 * MIB;
/// More would not make writes cheaper, but starts longer.
const MOST_WRITE_BUFFER: u64 = 256 * MIB;
/// One part in so many may go to the dictionaries of compressed tables.
const DICTIONARY_PART: u64 = 12;

/// One part in so many may go to vector indexes.
const VECTOR_PART: u64 = 4;
/// Or so many bytes, where the whole is not known or not asked for.
pub(crate) const DEFAULT_VECTOR_BYTES: u64 = 1024 * MIB;
/// The variable in which a pod finds how many bytes it asked for, 0 if none. One that takes more is evicted first.
const ASKED_FOR: &str = "STATOR_MEMORY_REQUEST";

/// `memory`. What is absent is a share of the memory that there is.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub struct Memory {
    /// Mebibytes of the cache for reads. Default: a quarter of the available memory.
    pub cache_mib: Option<NonZeroU32>,
    /// Mebibytes of the buffer for writes. Default: a sixteenth of the available memory, from 32 to 256.
    pub write_buffer_mib: Option<NonZeroU32>,
    /// Mebibytes that the dictionaries of compressed tables may take. Default: a twelfth of the available memory.
    pub dictionaries_mib: Option<NonZeroU32>,
    /// Mebibytes that vector indexes may take. One that does not fit is searched by a scan. Default: a quarter of the available memory.
    pub vectors_mib: Option<NonZeroU32>,
}

impl Memory {
    /// What nodes of `stator-node dev` take, whatever the machine has.
    pub const SMALL: Self = Self {
        cache_mib: NonZeroU32::new(64),
        write_buffer_mib: NonZeroU32::new(128),
        dictionaries_mib: NonZeroU32::new(96),
        vectors_mib: NonZeroU32::new(1024),
    };

    pub(crate) fn vector_bytes(self) -> u64 {
        let share = || available().map_or(DEFAULT_VECTOR_BYTES, |bytes| bytes / VECTOR_PART);
        self.vectors_mib.map_or_else(share, |mib| u64::from(mib.get()) * MIB)
    }

    /// The same as options of the store, for a process that may have so many bytes; `None` if that is not known.
    fn of(self, available: Option<u64>) -> Options {
        let bytes = |mib: NonZeroU32| u64::from(mib.get()) * MIB;
        let small = Options::default();
        let cache = || available.map_or(small.cache, |bytes| (bytes / CACHE_PART).max(LEAST_CACHE));
        let write_buffer = || {
            let share = |bytes: u64| bytes / WRITE_BUFFER_PART;
            available.map_or(small.write_buffer, |bytes| {
                share(bytes).clamp(LEAST_WRITE_BUFFER, MOST_WRITE_BUFFER)
            })
        };
        let dictionaries = || available.map_or(small.dictionaries, |bytes| bytes / DICTIONARY_PART);
        Options {
            dictionaries: self.dictionaries_mib.map_or_else(dictionaries, bytes),
            cache: self.cache_mib.map_or_else(cache, bytes),
            write_buffer: self.write_buffer_mib.map_or_else(write_buffer, bytes),
            ..small
        }
    }
}

impl From<Memory> for Options {
    fn from(memory: Memory) -> Self {
        memory.of(available())
    }
}

/// Bytes that this process may have, if that is known.
fn available() -> Option<u64> {
    let cgroups = fs::read_to_string("/proc/self/cgroup").unwrap_or_default();
    let machine = fs::read_to_string("/proc/meminfo").ok().and_then(|text| total(&text));
    let asked_for = std::env::var(ASKED_FOR).ok().and_then(|bytes| bytes.parse().ok());
    lowest(limit(&cgroups, Path::new("/sys/fs/cgroup")), asked_for, machine)
}

fn lowest(limit: Option<u64>, asked_for: Option<u64>, machine: Option<u64>) -> Option<u64> {
    // Without a limit some cgroups name one that no machine has.
    let limit = limit.filter(|&limit| machine.is_none_or(|machine| limit < machine));
    limit.or(match asked_for {
        None => machine,
        Some(0) => None,
        asked_for => asked_for,
    })
}

/// What the machine has, of `/proc/meminfo`.
fn total(text: &str) -> Option<u64> {
    let kib = text.lines().find_map(|line| line.strip_prefix("MemTotal:")?.strip_suffix("kB"))?;
    kib.trim().parse::<u64>().ok()?.checked_mul(1024)
}

/// The lowest limit of the cgroups that a process is in, of `/proc/self/cgroup`.
fn limit(cgroups: &str, root: &Path) -> Option<u64> {
    let limit = |line: &str| {
        let (_, (controllers, path)) =
            line.split_once(':').and_then(|(id, rest)| Some((id, rest.split_once(':')?)))?;
        let (folder, file) = if controllers.is_empty() {
            (root.to_path_buf(), "memory.max")
        } else {
            controllers.split(',').find(|controller| *controller == "memory")?;
            (root.join("memory"), "memory.limit_in_bytes")
        };
        // Those above hold as well. A container may see its own where the root should be, under another path.
        let path = Path::new(path.trim_start_matches('/'));
        let read = |part: &Path| fs::read_to_string(folder.join(part).join(file)).ok();
        path.ancestors().filter_map(|part| read(part)?.trim().parse::<u64>().ok()).min()
    };
    cgroups.lines().filter_map(limit).min()
}

#[cfg(test)]
mod tests {
    use super::*;

    const GIB: u64 = 1 << 30;

    #[test]
    fn the_store_takes_a_share_of_what_there_is() {
        let shares = |available| {
            let options = Memory::default().of(available);
            (options.cache / MIB, options.write_buffer / MIB)
        };
        assert_eq!(shares(Some(8 * GIB)), (2048, 256));
        assert_eq!(shares(Some(GIB)), (256, 64));
        assert_eq!(shares(Some(32 * MIB)), (16, 32));
        assert_eq!(shares(None), (64, 128));
        assert_eq!(Memory::default().of(Some(3 * GIB)).dictionaries, 256 * MIB);
    }

    #[test]
    fn what_is_configured_counts_whatever_there_is() {
        let memory = Memory { cache_mib: NonZeroU32::new(100), ..Memory::default() };
        let options = memory.of(Some(8 * GIB));
        assert_eq!((options.cache / MIB, options.write_buffer / MIB), (100, 256));
        let (small, default) = (Memory::SMALL.of(Some(8 * GIB)), Options::default());
        assert_eq!(small.cache, default.cache);
        assert_eq!(small.write_buffer, default.write_buffer);
    }

    #[test]
    fn a_pod_without_a_limit_has_what_it_asked_for() {
        let machine = Some(64 * GIB);
        assert_eq!(lowest(Some(4 * GIB), Some(GIB), machine), Some(4 * GIB));
        assert_eq!(lowest(None, Some(GIB), machine), Some(GIB));
        assert_eq!(lowest(Some(u64::MAX >> 1), Some(GIB), machine), Some(GIB));
        assert_eq!(lowest(None, Some(0), machine), None, "it asked for nothing");
        assert_eq!(lowest(None, None, machine), machine, "it is no pod");
    }

    /// Makes a file of a cgroup.
    fn put(root: &Path, file: &str, text: &str) {
        let path = root.join(file);
        fs::create_dir_all(path.parent().expect("a folder")).expect("it can be made");
        fs::write(path, text).expect("it can be written");
    }

    #[test]
    fn the_lowest_limit_of_a_unified_hierarchy_counts() {
        let root = tempfile::tempdir().expect("a folder");
        put(root.path(), "pods/memory.max", "4294967296\n");
        put(root.path(), "pods/node/memory.max", "max\n");
        assert_eq!(limit("0::/pods/node\n", root.path()), Some(4 * GIB));
        assert_eq!(limit("0::/\n", root.path()), None);
        // As a container sees its own.
        put(root.path(), "memory.max", "1073741824\n");
        assert_eq!(limit("0::/\n", root.path()), Some(GIB));
    }

    #[test]
    fn a_hierarchy_of_memory_alone_counts_too() {
        let root = tempfile::tempdir().expect("a folder");
        put(root.path(), "memory/memory.limit_in_bytes", "2147483648\n");
        let cgroups = "7:cpu,cpuacct:/docker/1\n5:memory:/docker/1\n0::/system.slice\n";
        assert_eq!(limit(cgroups, root.path()), Some(2 * GIB));
        assert_eq!(limit("7:cpu,cpuacct:/docker/1\n", root.path()), None);
    }

    #[test]
    fn the_memory_of_the_machine_is_read() {
        assert_eq!(total("MemTotal:       24600000 kB\nMemFree: 1 kB\n"), Some(24_600_000 * 1024));
        assert_eq!(total("MemFree: 1 kB\n"), None);
    }
}
