//! Keeps fjall's first worker from spinning (ADR 25).
//!
//! That worker only flushes. It puts each request for a compaction back into the queue that it took it from, so it takes a whole
//! core for as long as all other workers compact. The only call that leaves fjall in that loop is one to the logger, and so
//! that is where it is paused.
//!
//! Nothing rests on this: without it the store only uses more CPU time.

use std::cell::Cell;
use std::time::Duration;

use log::{Level, LevelFilter, Log, Metadata, Record, SetLoggerError};

/// IMPORTANT: this module of fjall holds no lock while it traces.
const WORKERS: &str = "fjall::worker_pool";
/// A worker pauses after so many traces. A flush behind a full queue of 1,000 requests waits for 16 pauses.
const TRACES: u32 = 64;
const PAUSE: Duration = Duration::from_millis(2);

/// Sets the logger of the process, behind a guard that keeps fjall's workers from spinning. The logger gets the records of all
/// levels, and has to filter them.
///
/// # Errors
/// If the process has a logger already.
pub fn set_logger(logger: impl Log + 'static) -> Result<(), SetLoggerError> {
    log::set_boxed_logger(Box::new(SpinGuard(logger)))?;
    log::set_max_level(LevelFilter::Trace);
    Ok(())
}

struct SpinGuard<L>(L);

impl<L: Log> Log for SpinGuard<L> {
    fn enabled(&self, metadata: &Metadata<'_>) -> bool {
        self.0.enabled(metadata)
    }

    fn log(&self, record: &Record<'_>) {
        thread_local!(static TRACED: Cell<u32> = const { Cell::new(0) });
        if record.level() == Level::Trace && record.target() == WORKERS {
            TRACED.set((TRACED.get() + 1) % TRACES);
            if TRACED.get() == 0 {
                std::thread::park_timeout(PAUSE);
            }
        }
        self.0.log(record);
    }

    fn flush(&self) {
        self.0.flush();
    }
}

#[cfg(test)]
#[cfg(target_os = "linux")]
mod tests {
    use std::sync::Mutex;
    use std::sync::mpsc::{self, Sender};

    use fjall::{Database, KeyspaceCreateOptions};

    use super::*;

    /// While it is held, the second worker stays in its compaction.
    static COMPACTION: Mutex<()> = Mutex::new(());

    /// Reports how often the first worker has slept, whenever that takes a request for a compaction.
    struct Probe(Sender<usize>);

    impl Log for Probe {
        fn enabled(&self, _: &Metadata<'_>) -> bool {
            true
        }

        fn log(&self, record: &Record<'_>) {
            let text = record.args().to_string();
            match text.strip_suffix(r#" got message: WorkerMessage:Compact("spins")"#) {
                Some("Worker #0") => drop(self.0.send(sleeps())),
                Some(_) => drop(COMPACTION.lock()),
                None => {}
            }
        }

        fn flush(&self) {}
    }

    fn sleeps() -> usize {
        let status = std::fs::read_to_string("/proc/thread-self/status").unwrap();
        let count = status.lines().find_map(|it| it.strip_prefix("voluntary_ctxt_switches:"));
        count.unwrap().trim().parse().unwrap()
    }

    #[test]
    fn the_first_worker_sleeps_while_the_others_compact() {
        let (sender, reports) = mpsc::channel();
        set_logger(Probe(sender)).unwrap();
        let folder = tempfile::tempdir().unwrap();
        let db = Database::builder(folder.path()).worker_threads(2).open().unwrap();
        let keyspace = db.keyspace("spins", KeyspaceCreateOptions::default).unwrap();
        let _compaction = COMPACTION.lock();
        keyspace.insert("key", "value").unwrap();
        keyspace.rotate_memtable().unwrap();
        let report = |_| {
            let report = reports.recv_timeout(Duration::from_secs(60));
            report.expect("fjall's worker still loops; if it does not, this module can go")
        };
        let sleeps: Vec<usize> = (0..100 * TRACES).map(report).collect();
        let slept = sleeps[sleeps.len() - 1] - sleeps[0];
        assert!(slept >= 50, "it slept {slept} times");
    }
}
