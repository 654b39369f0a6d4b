//! Filters in the syntax of EventBridge: any pattern, all of its fields, any entry of a field's list.

use serde_json::{Map, Value};

const PATTERN_CHARS: usize = 4_096;

/// Which records are sent. Without a pattern, all are.
#[derive(Clone, Debug, Default)]
pub struct Filter(Vec<Pattern>);

/// All of these must hold.
#[derive(Clone, Debug)]
struct Pattern(Vec<Condition>);

#[derive(Clone, Debug)]
enum Condition {
    Below(String, Pattern),
    Field(String, Vec<Test>),
    Any(Vec<Pattern>),
}

#[derive(Clone, Debug)]
enum Test {
    Equals(Value),
    Exists(bool),
    Prefix(String),
    Suffix(String),
    /// In lower case.
    EqualsIgnoreCase(String),
    /// The bound, and whether a number may be below it, equal and above it.
    Numeric(Vec<(f64, [bool; 3])>),
    AnythingBut(Vec<Self>),
}

impl Filter {
    pub(crate) fn add(&mut self, text: &str) -> Result<(), String> {
        if text.chars().count() > PATTERN_CHARS {
            return Err(format!("it has more than {PATTERN_CHARS} characters"));
        }
        let pattern =
            serde_json::from_str(text).map_err(|error| format!("it is no JSON ({error})"))?;
        self.0.push(Pattern::parse(&pattern)?);
        Ok(())
    }

    /// Whether a record is sent, given its JSON.
    pub fn matches(&self, record: &[u8]) -> bool {
        // A record that is nested too deeply to be parsed is sent: the target can still skip it.
        self.0.is_empty()
            || serde_json::from_slice(record)
                .map_or(true, |record| self.0.iter().any(|it| it.matches(&record)))
    }
}

impl Pattern {
    fn parse(pattern: &Value) -> Result<Self, String> {
        let fields = pattern
            .as_object()
            .filter(|it| !it.is_empty())
            .ok_or("a pattern is an object with fields")?;
        let condition = |(name, value): (&String, &Value)| match value {
            Value::Array(all) if all.is_empty() => Err(format!("the list of {name:?} is empty")),
            Value::Array(all) if name == "$or" => {
                all.iter().map(Self::parse).collect::<Result<_, _>>().map(Condition::Any)
            }
            Value::Array(all) => Ok(Condition::Field(
                name.clone(),
                all.iter().map(Test::parse).collect::<Result<_, _>>()?,
            )),
            Value::Object(_) => Ok(Condition::Below(name.clone(), Self::parse(value)?)),
            Value::Null | Value::Bool(_) | Value::Number(_) | Value::String(_) => {
                Err(format!("the value of {name:?} must be in a list"))
            }
        };
        fields.iter().map(condition).collect::<Result<_, _>>().map(Self)
    }

    fn matches(&self, value: &Value) -> bool {
        self.0.iter().all(|condition| match condition {
            Condition::Any(all) => all.iter().any(|it| it.matches(value)),
            Condition::Below(path, pattern) => match values_at(value, path).as_slice() {
                [] => pattern.matches(&Value::Null),
                all => all.iter().any(|it| pattern.matches(it)),
            },
            Condition::Field(path, tests) => {
                let all = values_at(value, path);
                // Only a leaf exists.
                let leaves = || all.iter().filter(|it| !it.is_object());
                let is_absent = leaves().next().is_none();
                tests.iter().any(|test| {
                    (is_absent && matches!(test, Test::Exists(false)))
                        || leaves().any(|it| test.passes(it))
                })
            }
        })
    }
}

/// The values at a name, or at several with dots between them. A name may have dots itself. A list stands for its elements.
fn values_at<'a>(value: &'a Value, path: &str) -> Vec<&'a Value> {
    let field = |name: &str| {
        let found = value.get(name);
        found.map_or(&[][..], |it| it.as_array().map_or(std::slice::from_ref(it), Vec::as_slice))
    };
    let splits =
        path.match_indices('.').filter_map(|(at, _)| path.get(..at).zip(path.get(at + 1..)));
    let below =
        splits.flat_map(|(name, rest)| field(name).iter().flat_map(|it| values_at(it, rest)));
    field(path).iter().chain(below).collect()
}

impl Test {
    fn parse(entry: &Value) -> Result<Self, String> {
        match entry {
            Value::Object(fields) => {
                Self::operator(fields).ok_or_else(|| format!("{entry} is not understood"))
            }
            Value::Array(_) => Err("a list must have no list".to_owned()),
            Value::Null | Value::Bool(_) | Value::Number(_) | Value::String(_) => {
                Ok(Self::Equals(entry.clone()))
            }
        }
    }

    fn operator(fields: &Map<String, Value>) -> Option<Self> {
        let (name, operand) = fields.iter().next().filter(|_| fields.len() == 1)?;
        let text = || operand.as_str().map(str::to_owned);
        Some(match name.as_str() {
            "exists" => Self::Exists(operand.as_bool()?),
            "prefix" => Self::Prefix(text()?),
            "suffix" => Self::Suffix(text()?),
            "equals-ignore-case" => Self::EqualsIgnoreCase(text()?.to_lowercase()),
            "numeric" => {
                let pairs = operand.as_array().filter(|it| matches!(it.len(), 2 | 4))?.chunks(2);
                Self::Numeric(pairs.map(comparison).collect::<Option<_>>()?)
            }
            "anything-but" => {
                let all = operand.as_array().map_or(std::slice::from_ref(operand), Vec::as_slice);
                Self::AnythingBut(all.iter().map(|it| Self::parse(it).ok()).collect::<Option<_>>()?)
            }
            _ => return None,
        })
    }

