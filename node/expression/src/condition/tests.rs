use stator_model::{AttributeMap, AttributeValue, Number};

use super::{Comparator, Condition, Operand};
use crate::{Kind, Path, Placeholders};

const COMPARATORS: [Comparator; 6] = [
    Comparator::Equal,
    Comparator::NotEqual,
    Comparator::Less,
    Comparator::LessOrEqual,
    Comparator::Greater,
    Comparator::GreaterOrEqual,
];

fn values() -> AttributeMap {
    AttributeMap::from_pairs(vec![(":v".to_owned(), text("v"))]).unwrap()
}

fn parse(expression: &str) -> Condition {
    let names = vec![("#n".to_owned(), "n.m".to_owned())];
    let mut placeholders = Placeholders::new(Some(names), Some(values())).unwrap();
    Condition::parse(Kind::Condition, expression, &mut placeholders).unwrap()
}

fn text(text: &str) -> AttributeValue {
    AttributeValue::S(text.to_owned())
}

fn number(number: i64) -> Operand {
    Operand::Value(AttributeValue::N(number.to_string().parse::<Number>().unwrap()).into())
}

fn attribute(name: &str) -> Operand {
    Operand::Path(Path::attribute(name))
}

#[test]
fn the_attributes_of_a_condition_are_all_that_it_looks_at() {
    let condition = parse(
        "z.y[1] = :v AND (NOT size(x) BETWEEN #n AND w OR contains(v, u) AND begins_with(:v, t)) \
         AND s IN (r, :v, x) AND attribute_exists(q.p) AND attribute_not_exists(o) AND z <> :v",
    );
    let names = ["n.m", "o", "q", "r", "s", "t", "u", "v", "w", "x", "z"];
    assert_eq!(condition.attributes(), names);
    let has_type = Condition::HasType { value: attribute("a"), type_name: "S" };
    assert_eq!(has_type.attributes(), ["a"]);
    assert_eq!(parse(":v = :v").attributes(), [] as [&str; 0]);
}

#[test]
fn a_condition_lists_the_attributes_it_looks_into() {
    let condition = parse(
        "z.y[1] = :v AND (NOT size(x[0]) BETWEEN #n AND w.w OR contains(v, u.u) AND begins_with(:v, t.n)) \
         AND s IN (r.s, :v, z.x) AND attribute_exists(q.p) AND attribute_not_exists(o) AND NOT \
         attribute_not_exists(p.o)",
    );
    assert_eq!(condition.nested_attributes(), ["z", "x", "w", "u", "t", "r", "z", "q", "p"]);
}

#[test]
fn a_condition_needs_no_other_attributes_than_it_names() {
    let condition = parse("a = :v OR NOT attribute_exists(b.c)");
    let mut item = AttributeMap::new();
    item.insert("b".to_owned(), text("x"));
    item.insert("d".to_owned(), text("v"));
    let alone: Vec<_> = item
        .iter()
        .filter(|(name, _)| condition.attributes().contains(name))
        .map(|(name, value)| (name.to_owned(), value.clone()))
        .collect();
    assert_eq!(condition.holds(&item), condition.holds(&AttributeMap::from_pairs(alone).unwrap()));
}

// The legacy parameters say the same things in other words: NOT_CONTAINS, NULL, NE, a list of values.
#[test]
fn conditions_can_be_put_together_from_parts() {
    let mut item = AttributeMap::new();
    item.insert("a".to_owned(), AttributeValue::Ss(vec!["x".to_owned(), "y".to_owned()]));
    let contains = |element: &str| Condition::Contains {
        value: attribute("a"),
        element: Operand::Value(text(element).into()),
    };
    let not = |condition| Condition::Not(Box::new(condition));
    assert!(contains("x").holds(&item) && !not(contains("x")).holds(&item));
    assert!(not(contains("z")).holds(&item));
    let absent = Condition::NotExists(Path::attribute("b"));
    assert!(Condition::And(vec![absent.clone(), not(contains("z"))]).holds(&item));
    assert!(!Condition::Or(vec![not(absent), contains("z")]).holds(&item));
    assert!(Condition::And(Vec::new()).holds(&item) && !Condition::Or(Vec::new()).holds(&item));
    let size = Operand::Size(Box::new(attribute("a")));
    let two = Condition::In { value: size, options: vec![number(1), number(2)] };
    assert!(two.holds(&item));
}

