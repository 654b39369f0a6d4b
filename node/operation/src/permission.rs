//! What a request needs permission for: its [`Demand`]s, each an action on a resource. docs/guides/permissions.md lists them.
//!
//! IMPORTANT: a request about items is judged against the very catalog that it is then validated against. Without its table no
//! partition key is known, and `ForAllValues` holds for no values.

mod control;
mod facts;
mod items;

use std::borrow::Cow;
use std::fmt;
use std::sync::{Arc, LazyLock};

use stator_catalog::Catalog;
use stator_model::TableDescription;
use stator_policy::{Key, Policy};
use stator_protocol::ApiError;

pub(crate) use self::facts::Facts;
pub(crate) use self::items::{returned, selected};
use crate::{Kind, ServiceInfo, resource_policy};

/// What decides the demands of one request.
pub trait Guard: Sync + fmt::Debug {
    /// Whether it has to see demands on items even where no resource has a policy.
    fn watches_items(&self) -> bool;

    /// # Errors
    /// AccessDeniedException, if the caller may not do this.
    fn check(&self, demand: &Demand<'_>) -> Result<(), ApiError>;

    /// Whether the same request may be answered again without it, after all that it has checked.
    fn allows_caching(&self) -> bool {
        true
    }

    /// Whether the policy of its caller keeps the demands that lists and restores had below feature level 14 (ADR 29).
    fn is_legacy(&self) -> bool {
        false
    }

    /// Its caller as a text, for an export or an import: only the job finds the objects that it needs permission for.
    fn requester(&self) -> Option<String> {
        None
    }
}

/// A resource. Those of this cluster have the name of their table first.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Resource<'a> {
    /// The action is about no resource.
    None,
    /// A table.
    Table(&'a str),
    /// An index, by its name.
    Index(&'a str, &'a str),
    /// A stream, by its label.
    Stream(&'a str, &'a str),
    /// A backup, an export or an import, by the end of its ARN.
    Other(&'a str, &'a str),
    /// A bucket, an object or a role, by its ARN.
    Foreign(&'a str),
}

/// One action on one resource.
pub struct Demand<'a> {
    /// Such as `dynamodb:GetItem`.
    pub action: &'static str,
    /// Whether it reads items, writes items, or is about tables.
    pub kind: Kind,
    /// What it is about.
    pub resource: Resource<'a>,
    /// The table of that, if there is one.
    pub table: Option<&'a Arc<TableDescription>>,
    /// Where this is.
    pub service: &'a ServiceInfo,
    facts: &'a Facts<'a>,
}

/// Puts demands to a guard.
#[derive(Clone, Copy)]
pub struct Judge<'a> {
    /// The tables that there are.
    pub catalog: &'a Catalog,
    /// Where this is.
    pub service: &'a ServiceInfo,
    /// What decides.
    pub guard: &'a dyn Guard,
}

impl<'a> Resource<'a> {
    /// The name of its table.
    pub const fn table(self) -> Option<&'a str> {
        match self {
            Self::None | Self::Foreign(_) => None,
            Self::Table(table)
            | Self::Index(table, _)
            | Self::Stream(table, _)
            | Self::Other(table, _) => Some(table),
        }
    }

    pub(crate) fn of_page(table: &'a str, index: Option<&'a str>) -> Self {
        index.map_or(Self::Table(table), |index| Self::Index(table, index))
    }

    /// That of an ARN with `:table/NAME/` in it.
    fn of_arn(arn: &'a str) -> Self {
        let parts = crate::table::Arn::parse(arn)
            .and_then(|arn| arn.resource.strip_prefix("table/")?.split_once('/'));
        parts.map_or(Self::None, |(table, rest)| Self::Other(table, rest))
    }
}

