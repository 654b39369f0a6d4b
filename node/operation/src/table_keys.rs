//! What `KMSMasterKeyId` means here: the keys that the nodes are configured with stand for those of KMS.

use stator_model::{Encryption, HashSecret, TableId};
use stator_protocol::ApiError;

use crate::ServiceInfo;
use crate::table::Arn;

/// The key that the service manages.
const MANAGED: &str = "alias/aws/dynamodb";

/// The keys that `SSESpecification` may name.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum TableKeys {
    /// None: the nodes do not encrypt.
    #[default]
    None,
    /// Any, and nothing is encrypted: `dev` only shows it.
    Any,
    /// These. The first is for tables that name none.
    Named(Vec<String>),
}

impl TableKeys {
    /// The name of the key that a table is to be under; `None` if there is no such key.
    pub fn name_of(&self, encryption: &Encryption) -> Option<&str> {
        let Self::Named(names) = self else { return None };
        let given = match encryption {
            Encryption::Default | Encryption::Kms { key: None } => MANAGED,
            Encryption::Kms { key: Some(key) } => {
                Arn::parse(key).map_or(&**key, |arn| arn.resource)
            }
        };
        let id = given.strip_prefix("key/").unwrap_or(given);
        let is_meant = |name: &&String| match given.strip_prefix("alias/") {
            Some(alias) => given == MANAGED || alias == *name,
            None => id == *name || id == id_of_alias(name).to_string() || id == managed_id(),
        };
        names.iter().find(is_meant).map(String::as_str)
    }

    /// Whether a table can be encrypted so.
    ///
    /// # Errors
    /// Why not, and what to do.
    pub fn check(&self, encryption: &Encryption) -> Result<(), String> {
        match (self, encryption) {
            (Self::None, Encryption::Kms { .. }) => {
                Err("the nodes of this cluster do not encrypt: they need keys in `encryption`"
                    .to_owned())
            }
            (Self::Named(names), Encryption::Kms { key: Some(key) })
                if self.name_of(encryption).is_none() =>
            {
                Err(format!(
                    "Key '{key}' does not exist: the nodes have alias/{}",
                    names.join(", alias/")
                ))
            }
            (Self::None | Self::Any | Self::Named(_), _) => Ok(()),
        }
    }

    /// The same for a request.
    pub(crate) fn allow(&self, encryption: Option<&Encryption>) -> Result<(), ApiError> {
        let checked = encryption.map_or(Ok(()), |encryption| self.check(encryption));
        checked.map_err(|why| {
            ApiError::validation(format!("KMS validation error: SSESpecification: {why}"))
        })
    }
}

impl ServiceInfo {
    /// The ARN of the key that `KMSMasterKeyId` means; of the one that the service manages if there is none.
    pub fn kms_key_arn(&self, key: Option<&str>) -> String {
        let key = key.unwrap_or(MANAGED);
        if key.starts_with("arn:") {
            return key.to_owned();
        }
        let id = match key.strip_prefix("alias/") {
            // Of an alias, the service shows the key behind it. There is none here: the name gives it an id.
            Some(alias) => id_of_alias(alias).to_string(),
            None => key.to_owned(),
        };
        format!("arn:aws:kms:{}:{}:key/{id}", self.region, self.account)
    }
}

fn managed_id() -> String {
    id_of_alias(MANAGED.trim_start_matches("alias/")).to_string()
}

/// An id that is always the same for an alias.
fn id_of_alias(alias: &str) -> TableId {
    let half = |secret| HashSecret::from_bytes([secret; 16]).hash(alias.as_bytes()).0.to_be_bytes();
    let mut id = [0; 16];
    id.iter_mut().zip(half(0).into_iter().chain(half(1))).for_each(|(to, from)| *to = from);
    TableId::from_random(id)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_key_is_found_by_its_alias_its_name_and_the_arn_that_is_shown() {
        let keys = TableKeys::Named(vec!["cluster".to_owned(), "pay".to_owned()]);
        let service = ServiceInfo { region: "r".to_owned(), account: "0".repeat(12), keys };
        let name = |key: &str| service.keys.name_of(&Encryption::Kms { key: Some(key.to_owned()) });
        for given in ["alias/pay", "pay", "arn:aws:kms:r:000000000000:alias/pay"] {
            assert_eq!(name(given), Some("pay"), "{given}");
            assert_eq!(name(&service.kms_key_arn(Some(given))), Some("pay"), "{given}");
        }
        assert_eq!(name(&service.kms_key_arn(None)), Some("cluster"));
        assert_eq!(service.keys.name_of(&Encryption::Default), Some("cluster"));
        assert_eq!(name("alias/other"), None);
    }
}
