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
        let node = words[0];
        let function = words[1];
        let argument = parse_json(words[2]);
        match words[words.len() - 1] {
            "?" => history.info(node, function, argument),
            response => history.ok(node, function, argument, parse_json(response)),
        }
    }

    history.start_final_phase();
    for (node, value) in NODES.into_iter().zip(final_values) {
        history.ok(node, "read", (), value);
    }

    let result = history.check(model, Level::Eventual);
    assert_ne!(result.verdict(), Verdict::Unknown, "{ops}");
    result.anomalies.first().map(|anomaly| anomaly.kind)
}

fn parse_json(text: &str) -> Value {
    serde_json::from_str(text).expect("JSON")
}

#[test]
fn distinguishes_anomalies_from_allowed_behavior() {
    use AnomalyKind::{
        DuplicateElement, LostElement, LostWrite, PhantomElement, SeenAfterRemoval, ThinAirRead,
    };
    use ModelKind::{LwwRegister, OrSet, Register, Set};

    let check = |model, ops: &str, final_value: &str, expected: Option<AnomalyKind>| {
        let final_values = [parse_json(final_value), parse_json(final_value)];
        let actual = first_anomaly_kind(model, ops, final_values);
        assert_eq!(actual, expected, "{ops}");
    };

    check(Set, "n0 add 1; n0 read [1]; n1 remove 1", "[1]", None);
    check(Set, "n0 add 1; n1 remove 1", "[]", None);
    check(Set, "n0 add 1; n0 remove 1 ?", "[1]", None);
    check(Set, "n0 add 1; n0 remove 1", "[1]", Some(SeenAfterRemoval));
    check(
        Set,
        "n0 add 1; n1 read [1]; n1 remove 1",
        "[1]",
        Some(SeenAfterRemoval),
    );
    check(Set, "n1 remove 1; n0 add 1", "[]", None);
    check(OrSet, "n1 remove 1; n0 add 1", "[]", Some(LostElement));
    check(Set, "n0 remove 1; n0 add 1", "[]", Some(LostElement));
    check(Set, "n0 add 1 ?; n0 read [1]", "[]", Some(LostElement));
    check(Set, "n0 read [1]; n0 add 1", "[1]", Some(PhantomElement));
    check(Set, "n0 add 1", "[1, 1]", Some(DuplicateElement));

    check(Register, "n0 write 1; n1 read null; n1 write 2", "1", None);
    check(Register, "n0 write 1", "null", Some(LostWrite));
    check(Register, "n0 write 1; n0 write null", "null", None);
    check(Register, "n0 write 1", "2", Some(ThinAirRead));
    check(Register, "n0 read 7", "8", None);

    let writes = "n0 write [1,null] [1,5]; n1 write [2,null] ?";
    check(LwwRegister, writes, "[2, 6]", None);
    check(LwwRegister, writes, "[2, 4]", Some(LostWrite));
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
            assert_eq!(result.verdict(), expected, "{level:?}, total {total}");
        }
    }
}

#[test]
fn sets_reject_counter_updates() {
    for model in [ModelKind::GSet, ModelKind::Set] {
        let mut history = TestHistory::new();
        history.ok("n0", "dec", 2, 2);
        let history = history.into_history();

        let guarantee = Guarantee {
            model,
            level: Level::Eventual,
        };
        let report = guarantee.check(&Settings::default(), &history, &Budget::DEFAULT);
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
    let history = history.into_history();

    let counters = Counters::default();
    let verdict = |budget: &Budget<'_>| {
        let report = check_node_views(&counters, LocalVisibility::Immediate, &history, budget);
        report.expect("a counter").verdict()
    };
    let limits = std::iter::successors(Some(1u64), |steps| steps.checked_add(steps / 4 + 1));
    let mut verdicts: Vec<Verdict> = limits
        .map(|steps| Budget::DEFAULT.with_step_limit(steps, verdict))
        .collect();

    verdicts.dedup();
    assert_eq!(verdicts, [Verdict::Unknown, Verdict::Invalid]);
}

#[test]
fn keys_are_checked_independently() {
    let violations = |last_read: u8| {
        let ops = [
            ("add", "a", 1),
            ("add", "b", 2),
            ("read", "a", 1),
            ("read", "b", last_read),
        ];
        let mut lines = String::new();
        for (function, key, value) in ops {
            for kind in ["invoke", "ok"] {
                let event = json!({
                    "process": 0,
                    "type": kind,
                    "f": function,
                    "key": key,
                    "value": value,
                    "final": function == "read",
                });
                lines += &format!("{event}\n");
            }
        }

        let (history, _) = read_json_lines(lines.as_bytes());
        let guarantee = Guarantee {
            model: ModelKind::Counter,
            level: Level::Eventual,
        };
        let report = guarantee.check(&Settings::default(), &history, &Budget::DEFAULT);
        report.expect("a counter").violations
    };

    assert_eq!(violations(2), []);
    assert!(violations(0)[0].ops.contains(&3));
}

/// An action of a replica of an observed-remove set.
#[derive(Debug, Clone, Copy)]
enum SetAction {
    Add(i64),
    Remove(i64),
    Read,
    /// Merges the state of the other replica.
    Merge,
}

fn set_action() -> impl Strategy<Value = SetAction> {
    prop_oneof![
        (0..2i64).prop_map(SetAction::Add),
        (0..2i64).prop_map(SetAction::Remove),
        Just(SetAction::Read),
        Just(SetAction::Merge)
    ]
}

