//! Most clocks are far off for a while. **A step that passes dates nothing ahead, and one that lasts is accepted.**

use stator_model::archive::DAY_MILLIS;
use stator_model::clock::STEP_HELD_FOR;

use super::World;
use crate::clock::Clock;
use crate::violation::{Verdict, ensure};

const NAME: &str = "clock steps";
const HOUR_MILLIS: u64 = DAY_MILLIS / 24;
/// Running clocks drift by a tenth here.
const TOLERATED_MILLIS: u64 = 60_000;

impl World<'_> {
    /// Now and then sets clocks wrong, or right again.
    pub(super) fn step_clocks(&mut self) -> Verdict {
        if !self.plan.clock_steps {
            return Ok(());
        }
        if self.random.chance(1, 500) {
            let (is_wrong, is_forward) = (self.random.chance(2, 3), self.random.chance(3, 4));
            let by = self.random.within(HOUR_MILLIS, 400 * DAY_MILLIS);
            self.trace.note(format_args!("{} clocks are wrong: {is_wrong}, by {by}", self.moment));
            self.set_clocks_right();
            for node in self.nodes.iter_mut().filter(|_| is_wrong) {
                node.clock.jump(if self.random.chance(5, 6) { by } else { 0 }, is_forward);
            }
        }
        let now = Clock::exact().now(self.time).wall;
        let ahead = self.nodes.iter().find(|it| it.steady(self.time).0 > now.0 + TOLERATED_MILLIS);
        ensure(ahead.is_none(), NAME, || format!("{:?} dates ahead", ahead.map(|node| node.id)))
    }

    pub(super) fn set_clocks_right(&mut self) {
        self.nodes.iter_mut().for_each(|node| node.clock.set_right());
    }

    /// At rest: all clocks and that of the bucket are corrected by a month, which needs no operator.
    pub(super) fn correct_clocks(&mut self) -> Verdict {
        self.skip(30 * DAY_MILLIS);
        let end = self.time + 2 * u64::try_from(STEP_HELD_FOR.as_millis()).unwrap_or(0);
        let is_held = |world: &Self| {
            let behind = |node: &crate::node::Node| {
                node.now(world.time).wall.0.abs_diff(node.steady(world.time).0)
            };
            world.nodes.iter().any(|node| behind(node) > TOLERATED_MILLIS)
        };
        while is_held(self) && self.time < end {
            self.settle()?;
            self.moment += 1;
            self.pass_to_next_wake();
            while self.is_anything_enabled() {
                let turn = self.draw_turn();
                self.take_turn(turn, false).map_err(|fallen| self.unexpected(fallen.death))?;
            }
        }
        ensure(!is_held(self), NAME, || "a step that lasts is not accepted".to_owned())
    }
}
