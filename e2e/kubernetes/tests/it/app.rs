//! Runs the application of `src/main.rs` in pods. Its image is `localhost/stator/app:test`, or that of STATOR_APP_IMAGE.

use k8s_openapi::api::core::v1::Pod;
use kube::ResourceExt;
use kube::api::{DeleteParams, LogParams, PostParams};
use kube::runtime::wait::conditions::is_pod_running;
use serde_json::{Value, json};

use crate::namespace::{Namespace, table};
use crate::step::step;

/// The Secret with the settings for applications.
const SECRET: &str = "stator-access-key";

/// A pod of the application.
pub(crate) struct App {
    namespace: Namespace,
    pub(crate) pod: String,
}

/// How the application ended.
pub(crate) struct Outcome {
    /// Whether every request was answered, and every answer is right.
    pub(crate) is_good: bool,
    /// Its report: figures on the first line, then the problems.
    pub(crate) printed: String,
}

impl App {
    /// Creates a table, and with it the database of the namespace, and starts an application that works until it is stopped.
    pub(crate) async fn at_work(namespace: &Namespace) -> Self {
        namespace.apply(&table("notes")).await.expect("a table can be applied");
        namespace.until_ready("Table", "notes").await;
        namespace.until_ready("NodePool", "default").await;
        let app = Self::start(namespace, "notes", "until-stopped").await;
        let runs = "the application runs";
        namespace.until(namespace.api(), runs, &app.pod, is_pod_running()).await;
        app
    }

    /// Starts it: `task` is a number of tries, `until-stopped` or `stop`.
    pub(crate) async fn start(namespace: &Namespace, table: &str, task: &str) -> Self {
        Self::start_with(namespace, table, task, &[]).await
    }

    /// Starts it with variables that override those of the Secret.
    pub(crate) async fn start_with(
        namespace: &Namespace,
        table: &str,
        task: &str,
        variables: &[(&str, &str)],
    ) -> Self {
        let from = json!({"secretRef": {"name": SECRET}});
        Self::start_from(namespace, [table, task], (from, None), variables).await
    }

    /// The same with the variables of this Secret or ConfigMap, and with a token of its ServiceAccount for this audience.
    pub(crate) async fn start_from(
        namespace: &Namespace,
        arguments: [&str; 2],
        (from, audience): (Value, Option<&str>),
        variables: &[(&str, &str)],
    ) -> Self {
        let variables: Vec<_> =
            variables.iter().map(|(name, value)| json!({"name": name, "value": value})).collect();
        let pod = json!({
            "metadata": {"generateName": "app-"},
            "spec": {
                "restartPolicy": "Never",
                "volumes": [{"name": "token", "projected": {"sources": [{"serviceAccountToken": {"audience": audience, "path": "token"}}]}}],
                "securityContext": {"runAsNonRoot": true, "runAsUser": 65532, "seccompProfile": {"type": "RuntimeDefault"}},
                "containers": [{
                    "name": "app",
                    "image": image(),
                    "args": arguments,
                    "envFrom": [from],
                    "volumeMounts": [{"name": "token", "mountPath": "/var/run/secrets/stator.dev"}],
                    "env": variables,
                    "securityContext": {"allowPrivilegeEscalation": false, "capabilities": {"drop": ["ALL"]}},
                }],
            },
        });
        Self::create(namespace, pod).await
    }

    /// Starts it in a pod of the caller's making.
    pub(crate) async fn create(namespace: &Namespace, pod: Value) -> Self {
        let pod: Pod = serde_json::from_value(pod).expect("a pod");
        let pod =
            namespace.api().create(&PostParams::default(), &pod).await.expect("a pod can be made");
        Self { namespace: namespace.clone(), pod: pod.name_any() }
    }

    /// The host that it runs on.
    pub(crate) async fn host(&self) -> String {
        let pod = self.namespace.api::<Pod>().get(&self.pod).await.expect("the pod is there");
        pod.spec.and_then(|spec| spec.node_name).expect("it runs")
    }

    /// The address of its pod, once that runs.
    pub(crate) async fn address(&self) -> String {
        let pod = self
            .namespace
            .until(self.namespace.api(), "a pod runs", &self.pod, is_pod_running())
            .await;
        pod.and_then(|it: Pod| it.status?.pod_ip).expect("it has an address")
    }

    /// Gives it an order on its port, and waits until that is carried out.
    pub(crate) async fn order(&self, order: &str) {
        let path = format!(
            "/api/v1/namespaces/{}/pods/{}:8080/proxy/{order}",
            self.namespace.name, self.pod
        );
        let request = http::Request::get(path).body(Vec::new()).expect("a request");
        let answer =
            step(&format!("{}: {order}", self.pod), self.namespace.client.request_text(request))
                .await;
        answer.expect("it takes orders");
    }

    /// Stops a `contest`, and prints its report.
    pub(crate) async fn interrupt(self) -> Outcome {
        self.order("stop").await;
        let found = self.end("it has stopped").await;
        println!("           {}", found.figures());
        found
    }

    /// Waits for its end.
    pub(crate) async fn end(self, what: &str) -> Outcome {
        let ended = |pod: Option<&Pod>| matches!(phase(pod), Some("Succeeded" | "Failed"));
        let pod = self.namespace.until(self.namespace.api(), what, &self.pod, ended).await;
        let log = LogParams { container: Some("app".to_owned()), ..LogParams::default() };
        let printed = self.namespace.api::<Pod>().logs(&self.pod, &log).await;
        let printed = printed.expect("what a pod printed can be read");
        Outcome { is_good: phase(pod.as_ref()) == Some("Succeeded"), printed }
    }

    /// Waits for its end. It must succeed.
    pub(crate) async fn succeeds(self, what: &str) {
        let found = self.end(what).await;
        println!("           {}", found.figures());
        assert!(found.is_good, "{what}: {}", found.printed);
    }

    /// Ends it at once.
    pub(crate) async fn kill(self) {
        let now = DeleteParams::default().grace_period(0);
        self.namespace.api::<Pod>().delete(&self.pod, &now).await.expect("a pod can be deleted");
    }

    /// Stops it, and prints its report.
    pub(crate) async fn stop(self) -> Outcome {
        let stop = Self::start(&self.namespace, "notes", "stop").await;
        let stopped = stop.end("the application stops").await;
        assert!(stopped.is_good, "{}", stopped.printed);
        let test = self.namespace.name.trim_start_matches("e2e-").to_owned();
        let found = self.end("it has read all again").await;
        println!("evidence: {test} {}", found.figures());
        found
    }

    /// Stops it. All requests must have succeeded, with right answers.
    pub(crate) async fn has_missed_nothing(self) {
        let Outcome { is_good, printed } = self.stop().await;
        assert!(is_good, "{printed}");
    }
}

impl Outcome {
    fn figures(&self) -> &str {
        self.printed.lines().next().unwrap_or_default()
    }

    /// How many writes were acknowledged.
    pub(crate) fn writes(&self) -> u64 {
        let figure = self.figures().split(' ').find_map(|it| it.strip_prefix("writes="));
        figure.and_then(|it| it.parse().ok()).expect("a report has it")
    }

    /// Whether no answer was wrong, even if requests failed.
    pub(crate) fn has_lost_nothing(&self) -> bool {
        self.figures().contains(" wrong=0 ")
    }
}

/// The image of the application.
pub(crate) fn image() -> String {
    std::env::var("STATOR_APP_IMAGE").unwrap_or_else(|_| "localhost/stator/app:test".to_owned())
}

fn phase(pod: Option<&Pod>) -> Option<&str> {
    pod?.status.as_ref()?.phase.as_deref()
}
