//! Every target on what is known of it, and on changes of that: a few seconds of what `.ci/fuzz` does for
//! an hour.

use stator_fuzz::engine::Engine;
use stator_fuzz::{Bounds, Finding, Meter, TARGETS, Target, corpus, seeds};

/// Changed inputs of each target, times `STATOR_CASES`.
const CHANGES: u64 = 2_000;
/// Long inputs of each target, times `STATOR_CASES`.
const LONG: u64 = 4;
const LONG_BYTES: usize = 64 << 10;

/// A number in the environment.
fn number(name: &str) -> Option<u64> {
    std::env::var(name).ok()?.parse().ok()
}

fn known(target: &Target) -> Vec<Vec<u8>> {
    let mut inputs = seeds::of(target).expect("the test data can be read");
    assert!(!inputs.is_empty(), "{} has seeds", target.name);
    inputs.extend(corpus::load(target).expect("the corpus can be read"));
    inputs
}

fn run(target: &'static Target, body: &str) -> Result<(), Finding> {
    Meter::new(target, Bounds::Memory).run(body.as_bytes())
}

#[test]
fn known_inputs_and_changes_of_them_break_no_target_and_no_bound() {
    let cases = number("STATOR_CASES").unwrap_or(1);
    // Only long runs search for new findings. A short one fails for what has changed, and again when it is repeated.
    let seed =
        number("STATOR_SEED").unwrap_or_else(|| if cases > 1 { fastrand::u64(..) } else { 1 });
    for target in TARGETS {
        let mut engine = Engine::new(target, Bounds::Memory, known(target), seed);
        let mut done = engine.replay();
        for _ in 0..CHANGES * cases {
            done = done.and_then(|()| engine.change());
        }
        for _ in 0..LONG * cases {
            done = done.and_then(|()| engine.stretch(LONG_BYTES));
        }
        if let Err(failure) = done {
            panic!("STATOR_SEED={seed}: {failure}");
        }
        let (inputs, fullest) = (engine.meter().inputs(), engine.meter().fullest());
        println!("{}: {inputs} inputs, at most {fullest:.2} of the memory allowed", target.name);
    }
}

/// Projections of 4 KB, each of paths that share nothing, for as many tables as a batch may name: 112 MB
/// were held for a body of 416 KB, when every element of a path had a B-tree's node.
#[test]
fn a_batch_of_long_projections_takes_memory_in_proportion_to_its_body() {
    let path = |number: u32| format!("x{number}{}", ".a".repeat(31));
    let projection = (10..72).map(path).collect::<Vec<_>>().join(",");
    let tables = (100..200).map(|number| {
        let keys = r#"[{"pk":{"S":"p"}}]"#;
        format!(r#""table-{number}":{{"Keys":{keys},"ProjectionExpression":"{projection}"}}"#)
    });
    let tables = tables.collect::<Vec<_>>().join(",");
    let body = format!("BatchGetItem\n{{\"RequestItems\":{{{tables}}}}}");
    let target = Target::find("read-requests").expect("it is there");
    assert_eq!(run(target, &body), Ok(()), "{} bytes", body.len());
}

#[test]
fn a_batch_of_the_longest_statements_takes_memory_in_proportion_to_its_body() {
    let paths = (100..215).map(|number| format!("x{number}{}.b{number}", ".a".repeat(30)));
    let paths = paths.collect::<Vec<_>>().join(",");
    let target = Target::find("statement-requests").expect("it is there");
    for (before, after) in [
        (format!("SELECT {paths} FROM plain"), String::new()),
        (format!("UPDATE plain REMOVE {paths}"), String::new()),
        (format!("UPDATE plain SET a = [{}1]", "1,".repeat(4000)), String::new()),
        ("SELECT * FROM plain".to_owned(), " AND(a=1 OR a=2)".repeat(500)),
    ] {
        let member = |key| format!(r#"{{"Statement":"{before} WHERE pk='{key}'{after}"}}"#);
        assert!(member(25).len() < 8192, "it is parsed");
        let members = (0..25).map(member).collect::<Vec<_>>().join(",");
        let body = format!("BatchExecuteStatement\n{{\"Statements\":[{members}]}}");
        assert_eq!(run(target, &body), Ok(()), "{} bytes", body.len());
    }
}

#[test]
fn long_lists_of_empty_structures_take_memory_in_proportion_to_their_body() {
    let target = Target::find("control-requests").expect("it is there");
    for (operation, list) in [
        ("CreateTable", "KeySchema"),
        ("CreateTable", "GlobalSecondaryIndexes"),
        ("UpdateTable", "GlobalSecondaryIndexUpdates"),
    ] {
        for count in [10_000, 300_000] {
            let empty = vec!["{}"; count].join(",");
            let body = format!("{operation}\n{{\"TableName\":\"plain\",\"{list}\":[{empty}]}}");
            assert_eq!(run(target, &body), Ok(()), "{count} in {list}");
        }
    }
}

#[test]
fn a_long_pattern_of_a_policy_is_not_copied_for_each_value_of_a_request() {
    let target = Target::find("policies").expect("it is there");
    for unit in ["**", "*a", "??"] {
        let like = format!(r#"{{"dynamodb:Attributes":"{}b"}}"#, unit.repeat(4000));
        let statement = r#""Effect":"Allow","Action":"*","Resource":"*""#;
        let statement =
            format!(r#"{{{statement},"Condition":{{"ForAnyValue:StringLike":{like}}}}}"#);
        let allocated = |values| {
            let input =
                format!("dynamodb:GetItem *{}\n{{\"Statement\":{statement}}}", " a".repeat(values));
            allocation_counter::measure(|| (target.run)(input.as_bytes())).bytes_total
        };
        let (one, many) = (allocated(1), allocated(1000));
        assert!(many < one + (1 << 20), "{unit}: {one} bytes for one value, {many} for 1,000");
    }
}

#[test]
fn targets_have_names_of_their_own() {
    for target in TARGETS {
        let found = Target::find(target.name).expect("it is there");
        assert!(std::ptr::eq(found, target), "{} stands twice", target.name);
    }
}
