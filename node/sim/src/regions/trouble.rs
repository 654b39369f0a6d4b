//! What goes wrong between regions and in them: links are cut, nodes die, partitions split, clocks are set, a cluster is lost.

use super::Run;
use crate::violation::Verdict;

impl Run<'_> {
    /// One thing goes wrong.
    pub(super) fn trouble(&mut self) -> Verdict {
        let count = self.regions.len();
        let at = self.random.place(count);
        let other = (at + 1 + self.random.place(count - 1)) % count;
        let most = if self.random.chance(1, 2) { 5_000 } else { 500 };
        let until = self.time + self.random.below(most);
        let (what, behind) = (self.random.below(12), self.random.below(self.plan.skew));
        let cuts = self.plan.weather.trouble > 0;
        let Some(region) = self.regions.get_mut(at) else { return Ok(()) };
        region.wakes_at = 0;
        let Some(world) = &mut region.world else {
            return if what < 6 { self.make_cluster(at) } else { Ok(()) };
        };
        match what {
            0 if cuts => self.cut(&[(at, other)], until),
            1 if cuts => self.cut(&[(at, other), (other, at)], until),
            2 if cuts => {
                let others = (0..count).filter(|other| *other != at);
                self.cut(
                    &others.flat_map(|other| [(at, other), (other, at)]).collect::<Vec<_>>(),
                    until,
                );
            }
            3 => world.doom(),
            4 | 5 => world.split(),
            6 => {
                self.trace.note(format_args!(
                    "{} ms {} is {behind} ms behind",
                    self.time, region.port.region
                ));
                world.set_behind(behind);
            }
            7 if self.random.chance(1, 3) => self.links.repeat_kept(self.time, 2_000),
            8..10 if self.plan.loses_cluster && self.figures.lost == 0 && self.loss.is_none() => {
                // A third region may get writes of it that the other one lacks.
                self.cut(&[(at, other)], until + 1_000);
                self.loss = Some((at, until));
            }
            _ => {}
        }
        Ok(())
    }

    fn cut(&mut self, ways: &[(usize, usize)], until: u64) {
        self.trace.note(format_args!("{} ms {ways:?} are cut until {until}", self.time));
        ways.iter().for_each(|way| self.links.cut(*way, until));
    }

    /// A cluster is lost with all its disks, if that is due.
    pub(super) fn lose_cluster(&mut self) {
        let Some((at, _)) = self.loss.take_if(|(_, when)| *when <= self.time) else { return };
        let Some(region) = self.regions.get_mut(at) else { return };
        self.trace.note(format_args!("{} ms {} is lost", self.time, region.port.region));
        region
            .world
            .take()
            .into_iter()
            .for_each(|world| self.figures.add_cluster(&world.into_summary()));
        self.figures.lost += 1;
        // Those that wait for its answers find out.
        self.regions.iter_mut().for_each(|region| region.wakes_at = 0);
    }
}
