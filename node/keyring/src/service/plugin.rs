//! A KMS plugin of Kubernetes: gRPC on a Unix socket ("Using a KMS provider for data encryption", version 2 of its API).

use std::collections::BTreeMap;
use std::path::Path;

use http_body_util::BodyExt as _;
use prost::Message;

use super::{Wrapped, client, with_causes};
use crate::key::{Secret, random};

#[derive(Clone, PartialEq, Message)]
struct EncryptRequest {
    #[prost(bytes = "vec", tag = "1")]
    plaintext: Vec<u8>,
    #[prost(string, tag = "2")]
    uid: String,
}

#[derive(Clone, PartialEq, Message)]
struct EncryptResponse {
    #[prost(bytes = "vec", tag = "1")]
    ciphertext: Vec<u8>,
    #[prost(string, tag = "2")]
    key_id: String,
    #[prost(btree_map = "string, bytes", tag = "3")]
    annotations: BTreeMap<String, Vec<u8>>,
}

#[derive(Clone, PartialEq, Message)]
struct DecryptRequest {
    #[prost(bytes = "vec", tag = "1")]
    ciphertext: Vec<u8>,
    #[prost(string, tag = "2")]
    uid: String,
    #[prost(string, tag = "3")]
    key_id: String,
    #[prost(btree_map = "string, bytes", tag = "4")]
    annotations: BTreeMap<String, Vec<u8>>,
}

#[derive(Clone, PartialEq, Message)]
struct DecryptResponse {
    #[prost(bytes = "vec", tag = "1")]
    plaintext: Vec<u8>,
}

pub(super) async fn wrap(socket: &Path, secret: &Secret) -> Result<Wrapped, String> {
    let request = EncryptRequest { plaintext: secret.to_vec(), uid: uid() };
    let EncryptResponse { ciphertext, key_id, annotations } =
        call(socket, "Encrypt", &request).await?;
    Ok(Wrapped { version: key_id, ciphertext, annotations })
}

pub(super) async fn unwrap(socket: &Path, wrapped: &Wrapped) -> Result<Vec<u8>, String> {
    let Wrapped { version, ciphertext, annotations } = wrapped.clone();
    let request = DecryptRequest { ciphertext, uid: uid(), key_id: version, annotations };
    call(socket, "Decrypt", &request).await.map(|answer: DecryptResponse| answer.plaintext)
}

/// For the plugin's log.
fn uid() -> String {
    format!("{:032x}", u128::from_be_bytes(random()))
}

async fn call<A: Message + Default>(
    socket: &Path,
    method: &str,
    request: &impl Message,
) -> Result<A, String> {
    let message = request.encode_to_vec();
    // Not compressed, and its length.
    let body =
        [&[0][..], &u32::try_from(message.len()).unwrap_or(u32::MAX).to_be_bytes(), &message]
            .concat();
    let client = client()
        .unix_socket(socket)
        .http2_prior_knowledge()
        .tls_certs_only([])
        .build()
        .map_err(with_causes)?;
    let request =
        client.post(format!("http://localhost/v2.KeyManagementService/{method}")).body(body);
    let sent =
        request.header("content-type", "application/grpc").header("te", "trailers").send().await;
    let failed = |error| format!("{}: {}", socket.display(), with_causes(error));
    let (head, body) = http::Response::from(sent.map_err(failed)?).into_parts();
    let body = body.collect().await.map_err(failed)?;
    // An error may come without a body, and then without trailers.
    let end = body.trailers().unwrap_or(&head.headers);
    let text = |name| end.get(name).and_then(|value| value.to_str().ok()).unwrap_or_default();
    if text("grpc-status") != "0" {
        return Err(format!(
            "the plugin answers with status {}: {}",
            text("grpc-status"),
            text("grpc-message")
        ));
    }
    let bytes = body.to_bytes();
    bytes
        .get(5..)
        .and_then(|message| A::decode(message).ok())
        .ok_or_else(|| "the plugin's answer makes no sense".to_owned())
}
