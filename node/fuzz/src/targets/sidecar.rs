//! What a sidecar reads: the requests of its application, and the answers, headers, routes and frames of nodes.
//!
//! An input is a session of [requests](super::requests), with the same tables behind the sidecar. Three more names say what the node
//! sends from then on: `Routes`, `Frames`, and `Answer`, whose first two lines are headers. As long as routes and answers are true,
//! each read must return what the tables have.

use std::io;
use std::pin::pin;
use std::sync::{Arc, Mutex, MutexGuard};
use std::task::Poll;
use std::time::Duration;

use bytes::Bytes;
use futures_util::future::{BoxFuture, poll_fn};
use futures_util::stream::{self, BoxStream};
use futures_util::{FutureExt as _, StreamExt as _};
use serde_json::{Value, json};
use stator_model::KeyAttributes;
use stator_operation::{Kind, OPERATIONS};
use stator_protocol::Service;
use stator_protocol::sidecar::{
    DESCRIBE_ROUTES, Frame, Keep, Leader, Mode, RouteKeys, RoutesInput, SubscriberId,
};
use stator_sidecar::{
    Answer, Call, Destination, Environment, Failure, Noted, Served, Settings, Sidecar,
};

use super::requests::{self, MOST, world};
use crate::world::World;

const API: &str = "DynamoDB_20120810.";
/// Time passes in these steps, while a request waits.
const STEP: Duration = Duration::from_millis(100);
/// A request is answered after so many.
const STEPS: usize = 300;

/// One node, a clock, and the tasks of the sidecar.
struct Surroundings(Mutex<State>);

struct State {
    world: World,
    now: Duration,
    tasks: Vec<BoxFuture<'static, ()>>,
    /// The bodies that the node has got for the current request.
    received: Vec<Bytes>,
    routes: Option<Answer>,
    answer: Option<Answer>,
    frames: Bytes,
}

impl Surroundings {
    fn state(&self) -> MutexGuard<'_, State> {
        self.0.lock().expect("nothing has panicked")
    }

    /// Runs this work to its end, beside all tasks.
    fn finish<T>(&self, work: impl Future<Output = T>) -> T {
        let mut work = pin!(work);
        let step = |_| {
            let output = work.as_mut().now_or_never();
            let mut tasks = std::mem::take(&mut self.state().tasks);
            tasks.retain_mut(|task| task.now_or_never().is_none());
            let mut state = self.state();
            state.tasks.append(&mut tasks);
            state.now += STEP;
            output
        };
        (0..STEPS).find_map(step).expect("each request is answered")
    }
}

impl Environment for Surroundings {
    fn now(&self) -> Duration {
        self.state().now
    }

    fn random(&self) -> u128 {
        self.now().as_nanos()
    }

    fn sleep(&self, length: Duration) -> impl Future<Output = ()> + Send {
        let end = self.now().saturating_add(length);
        poll_fn(move |_| if self.now() < end { Poll::Pending } else { Poll::Ready(()) })
    }

    fn spawn(&self, work: impl Future<Output = ()> + Send + 'static) {
        self.state().tasks.push(work.boxed());
    }

    async fn probe(&self, _: &Destination) -> bool {
        true
    }

    async fn send(&self, _: &Destination, call: &Call, _: Mode) -> Result<Answer, Failure> {
        let state = &mut *self.state();
        if call.target == DESCRIBE_ROUTES {
            let input: RoutesInput = serde_json::from_slice(&call.body).expect("it names a table");
            let own = || {
                Answer::new(200, routes(&state.world, &input.table_name).unwrap_or_default().into())
            };
            return Ok(state.routes.clone().unwrap_or_else(own));
        }
        state.received.push(call.body.clone());
        Ok(state.answer.clone().unwrap_or_else(|| {
            let (status, body) =
                state.world.answer(call.target.trim_start_matches(API), &call.body);
            with_headers(Answer::new(status, body.into()), "60000", "1 1")
        }))
    }

