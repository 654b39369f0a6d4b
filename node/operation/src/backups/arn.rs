//! The ARN of a backup: `arn:aws:dynamodb:REGION:ACCOUNT:table/NAME/backup/ID`.

use std::marker::PhantomData;
use std::sync::Arc;

use serde::de::MapAccess;
use stator_catalog::Catalog;
use stator_model::limits::{NAME_CHARS, NAME_CHARS_LEAST};
use stator_model::{Backup, BackupId};
use stator_protocol::{ApiError, JsonKind, Scope, Shape, parse, read_members};

use super::invalid_request;
use crate::ServiceInfo;
use crate::constraint::Violations;
use crate::only_table::Named;
use crate::table::{ARN_CHARS, Arn, SERVICE};

/// Characters of the ARN of a backup, at least.
const ARN_CHARS_LEAST: usize = 37;

impl ServiceInfo {
    /// The ARN of a backup of the table of this name.
    pub fn backup_arn(&self, table: &str, id: BackupId) -> String {
        self.arn(&format!("table/{table}/backup/{id}"))
    }
}

/// A backup as a request names it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct BackupReference {
    given: Arc<str>,
    id: BackupId,
}

impl BackupReference {
    /// Notes the constraints of the model that the ARN at this path does not meet.
    pub(super) fn check(violations: &mut Violations, path: &str, given: Option<&str>) {
        if let Some(given) = given {
            violations.length(path, given, ARN_CHARS_LEAST, ARN_CHARS);
        }
    }

    /// The backup that an ARN names.
    ///
    /// # Errors
    /// ValidationException if there is no ARN, or it is not that of a backup.
    pub(super) fn parse(given: Option<String>) -> Result<Self, ApiError> {
        let invalid = || ApiError::validation("Invalid Backup ARN");
        let given = given.ok_or_else(invalid)?;
        let parts = Arn::parse(&given).filter(|arn| arn.service == SERVICE).and_then(|arn| {
            let (table, id) = arn.resource.strip_prefix("table/")?.split_once("/backup/")?;
            Some((table, id.parse().ok()?))
        });
        let (table, id) = parts.ok_or_else(|| invalid_request("BackupArn is not valid"))?;
        let mut violations = Violations::new();
        violations.length("", table, NAME_CHARS_LEAST, NAME_CHARS);
        violations.name_pattern("", table);
        violations.or_ok(Self { given: given.into(), id }).map_err(|_| invalid())
    }

    /// What the request said; errors echo it.
    pub(crate) fn given(&self) -> &str {
        &self.given
    }

    pub(super) const fn id(&self) -> BackupId {
        self.id
    }

    /// Whether it names the region of this cluster.
    ///
    /// # Errors
    /// AccessDeniedException for the backup of another account.
    pub(super) fn is_local(&self, service: &ServiceInfo) -> Result<bool, ApiError> {
        let arn = Arn::parse(&self.given).filter(|arn| service.has_account(arn.account));
        Ok(arn.ok_or_else(ApiError::access_denied)?.region == service.region)
    }

    /// The backup, whatever its state.
    ///
    /// # Errors
    /// BackupNotFoundException, or AccessDeniedException for the backup of another account.
    pub(super) fn find<'a>(
        &self,
        catalog: &'a Catalog,
        service: &ServiceInfo,
    ) -> Result<&'a Arc<Backup>, ApiError> {
        self.is_local(service)?;
        let is_named = |it: &&Arc<Backup>| {
            service.is_same_arn(&self.given, &service.backup_arn(&it.table.name, it.id))
        };
        catalog.backup(self.id).filter(is_named).ok_or_else(|| self.not_found())
    }

    pub(super) fn not_found(&self) -> ApiError {
        ApiError::backup_not_found(&self.given)
    }
}

/// A body that names a backup and says nothing else, as it was read.
struct Members<N> {
    arn: Option<String>,
    of: PhantomData<N>,
}

impl<N: Named> Shape for Members<N> {
    fn mismatch(found: JsonKind) -> String {
        found.instead_of_structure(N::INPUT)
    }

    fn from_object<'de, A: MapAccess<'de>>(object: A, scope: &Scope) -> Result<Self, A::Error> {
        let mut arn = None;
        read_members(object, scope, |name, member| match name {
            "BackupArn" => member.set(&mut arn),
            _ => member.ignore(),
        })?;
        Ok(Self { arn, of: PhantomData })
    }
}

/// The backup that a body names.
///
/// # Errors
/// SerializationException and ValidationException.
pub(super) fn only_backup<N: Named>(body: &[u8]) -> Result<BackupReference, ApiError> {
    let it: Members<N> = parse(body)?;
    let mut violations = Violations::new();
    BackupReference::check(&mut violations, "backupArn", it.arn.as_deref());
    violations.finish()?;
    BackupReference::parse(it.arn)
}
