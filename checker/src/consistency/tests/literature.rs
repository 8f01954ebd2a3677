//! Example histories from the literature, and the consistency levels that they satisfy.

use super::super::Access;
use super::definitions::BruteForceOracle;
use super::histories::{Op, new_op};
use super::{check_history, holds};
use crate::history::NEVER;
use crate::level::Level::{
    self, Causal, CausalConvergence, CausalMemory, Linearizable, MonotonicReads, MonotonicWrites,
    Pram, ReadYourWrites, Regular, Sequential, WritesFollowReads,
};
use crate::report::AnomalyKind;

/// Parses a history with one session per line. Operations are `w x 1` (write), `r x 1` (read),
/// `u x 1>2` (update) and `o x 1` (indeterminate write).
///
/// If `is_serial` is set, the sessions run one after another. Otherwise they run column by column,
/// and the operations in a column overlap.
fn parse_history(lines: &[&str], is_serial: bool) -> Vec<Op> {
    let mut ops = Vec::new();
    for (session, line) in (0..).zip(lines) {
        for (column, text) in (0..).zip(line.split(',')) {
            let words: Vec<&str> = text.split_whitespace().collect();
            let [function, key_name, value] = words[..] else {
                continue;
            };
            let key = match key_name {
                "y" => 1,
                "z" => 2,
                _ => 0,
            };
            let access = parse_access(function, value);

            // Serial sessions are for tests in which real-time order is irrelevant.
            let slot = if is_serial {
                session * 100 + column
            } else {
                column * 10
            };
            let call = slot * 4 + session;
            let ret = match function {
                "o" => NEVER,
                _ if is_serial => call + 1,
                _ => call + 30,
            };
            ops.push(new_op(session, key, call, ret, access));
        }
    }
    ops
}

fn parse_access(function: &str, value: &str) -> Access<u8> {
    let number = |text: &str| text.parse().expect("a number");
    match value.split_once('>') {
        Some((read, written)) => update(number(read), number(written)),
        None if matches!(function, "w" | "o") => Access::Write(number(value)),
        None => Access::Read(number(value)),
    }
}

fn update(read: u8, written: u8) -> Access<u8> {
    Access::Update { read, written }
}

fn assert_levels(lines: &[&str], satisfied: &[Level], violated: &[Level]) {
    let report = check_history(&parse_history(lines, true));
    for level in satisfied {
        assert_eq!(
            holds(&report, *level),
            Some(true),
            "{level:?} {lines:?} {report:#?}"
        );
    }
    for level in violated {
        assert_eq!(holds(&report, *level), Some(false), "{level:?} {lines:?}");
    }
}

/// Asserts that both the checker and the oracle decide `level` as expected.
fn assert_decides(ops: &[Op], level: Level, expected: bool) {
    let by_checker = holds(&check_history(ops), level);
    let by_oracle = BruteForceOracle::new(ops).holds(level);
    assert_eq!(by_checker, Some(expected), "{level:?} {ops:?}");
    assert_eq!(by_oracle, Some(expected), "{level:?} {ops:?}");
}

/// Returns a history with a stale read. It is sequentially consistent but not linearizable.
pub(super) fn stale_read_history() -> Vec<Op> {
    parse_history(&["w x 1", "r x 0"], true)
}

#[test]
fn causal_memory_without_convergence() {
    // Bouajjani et al., 2017, figure 3 (a).
    assert_levels(
        &["w x 1, r x 2", "w x 2, r x 1"],
        &[CausalMemory, Causal, Pram, MonotonicReads, ReadYourWrites],
        &[CausalConvergence, Sequential, Linearizable],
    );
}

#[test]
fn causal_convergence_without_causal_memory() {
    // Bouajjani et al., 2017, figure 3 (b).
    assert_levels(
        &["w z 1, w x 1, w y 1", "w x 2, r z 0, r y 1, r x 2"],
        &[CausalConvergence, Causal, WritesFollowReads],
        &[CausalMemory, Pram, Sequential],
    );
}

#[test]
fn causal_memory_orders_dependencies_of_overwritten_writes() {
    // The last read shows that x was 1 before it was 2. So z was already 1 at the first read of x,
    // but the next read of z returned 0.
    assert_levels(
        &[
            "w z 1",
            "r z 1, w x 1, w y 1",
            "w x 2",
            "r x 2, r z 0, r y 1, r x 2",
        ],
        &[CausalConvergence, Causal, Pram, WritesFollowReads],
        &[CausalMemory, Sequential, Linearizable],
    );
}

#[test]
fn causal_without_convergence_or_causal_memory() {
    // Bouajjani et al., 2017, figure 3 (c): a session alternates between two concurrent writes.
    assert_levels(
        &["w x 1", "w x 2, r x 1, r x 2"],
        &[Causal, MonotonicWrites, WritesFollowReads, ReadYourWrites],
        &[CausalConvergence, CausalMemory, Pram],
    );
}

