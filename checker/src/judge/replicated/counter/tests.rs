//! Small counters that pass and fail, and the check against brute force.

use proptest::prelude::*;

use serde_json::Value;

use crate::judge::replicated::views::{self, OwnUpdates};
use crate::run::test_history::{Step, TestHistory};
use crate::run::{CheckResult, Operation};
use crate::{Budget, Level, ModelKind, Verdict};

pub(super) fn judge(history: TestHistory) -> CheckResult {
    history.judge(ModelKind::Counter, Level::Eventual)
}

fn kinds(result: &CheckResult) -> Vec<&str> {
    result.anomalies.iter().map(|a| a.kind.as_str()).collect()
}

/// Adds 5 at n0 and 3 and 4 at n1.
fn three_adds() -> TestHistory {
    let mut history = TestHistory::new();
    history.ok("n0", "add", 5, 5);
    history.ok("n1", "add", 3, 3);
    history.ok("n1", "add", 4, 4);
    history
}

/// Ends with these reads at n0, n1, ...
fn ending(mut history: TestHistory, values: &[i64]) -> CheckResult {
    history.finally();
    for (n, value) in values.iter().enumerate() {
        history.ok(&format!("n{n}"), "read", (), *value);
    }
    judge(history)
}

#[test]
fn the_sum_of_all_adds_passes() {
    let result = ending(three_adds(), &[12, 12]);
    assert_eq!(result.verdict, Verdict::Valid);
    assert_eq!(result.figures["acknowledged_sum"], 12);
    assert_eq!(result.figures["reads"], 2);
    assert_eq!(result.figures["final_values"]["n1"], 12);
}

#[test]
fn a_node_that_keeps_its_adds_to_itself_loses_those_of_others() {
    let result = ending(three_adds(), &[5, 12]);
    assert_eq!(kinds(&result), ["lost-add", "diverged"]);
    assert_eq!(
        result.anomalies[0].summary,
        "Lost updates: n0's final read (op 7) returned 5, expected 12 (the sum of acknowledged \
         adds)."
    );
    assert_eq!(result.anomalies[0].ops, [6]);
    assert_eq!(
        result.anomalies[1].summary,
        "Replicas diverged: the final reads returned 5 on n0, and 12 on n1."
    );
}

#[test]
fn no_add_is_blamed_because_its_size_fits() {
    for (value, kind) in [(9, "lost-add"), (16, "phantom-add")] {
        let result = ending(three_adds(), &[value, value]);
        assert_eq!(kinds(&result)[0], kind);
        assert_eq!(result.anomalies[0].ops, [6, 8], "only the final reads");
    }
}

#[test]
fn unknown_adds_may_count_or_not_but_not_in_part() {
    for (value, expected) in [
        (12, Verdict::Valid),
        (15, Verdict::Valid),
        (18, Verdict::Valid),
        (13, Verdict::Invalid),
        (19, Verdict::Invalid),
    ] {
        let mut history = three_adds();
        history.info("n0", "add", 3);
        history.info("n1", "add", 3);
        history.fail("n1", "add", 1);
        assert_eq!(
            ending(history, &[value, value]).verdict,
            expected,
            "{value}"
        );
    }
}

#[test]
fn the_last_final_read_of_a_node_counts() {
    let mut history = three_adds();
    history.finally();
    history.ok("n0", "read", (), 5);
    history.ok("n1", "read", (), 7);
    assert_eq!(ending(history, &[12, 12]).verdict, Verdict::Valid);
}

#[test]
fn a_read_may_lack_what_other_nodes_have_but_not_what_its_own_has() {
    let mut history = three_adds();
    history.ok("n0", "read", (), 5);
    let result = ending(history, &[12, 12]);
    assert_eq!(result.verdict, Verdict::Valid);
    assert_eq!(result.figures["stale_reads"], 1);
    assert_eq!(result.figures["stale_worst"], 7);

    let mut history = three_adds();
    history.ok("n1", "read", (), 6);
    assert_eq!(kinds(&ending(history, &[12, 12])), ["lost-add"]);
}

#[test]
fn nothing_is_read_before_it_was_asked_for() {
    let mut history = TestHistory::new();
    let add = history.invoke("n0", "add", 2);
    history.ok("n1", "read", (), 2);
    history.ok("n2", "read", (), 3);
    history.complete_ok(add, 2);
    let result = ending(history, &[2, 2]);
    assert_eq!(kinds(&result), ["phantom-add"]);
    assert_eq!(result.anomalies[0].nodes, ["n2"]);
}

