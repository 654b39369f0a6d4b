//! GetResources of the Resource Groups Tagging API: the tables that have tags, in the order of their names ("GetResources", reference
//! of that API).

use std::ops::RangeInclusive;

use serde::de::MapAccess;
use stator_catalog::Catalog;
use stator_model::{TableDescription, Tags};
use stator_protocol::{ApiError, JsonKind, JsonWriter, Scope, Shape, parse, read_members};

use crate::constraint::Violations;
use crate::list_tags_of_resource::write_tags;
use crate::table::Arn;
use crate::{Reply, ServiceInfo, TableReference};

const RESOURCES_PER_PAGE: RangeInclusive<usize> = 1..=100;
/// A table has fewer tags than the least, so each page has room for one.
const TAGS_PER_PAGE: RangeInclusive<usize> = 100..=500;
/// The `ResourceTypeFilters` that tables pass.
const TYPES: [&str; 2] = ["dynamodb", "dynamodb:table"];
/// A `PaginationToken` is this, and the name of the last table of its page.
const TOKEN: &str = "after/";

/// A body, as it was read.
#[derive(Default)]
struct Members {
    token: Option<String>,
    filters: Option<Vec<TagFilter>>,
    most_resources: Option<i64>,
    most_tags: Option<i64>,
    types: Option<Vec<String>>,
    shows_compliance: Option<bool>,
    excludes_compliant: Option<bool>,
    arns: Option<Vec<String>>,
}

impl Shape for Members {
    fn mismatch(found: JsonKind) -> String {
        found.instead_of_structure("GetResourcesInput")
    }

    fn from_object<'de, A: MapAccess<'de>>(object: A, scope: &Scope) -> Result<Self, A::Error> {
        let mut it = Self::default();
        read_members(object, scope, |name, member| match name {
            "PaginationToken" => member.set(&mut it.token),
            "TagFilters" => member.set(&mut it.filters),
            "ResourcesPerPage" => member.set(&mut it.most_resources),
            "TagsPerPage" => member.set(&mut it.most_tags),
            "ResourceTypeFilters" => member.set(&mut it.types),
            "IncludeComplianceDetails" => member.set(&mut it.shows_compliance),
            "ExcludeCompliantResources" => member.set(&mut it.excludes_compliant),
            "ResourceARNList" => member.set(&mut it.arns),
            _ => member.ignore(),
        })?;
        Ok(it)
    }
}

impl Members {
    /// The constraints of the model.
    fn check_lengths(&self) -> Result<(), ApiError> {
        let mut violations = Violations::new();
        self.token.iter().for_each(|token| violations.length("paginationToken", token, 0, 2048));
        let filters = self.filters.as_deref().unwrap_or_default();
        violations.counted("tagFilters", ("[...]", filters.len()), 0, 50);
        for (TagFilter { key, values }, place) in filters.iter().zip(1..) {
            let path = format!("tagFilters.{place}.member");
            key.iter().for_each(|key| violations.length(format_args!("{path}.key"), key, 1, 128));
            check_list(
                &mut violations,
                &format!("{path}.values"),
                values.as_deref(),
                (0..=20, 0..=256),
            );
        }
        check_list(
            &mut violations,
            "resourceTypeFilters",
            self.types.as_deref(),
            (0..=100, 0..=256),
        );
        check_list(&mut violations, "resourceARNList", self.arns.as_deref(), (1..=100, 1..=1011));
        violations.finish()
    }

    /// The rules across parameters.
    fn check_rules(&self) -> Result<(), ApiError> {
        let filters = self.filters.as_deref().unwrap_or_default();
        let is_filtered =
            !filters.is_empty() || self.types.as_ref().is_some_and(|it| !it.is_empty());
        let is_paged = self.token.is_some() || self.most_resources.or(self.most_tags).is_some();
        let text = if self.arns.is_some() && is_filtered {
            "ResourceARNList cannot be used with TagFilters or ResourceTypeFilters"
        } else if self.arns.is_some() && is_paged {
            "ResourceARNList cannot be used with ResourcesPerPage, TagsPerPage or PaginationToken"
        } else if self.arns.iter().flatten().any(|arn| Arn::parse(arn).is_none()) {
            "Each member of ResourceARNList must be an ARN"
        } else if filters.iter().any(|filter| filter.key.is_none()) {
            "Each member of TagFilters must have a Key"
        } else if self.excludes_compliant == Some(true) && self.shows_compliance != Some(true) {
            "ExcludeCompliantResources can only be used with IncludeComplianceDetails"
        } else {
            return Ok(());
        };
        Err(ApiError::invalid_parameter(text))
    }
}

/// A key that a table must have, with one of these values if there are any.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
struct TagFilter {
    key: Option<String>,
    values: Option<Vec<String>>,
}

impl Shape for TagFilter {
    fn mismatch(found: JsonKind) -> String {
        found.instead_of_structure("TagFilter")
    }

    fn from_object<'de, A: MapAccess<'de>>(object: A, scope: &Scope) -> Result<Self, A::Error> {
        let mut it = Self::default();
        read_members(object, scope, |name, member| match name {
            "Key" => member.set(&mut it.key),
            "Values" => member.set(&mut it.values),
            _ => member.ignore(),
        })?;
        Ok(it)
    }
}

