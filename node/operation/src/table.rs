//! How requests name tables, and where this cluster is in AWS's words.

use std::sync::Arc;

use stator_catalog::Catalog;
use stator_model::limits::{NAME_CHARS, NAME_CHARS_LEAST};
use stator_model::{TableDescription, TableStatus};
use stator_policy::{DEFAULT_ACCOUNT, in_default_account, is_account};
use stator_protocol::ApiError;

use crate::TableKeys;
use crate::constraint::{Violations, invalid};

/// Characters of an ARN.
pub(crate) const ARN_CHARS: usize = 1024;

/// What replies and rules depend on that is the same for all requests.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ServiceInfo {
    /// The region that ARNs name.
    pub region: String,
    /// The account that ARNs name: 12 digits.
    pub account: String,
    /// The keys that `SSESpecification` may name.
    pub keys: TableKeys,
}

impl ServiceInfo {
    /// The ARN that ends like this: `table/music/index/by-artist`.
    pub fn arn(&self, resource: &str) -> String {
        format!("arn:aws:dynamodb:{}:{}:{resource}", self.region, self.account)
    }

    /// The ARN of a table.
    pub fn table_arn(&self, name: &str) -> String {
        self.arn(&format!("table/{name}"))
    }

    /// Whether requests may name this cluster by an account: its own, or the default one.
    pub fn has_account(&self, account: &str) -> bool {
        account == self.account || account == DEFAULT_ACCOUNT
    }

    /// Whether an ARN of a request is `own`, in either of these accounts.
    pub(crate) fn is_same_arn(&self, given: &str, own: &str) -> bool {
        given == own || in_default_account(own, &self.account).is_some_and(|it| it == given)
    }
}

/// A table as a request names it: by its name or by its ARN.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TableReference {
    given: Arc<str>,
    /// Where the name begins in `given`; 0 unless it is an ARN.
    name_at: usize,
    by: By,
}

/// Which operation names a table. The service checks names in several ways.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum By {
    /// One on items.
    Items,
    /// UpdateItem.
    Update,
    /// One on tables.
    Tables,
}

impl TableReference {
    /// The table that an operation on items names.
    ///
    /// # Errors
    /// A ValidationException with nothing but what is wrong with the name.
    pub(crate) fn of_items(given: Option<String>) -> Result<Self, ApiError> {
        Self::required(given, By::Items)
    }

    /// The same for UpdateItem.
    ///
    /// # Errors
    /// As [`of_items`](Self::of_items).
    pub(crate) fn of_update(given: Option<String>) -> Result<Self, ApiError> {
        Self::required(given, By::Update)
    }

    fn required(given: Option<String>, by: By) -> Result<Self, ApiError> {
        let mut violations = Violations::new();
        let given = violations.required("tableName", given);
        violations.finish()?;
        Self::parse(given.expect("an absent name is a violation"), by)
            .map_err(Violations::into_error)
    }

    /// The table that an operation on items names, where what is wrong with the name is reported together with what is
    /// wrong with other members; `None` if that was noted.
    ///
    /// # Errors
    /// ValidationException if there is no name, or an empty one.
    pub(crate) fn among_members(
        given: Option<String>,
        violations: &mut Violations,
    ) -> Result<Option<Self>, ApiError> {
        if given.as_ref().is_none_or(String::is_empty) {
            return Self::of_items(given).map(Some);
        }
        let parsed = given.map(|given| Self::parse(given, By::Items)).transpose();
        Ok(parsed.unwrap_or_else(|wrong| {
            violations.append(wrong);
            None
        }))
    }

    /// The table that an action of a transaction names; `None` if it was noted that it is none.
    pub(crate) fn of_action(given: Option<String>, violations: &mut Violations) -> Option<Self> {
        let given = violations.required("tableName", given)?;
        if given.is_empty() {
            violations.length("tableName", &given, 1, NAME_CHARS);
            return None;
        }
        Self::parse(given, By::Items).map_err(|wrong| violations.append(wrong)).ok()
    }

    /// The table that an operation on tables names.
    ///
    /// # Errors
    /// A ValidationException with nothing but what is wrong with the name.
    pub(crate) fn of_tables(given: Option<String>) -> Result<Self, ApiError> {
        let given = given.ok_or_else(|| {
            ApiError::validation(
                "The parameter 'TableName' is required but was not present in the request",
            )
        })?;
        Self::parse(given, By::Tables).map_err(Violations::into_error)
    }

