//! UpdateContributorInsights, DescribeContributorInsights and ListContributorInsights (API reference).
//!
//! A change takes effect at once, so only its own answer says ENABLING or DISABLING.

use serde::de::MapAccess;
use stator_catalog::{Catalog, Command, Refusal};
use stator_model::insights::{InsightsMode, InsightsSetting, InsightsUpdate};
use stator_model::{TableDescription, TableUpdate};
use stator_protocol::{ApiError, JsonKind, JsonWriter, Scope, Shape, parse, read_members};

use crate::constraint::Violations;
use crate::options::Choice;
use crate::permission::Resource;
use crate::table::loaded;
use crate::{Reply, ServiceInfo, TableReference, refusal};

/// Summaries on a page, at most and unless the request says less.
const PAGE: u8 = 100;

/// The body of any of the three, as it was read.
#[derive(Default)]
struct Members {
    table: Option<String>,
    index: Option<String>,
    action: Option<String>,
    mode: Option<String>,
    most: Option<i64>,
    token: Option<String>,
}

impl Shape for Members {
    fn mismatch(found: JsonKind) -> String {
        found.instead_of_structure("Request")
    }

    fn from_object<'de, A: MapAccess<'de>>(object: A, scope: &Scope) -> Result<Self, A::Error> {
        let mut it = Self::default();
        read_members(object, scope, |name, member| match name {
            "TableName" => member.set(&mut it.table),
            "IndexName" => member.set(&mut it.index),
            "ContributorInsightsAction" => member.set(&mut it.action),
            "ContributorInsightsMode" => member.set(&mut it.mode),
            "MaxResults" => member.set(&mut it.most),
            "NextToken" => member.set(&mut it.token),
            _ => member.ignore(),
        })?;
        Ok(it)
    }
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Action {
    Enable,
    Disable,
}

impl Choice for Action {
    const WORDS: &'static [(&'static str, Self)] =
        &[("ENABLE", Self::Enable), ("DISABLE", Self::Disable)];
}

impl Choice for InsightsMode {
    const WORDS: &'static [(&'static str, Self)] = &[
        (Self::AccessedAndThrottled.name(), Self::AccessedAndThrottled),
        (Self::Throttled.name(), Self::Throttled),
    ];
}

/// A table or a global index: all that DescribeContributorInsights takes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Subject {
    pub(crate) table: TableReference,
    index: Option<String>,
}

impl Subject {
    pub(crate) fn parse(body: &[u8]) -> Result<Self, ApiError> {
        Self::of(parse(body)?, Violations::new())
    }

    fn of(members: Members, mut violations: Violations) -> Result<Self, ApiError> {
        let table = TableReference::of_tables(members.table)?;
        let index = violations.name("indexName", members.index);
        violations.finish()?;
        Ok(Self { table, index })
    }

    /// What it needs permission for.
    pub(crate) fn resource(&self) -> Resource<'_> {
        Resource::of_page(self.table.name(), self.index.as_deref())
    }

    /// The table, and whether the subject has a sort key.
    fn find<'a>(
        &self,
        catalog: &'a Catalog,
        service: &ServiceInfo,
    ) -> Result<(&'a TableDescription, bool), ApiError> {
        let table = existing(&self.table, catalog, service)?;
        let Some(name) = &self.index else { return Ok((table, table.key_schema.sort.is_some())) };
        let index = table.secondary_indexes().find(|it| it.name == *name);
        let index = index.ok_or_else(|| ApiError::index_not_found(name, &table.name))?;
        Ok((table, !index.key_schema.sort.is_empty()))
    }

    pub(crate) fn describe(
        &self,
        catalog: &Catalog,
        service: &ServiceInfo,
    ) -> Result<Reply, ApiError> {
        let ((table, has_sort_key), index) = (self.find(catalog, service)?, self.index.as_deref());
        let setting = table.settings.insights.of(index);
        let enabled = setting.filter(|it| it.is_enabled);
        Ok(Reply::object(|body| {
            write_summary(body, table, index, enabled.map_or("DISABLED", |_| "ENABLED"));
            setting.inspect(|it| body.member("LastUpdateDateTime").timestamp(it.changed));
            if let Some(setting) = enabled {
                let names: Vec<_> = std::iter::once(&*table.name).chain(index).collect();
                let rules = rules(&names.join("-"), setting, has_sort_key);
                body.member("ContributorInsightsRuleList")
                    .array(|list| rules.iter().for_each(|rule| list.text(rule)));
            }
        }))
    }
}

/// The names that CloudWatch has for the rankings.
fn rules(resource: &str, setting: &InsightsSetting, has_sort_key: bool) -> Vec<String> {
    let kinds: &[&str] = match (setting.mode, has_sort_key) {
        (InsightsMode::AccessedAndThrottled, true) => &["PKC", "SKC", "PKT", "SKT"],
        (InsightsMode::AccessedAndThrottled, false) => &["PKC", "PKT"],
        (InsightsMode::Throttled, true) => &["PKT", "SKT"],
        (InsightsMode::Throttled, false) => &["PKT"],
    };
    let rule =
        |kind| format!("DynamoDBContributorInsights-{kind}-{resource}-{}", setting.changed.0);
    kinds.iter().map(rule).collect()
}

