//! The way of some records to a target: their calls, and what follows from each answer.
//!
//! Records of one item are in one delivery, in their order. A delivery makes one call at a time, and sends a record only when all that
//! are before it are taken or given up.

use std::collections::{HashMap, VecDeque};

use stator_model::{UnixMillis, planted};

use crate::call::passed;
use crate::{Answer, Cause, Failure, Record, Settings};

/// Bytes of the records of a call, at most. Lambda takes 6 MiB, and Kinesis as much in base64.
const CALL_BYTES: usize = 5 << 20;

/// See the module.
#[derive(Debug)]
pub struct Delivery<'a> {
    settings: &'a Settings,
    batches: VecDeque<Batch>,
}

#[derive(Debug)]
struct Batch {
    /// Never empty.
    records: Vec<Record>,
    /// The calls that have used an attempt.
    calls: u32,
    /// Why the last call has failed.
    problem: Option<String>,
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
    /// The deliveries of these records, which are in order. They may run side by side.
    pub fn all(records: Vec<Record>, settings: &'a Settings) -> Vec<Self> {
        let mut lanes = vec![Vec::new(); settings.lanes];
        for record in records {
            let lane = if settings.lanes == 1 {
                0
            } else {
                (record.key_hash() % settings.lanes as u128) as usize
            };
            lanes.get_mut(lane).into_iter().for_each(|lane| lane.push(record.clone()));
        }
        lanes.into_iter().filter(|it| !it.is_empty()).map(|it| Self::of(it, settings)).collect()
    }

    /// One delivery for all of these records.
    pub fn of(records: Vec<Record>, settings: &'a Settings) -> Self {
        let rounds = if settings.target.is_log() { rounds(records) } else { vec![records] };
        let mut batches: VecDeque<Batch> = VecDeque::new();
        for round in rounds {
            let (mut room, mut bytes) = (0, 0);
            for record in round {
                if room == 0 || bytes + record.json.len() > CALL_BYTES {
                    batches.push_back(Batch { records: Vec::new(), calls: 0, problem: None });
                    (room, bytes) = (settings.per_call(), 0);
                }
                (room, bytes) = (room - 1, bytes + record.json.len());
                if let Some(batch) = batches.back_mut() {
                    batch.records.push(record);
                }
            }
        }
        Self { settings, batches }
    }

    /// What it needs next. Records from before `oldest` are too old.
    pub fn next(&mut self, oldest: UnixMillis) -> Step<'_> {
        let Some(batch) = self.batches.front() else { return Step::Done };
        let old = batch.records.partition_point(|it| it.at.millis() < oldest);
        let (count, cause) = match self.settings.retries {
            Some(retries) if batch.calls > retries => {
                (batch.records.len(), Cause::RetryAttemptsExhausted)
            }
            Some(_) | None => (old, Cause::RecordAgeExceeded),
        };
        if count == 0 {
            return self.batches.front().map_or(Step::Done, |batch| Step::Send(&batch.records));
        }
        let (calls, problem) = (batch.calls, batch.problem.clone());
        Step::GiveUp(Failure { records: self.take(count), cause, calls, problem })
    }

    /// Takes the answer to the call that it needed. Returns how many records are delivered by it, and why not all are.
    pub fn answered(&mut self, answer: Answer) -> (usize, Option<String>) {
        let Some(batch) = self.batches.front_mut() else { return (0, None) };
        let all = batch.records.len();
        let (taken, problem) = match answer {
            Answer::Taken(body) if self.settings.reports_failures => {
                let skipped = usize::from(planted!(FailedRecordSkipped));
                (
                    (passed(&body, &batch.records) + skipped).min(all),
                    "its answer reports records as failed".to_owned(),
                )
            }
            Answer::Taken(_) => (all, String::new()),
            Answer::Failed(why) | Answer::Unanswered(why) => (0, why),
            Answer::Unavailable(why) => {
                batch.problem = Some(why.clone());
                return (0, Some(why));
            }
        };
        batch.problem = Some(problem.clone());
        // To make a batch smaller uses no attempt.
        if !self.settings.bisects || all == 1 {
            batch.calls += 1;
        } else if taken == 0 {
            let first = batch.records.drain(..all / 2).collect();
            let first =
                Batch { records: first, calls: batch.calls, problem: batch.problem.clone() };
            self.batches.push_front(first);
        }
        self.take(taken);
        (taken, (taken < all).then_some(problem))
    }

    /// Removes the first records of the first batch.
    fn take(&mut self, count: usize) -> Vec<Record> {
        let taken = self.batches.front_mut().map(|it| it.records.drain(..count).collect());
        self.batches.pop_front_if(|it| it.records.is_empty());
        taken.unwrap_or_default()
    }
}

/// The first change of each item, then the second of each, and so on. A log may store a message and fail on the one before it.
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
            answers in prop::collection::vec(0..4_u8, 0..60),
            (lanes, size, retries, bisects, is_log) in (1..4, 1..9, -1..2, any::<bool>(), any::<bool>()),
        ) {
            let mut fields = json!({"parallelizationFactor": lanes, "batchSize": size, "maximumRetryAttempts": retries, "bisectBatchOnFunctionError": bisects});
            if is_log {
                fields["target"] = json!({"kafka": {"brokers": ["a:1"], "topic": "t"}});
            }
            let (settings, mut answers, mut ended) = (settings(&fields).unwrap(), answers.into_iter(), Vec::new());
            let records: Vec<_> = (0..).zip(items).map(|(number, item)| record(number, item)).collect();
            let mut all = Delivery::all(records.clone(), &settings);
            // The lanes take turns.
            while let Some(mut delivery) = all.pop() {
                match delivery.next(UnixMillis(0)) {
                    Step::Done => continue,
                    Step::GiveUp(failure) => ended.extend(failure.records),
                    Step::Send(sent) => {
                        let (sent, keys) = (sent.to_vec(), sent.iter().map(|it| &it.key).collect::<BTreeSet<_>>().len());
                        prop_assert!(sent.len() <= settings.batch_size && (!is_log || keys == sent.len()));
                        let (taken, _) = delivery.answered(match answers.next() {
                            Some(0) => Answer::Failed(String::new()),
                            Some(1) => Answer::Unavailable(String::new()),
                            _ => Answer::Taken(Bytes::new()),
                        });
                        ended.extend(sent.into_iter().take(taken));
                    }
                }
                all.insert(0, delivery);
            }
            let by_item = |mut all: Vec<Record>| { all.sort_by_key(|it| it.key.clone()); all };
            prop_assert_eq!(by_item(ended), by_item(records));
        }
    }
}