#[test]
fn a_reversed_comparator_says_the_same_of_operands_that_have_changed_places() {
    let item = AttributeMap::new();
    for comparator in COMPARATORS {
        for (left, right) in [(1, 2), (2, 1), (1, 1)] {
            let holds = |left, comparator, right| {
                Condition::Compare { left: number(left), comparator, right: number(right) }
                    .holds(&item)
            };
            assert_eq!(
                holds(left, comparator, right),
                holds(right, comparator.reversed(), left),
                "{left} {} {right}",
                comparator.symbol()
            );
        }
    }
}

#[test]
fn a_value_that_is_named_often_is_there_once() {
    let condition = parse("a IN (:v, :v, :v) OR :v = b");
    let Condition::Or(parts) = condition else { panic!("{condition:?}") };
    let [Condition::In { options, .. }, Condition::Compare { left: Operand::Value(value), .. }] =
        parts.as_slice()
    else {
        panic!("{parts:?}")
    };
    assert_eq!(std::sync::Arc::strong_count(value), options.len() + 1);
}

#[test]
fn sizes_are_exact_numbers() {
    for length in [0, 1, 9, 10, 11, 100, 1_000, 1_010, 65_536, 400_000] {
        let mut item = AttributeMap::new();
        item.insert("a".to_owned(), text(&"x".repeat(length)));
        let size = Operand::Size(Box::new(attribute("a")));
        let length = i64::try_from(length).unwrap();
        let equal =
            Condition::Compare { left: size, comparator: Comparator::Equal, right: number(length) };
        assert!(equal.holds(&item), "{length}");
    }
}

/// Large values, small ones, and sets and lists in another order or with an element more.
fn unlike_values() -> Vec<AttributeValue> {
    let members = |count: usize| (0..count).map(|at| format!("member {at}"));
    let list = |count| AttributeValue::L(members(count).map(AttributeValue::S).collect());
    vec![
        text("member 7"),
        text(&"member 7 and ".repeat(200)),
        text(&"member 7 and ".repeat(201)),
        AttributeValue::B("member 7 and ".repeat(200).into()),
        AttributeValue::Ss(members(40).collect()),
        AttributeValue::Ss(members(40).rev().collect()),
        AttributeValue::Ss(members(41).collect()),
        AttributeValue::Ns((0..40).map(|it: i32| it.to_string().parse().unwrap()).collect()),
        list(40),
        AttributeValue::L(vec![list(40), AttributeValue::Ss(members(40).rev().collect())]),
        AttributeValue::M(AttributeMap::from_pairs(vec![("a".to_owned(), list(40))]).unwrap()),
        AttributeValue::Null,
    ]
}

#[test]
fn what_is_remembered_of_large_values_changes_no_answer() {
    let values = unlike_values();
    let name = |at: usize| format!("a{at}");
    let pairs = values.iter().cloned().enumerate().map(|(at, value)| (name(at), value));
    let item = AttributeMap::from_pairs(pairs.collect()).unwrap();
    let operands: Vec<Operand> = (0..values.len())
        .map(|at| attribute(&name(at)))
        .chain(values.into_iter().map(|value| Operand::Value(value.into())))
        .collect();
    let mut questions = Vec::new();
    for value in &operands {
        for other in &operands {
            let (left, right) = (value.clone(), other.clone());
            questions.extend(COMPARATORS.map(|comparator| {
                let (left, right) = (left.clone(), right.clone());
                Condition::Compare { left, comparator, right }
            }));
            questions.push(Condition::Contains { value: left.clone(), element: right.clone() });
            questions.push(Condition::BeginsWith { value: left.clone(), prefix: right });
            let right = Operand::Size(Box::new(other.clone()));
            let left = Operand::Size(Box::new(left));
            questions.push(Condition::Compare { left, comparator: Comparator::Equal, right });
        }
    }
    // Each alone, and then all of them in one condition, three times.
    let alone = questions.iter().map(|question| match question.holds(&item) {
        true => question.clone(),
        false => Condition::Not(Box::new(question.clone())),
    });
    let alone: Vec<Condition> = alone.collect();
    let together = Condition::And([alone.as_slice(); 3].concat());
    assert!(together.holds(&item));
    let missed = alone.iter().position(|it| matches!(it, Condition::Not(_)));
    assert!(missed.is_some() && missed != Some(alone.len() - 1), "some hold and some do not");
}

