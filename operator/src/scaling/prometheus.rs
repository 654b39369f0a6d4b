//! Reads the metrics of a cluster from Prometheus, which knows its nodes by the labels `namespace` and `pod`.

use std::collections::BTreeMap;
use std::error::Error;
use std::path::Path;
use std::time::Duration;

use k8s_openapi::jiff::Timestamp;
use reqwest::redirect::Policy;
use reqwest::{Certificate, Client, StatusCode};
use serde::Deserialize;
use serde_json::json;
use strum::VariantArray;

use super::sample::{Metric, Sample, Subject};
use super::source::Hold;
use crate::cli::Prometheus;
use crate::error::Chain;

const CONNECT_TIME: Duration = Duration::from_secs(5);
const ANSWER_TIME: Duration = Duration::from_secs(20);
/// Bytes of an answer, at most.
const ANSWER_BYTES: usize = 16 << 20;

type Failure = Box<dyn Error + Send + Sync>;

/// A client for one sample. Files are read for each, so that they can be replaced.
struct Server<'a> {
    client: Client,
    url: &'a str,
    token: Option<String>,
    settings: &'a Prometheus,
}

#[derive(Deserialize)]
struct Answer {
    data: Data,
}

#[derive(Deserialize)]
struct Data {
    result: Vec<Row>,
}

#[derive(Deserialize)]
struct Row {
    metric: BTreeMap<String, String>,
    /// The time of the query, and the value.
    value: (f64, String),
}