#[test]
fn a_node_never_goes_down_but_overlapping_reads_may() {
    let mut history = three_adds();
    let slow = history.invoke("n0", "read", ());
    history.ok("n0", "read", (), 12);
    history.complete_ok(slow, 5);
    assert_eq!(ending(history, &[12, 12]).verdict, Verdict::Valid);

    let mut history = three_adds();
    history.ok("n0", "read", (), 12);
    history.ok("n0", "read", (), 8);
    let result = ending(history, &[12, 12]);
    assert_eq!(kinds(&result), ["counter-regress"]);
    assert_eq!(result.anomalies[0].ops, [6, 8]);
}

#[test]
fn some_violations_need_no_final_read() {
    let shows = |values: &[i64]| {
        let mut history = three_adds();
        for value in values {
            history.ok("n0", "read", (), *value);
        }
        judge(history).verdict == Verdict::Invalid
    };
    assert!(!shows(&[5, 12]));
    assert!(shows(&[13]), "too much");
    assert!(shows(&[12, 8]), "back");
}

#[test]
fn the_first_read_that_showed_more_is_named() {
    let mut history = three_adds();
    history.ok("n0", "read", (), 12);
    history.ok("n0", "read", (), 12);
    history.ok("n0", "read", (), 8);
    let result = ending(history, &[12, 12]);
    assert_eq!(result.anomalies[0].ops, [6, 10]);
}

#[test]
fn with_subtractions_a_counter_may_go_down() {
    let mut history = three_adds();
    history.ok("n0", "read", (), 12);
    history.ok("n0", "add", -2, -2);
    history.ok("n0", "read", (), 10);
    assert_eq!(ending(history, &[10, 10]).verdict, Verdict::Valid);
}

#[test]
fn without_final_reads_nothing_is_decided() {
    assert_eq!(judge(three_adds()).verdict, Verdict::Unknown);
}

#[test]
fn what_is_no_integer_makes_sums_unknown() {
    let mut history = three_adds();
    history.ok("n0", "add", "many", "many");
    assert_eq!(ending(history, &[12, 12]).verdict, Verdict::Unknown);
    let mut history = three_adds();
    history.ok("n0", "read", (), "many");
    assert_eq!(ending(history, &[12, 12]).verdict, Verdict::Unknown);
    let mut history = three_adds();
    history.ok("n0", "read", (), "many");
    assert_eq!(ending(history, &[11, 12]).verdict, Verdict::Invalid);
}

#[test]
fn too_many_sums_are_unknown_but_have_bounds() {
    let unknown = || {
        let mut history = TestHistory::new();
        (0..30).for_each(|n| history.info("n0", "add", 2 * 3_i64.pow(n)));
        history
    };
    assert_eq!(ending(unknown(), &[12, 12]).verdict, Verdict::Unknown);
    assert_eq!(
        ending(unknown(), &[3_i64.pow(30)]).verdict,
        Verdict::Invalid
    );
    assert_eq!(ending(unknown(), &[12, 13]).verdict, Verdict::Invalid);
}

#[test]
fn no_add_is_named_because_it_has_the_size_of_the_difference() {
    for value in [3, 21] {
        let mut history = TestHistory::new();
        history.ok("n1", "add", 3, 3);
        history.ok("n2", "add", 9, 9);
        assert_eq!(ending(history, &[value]).anomalies[0].ops, [4]);
    }
}

#[test]
fn how_much_may_have_happened_is_told() {
    let told = |deltas: &[i64], value| {
        let mut history = three_adds();
        deltas
            .iter()
            .for_each(|delta| history.info("n0", "add", *delta));
        ending(history, &[value]).anomalies[0].summary.clone()
    };
    assert_eq!(
        told(&[6], 19),
        "Unexpected total: n0's final read (op 9) returned 19, expected 12 to 18 (12 from \
         acknowledged adds, plus 0 to 6 from indeterminate adds)."
    );
    assert_eq!(
        told(&[6, -2], 9),
        "Lost updates: n0's final read (op 11) returned 9, expected 10 to 18 (12 from \
         acknowledged adds, plus -2 to 6 from indeterminate adds)."
    );
    assert_eq!(
        told(&[6], 15),
        "Unexpected total: n0's final read (op 9) returned 15, expected 12 to 18 (12 from \
         acknowledged adds, plus 0 to 6 from indeterminate adds). No subset of the indeterminate \
         adds gives that total."
    );
}

