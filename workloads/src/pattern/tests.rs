//! The notation, by the table of its page and against brute force.

use proptest::prelude::*;
use serde_json::{Value, json};

use super::*;

fn of(value: &Value) -> Pattern {
    Pattern::parse(value).expect("a pattern")
}

#[test]
fn the_table_of_the_page_is_true() {
    let page = include_str!("../../../docs/reference/patterns.md");
    let rows: Vec<&str> = page
        .lines()
        .filter(|line| line.starts_with("| `"))
        .collect();
    assert!(rows.len() > 15);
    let known = Known::from_iter([("n", json!(3))]);
    for row in rows {
        let cells: Vec<&str> = row.split(" | ").collect();
        let values = |cell: usize| {
            let quoted = cells[cell].split('`').skip(1).step_by(2);
            quoted.map(|text| serde_json::from_str::<Value>(text).expect(row))
        };
        let pattern = of(&values(0).next().expect("a pattern"));
        assert!(values(2).all(|value| pattern.fits(&value, &known)), "{row}");
        assert!(
            !values(3).any(|value| pattern.fits(&value, &known)),
            "{row}"
        );
    }
}

#[test]
fn what_is_filled_in_is_found_again() {
    let known = Known::from_iter([("key", json!("a/b")), ("n", json!(7)), ("x", json!([1, 2]))]);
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
        assert_eq!(of(&pattern).fill(&known), filled);
        assert_eq!(
            of(&pattern).first_match(&filled, &Known::default()),
            Some(known.clone())
        );
    }
}

#[test]
fn an_answer_may_lack_the_element_but_not_its_shape() {
    let known = Known::from_iter([("key", json!(1)), ("offset", json!(5))]);
    let poll = of(&json!({"msgs": {"{key}": [["{offset}", "{value}"]]}}));
    for (messages, told) in [
        (json!({"1": [[4, "w"], [5, "x"]]}), Some(json!("x"))),
        (json!({"1": [[7, "z"]]}), Some(Value::Null)),
        (json!({"1": []}), Some(Value::Null)),
        (json!({}), Some(Value::Null)),
        (json!({"1": ["x"]}), None),
        (json!([]), None),
    ] {
        let found = poll.understand(&json!({"msgs": messages}), &known);
        assert_eq!(
            found.map(|found| found.value("value").clone()),
            told,
            "{messages}"
        );
    }
    assert_eq!(of(&json!(["{key}"])).understand(&json!([2]), &known), None);
}

#[test]
fn the_most_demanding_pattern_weighs_most() {
    let known = Known::from_iter([("client", json!("c1"))]);
    let rising = [
        json!({}),
        json!({"a": "{x}", "b": "{y}"}),
        json!({"a": "{_: int}"}),
        json!({"a": "{client}"}),
    ];
    assert!(
        rising
            .map(|pattern| of(&pattern).weight(&known))
            .is_sorted_by(|a, b| a < b)
    );
}

#[test]
fn a_hopeless_choice_ends() {
    let mut items = vec![json!("{_: int}"); 30];
    items.extend([json!("{_: text}"), json!("{any order}")]);
    assert!(!of(&items.into()).fits(&(0..31).collect(), &Known::default()));
}

/// All choices of different positions.
fn choices(count: usize, of: usize) -> Vec<Vec<usize>> {
    (0..count).fold(vec![Vec::new()], |all, _| {
        let longer = all.iter().flat_map(|start| {
            let free = (0..of).filter(|at| !start.contains(at));
            free.map(|at| [&start[..], &[at]].concat())
        });
        longer.collect()
    })
}

proptest! {
    #[test]
    fn lists_match_as_by_trying_every_choice(
        items in prop::collection::vec(0..5usize, 2..4),
        values in prop::collection::vec(0..3u8, 2..5),
        has_more: bool,
        is_ordered: bool,
    ) {
        let forms = [json!(0), json!(1), json!("{x}"), json!("{x+1}"), json!("{_: > 0}")];
        let mut list: Vec<Value> = items.iter().map(|item| forms[*item].clone()).collect();
        let tuple = of(&json!(list));
        let expected = choices(items.len(), values.len()).iter().any(|chosen| {
            let is_allowed = (has_more || chosen.len() == values.len())
                && (!is_ordered || chosen.is_sorted());
            let list = chosen.iter().map(|at| values[*at]).collect();
            is_allowed && tuple.fits(&list, &Known::default())
        });
        list.extend(has_more.then(|| json!("{...}")));
        list.extend((!is_ordered).then(|| json!("{any order}")));
        prop_assert_eq!(of(&json!(list)).fits(&json!(values), &Known::default()), expected);
    }
}