    async fn watch(
        &self,
        _: &Destination,
        _: SubscriberId,
        _: &str,
    ) -> Option<BoxStream<'static, Bytes>> {
        let mut first = self.state().frames.clone();
        let second = first.split_off(first.len() / 2);
        Some(stream::iter([first, second]).chain(stream::pending()).boxed())
    }

    fn note(&self, _: Noted) {}
}

pub(crate) fn read(input: &[u8]) {
    check_frames(input);
    play(&String::from_utf8_lossy(input));
}

/// Returns how many answers came from the cache.
fn play(session: &str) -> usize {
    let (tasks, received, routes, answer, frames) = Default::default();
    let state = State { world: world(), now: STEP, tasks, received, routes, answer, frames };
    let settings = Settings {
        cache_bytes: 1 << 20,
        max_age: Duration::from_secs(60),
        zone: Some("a".to_owned()),
    };
    let sidecar = Sidecar::new(Surroundings(Mutex::new(state)), settings);
    let (node, mut hits) = (sidecar.environment(), 0);
    for part in session.split("\n\n").take(MOST) {
        let (name, body) = part.split_once('\n').unwrap_or((part, ""));
        match name {
            "Routes" => node.state().routes = Some(Answer::new(200, body.to_owned().into())),
            "Frames" => node.state().frames = body.to_owned().into(),
            "Answer" => {
                let mut lines = body.splitn(3, '\n');
                let [keep, leader, body] = [(); 3].map(|()| lines.next().unwrap_or_default());
                node.state().answer =
                    Some(with_headers(Answer::new(200, body.to_owned().into()), keep, leader));
            }
            _ => {
                hits += usize::from(
                    call(&sidecar, name, body).is_some_and(|it| it.source.age().is_some()),
                )
            }
        }
    }
    // Tasks keep their sidecar alive.
    let tasks = std::mem::take(&mut node.state().tasks);
    drop(tasks);
    hits
}

/// Sends a request, if it is about items.
fn call(sidecar: &Arc<Sidecar<Surroundings>>, name: &str, body: &str) -> Option<Served> {
    let spec = OPERATIONS.iter().find(|it| {
        (it.service, it.name) == (Service::DynamoDb, name) && it.kind != Kind::Control
    })?;
    let (target, region) = (format!("{API}{name}"), "region".to_owned());
    let call = Call { target, region, headers: Vec::new(), body: body.to_owned().into() };
    let served = sidecar.environment().finish(sidecar.answer(call));
    let mut state = sidecar.environment().state();
    let received = std::mem::take(&mut state.received);
    if spec.kind != Kind::Read {
        assert_eq!(received, [body], "a write is passed on once, and as it is");
    } else if state.routes.is_none() && state.answer.is_none() {
        let (status, expected) = state.world.answer(name, body.as_bytes());
        assert_eq!(served.answer.status, status, "{:?}", served.source);
        // The text of a refusal may depend on the keys that a batch has left.
        if status == 200 && served.answer.body != expected {
            assert_eq!(in_order(&served.answer.body), in_order(&expected), "{:?}", served.source);
        }
    }
    Some(served)
}

/// An answer, with the lists of a batch sorted.
fn in_order(body: &[u8]) -> Value {
    let sort = |list: &mut Value| {
        list.as_array_mut().into_iter().for_each(|it| it.sort_by_cached_key(Value::to_string))
    };
    let mut answer: Value = serde_json::from_slice(body).expect("an answer is JSON");
    answer.get_mut("ConsumedCapacity").into_iter().for_each(sort);
    if let Some(Value::Object(tables)) = answer.get_mut("Responses") {
        tables.values_mut().for_each(sort);
    }
    answer
}

fn with_headers(mut answer: Answer, keep: &str, leader: &str) -> Answer {
    let (keep, leader) = (Keep::parse(keep), Leader::parse(leader));
    assert_eq!(keep.and_then(|it| Keep::parse(&it.to_string())), keep);
    assert_eq!(leader.and_then(|it| Leader::parse(&it.to_string())), leader);
    (answer.hints.keep, answer.hints.leader) = (keep, leader);
    answer
}

