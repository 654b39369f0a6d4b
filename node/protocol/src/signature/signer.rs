//! Signs requests, as a client does.

use stator_model::UnixMillis;

use super::stamp::Stamp;
use super::{ALGORITHM, BodyHash, END, Received, SERVICE, Signed, SigningKey, TOKEN, to_digits};
use crate::Target;

/// An access key that signs requests to `POST /`.
pub struct Signer {
    id: String,
    secret: String,
    token: Option<String>,
    /// That of the last day, region and service. The secret never changes.
    key: Option<(String, SigningKey)>,
}

impl Signer {
    /// One with these credentials. Temporary ones have a token.
    pub const fn new(id: String, secret: String, token: Option<String>) -> Self {
        Self { id, secret, token, key: None }
    }

    /// The headers to add to a request with these headers, which are all signed. Their names are in lower case, each once.
    pub fn sign(
        &mut self,
        (headers, body): (&[(&str, &[u8])], &BodyHash),
        region: &str,
        now: UnixMillis,
    ) -> Vec<(&'static str, String)> {
        let date = Stamp::from(now).to_string();
        let mut added = vec![("x-amz-date", date.clone())];
        added.extend(self.token.clone().map(|token| (TOKEN, token)));
        let mut all: Vec<_> = headers.to_vec();
        all.extend(added.iter().map(|(name, value)| (*name, value.as_bytes())));
        all.sort_unstable();
        let names = all.iter().map(|(name, _)| *name).collect::<Vec<_>>().join(";");
        let request = Received { path: "/", query: None, headers: &all };
        let service = Target::other_service(request.text("x-amz-target")).unwrap_or(SERVICE);
        let scope = format!("{}/{region}/{service}/{END}", date.get(..8).unwrap_or_default());
        self.key.take_if(|(known, _)| *known != scope);
        let derive = || (scope.clone(), SigningKey::derive(&self.secret, &scope));
        let (_, key) = self.key.get_or_insert_with(derive);
        let signed = Signed {
            request,
            access_key: &self.id,
            token: None,
            date: &date,
            scope: &scope,
            headers: &names,
            signature: "",
        };
        let digits = signed.signature_by(key, body).map(to_digits);
        let signature: String = digits.into_iter().flatten().map(char::from).collect();
        let credential = format!("Credential={}/{scope}", self.id);
        let value =
            format!("{ALGORITHM} {credential}, SignedHeaders={names}, Signature={signature}");
        added.push(("authorization", value));
        added
    }
}
