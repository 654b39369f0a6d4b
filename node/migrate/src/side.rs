//! One of the two databases, and the retries of its requests.

mod connection;

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use aws_sdk_dynamodb::config::http::HttpResponse;
use aws_sdk_dynamodb::config::retry::RetryConfig;
use aws_sdk_dynamodb::config::timeout::TimeoutConfig;
use aws_sdk_dynamodb::config::{BehaviorVersion, StalledStreamProtectionConfig};
use aws_sdk_dynamodb::error::{ProvideErrorMetadata, SdkError};
use stator_commands::output::{Chain, report};

pub use self::connection::{AccessKey, Connection};
use crate::error::{Error, Result};
use crate::pace::Pace;

/// With their pauses they last about ten minutes.
const RETRIES: u32 = 250;
/// A database that has never answered is probably misspelled.
const FIRST_RETRIES: u32 = 5;
/// Half of what AWS allows an account, each second.
const LISTS_OF_SHARDS: u32 = 5;
const THROTTLES: [&str; 3] =
    ["ProvisionedThroughputExceededException", "ThrottlingException", "RequestLimitExceeded"];
const TRANSIENT: [&str; 4] = [
    "LimitExceededException",
    "TransactionConflictException",
    "ReplicatedWriteConflictException",
    "InvalidExportTimeException",
];

/// Clients of a database.
#[derive(Clone)]
pub struct Side {
    pub(crate) name: String,
    pub(crate) tables: aws_sdk_dynamodb::Client,
    pub(crate) streams: aws_sdk_dynamodbstreams::Client,
    pub(crate) lists_of_shards: Arc<Pace>,
    has_answered: Arc<AtomicBool>,
}

impl Side {
    /// Finds the credentials. It sends nothing to the database yet.
    pub async fn connect(connection: &Connection) -> Result<Self> {
        let (region, credentials) = connection.identity().await?;
        let timeouts = TimeoutConfig::builder()
            .connect_timeout(Duration::from_secs(5))
            .operation_timeout(Duration::from_secs(60));
        // Not loaded from the environment: its `AWS_ENDPOINT_URL` would make one database of the two.
        let mut config = aws_config::SdkConfig::builder()
            .behavior_version(BehaviorVersion::latest())
            .region(region)
            .credentials_provider(credentials)
            .retry_config(RetryConfig::disabled())
            .stalled_stream_protection(StalledStreamProtectionConfig::disabled())
            .timeout_config(timeouts.build());
        config.set_endpoint_url(connection.endpoint.clone()).set_http_client(connection.http()?);
        let config = config.build();
        Ok(Self {
            name: connection.name.clone(),
            tables: aws_sdk_dynamodb::Client::new(&config),
            streams: aws_sdk_dynamodbstreams::Client::new(&config),
            lists_of_shards: Arc::new(Pace::new(LISTS_OF_SHARDS)),
            has_answered: Arc::default(),
        })
    }

    /// The names of all its tables.
    pub async fn table_names(&self) -> Result<Vec<String>> {
        let (mut names, mut request) = (Vec::new(), self.tables.list_tables());
        loop {
            let page = self.call("ListTables", || request.clone().send()).await?;
            names.extend(page.table_names.unwrap_or_default());
            let Some(last) = page.last_evaluated_table_name else { return Ok(names) };
            request = request.exclusive_start_table_name(last);
        }
    }

    /// Repeats a request as long as it is throttled, and for a while if the database fails.
    pub(crate) async fn call<T, E, F>(
        &self,
        operation: &'static str,
        send: impl Fn() -> F,
    ) -> Result<T>
    where
        E: ProvideErrorMetadata + std::error::Error + 'static,
        F: Future<Output = std::result::Result<T, SdkError<E, HttpResponse>>>,
    {
        let (mut backoff, mut failures) = (Backoff::default(), 0);
        loop {
            let (error, is_transient) = match Box::pin(send()).await {
                Ok(answer) => {
                    self.has_answered.store(true, Ordering::Relaxed);
                    return Ok(answer);
                }
                Err(error) => self.classify(operation, &error),
            };
            if !THROTTLES.iter().any(|code| error.is(code)) {
                failures += 1;
                let retries =
                    if self.has_answered.load(Ordering::Relaxed) { RETRIES } else { FIRST_RETRIES };
                if !is_transient || failures > retries {
                    return Err(error);
                }
                if failures % 30 == 10 {
                    report(&format!("{error}; retrying"));
                }
            }
            backoff.wait().await;
        }
    }

    /// The error, and whether a retry may succeed.
    fn classify<E>(
        &self,
        operation: &'static str,
        error: &SdkError<E, HttpResponse>,
    ) -> (Error, bool)
    where
        E: ProvideErrorMetadata + std::error::Error + 'static,
    {
        let (side, status) = (self.name.clone(), error.raw_response().map(HttpResponse::status));
        let is_final = status.is_some_and(|it| it.is_client_error() && it.as_u16() != 429);
        let Some(code) = error.code() else {
            let cause = status.map_or_else(
                || Chain(error).to_string(),
                |it| format!("HTTP {it} with an unknown body"),
            );
            return (Error::Unreachable { side, operation, cause }, !is_final);
        };
        let message = error.message().unwrap_or_default().to_owned();
        let refused = Error::Refused { side, operation, code: code.to_owned(), message };
        (refused, !is_final || TRANSIENT.contains(&code))
    }
}

/// Pauses that grow to about three seconds.
#[derive(Default)]
pub(crate) struct Backoff(u32);

impl Backoff {
    pub(crate) async fn wait(&mut self) {
        let longest = 25 << self.0;
        self.0 = (self.0 + 1).min(7);
        tokio::time::sleep(Duration::from_millis(fastrand::u64(longest / 2..longest))).await;
    }
}
