//! When writers end.

use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use tokio::io::AsyncWriteExt;

use crate::link::{DONE, read_order};
use crate::listen::listen;

/// After so many tries each, or when they are stopped.
#[derive(Clone)]
pub(crate) struct Until {
    tries: u64,
    is_stopped: Arc<AtomicBool>,
}

impl Until {
    pub(crate) fn tried(tries: u64) -> Self {
        Self { tries, is_stopped: Arc::default() }
    }

    pub(crate) fn stopped() -> Self {
        Self::tried(u64::MAX)
    }

    pub(crate) fn stop(&self) {
        self.is_stopped.store(true, Ordering::Relaxed);
    }

    /// Stops the writers at the first request to the port 8080. An item would stop those of other regions, too.
    pub(crate) async fn stop_on_order(&self) -> io::Result<()> {
        let (mut stream, _) = listen(8080).await?.accept().await?;
        read_order(&mut stream).await?;
        self.stop();
        stream.write_all(DONE).await
    }

    /// Whether that is so for a writer that has tried so often.
    pub(crate) fn is_now(&self, tries: u64) -> bool {
        tries >= self.tries || self.is_stopped.load(Ordering::Relaxed)
    }
}