impl TagFilter {
    fn passes(&self, tags: &Tags) -> bool {
        let values = self.values.as_deref().unwrap_or_default();
        let tag = tags.iter().find(|(key, _)| Some(*key) == self.key.as_deref());
        tag.is_some_and(|(_, value)| values.is_empty() || values.iter().any(|it| it == value))
    }
}

/// A GetResources request, checked.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Input {
    /// The name behind which the page begins.
    after: String,
    /// `false` if it asks for other types, or for resources that break a tag policy. There are no tag policies.
    wants_tables: bool,
    filters: Vec<TagFilter>,
    /// `ResourceARNList`, without the ARNs of other things than tables.
    named: Option<Vec<TableReference>>,
    most_resources: usize,
    most_tags: usize,
    shows_compliance: bool,
}

impl Input {
    /// Reads and checks a body.
    pub(crate) fn parse(body: &[u8]) -> Result<Self, ApiError> {
        let mut it: Members = parse(body)?;
        it.token.take_if(|token| token.is_empty());
        it.check_lengths()?;
        it.check_rules()?;
        let after = it.token.as_deref().unwrap_or(TOKEN).strip_prefix(TOKEN).ok_or_else(|| {
            ApiError::invalid_parameter("PaginationToken is not one that a page has returned")
        })?;
        let types = it.types.unwrap_or_default();
        let is_of_type =
            types.is_empty() || types.iter().any(|name| TYPES.contains(&name.as_str()));
        let table = |arn| TableReference::of_tables(Some(arn)).ok();
        Ok(Self {
            after: after.to_owned(),
            wants_tables: is_of_type && it.excludes_compliant != Some(true),
            filters: it.filters.unwrap_or_default(),
            named: it.arns.map(|arns| arns.into_iter().filter_map(table).collect()),
            most_resources: per_page("ResourcesPerPage", it.most_resources, RESOURCES_PER_PAGE)?
                .unwrap_or(*RESOURCES_PER_PAGE.end()),
            most_tags: per_page("TagsPerPage", it.most_tags, TAGS_PER_PAGE)?.unwrap_or(usize::MAX),
            shows_compliance: it.shows_compliance == Some(true),
        })
    }

    pub(crate) fn reply(&self, catalog: &Catalog, service: &ServiceInfo) -> Reply {
        let mut found =
            catalog.tables_after(&self.after).filter(|table| self.lists(table, service)).peekable();
        let mut tags = 0;
        let with_room = std::iter::from_fn(|| {
            tags += found.peek()?.settings.tags.len();
            found.next_if(|_| tags <= self.most_tags)
        });
        let page: Vec<_> = with_room.take(self.most_resources).collect();
        let token = found.next().and(page.last()).map(|last| format!("{TOKEN}{}", last.name));
        Reply::object(|body| {
            body.member("PaginationToken").text(&token.unwrap_or_default());
            body.member("ResourceTagMappingList").array(|list| {
                page.iter()
                    .for_each(|table| list.object(|entry| self.write(table, service, entry)));
            });
        })
    }

    fn lists(&self, table: &TableDescription, service: &ServiceInfo) -> bool {
        let is_it = |named: &TableReference| {
            named.name() == table.name && named.local_name(service).is_ok()
        };
        self.wants_tables
            && table.loading.is_none()
            && !table.settings.tags.is_empty()
            && self.filters.iter().all(|filter| filter.passes(&table.settings.tags))
            && self.named.as_ref().is_none_or(|named| named.iter().any(is_it))
    }

    fn write(&self, table: &TableDescription, service: &ServiceInfo, entry: &mut JsonWriter) {
        entry.member("ResourceARN").text(&service.table_arn(&table.name));
        write_tags(&table.settings.tags, entry);
        if self.shows_compliance {
            entry.member("ComplianceDetails").object(|details| {
                details.member("NoncompliantKeys").array(|_| {});
                details.member("KeysWithNoncompliantValues").array(|_| {});
                details.member("ComplianceStatus").flag(true);
            });
        }
    }
}

/// Notes if a list has too few or too many texts, or one of those too few or too many characters.
fn check_list(
    violations: &mut Violations,
    path: &str,
    list: Option<&[String]>,
    (texts, chars): (RangeInclusive<usize>, RangeInclusive<usize>),
) {
    let Some(list) = list else { return };
    violations.counted(path, ("[...]", list.len()), *texts.start(), *texts.end());
    for (text, place) in list.iter().zip(1..=*texts.end()) {
        violations.length(
            format_args!("{path}.{place}.member"),
            text,
            *chars.start(),
            *chars.end(),
        );
    }
}

fn per_page(
    name: &str,
    given: Option<i64>,
    allowed: RangeInclusive<usize>,
) -> Result<Option<usize>, ApiError> {
    let Some(given) = given else { return Ok(None) };
    usize::try_from(given).ok().filter(|it| allowed.contains(it)).map(Some).ok_or_else(|| {
        let (least, most) = allowed.into_inner();
        ApiError::invalid_parameter(format!("{name} must be between {least} and {most}"))
    })
}
