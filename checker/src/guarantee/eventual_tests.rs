//! Tests the replicated set and register checkers against the generic oracle and against correct
//! replicas.

use std::collections::BTreeSet;

use proptest::prelude::*;
use serde_json::{Value, json};

use crate::budget::Budget;
use crate::eventual::views::{LocalVisibility, check_node_views};
use crate::guarantee::Guarantee;
use crate::history::read_json_lines;
use crate::level::Level;
use crate::models::{Counters, LwwRegisters, ModelKind, MvRegisters, Settings};
use crate::report::{AnomalyKind, Verdict};
use crate::testing::TestHistory;

const NODES: [&str; 2] = ["n0", "n1"];

/// Checks sequential operations such as `n0 add 1`, followed by two final reads, and returns the
/// kind of the first anomaly. A trailing `?` marks an indeterminate operation.
fn first_anomaly_kind(
    model: ModelKind,
    ops: &str,
    final_values: [Value; 2],
) -> Option<AnomalyKind> {
    let mut history = TestHistory::new();
    for op in ops.split("; ") {
        let words: Vec<&str> = op.split(' ').collect();
        let value = |at: usize| -> Value { serde_json::from_str(words[at]).expect("JSON") };
        match words[words.len() - 1] {
            "?" => history.info(words[0], words[1], value(2)),
            _ => history.ok(words[0], words[1], value(2), value(words.len() - 1)),
        }
    }
    history.start_final_phase();
    for (node, end) in NODES.into_iter().zip(final_values) {
        history.ok(node, "read", (), end);
    }
    let result = history.check(model, Level::Eventual);
    assert_ne!(result.verdict, Verdict::Unknown, "{ops}");
    result.anomalies.first().map(|found| found.kind)
}

#[test]
#[expect(clippy::too_many_lines, reason = "a table of cases")]
fn distinguishes_anomalies_from_allowed_behavior() {
    use ModelKind::{LwwRegister, OrSet, Register, Set};
    for (model, ops, end, expected) in [
        (Set, "n0 add 1; n0 read [1]; n1 remove 1", json!([1]), None),
        (Set, "n0 add 1; n1 remove 1", json!([]), None),
        (Set, "n0 add 1; n0 remove 1 ?", json!([1]), None),
        (
            Set,
            "n0 add 1; n0 remove 1",
            json!([1]),
            Some(AnomalyKind::SeenAfterRemoval),
        ),
        (
            Set,
            "n0 add 1; n1 read [1]; n1 remove 1",
            json!([1]),
            Some(AnomalyKind::SeenAfterRemoval),
        ),
        (Set, "n1 remove 1; n0 add 1", json!([]), None),
        (
            OrSet,
            "n1 remove 1; n0 add 1",
            json!([]),
            Some(AnomalyKind::LostElement),
        ),
        (
            Set,
            "n0 remove 1; n0 add 1",
            json!([]),
            Some(AnomalyKind::LostElement),
        ),
        (
            Set,
            "n0 add 1 ?; n0 read [1]",
            json!([]),
            Some(AnomalyKind::LostElement),
        ),
        (
            Set,
            "n0 read [1]; n0 add 1",
            json!([1]),
            Some(AnomalyKind::PhantomElement),
        ),
        (
            Set,
            "n0 add 1",
            json!([1, 1]),
            Some(AnomalyKind::DuplicateElement),
        ),
        (
            Register,
            "n0 write 1; n1 read null; n1 write 2",
            json!(1),
            None,
        ),
        (
            Register,
            "n0 write 1",
            json!(null),
            Some(AnomalyKind::LostWrite),
        ),
        (Register, "n0 write 1; n0 write null", json!(null), None),
        (
            Register,
            "n0 write 1",
            json!(2),
            Some(AnomalyKind::ThinAirRead),
        ),
        (Register, "n0 read 7", json!(8), None),
        (
            LwwRegister,
            "n0 write [1,null] [1,5]; n1 write [2,null] ?",
            json!([2, 6]),
            None,
        ),
        (
            LwwRegister,
            "n0 write [1,null] [1,5]; n1 write [2,null] ?",
            json!([2, 4]),
            Some(AnomalyKind::LostWrite),
        ),
    ] {
        let found = first_anomaly_kind(model, ops, [end.clone(), end]);
        assert_eq!(found, expected, "{ops}");
    }
}

#[test]
fn digests_must_agree() {
    let digests = first_anomaly_kind(ModelKind::Register, "n0 read 7", [json!(8), json!(9)]);
    assert_eq!(digests, Some(AnomalyKind::Diverged));
}

#[test]
fn counter_updates_mean_the_same_at_every_level() {
    for level in [Level::Linearizable, Level::Eventual] {
        for (total, expected) in [(5, Verdict::Valid), (11, Verdict::Invalid)] {
            let mut history = TestHistory::new();
            history.ok("n0", "inc", 6, 6);
            history.ok("n0", "dec", 2, 2);
            for function in ["inc", "add", "dec"] {
                history.ok("n0", function, (), ());
            }
            history.start_final_phase();
            history.ok("n0", "read", (), total);
            let result = history.check(ModelKind::Counter, level);
            assert_eq!(result.verdict, expected, "{level:?}, total {total}");
        }
    }
}

