//! The way of some records to a target: their calls, and what follows from each answer.
//!
//! Records of one item are in one delivery, in their order. A delivery makes one call at a time, and for each item it goes on from
//! the first record that is neither taken nor given up.

use std::collections::{HashMap, HashSet, VecDeque};
use std::time::Duration;

use stator_model::{UnixMillis, planted};

use crate::call::passed;
use crate::{Answer, Cause, Failure, Record, Settings};

/// The pauses after the second failure in a row, and after each further one twice as long. So halving a batch is quick.
const FIRST_PAUSE: Duration = Duration::from_millis(50);
const LONGEST_PAUSE: Duration = Duration::from_secs(5);
/// The same after the first of a limited number of attempts. Three retries then outlast a restart of some seconds.
const FIRST_PAUSE_OF_ATTEMPTS: Duration = Duration::from_millis(500);

/// See the module.
#[derive(Debug)]
pub struct Delivery<'a> {
    settings: &'a Settings,
    batches: VecDeque<Batch>,
    /// Calls in a row that have failed.
    failures: u32,
    pause: Duration,
}

#[derive(Debug, Default)]
struct Batch {
    /// Never empty.
    records: Vec<Record>,
    /// The calls that have used an attempt.
    calls: u32,
    /// Why the last call has failed.
    problem: Option<String>,
    /// It is one record, whose size the target has refused.
    is_too_large: bool,
}

impl Batch {
    /// Removes the records that are taken, except those behind one of their item that is not. Returns how many.
    fn remove_taken(&mut self, is_taken: &[bool]) -> usize {
        let (before, mut is_taken, mut held) =
            (self.records.len(), is_taken.iter(), HashSet::new());
        self.records.retain(|record| {
            let stays = is_taken.next() != Some(&true) || held.contains(&record.key);
            held.extend(stays.then(|| record.key.clone()));
            stays
        });
        before - self.records.len()
    }
}

/// What a delivery needs next.
#[derive(Debug, PartialEq, Eq)]
pub enum Step<'a> {
    /// A call with these records, and its answer.
    Send(&'a [Record]),
    /// That these records go to the destination for failures.
    GiveUp(Failure),
    /// Nothing.
    Done,
}

impl<'a> Delivery<'a> {
    /// The delivery of these records, which are in order.
    pub fn of(records: Vec<Record>, settings: &'a Settings) -> Self {
        let limits = settings.target.limits();
        let most_records = limits.records.min(settings.batch_size);
        let most_bytes = limits.bytes.min(settings.batch_bytes);
        let rounds = if limits.one_of_each_item { rounds(records) } else { vec![records] };
        let mut batches: VecDeque<Batch> = VecDeque::new();
        for round in rounds {
            let (mut room, mut bytes) = (0, 0);
            for record in round {
                if room == 0 || bytes + record.json.len() > most_bytes {
                    batches.push_back(Batch::default());
                    (room, bytes) = (most_records, 0);
                }
                (room, bytes) = (room - 1, bytes + record.json.len());
                if let Some(batch) = batches.back_mut() {
                    batch.records.push(record);
                }
            }
        }
        Self { settings, batches, failures: 0, pause: Duration::ZERO }
    }

    /// How long to wait before the next call.
    pub const fn pause(&self) -> Duration {
        self.pause
    }

