//! The targets of all triggers of a world. They are away, fail, hang and answer in part, and keep what they have taken.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use serde_json::{Value, json};
use stator_model::{TableId, Timestamp};
use stator_trigger::{Answer, Call, Message, Protocol, Target};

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
    /// The last REMOVE of each item.
    pub removed: BTreeMap<Item, Timestamp>,
    /// The tables that were seen to have a trigger.
    pub followed: BTreeSet<TableId>,
    /// Calls of which a part was taken.
    pub partial_answers: u64,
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
        if *call == Call::Probe {
            return (Answer::Taken("".into()), Duration::ZERO);
        }
        let fault = if self.is_troubled { random.below(12) } else { u64::MAX };
        let work = Duration::from_millis(if fault < 2 { 600 } else { random.below(20) });
        if fault == 2 {
            return (Answer::Unavailable("it is away".to_owned()), work);
        }
        self.begin(target, work);
        let (Protocol::Http(http), Call::Request { body, .. }) = (&target.protocol, call) else {
            let messages = if let Call::Messages(all) = call { &all[..] } else { &[] };
            let random = (3..7).contains(&fault).then_some(random);
            return (self.take_messages(target, messages, random), work);
        };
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
            7 if http.url.host_str() != Some(FAILURES) => (
                0,
                if random.chance(1, 2) { Answer::Busy } else { Answer::TooLarge("413".to_owned()) },
            ),
            5 | 6 if http.url.path() == PARTIAL => {
                self.partial_answers += 1;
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

    /// With `random`, some are refused. Kafka then takes no later one of the same key, while a queue or a stream may.
    fn take_messages(
        &mut self,
        target: &Target,
        messages: &[Message],
        mut random: Option<&mut Random>,
    ) -> Answer {
        let (keeps_order, mut refused) =
            (matches!(target.protocol, Protocol::Kafka(_)), BTreeSet::new());
        let mut each = Vec::new();
        for Message { key, value, .. } in messages {
            let refusal = [Answer::Unavailable, Answer::Failed, Answer::TooLarge];
            let drawn = random.as_mut().and_then(|random| refusal.get(random.place(6)));
            let behind = (keeps_order && refused.contains(key)).then_some(&refusal[0]);
            let answer = behind.or(drawn).map(|kind| kind("it is refused".to_owned()));
            match answer {
                Some(_) => _ = refused.insert(key),
                None => _ = self.take(&serde_json::from_slice(value).unwrap_or_default()),
            }
            each.push(answer);
        }
        self.partial_answers += u64::from(!refused.is_empty() && each.contains(&None));
        Answer::of_each(each)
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
        if record.get("eventName")? == "REMOVE" {
            let removed = self.removed.entry(item.clone()).or_default();
            *removed = at.max(*removed);
        }
        let taken = self.taken.entry(item).or_default();
        taken.extend((!taken.contains(&at)).then_some(at));
        Some(())
    }
}