#[test]
fn a_read_proves_what_had_happened_and_it_counts_later() {
    // One add timed out, two were acknowledged; the read shows that the first one happened.
    let shown = |last: i64| {
        let mut history = TestHistory::new();
        history.info("n0", "add", 1);
        history.ok("n0", "add", 1, 1);
        history.ok("n0", "read", (), 2);
        history.ok("n0", "add", 1, 1);
        ending(history, &[last])
    };
    assert_eq!(shown(3).verdict, Verdict::Valid);
    let result = shown(2);
    assert_eq!(kinds(&result), ["lost-add", "lost-add"]);
    assert_eq!(
        result.summary,
        "Lost updates: n0's final read (op 9) returned 2, expected at least 3. Acknowledged adds \
         total 2, and op 5 read 2, which proves that indeterminate adds contributed at least 1. \
         (1 more anomaly)"
    );
    assert_eq!(
        result.anomalies[1].summary,
        "Lost updates: op 9 read 2 on n0, expected at least 3. The node had returned 2 (op 5) and \
         then acknowledged adds totaling 1."
    );
}

#[test]
fn what_was_shown_at_one_node_is_there_on_all_in_the_end() {
    let ended = |last: i64| {
        let mut history = TestHistory::new();
        history.info("n0", "add", 3);
        history.ok("n0", "read", (), 3);
        history.info("n0", "add", 2);
        history.ok("n1", "add", 5, 5);
        ending(history, &[last, last]).verdict
    };
    let valid: Vec<i64> = (0..12)
        .filter(|last| ended(*last) == Verdict::Valid)
        .collect();
    assert_eq!(valid, [8, 10]);
}

#[test]
fn what_failed_is_not_shown() {
    let mut history = TestHistory::new();
    let add = history.invoke("n0", "add", 4);
    history.ok("n1", "read", (), 4);
    history.complete_fail(add);
    let result = ending(history, &[0, 0]);
    assert_eq!(kinds(&result), ["phantom-add", "counter-regress"]);
    assert_eq!(
        result.anomalies[0].summary,
        "Unexpected total: op 2 read 4 on n1, which is 4 more than the highest total possible at \
         that time (excluding failed adds)."
    );
}

/// One move of a random history: which operation begins or ends, and how.
#[derive(Debug, Clone)]
pub(super) enum Move {
    Add { node: u8, delta: i64, end: u8 },
    Read { node: u8, value: i64 },
    SlowRead { node: u8 },
    EndSlow { value: i64 },
}

pub(super) fn moves() -> impl Strategy<Value = Move> {
    prop_oneof![
        4 => (0..2u8, 0..4i64, 0..6u8)
            .prop_map(|(node, delta, end)| Move::Add { node, delta, end }),
        2 => (0..2u8, 0..5i64).prop_map(|(node, value)| Move::Read { node, value }),
        1 => (0..2u8).prop_map(|node| Move::SlowRead { node }),
        1 => (0..8i64).prop_map(|value| Move::EndSlow { value }),
    ]
}

pub(super) fn acknowledged(moves: &[Move]) -> i64 {
    let deltas = moves.iter().map(|step| match step {
        Move::Add {
            delta, end: 3.., ..
        } => *delta,
        _ => 0,
    });
    deltas.sum()
}

pub(super) fn play(moves: &[Move], ends: [i64; 2]) -> TestHistory {
    let mut history = TestHistory::new();
    let mut slow = Vec::new();
    for step in moves {
        match step {
            Move::Add { node, delta, end } => {
                let node = format!("n{node}");
                match end {
                    0 => history.fail(&node, "add", *delta),
                    1 | 2 => history.info(&node, "add", *delta),
                    _ => history.ok(&node, "add", *delta, *delta),
                }
            }
            Move::Read { node, value } => history.ok(&format!("n{node}"), "read", (), *value),
            Move::SlowRead { node } => slow.push(history.invoke(&format!("n{node}"), "read", ())),
            Move::EndSlow { value } => {
                if let Some(read) = slow.pop() {
                    history.complete_ok(read, *value);
                }
            }
        }
    }
    history.finally();
    for (n, value) in ends.into_iter().enumerate() {
        history.ok(&format!("n{n}"), "read", (), value);
    }
    history
}

