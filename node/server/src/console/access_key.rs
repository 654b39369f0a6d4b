//! Access keys on the command line.
//!
//! A secret is read from standard input, or generated and printed once. It is never an argument: other users of the machine see arguments, and
//! the history of a shell keeps them.

use std::io::{self, Read};
use std::path::Path;
use std::process::ExitCode;

use serde::Serialize;
use stator_admin::api::{AccessKey, Grant, Trust};
use stator_admin::api::{AccessKeys, NewAccessKey, SecretKey};
use stator_catalog::{AccessKeyId, Secret};
use stator_model::UnixMillis;

use super::Console;
use super::error::Error;
use crate::cli::AccessKeyCommand;
use crate::cli::GrantOptions;
use crate::random;
use crate::{ACCOUNT, clock};

/// The most bytes that are read from standard input: a secret and the end of its line.
const INPUT_BYTES: u64 = 1024;

/// A generated key, for programs.
#[derive(Serialize)]
struct GeneratedKey<'a> {
    id: &'a str,
    secret: &'a str,
}

impl Console {
    pub(super) async fn access_key(&self, command: &AccessKeyCommand) -> Result<ExitCode, Error> {
        match command {
            AccessKeyCommand::List => {
                let keys = self.client.access_keys().await?;
                self.show(&keys, || words(&keys));
            }
            AccessKeyCommand::Put { id, secret_from_stdin, grant } => {
                let id = id.clone().unwrap_or_else(|| generate::<20>(IDS));
                let secret = if *secret_from_stdin { read()? } else { generate::<40>(SECRETS) };
                let grant =
                    (*grant != GrantOptions::default()).then(|| granted(grant)).transpose()?;
                self.put(
                    &AccessKeyId::new(id)?,
                    (&Secret::new(secret)?, *secret_from_stdin),
                    grant,
                )
                .await?;
            }
            AccessKeyCommand::Set { id, grant } => {
                let new = NewAccessKey { secret: None, grant: Some(granted(grant)?) };
                self.client.put_access_key(AccessKeyId::new(id)?.as_str(), &new).await?;
                let what =
                    if grant.policy.is_some() { "what its policy allows" } else { "everything" };
                self.done(|| format!("{id} may do {what} from now on"));
            }
            AccessKeyCommand::Role { id, issuer, audience, subject, keys, grant } => {
                let (issuer, audience, subjects) =
                    (issuer.clone(), audience.clone(), subject.clone());
                let trust = Some(Trust { issuer, audience, subjects, keys: text_of(keys)? });
                let new =
                    NewAccessKey { secret: None, grant: Some(Grant { trust, ..granted(grant)? }) };
                self.client.put_access_key(AccessKeyId::new(id)?.as_str(), &new).await?;
                self.done(|| {
                    format!(
                        "AWS_ROLE_ARN=arn:aws:iam::{ACCOUNT}:role/{}",
                        grant.name.as_ref().unwrap_or(id)
                    )
                });
            }
            AccessKeyCommand::Delete { id } => {
                let id = AccessKeyId::new(id)?;
                self.client.delete_access_key(id.as_str()).await?;
                self.done(|| format!("{id} is accepted no more"));
            }
        }
        Ok(ExitCode::SUCCESS)
    }

    async fn put(
        &self,
        id: &AccessKeyId,
        (secret, is_known): (&Secret, bool),
        grant: Option<Grant>,
    ) -> Result<(), Error> {
        let new = NewAccessKey { secret: Some(SecretKey(secret.reveal().to_owned())), grant };
        self.client.put_access_key(id.as_str(), &new).await?;
        if is_known {
            self.done(|| format!("{id} is accepted from now on"));
            return Ok(());
        }
        let (id, secret) = (id.as_str(), secret.reveal());
        // For a shell: export $(stator-node admin access-key put)
        let words = || format!("AWS_ACCESS_KEY_ID={id}\nAWS_SECRET_ACCESS_KEY={secret}");
        self.show(&GeneratedKey { id, secret }, words);
        Ok(())
    }
}

fn words(keys: &AccessKeys) -> String {
    let line = |AccessKey { id, grant }: &AccessKey| {
        let Some(grant) = grant else { return id.clone() };
        let kind = if grant.trust.is_some() { "role" } else { "user" };
        let rights = if grant.policy.is_some() { "has a policy" } else { "may do everything" };
        let end =
            grant.expires.map(|end| format!(", until {}", UnixMillis(end))).unwrap_or_default();
        format!("{id}  {kind}/{}, {rights}{end}", grant.name.as_ref().unwrap_or(id))
    };
    let ids: Vec<_> = keys.access_keys.iter().map(line).collect();
    if ids.is_empty() { "there are none: no client is answered".to_owned() } else { ids.join("\n") }
}

fn granted(options: &GrantOptions) -> Result<Grant, Error> {
    Ok(Grant {
        name: options.name.clone(),
        policy: options.policy.as_deref().map(text_of).transpose()?,
        tags: options.tag.iter().cloned().collect(),
        expires: options.expires_in.map(|seconds| clock::wall().0 + u64::from(seconds) * 1000),
        trust: None,
    })
}

fn text_of(file: &Path) -> Result<String, Error> {
    super::object_store::read(file).map(|text| text.trim_start_matches('\u{feff}').to_owned())
}

fn read() -> Result<String, Error> {
    let mut text = String::new();
    io::stdin().take(INPUT_BYTES).read_to_string(&mut text).map_err(Error::Input)?;
    Ok(text.trim_end_matches(['\r', '\n']).to_owned())
}

const IDS: &[u8; 32] = b"ABCDEFGHIJKLMNOPQRSTUVWXYZ234567";
const SECRETS: &[u8; 64] = b"ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";

/// Random characters of an alphabet. Its length divides 256, so that all are equally likely.
fn generate<const N: usize>(alphabet: &[u8]) -> String {
    let character = |byte: u8| alphabet.iter().cycle().nth(byte.into()).copied().map(char::from);
    random::secret::<N>().into_iter().filter_map(character).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn generated_keys_are_valid() {
        for _ in 0..100 {
            let (id, secret) = (generate::<20>(IDS), generate::<40>(SECRETS));
            assert_eq!((id.len(), secret.len()), (20, 40));
            assert!(AccessKeyId::new(id).is_ok() && Secret::new(secret).is_ok());
        }
    }
}
