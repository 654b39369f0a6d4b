//! **Transactions are strictly serializable**, together with plain writes and consistent reads of the same lists: each happened at one
//! moment between its call and its answer.
//!
//! That is so if there is no cycle in this graph. An operation comes before another if it has written the version before the other's, or
//! one that the other has read; if it has read the version before the other's; or if it was answered before the other was called. Edges
//! of time go through a chain of moments, so graph and search grow with the history and no faster.
//!
//! A read that finds no item may have seen any of several versions. If time does not tell which, two searches from that read do.
//!
//! Reference: Adya, "Weak Consistency", 1999; Kingsbury and Alvaro, "Elle", 2020.

use std::collections::BTreeMap;
use std::fmt::Debug;

use crate::linear::{Call, Moment};
use crate::lists::Last;
use crate::violation::{Verdict, Violation};

#[cfg(test)]
mod tests;

const NAME: &str = "serial";

/// What happened at one moment.
#[derive(Clone, Debug)]
pub struct Operation<K> {
    /// The number of its change, if it has one.
    pub number: Option<u64>,
    /// What it has read and not written.
    pub found: Vec<(K, Last)>,
}

/// For each key, in their order, the place of each operation that has written it and what that has left. Before them there is no item.
pub type Versions<K> = BTreeMap<K, Vec<(usize, Last)>>;

/// A version: the operation that has written it, and the one that has replaced it.
type Between = (Option<usize>, Option<usize>);

/// Checks these operations.
///
/// # Errors
/// A cycle, or a read that no version explains.
pub fn hold<K: Ord + Debug>(calls: &[Call<Operation<K>>], versions: &Versions<K>) -> Verdict {
    let mut graph = Graph::of_time(calls);
    let mut by_value: BTreeMap<(&K, Last), Vec<Between>> = BTreeMap::new();
    for (key, versions) in versions {
        let mut before = (None, None);
        for next in versions.iter().map(Some).chain([None]) {
            let between = (before.0, next.map(|(writer, _)| *writer));
            by_value.entry((key, before.1)).or_default().push(between);
            between.0.zip(between.1).into_iter().for_each(|(from, to)| graph.add(from, to));
            before = (between.1, next.and_then(|(_, last)| *last));
        }
    }
    let unexplained = |call: &Call<Operation<K>>, key: &K| {
        let written = versions.get(key).into_iter().flatten();
        let written: Vec<_> = written.map(|(at, last)| (last, calls.get(*at))).collect();
        Violation::new(NAME, format!("no version of {key:?} explains {call:?}: {written:#?}"))
    };
    let mut open = Vec::new();
    for (reader, call) in calls.iter().enumerate() {
        for (key, last) in &call.operation.found {
            let never = (last.is_none() && !versions.contains_key(key)).then_some(&(None, None));
            let all = by_value.get(&(key, *last)).into_iter().flatten().chain(never);
            let fitting: Vec<Between> =
                all.copied().filter(|it| overlaps(calls, call, *it)).collect();
            match fitting.as_slice() {
                [] => return Err(unexplained(call, key)),
                [only] => graph.put_between(reader, *only),
                _ => open.push((reader, call, key, fitting)),
            }
        }
    }
    if let Some(cycle) = graph.cycle() {
        let cycle: Vec<_> = cycle.into_iter().filter_map(|at| calls.get(at)).collect();
        return Err(Violation::new(NAME, format!("each of these is before the next: {cycle:#?}")));
    }
    for (reader, call, key, mut fitting) in open {
        let (later, earlier) = (reached(&graph.after, reader), reached(&graph.before, reader));
        let is_in = |all: &[bool], at: Option<usize>| at.and_then(|at| all.get(at)) == Some(&true);
        fitting.retain(|(writer, next)| !is_in(&later, *writer) && !is_in(&earlier, *next));
        let (first, last) =
            fitting.first().zip(fitting.last()).ok_or_else(|| unexplained(call, key))?;
        graph.put_between(reader, (first.0, last.1));
    }
    Ok(())
}

/// Whether a version may have been there while a call was under way, as far as time tells.
fn overlaps<O>(calls: &[Call<O>], call: &Call<O>, (writer, next): Between) -> bool {
    let is_before =
        |one: &Call<O>, other: &Call<O>| one.returned.is_some_and(|at| at < other.called);
    !writer.and_then(|at| calls.get(at)).is_some_and(|writer| is_before(call, writer))
        && !next.and_then(|at| calls.get(at)).is_some_and(|next| is_before(next, call))
}

/// For each operation, and then for each moment of an answer, what is right after it and right before.
struct Graph {
    after: Vec<Vec<usize>>,
    before: Vec<Vec<usize>>,
}

impl Graph {
    fn of_time<O>(calls: &[Call<O>]) -> Self {
        let answers = calls.iter().enumerate().filter_map(|(at, call)| Some((call.returned?, at)));
        let mut answers: Vec<(Moment, usize)> = answers.collect();
        answers.sort_unstable();
        let (first, count) = (calls.len(), calls.len() + answers.len());
        let mut graph = Self { after: vec![Vec::new(); count], before: vec![Vec::new(); count] };
        (first + 1..count).for_each(|moment| graph.add(moment - 1, moment));
        answers.iter().zip(first..).for_each(|((_, at), moment)| graph.add(*at, moment));
        for (at, call) in calls.iter().enumerate() {
            let earlier = answers.partition_point(|(returned, _)| *returned < call.called);
            earlier.checked_sub(1).into_iter().for_each(|last| graph.add(first + last, at));
        }
        graph
    }

    fn add(&mut self, from: usize, to: usize) {
        self.after.get_mut(from).into_iter().for_each(|after| after.push(to));
        self.before.get_mut(to).into_iter().for_each(|before| before.push(from));
    }

    fn put_between(&mut self, reader: usize, (writer, next): Between) {
        writer.into_iter().for_each(|writer| self.add(writer, reader));
        next.into_iter().for_each(|next| self.add(reader, next));
    }

    /// Takes away what has nothing before it, again and again. From what is left, the way back ends in a cycle.
    fn cycle(&self) -> Option<Vec<usize>> {
        let mut waits: Vec<usize> = self.before.iter().map(Vec::len).collect();
        let mut free: Vec<usize> =
            (0..waits.len()).filter(|at| waits.get(*at) == Some(&0)).collect();
        while let Some(at) = free.pop() {
            for next in self.after.get(at)? {
                let waits = waits.get_mut(*next)?;
                *waits -= 1;
                free.extend((*waits == 0).then_some(*next));
            }
        }
        let is_left = |at: &usize| waits.get(*at).is_some_and(|waits| *waits > 0);
        let (mut way, mut at) = (Vec::new(), (0..waits.len()).find(is_left)?);
        while !way.contains(&at) {
            way.push(at);
            at = self.before.get(at)?.iter().copied().find(is_left)?;
        }
        Some(way.into_iter().rev().take_while(|it| *it != at).chain([at]).collect())
    }
}

/// For each place, whether these edges lead there.
fn reached(edges: &[Vec<usize>], from: usize) -> Vec<bool> {
    let (mut reached, mut left) = (vec![false; edges.len()], vec![from]);
    while let Some(at) = left.pop() {
        for next in edges.get(at).into_iter().flatten() {
            if reached.get_mut(*next).is_some_and(|it| !std::mem::replace(it, true)) {
                left.push(*next);
            }
        }
    }
    reached
}
