//! Tests patterns against the examples in the reference documentation and against a brute-force
//! matcher.

use proptest::prelude::*;
use serde_json::{Value, json};

use super::*;

fn parse(value: &Value) -> Pattern {
    Pattern::parse(value).expect("a pattern")
}

#[test]
fn documented_examples_are_correct() {
    let page = include_str!("../../../../docs/reference/workload-files.md");
    let (_, section) = page.split_once("\n## Message patterns\n").unwrap();
    let rows: Vec<&str> = section
        .lines()
        .filter(|line| line.starts_with("| `"))
        .collect();
    assert!(rows.len() > 15);

    let bindings = OwnedBindings::from_iter([("n", json!(3))]);
    for row in rows {
        let cells: Vec<&str> = row.split(" | ").collect();
        let [pattern_cell, _, matches, mismatches, ..] = cells[..] else {
            panic!("too few cells: {row}");
        };

        let pattern = parse(&quoted_values(pattern_cell)[0]);
        for value in quoted_values(matches) {
            assert!(pattern.is_match(&value, &bindings), "{row}");
        }
        for value in quoted_values(mismatches) {
            assert!(!pattern.is_match(&value, &bindings), "{row}");
        }
    }
}

/// Parses the JSON values between the backticks in a cell of a Markdown table.
fn quoted_values(cell: &str) -> Vec<Value> {
    cell.split('`')
        .skip(1)
        .step_by(2)
        .map(|text| serde_json::from_str(text).expect(cell))
        .collect()
}

#[test]
fn fill_and_match_round_trip() {
    let bindings =
        OwnedBindings::from_iter([("key", json!("a/b")), ("n", json!(7)), ("x", json!([1, 2]))]);
    for (pattern, filled) in [
        (
            json!(["/kv/{key}", "{n+1}", "{x}"]),
            json!(["/kv/a/b", 8, [1, 2]]),
        ),
        (
            json!({"{key}": ["{-n}", [{"v": "{x*}"}]]}),
            json!({"a/b": [-7, [{"v": 1}, {"v": 2}]]}),
        ),
    ] {
        assert_eq!(parse(&pattern).fill(&bindings), filled);
        assert_eq!(
            parse(&pattern).first_match(&filled, &OwnedBindings::default()),
            Some(bindings.clone())
        );
    }
}

#[test]
fn response_may_omit_element_but_must_keep_shape() {
    let bindings = OwnedBindings::from_iter([("key", json!(1)), ("offset", json!(5))]);
    let poll = parse(&json!({"msgs": {"{key}": [["{offset}", "{value}"]]}}));
    for (messages, expected) in [
        (json!({"1": [[4, "w"], [5, "x"]]}), Some(json!("x"))),
        (json!({"1": [[7, "z"]]}), Some(Value::Null)),
        (json!({"1": []}), Some(Value::Null)),
        (json!({}), Some(Value::Null)),
        (json!({"1": ["x"]}), None),
        (json!([]), None),
    ] {
        let found = poll.match_response(&json!({"msgs": messages}), &bindings);
        assert_eq!(
            found.map(|found| found.get_or_null("value").clone()),
            expected,
            "{messages}"
        );
    }
    assert_eq!(
        parse(&json!(["{key}"])).match_response(&json!([2]), &bindings),
        None
    );
}

#[test]
fn stricter_patterns_have_higher_specificity() {
    let bindings = OwnedBindings::from_iter([("client", json!("c1"))]);
    let ascending = [
        json!({}),
        json!({"a": "{x}", "b": "{y}"}),
        json!({"a": "{_: int}"}),
        json!({"a": "{client}"}),
    ];
    let specificities = ascending.map(|pattern| parse(&pattern).specificity(&bindings));
    assert!(specificities.is_sorted_by(|left, right| left < right));
}

#[test]
fn exponential_list_search_terminates() {
    let mut items = vec![json!("{_: int}"); 30];
    items.extend([json!("{_: text}"), json!("{any order}")]);
    let pattern = parse(&items.into());
    let numbers: Value = (0..31).collect();
    assert!(!pattern.is_match(&numbers, &OwnedBindings::default()));
}

/// Returns all sequences of `count` distinct indices below `len`.
fn permutations(count: usize, len: usize) -> Vec<Vec<usize>> {
    if count == 0 {
        return vec![Vec::new()];
    }

    let mut sequences = Vec::new();
    for prefix in permutations(count - 1, len) {
        for index in (0..len).filter(|index| !prefix.contains(index)) {
            let mut sequence = prefix.clone();
            sequence.push(index);
            sequences.push(sequence);
        }
    }
    sequences
}

proptest! {
    /// Patterns use the decimal parsers of both `protocol` and `checker`.
    #[test]
    fn decimal_parsers_agree(
        texts in [r"-?(0|[1-9][01]{0,19})(\.[01]{1,3})?([eE][+-]?[0-3])?"; 2],
    ) {
        let left: Value = serde_json::from_str(&texts[0]).unwrap();
        let right: Value = serde_json::from_str(&texts[1]).unwrap();

        let canonical = checker::canonical_json(&left);
        let reparsed = serde_json::from_str(&canonical).unwrap();
        prop_assert!(protocol::number::json_eq(&left, &reparsed));

        let is_equal = canonical == checker::canonical_json(&right);
        prop_assert_eq!(protocol::number::json_eq(&left, &right), is_equal);

        let integer = checker::json_integer(&left).and_then(|number| u64::try_from(number).ok());
        prop_assert_eq!(protocol::number::to_u64(&left), integer);
    }

    #[test]
    fn list_matching_agrees_with_brute_force(
        items in prop::collection::vec(0..5usize, 2..4),
        values in prop::collection::vec(0..3u8, 2..5),
        has_more: bool,
        is_ordered: bool,
    ) {
        let forms = [json!(0), json!(1), json!("{x}"), json!("{x+1}"), json!("{_: > 0}")];
        let mut list: Vec<Value> = items.iter().map(|item| forms[*item].clone()).collect();
        let tuple = parse(&json!(list));
        let expected = permutations(items.len(), values.len()).iter().any(|chosen| {
            let has_allowed_length = has_more || chosen.len() == values.len();
            let has_allowed_order = !is_ordered || chosen.is_sorted();
            let chosen_values = chosen.iter().map(|&index| values[index]).collect();
            has_allowed_length
                && has_allowed_order
                && tuple.is_match(&chosen_values, &OwnedBindings::default())
        });

        if has_more {
            list.push(json!("{...}"));
        }
        if !is_ordered {
            list.push(json!("{any order}"));
        }
        let is_match = parse(&json!(list)).is_match(&json!(values), &OwnedBindings::default());
        prop_assert_eq!(is_match, expected);
    }
}
