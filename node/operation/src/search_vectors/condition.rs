//! `SearchConditionExpression`. The service checks the form of its conditions, then the HASH, and then of each condition the attribute,
//! the operator and the types.

use stator_expression::{Comparator, Condition, Operand, Path};
use stator_model::{AttributeValue, GlobalIndex, KeyRange, KeyType, KeyValue, TableDescription};
use stator_protocol::ApiError;

const MOST: usize = 50;

/// One attribute against values.
struct Test<'a> {
    attribute: &'a str,
    operator: &'static str,
    values: Vec<&'a AttributeValue>,
    /// Whether it is under no OR and no NOT.
    must_hold: bool,
}

/// Where the entries with the HASH value lie, and what else must hold for them.
pub(super) fn bind(
    condition: Option<Condition>,
    table: &TableDescription,
    index: &GlobalIndex,
) -> Result<(KeyRange, Option<Condition>), ApiError> {
    let mut tests = Vec::new();
    condition.iter().try_for_each(|it| add_tests(it, true, &mut tests))?;
    if tests.len() > MOST {
        return Err(malformed(&format!(
            "The expression contains too many conditions; number of conditions: {}, maximum: {MOST}",
            tests.len()
        )));
    }
    let hash = index.key_schema.partition.first().map(|it| &*it.name);
    let value = hash.map(|name| hash_value(name, &tests)).transpose()?;
    tests.iter().try_for_each(|test| test.check(index))?;
    let Some((name, value)) = hash.zip(value.and_then(KeyValue::from_attribute)) else {
        return Ok((KeyRange::ALL, condition));
    };
    let mut prefix = Vec::new();
    value.encode_partition(&table.hash_secret, &mut prefix);
    Ok((KeyRange::of_prefix(&prefix), condition.and_then(|it| without(it, name))))
}

/// The value that [`bind`] finds for the HASH attribute of this name.
pub(super) fn hash_of<'a>(condition: &'a Condition, name: &str) -> Option<&'a AttributeValue> {
    let mut tests = Vec::new();
    add_tests(condition, true, &mut tests).ok()?;
    hash_value(name, &tests).ok()
}

fn refused(rest: &str) -> ApiError {
    ApiError::validation(format!("SearchConditionExpression {rest}"))
}

fn malformed(why: &str) -> ApiError {
    ApiError::validation(format!("Invalid SearchConditionExpression: {why}"))
}

fn no_function(name: &str) -> ApiError {
    malformed(&format!("The function is not allowed in a search condition; function: {name}"))
}

fn add_tests<'a>(
    condition: &'a Condition,
    must_hold: bool,
    tests: &mut Vec<Test<'a>>,
) -> Result<(), ApiError> {
    let (path, operator, others) = match condition {
        Condition::And(parts) => {
            return parts.iter().try_for_each(|it| add_tests(it, must_hold, tests));
        }
        Condition::Or(parts) => return parts.iter().try_for_each(|it| add_tests(it, false, tests)),
        Condition::Not(part) => return add_tests(part, false, tests),
        Condition::Compare { left: value @ Operand::Value(_), comparator, right: attribute }
        | Condition::Compare { left: attribute, comparator, right: value } => {
            (path(attribute)?, Comparator::symbol(*comparator), vec![value])
        }
        Condition::Between { value, lower, upper } => (path(value)?, "BETWEEN", vec![lower, upper]),
        Condition::In { value, options } => (path(value)?, "IN", options.iter().collect()),
        Condition::Exists(path) => (path, "attribute_exists", Vec::new()),
        Condition::NotExists(path) => (path, "attribute_not_exists", Vec::new()),
        Condition::HasType { .. } => return Err(no_function("attribute_type")),
        Condition::BeginsWith { .. } => return Err(no_function("begins_with")),
        Condition::Contains { .. } => return Err(no_function("contains")),
    };
    if path.is_nested() {
        return Err(malformed(
            "SearchConditionExpression cannot have conditions on nested attributes",
        ));
    }
    let values = others.into_iter().map(value).collect::<Result<_, _>>()?;
    tests.push(Test { attribute: &path.head, operator, values, must_hold });
    Ok(())
}

fn path(operand: &Operand) -> Result<&Path, ApiError> {
    if let Operand::Path(path) = operand { Ok(path) } else { Err(misplaced(operand)) }
}

fn value(operand: &Operand) -> Result<&AttributeValue, ApiError> {
    if let Operand::Value(value) = operand { Ok(value) } else { Err(misplaced(operand)) }
}

fn misplaced(operand: &Operand) -> ApiError {
    match operand {
        Operand::Size(_) => no_function("size"),
        Operand::Path(_) | Operand::Value(_) => {
            malformed("Each condition must compare one attribute with values")
        }
    }
}

fn hash_value<'a>(name: &str, tests: &[Test<'a>]) -> Result<&'a AttributeValue, ApiError> {
    let mut own = tests.iter().filter(|test| test.attribute == name);
    match (own.next(), own.next()) {
        _ if tests.is_empty() => Err(refused("must be provided when SearchSchema has a HASH key")),
        (Some(Test { operator: "=", must_hold: true, values, .. }), None)
            if let [value] = **values =>
        {
            Ok(value)
        }
        _ => Err(refused(&format!(
            "must use = on the HASH attribute, not inside OR or NOT; HASH attribute: {name}"
        ))),
    }
}

impl Test<'_> {
    fn check(&self, index: &GlobalIndex) -> Result<(), ApiError> {
        let Self { attribute, operator, .. } = *self;
        let Some(defined) = index.defined().find(|it| it.name == attribute) else {
            return Err(refused(&format!(
                "must not contain any attributes that is not in SearchSchema. Invalid attribute: {attribute}"
            )));
        };
        let wanted = defined.key_type.name();
        if ["<", "<=", ">", ">=", "BETWEEN"].contains(&operator) && defined.key_type != KeyType::N {
            return Err(refused(&format!(
                "allows this operator only on Number (N) attributes; operator: {operator}, attribute: \
                 {attribute}, attribute type: {wanted}"
            )));
        }
        match self.values.iter().map(|it| it.type_name()).find(|it| *it != wanted) {
            None => Ok(()),
            Some(given) => Err(ApiError::validation(format!(
                "Type of '{attribute}' attribute in SearchConditionExpression ({given}) does not match \
                 type in search schema ({wanted})"
            ))),
        }
    }
}

/// A condition without its one test of the HASH.
fn without(condition: Condition, hash: &str) -> Option<Condition> {
    let Condition::And(parts) = condition else {
        return (condition.attributes() != [hash]).then_some(condition);
    };
    let mut rest: Vec<_> = parts.into_iter().filter_map(|it| without(it, hash)).collect();
    if rest.len() > 1 { Some(Condition::And(rest)) } else { rest.pop() }
}
