//! What a node sends to the object stores of clouds, and how it gets its identity there. A scripted server plays each part, and refuses
//! every request for objects.

use std::fs;

use serde_json::json;
use stator_e2e::scripted::Scripted;
use stator_e2e::site::Site;
use stator_e2e::stores::{Database, Store};

/// Gives a token to a request that has this text.
fn token_for(request: &str, text: &str) -> (u16, String) {
    let token = json!({"access_token": "of-the-pod", "expires_in": 3600, "token_type": "Bearer"});
    if request.contains(text) { (200, token.to_string()) } else { (403, String::new()) }
}

/// Declares a store without credentials, and fails unless the requests for it have the token.
async fn assert_uses_identity(cloud: &Scripted, site: Site, store: &str) {
    let database = Database::on(site).await;
    database.admin(&format!("object-store put default {store}")).await;
    let requests = cloud.requests_with("/archive");
    assert!(!requests.is_empty(), "{:#?}", cloud.requests_with(""));
    for request in requests {
        assert!(request.contains("authorization: Bearer of-the-pod\r\n"), "{request}");
    }
}

#[tokio::test]
async fn on_aks_the_token_of_the_pod_is_exchanged_and_the_endpoint_names_the_account() {
    let cloud = Scripted::start(|request| token_for(request, "client_assertion=projected")).await;
    let (mut site, url) = (Site::in_memory(), format!("http://{}", cloud.address));
    let token = site.path().join("token");
    fs::write(&token, "projected").unwrap();
    // As the webhook of workload identities sets them.
    site.set_variable("AZURE_FEDERATED_TOKEN_FILE", token);
    site.set_variable("AZURE_CLIENT_ID", "client");
    site.set_variable("AZURE_TENANT_ID", "tenant");
    site.set_variable("AZURE_AUTHORITY_HOST", &url);
    site.set_variable("AZURE_MSI_ENDPOINT", &url);
    site.set_variable("HTTP_PROXY", &url);
    assert_uses_identity(&cloud, site, "az://archive --endpoint http://shop.blob.example").await;
}

#[tokio::test]
async fn on_gke_the_token_comes_from_the_agent_of_the_host() {
    let cloud =
        Scripted::start(|request| token_for(request, "/service-accounts/default/token")).await;
    let mut site = Site::in_memory();
    for name in ["GCE_METADATA_HOST", "GCE_METADATA_IP"] {
        site.set_variable(name, cloud.address.to_string());
    }
    site.set_variable("HOME", site.path().to_owned());
    let store = format!("gs://archive --endpoint http://{}", cloud.address);
    assert_uses_identity(&cloud, site, &store).await;
}

#[tokio::test]
async fn uploads_go_to_the_host_of_the_bucket_and_name_the_key_of_kms() {
    let proxy = Scripted::start(|request| match request.starts_with("PUT ") {
        true => (403, String::new()),
        false => (404, "<Error><Code>NoSuchBucket</Code></Error>".to_owned()),
    })
    .await;
    let mut site = Site::in_memory();
    site.set_variable("HTTP_PROXY", format!("http://{}", proxy.address));
    let (database, store) =
        (Database::on(site).await, Store::s3("http://s3.example", ("id", "secret")));
    let options = "--virtual-hosted --kms-key-id alias/backups";
    let refusal = database.try_declare(&store, options).await.unwrap_err();
    let uploads = proxy.requests_with("PUT ");
    assert!(!uploads.is_empty(), "{refusal}");
    for upload in uploads {
        assert!(upload.starts_with("PUT http://archive.s3.example/shop/"), "{upload}");
        for header in ["encryption: aws:kms", "encryption-aws-kms-key-id: alias/backups"] {
            assert!(upload.contains(&format!("x-amz-server-side-{header}\r\n")), "{upload}");
        }
    }
}
