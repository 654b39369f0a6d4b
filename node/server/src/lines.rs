//! Bounds on lines of the log that others can cause: some are written, and then how many were left out.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

/// Lines of one kind that are written in `TIME`, at most.
const MOST: u32 = 10;
const TIME: Duration = Duration::from_secs(10);

/// Lines of one kind.
#[derive(Debug, Default)]
pub(crate) struct Lines(Mutex<Count>);

/// Since the last count began.
#[derive(Debug, Default)]
struct Count {
    written: u32,
    left_out: u64,
}

impl Lines {
    /// Whether one more line may be written now. After a while `sum_up` gets the number of those that were not. To be called on
    /// a runtime.
    pub(crate) fn may_write(self: &Arc<Self>, sum_up: impl FnOnce(u64) + Send + 'static) -> bool {
        let mut count = self.count();
        if count.written == MOST {
            count.left_out += 1;
            return false;
        }
        count.written += 1;
        if count.written == 1 {
            let this = Arc::clone(self);
            tokio::spawn(async move {
                tokio::time::sleep(TIME).await;
                let Count { left_out, .. } = std::mem::take(&mut *this.count());
                if left_out > 0 {
                    sum_up(left_out);
                }
            });
        }
        true
    }

    fn count(&self) -> MutexGuard<'_, Count> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
