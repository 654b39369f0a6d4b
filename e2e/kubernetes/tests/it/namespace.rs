//! A namespace for a test, and the objects in it.

use std::error::Error;
use std::fmt::Debug;
use std::time::Duration;

use k8s_openapi::api::core::v1::{Namespace as Object, Pod};
use kube::api::{
    ApiResource, DeleteParams, DynamicObject, GroupVersionKind, ListParams, Patch, PatchParams,
};
use kube::runtime::wait::{Condition, await_condition, conditions};
use kube::{Api, Client, Config, Resource, ResourceExt};
use serde::de::DeserializeOwned;
use serde_json::{Value, json};
use tokio::time::{MissedTickBehavior, interval};

use crate::step::{step, within_limit};

/// How often to try what is refused for a moment.
const TRY_EVERY: Duration = Duration::from_millis(200);

/// The namespace of a test, and so its database.
#[derive(Clone)]
pub(crate) struct Namespace {
    pub(crate) client: Client,
    pub(crate) name: String,
}

/// Runs a test in a namespace that is deleted afterwards.
pub(crate) async fn in_namespace(name: &str, test: impl AsyncFnOnce(&Namespace)) {
    let Some(client) = client().await else {
        return;
    };
    let namespace = Namespace::create(client, name).await;
    test(&namespace).await;
    // The next test need not wait for that.
    namespace.begin_to_delete().await;
}

/// A client of the cluster that KUBECONFIG names; `None` if there is none.
async fn client() -> Option<Client> {
    // Several libraries bring a provider, and rustls does not choose.
    let _ = rustls::crypto::aws_lc_rs::default_provider().install_default();
    match connect().await {
        Ok(client) => Some(client),
        Err(error) if std::env::var("CI").is_ok_and(|value| value == "true") => {
            panic!("no Kubernetes cluster is reached: {error}")
        }
        Err(error) => {
            println!(
                "skipped: no Kubernetes cluster is reached (`make cluster` starts one): {error}"
            );
            None
        }
    }
}

async fn connect() -> Result<Client, Box<dyn Error>> {
    let mut config = Config::infer().await?;
    // What is refused is to be seen.
    config.default_retry = false;
    let client = Client::try_from(config)?;
    client.apiserver_version().await?;
    Ok(client)
}