    /// What it needs next. Records from before `oldest` are too old.
    pub fn next(&mut self, oldest: UnixMillis) -> Step<'_> {
        let Some(batch) = self.batches.front() else { return Step::Done };
        let old = batch.records.partition_point(|it| it.time < oldest);
        let (count, cause) = match self.settings.retries {
            _ if batch.is_too_large => (1, Cause::RecordTooLarge),
            Some(retries) if batch.calls > retries => {
                (batch.records.len(), Cause::RetryAttemptsExhausted)
            }
            Some(_) | None => (old, Cause::RecordAgeExceeded),
        };
        if count == 0 {
            return self.batches.front().map_or(Step::Done, |batch| Step::Send(&batch.records));
        }
        let (calls, problem) = (batch.calls, batch.problem.clone());
        (self.failures, self.pause) = (0, Duration::ZERO);
        Step::GiveUp(Failure { records: self.take(count), cause, calls, problem })
    }

    /// Takes the answer to the call that it needed. Returns how many records are delivered by it, and what has gone wrong. Nothing has
    /// if the call is only made smaller, or a busy target has taken a part.
    pub fn answered(&mut self, answer: Answer) -> (usize, Option<String>) {
        let Some(batch) = self.batches.front_mut() else { return (0, None) };
        let sent = batch.records.len();
        let (is_taken, rest) = match answer {
            Answer::Taken(body) if self.settings.reports_failures => {
                let count =
                    passed(&body, &batch.records) + usize::from(planted!(FailedRecordSkipped));
                (
                    vec![true; count],
                    Answer::Failed("its answer reports records as failed".to_owned()),
                )
            }
            Answer::Taken(_) => (vec![true; sent], answer),
            Answer::Partly(is_taken, rest) => (is_taken, *rest),
            Answer::Failed(_)
            | Answer::Unanswered(_)
            | Answer::Unavailable(_)
            | Answer::Busy
            | Answer::TooLarge(_) => (Vec::new(), answer),
        };
        let delivered = batch.remove_taken(&is_taken);
        self.pause = Duration::ZERO;
        if delivered > 0 {
            self.failures = 0;
        }
        if batch.records.is_empty() {
            self.batches.pop_front();
            return (delivered, None);
        }
        batch.problem = rest.problem().map(str::to_owned);
        let (is_harm, halves) = match rest {
            Answer::Unavailable(_) => (delivered == 0, false),
            Answer::Busy => (false, false),
            Answer::TooLarge(_) => {
                batch.is_too_large = sent == 1;
                (sent == 1, true)
            }
            // To make a batch smaller uses no attempt.
            _ if self.settings.bisects && sent > 1 => (true, delivered == 0),
            Answer::Failed(_) | Answer::Unanswered(_) | Answer::Taken(_) | Answer::Partly(..) => {
                batch.calls += 1;
                if self.settings.retries.is_some() {
                    self.pause = doubled(FIRST_PAUSE_OF_ATTEMPTS, batch.calls - 1);
                }
                (true, false)
            }
        };
        let problem = batch.problem.clone().filter(|_| is_harm);
        self.failures = self.failures.saturating_add(is_harm.into());
        if let Some(times) = self.failures.checked_sub(2).filter(|_| is_harm) {
            self.pause = self.pause.max(doubled(FIRST_PAUSE, times));
        }
        if halves && batch.records.len() > 1 {
            let records = batch.records.drain(..batch.records.len() / 2).collect();
            let first = Batch { records, problem: batch.problem.clone(), ..*batch };
            self.batches.push_front(first);
        }
        (delivered, problem)
    }

    /// Removes the first records of the first batch.
    fn take(&mut self, count: usize) -> Vec<Record> {
        let taken = self.batches.front_mut().map(|it| it.records.drain(..count).collect());
        self.batches.pop_front_if(|it| it.records.is_empty());
        taken.unwrap_or_default()
    }
}

fn doubled(first: Duration, times: u32) -> Duration {
    first.saturating_mul(2_u32.saturating_pow(times)).min(LONGEST_PAUSE)
}

