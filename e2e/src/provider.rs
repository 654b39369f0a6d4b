//! An OpenID Connect provider, as Kubernetes is one for its ServiceAccounts, and a role that trusts it.

use std::fs;
use std::path::PathBuf;
use std::time::SystemTime;

use aws_lc_rs::rand::SystemRandom;
use aws_lc_rs::signature::{ECDSA_P256_SHA256_FIXED_SIGNING, EcdsaKeyPair, KeyPair as _};
use base64::Engine as _;
use base64::prelude::BASE64_URL_SAFE_NO_PAD as BASE64;
use serde_json::{Value, json};
use tempfile::TempDir;

use crate::cluster::Cluster;

/// The ARN of the role.
pub const ROLE: &str = "arn:aws:iam::000000000000:role/shop";
/// Its id.
pub const ROLE_ID: &str = "the-role-of-the-shop";
/// The subject that it trusts.
pub const SUBJECT: &str = "system:serviceaccount:shop:web";
/// The issuer of its tokens.
pub const ISSUER: &str = "https://kubernetes.default.svc";
const AUDIENCE: &str = "dynamodb.shop.svc";

/// See the module.
#[derive(Debug)]
pub struct Provider {
    key: EcdsaKeyPair,
    folder: TempDir,
}

impl Provider {
    /// One that no role trusts yet.
    ///
    /// # Panics
    /// If there is no randomness, or no room.
    pub fn new() -> Self {
        let key =
            EcdsaKeyPair::generate(&ECDSA_P256_SHA256_FIXED_SIGNING).expect("there is randomness");
        Self { key, folder: tempfile::tempdir().expect("there is room") }
    }

    /// Makes or changes the role, with more `options` of `access-key role`.
    ///
    /// # Panics
    /// If the cluster refuses.
    pub async fn trust(&self, cluster: &Cluster, options: &str) {
        let (x, y) = self.key.public_key().as_ref().split_at(1).1.split_at(32);
        let key =
            json!({"kty": "EC", "crv": "P-256", "x": BASE64.encode(x), "y": BASE64.encode(y)});
        let keys = self.save("keys.json", &json!({"keys": [key]}).to_string());
        let trust = format!(
            "--issuer {ISSUER} --audience {AUDIENCE} --subject {SUBJECT} --keys {}",
            keys.display()
        );
        cluster.admin(0, &format!("access-key role {ROLE_ID} --name shop {trust} {options}")).await;
    }

    /// A token that the role accepts, but for these claims.
    ///
    /// # Panics
    /// If there is no randomness.
    pub fn token(&self, other: &[(&str, Value)]) -> String {
        #[expect(clippy::disallowed_methods, reason = "a provider has a clock of its own")]
        let now =
            SystemTime::now().duration_since(SystemTime::UNIX_EPOCH).unwrap_or_default().as_secs();
        let usual = [
            ("iss", json!(ISSUER)),
            ("aud", json!([AUDIENCE])),
            ("sub", json!(SUBJECT)),
            ("exp", json!(now + 3600)),
        ];
        let claims: Value = usual.iter().chain(other).cloned().collect();
        let signed =
            [json!({"alg": "ES256"}), claims].map(|part| BASE64.encode(part.to_string())).join(".");
        let signature =
            self.key.sign(&SystemRandom::new(), signed.as_bytes()).expect("there is randomness");
        format!("{signed}.{}", BASE64.encode(signature))
    }

    /// Writes a file that lasts as long as the provider.
    ///
    /// # Panics
    /// If there is no room.
    pub fn save(&self, name: &str, text: &str) -> PathBuf {
        let path = self.folder.path().join(name);
        fs::write(&path, text).expect("there is room");
        path
    }
}

impl Default for Provider {
    fn default() -> Self {
        Self::new()
    }
}