impl<'a> Demand<'a> {
    /// One that no request gives condition keys for.
    pub fn without_request(
        (action, kind): (&'static str, Kind),
        resource: Resource<'a>,
        table: Option<&'a Arc<TableDescription>>,
        service: &'a ServiceInfo,
    ) -> Self {
        static NO_FACTS: LazyLock<Facts<'static>> = LazyLock::new(Facts::default);
        Self { action, kind, resource, table, service, facts: &NO_FACTS }
    }

    /// The ARN of the resource, or `*`.
    pub fn arn(&self) -> String {
        self.service.arn(&match self.resource {
            Resource::None => return "*".to_owned(),
            Resource::Foreign(arn) => return arn.to_owned(),
            Resource::Table(table) => format!("table/{table}"),
            Resource::Index(table, index) => format!("table/{table}/index/{index}"),
            Resource::Stream(table, label) => format!("table/{table}/stream/{label}"),
            Resource::Other(table, rest) => format!("table/{table}/{rest}"),
        })
    }

    /// The resource policy that has a say.
    pub fn policy(&self) -> Option<&Policy> {
        let stream = match self.resource {
            _ if self.is_hypothetical() => return self.facts.proposed,
            Resource::None | Resource::Other(..) | Resource::Foreign(_) => return None,
            Resource::Table(_) | Resource::Index(..) => None,
            Resource::Stream(_, label) => Some(label),
        };
        let table = self.table?;
        table.settings.policies.document(resource_policy::attachment(table, stream)?)
    }

    /// Whether it asks what the caller could do once its new policy is attached.
    pub const fn is_hypothetical(&self) -> bool {
        self.facts.proposed.is_some()
    }

    /// The values of a condition key, as far as the request and its table give them.
    pub fn values(&self, key: &Key) -> Vec<Cow<'_, str>> {
        self.facts.values(key, self.table)
    }
}

/// Whether `may` holds for any action on the items of a table, or for a query of any of its indexes. The demands have no facts.
pub fn any_use(
    table: &Arc<TableDescription>,
    service: &ServiceInfo,
    may: impl Fn(&Demand<'_>) -> bool,
) -> bool {
    let query = ("dynamodb:Query", Kind::Read);
    let actions = [
        ("dynamodb:GetItem", Kind::Read),
        ("dynamodb:BatchGetItem", Kind::Read),
        ("dynamodb:Scan", Kind::Read),
        query,
        ("dynamodb:PutItem", Kind::Write),
        ("dynamodb:UpdateItem", Kind::Write),
        ("dynamodb:DeleteItem", Kind::Write),
        ("dynamodb:BatchWriteItem", Kind::Write),
    ];
    let local = table.local_indexes.iter().map(|index| &index.name);
    let indexes = local.chain(table.secondary_indexes().map(|index| &index.name));
    let search = ("dynamodb:SearchVectors", Kind::Read);
    let searches =
        table.vector_indexes().map(|(it, _)| (search, Resource::Index(&table.name, &it.name)));
    let on_table = actions.into_iter().map(|action| (action, Resource::Table(&table.name)));
    let mut all = on_table
        .chain(searches)
        .chain(indexes.map(|index| (query, Resource::Index(&table.name, index))));
    all.any(|(action, resource)| {
        may(&Demand::without_request(action, resource, Some(table), service))
    })
}

/// The table whose tags and policies count for a resource. That of a backup or a job is not whichever has its name now.
fn table_of<'a>(catalog: &'a Catalog, resource: Resource<'_>) -> Option<&'a Arc<TableDescription>> {
    let (name, rest) = match resource {
        Resource::Stream(name, label) => return crate::streams::table_of(catalog, name, label),
        Resource::Other(name, rest) => (name, rest),
        Resource::Table(name) | Resource::Index(name, _) => return catalog.table_by_name(name),
        Resource::None | Resource::Foreign(_) => return None,
    };
    let then = match rest.split_once('/')? {
        ("backup", id) => &catalog.backup(id.parse().ok()?)?.table,
        (_, id) => &catalog.job(id.parse().ok()?)?.table,
    };
    (then.name == name).then(|| catalog.named_table(&then.id).unwrap_or(then))
}

impl Judge<'_> {
    pub(crate) fn ask(
        self,
        (action, kind): (&'static str, Kind),
        resource: Resource<'_>,
        facts: &Facts<'_>,
    ) -> Result<(), ApiError> {
        let table = table_of(self.catalog, resource);
        self.guard.check(&Demand { action, kind, resource, table, service: self.service, facts })
    }
}