    /// The tables that a batch names in the map `requestItems`, with what is asked of them. If there is a wrong name,
    /// the map is `shown`.
    ///
    /// # Errors
    /// That some of them are no names.
    pub(crate) fn of_batch<T>(
        tables: Vec<(String, T)>,
        shown: impl FnOnce() -> String,
    ) -> Result<Vec<(Self, T)>, Violations> {
        let parsed =
            tables.into_iter().map(|(name, asked)| Ok((Self::parse(name, By::Items)?, asked)));
        parsed.collect::<Result<_, Violations>>().map_err(|_| {
            Violations::one(format!(
                "Value '{}' at 'requestItems' failed to satisfy constraint: Map keys must satisfy \
                 constraint: [Member must have length less than or equal to {NAME_CHARS}, Member must \
                 have length greater than or equal to {NAME_CHARS_LEAST}, Member must satisfy regular \
                 expression pattern: [a-zA-Z0-9_.-]+]",
                shown()
            ))
        })
    }

    /// The table that `ResourceArn` names.
    ///
    /// # Errors
    /// AccessDeniedException for what is no ARN of this service, ValidationException for that of something else than a table or
    /// stream.
    pub(crate) fn of_resource(given: String) -> Result<Self, ApiError> {
        if !given.starts_with("arn:") {
            return Err(invalid(format!("ARNs must start with 'arn:': {given}")));
        }
        let arn = Arn::parse(&given).filter(|arn| arn.service == SERVICE);
        let resource = arn.ok_or_else(ApiError::access_denied)?.resource;
        let kind = resource.split('/').nth(2).unwrap_or("stream");
        match resource.strip_prefix("table/") {
            Some(name) if kind == "stream" => {
                let name_at = given.len() - name.len();
                Ok(Self { given: given.into(), name_at, by: By::Tables })
            }
            Some(_) if kind == "index" => Err(invalid(format!(
                "Invalid resource arn provided, only table or stream is accepted. Provided resource arn: \
                 {given}"
            ))),
            Some(_) | None => {
                Err(invalid(format!("Provided Arn is not a DynamoDB resource arn: {given}")))
            }
        }
    }

    /// The error of a request without its `ResourceArn`.
    pub(crate) fn no_resource() -> ApiError {
        ApiError::validation("Invalid TableArn")
    }

    /// The name of a table of this cluster, named by its ARN.
    ///
    /// # Errors
    /// AccessDeniedException for the table of another account, ValidationException for one of another
    /// region.
    pub(crate) fn resource_name(&self, service: &ServiceInfo) -> Result<&str, ApiError> {
        self.name_if_local(service)?.ok_or_else(|| {
            let given = &self.given;
            ApiError::validation(format!(
                "Invalid TableArn: Invalid ResourceArn provided as input {given}"
            ))
        })
    }

    /// The violations are all of the name.
    fn parse(given: String, by: By) -> Result<Self, Violations> {
        let name_at = match given.starts_with("arn:") {
            true => name_in_arn(&given, by)?,
            false => {
                check_name(&given, by)?;
                0
            }
        };
        Ok(Self { given: given.into(), name_at, by })
    }

    /// What the request said; answers echo it.
    pub fn given(&self) -> &Arc<str> {
        &self.given
    }

    /// The table's name.
    pub fn name(&self) -> &str {
        self.given.get(self.name_at..).unwrap_or("")
    }

    /// The name of a table of this cluster.
    ///
    /// # Errors
    /// AccessDeniedException for the table of another account, ValidationException for one of another region.
    pub fn local_name(&self, service: &ServiceInfo) -> Result<&str, ApiError> {
        let elsewhere = || invalid_part("AWS region", &self.given, self.by).into_error();
        self.name_if_local(service)?.ok_or_else(elsewhere)
    }

    /// The same for operations that have their own error for another region.
    ///
    /// # Errors
    /// AccessDeniedException for the table of another account.
    pub(crate) fn name_if_local(&self, service: &ServiceInfo) -> Result<Option<&str>, ApiError> {
        if self.name_at == 0 {
            return Ok(Some(self.name()));
        }
        if Arn::parse(&self.given).is_none_or(|arn| !service.has_account(arn.account)) {
            return Err(ApiError::access_denied());
        }
        Ok(service.is_same_arn(&self.given, &service.table_arn(self.name())).then(|| self.name()))
    }
}

/// Operations on items count characters and report one error, those on tables count UTF-16 units and report all.
fn check_name(name: &str, by: By) -> Result<(), Violations> {
    let mut violations = Violations::new();
    let path = "tableName";
    match by {
        By::Items | By::Update if name.is_empty() => {
            violations.add_unshown("TableName", "have length greater than or equal to 1");
        }
        By::Items => {
            violations.length(path, name, NAME_CHARS_LEAST, NAME_CHARS);
            if violations.is_empty() {
                violations.name_pattern(path, name);
            }
        }
        By::Update => {
            violations.name_pattern(path, name);
            violations.length(path, name, NAME_CHARS_LEAST, NAME_CHARS);
        }
        By::Tables if name.is_empty() => violations.length(path, name, 1, NAME_CHARS),
        By::Tables => {
            let units = name.encode_utf16().count();
            violations.counted(path, (name, units), NAME_CHARS_LEAST, NAME_CHARS);
            violations.name_pattern(path, name);
        }
    }
    violations.or_ok(())
}