#[test]
fn sequential_consistency_litmus_tests() {
    // Attiya and Welch, 1994: sequentially consistent, but not linearizable.
    assert_levels(
        &["w x 1", "r x 0"],
        &[Sequential, CausalMemory, CausalConvergence],
        &[Linearizable],
    );
    // Store buffering: causally consistent, but not sequentially consistent.
    assert_levels(
        &["w x 1, r y 0", "w y 2, r x 0"],
        &[CausalMemory, CausalConvergence],
        &[Sequential, Regular],
    );
    // Independent reads of independent writes.
    assert_levels(
        &["w x 1", "w y 2", "r x 1, r y 0", "r y 2, r x 0"],
        &[CausalMemory, CausalConvergence],
        &[Sequential],
    );
}

#[test]
fn effect_seen_without_cause_violates_causal() {
    // Lloyd et al., 2011: a session that sees a reply must also see the message that caused it.
    assert_levels(
        &["w x 1", "r x 1, w y 2", "r y 2, r x 0"],
        &[Pram, MonotonicWrites, MonotonicReads, ReadYourWrites],
        &[Causal, WritesFollowReads, CausalMemory],
    );
}

#[test]
fn session_guarantees_are_independent() {
    assert_levels(
        &["w x 1, r x 0"],
        &[MonotonicReads, MonotonicWrites],
        &[ReadYourWrites, Pram],
    );
    assert_levels(
        &["w x 1", "r x 1, r x 0"],
        &[ReadYourWrites, MonotonicWrites],
        &[MonotonicReads],
    );
    assert_levels(
        &["w x 1, w y 2", "r y 2, r x 0"],
        &[ReadYourWrites, MonotonicReads, WritesFollowReads],
        &[MonotonicWrites, Pram, Causal],
    );
}

#[test]
fn regular_register_allows_new_old_inversion() {
    // Lamport, 1986: during a write, one read returns the new value and a later read the old one.
    let mut ops = parse_history(&["w x 1", "r x 1", "r x 0"], false);
    let spans = [(0, 100), (10, 20), (30, 40)];
    for (op, (call, ret)) in ops.iter_mut().zip(spans) {
        op.timed.call = call;
        op.timed.ret = ret;
    }

    let report = check_history(&ops);
    assert_eq!(holds(&report, Regular), Some(true));
    assert_eq!(holds(&report, Linearizable), Some(false));
    assert_eq!(holds(&report, Sequential), Some(true));
}

#[test]
fn aborted_read_violates_all_levels() {
    let mut ops = parse_history(&["w x 1", "r x 1"], false);
    ops[0].timed.op = Access::Aborted(1);
    let report = check_history(&ops);
    for level in Level::CONSISTENCY {
        assert_eq!(holds(&report, level), Some(false), "{level:?}");
    }
    let super::LevelStatus::Violated(witness) = report.status(Level::Causal) else {
        panic!("the level should be violated");
    };
    assert_eq!(witness.anomaly, AnomalyKind::AbortedRead);
    assert_eq!(witness.ops, [1, 0]);
}

#[test]
fn witness_steps_are_described() {
    let ops = parse_history(&["w x 1", "r x 1, w y 2", "r y 2, r x 0"], true);
    let report = check_history(&ops);
    let super::LevelStatus::Violated(witness) = report.status(WritesFollowReads) else {
        panic!("the level should be violated");
    };

    let name = |index: u32| {
        let op = &ops[index as usize];
        let key = ["x", "y"][op.key as usize];
        let session = op.session;
        match op.timed.op {
            Access::Read(value) => format!("r{session}({key}, {value})"),
            _ => format!("w{session}({key})"),
        }
    };
    let describe = |op: u32| format!("{} ran", name(op));
    let descriptions: Vec<String> = witness
        .steps
        .iter()
        .map(|step| step.message(&name, &describe))
        .collect();

    let expected = [
        "w0(x) ran, and r1(x, 1) observed that write.",
        "r1(x, 1) ran, and then w1(y) ran in the same session.",
        "w1(y) ran, and r2(y, 2) observed that write.",
        "r2(y, 2) ran, and then r2(x, 0) ran in the same session.",
        "r2(x, 0) observed the initial value.",
        "r2(x, 0) ran, although it comes after a newer write (w0(x) ran).",
    ];
    assert_eq!(descriptions, expected);
}

/// Returns `writers` followed by two sessions that access x and z. The order of the two writes of x
/// follows only from anti-dependencies.
fn anti_dependency_history(writers: &[&str]) -> Vec<Op> {
    let lines = ["w z 1, r x 1", "r x 2, r z 0"];
    parse_history(&[writers, &lines].concat(), true)
}

#[test]
fn search_finds_sequential_violation() {
    let mut ops = anti_dependency_history(&["w x 1, r y 0", "w y 1, w x 2"]);
    assert_decides(&ops, Sequential, false);

    // The violation remains if the write of 2 is indeterminate, because it still follows its
    // session's earlier write.
    ops[3].timed.ret = NEVER;
    assert_decides(&ops, Sequential, false);

    // If that write belongs to a separate session, a sequential order exists.
    ops[3].session = 9;
    assert_decides(&ops, Sequential, true);
}

