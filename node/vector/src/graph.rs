//! Links between near points, in levels of which each has a sixteenth of the one below: "Efficient and robust approximate nearest neighbor
//! search using Hierarchical Navigable Small World graphs" (Malkov, Yashunin). Points are added in the order of their numbers, and stay.

use std::cmp::{Ordering, Reverse};
use std::collections::{BTreeMap, BinaryHeap};

use xxhash_rust::xxh3::xxh3_64;

use crate::codes::{Code, Codes, Point};

/// The links of a point on one level, at most.
const LINKS: usize = 32;
/// Those that a new point begins with.
const FIRST_LINKS: usize = 16;
/// Among how many near points they are chosen.
const WIDTH: usize = 64;
/// So many near points are followed on the way down. A single one, as in the paper, may end in another cluster. A search then misses all
/// near points, however wide it is, and a new point is linked where no search looks for it.
const DESCENT_WIDTH: usize = 8;
const NO_POINT: Point = Point::MAX;

type Links = [Point; LINKS];

/// A point, ordered by its estimated rank.
#[derive(Clone, Copy, PartialEq)]
pub(crate) struct Near {
    pub(crate) rank: f64,
    pub(crate) point: Point,
}

impl Near {
    pub(crate) fn new(codes: &Codes, code: Code<'_>, point: Point) -> Self {
        Self { rank: codes.estimate(code, point), point }
    }
}

impl Eq for Near {}

impl Ord for Near {
    fn cmp(&self, other: &Self) -> Ordering {
        self.rank.total_cmp(&other.rank).then(self.point.cmp(&other.point))
    }
}

impl PartialOrd for Near {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

/// So many of the nearest points.
pub(crate) struct Nearest {
    points: BinaryHeap<Near>,
    width: usize,
}

impl Nearest {
    pub(crate) fn new(width: usize) -> Self {
        Self { points: BinaryHeap::with_capacity(width), width }
    }

    pub(crate) fn is_full(&self) -> bool {
        self.points.len() >= self.width
    }

    fn has_room_for(&self, near: Near) -> bool {
        !self.is_full() || self.points.peek().is_some_and(|last| near.rank <= last.rank)
    }

    pub(crate) fn offer(&mut self, near: Near) {
        if !self.is_full() {
            self.points.push(near);
        } else if let Some(mut last) = self.points.peek_mut().filter(|last| near < **last) {
            *last = near;
        }
    }

    pub(crate) fn into_sorted(self) -> Vec<Near> {
        self.points.into_sorted_vec()
    }
}

/// The links that change with the next point, by level and point. It is worked out beside searches, which only wait while it is applied.
pub struct Insertion(Vec<(u32, Point, Links)>);

#[derive(Default)]
pub(crate) struct Graph {
    ground: Vec<Links>,
    upper: BTreeMap<(u32, Point), Links>,
}

impl Graph {
    pub(crate) const BYTES_EACH: usize = size_of::<Links>() * 9 / 8;

    pub(crate) fn len(&self) -> Point {
        Point::try_from(self.ground.len()).unwrap_or(NO_POINT)
    }

