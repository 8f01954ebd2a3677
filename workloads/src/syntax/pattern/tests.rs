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
    let page = include_str!("../../../../docs/reference/patterns.md");
    let rows: Vec<&str> = page
        .lines()
        .filter(|line| line.starts_with("| `"))
        .collect();
    assert!(rows.len() > 15);
    let bindings = OwnedBindings::from_iter([("n", json!(3))]);
    for row in rows {
        let cells: Vec<&str> = row.split(" | ").collect();
        let values = |cell: usize| {
            let quoted = cells[cell].split('`').skip(1).step_by(2);
            quoted.map(|text| serde_json::from_str::<Value>(text).expect(row))
        };
        let pattern = parse(&values(0).next().expect("a pattern"));
        assert!(
            values(2).all(|value| pattern.is_match(&value, &bindings)),
            "{row}"
        );
        assert!(
            !values(3).any(|value| pattern.is_match(&value, &bindings)),
            "{row}"
        );
    }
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
    assert!(
        ascending
            .map(|pattern| parse(&pattern).specificity(&bindings))
            .is_sorted_by(|a, b| a < b)
    );
}

#[test]
fn exponential_list_search_terminates() {
    let mut items = vec![json!("{_: int}"); 30];
    items.extend([json!("{_: text}"), json!("{any order}")]);
    assert!(!parse(&items.into()).is_match(&(0..31).collect(), &OwnedBindings::default()));
}

/// Returns all sequences of `count` distinct indices below `len`.
fn permutations(count: usize, len: usize) -> Vec<Vec<usize>> {
    (0..count).fold(vec![Vec::new()], |all, _| {
        let longer = all.iter().flat_map(|start| {
            let free = (0..len).filter(|at| !start.contains(at));
            free.map(|at| [&start[..], &[at]].concat())
        });
        longer.collect()
    })
}

proptest! {
    /// Patterns use the decimal parsers of both `protocol` and `checker`.
    #[test]
    fn decimal_parsers_agree(
        texts in [r"-?(0|[1-9][01]{0,19})(\.[01]{1,3})?([eE][+-]?[0-3])?"; 2],
    ) {
        let [a, b] = texts.map(|text| serde_json::from_str::<Value>(&text).unwrap());
        let canonical = checker::canonical_json(&a);
        prop_assert!(protocol::number::json_eq(&a, &serde_json::from_str(&canonical).unwrap()));
        let is_equal = canonical == checker::canonical_json(&b);
        prop_assert_eq!(protocol::number::json_eq(&a, &b), is_equal);
        let integer = checker::json_integer(&a).and_then(|n| u64::try_from(n).ok());
        prop_assert_eq!(protocol::number::to_u64(&a), integer);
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
            let is_allowed = (has_more || chosen.len() == values.len())
                && (!is_ordered || chosen.is_sorted());
            let list = chosen.iter().map(|at| values[*at]).collect();
            is_allowed && tuple.is_match(&list, &OwnedBindings::default())
        });
        list.extend(has_more.then(|| json!("{...}")));
        list.extend((!is_ordered).then(|| json!("{any order}")));
        prop_assert_eq!(parse(&json!(list)).is_match(&json!(values),
            &OwnedBindings::default()), expected);
    }
}