    fn passes(&self, leaf: &Value) -> bool {
        match self {
            Self::Equals(wanted) => {
                wanted == leaf || wanted.as_f64().is_some_and(|it| leaf.as_f64() == Some(it))
            }
            Self::Exists(is_wanted) => *is_wanted,
            Self::Prefix(start) => leaf.as_str().is_some_and(|it| it.starts_with(start)),
            Self::Suffix(end) => leaf.as_str().is_some_and(|it| it.ends_with(end)),
            Self::EqualsIgnoreCase(wanted) => {
                leaf.as_str().is_some_and(|it| it.to_lowercase() == *wanted)
            }
            Self::Numeric(all) => leaf.as_f64().is_some_and(|number| {
                all.iter().all(|&(bound, [below, equal, above])| {
                    (below && number < bound)
                        || (equal && number == bound)
                        || (above && number > bound)
                })
            }),
            Self::AnythingBut(all) => !all.iter().any(|test| test.passes(leaf)),
        }
    }
}

fn comparison(pair: &[Value]) -> Option<(f64, [bool; 3])> {
    let sign = pair.first()?.as_str().filter(|it| ["<", "<=", "=", ">=", ">"].contains(it))?;
    Some((pair.get(1)?.as_f64()?, ['<', '=', '>'].map(|it| sign.contains(it))))
}

#[cfg(test)]
mod tests {
    use super::*;

    const RECORD: &str = r#"{"eventName":"MODIFY","dynamodb":{"ApproximateCreationDateTime":5,"NewImage":{
        "a":{"S":"Hello"},"a.b":{"S":"dot"},"n":{"N":"3"},"set":{"SS":["x","y"]},"list":{"L":[{"S":"one"},{"S":"two"}]},"ok":{"BOOL":true}}}}"#;

    fn matches(patterns: &[&str]) -> bool {
        let mut filter = Filter::default();
        patterns.iter().for_each(|it| filter.add(it).unwrap());
        filter.matches(RECORD.as_bytes())
    }

    #[test]
    fn attributes_match_with_their_types_as_in_lambda() {
        for (image, expected) in [
            (r#"{"a":{"S":["x","Hello"]}}"#, true),
            (r#"{"a":["Hello"]}"#, false),
            (r#"{"a.S":["Hello"],"list.L.S":["two"],"a.b.S":["dot"],"a.b":{"S":["dot"]}}"#, true),
            (r#"{"a.S":["x"]}"#, false),
            (r#"{"a.S":[{"exists":false}]}"#, false),
            (r#"{"gone.S":[{"exists":false}]}"#, true),
            (r#"{"a":[{"exists":true}]}"#, false),
            (r#"{"a":{"S":[{"exists":true}]},"gone":{"S":[{"exists":false}]}}"#, true),
            (r#"{"a":{"S":[{"exists":false}]}}"#, false),
            (r#"{"a":{"S":[{"prefix":"He"}]},"ok":{"BOOL":[false]}}"#, false),
            (r#"{"a":{"S":[{"suffix":"lo"}]},"ok":{"BOOL":[true]}}"#, true),
            (r#"{"a":{"S":[{"equals-ignore-case":"hELLO"}]}}"#, true),
            (r#"{"a":{"S":[{"anything-but":["x","Hello"]}]}}"#, false),
            (r#"{"a":{"S":[{"anything-but":{"prefix":"x"}}]}}"#, true),
            (r#"{"gone":{"S":[{"anything-but":"x"}]}}"#, false),
            (r#"{"n":{"N":[{"numeric":[">",0]}]}}"#, false),
            (r#"{"set":{"SS":["y"]},"list":{"L":{"S":["two"]}}}"#, true),
            (r#"{"a":{"S":["x"]},"a":{"S":["Hello"]}}"#, true),
            (r#"{"$or":[{"a":{"S":["x"]}},{"n":{"N":["3"]}}]}"#, true),
        ] {
            assert_eq!(
                matches(&[&format!(r#"{{"dynamodb":{{"NewImage":{image}}}}}"#)]),
                expected,
                "{image}"
            );
        }
        assert!(matches(&[r#"{"dynamodb.NewImage.a.S":["Hello"]}"#]));
        let time = |test: &str| {
            format!(r#"{{"dynamodb":{{"ApproximateCreationDateTime":[{{"numeric":{test}}}]}}}}"#)
        };
        assert!(matches(&[&time(r#"[">",0,"<=",5]"#)]) && !matches(&[&time(r#"[">",0,"<",5]"#)]));
        assert!(
            matches(&[])
                && matches(&[r#"{"eventName":["INSERT"]}"#, r#"{"eventName":["MODIFY"]}"#])
        );
    }

    #[test]
    fn a_pattern_that_cannot_work_is_refused() {
        for text in [
            "",
            "[]",
            "{}",
            r#"{"a":"x"}"#,
            r#"{"a":[]}"#,
            r#"{"a":[{"wildcard":"*"}]}"#,
            r#"{"a":[{"numeric":["!",1]}]}"#,
        ] {
            assert!(Filter::default().add(text).is_err(), "{text}");
        }
    }
}