    /// The nearest of the points that it `admits`. `None` if it finds too few, or none before `budget` estimates.
    pub(crate) fn search(
        &self,
        of: (&Codes, Code<'_>),
        (width, budget): (usize, usize),
        admits: impl FnMut(Point) -> bool,
    ) -> Option<Nearest> {
        let start = self.descend(of, 0)?;
        self.walk(of, (0, start), (width, budget), admits).filter(Nearest::is_full)
    }

    pub(crate) fn plan(&self, codes: &Codes) -> Insertion {
        let point = self.len();
        let (of, top) =
            ((codes, codes.get(point)), xxh3_64(&point.to_le_bytes()).trailing_zeros() / 4);
        let (mut start, mut changes) = (self.descend(of, top), Vec::new());
        for level in (0..=top).rev() {
            let from = start.filter(|_| level <= self.entrance().0);
            let found =
                from.and_then(|from| self.walk(of, (level, from), (WIDTH, usize::MAX), |_| true));
            let near = found.map(Nearest::into_sorted).unwrap_or_default();
            start = near.first().copied().or(start);
            let chosen = diverse(codes, &near, FIRST_LINKS);
            changes.extend(
                chosen
                    .iter()
                    .map(|&other| (level, other, self.with_link(codes, (level, other), point))),
            );
            changes.push((level, point, links(&chosen)));
        }
        Insertion(changes)
    }

    pub(crate) fn insert(&mut self, Insertion(changes): Insertion) {
        self.ground.push(links(&[]));
        for (level, point, links) in changes {
            match self.ground.get_mut(point as usize).filter(|_| level == 0) {
                Some(place) => *place = links,
                None => _ = self.upper.insert((level, point), links),
            }
        }
    }

    /// The highest level, and a point on it.
    fn entrance(&self) -> (u32, Point) {
        self.upper.keys().next_back().copied().unwrap_or_default()
    }

    fn neighbours(&self, level: u32, point: Point) -> impl Iterator<Item = Point> {
        let links = if level == 0 {
            self.ground.get(point as usize)
        } else {
            self.upper.get(&(level, point))
        };
        links.map_or(&[][..], |it| it).iter().copied().take_while(|it| *it != NO_POINT)
    }

    /// A near point to begin with on this level; `None` if there are no points.
    fn descend(&self, (codes, code): (&Codes, Code<'_>), to: u32) -> Option<Near> {
        let (top, first) = Some(self.entrance()).filter(|_| !self.ground.is_empty())?;
        let mut near = Near::new(codes, code, first);
        for level in (to + 1..=top).rev() {
            let found =
                self.walk((codes, code), (level, near), (DESCENT_WIDTH, usize::MAX), |_| true)?;
            near = found.points.into_iter().min()?;
        }
        Some(near)
    }

    fn walk(
        &self,
        (codes, code): (&Codes, Code<'_>),
        (level, start): (u32, Near),
        (width, mut budget): (usize, usize),
        mut admits: impl FnMut(Point) -> bool,
    ) -> Option<Nearest> {
        let mut seen = vec![0_u64; self.ground.len().div_ceil(64)];
        let mut is_new = |point: &Point| {
            let (word, bit) = (seen.get_mut(*point as usize / 64), 1 << (point % 64));
            word.is_some_and(|word| std::mem::replace(word, *word | bit) & bit == 0)
        };
        let (mut open, mut found, mut next) =
            (BinaryHeap::new(), Nearest::new(width), vec![start.point]);
        loop {
            next.retain(&mut is_new);
            budget = budget.checked_sub(next.len())?;
            codes.touch(&next);
            for near in next.drain(..).map(|point| Near::new(codes, code, point)) {
                // Not those that tie with the last: all points may.
                if found.has_room_for(Near { rank: near.rank.next_up(), ..near }) {
                    open.push(Reverse(near));
                    if admits(near.point) {
                        found.offer(near);
                    }
                }
            }
            match open.pop().filter(|Reverse(near)| found.has_room_for(*near)) {
                Some(Reverse(near)) => next.extend(self.neighbours(level, near.point)),
                None => return Some(found),
            }
        }
    }

    /// The links of a point with one more, if there is room or it is among the best.
    fn with_link(&self, codes: &Codes, (level, point): (u32, Point), new: Point) -> Links {
        let all: Vec<_> = self.neighbours(level, point).chain([new]).collect();
        if all.len() <= LINKS {
            return links(&all);
        }
        let mut near: Vec<_> =
            all.iter().map(|it| Near::new(codes, codes.get(point), *it)).collect();
        near.sort_unstable();
        links(&diverse(codes, &near, LINKS))
    }
}

fn links(points: &[Point]) -> Links {
    std::array::from_fn(|at| points.get(at).copied().unwrap_or(NO_POINT))
}

/// The nearest of these sorted points, without those that are better reached through an earlier one.
fn diverse(codes: &Codes, near: &[Near], most: usize) -> Vec<Point> {
    let mut chosen = Vec::with_capacity(most);
    for Near { rank, point } in near {
        let code = codes.get(*point);
        if chosen.len() < most && chosen.iter().all(|it| codes.estimate(code, *it) >= *rank) {
            chosen.push(*point);
        }
    }
    chosen
}
