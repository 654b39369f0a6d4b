//! A change of some fields of an access key or a role.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::{Grant, SecretKey, Trust};

/// What is absent keeps its value. It makes the key or the role if there is none.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
#[expect(missing_docs, reason = "the fields are those of a grant, its trust and its assumers")]
pub struct KeyChange {
    pub secret: Option<SecretKey>,
    pub name: Option<String>,
    pub policy: Option<String>,
    /// The key may do everything from now on.
    pub remove_policy: bool,
    /// They are added to the others.
    pub tags: BTreeMap<String, String>,
    pub remove_tags: Vec<String>,
    pub expires: Option<u64>,
    /// The key is accepted for ever.
    pub remove_expiry: bool,
    pub issuer: Option<String>,
    pub audience: Option<String>,
    pub subjects: Option<Vec<String>>,
    pub keys: Option<String>,
    pub assumable_by: Option<Vec<String>>,
    pub session_tags: Option<Vec<String>>,
}

impl KeyChange {
    /// The grant after it. Its values are yet to be checked.
    ///
    /// # Errors
    /// If it contradicts itself, or removes a tag that is not there.
    pub fn applied_to(self, mut grant: Grant) -> Result<Grant, String> {
        if (self.remove_policy && self.policy.is_some())
            || (self.remove_expiry && self.expires.is_some())
        {
            return Err("a policy or an expiry is either given or removed".to_owned());
        }
        for tag in &self.remove_tags {
            grant.tags.remove(tag).ok_or_else(|| format!("it has no tag {tag:?}"))?;
        }
        grant.tags.extend(self.tags);
        grant.name = self.name.or(grant.name);
        grant.policy = self.policy.or(grant.policy).filter(|_| !self.remove_policy);
        grant.expires = self.expires.or(grant.expires).filter(|_| !self.remove_expiry);
        let known = grant.trust.unwrap_or_default();
        let trust = Trust {
            issuer: self.issuer.unwrap_or(known.issuer),
            audience: self.audience.unwrap_or(known.audience),
            subjects: self.subjects.unwrap_or(known.subjects),
            keys: self.keys.unwrap_or(known.keys),
        };
        grant.trust = Some(trust).filter(|it| *it != Trust::default());
        if let Some(names) = self.assumable_by {
            grant.assumers.get_or_insert_default().names = names;
        }
        if let Some(tags) = self.session_tags {
            grant.assumers.get_or_insert_default().session_tags = tags;
        }
        Ok(grant)
    }
}