#[test]
fn search_backtracks_after_wrong_first_choice() {
    // Try both invocation orders of the two writes of x. The search first assumes that writes took
    // effect in invocation order, and must still find a sequential order.
    for slots in [[0, 1], [1, 0]] {
        let mut ops = anti_dependency_history(&["w x 1", "w x 2"]);
        let times = [ops[0].timed, ops[1].timed];
        for (write, slot) in ops.iter_mut().zip(slots) {
            write.timed.call = times[slot].call;
            write.timed.ret = times[slot].ret;
        }
        assert_decides(&ops, Sequential, true);

        ops.swap(0, 1);
        assert_decides(&ops, Sequential, true);
    }
}

#[test]
fn cycle_that_rests_on_an_assumption_is_not_a_witness() {
    // Both writes of x precede both reads of y, and vice versa. Each of the four orders of the
    // writes therefore has a different cycle.
    let lines = [
        "w x 1, w z 1",
        "w x 2, w z 2",
        "w y 1, w z 3",
        "w y 2, w z 4",
        "r z 1, r z 2, r y 1",
        "r z 1, r z 2, r y 2",
        "r z 3, r z 4, r x 1",
        "r z 3, r z 4, r x 2",
    ];

    let report = check_history(&parse_history(&lines, true));

    let super::LevelStatus::Violated(witness) = report.status(Sequential) else {
        panic!("the level should be violated");
    };
    assert_eq!(witness.anomaly, AnomalyKind::NoOrder);
}

#[test]
fn no_op_update_is_treated_as_read() {
    let mut ops = parse_history(&["w x 1", "r x 1", "r x 1"], true);
    ops[1].timed.op = update(1, 1);
    assert_eq!(holds(&check_history(&ops), Linearizable), Some(true));
}

/// Builds a history on one key from `(session, invocation, completion, access)` tuples.
fn single_key_history(ops: &[(u32, u32, u32, Access<u8>)]) -> Vec<Op> {
    ops.iter()
        .map(|&(session, call, ret, access)| new_op(session, 0, call, ret, access))
        .collect()
}

#[test]
fn indeterminate_write_may_be_seen_without_its_predecessors() {
    let ops = single_key_history(&[
        (0, 1, NEVER, Access::Write(2)),
        (0, 3, 4, update(0, 3)),
        (0, 5, 6, Access::Read(4)),
        (0, 7, NEVER, Access::Write(4)),
        (0, 8, 9, Access::Read(2)),
        (0, 10, 11, Access::Write(5)),
    ]);
    assert_decides(&ops, WritesFollowReads, true);
}

#[test]
fn writes_follow_reads_covers_reads_of_updates() {
    let ops = single_key_history(&[
        (2, 0, 3, update(0, 1)),
        (0, 1, 2, Access::Write(2)),
        (0, 4, 5, Access::Write(3)),
        (2, 6, 9, update(3, 4)),
        (0, 7, 8, Access::Read(4)),
        (0, 10, 13, Access::Read(2)),
        (2, 11, 12, Access::Read(4)),
    ]);
    assert_decides(&ops, WritesFollowReads, false);
}

#[test]
fn indeterminate_update_depends_on_value_it_read() {
    let ops = single_key_history(&[
        (0, 0, NEVER, Access::Write(1)),
        (1, 2, NEVER, update(1, 2)),
        (2, 4, 5, Access::Read(2)),
        (2, 6, 7, Access::Read(1)),
    ]);
    for level in [Causal, CausalConvergence, Sequential] {
        assert_decides(&ops, level, false);
    }
}

#[test]
fn stale_read_is_found_among_concurrent_writes() {
    // The last read of 1 also causally follows the write of 5. That write is concurrent with the
    // write of 1, so only 2 overwrote it.
    let lines = [
        "w x 5, w y 6",
        "w x 1",
        "r x 1, w x 2, w y 3",
        "r y 3, w z 4",
        "r y 6, r z 4, r x 1",
    ];
    assert_levels(
        &lines,
        &[Pram, MonotonicReads, WritesFollowReads],
        &[Causal],
    );
}

#[test]
fn write_before_update_precedes_write_it_read() {
    // The write of 5 causally precedes the read of 2. It must therefore precede the update, and so
    // also the write of 1.
    for reader in ["u x 1>2, r y 6, r x 2", "r x 1, u x 1>2, r y 6, r x 2"] {
        let lines = ["w x 1, w x 5, w y 6", reader];
        assert_eq!(
            BruteForceOracle::new(&parse_history(&lines, true)).holds(Pram),
            Some(false)
        );
        assert_levels(&lines, &[], &[Pram, CausalMemory]);
    }
}

#[test]
fn observed_write_does_not_mask_own_overwrite() {
    // The second session last saw x = 3, which is concurrent with 1. Its own write of 2 still makes
    // 1 stale.
    let lines = ["o x 3", "w x 1, w x 2, r x 3, w y 6", "r y 6, r x 1"];
    assert_eq!(
        BruteForceOracle::new(&parse_history(&lines, true)).holds(Causal),
        Some(false)
    );
    assert_levels(&lines, &[], &[Causal]);
}
