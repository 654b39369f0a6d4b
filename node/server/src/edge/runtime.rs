//! The runtime of the client port, whose threads may block on the store.
//!
//! One idle thread of tokio waits for sockets and timers. If it finds a single task, it runs that and wakes no other thread. While
//! the task waits for the disk, no request is read, however many threads are idle. Waking one for each request would add a
//! context switch to each, so a watchdog wakes one only if a task takes long.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::mpsc::{Receiver, TryRecvError, sync_channel};
use std::time::Duration;
use std::{io, thread};

use tokio::runtime::{Builder, Runtime};
use tokio::sync::Notify;

/// How often the watchdog looks while a thread is awake. It finds a blocked one at the first or second look.
const PERIOD: Duration = Duration::from_millis(5);

/// Starts a runtime that reads requests as long as one of its threads is not blocked.
///
/// # Errors
/// If a thread cannot be started.
pub fn runtime(threads: usize) -> io::Result<Runtime> {
    let awake = Arc::new(AtomicUsize::new(threads));
    let (on_park, on_unpark) = (Arc::clone(&awake), Arc::clone(&awake));
    let (unparked, unparks) = sync_channel(1);
    // The threads begin awake.
    let _ = unparked.try_send(());
    let runtime = Builder::new_multi_thread()
        .worker_threads(threads)
        .thread_name("edge")
        .enable_all()
        .on_thread_park(move || {
            on_park.fetch_sub(1, Ordering::SeqCst);
        })
        .on_thread_unpark(move || {
            on_unpark.fetch_add(1, Ordering::SeqCst);
            let _ = unparked.try_send(());
        })
        .build()?;
    // An idle thread runs this task and then takes over the sockets. A handle to spawn with would keep the runtime's hooks alive,
    // and the watchdog would never end.
    let wake = Arc::new(Notify::new());
    let woken = Arc::clone(&wake);
    runtime.spawn(async move {
        loop {
            woken.notified().await;
        }
    });
    let watchdog = thread::Builder::new().name("watchdog".to_owned());
    watchdog.spawn(move || watch(&unparks, &awake, &wake))?;
    Ok(runtime)
}

/// Wakes a thread whenever others were awake for a whole period. Sleeps while all are idle, and ends with the runtime.
#[expect(clippy::disallowed_methods, reason = "time is what is waited for")]
fn watch(unparks: &Receiver<()>, awake: &AtomicUsize, wake: &Notify) {
    while unparks.recv().is_ok() {
        loop {
            thread::sleep(PERIOD);
            match unparks.try_recv() {
                Ok(()) => {}
                Err(TryRecvError::Empty) if awake.load(Ordering::SeqCst) > 0 => wake.notify_one(),
                Err(_) => break,
            }
        }
    }
}