/// The metrics of these nodes, with the rates of counters over this time.
pub(super) async fn read(
    (url, settings): (&str, &Prometheus),
    namespace: &str,
    nodes: &[String],
    window: Duration,
) -> Result<Sample, Hold> {
    let server = Server::new(url, settings).map_err(|error| hold(url, &error))?;
    // A string of JSON is one of PromQL.
    let labels: String =
        settings.labels.iter().map(|(name, value)| format!(",{name}={}", json!(value))).collect();
    let selector = format!(r#"{{namespace="{namespace}",pod=~"{}"{labels}}}"#, nodes.join("|"));
    let ask = async |query: String| server.ask(&query).await.map_err(|error| hold(url, &error));
    let scraped =
        ask(format!("max by (pod) (timestamp({}{selector}))", Metric::Cpu.name())).await?;
    let now = Timestamp::now().as_duration().as_secs_f64();
    for node in nodes {
        let row = scraped.iter().find(|row| row.label("pod") == Some(node));
        let at = row.ok_or_else(|| Hold::Missing { node: node.clone() })?.value(Metric::Cpu)?;
        if (now - at).abs() > window.as_secs_f64() {
            return Err(Hold::Stale { node: node.clone() });
        }
    }
    let mut sample = Sample::default();
    for &metric in Metric::VARIANTS {
        for row in ask(query(metric, &selector, window)).await? {
            sample.add(metric.series(|name| row.label(name)), row.value(metric)?);
        }
    }
    Ok(sample)
}

/// A node that is scraped twice, by two jobs or by two servers, counts once.
fn query(metric: Metric, selector: &str, window: Duration) -> String {
    let (name, labels) = (metric.name(), metric.labels().join(","));
    let values = match metric.is_counter() {
        true => format!("rate({name}{selector}[{}s])", window.as_secs()),
        false => format!("{name}{selector}"),
    };
    match metric.subject() {
        Subject::Units => format!("sum by ({labels}) (max by (pod,{labels}) ({values}))"),
        Subject::Node | Subject::SerialPart | Subject::Partition => {
            format!("max by ({labels}) ({values})")
        }
    }
}

impl<'a> Server<'a> {
    fn new(url: &'a str, settings: &'a Prometheus) -> Result<Self, Failure> {
        let read = |path: &Path| -> Result<String, Failure> {
            let text = std::fs::read_to_string(path)
                .map_err(|error| format!("cannot read {}: {error}", path.display()))?;
            Ok(text.trim_start_matches('\u{feff}').trim().to_owned())
        };
        let client = Client::builder().connect_timeout(CONNECT_TIME).timeout(ANSWER_TIME);
        let client = client.no_proxy().redirect(Policy::none());
        let client = match &settings.ca_file {
            Some(path) => {
                client.tls_certs_only(Certificate::from_pem_bundle(read(path)?.as_bytes())?)
            }
            // A machine may have no certificates at all.
            None if url.starts_with("http://") => client.tls_certs_only([]),
            None => client,
        };
        let token = settings.token_file.as_deref().map(read).transpose()?;
        Ok(Self { client: client.build()?, url, token, settings })
    }

    async fn ask(&self, query: &str) -> Result<Vec<Row>, Failure> {
        let encoded: String = form_urlencoded::byte_serialize(query.as_bytes()).collect();
        let mut request = self.client.get(format!("{}/api/v1/query?query={encoded}", self.url));
        if let Some(token) = &self.token {
            request = request.bearer_auth(token);
        }
        if let Some(tenant) = &self.settings.tenant {
            request = request.header("x-scope-orgid", tenant);
        }
        let (mut response, mut body) = (request.send().await?.error_for_status()?, Vec::new());
        while let Some(chunk) = response.chunk().await? {
            body.extend(chunk);
            if body.len() > ANSWER_BYTES {
                return Err(format!("its answer has more than {ANSWER_BYTES} bytes").into());
            }
        }
        Ok(serde_json::from_slice::<Answer>(&body)?.data.result)
    }
}

fn hold(url: &str, error: &Failure) -> Hold {
    tracing::warn!(url, error = %Chain(&**error), "Prometheus gives no metrics");
    match error.downcast_ref().and_then(reqwest::Error::status) {
        Some(StatusCode::UNAUTHORIZED | StatusCode::FORBIDDEN) => Hold::Unauthorized,
        Some(_) | None => Hold::NoPrometheus,
    }
}

impl Row {
    fn label(&self, name: &str) -> Option<&str> {
        self.metric.get(name).map(String::as_str)
    }

    fn value(&self, metric: Metric) -> Result<f64, Hold> {
        let value = self.value.1.parse().ok().filter(|it: &f64| it.is_finite() && *it >= 0.0);
        value.ok_or(Hold::Implausible(metric))
    }
}

#[cfg(test)]
mod tests {
    use axum::Router;
    use axum::extract::RawQuery;
    use axum::http::HeaderMap;
    use axum::routing::MethodRouter;

    use super::*;

    /// What is read from a server that has scraped the node `a` so long ago, and answers all other queries with this value.
    async fn read_from(age: i64, value: &'static str, nodes: &[&str]) -> Result<Sample, Hold> {
        let answer = async move |RawQuery(query): RawQuery| {
            let is_time = query.unwrap_or_default().contains("timestamp");
            let value = if is_time {
                (Timestamp::now().as_second() - age).to_string()
            } else {
                value.to_owned()
            };
            json!({"data": {"result": [{"metric": {"pod": "a"}, "value": [0, value]}]}}).to_string()
        };
        let url = serve(axum::routing::get(answer)).await;
        let nodes: Vec<String> = nodes.iter().map(|&node| node.to_owned()).collect();
        read((&url, &Prometheus::default()), "shop", &nodes, Duration::from_secs(120)).await
    }

    /// Returns its URL.
    async fn serve(queries: MethodRouter) -> String {
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
        let url = format!("http://{}/p", listener.local_addr().unwrap());
        let router = Router::new().route("/p/api/v1/query", queries);
        tokio::spawn(axum::serve(listener, router).into_future());
        url
    }

    #[tokio::test]
    async fn each_query_has_the_present_token_the_tenant_and_the_labels() {
        let answer = async |headers: HeaderMap, RawQuery(query): RawQuery| {
            let query = query.unwrap_or_default();
            let (_, query) = form_urlencoded::parse(query.as_bytes()).next().unwrap();
            assert!(query.contains(r#",cluster="eu \"1\""}"#), "{query}");
            assert_eq!(headers["x-scope-orgid"], "shop");
            let is_known = headers["authorization"] == "Bearer new";
            let status = if is_known { StatusCode::OK } else { StatusCode::UNAUTHORIZED };
            (status, json!({"data": {"result": []}}).to_string())
        };
        let url = serve(axum::routing::get(answer)).await;
        let token = tempfile::NamedTempFile::new().unwrap();
        let settings = Prometheus {
            token_file: Some(token.path().to_owned()),
            tenant: Some("shop".parse().unwrap()),
            labels: vec![("cluster".to_owned(), r#"eu "1""#.to_owned())],
            ..Prometheus::default()
        };
        for (text, wanted) in [("old", Err(Hold::Unauthorized)), ("new\n", Ok(Sample::default()))] {
            std::fs::write(&token, text).unwrap();
            assert_eq!(read((&url, &settings), "shop", &[], ANSWER_TIME).await, wanted);
        }
    }

    #[tokio::test]
    async fn only_fresh_numbers_of_every_node_are_a_sample() {
        let sample = read_from(30, "0.5", &["a"]).await.unwrap();
        assert_eq!(sample.of(Metric::Cpu).collect::<Vec<_>>(), [("a", 0.5)]);
        assert_eq!(
            read_from(30, "0.5", &["a", "b"]).await,
            Err(Hold::Missing { node: "b".to_owned() })
        );
        for age in [200, -200] {
            assert_eq!(
                read_from(age, "0.5", &["a"]).await,
                Err(Hold::Stale { node: "a".to_owned() })
            );
        }
        for value in ["NaN", "+Inf", "-1", "many"] {
            assert_eq!(
                read_from(30, value, &["a"]).await,
                Err(Hold::Implausible(Metric::Consumed))
            );
        }
    }
}
