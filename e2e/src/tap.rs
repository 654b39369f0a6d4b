//! Sees every request of a client after it is serialized and before it is signed: it counts requests, and can change one into something that the
//! SDK itself would not send.

use std::fmt;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex};

use aws_sdk_dynamodb::Client;
use aws_sdk_dynamodb::config::interceptors::BeforeTransmitInterceptorContextMut;
use aws_sdk_dynamodb::config::retry::RetryConfig;
use aws_sdk_dynamodb::config::{ConfigBag, Intercept, RuntimeComponents};
use aws_sdk_dynamodb::error::BoxError;
use serde_json::Value as Json;

/// Changes the body of a request.
type BodyEdit = Box<dyn FnOnce(&mut Json) + Send>;

/// See the module.
#[derive(Clone, Default)]
pub struct Tap {
    shared: Arc<Shared>,
}

#[derive(Default)]
struct Shared {
    requests: AtomicU64,
    next: Mutex<Option<BodyEdit>>,
}

impl Tap {
    /// How many requests went through it.
    pub fn requests(&self) -> u64 {
        self.shared.requests.load(Ordering::SeqCst)
    }

    /// Changes the body of the next request.
    ///
    /// # Panics
    /// If a thread panicked that was changing one.
    pub fn change_next(&self, change: impl FnOnce(&mut Json) + Send + 'static) {
        *self.shared.next.lock().expect("no thread has panicked") = Some(Box::new(change));
    }
}

impl fmt::Debug for Tap {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Tap").field("requests", &self.requests()).finish_non_exhaustive()
    }
}

impl Intercept for Tap {
    fn name(&self) -> &'static str {
        "Tap"
    }

    fn modify_before_signing(
        &self,
        context: &mut BeforeTransmitInterceptorContextMut<'_>,
        _components: &RuntimeComponents,
        _config: &mut ConfigBag,
    ) -> Result<(), BoxError> {
        self.shared.requests.fetch_add(1, Ordering::SeqCst);
        let change = self.shared.next.lock().expect("no thread has panicked").take();
        if let Some(change) = change {
            let request = context.request_mut();
            let bytes = request.body().bytes().ok_or("the body is in memory")?;
            let mut body = serde_json::from_slice(bytes)?;
            change(&mut body);
            let text = body.to_string();
            request.headers_mut().insert("content-length", text.len().to_string());
            *request.body_mut() = text.into();
        }
        Ok(())
    }
}

/// A client that sends its next request once, with this body instead of its own.
pub fn with_body(client: &Client, body: Json) -> Client {
    let tap = Tap::default();
    tap.change_next(|own| *own = body);
    let once = client.config().to_builder().retry_config(RetryConfig::disabled());
    Client::from_conf(once.interceptor(tap).build())
}
