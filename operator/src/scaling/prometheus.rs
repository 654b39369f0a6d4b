//! Reads the metrics of a cluster from Prometheus, which knows its nodes by the labels `namespace` and `pod`.

use std::collections::BTreeMap;
use std::time::Duration;

use k8s_openapi::jiff::Timestamp;
use serde::Deserialize;
use stator_admin_client::fetch;
use strum::VariantArray;

use super::sample::{Metric, Sample, Subject};
use super::source::Hold;
use crate::cli::Prometheus;

const CONNECT_TIME: Duration = Duration::from_secs(5);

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
    prometheus: &Prometheus,
    namespace: &str,
    nodes: &[String],
    window: Duration,
) -> Result<Sample, Hold> {
    let selector = format!(r#"{{namespace="{namespace}",pod=~"{}"}}"#, nodes.join("|"));
    let scraped =
        ask(prometheus, &format!("max by (pod) (timestamp({}{selector}))", Metric::Cpu.name()))
            .await?;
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
        for row in ask(prometheus, &query(metric, &selector, window)).await? {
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
        Subject::Node | Subject::Partition => format!("max by ({labels}) ({values})"),
    }
}

async fn ask(Prometheus { server, prefix }: &Prometheus, query: &str) -> Result<Vec<Row>, Hold> {
    let encoded: String = form_urlencoded::byte_serialize(query.as_bytes()).collect();
    let body =
        fetch(server, &format!("{prefix}/api/v1/query?query={encoded}"), None, CONNECT_TIME).await;
    let answer = body.map_err(|error| error.to_string()).and_then(|body| {
        serde_json::from_slice::<Answer>(&body).map_err(|error| error.to_string())
    });
    answer.map(|answer| answer.data.result).map_err(|error| {
        tracing::warn!(server, query, error, "Prometheus does not answer");
        Hold::NoPrometheus
    })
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
    use serde_json::json;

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
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
        let prometheus = Prometheus {
            server: listener.local_addr().unwrap().to_string(),
            prefix: "/p".to_owned(),
        };
        let router = Router::new().route("/p/api/v1/query", axum::routing::get(answer));
        tokio::spawn(axum::serve(listener, router).into_future());
        let nodes: Vec<String> = nodes.iter().map(|&node| node.to_owned()).collect();
        read(&prometheus, "shop", &nodes, Duration::from_secs(120)).await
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