impl Namespace {
    /// A new one.
    pub(crate) async fn create(client: Client, name: &str) -> Self {
        println!("namespace {name}:");
        let namespace = Self { client, name: name.to_owned() };
        // One that failed before is in the way.
        namespace.delete().await;
        let object = json!({"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": name, "labels": {
            "pod-security.kubernetes.io/enforce": "restricted",
        }}});
        let namespaces: Api<Object> = Api::all(namespace.client.clone());
        let made = namespaces.patch(name, &PatchParams::apply("e2e"), &Patch::Apply(object)).await;
        made.expect("a namespace can be made");
        namespace
    }

    /// Objects of a kind that Kubernetes itself has.
    pub(crate) fn api<K>(&self) -> Api<K>
    where
        K: Resource<Scope = k8s_openapi::NamespaceResourceScope, DynamicType = ()>,
    {
        Api::namespaced(self.client.clone(), &self.name)
    }

    /// Objects of a kind of ours.
    pub(crate) fn ours(&self, kind: &str) -> Api<DynamicObject> {
        let kind = GroupVersionKind::gvk("stator.dev", "v1alpha1", kind);
        Api::namespaced_with(self.client.clone(), &self.name, &ApiResource::from_gvk(&kind))
    }

    /// Applies an object of ours as `kubectl apply --server-side` does.
    pub(crate) async fn apply(&self, object: &Value) -> Result<DynamicObject, kube::Error> {
        let kind = object["kind"].as_str().expect("an object has a kind");
        let name = object.pointer("/metadata/name").and_then(Value::as_str);
        let name = name.expect("an object has a name");
        let parameters =
            PatchParams { field_manager: Some("e2e".to_owned()), ..PatchParams::default() };
        self.ours(kind).patch(name, &parameters, &Patch::Apply(object)).await
    }

    /// Asserts that a server-side diff of this manifest, as Argo CD and Flux make it, is empty.
    pub(crate) async fn assert_no_drift(&self, manifest: &Value) {
        let api = self.ours(manifest["kind"].as_str().expect("an object has a kind"));
        let name = manifest["metadata"]["name"].as_str().expect("an object has a name");
        let how = PatchParams::apply("e2e").dry_run();
        let applied =
            api.patch(name, &how, &Patch::Apply(manifest)).await.expect("nothing conflicts");
        let live = api.get(name).await.expect("it is there");
        assert_eq!(applied.data["spec"], live.data["spec"]);
        assert_eq!(applied.metadata.generation, live.metadata.generation);
    }

    /// Waits until the status of an object of ours is so, and returns it.
    pub(crate) async fn until_status(
        &self,
        (kind, name): (&str, &str),
        what: &str,
        is_so: impl Fn(&Value) -> bool,
    ) -> Value {
        let is_so =
            |object: Option<&DynamicObject>| object.is_some_and(|it| is_so(&it.data["status"]));
        self.until(self.ours(kind), what, name, is_so).await.expect("it is there").data["status"]
            .take()
    }

    /// Waits until an object of ours is Ready.
    pub(crate) async fn until_ready(&self, kind: &str, name: &str) -> DynamicObject {
        let found =
            self.until(self.ours(kind), &format!("{kind} {name} is Ready"), name, is_ready).await;
        found.expect("it is Ready")
    }

    /// Waits for a condition of an object; if it does not come, the namespace is described.
    pub(crate) async fn until<K>(
        &self,
        api: Api<K>,
        what: &str,
        name: &str,
        condition: impl Condition<K>,
    ) -> Option<K>
    where
        K: Clone + Debug + Send + DeserializeOwned + Resource + 'static,
    {
        // On the heap: an unoptimised test has room on its stack for each wait that it contains.
        match Box::pin(within_limit(what, watch_until(api, name, condition))).await {
            Ok(found) => found,
            Err(late) => panic!("{late}\n{}", self.describe().await),
        }
    }

    /// What there is, to find out why a test failed.
    async fn describe(&self) -> String {
        let mut all = String::new();
        for kind in [
            "Table",
            "NodePool",
            "ObjectStore",
            "Backup",
            "BackupSchedule",
            "ClusterRestore",
            "RemoteCluster",
            "GlobalTable",
            "AccessKey",
            "Trigger",
            "Migration",
        ] {
            for object in self.ours(kind).list(&ListParams::default()).await.into_iter().flatten() {
                let status = object.data.get("status");
                all.push_str(&format!("{kind} {}: {status:?}\n", object.name_any()));
            }
        }
        for pod in self.api::<Pod>().list(&ListParams::default()).await.into_iter().flatten() {
            let status = serde_json::to_string(&pod.status).unwrap_or_default();
            all.push_str(&format!("Pod {}: {status}\n", pod.name_any()));
        }
        all
    }

    /// Has every table be one that may go.
    async fn unprotect(&self) {
        let tables = self.ours("Table");
        let off = Patch::Merge(json!({"spec": {"deletionProtectionEnabled": false}}));
        for table in tables.list(&ListParams::default()).await.into_iter().flatten() {
            let name = table.name_any();
            let done = tables.patch(&name, &PatchParams::default(), &off).await;
            done.expect("protection can be taken off");
        }
    }

    /// Has it be deleted. Returns its uid, if it is there.
    pub(crate) async fn begin_to_delete(&self) -> Option<String> {
        let namespaces: Api<Object> = Api::all(self.client.clone());
        let found = namespaces.get_opt(&self.name).await.expect("namespaces can be read")?;
        self.unprotect().await;
        // The API server may take a moment to see that no table is protected any more.
        let mut tries = interval(TRY_EVERY);
        let deleted = async {
            while let Err(error) = namespaces.delete(&self.name, &DeleteParams::default()).await {
                assert!(error.to_string().contains("protected"), "{error}");
                tries.tick().await;
            }
        };
        within_limit("it may be deleted", deleted).await.expect("no table is protected");
        found.uid()
    }

    /// Deletes it, and waits until it is gone.
    pub(crate) async fn delete(&self) {
        if let Some(uid) = self.begin_to_delete().await {
            let namespaces: Api<Object> = Api::all(self.client.clone());
            let gone = watch_until(namespaces, &self.name, conditions::is_deleted(&uid));
            step(&format!("namespace {} is gone", self.name), gone).await;
        }
    }
}

