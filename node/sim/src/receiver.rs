//! The targets of all triggers of a world. They are away, fail, hang and answer in part, and keep what they have taken.

use std::collections::BTreeMap;
use std::time::Duration;

use serde_json::{Value, json};
use stator_model::Timestamp;
use stator_trigger::{Answer, Call, Protocol, Target};

use crate::random::Random;

/// The host that gets the batches which are given up.
pub(crate) const FAILURES: &str = "failures";
/// The path of targets whose answers may name records.
pub(crate) const PARTIAL: &str = "/partial";

/// The ARN of a stream, and the key of an item.
pub(crate) type Item = (String, String);

/// See the module.
#[derive(Default)]
pub(crate) struct Receiver {
    /// The time of the world.
    pub now: Duration,
    /// Whether anything goes wrong.
    pub is_troubled: bool,
    /// The changes of each item, in the order in which they were first taken.
    pub taken: BTreeMap<Item, Vec<Timestamp>>,
    /// An address that has had more calls at once than it takes.
    pub overrun: Option<String>,
    /// Until when each address works on each of its calls.
    working: BTreeMap<String, Vec<Duration>>,
}

impl Receiver {
    /// Takes a call. Returns its answer, and how long that takes.
    pub(crate) fn call(
        &mut self,
        target: &Target,
        call: &Call,
        random: &mut Random,
    ) -> (Answer, Duration) {
        let (Protocol::Http(http), Call::Request { body, .. }) = (&target.protocol, call) else {
            return (Answer::Taken("".into()), Duration::ZERO);
        };
        let fault = if self.is_troubled { random.below(12) } else { u64::MAX };
        let work = Duration::from_millis(if fault < 2 { 600 } else { random.below(20) });
        if fault == 2 {
            return (Answer::Unavailable("it is away".to_owned()), work);
        }
        self.begin(target, work);
        let mut event: Value = serde_json::from_slice(body).unwrap_or_default();
        if http.url.host_str() == Some(FAILURES) {
            event = event
                .get("payload")
                .and_then(|it| serde_json::from_str(it.as_str()?).ok())
                .unwrap_or_default();
        }
        let records = event.get("Records").and_then(Value::as_array).map_or(&[][..], Vec::as_slice);
        let (count, answer) = match fault {
            0 => (records.len(), Answer::Unanswered("the call broke off".to_owned())),
            3 | 4 => (0, Answer::Failed("it has failed".to_owned())),
            5 | 6 if http.url.path() == PARTIAL => {
                let at = random.place(records.len());
                let number = records.get(at).and_then(|it| it.pointer("/dynamodb/SequenceNumber"));
                (
                    at,
                    Answer::Taken(
                        json!({"batchItemFailures": [{"itemIdentifier": number}]})
                            .to_string()
                            .into(),
                    ),
                )
            }
            _ => (records.len(), Answer::Taken("".into())),
        };
        records.iter().take(count).for_each(|record| _ = self.take(record));
        (answer, if fault == 0 { Duration::ZERO } else { work })
    }

    fn begin(&mut self, target: &Target, work: Duration) {
        let calls = self.working.entry(target.address()).or_default();
        calls.retain(|until| *until > self.now);
        calls.push(self.now + work);
        if target.max_concurrency.is_some_and(|most| calls.len() > most as usize) {
            self.overrun = Some(target.address());
        }
    }

    fn take(&mut self, record: &Value) -> Option<()> {
        let at =
            Timestamp::of_sequence_number(record.pointer("/dynamodb/SequenceNumber")?.as_str()?)?;
        let item = (
            record.get("eventSourceARN")?.as_str()?.to_owned(),
            record.pointer("/dynamodb/Keys")?.to_string(),
        );
        let taken = self.taken.entry(item).or_default();
        taken.extend((!taken.contains(&at)).then_some(at));
        Some(())
    }
}
