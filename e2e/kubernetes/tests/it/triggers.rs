//! A Trigger object calls an application, with a token from a Secret.

use std::net::SocketAddr;

use k8s_openapi::api::core::v1::Secret;
use kube::api::{DeleteParams, Patch, PatchParams};
use kube::core::DynamicObject;
use serde_json::{Value, json};

use crate::app::App;
use crate::namespace::{Namespace, in_namespace, table};

const TRIGGER: (&str, &str) = ("Trigger", "changes");

fn trigger(url: &str) -> Value {
    let target = json!({"http": {"url": url}, "secretName": "token"});
    let spec = json!({"tableName": "notes", "startingPosition": "LATEST", "target": target});
    json!({"apiVersion": "stator.dev/v1alpha1", "kind": TRIGGER.0, "metadata": {"name": TRIGGER.1}, "spec": spec})
}

async fn set_token(namespace: &Namespace, token: &str) {
    let secret = json!({"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "token"}, "stringData": {"AUTHORIZATION": token}});
    let how = PatchParams::apply("e2e");
    namespace
        .api::<Secret>()
        .patch("token", &how, &Patch::Apply(secret))
        .await
        .expect("a Secret can be applied");
}

async fn until_shown(namespace: &Namespace, text: &str) {
    namespace
        .until_status(TRIGGER, &format!("the trigger shows {text:?}"), |it| {
            it.to_string().contains(text)
        })
        .await;
}

async fn prune(namespace: &Namespace) {
    let (all, is_gone) = (namespace.ours(TRIGGER.0), |it: Option<&DynamicObject>| it.is_none());
    all.delete(TRIGGER.1, &DeleteParams::default()).await.expect("it can be deleted");
    namespace.until(all, "the trigger is gone", TRIGGER.1, is_gone).await;
}

#[tokio::test]
async fn a_trigger_shows_what_is_wrong_is_pruned_and_then_delivers_every_change() {
    in_namespace("e2e-triggers", async |namespace| {
        let mut notes = table("notes");
        notes["spec"]["streamSpecification"] =
            json!({"streamEnabled": true, "streamViewType": "KEYS_ONLY"});
        namespace.apply(&notes).await.expect("a table can be applied");
        let mut windowed = trigger("http://127.0.0.1:9");
        windowed["spec"]["tumblingWindowInSeconds"] = json!(60);
        let refusal = namespace.apply(&windowed).await.expect_err("the API server refuses it");
        assert!(refusal.to_string().contains("tumbling windows"), "{refusal}");
        namespace.apply(&trigger("http://127.0.0.1:9")).await.expect("a trigger can be applied");
        namespace.until_ready("Table", "notes").await;
        until_shown(namespace, "there is no Secret token").await;
        set_token(namespace, "wrong").await;
        until_shown(namespace, "it is not reached").await;
        prune(namespace).await;
        App::start(namespace, "notes", "200").await.succeeds("an application writes").await;

        let app = App::start_with(namespace, "notes", "receive", &[("TOKEN", "right")]).await;
        let address = SocketAddr::new(app.address().await.parse().expect("it is an address"), 8080);
        let mended = trigger(&format!("http://{address}/changes"));
        namespace.apply(&mended).await.expect("it can come back, with another target");
        until_shown(namespace, "401 Unauthorized").await;
        set_token(namespace, "right").await;
        namespace.until_ready(TRIGGER.0, TRIGGER.1).await;
        namespace.assert_no_drift(&mended).await;
        let received = app.interrupt().await;
        assert!(received.is_good && received.writes() > 0, "{}", received.printed);
    })
    .await;
}
