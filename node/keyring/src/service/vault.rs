//! The transit engine of Vault ("Transit secrets engine (API)").

use std::path::PathBuf;

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD as BASE64;
use reqwest::Certificate;
use serde_json::{Value, json};

use super::{Wrapped, client, read, with_causes};
use crate::key::Secret;

/// One key there.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Vault {
    /// Such as `https://vault.example.com:8200`.
    pub address: String,
    /// Where the engine is mounted.
    pub mount: String,
    /// The name of the key.
    pub key: String,
    /// A file with a token that may encrypt and decrypt with it.
    pub token_file: PathBuf,
    /// Certificates of the authority of the server; those of the system if `None`.
    pub authority: Option<PathBuf>,
}

impl Vault {
    pub(super) async fn wrap(&self, secret: &Secret) -> Result<Wrapped, String> {
        let ciphertext =
            self.call("encrypt", json!({"plaintext": BASE64.encode(secret)}), "ciphertext").await?;
        // vault:v1:...
        let version = ciphertext.split(':').nth(1).unwrap_or_default().to_owned();
        Ok(Wrapped { version, ciphertext: ciphertext.into_bytes(), ..Wrapped::default() })
    }

    pub(super) async fn unwrap(&self, wrapped: &Wrapped) -> Result<Vec<u8>, String> {
        let body = json!({"ciphertext": String::from_utf8_lossy(&wrapped.ciphertext)});
        BASE64
            .decode(self.call("decrypt", body, "plaintext").await?)
            .map_err(|_| "Vault's answer is not base64".to_owned())
    }

    /// Returns one member of the answer's data.
    async fn call(&self, action: &str, body: Value, member: &str) -> Result<String, String> {
        let client = match &self.authority {
            Some(path) => client().tls_certs_only(
                Certificate::from_pem_bundle(read(path)?.as_bytes()).map_err(with_causes)?,
            ),
            // A machine may have no certificates at all.
            None if self.address.starts_with("http://") => client().tls_certs_only([]),
            None => client(),
        };
        let url = format!(
            "{}/v1/{}/{action}/{}",
            self.address.trim_end_matches('/'),
            self.mount,
            self.key
        );
        let request = client.build().map_err(with_causes)?.post(url).body(body.to_string());
        let response = request
            .header("x-vault-token", read(&self.token_file)?)
            .send()
            .await
            .map_err(with_causes)?;
        let status = response.status();
        let answer: Value = serde_json::from_slice(&response.bytes().await.map_err(with_causes)?)
            .unwrap_or_default();
        let found = answer
            .get("data")
            .and_then(|data| data.get(member)?.as_str())
            .filter(|_| status.is_success());
        let errors = || answer.get("errors").map(Value::to_string).unwrap_or_default();
        found.map(str::to_owned).ok_or_else(|| format!("Vault answers {status} {}", errors()))
    }
}
