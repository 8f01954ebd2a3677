//! Compares the simplified set and counter checks with the definitions in Jepsen and Maelstrom.

use std::collections::BTreeMap;

use checker::EventKind;
use checker::history::{History, Op, Val, read_json_lines};
use proptest::prelude::*;
use serde_json::{Value, json};

use super::histories::{has_valid_final_sums, passes_set_full};

fn parse_history(lines: &[Value]) -> History {
    let text: String = lines.iter().map(|line| format!("{line}\n")).collect();
    let (history, error) = read_json_lines(text.as_bytes());
    assert!(error.is_none(), "{error:?}");
    history
}

/// A reference implementation of `set-full`. For each element, it tracks when the element became
/// known and the last invoked reads that contain and lack it.
fn reference_set_full(history: &History) -> bool {
    let is_add = |op: &Op| &*history.functions[usize::from(op.function)] == "add";
    let mut elements = BTreeMap::<Val, [Option<u32>; 3]>::new();
    let calls = history.ops().iter().map(|op| (op.call, op));
    let returns = history
        .ops()
        .iter()
        .filter(|op| op.outcome == EventKind::Ok);
    let events: BTreeMap<_, _> = calls.chain(returns.map(|op| (op.ret, op))).collect();
    for (at, op) in events {
        if is_add(op) {
            let [known, ..] = elements.entry(op.argument).or_default();
            *known = known.or((at == op.ret).then_some(at));
        } else if at == op.ret {
            for (element, [known, present, absent]) in &mut elements {
                if history
                    .values
                    .list_items(op.response)
                    .unwrap()
                    .contains(element)
                {
                    (*known, *present) = (known.or(Some(at)), (*present).max(Some(op.call)));
                } else {
                    *absent = (*absent).max(Some(op.call));
                }
            }
        }
    }
    let mut all = elements.values();
    all.clone().any(|[_, present, absent]| absent < present)
        && !all
            .any(|[known, present, absent]| known.is_some() && present < absent && known < absent)
}

proptest! {
    #[test]
    fn set_full_matches_reference(
        steps in prop::collection::vec((0..3usize, any::<bool>(), any::<u8>()), 1..16),
    ) {
        let (mut lines, mut pending, mut adds) = (Vec::new(), [None; 3], 0);
        // As in a real run, the final read is invoked after all other operations.
        let end = [(0, false, 0), (1, false, 0), (2, false, 0)];
        let last = steps[0].2 | steps[steps.len() - 1].2;
        let count = steps.len();
        for (step, (process, is_add, bits)) in steps.into_iter().chain(end).enumerate() {
            let shown: Vec<u8> = (0..adds).filter(|n| bits >> n & 1 == 1).collect();
            let (kind, f, value) = match pending[process].take() {
                Some(Some(element)) => ("ok", "add", json!(element)),
                Some(None) => ("ok", "read", json!(shown)),
                None if step >= count => continue,
                None if is_add && adds < 4 => {
                    (pending[process], adds) = (Some(Some(adds)), adds + 1);
                    ("invoke", "add", json!(adds - 1))
                }
                None => {
                    pending[process] = Some(None);
                    ("invoke", "read", Value::Null)
                }
            };
            lines.push(json!({"process": process, "type": kind, "f": f, "value": value}));
        }
        let shown: Vec<u8> = (0..6).filter(|n| last >> n & 1 == 1).collect();
        lines.push(json!({"process": 0, "type": "invoke", "f": "read", "value": null}));
        lines.push(json!({"process": 0, "type": "ok", "f": "read", "value": shown}));
        let history = parse_history(&lines);
        prop_assert_eq!(passes_set_full(&history), reference_set_full(&history));
    }
}

#[test]
fn counter_sums_match_maelstrom() {
    let accepts = |sum: &i32| {
        let ops = [
            ("add", "ok", 10),
            ("add", "info", 5),
            ("add", "fail", -1),
            ("add", "info", -1),
        ];
        let ops = ops.into_iter().chain([("read", "ok", *sum)]).zip(0..);
        let lines = ops.flat_map(|((f, end, value), process)| {
            ["invoke", end].map(|kind| {
                json!({"process": process, "type": kind, "f": f, "value": value, "node": "n0", "final": f == "read"})
            })
        });
        has_valid_final_sums(&parse_history(&lines.collect::<Vec<_>>()))
    };
    let accepted: Vec<i32> = (0..20).filter(accepts).collect();
    assert_eq!(accepted, [8, 9, 10, 13, 14, 15]);
}
