//! PartiQL statements. Sessions set `item`, and `values` whose attributes are the parameters in the order of their names.

use stator_expression::statement::{Reach, Statement, StatementError, Template, Verb};
use stator_expression::wire::{Reader, Writer};
use stator_expression::{Condition, limits};
use stator_model::{AttributeValue, Item, KeyAttribute, KeySchema, KeyType};

use crate::session::{self, Settings};
use crate::support::shown;

fn parse(text: &str, parameters: Vec<AttributeValue>) -> Result<Statement, StatementError> {
    Template::parse(text)?.bind(parameters)
}

/// What the statement makes of the item.
fn answer(settings: &Settings, text: &str) -> String {
    let parameters = settings.attributes("values").into_iter().map(|(_, value)| value);
    let verb = match parse(text, parameters.collect()) {
        Ok(statement) => statement.verb,
        Err(error) => return error.to_string(),
    };
    let item = settings.attributes("item");
    let holds = |condition: &Option<Condition>| condition.as_ref().is_none_or(|it| it.holds(&item));
    match verb {
        Verb::Select(select) if !settings.get("reach").is_empty() => reach(select.condition),
        Verb::Select(select) => match select.projection {
            Some(projection) => shown(&projection.project(&item)),
            None => holds(&select.condition).to_string(),
        },
        Verb::Exists(condition) | Verb::Delete { condition, .. } => holds(&condition).to_string(),
        Verb::Insert(item) => shown(&item),
        Verb::Update { update, .. } => match update.apply(Some(&item), &Item::new()) {
            Ok(updated) => shown(updated.after().expect("the item stays")),
            Err(error) => error.to_string(),
        },
    }
}

/// What is read of a table with the keys `pk` and `sk`.
fn reach(condition: Option<Condition>) -> String {
    let key = |name: &str| KeyAttribute { name: name.to_owned(), key_type: KeyType::N };
    let keys = KeySchema { partition: key("pk"), sort: Some(key("sk")) };
    match condition.map_or(Ok(Reach::Everything), |condition| Reach::of(&condition, &keys)) {
        Ok(Reach::Everything) => "everything".to_owned(),
        Ok(Reach::Branches(branches)) => {
            let narrowed = branches.iter().filter(|branch| !branch.sort.is_empty()).count();
            let is_exact = branches.iter().all(|branch| branch.is_exact);
            let filter = if is_exact { "no filter" } else { "filtered" };
            format!("{} branches, {narrowed} of them narrowed, {filter}", branches.len())
        }
        Err(error) => error.to_string(),
    }
}

#[test]
fn statements_answer_as_written() {
    session::play("statement", 200, answer);
}

// Rule: statement.length
#[test]
fn the_length_of_a_statement_is_counted_in_characters() {
    let text = |chars: usize| {
        let start = "SELECT * FROM music --";
        format!("{start}{}", "é".repeat(chars - start.len()))
    };
    for chars in [limits::STATEMENT_CHARS - 1, limits::STATEMENT_CHARS] {
        assert!(Template::parse(&text(chars)).is_ok(), "{chars}");
    }
    let longer = Template::parse(&text(limits::STATEMENT_CHARS + 1)).map(drop);
    assert_eq!(longer, Err(StatementError::TooLong));
}

// Rule: statement.parameters
#[test]
fn parameters_have_the_size_limit_of_placeholders() {
    let bound = |bytes: usize| {
        let parameters = [1, bytes - 1].map(|bytes| AttributeValue::S("v".repeat(bytes)));
        parse("DELETE FROM music WHERE a IN [?, ?]", parameters.to_vec()).map(drop)
    };
    assert_eq!(bound(limits::SUBSTITUTION_BYTES - 1), Ok(()));
    assert_eq!(bound(limits::SUBSTITUTION_BYTES), Ok(()));
    assert_eq!(bound(limits::SUBSTITUTION_BYTES + 1), Err(StatementError::LargeParameters));
}

// Rule: statement.position
#[test]
fn a_position_counts_lines_and_characters() {
    let error =
        parse("SELECT /* é\n é */ a,\n  \"é\", count(*) FROM music", Vec::new()).unwrap_err();
    assert_eq!(error.to_string(), "Unexpected path component at 3:8:5");
}

/// What opens a level and what closes it, around `a`.
const NESTINGS: [(&str, &str); 17] = [
    ("(", ",1)"),
    ("(", " AND pk=1)"),
    ("(pk=1 OR ", ")"),
    ("", "=false"),
    ("(", ")"),
    ("NOT ", ""),
    ("-", ""),
    ("- ", ""),
    ("[", "]"),
    ("<<", ">>"),
    ("{'a':", "}"),
    ("size(", ")"),
    ("a[", "]"),
    ("", "+1"),
    ("", " IS NULL"),
    ("(a=1 OR b=1 AND NOT ", ")"),
    ("((", " IS NULL=false)=false=false=false=false=false)"),
];

/// Whatever is accepted also suits another node.
// Rule: statement.nesting
#[test]
fn the_deepest_statements_need_little_stack() {
    let work = || {
        for (open, close) in NESTINGS {
            let most = (limits::STATEMENT_CHARS - 40) / (open.len() + close.len());
            let of_operators = limits::OPERATORS - 3..=limits::OPERATORS;
            for levels in (0..=limits::STATEMENT_LEVELS + 1).chain(of_operators).chain([most]) {
                let term = format!("{}a=1{}", open.repeat(levels), close.repeat(levels));
                let _ = parse(&format!("UPDATE music SET a={term}"), Vec::new());
                let deleted = parse(&format!("DELETE FROM music WHERE {term}"), Vec::new());
                if let Ok(Statement { verb: Verb::Delete { condition: Some(it), .. }, .. }) =
                    deleted
                {
                    it.holds(&Item::new());
                    assert_travels(&it);
                    reach(Some(it));
                }
            }
        }
    };
    std::thread::Builder::new().stack_size(1 << 20).spawn(work).unwrap().join().unwrap();
}

/// Comparisons with a boolean add levels to what is deep already.
// Rule: statement.nesting
#[test]
fn levels_on_the_left_of_an_operator_count_too() {
    let term = (0..10).fold("a=1".to_owned(), |term, _| format!("({term}{})", "=false".repeat(40)));
    let refused = parse(&format!("DELETE FROM music WHERE {term}"), Vec::new());
    assert_eq!(refused, Err(StatementError::TooDeep));
}

fn assert_travels(condition: &Condition) {
    let mut writer = Writer::default();
    let program = writer.condition(condition);
    let read = Reader::new(writer.finish()).expect("good values").condition(&program);
    assert_eq!(read.as_ref(), Ok(condition));
}