/// A replica of an observed-remove set. Both fields hold pairs of a value and a unique tag.
#[derive(Default, Clone)]
struct OrSetReplica {
    adds: BTreeSet<(i64, usize)>,
    tombstones: BTreeSet<(i64, usize)>,
}

/// Runs each action on the replica with that index. Then both replicas merge and read.
fn run_or_set(steps: &[(usize, SetAction)]) -> TestHistory {
    let mut history = TestHistory::new();
    let mut replicas: [OrSetReplica; 2] = Default::default();
    let final_steps = [
        (0, SetAction::Merge),
        (1, SetAction::Merge),
        (0, SetAction::Read),
        (1, SetAction::Read),
    ];

    for (tag, &(node, action)) in steps.iter().chain(&final_steps).enumerate() {
        if tag == steps.len() {
            history.start_final_phase();
        }

        let peer = replicas[1 - node].clone();
        let OrSetReplica { adds, tombstones } = &mut replicas[node];
        match action {
            SetAction::Add(value) => {
                adds.insert((value, tag));
                history.ok(NODES[node], "add", value, ());
            }
            SetAction::Remove(value) => {
                tombstones.extend(adds.iter().filter(|(element, _)| *element == value));
                history.ok(NODES[node], "remove", value, ());
            }
            SetAction::Read => {
                let elements: BTreeSet<i64> = adds
                    .difference(tombstones)
                    .map(|(element, _)| *element)
                    .collect();
                history.ok(NODES[node], "read", (), json!(elements));
            }
            SetAction::Merge => {
                adds.extend(peer.adds);
                tombstones.extend(peer.tombstones);
            }
        }
    }
    history
}

/// Returns one of three versions of a register, with a vector clock or else a timestamp.
fn register_version(index: usize, has_clocks: bool) -> Value {
    const CLOCKS: [[u8; 2]; 3] = [[1, 0], [0, 1], [2, 0]];
    if has_clocks {
        json!([index, CLOCKS[index]])
    } else {
        json!([index, index])
    }
}

/// Returns one of six results of a read. With vector clocks, the last three have two versions.
fn register_state(index: usize, has_clocks: bool) -> Value {
    let version = register_version(index % 3, has_clocks);
    if !has_clocks {
        version
    } else if index < 3 {
        json!([version])
    } else {
        json!([version, register_version((index + 1) % 3, has_clocks)])
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(1000))]

    #[test]
    fn correct_or_set_is_valid(steps in prop::collection::vec((0..2usize, set_action()), 0..14)) {
        let result = run_or_set(&steps).check(ModelKind::OrSet, Level::Eventual);

        let has_update = steps
            .iter()
            .any(|(_, action)| matches!(action, SetAction::Add(_)));
        let expected = if has_update { Verdict::Valid } else { Verdict::Unknown };
        prop_assert_eq!(result.verdict(), expected, "{}", result.summary);
    }

    #[test]
    fn versioned_registers_match_generic_oracle(
        steps in prop::collection::vec((0..2usize, 0..4u8, 0..3usize), 1..6),
        final_state in 0..6usize,
        has_clocks: bool,
    ) {
        let mut history = TestHistory::new();
        for (node, action, index) in steps {
            match action {
                0 => history.ok(NODES[node], "read", (), register_state(index, has_clocks)),
                1 => history.info(NODES[node], "write", register_version(index, has_clocks)),
                _ => history.ok(NODES[node], "write", register_version(index, has_clocks), ()),
            }
        }

        history.start_final_phase();
        for node in NODES {
            history.ok(node, "read", (), register_state(final_state, has_clocks));
        }
        let history = history.into_history();

        let visibility = LocalVisibility::Eventual;
        let expected = if has_clocks {
            check_node_views(&MvRegisters::default(), visibility, &history, &Budget::DEFAULT)
        } else {
            check_node_views(&LwwRegisters::default(), visibility, &history, &Budget::DEFAULT)
        };

        let model = if has_clocks { ModelKind::MvRegister } else { ModelKind::LwwRegister };
        let actual =
            crate::models::register::eventual::check(&history, model, Settings::default().initial);
        prop_assert_eq!(
            actual.map(|report| report.verdict()),
            expected.map(|report| report.verdict())
        );
    }
}

#[test]
fn replicas_must_converge_in_every_round() {
    // In each round, n0 adds 1. Each node that has a value then returns it in a final read.
    let check = |rounds: &[[Option<i64>; 2]]| {
        let mut history = TestHistory::new();
        for values in rounds {
            history.start_round();
            history.ok("n0", "add", 1, 1);
            history.start_final_phase();
            for (node, value) in NODES.into_iter().zip(values) {
                if let Some(value) = *value {
                    history.ok(node, "read", (), value);
                }
            }
        }
        history.check(ModelKind::Counter, Level::Eventual).verdict()
    };

    assert_eq!(check(&[[Some(1); 2], [Some(2); 2]]), Verdict::Valid);
    assert_eq!(check(&[[Some(1); 2], [Some(2), Some(1)]]), Verdict::Invalid);
    // A later round has repaired the loss.
    assert_eq!(check(&[[Some(1), Some(0)], [Some(2); 2]]), Verdict::Invalid);
    // The reads of an earlier round say nothing about later updates.
    assert_eq!(check(&[[Some(1); 2], [Some(2), None]]), Verdict::Valid);
    assert_eq!(check(&[[Some(1); 2], [None; 2]]), Verdict::Unknown);
}