#[test]
fn a_question_that_is_asked_often_is_answered_once() {
    let members = |order: &mut dyn Iterator<Item = i32>| {
        AttributeValue::Ns(order.map(|it| it.to_string().parse().unwrap()).collect())
    };
    let set = members(&mut (0..10_000));
    let item = AttributeMap::from_pairs(vec![("a".to_owned(), set.clone())]).unwrap();
    let other = Operand::Value(members(&mut (0..10_000).rev()).into());
    let same = || Condition::Compare {
        left: attribute("a"),
        comparator: Comparator::Equal,
        right: other.clone(),
    };
    let has = |at| Condition::Contains { value: attribute("a"), element: number(at) };
    let (once, looked_at) = same().weigh(&item);
    assert!(once && looked_at >= set.size());
    let often = Condition::And((0..300).map(|_| same()).collect());
    assert_eq!(often.weigh(&item), (true, looked_at));
    // The second question makes an index, and no other looks at the set again.
    let members = Condition::And((0..300).map(has).collect());
    let (all, looked_at) = members.weigh(&item);
    assert!(all && looked_at <= 2 * set.size(), "{looked_at}");
}

#[test]
fn a_large_value_is_not_looked_at_if_its_type_or_length_gives_the_answer() {
    let numbers =
        |count| (0..count).map(|at: i32| AttributeValue::N(at.to_string().parse().unwrap()));
    let list = |count| AttributeValue::L(numbers(count).collect());
    let members = numbers(10_000).enumerate().map(|(at, value)| (at.to_string(), value));
    let map = AttributeValue::M(AttributeMap::from_pairs(members.collect()).unwrap());
    let attributes = vec![("list".to_owned(), list(10_000)), ("map".to_owned(), map)];
    let item = AttributeMap::from_pairs(attributes).unwrap();
    let equals = |value: AttributeValue| Condition::Compare {
        left: attribute("list"),
        comparator: Comparator::Equal,
        right: Operand::Value(value.into()),
    };
    for condition in [
        Condition::Contains { value: attribute("map"), element: number(1) },
        Condition::BeginsWith { value: attribute("list"), prefix: attribute("map") },
        equals(list(9_999)),
    ] {
        let (holds, looked_at) = condition.weigh(&item);
        assert!(!holds && looked_at < 10, "{looked_at}");
    }
    let (holds, looked_at) = equals(list(10_000)).weigh(&item);
    assert!(holds && looked_at > 20_000, "{looked_at}");
}

#[test]
fn a_large_element_is_counted_once_however_many_short_lists_are_asked_for_it() {
    let large = text(&"a".repeat(100_000));
    let names = (0..100).map(|at| format!("list{at}"));
    let lists = names.clone().map(|name| (name, AttributeValue::L(vec![text("member")])));
    let others = [("large", large.clone()), ("holder", AttributeValue::L(vec![large]))];
    let others = others.map(|(name, value)| (name.to_owned(), value));
    let item = AttributeMap::from_pairs(lists.chain(others).collect()).unwrap();
    // The second question about a list goes to its index.
    let ask_twice = |list: &str| {
        let contains = |element| Condition::Contains { value: attribute(list), element };
        Condition::Or(vec![contains(number(1)), contains(attribute("large"))])
    };
    let (holds, looked_at) =
        Condition::Or(names.map(|name| ask_twice(&name)).collect()).weigh(&item);
    assert!(!holds && (100_000..110_000).contains(&looked_at), "{looked_at}");
    assert!(ask_twice("holder").holds(&item));
}
