//! Settings that a catalog has stored, whatever they are, give a client or an error.

use stator_model::ObjectStore;

fn refusal(uri: &str, endpoint: Option<&str>, credentials: &[(&str, &str)]) -> String {
    let mut store = ObjectStore::new("default", uri.parse().expect("it is a URI"));
    store.endpoint = endpoint.map(str::to_owned);
    let owned = |(name, value): &(&str, &str)| ((*name).to_owned(), (*value).to_owned());
    store.credentials.0.extend(credentials.iter().map(owned));
    stator_bucket::connect(&store).err().map(|error| error.to_string()).unwrap_or_default()
}

const SECRET: (&str, &str) = ("AWS_SECRET_ACCESS_KEY", "secret");
const KEY: [(&str, &str); 2] = [("AWS_ACCESS_KEY_ID", "id"), SECRET];

#[test]
fn an_endpoint_that_no_request_can_have_is_refused_for_each_cloud() {
    let hosts = ["<host>", "${HOST}", "host,", "host\"", "[::1", "127.0.0.256", "xn--a", "a b"];
    let ports = ["90000", "PORT", "${PORT}", ":9000", "9000,", "9000\"", "-1", "9000/a b"];
    let urls = (hosts.map(|host| format!("http://{host}")).into_iter())
        .chain(ports.map(|port| format!("http://127.0.0.1:{port}")));
    for url in urls {
        for uri in ["s3://b", "gs://b", "az://b"] {
            let refusal = refusal(uri, Some(&url), &KEY);
            assert!(refusal.starts_with("the endpoint is not http://"), "{uri} {url}: {refusal}");
        }
    }
    for url in ["http://127.0.0.1:9000", "http://[::1]:80/path", "http://my_minio.storage.svc."] {
        assert_eq!(refusal("s3://b", Some(url), &KEY), "", "{url}");
    }
}

#[test]
fn a_credential_that_no_request_can_have_is_refused_by_its_name_alone() {
    let endpoint = Some("http://127.0.0.1:9000");
    let account_key = ("AZURE_STORAGE_ACCOUNT_KEY", "a2V5");
    for (uri, name, others) in [
        ("s3://b", "AWS_ACCESS_KEY_ID", &[SECRET][..]),
        ("s3://b", "AWS_SESSION_TOKEN", &KEY),
        ("az://b", "AZURE_STORAGE_ACCOUNT_NAME", &[account_key]),
    ] {
        for value in ["hidden\n", "hidden\r", "\u{feff}hidden"] {
            let refusal = refusal(uri, endpoint, &[others, &[(name, value)]].concat());
            assert!(refusal.starts_with(name) && !refusal.contains("hidden"), "{name}: {refusal}");
        }
    }
    let key = r#"{"gcs_base_url": "http://127.0.0.1:90000", "disable_oauth": true, "client_email": "", "private_key": "", "private_key_id": ""}"#;
    let refusal = refusal("gs://b", None, &[("GOOGLE_SERVICE_ACCOUNT_KEY", key)]);
    assert!(refusal.starts_with("gcs_base_url"), "{refusal}");
}

#[test]
fn the_account_of_azure_is_named_by_a_credential_or_by_the_endpoint() {
    let key = [("AZURE_STORAGE_ACCOUNT_KEY", "a2V5")];
    assert!(refusal("az://b", None, &key).starts_with("the storage account is not named"));
    assert_eq!(refusal("az://b", Some("http://shop.blob.example"), &key), "");
}

#[test]
fn a_virtual_hosted_bucket_needs_a_server_with_a_name() {
    for endpoint in ["http://127.0.0.1:9000", "http://[::1]:9000"] {
        let mut store = ObjectStore::new("default", "s3://b".parse().unwrap());
        (store.endpoint, store.s3.is_virtual_hosted) = (Some(endpoint.to_owned()), true);
        let refusal = stator_bucket::connect(&store).err().unwrap().to_string();
        assert!(refusal.starts_with("with virtualHosted"), "{refusal}");
    }
}
