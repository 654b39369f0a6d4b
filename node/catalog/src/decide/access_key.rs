//! Decisions about access keys.

use std::sync::Arc;

use crate::access_key::ACCESS_KEYS;
use crate::{AccessKeyCommand, Catalog, Change, Decision, Outcome, Refusal};

impl Catalog {
    pub(super) fn decide_access_key(
        &self,
        command: &AccessKeyCommand,
    ) -> Result<Decision, Refusal> {
        let level = self.meta().ok_or(Refusal::NotFormed)?.level;
        let change = match command {
            AccessKeyCommand::Put { key, .. } if level < key.grant.level() => {
                return Err(Refusal::LevelTooLow { level, needed: key.grant.level() });
            }
            AccessKeyCommand::Put { key, replaces } => match self.access_key(key.id.as_str()) {
                Some(known) if known == key => None,
                known if known != replaces.as_ref() => return Err(Refusal::AccessKeyChanged),
                None if self.access_keys().count() >= ACCESS_KEYS => {
                    return Err(Refusal::TooManyAccessKeys);
                }
                Some(_) | None => Some(Change::PutAccessKey(Arc::clone(key))),
            },
            AccessKeyCommand::Delete(id) => {
                self.access_key(id.as_str()).map(|_| Change::RemoveAccessKey(id.clone()))
            }
        };
        Ok(Decision { changes: Vec::from_iter(change), outcome: Outcome::Set })
    }
}

#[cfg(test)]
mod tests {
    use stator_model::UnixMillis;

    use super::super::testing::formed;
    use super::*;
    use crate::{AccessKey, AccessKeyId, Command, FeatureLevel, Secret};

    fn put(number: usize, secret: &str) -> AccessKeyCommand {
        let (id, secret) =
            (AccessKeyId::new(format!("access-key-{number:05}")), Secret::new(secret));
        AccessKeyCommand::Put {
            key: Arc::new(AccessKey::new(id.unwrap(), secret.unwrap())),
            replaces: None,
        }
    }

    /// How many changes it comes to, if it was made from this catalog.
    fn decide(catalog: &mut Catalog, mut command: AccessKeyCommand) -> Result<usize, Refusal> {
        if let AccessKeyCommand::Put { key, replaces } = &mut command {
            *replaces = catalog.access_key(key.id.as_str()).cloned();
        }
        let decision = catalog.decide(&Command::AccessKey(command), UnixMillis(1))?;
        decision.changes.iter().for_each(|change| catalog.apply(change));
        Ok(decision.changes.len())
    }

    #[test]
    fn keys_come_change_and_go_and_what_is_so_already_is_no_change() {
        let mut catalog = formed(FeatureLevel::ACCESS_KEYS);
        let secret = |catalog: &Catalog| {
            let key = catalog.access_key("access-key-00001");
            key.map(|key| key.secret.reveal().to_owned())
        };
        let delete = || AccessKeyCommand::Delete(AccessKeyId::new("access-key-00001").unwrap());
        assert_eq!(decide(&mut catalog, delete()), Ok(0));
        for (text, changes) in
            [("the first secret", 1), ("the first secret", 0), ("the other secret", 1)]
        {
            let text = text.replace(' ', "-");
            assert_eq!(decide(&mut catalog, put(1, &text)), Ok(changes));
            assert_eq!(secret(&catalog), Some(text));
        }
        assert_eq!(decide(&mut catalog, delete()), Ok(1));
        assert_eq!(secret(&catalog), None);
    }

    #[test]
    fn a_key_that_was_made_from_an_earlier_catalog_is_refused() {
        let mut catalog = formed(FeatureLevel::ACCESS_KEYS);
        let late = Command::AccessKey(put(1, "another-secret-of-it"));
        assert_eq!(decide(&mut catalog, put(1, "sixteen-letters!")), Ok(1));
        assert_eq!(catalog.decide(&late, UnixMillis(1)).err(), Some(Refusal::AccessKeyChanged));
    }

    #[test]
    fn there_is_a_most_of_them() {
        let mut catalog = formed(FeatureLevel::ACCESS_KEYS);
        for number in 0..ACCESS_KEYS {
            assert_eq!(decide(&mut catalog, put(number, "sixteen-letters!")), Ok(1));
        }
        let more = put(ACCESS_KEYS, "sixteen-letters!");
        assert_eq!(decide(&mut catalog, more), Err(Refusal::TooManyAccessKeys));
        assert_eq!(decide(&mut catalog, put(0, "another-secret-of-it")), Ok(1));
    }

    #[test]
    fn no_key_is_written_where_older_nodes_may_have_to_read_it() {
        let mut catalog = formed(FeatureLevel::NODES);
        let (level, needed) = (FeatureLevel::NODES, FeatureLevel::ACCESS_KEYS);
        let refused = Err(Refusal::LevelTooLow { level, needed });
        assert_eq!(decide(&mut catalog, put(1, "sixteen-letters!")), refused);
    }
}
