//! The clients of the targets of triggers. They make one call, and say what came of it: `stator_trigger` decides what follows.
//!
//! No redirect is followed, no proxy is used, an answer has a limit, and names that stand for link-local addresses are refused. No text that
//! is returned has a secret, or the path of a URL.

mod aws;
mod event_bridge;
mod kafka;
mod kinesis;
mod lambda;
mod queue;
mod sns;
mod sqs;
mod web;
mod webhook;

use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use stator_trigger::{Answer, Call, Protocol, Target};
use tokio::sync::OnceCell;

use self::aws::{Service, Signer};
use self::web::Web;

/// Clients that are kept, at most. The one that was used longest ago goes.
const KEPT: usize = 256;
/// How long it may take to connect.
const CONNECT_TIME: Duration = Duration::from_secs(4);

/// The clients of one node, with their connections. Each is found by all of its target, secrets included, so a target that changes gets
/// a new one. The authorities of the system are read when a client connects for the first time.
#[derive(Default)]
pub struct Clients(Mutex<Vec<(Arc<Target>, Arc<Client>)>>);

/// Each part is made when it is first needed.
#[derive(Default)]
struct Client {
    web: OnceCell<Web>,
    signer: OnceCell<Signer>,
    producer: kafka::Producer,
}

impl Clients {
    /// Makes a call, for as long as it takes. `unix_seconds` is the time now.
    pub async fn call(&self, target: &Arc<Target>, call: &Call, unix_seconds: u64) -> Answer {
        self.client(target).call(target, call, unix_seconds).await.unwrap_or_else(|answer| answer)
    }

    fn client(&self, target: &Arc<Target>) -> Arc<Client> {
        let mut all = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let known = all.iter().rposition(|(it, _)| it == target).map(|at| all.remove(at).1);
        let client = known.unwrap_or_default();
        if all.len() >= KEPT {
            all.remove(0);
        }
        all.push((Arc::clone(target), Arc::clone(&client)));
        client
    }
}

impl Client {
    async fn call(
        &self,
        target: &Target,
        call: &Call,
        unix_seconds: u64,
    ) -> Result<Answer, Answer> {
        let web = || self.web.get_or_try_init(async || Web::new(target.authorities.as_deref()));
        let service = async |name, aws| {
            let signer = self.signer.get_or_try_init(async move || Signer::new(aws)).await?;
            Ok(Service { name, aws, signer, web: web().await? })
        };
        let authorities = target.authorities.as_deref();
        match (&target.protocol, call) {
            (Protocol::Http(http), Call::Request { id, content_type, body }) => {
                let request = (*id, *content_type, body);
                webhook::post(web().await?, http, request, unix_seconds, target.timeout).await
            }
            (Protocol::Http(http), Call::Probe) => web::probe(&http.url, authorities).await,
            (Protocol::Lambda(aws), Call::Request { body, .. }) => {
                lambda::invoke(service("lambda", aws).await?, body).await
            }
            (Protocol::Lambda(aws), Call::Probe) => web::probe(&aws.endpoint, authorities).await,
            (Protocol::Kafka(kafka), Call::Messages(all)) => {
                self.producer.send(kafka, target, all).await
            }
            (Protocol::Kafka(kafka), Call::Probe) => self.producer.send(kafka, target, &[]).await,
            (Protocol::Kinesis(aws), Call::Messages(all)) => {
                kinesis::put(service("kinesis", aws).await?, all).await
            }
            (Protocol::Kinesis(aws), Call::Probe) => {
                kinesis::probe(service("kinesis", aws).await?).await
            }
            (Protocol::Sqs(aws), Call::Messages(all)) => {
                sqs::send(service("sqs", aws).await?, all).await
            }
            (Protocol::Sqs(aws), Call::Probe) => sqs::probe(service("sqs", aws).await?).await,
            (Protocol::Sns(aws), Call::Messages(all)) => {
                sns::publish(service("sns", aws).await?, all).await
            }
            (Protocol::Sns(aws), Call::Probe) => sns::probe(service("sns", aws).await?).await,
            (Protocol::EventBridge(aws), Call::Messages(all)) => {
                event_bridge::put(service("events", aws).await?, all).await
            }
            (Protocol::EventBridge(aws), Call::Probe) => {
                event_bridge::probe(service("events", aws).await?).await
            }
            _ => Err(Answer::Unavailable("the call is not of the target's kind".to_owned())),
        }
    }
}

/// The last cause of an error, which says most.
fn cause(error: &(dyn std::error::Error + 'static)) -> String {
    std::iter::successors(Some(error), |it| (*it).source())
        .last()
        .map(ToString::to_string)
        .unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use stator_admin::api::trigger::Sasl;
    use stator_trigger::Kafka;

    use super::*;

    #[test]
    fn a_target_with_another_secret_gets_another_client() {
        let clients = Clients::default();
        let client = |password: &str| {
            let mut kafka = Kafka::default();
            kafka.login.0 = Some((Sasl::Plain, "shop".to_owned(), password.to_owned()));
            clients.client(&Arc::new(Target {
                protocol: Protocol::Kafka(kafka),
                authorities: None,
                timeout: CONNECT_TIME,
                max_concurrency: None,
            }))
        };
        let first = client("old");
        assert!(Arc::ptr_eq(&first, &client("old")));
        assert!(!Arc::ptr_eq(&first, &client("new")));
    }
}
