//! `FilterSpecification`: which items an export has, and what of them. The job stores it as JSON, and reads it again when it runs.

use stator_expression::{KeyCondition, Kind, Projection};
use stator_model::binary::BinaryItem;
use stator_model::key::encode_partition;
use stator_model::{AttributeMap, KeyRange, TableDescription, to_item};
use stator_protocol::{ApiError, Entries, JsonWriter, NamedValues, parse};

use crate::condition::ItemCondition;
use crate::constraint::invalid;
use crate::expressions::{PlaceholderMembers, Wording};
use crate::keys;
use crate::query::{check_filter, range_of};
use crate::shape::shape;

/// The service names no limit. Every node keeps the records of jobs in memory.
const JSON_BYTES: usize = 64 << 10;

shape! {
    pub(super) struct FilterMembers as "FilterSpecification" {
        "KeyConditionExpression" => keys: String,
        "FilterExpression" => filter: String,
        "ProjectionExpression" => projection: String,
        "ExpressionAttributeNames" => names: Entries<String>,
        "ExpressionAttributeValues" => values: NamedValues,
    }
}

impl FilterMembers {
    /// Its JSON, if it meets every rule that needs no table.
    pub(super) fn check(self) -> Result<String, ApiError> {
        let mut writer = JsonWriter::new();
        writer.object(|json| self.write(json));
        self.expressions()?;
        let json = String::from_utf8_lossy(&writer.into_bytes()).into_owned();
        if json.len() > JSON_BYTES {
            return Err(invalid(format!("FilterSpecification has more than {JSON_BYTES} bytes")));
        }
        Ok(json)
    }

    fn texts(&self) -> [(Kind, &Option<String>); 3] {
        [
            (Kind::KeyCondition, &self.keys),
            (Kind::Filter, &self.filter),
            (Kind::Projection, &self.projection),
        ]
    }

    /// Placeholders are sorted, so that a retry is the same request.
    fn write(&self, json: &mut JsonWriter) {
        for (kind, text) in self.texts() {
            text.iter().for_each(|text| json.member(kind.parameter()).text(text));
        }
        if let Some(Entries(names)) = &self.names {
            let mut names = names.clone();
            names.sort();
            json.member("ExpressionAttributeNames").object(|all| {
                names.iter().for_each(|(placeholder, name)| all.member(placeholder).text(name));
            });
        }
        if let Some(NamedValues { values, refused: None }) = &self.values {
            let values = AttributeMap::from_pairs(values.clone()).unwrap_or_default();
            json.member("ExpressionAttributeValues").item(&values);
        }
    }

    fn expressions(self) -> Result<(Option<KeyCondition>, ExportFilter), ApiError> {
        let given = self.texts().map(|(kind, text)| (kind, text.is_some()));
        let mut expressions =
            PlaceholderMembers::new(self.names, self.values).open(Wording::Bare, &given)?;
        let keys = expressions.key_condition(self.keys.as_deref())?;
        let condition =
            expressions.condition(Kind::Filter, self.filter.as_deref())?.map(Into::into);
        let projection = expressions.projection(self.projection.as_deref())?;
        expressions.finish()?;
        Ok((keys, ExportFilter { range: KeyRange::ALL, condition, projection }))
    }
}

/// See the module.
#[derive(Debug)]
pub struct ExportFilter {
    /// Where the items lie that meet the key condition.
    pub range: KeyRange,
    condition: Option<ItemCondition>,
    projection: Option<Projection>,
}

impl ExportFilter {
    /// That of an export of this table. Without JSON it passes everything.
    ///
    /// # Errors
    /// ValidationException, as for a Query.
    pub fn new(json: Option<&str>, table: &TableDescription) -> Result<Self, ApiError> {
        let (on_keys, mut filter) =
            parse::<FilterMembers>(json.unwrap_or("{}").as_bytes())?.expressions()?;
        filter.condition.iter().try_for_each(|it| it.check_paths(table))?;
        filter
            .projection
            .iter()
            .try_for_each(|it| keys::must_be_scalar(&it.nested_attributes(), table))?;
        if let Some(on_keys) = on_keys {
            let (attributes, mut prefix) = ((&table.key_schema).into(), Vec::new());
            filter.condition.iter().try_for_each(|it| check_filter(it, &attributes, false))?;
            let query = on_keys.bind(&attributes).map_err(|error| Wording::Bare.refuse(error))?;
            encode_partition(&query.partition, &table.hash_secret, &mut prefix);
            filter.range = match query.range {
                Some(test) => range_of(test).behind(&prefix),
                None => KeyRange::of_prefix(&prefix),
            };
        }
        Ok(filter)
    }

    /// Whether an item of the range is exported.
    pub fn passes(&self, item: &BinaryItem) -> bool {
        self.condition.as_ref().is_none_or(|it| it.condition().holds(&to_item(item)))
    }

    /// What is exported of it.
    pub fn project(&self, item: &BinaryItem) -> BinaryItem {
        let part = |projection: &Projection| BinaryItem::of(&projection.project(&to_item(item)));
        self.projection.as_ref().map_or_else(|| item.clone(), part)
    }
}