#[test]
fn sets_reject_counter_updates() {
    for model in [ModelKind::GSet, ModelKind::Set] {
        let mut history = TestHistory::new();
        history.ok("n0", "dec", 2, 2);
        let level = Level::Eventual;
        let (settings, history) = (Settings::default(), history.into_history());
        let report = Guarantee { model, level }.check(&settings, &history, &Budget::DEFAULT);
        assert!(report.is_err(), "{model:?}");
    }
}

#[test]
fn oracle_never_accepts_invalid_history_when_budget_runs_out() {
    // Only a search finds that no subset of the adds sums to 1.
    let mut history = TestHistory::new();
    for delta in [2, -4, 6, -8] {
        history.info("n0", "add", delta);
    }
    history.start_final_phase();
    history.ok("n0", "read", (), 1);
    let (history, counters) = (history.into_history(), Counters::default());
    let verdict = |budget: &Budget<'_>| {
        let report = check_node_views(&counters, LocalVisibility::Immediate, &history, budget);
        report.expect("a counter").verdict()
    };
    let limits = std::iter::successors(Some(1u64), |steps| steps.checked_add(steps / 4 + 1));
    let verdicts = limits.map(|steps| Budget::DEFAULT.with_step_limit(steps, verdict));
    let mut verdicts: Vec<Verdict> = verdicts.collect();
    verdicts.dedup();
    assert_eq!(verdicts, [Verdict::Unknown, Verdict::Invalid]);
}

#[test]
fn keys_are_checked_independently() {
    let violations = |last: u8| {
        let ops = [
            ("add", "a", 1),
            ("add", "b", 2),
            ("read", "a", 1),
            ("read", "b", last),
        ];
        let lines = ops.iter().flat_map(|(f, key, value)| {
            ["invoke", "ok"].map(|kind| {
                let is_final = *f == "read";
                let line = json!({"process": 0, "type": kind, "f": f, "key": key, "value": value, "final": is_final});
                format!("{line}\n")
            })
        });
        let (history, _) = read_json_lines(lines.collect::<String>().as_bytes());
        let (model, level) = (ModelKind::Counter, Level::Eventual);
        let report =
            Guarantee { model, level }.check(&Settings::default(), &history, &Budget::DEFAULT);
        report.expect("a counter").violations
    };
    assert_eq!(violations(2), []);
    assert!(violations(0)[0].ops.contains(&3));
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(3000))]

    #[test]
    fn correct_or_set_is_valid(
        steps in prop::collection::vec((0..2usize, 0..4u8, 0..2i64), 0..14),
    ) {
        let mut history = TestHistory::new();
        // For each node, its adds and its tombstones, each as a set of `(value, tag)`.
        let mut states: [[BTreeSet<(i64, usize)>; 2]; 2] = Default::default();
        let end = [(0, 3, 0), (1, 3, 0), (0, 2, 0), (1, 2, 0)];
        for (tag, (node, step, value)) in steps.iter().copied().chain(end).enumerate() {
            if tag == steps.len() {
                history.start_final_phase();
            }
            let other = states[1 - node].clone();
            let [added, removed] = &mut states[node];
            match step {
                0 => {
                    added.insert((value, tag));
                    history.ok(NODES[node], "add", value, ());
                }
                1 => {
                    removed.extend(added.iter().filter(|add| add.0 == value));
                    history.ok(NODES[node], "remove", value, ());
                }
                2 => {
                    let all: BTreeSet<i64> = added.difference(removed).map(|add| add.0).collect();
                    history.ok(NODES[node], "read", (), json!(all));
                }
                _ => {
                    added.extend(&other[0]);
                    removed.extend(&other[1]);
                }
            }
        }
        let result = history.check(ModelKind::OrSet, Level::Eventual);
        let has_update = steps.iter().any(|&(_, step, _)| step < 2);
        let expected = if has_update { Verdict::Valid } else { Verdict::Unknown };
        prop_assert_eq!(result.verdict, expected, "{}", result.summary);
    }

    #[test]
    fn versioned_registers_match_generic_oracle(
        steps in prop::collection::vec((0..2usize, 0..4u8, 0..3usize), 1..6),
        end in 0..6usize,
        has_clocks: bool,
    ) {
        let clocked = [json!([0, [1, 0]]), json!([1, [0, 1]]), json!([2, [2, 0]])];
        let version = |n: usize| if has_clocks { clocked[n].clone() } else { json!([n, n]) };
        let state = |n: usize| match (has_clocks, n) {
            (false, _) => version(n % 3),
            (true, 0..3) => json!([version(n)]),
            (true, _) => json!([version(n % 3), version((n + 1) % 3)]),
        };
        let mut history = TestHistory::new();
        for (node, step, n) in steps {
            match step {
                0 => history.ok(NODES[node], "read", (), state(n)),
                1 => history.info(NODES[node], "write", version(n)),
                _ => history.ok(NODES[node], "write", version(n), ()),
            }
        }
        history.start_final_phase();
        for node in NODES {
            history.ok(node, "read", (), state(end));
        }
        let (history, own, budget) =
            (history.into_history(), LocalVisibility::Eventual, &Budget::DEFAULT);
        let (model, expected) = match has_clocks {
            true => (
                ModelKind::MvRegister,
                check_node_views(&MvRegisters::default(), own, &history, budget),
            ),
            false => (
                ModelKind::LwwRegister,
                check_node_views(&LwwRegisters::default(), own, &history, budget),
            ),
        };
        let actual =
            crate::models::register::eventual::check(&history, model, Settings::default().initial);
        prop_assert_eq!(actual.map(|j| j.verdict()), expected.map(|j| j.verdict()));
    }
}
