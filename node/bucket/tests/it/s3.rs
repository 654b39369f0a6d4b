//! Rules of S3 that the servers of other tests lack, played by a server that answers as it is scripted.

#![expect(clippy::unwrap_used, reason = "a test is to fail at once")]

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use stator_archive::{Archive, Bucket, BucketError, Forming, Sizes, in_memory};
use stator_model::{ClusterId, NodeId, ObjectStore};
use tokio::io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader};
use tokio::net::TcpListener;

/// A client of a server that gets the head of each request in lower case, and returns a status and a body.
async fn scripted(answer: fn(&str) -> (u16, String)) -> Arc<dyn Bucket> {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let mut store = ObjectStore::new("default", "s3://bucket".parse().unwrap());
    store.endpoint = Some(format!("http://{}", listener.local_addr().unwrap()));
    let names = ["AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY"];
    store.credentials.0.extend(names.map(|name| (name.to_owned(), "any".to_owned())));
    tokio::spawn(async move {
        while let Ok((stream, _)) = listener.accept().await {
            let (mut stream, mut head) = (BufReader::new(stream), String::new());
            while stream.read_line(&mut head).await.unwrap() > 2 {}
            let head = head.to_lowercase();
            let length = head.lines().find_map(|it| it.strip_prefix("content-length: "));
            let mut body = vec![0; length.map_or(0, |it| it.parse().unwrap())];
            stream.read_exact(&mut body).await.unwrap();
            let (status, body) = answer(&head);
            let headers = format!("connection: close\r\netag: 1\r\ncontent-length: {}", body.len());
            let response = format!("HTTP/1.1 {status} -\r\n{headers}\r\n\r\n{body}");
            stream.write_all(response.as_bytes()).await.unwrap();
        }
    });
    stator_bucket::connect(&store).unwrap()
}

#[tokio::test]
async fn a_prefix_is_listed_page_by_page_and_without_the_keys_beside_it() {
    let bucket = scripted(|head| {
        let (key, more) = match () {
            () if !head.contains("prefix=orders") => ("logs//app.log", ""),
            () if head.contains("continuation-token=next") => ("orders/2.csv", ""),
            () => ("orders.csv", "<NextContinuationToken>next</NextContinuationToken>"),
        };
        let time = "<LastModified>2026-01-01T00:00:00Z</LastModified>";
        let object = format!("<Contents><Key>{key}</Key><Size>1</Size>{time}</Contents>");
        (200, format!("<ListBucketResult>{object}{more}</ListBucketResult>"))
    })
    .await;
    let listed = bucket.list_prefix("orders").await.unwrap();
    assert_eq!(
        listed.iter().map(|it| &it.name).collect::<Vec<_>>(),
        ["orders.csv", "orders/2.csv"]
    );
    // An import ends at these words.
    let refusal = bucket.list_prefix("logs").await.unwrap_err().to_string();
    assert!(refusal.contains("logs//app.log\" contained empty path segment"), "{refusal}");
}

#[tokio::test]
async fn uploads_have_a_checksum_if_the_bucket_has_object_lock_and_only_then() {
    let locked = scripted(|head| match head.contains("\r\nx-amz-checksum-sha256: ") {
        true => (200, String::new()),
        false => (400, "Content-MD5 OR x-amz-checksum- HTTP header is required".to_owned()),
    });
    let old = scripted(|head| (if head.contains("checksum") { 400 } else { 200 }, String::new()));
    for bucket in [locked.await, old.await] {
        for name in ["first", "second"] {
            assert_eq!(bucket.put(name, "bytes".into()).await, Ok(()));
        }
    }
}

#[tokio::test]
async fn an_object_in_an_archive_tier_is_not_taken_for_a_failure_that_passes() {
    let bucket = scripted(|head| {
        let code = if head.contains("/cold ") { "InvalidObjectState" } else { "AccessDenied" };
        (403, format!("<Error><Code>{code}</Code></Error>"))
    })
    .await;
    assert_eq!(bucket.get("cold", 0..1).await, Err(BucketError::Cold));
    assert!(matches!(bucket.get("denied", 0..1).await, Err(BucketError::Failed(_))));
}

#[tokio::test]
async fn a_folder_is_marked_in_a_missing_bucket_if_the_server_makes_that_with_its_first_object() {
    const NO_BUCKET: &str = "<Error><Code>NoSuchBucket</Code></Error>";
    let forming =
        Forming { founder: NodeId::new(1), nodes: BTreeSet::new(), tables: BTreeSet::new() };
    let own = async |bucket| {
        let (cluster, keys) = (ClusterId([1; 16]), (BTreeMap::new(), [0; 32]));
        Archive::new(bucket, cluster, keys, (Sizes::SERVER, in_memory())).own(&forming).await
    };
    let makes = scripted(|head| match head.starts_with("put ") {
        true => (200, String::new()),
        false => (404, NO_BUCKET.to_owned()),
    });
    assert_eq!(own(makes.await).await, Ok(()));
    let refusal = own(scripted(|_| (404, NO_BUCKET.to_owned())).await).await.unwrap_err();
    assert!(refusal.to_string().contains("NoSuchBucket"), "{refusal}");
}
