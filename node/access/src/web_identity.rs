//! Tokens of an OpenID Connect provider, such as those of ServiceAccounts (RFC 7519), and the provider's keys (RFC 7517).
//!
//! The kind of the key decides the algorithm, never the token.

use aws_lc_rs::signature::{self, RsaPublicKeyComponents, UnparsedPublicKey};
use base64::Engine as _;
use base64::prelude::BASE64_URL_SAFE_NO_PAD as BASE64;
use serde::Deserialize;
use serde::de::DeserializeOwned;
use stator_catalog::Trust;
use stator_model::UnixMillis;

/// By so many seconds the clock of a provider may be ahead.
const SKEW: u64 = 60;

/// Why a token is not accepted.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Distrust {
    Malformed,
    Signature,
    Issuer,
    Audience,
    Expired,
    Subject,
}

#[derive(Deserialize)]
struct KeySet {
    keys: Vec<serde_json::Value>,
}

#[derive(Deserialize)]
#[serde(tag = "kty")]
enum PublicKey {
    #[serde(rename = "RSA")]
    Rsa { kid: Option<String>, n: String, e: String },
    #[serde(rename = "EC")]
    Curve { kid: Option<String>, crv: String, x: String, y: String },
}

#[derive(Deserialize)]
struct Header {
    alg: String,
    kid: Option<String>,
}

#[derive(Deserialize)]
struct Claims {
    iss: String,
    sub: String,
    aud: Audience,
    exp: u64,
    nbf: Option<u64>,
}

#[derive(Deserialize)]
#[serde(untagged)]
enum Audience {
    One(String),
    Several(Vec<String>),
}

/// Refuses a text that has no key that can be used.
///
/// # Errors
/// What is wrong with it.
pub fn check_key_set(text: &str) -> Result<(), &'static str> {
    let problem =
        r#"give a JSON Web Key Set with an RSA or EC key: {"keys": [{"kty": "RSA", ...}]}"#;
    public_keys(text).next().map(drop).ok_or(problem)
}

fn public_keys(text: &str) -> impl Iterator<Item = PublicKey> {
    let keys = serde_json::from_str(text).map(|set: KeySet| set.keys).unwrap_or_default();
    keys.into_iter().filter_map(|key| serde_json::from_value(key).ok())
}

/// The subject of a token that is trusted.
pub(crate) fn subject(token: &str, trust: &Trust, now: UnixMillis) -> Result<String, Distrust> {
    // A file may end in a line break.
    let (signed, signature) = token.trim().rsplit_once('.').ok_or(Distrust::Malformed)?;
    let (header, claims) = signed.split_once('.').ok_or(Distrust::Malformed)?;
    let (header, claims): (Header, Claims) =
        json(header).zip(json(claims)).ok_or(Distrust::Malformed)?;
    let signature = BASE64.decode(signature).map_err(|_| Distrust::Malformed)?;
    if !public_keys(&trust.keys)
        .any(|key| key.verify(&header, signed.as_bytes(), &signature).is_some())
    {
        return Err(Distrust::Signature);
    }
    let is_for_us = match &claims.aud {
        Audience::One(audience) => *audience == trust.audience,
        Audience::Several(all) => all.contains(&trust.audience),
    };
    let seconds = now.0 / 1000;
    let checks = [
        (claims.iss == trust.issuer, Distrust::Issuer),
        (is_for_us, Distrust::Audience),
        (
            seconds < claims.exp && claims.nbf.is_none_or(|from| from <= seconds + SKEW),
            Distrust::Expired,
        ),
        (trust.subjects.contains(&claims.sub), Distrust::Subject),
    ];
    checks.into_iter().find(|(holds, _)| !holds).map_or(Ok(claims.sub), |(_, why)| Err(why))
}

fn json<T: DeserializeOwned>(part: &str) -> Option<T> {
    serde_json::from_slice(&BASE64.decode(part).ok()?).ok()
}

impl PublicKey {
    fn verify(&self, header: &Header, signed: &[u8], signature: &[u8]) -> Option<()> {
        let bytes = |text: &str| BASE64.decode(text).ok();
        let (Self::Rsa { kid, .. } | Self::Curve { kid, .. }) = self;
        if kid.as_ref().zip(header.kid.as_ref()).is_some_and(|(own, named)| own != named) {
            return None;
        }
        match self {
            Self::Rsa { n, e, .. } => {
                let key = (header.alg == "RS256")
                    .then_some(RsaPublicKeyComponents { n: bytes(n)?, e: bytes(e)? })?;
                key.verify(&signature::RSA_PKCS1_2048_8192_SHA256, signed, signature).ok()
            }
            Self::Curve { crv, x, y, .. } => {
                let algorithm = match (&**crv, &*header.alg) {
                    ("P-256", "ES256") => &signature::ECDSA_P256_SHA256_FIXED,
                    ("P-384", "ES384") => &signature::ECDSA_P384_SHA384_FIXED,
                    ("P-521", "ES512") => &signature::ECDSA_P521_SHA512_FIXED,
                    _ => return None,
                };
                let point = [vec![4], bytes(x)?, bytes(y)?].concat();
                UnparsedPublicKey::new(algorithm, point).verify(signed, signature).ok()
            }
        }
    }
}