/// `arn:<partition>:<service>:<region>:<account>:<resource>`, taken apart.
pub(crate) struct Arn<'a> {
    pub(crate) service: &'a str,
    pub(crate) region: &'a str,
    pub(crate) account: &'a str,
    pub(crate) resource: &'a str,
}

/// The service that ARNs name.
pub(crate) const SERVICE: &str = "dynamodb";

impl<'a> Arn<'a> {
    pub(crate) fn parse(text: &'a str) -> Option<Self> {
        let parts: Vec<&str> = text.splitn(6, ':').collect();
        match parts.as_slice() {
            ["arn", partition, service, region, account, resource] if !partition.is_empty() => {
                Some(Self { service, region, account, resource })
            }
            _ => None,
        }
    }
}

/// Where the table's name begins in an ARN.
fn name_in_arn(given: &str, by: By) -> Result<usize, Violations> {
    let mut violations = Violations::new();
    violations.length("tableName", given, 1, ARN_CHARS);
    violations.or_ok(())?;
    let refused = |why: &str| Err(unsatisfied(given, why));
    let arn = Arn::parse(given).filter(|arn| !arn.service.is_empty());
    let named = arn.and_then(|arn| Some((arn.resource.split_once('/')?, arn)));
    let is_name = |name: &str| {
        !name.contains('/') && (NAME_CHARS_LEAST..=NAME_CHARS).contains(&name.chars().count())
    };
    let Some(((kind, name), arn)) = named.filter(|((_, name), _)| is_name(name)) else {
        return refused(&format!(
            "Valid ARN format is 'arn:<awsPartition>:<vendor>:<region>:<subscriber>:resourceType/\
             resourceName', where Resource name must have length less than or equal to {NAME_CHARS}, \
             Resource name must have length greater than or equal to {NAME_CHARS_LEAST}, Resource name must \
             satisfy regular expression pattern: [a-zA-Z0-9_.-]+"
        ));
    };
    let is_region = |region: &str| {
        let may_stand =
            |byte: u8| byte.is_ascii_lowercase() || byte.is_ascii_digit() || byte == b'-';
        !region.is_empty() && region.bytes().all(may_stand)
    };
    let wrong = [
        ("vendor code", arn.service == SERVICE),
        ("AWS region", is_region(arn.region)),
        ("resource type", kind == "table"),
    ];
    if let Some((what, _)) = wrong.into_iter().find(|(_, is_right)| !is_right) {
        return Err(invalid_part(what, given, by));
    }
    let mut violations = Violations::new();
    violations.name_pattern("tableName", name);
    if !violations.is_empty() {
        return refused(
            "Table name of ARN must satisfy regular expression pattern: [a-zA-Z0-9_.-]+",
        );
    }
    if !is_account(arn.account) {
        return refused("Invalid subscriber ID");
    }
    Ok(given.len() - name.len())
}

fn invalid_part(what: &str, arn: &str, by: By) -> Violations {
    match by {
        By::Items | By::Update => unsatisfied(arn, &format!("Invalid {what}")),
        By::Tables => Violations::one(format!("Invalid {what} in '{arn}'")),
    }
}

fn unsatisfied(arn: &str, why: &str) -> Violations {
    Violations::one(format!("Value '{arn}' at 'tableName' failed to satisfy constraint: {why}"))
}

/// The table that an operation on items means, if it serves. A table that is being created or deleted
/// is not found.
///
/// # Errors
/// ResourceNotFoundException, and those of [`TableReference::local_name`].
pub(crate) fn serving<'a>(
    catalog: &'a Catalog,
    service: &ServiceInfo,
    reference: &TableReference,
) -> Result<&'a Arc<TableDescription>, ApiError> {
    catalog
        .table_by_name(reference.local_name(service)?)
        .filter(|table| matches!(table.status, TableStatus::Active | TableStatus::Updating))
        .ok_or_else(ApiError::table_not_found)
}

/// The table of this name, unless it is being restored or imported: until that is done, only DescribeTable finds it.
pub(crate) fn loaded<'a>(catalog: &'a Catalog, name: &str) -> Option<&'a Arc<TableDescription>> {
    catalog.table_by_name(name).filter(|table| table.loading.is_none())
}