/// An UpdateContributorInsights request, checked.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Update {
    pub(crate) subject: Subject,
    /// `None` disables.
    mode: Option<InsightsMode>,
}

impl Update {
    pub(crate) fn parse(body: &[u8]) -> Result<Self, ApiError> {
        let (it, mut violations): (Members, _) = (parse(body)?, Violations::new());
        let action = violations.required("contributorInsightsAction", it.action.as_deref());
        let action = violations.choice("contributorInsightsAction", action);
        let mode = violations.choice("contributorInsightsMode", it.mode.as_deref());
        let mode = (action == Some(Action::Enable)).then(|| mode.unwrap_or_default());
        Ok(Self { subject: Subject::of(it, violations)?, mode })
    }

    pub(crate) fn validate(
        &self,
        catalog: &Catalog,
        service: &ServiceInfo,
    ) -> Result<Command, ApiError> {
        let name = self.subject.find(catalog, service)?.0.name.clone();
        let insights = Some(InsightsUpdate::Set(self.subject.index.clone(), self.mode));
        let update = TableUpdate { insights, ..TableUpdate::default() };
        Ok(Command::update_table(name, update))
    }

    pub(crate) fn refused(refusal: &Refusal) -> ApiError {
        if let Refusal::TableInUse { .. } = refusal {
            return ApiError::validation(
                "Table or Index is not in a valid state to update Key Access Insights: TableStatus must be \
                 ACTIVE to enable ContributorInsights.",
            );
        }
        refusal::error(refusal)
    }

    pub(crate) fn reply(&self, table: &TableDescription) -> Reply {
        let status = self.mode.map_or("DISABLING", |_| "ENABLING");
        Reply::object(|body| write_summary(body, table, self.subject.index.as_deref(), status))
    }
}

/// A ListContributorInsights request, checked.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct List {
    table: Option<TableReference>,
    /// The last table and index of the page before. A token has a slash between them.
    after: (String, String),
    most: usize,
}

impl List {
    pub(crate) fn parse(body: &[u8]) -> Result<Self, ApiError> {
        let (it, mut violations): (Members, _) = (parse(body)?, Violations::new());
        let table = it.table.map(|table| TableReference::of_tables(Some(table))).transpose()?;
        violations.at_most("maxResults", it.most.unwrap_or(1), PAGE.into());
        violations.finish()?;
        let token = it.token.as_deref().filter(|token| !token.is_empty()).unwrap_or("/");
        let unknown = || ApiError::validation("NextToken is not one that a page has returned");
        let (name, index) = token.split_once('/').ok_or_else(unknown)?;
        // The member has no lower bound, and the SDK for Go sends 0 for none.
        let most = it.most.and_then(|it| u8::try_from(it).ok()).filter(|it| *it > 0);
        Ok(Self {
            table,
            after: (name.to_owned(), index.to_owned()),
            most: most.unwrap_or(PAGE).into(),
        })
    }

    pub(crate) fn reply(
        &self,
        catalog: &Catalog,
        service: &ServiceInfo,
    ) -> Result<Reply, ApiError> {
        let tables: Vec<&TableDescription> = match &self.table {
            Some(table) => vec![existing(table, catalog, service)?],
            None => catalog.tables_after("").map(|table| &**table).collect(),
        };
        let enabled = tables.into_iter().flat_map(|table| {
            let settings = table.settings.insights.0.iter().filter(|(_, it)| it.is_enabled);
            settings.map(move |(index, _)| (table, index.as_deref()))
        });
        let after = (&*self.after.0, &*self.after.1);
        let mut rest = enabled.filter(|(table, index)| (&*table.name, index.unwrap_or("")) > after);
        let page: Vec<_> = rest.by_ref().take(self.most).collect();
        Ok(Reply::object(|body| {
            body.member("ContributorInsightsSummaries").array(|list| {
                for (table, index) in &page {
                    list.object(|summary| write_summary(summary, table, *index, "ENABLED"));
                }
            });
            if let Some((table, index)) = rest.next().and(page.last()) {
                body.member("NextToken").text(&format!("{}/{}", table.name, index.unwrap_or("")));
            }
        }))
    }
}

fn existing<'a>(
    table: &TableReference,
    catalog: &'a Catalog,
    service: &ServiceInfo,
) -> Result<&'a TableDescription, ApiError> {
    let found = loaded(catalog, table.local_name(service)?).map(|table| &**table);
    found.ok_or_else(|| ApiError::named_table_not_found(table.name()))
}

fn write_summary(
    body: &mut JsonWriter,
    table: &TableDescription,
    index: Option<&str>,
    status: &str,
) {
    body.member("TableName").text(&table.name);
    index.inspect(|index| body.member("IndexName").text(index));
    body.member("ContributorInsightsStatus").text(status);
    if let Some(setting) = table.settings.insights.of(index) {
        body.member("ContributorInsightsMode").text(setting.mode.name());
    }
}