/// Watches an object until it meets the condition. A watch that fails begins again, as those of controllers do: the API server
/// refuses them while it fills its cache of a kind.
async fn watch_until<K>(api: Api<K>, name: &str, condition: impl Condition<K>) -> Option<K>
where
    K: Clone + Debug + Send + DeserializeOwned + Resource + 'static,
{
    let mut tries = interval(TRY_EVERY);
    tries.set_missed_tick_behavior(MissedTickBehavior::Delay);
    loop {
        tries.tick().await;
        let is_met = |object: Option<&K>| condition.matches_object(object);
        match await_condition(api.clone(), name, is_met).await {
            Ok(found) => return found,
            Err(error) => println!("           the watch of {name} begins again: {error}"),
        }
    }
}

/// What an object of ours says about whether it is Ready.
pub(crate) fn readiness(object: Option<&DynamicObject>) -> Option<&Value> {
    let conditions = object?.data.pointer("/status/conditions")?.as_array()?;
    conditions.iter().find(|condition| condition["type"] == "Ready")
}

/// Whether an object of ours is Ready, in the generation that it has now.
pub(crate) fn is_ready(object: Option<&DynamicObject>) -> bool {
    object.zip(readiness(object)).is_some_and(|(object, condition)| {
        condition["status"] == "True"
            && condition["observedGeneration"].as_i64() == object.metadata.generation
    })
}

/// The same as [`table`], with so many write units, which follow the load from 20 up.
pub(crate) fn scaled_table(name: &str, units: i64) -> Value {
    let mut table = table(name);
    table["spec"]["billingMode"] = json!("PROVISIONED");
    table["spec"]["provisionedThroughput"] =
        json!({"readCapacityUnits": 5, "writeCapacityUnits": units});
    table["spec"]["autoScaling"] = json!({"write": {"minCapacity": 20, "maxCapacity": 10_000}});
    table
}

/// The same as [`table`], with a stream of both images.
pub(crate) fn streamed_table(name: &str) -> Value {
    let mut table = table(name);
    table["spec"]["streamSpecification"] =
        json!({"streamEnabled": true, "streamViewType": "NEW_AND_OLD_IMAGES"});
    table
}

/// The write units in the status of a table that is scaled.
pub(crate) fn write_units(status: &Value) -> i64 {
    status["provisionedThroughput"]["writeCapacityUnits"].as_i64().unwrap_or(0)
}

/// The reason of the condition ScalingActive in a status.
pub(crate) fn scaling_reason(status: &Value) -> Option<&str> {
    status["conditions"].as_array()?.iter().find(|it| it["type"] == "ScalingActive")?["reason"]
        .as_str()
}

/// A table whose key is the text `id`, as the application of these tests needs it.
pub(crate) fn table(name: &str) -> Value {
    json!({
        "apiVersion": "stator.dev/v1alpha1",
        "kind": "Table",
        "metadata": {"name": name},
        "spec": {
            "attributeDefinitions": [{"attributeName": "id", "attributeType": "S"}],
            "keySchema": [{"attributeName": "id", "keyType": "HASH"}],
            "billingMode": "PAY_PER_REQUEST",
        },
    })
}