fn check_frames(mut bytes: &[u8]) {
    while let Some((frame, rest)) = Frame::read(bytes) {
        let (cut, _) = bytes.split_at(bytes.len() - rest.len() - 1);
        assert_eq!(Frame::read(cut), None, "only a whole frame is read");
        let mut written = Vec::new();
        frame.write(&mut written);
        // A frame about nothing is not written.
        assert!(written.is_empty() || Frame::read(&written) == Some((frame, &[])));
        bytes = rest;
    }
}

fn routes(world: &World, table: &str) -> Option<String> {
    let keys =
        RouteKeys::from(&KeyAttributes::from(&world.catalog().table_by_name(table)?.key_schema));
    let partitions = json!([{"Id": 1, "Start": 0, "Nodes": [1, 2]}, {"Id": 2, "Start": 1_u64 << 63, "Nodes": [2]}]);
    let routes = json!({
        "Cluster": "cluster", "StalenessMillis": 1000, "HashSecret": vec![7; 16], "Keys": keys, "Partitions": partitions,
        "Nodes": [{"Id": 1, "Address": "one:1", "Zone": "a"}, {"Id": 2, "Address": "two:2", "Zone": "b"}],
        "Indexes": [{"Name": "global", "Keys": keys, "Partitions": partitions}],
    });
    Some(routes.to_string())
}

/// Each kind of read around each kind of write, and around what a node may send. Then some reads of the operations' sessions, twice.
pub(crate) fn seeds() -> io::Result<Vec<Vec<u8>>> {
    let (key, other) = (json!({"pk": {"S": "p"}}), json!({"pk": {"S": "q"}}));
    let keyed = json!({"TableName": "plain", "Key": key});
    let batch =
        |keys| format!("BatchGetItem\n{}", json!({"RequestItems": {"plain": {"Keys": keys}}}));
    let query = json!({"TableName": "plain", "KeyConditionExpression": "pk = :p", "ExpressionAttributeValues": {":p": {"S": "p"}}});
    let reads = [
        format!("GetItem\n{keyed}"),
        format!("Query\n{query}"),
        format!("Scan\n{}", json!({"TableName": "plain"})),
        format!("{}\n\n{}", batch(json!([key])), batch(json!([other, key]))),
    ];
    let writes = [
        format!("PutItem\n{}", json!({"TableName": "plain", "Item": key})),
        format!("DeleteItem\n{keyed}"),
        format!(
            "BatchWriteItem\n{}",
            json!({"RequestItems": {"plain": [{"DeleteRequest": {"Key": key}}]}})
        ),
        format!("TransactWriteItems\n{}", json!({"TransactItems": [{"Delete": keyed}]})),
        format!(
            "ExecuteStatement\n{}",
            json!({"Statement": "UPDATE plain SET a = 2 WHERE pk = 'p'"})
        ),
    ];
    let of_node = [
        format!("Routes\n{}", routes(&world(), "plain").unwrap_or_default()),
        format!(
            "Answer\n1000 9 1\n2 2\n{}",
            json!({"Responses": {"plain": [key]}, "UnprocessedKeys": {}})
        ),
        "Frames\n\0\0\0\x01\0\x01somehash\x02\0\x01\0\0\0\0\0\0\0\x01\x03\0\0".to_owned(),
    ];
    let mut seeds = Vec::new();
    for read in reads {
        let thrice = [&*read; 3].join("\n\n");
        assert!(play(&thrice) > 0, "the seed reaches the cache: {read}");
        seeds.extend(
            writes.iter().map(|write| format!("{thrice}\n\n{write}\n\n{read}").into_bytes()),
        );
        seeds.extend(of_node.iter().map(|sent| format!("{sent}\n\n{thrice}").into_bytes()));
    }
    let sample = requests::seeds(Kind::Read)?.into_iter().step_by(20);
    seeds.extend(sample.map(|read| [&*read, b"\n\n", &*read].concat()));
    Ok(seeds)
}