/// The demands, word by word, over all pairs and subsets.
fn is_valid_by_brute_force(history: TestHistory) -> bool {
    let mut ops: Vec<Operation> = Vec::new();
    for step in history.into_steps() {
        if let Step::Complete(op) = step {
            ops.push(op);
        }
    }
    let amount = |value: &Value| value.as_i64().expect("an integer");
    let adds: Vec<&Operation> = ops.iter().filter(|op| op.invocation.f == "add").collect();
    let reads = ops
        .iter()
        .filter(|op| op.invocation.f == "read" && op.is_ok());
    let reads: Vec<&Operation> = reads.collect();
    let total = |wanted: &dyn Fn(&Operation) -> bool| -> i64 {
        let chosen = adds.iter().filter(|op| wanted(op));
        chosen.map(|op| amount(&op.invocation.value)).sum()
    };
    let within_bounds = reads.iter().all(|read| {
        let low = total(&|add| {
            add.is_ok()
                && add.invocation.node == read.invocation.node
                && add.completion.index < read.invocation.index
        });
        let high = total(&|add| {
            let refused = add.is_fail() && add.completion.index < read.completion.index;
            add.invocation.index < read.completion.index && !refused
        });
        (low..=high).contains(&amount(&read.completion.value))
    });
    let stays = reads.iter().all(|a| {
        reads.iter().all(|b| {
            let since = total(&|add| {
                add.is_ok()
                    && add.invocation.node == a.invocation.node
                    && add.invocation.index > a.completion.index
                    && add.completion.index < b.invocation.index
            });
            a.invocation.node != b.invocation.node
                || a.completion.index > b.invocation.index
                || amount(&a.completion.value) + since <= amount(&b.completion.value)
        })
    });
    let unknown: Vec<u64> = adds
        .iter()
        .filter(|op| op.is_info())
        .map(|op| op.invocation.index)
        .collect();
    let finals = reads.iter().filter(|op| op.invocation.is_final);
    let finals: Vec<i64> = finals.map(|op| amount(&op.completion.value)).collect();
    let possible = (0..1u32 << unknown.len()).any(|subset| {
        let happened = |add: &Operation| {
            let place = unknown
                .iter()
                .position(|index| *index == add.invocation.index);
            add.is_ok() || place.is_some_and(|place| subset >> place & 1 == 1)
        };
        let was_there = reads.iter().all(|read| {
            let begun = |add: &Operation| add.invocation.index < read.completion.index;
            amount(&read.completion.value) <= total(&|add| happened(add) && begun(add))
        });
        was_there && total(&happened) == finals[0]
    });
    within_bounds && stays && possible && finals[0] == finals[1]
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(2000))]

    #[test]
    fn the_check_agrees_with_brute_force(
        moves in prop::collection::vec(moves(), 0..9),
        end in -1..4i64,
        other in prop_oneof![4 => Just(0i64), 1 => -2..3i64],
    ) {
        let end = acknowledged(&moves) + end;
        let ends = [end, end + other];
        let expected = is_valid_by_brute_force(play(&moves, ends));
        let result = judge(play(&moves, ends));
        prop_assert_eq!(result.verdict != Verdict::Invalid, expected, "{:?}", result);
        let is_tested = acknowledged(&moves) > 0;
        prop_assert!(!is_tested || result.verdict != Verdict::Unknown, "{:?}", result);
    }

    /// The definition knows more: which sums a choice of adds can have in between.
    #[test]
    fn what_the_rule_refutes_is_refuted_by_the_definition_for_all_objects(
        moves in prop::collection::vec(moves(), 0..9),
        end in -1..4i64,
        other in prop_oneof![4 => Just(0i64), 1 => -2..3i64],
    ) {
        let end = acknowledged(&moves) + end;
        let ends = [end, end + other];
        let result = judge(play(&moves, ends));
        let history = play(&moves, ends).into_history();
        let counters = crate::judge::Counters::default();
        let judged = views::judge_own(&counters, OwnUpdates::AtOnce, &history, &Budget::AMPLE);
        let judged = judged.expect("operations of a counter");
        let is_refuted = !judged.violations.is_empty();
        prop_assert!(is_refuted || result.verdict != Verdict::Invalid, "{:?}", result);
    }
}
