//! Compares the simplified checks with the definitions in Jepsen and Maelstrom.

use std::collections::BTreeMap;

use checker::history::{History, Op, Val, read_json_lines};
use checker::report::{Anomaly, AnomalyKind, CheckCategory, CheckResult};
use checker::{EventKind, Verdict};
use proptest::prelude::*;
use serde_json::{Value, json};

use super::apply_rules;
use super::histories::{has_valid_final_sums, passes_set_full};
use crate::checks::Stats;

fn parse_history(lines: &[Value]) -> History {
    let text: String = lines.iter().map(|line| format!("{line}\n")).collect();
    let (history, error) = read_json_lines(text.as_bytes());
    assert!(error.is_none(), "{error:?}");
    history
}

/// The positions in the history that `set-full` tracks for one element.
#[derive(Default)]
struct Element {
    /// The first completion of an add of the element, or of a read that contains it.
    known: Option<u32>,
    /// The last invocation of a read that contains it.
    last_present: Option<u32>,
    /// The last invocation of a read that lacks it.
    last_absent: Option<u32>,
}

impl Element {
    fn is_stable(&self) -> bool {
        self.last_absent < self.last_present
    }

    fn is_lost(&self) -> bool {
        self.known.is_some()
            && self.last_present < self.last_absent
            && self.known < self.last_absent
    }
}

/// A reference implementation of `set-full`.
fn reference_set_full(history: &History) -> bool {
    let mut events: BTreeMap<u32, &Op> = BTreeMap::new();
    for op in history.ops() {
        events.insert(op.call, op);
        if op.outcome == EventKind::Ok {
            events.insert(op.ret, op);
        }
    }

    let mut elements: BTreeMap<Val, Element> = BTreeMap::new();
    for (position, op) in events {
        let is_add = &*history.functions[usize::from(op.function)] == "add";
        let is_completion = position == op.ret;
        if is_add {
            let element = elements.entry(op.argument).or_default();
            if is_completion {
                element.known.get_or_insert(position);
            }
        } else if is_completion {
            for (value, element) in &mut elements {
                let response = history.values.list_items(op.response).unwrap();
                if response.contains(value) {
                    element.known.get_or_insert(position);
                    element.last_present = element.last_present.max(Some(op.call));
                } else {
                    element.last_absent = element.last_absent.max(Some(op.call));
                }
            }
        }
    }

    elements.values().any(Element::is_stable) && !elements.values().any(Element::is_lost)
}

const PROCESSES: usize = 3;
const MAX_ADDS: u8 = 4;

/// A step in which a process completes its pending operation, or else invokes one.
#[derive(Debug)]
struct Step {
    process: usize,
    is_add: bool,
    /// The elements that a completed read returns, as a bit mask.
    mask: u8,
}

fn any_step() -> impl Strategy<Value = Step> {
    (0..PROCESSES, any::<bool>(), any::<u8>()).prop_map(|(process, is_add, mask)| Step {
        process,
        is_add,
        mask,
    })
}

/// An operation on a set.
#[derive(Clone, Copy)]
enum SetOp {
    Add(u8),
    Read,
}

impl SetOp {
    fn invocation(self, process: usize) -> Value {
        match self {
            Self::Add(value) => {
                json!({"process": process, "type": "invoke", "f": "add", "value": value})
            }
            Self::Read => json!({"process": process, "type": "invoke", "f": "read", "value": null}),
        }
    }

    /// Returns the completion, in which a read returns `elements`.
    fn completion(self, process: usize, elements: &[u8]) -> Value {
        match self {
            Self::Add(value) => {
                json!({"process": process, "type": "ok", "f": "add", "value": value})
            }
            Self::Read => json!({"process": process, "type": "ok", "f": "read", "value": elements}),
        }
    }
}

/// Returns the elements below `limit` whose bits are set in `mask`.
fn elements_in(mask: u8, limit: u8) -> Vec<u8> {
    (0..limit).filter(|bit| (mask >> bit) & 1 == 1).collect()
}

