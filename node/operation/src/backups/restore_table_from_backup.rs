//! RestoreTableFromBackup: makes a new table from a backup ("RestoreTableFromBackup", API reference).

use serde::de::MapAccess;
use stator_protocol::{ApiError, JsonKind, Scope, Shape, read_members};

use super::arn::BackupReference;
use super::overrides::OverrideMembers;
use super::restore::{self, Input, SourceReference};
use crate::constraint::Violations;

#[derive(Default)]
struct Members {
    target: Option<String>,
    arn: Option<String>,
    overrides: OverrideMembers,
}

impl Shape for Members {
    fn mismatch(found: JsonKind) -> String {
        found.instead_of_structure("RestoreTableFromBackupInput")
    }

    fn from_object<'de, A: MapAccess<'de>>(object: A, scope: &Scope) -> Result<Self, A::Error> {
        let mut it = Self::default();
        read_members(object, scope, |name, member| match name {
            "TargetTableName" => member.set(&mut it.target),
            "BackupArn" => member.set(&mut it.arn),
            _ => it.overrides.read(name, member),
        })?;
        Ok(it)
    }
}

/// Reads and checks a body.
///
/// # Errors
/// SerializationException and ValidationException.
pub fn parse(body: &[u8]) -> Result<Input, ApiError> {
    let it: Members = stator_protocol::parse(body)?;
    let mut violations = Violations::new();
    let target = restore::target(&mut violations, it.target);
    BackupReference::check(&mut violations, "backupArn", it.arn.as_deref());
    let overrides = it.overrides.check(violations)?;
    let source = SourceReference::Backup(BackupReference::parse(it.arn)?);
    Ok(Input { source, target: target.expect("an absent target is a violation"), overrides })
}
