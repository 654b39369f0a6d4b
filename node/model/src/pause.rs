//! Points at which long work may be paused, so that other work gets its turn.
//!
//! Reading a body of 16 MB is one call that takes a third of a second. The loops of such work call [`step`] or [`point`]. These do
//! nothing unless the thread is inside [`allow`], and they never change a result.
//!
//! IMPORTANT: no lock may be held at such a point, for the work that goes on meanwhile may need it.

use std::cell::Cell;
use std::rc::Rc;

/// So many small steps lie between two points: a tenth of a millisecond or so.
const STEPS: u32 = 512;

thread_local! {
    static STEPS_TAKEN: Cell<u32> = const { Cell::new(0) };
    static PAUSE: Cell<Option<Rc<dyn Fn()>>> = const { Cell::new(None) };
}

/// Does `work`, and calls `pause` at each of its points.
pub fn allow<T>(pause: Rc<dyn Fn()>, work: impl FnOnce() -> T) -> T {
    let outer = PAUSE.replace(Some(pause));
    let done = work();
    PAUSE.set(outer);
    done
}

/// The work may be paused here.
pub fn point() {
    if let Some(pause) = PAUSE.take() {
        pause();
        PAUSE.set(Some(pause));
    }
}

/// The work has taken a small step, such as one value or one comparison.
#[inline]
pub fn step() {
    let taken = STEPS_TAKEN.get().wrapping_add(1);
    STEPS_TAKEN.set(taken);
    if taken.is_multiple_of(STEPS) {
        point();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn work_is_paused_only_where_that_is_allowed() {
        let pauses = Rc::new(Cell::new(0));
        let counted = Rc::clone(&pauses);
        let work = || (0..3 * STEPS).for_each(|_| step());
        allow(Rc::new(move || counted.update(|count| count + 1)), work);
        work();
        assert_eq!(pauses.get(), 3);
    }
}