/// Returns the history of `steps`, followed by a final read.
fn set_history(steps: &[Step]) -> History {
    let mut lines = Vec::new();
    let mut pending: [Option<SetOp>; PROCESSES] = [None; PROCESSES];
    let mut adds = 0;
    for step in steps {
        if let Some(op) = pending[step.process].take() {
            lines.push(op.completion(step.process, &elements_in(step.mask, adds)));
            continue;
        }

        let op = if step.is_add && adds < MAX_ADDS {
            adds += 1;
            SetOp::Add(adds - 1)
        } else {
            SetOp::Read
        };
        lines.push(op.invocation(step.process));
        pending[step.process] = Some(op);
    }

    // As in a real run, the final read is invoked after all other operations.
    for (process, op) in pending.into_iter().enumerate() {
        if let Some(op) = op {
            lines.push(op.completion(process, &[]));
        }
    }

    // It may also return elements that were never added.
    let final_mask = steps[0].mask | steps[steps.len() - 1].mask;
    lines.push(SetOp::Read.invocation(0));
    lines.push(SetOp::Read.completion(0, &elements_in(final_mask, MAX_ADDS + 2)));
    parse_history(&lines)
}

proptest! {
    #[test]
    fn set_full_matches_reference(steps in prop::collection::vec(any_step(), 1..16)) {
        let history = set_history(&steps);
        prop_assert_eq!(passes_set_full(&history), reference_set_full(&history));
    }
}

/// Returns a history with adds of each outcome, and a final read of `sum`.
fn counter_history(sum: i32) -> History {
    let ops = [
        ("add", "ok", 10),
        ("add", "info", 5),
        ("add", "fail", -1),
        ("add", "info", -1),
        ("read", "ok", sum),
    ];

    let mut lines = Vec::new();
    for (process, (f, outcome, value)) in ops.into_iter().enumerate() {
        for kind in ["invoke", outcome] {
            lines.push(json!({
                "process": process,
                "type": kind,
                "f": f,
                "value": value,
                "node": "n0",
                "final": f == "read",
            }));
        }
    }
    parse_history(&lines)
}

#[test]
fn counter_sums_match_maelstrom() {
    let accepted: Vec<i32> = (0..20)
        .filter(|sum| has_valid_final_sums(&counter_history(*sum)))
        .collect();
    assert_eq!(accepted, [8, 9, 10, 13, 14, 15]);
}

#[test]
fn malformed_response_is_excused_unless_it_may_cause_a_failure() {
    let failure = |name, kind, category| {
        CheckResult::from_anomaly(name, Anomaly::new(kind, "Failed.")).with_category(category)
    };
    let mut stats = Stats::default();
    stats.by_f.entry("send".to_owned()).or_default().invoked = 1;
    let is_excused_with = |name, kind, category| {
        let mut checks = [
            failure(
                "protocol",
                AnomalyKind::MalformedReply,
                CheckCategory::Protocol,
            ),
            failure(name, kind, category),
        ];
        apply_rules(&mut checks, "kafka", true, &stats);
        checks[0].verdict() != Verdict::Invalid
    };

    let progress = CheckCategory::Progress;
    assert!(!is_excused_with(
        "progress",
        AnomalyKind::NoAnswer,
        progress
    ));

    let workload = CheckCategory::Workload;
    assert!(!is_excused_with("log", AnomalyKind::LostWrite, workload));
    assert!(is_excused_with(
        "committed-offsets",
        AnomalyKind::LostOffset,
        workload
    ));
}

#[test]
fn message_storm_is_not_excused_as_a_malformed_response() {
    let anomaly = Anomaly::new(AnomalyKind::MessageStorm, "Failed.");
    let check = CheckResult::from_anomaly("protocol", anomaly);
    let mut checks = [check.with_category(CheckCategory::Protocol)];

    apply_rules(&mut checks, "broadcast", true, &Stats::default());

    assert_eq!(checks[0].verdict(), Verdict::Invalid);
}