/// The first change of each item, then the second of each, and so on.
fn rounds(records: Vec<Record>) -> Vec<Vec<Record>> {
    let (mut rounds, mut seen) = (Vec::<Vec<Record>>::new(), HashMap::new());
    for record in records {
        let count = seen.entry(record.key.clone()).or_insert(0);
        match rounds.get_mut(*count) {
            Some(round) => round.push(record),
            None => rounds.push(vec![record]),
        }
        *count += 1;
    }
    rounds
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use bytes::Bytes;
    use proptest::prelude::*;
    use serde_json::{Value, json};

    use super::*;
    use crate::record::tests::record;
    use crate::settings::tests::settings;

    fn ids(records: &[Record]) -> Vec<u128> {
        records.iter().map(|it| it.id).collect()
    }

    /// The steps by which four records get to a target that fails on the third.
    fn steps(fields: &Value) -> String {
        let settings = settings(fields).unwrap();
        let (mut delivery, mut steps) =
            (Delivery::of((0..4).map(|it| record(it, 0)).collect(), &settings), Vec::new());
        loop {
            let answer = match delivery.next(UnixMillis(0)) {
                Step::Done => return steps.join(" "),
                Step::GiveUp(failure) => {
                    steps.push(format!("!{:?}x{}", ids(&failure.records), failure.calls));
                    continue;
                }
                Step::Send(records) => {
                    steps.push(format!("{:?}", ids(records)));
                    match records.iter().find(|it| it.id == 2) {
                        None => Answer::Taken(Bytes::new()),
                        Some(_) if !settings.reports_failures => Answer::Failed(String::new()),
                        Some(bad) => Answer::Taken(
                            json!({"batchItemFailures": [{"itemIdentifier": bad.sequence()}]})
                                .to_string()
                                .into(),
                        ),
                    }
                }
            };
            delivery.answered(answer);
        }
    }

    #[test]
    fn retries_halves_and_partial_answers_are_those_of_lambda() {
        let partial = json!(["ReportBatchItemFailures"]);
        assert_eq!(
            steps(&json!({"maximumRetryAttempts": 1, "batchSize": 3})),
            "[0, 1, 2] [0, 1, 2] ![0, 1, 2]x2 [3]"
        );
        assert_eq!(
            steps(&json!({"maximumRetryAttempts": 1, "bisectBatchOnFunctionError": true})),
            "[0, 1, 2, 3] [0, 1] [2, 3] [2] [2] ![2]x2 [3]"
        );
        assert_eq!(
            steps(&json!({"maximumRetryAttempts": 1, "functionResponseTypes": partial})),
            "[0, 1, 2, 3] [2, 3] ![2, 3]x2"
        );
        assert_eq!(
            steps(
                &json!({"maximumRetryAttempts": 0, "functionResponseTypes": partial, "bisectBatchOnFunctionError": true})
            ),
            "[0, 1, 2, 3] [2, 3] [2] ![2]x1 [3]"
        );
    }

    #[test]
    fn a_call_that_is_too_large_is_halved_without_an_attempt_and_such_a_record_given_up() {
        let settings = settings(&json!({"maximumRetryAttempts": 0})).unwrap();
        let mut delivery = Delivery::of((0..4).map(|it| record(it, 0)).collect(), &settings);
        let mut steps = Vec::new();
        loop {
            let sent = match delivery.next(UnixMillis(0)) {
                Step::Done => break,
                Step::GiveUp(it) => {
                    steps.push(format!("{:?}{:?}x{}", it.cause, ids(&it.records), it.calls));
                    continue;
                }
                Step::Send(records) => ids(records),
            };
            let fits = sent.len() <= 2 && !sent.contains(&2);
            let answer =
                if fits { Answer::Taken(Bytes::new()) } else { Answer::TooLarge("413".into()) };
            steps.push(format!("{sent:?}{}", delivery.answered(answer).1.unwrap_or_default()));
        }
        assert_eq!(steps.join(" "), "[0, 1, 2, 3] [0, 1] [2, 3] [2]413 RecordTooLarge[2]x0 [3]");
    }

    #[test]
    fn each_item_goes_on_from_its_first_record_that_was_not_taken() {
        let kafka = json!({"target": {"kafka": {"brokers": ["a:1"], "topic": "t"}}, "maximumRetryAttempts": 0});
        let settings = settings(&kafka).unwrap();
        let records =
            (0..).zip([7, 8, 7, 8, 7]).map(|(number, item)| record(number, item)).collect();
        let mut delivery = Delivery::of(records, &settings);
        assert!(matches!(delivery.next(UnixMillis(0)), Step::Send([_, _, _, _, _])));
        let busy = || Some(Answer::Unavailable("busy".into()));
        assert_eq!(
            delivery.answered(Answer::of_each(vec![None, None, busy(), None, None])),
            (3, None)
        );
        assert!(matches!(delivery.next(UnixMillis(0)), Step::Send(rest) if ids(rest) == [2, 4]));
        assert_eq!(
            delivery.answered(Answer::of_each(vec![busy(), None])),
            (0, Some("busy".into()))
        );
    }

    #[test]
    fn a_limited_number_of_attempts_is_not_spent_at_once() {
        let pauses = |fields: Value| {
            let settings = settings(&fields).unwrap();
            let mut delivery = Delivery::of(vec![record(0, 0)], &settings);
            [(); 3].map(|()| {
                delivery.answered(Answer::Failed(String::new()));
                delivery.pause().as_millis()
            })
        };
        assert_eq!(pauses(json!({"maximumRetryAttempts": 3})), [500, 1_000, 2_000]);
        assert_eq!(pauses(json!({})), [0, 50, 100]);
    }

    #[test]
    fn only_age_ends_the_calls_to_a_target_that_is_away() {
        let settings = settings(&json!({"maximumRetryAttempts": 0})).unwrap();
        let mut delivery = Delivery::of(vec![record(0, 0)], &settings);
        for _ in 0..5 {
            assert!(matches!(delivery.next(UnixMillis(1_000)), Step::Send(_)));
            assert_eq!(
                delivery.answered(Answer::Unavailable("away".into())),
                (0, Some("away".into()))
            );
        }
        let Step::GiveUp(failure) = delivery.next(UnixMillis(1_001)) else { panic!("it goes on") };
        assert_eq!(
            (failure.cause, failure.problem),
            (Cause::RecordAgeExceeded, Some("away".into()))
        );
        assert_eq!(delivery.next(UnixMillis(1_001)), Step::Done);
    }

    proptest! {
        #[test]
        fn each_record_is_taken_or_given_up_once_and_in_the_order_of_its_item(
            items in prop::collection::vec(0..5_u8, 1..40),
            answers in prop::collection::vec((0..7_u8, any::<u8>()), 0..60),
            (size, retries, bisects, is_log) in (1..9, -1..2, any::<bool>(), any::<bool>()),
        ) {
            let mut fields = json!({"batchSize": size, "maximumRetryAttempts": retries, "bisectBatchOnFunctionError": bisects});
            if is_log {
                fields["target"] = json!({"kinesis": {"streamARN": "arn:aws:kinesis:here-1:1:stream/s"}});
            }
            let (settings, mut answers, mut ended) = (settings(&fields).unwrap(), answers.into_iter(), Vec::new());
            let records: Vec<_> = (0..).zip(items).map(|(number, item)| record(number, item)).collect();
            let mut delivery = Delivery::of(records.clone(), &settings);
            loop {
                match delivery.next(UnixMillis(0)) {
                    Step::Done => break,
                    Step::GiveUp(failure) => ended.extend(failure.records),
                    Step::Send(sent) => {
                        let (sent, keys) = (sent.to_vec(), sent.iter().map(|it| &it.key).collect::<BTreeSet<_>>().len());
                        prop_assert!(sent.len() <= settings.batch_size && (!is_log || keys == sent.len()));
                        let (kind, bits) = answers.next().unwrap_or((u8::MAX, 0));
                        let refusal = [Answer::Failed, Answer::Unavailable, Answer::TooLarge].get(usize::from(kind / 2)).map(|it| it(String::new()));
                        let is_partial = is_log && kind % 2 == 1;
                        let each: Vec<_> = (0..sent.len()).map(|at| refusal.clone().filter(|_| !is_partial || bits >> at & 1 == 1)).collect();
                        let taken: Vec<_> = sent.into_iter().zip(&each).filter(|(_, refusal)| refusal.is_none()).map(|it| it.0).collect();
                        let answer = refusal.filter(|_| !is_partial).unwrap_or_else(|| Answer::of_each(each));
                        prop_assert_eq!(delivery.answered(answer).0, taken.len());
                        ended.extend(taken);
                    }
                }
            }
            let by_item = |mut all: Vec<Record>| { all.sort_by_key(|it| it.key.clone()); all };
            prop_assert_eq!(by_item(ended), by_item(records));
        }
    }
}
