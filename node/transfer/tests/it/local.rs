//! Files that people load and dump.

use proptest::prelude::*;
use stator_model::{AttributeValue, Item};
use stator_transfer::{Reader, Row, text};

use crate::{items, keys, rows_of, shown};

fn rows(file: &str) -> Vec<Row> {
    let read = |piece| rows_of(Reader::of_local_file(&keys(), 1), file.as_bytes().chunks(piece));
    assert_eq!(read(1), read(usize::MAX));
    read(1)
}

#[test]
fn each_form_is_recognised() {
    for file in [
        "id,n\na,1\n",
        "\u{feff}\r\nn;id\r\n1;a",
        "\"id\"\t\"n\"\na\t1",
        r#"{"id": "a", "n": 1}"#,
        "[\n  {\"id\": \"a\",\n  \"n\": 1.0}\n]",
        r#"{"id": {"S": "a"}, "n": {"N": "1"}}"#,
        r#"{"Item": {"id": {"S": "a"}, "n": {"N": "1"}}}"#,
        r#"{"Count": 1, "Items": [{"id": {"S": "a"}, "n": {"N": "1"}}]}"#,
        r#"{"RequestItems": {"t": [{"PutRequest": {"Item": {"id": {"S": "a"}, "n": {"N": "1"}}}}]}}"#,
        r#"$ion_1_0 {Item:{id:"a",n:1.}}"#,
    ] {
        let found: Vec<_> = items(rows(file)).iter().map(text::plain_json).collect();
        assert_eq!(found, [r#"{"id":"a","n":1}"#], "{file}");
    }
}

#[test]
fn plain_json_keeps_38_digits_and_attributes_that_look_like_wrappers() {
    let file = r#"{"Items":[{"S":null},true],"b":"AQI=","id":"a","n":1234567890123456789.0123456789012345678}"#;
    let item = &items(rows(file))[0];
    assert_eq!(text::plain_json(item), file);
    assert_eq!(item.get("b").unwrap().type_name(), "B");
}

#[test]
fn a_bad_item_in_a_list_has_its_own_line() {
    let deep = format!("{}{}", "[".repeat(99), "]".repeat(99));
    let file = format!(
        "{{\"Items\": [\n {{\"id\": \"a\"}},\n {{\"ID\": 1}},\n {{\"id\": \"c\", \"x\": {deep}}}\n]}}"
    );
    let expected = [
        "2 {id:{S:a}}",
        "3 the record has no attribute \"id\" for the key",
        "4 values are nested more than 32 levels deep",
    ];
    assert_eq!(shown(&rows(&file)), expected);
}

proptest! {
    #[test]
    fn text_comes_back_from_csv_and_is_never_a_formula(name in "[-=' \",;x]{0,3}y", value in "[-=+@' \t\r\n\",;é]{1,6}") {
        let columns = [name.clone(), "id".to_owned()];
        let pairs = [(name, value), ("id".to_owned(), "a".to_owned())];
        let item = Item::from_pairs(pairs.map(|(name, it)| (name, AttributeValue::S(it))).into()).unwrap();
        let row = text::csv_row(&columns, &item);
        prop_assert!(!row[1..].trim_start().starts_with(['=', '+', '-', '@']));
        prop_assert_eq!(items(rows(&(text::csv_header(&columns) + &row))), [item]);
    }
}
