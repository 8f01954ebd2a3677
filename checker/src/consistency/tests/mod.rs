//! Tests that the level checks agree with the definitions and with each other, and that their
//! witnesses are valid.

mod definitions;
mod histories;
mod large;
mod literature;

use definitions::BruteForceOracle;
use histories::{Op, generate, generate_sequential};
use std::cell::RefCell;
use std::collections::BTreeMap;

use super::*;
use crate::budget::{Budget, Exhausted};
use crate::history::NEVER;
use crate::level::Level;
use crate::report::AnomalyKind;
use crate::testing::oracle::for_each_case;
use rand::RngExt;

fn check_history(ops: &[Op]) -> ConsistencyReport<u8> {
    check_all(0, ops, &Budget::DEFAULT).expect("written values are unique")
}

/// Returns whether `level` holds, or `None` if it is unknown.
fn holds(report: &ConsistencyReport<u8>, level: Level) -> Option<bool> {
    match report.status(level) {
        LevelStatus::Holds => Some(true),
        LevelStatus::Violated(_) => Some(false),
        LevelStatus::Unknown(_) => None,
    }
}

fn level_results(report: &ConsistencyReport<u8>) -> Vec<(Level, Option<bool>)> {
    Level::CONSISTENCY
        .into_iter()
        .map(|level| (level, holds(report, level)))
        .collect()
}

#[test]
fn every_level_agrees_with_its_definition() {
    let counts: RefCell<BTreeMap<(Level, bool), u64>> = RefCell::default();
    for_each_case(|seed, random| {
        let ops = generate(random);
        let report = check_history(&ops);
        let oracle = BruteForceOracle::new(&ops);
        for level in Level::CONSISTENCY {
            let Some(actual) = holds(&report, level) else {
                assert_eq!(level, Level::Eventual);
                assert_eq!(oracle.holds(level), None, "seed {seed}: {ops:#?}");
                continue;
            };
            let expected = oracle.holds(level).unwrap_or(true);
            assert_eq!(actual, expected, "seed {seed}: {level:?} of {ops:?}");
            *counts.borrow_mut().entry((level, actual)).or_default() += 1;
        }
    });
    for level in Level::CONSISTENCY {
        for found in [true, false] {
            let count = counts.borrow().get(&(level, found)).copied().unwrap_or(0);
            assert!(count > 20, "{level:?} {found}: {count}");
        }
    }
    println!("{:?}", counts.borrow());
}

#[test]
fn stronger_levels_imply_weaker_ones() {
    let counterexamples: RefCell<BTreeMap<(Level, Level), u64>> = RefCell::default();
    for_each_case(|seed, random| {
        let ops = generate(random);
        let report = check_history(&ops);
        for strong in Level::CONSISTENCY {
            for weak in Level::CONSISTENCY {
                let both = (holds(&report, strong), holds(&report, weak));
                if both == (Some(true), Some(false)) {
                    assert!(
                        !strong.implies(weak),
                        "seed {seed}: {strong:?} {weak:?} {ops:#?}"
                    );
                    *counterexamples
                        .borrow_mut()
                        .entry((strong, weak))
                        .or_default() += 1;
                }
            }
        }
    });
    // Every pair of levels without an implication must have a counterexample.
    let mut missing: Vec<(Level, Level)> = Vec::new();
    for strong in Level::CONSISTENCY {
        for weak in Level::CONSISTENCY {
            let has_counterexample = counterexamples.borrow().contains_key(&(strong, weak));
            if !has_counterexample && !strong.implies(weak) {
                missing.push((strong, weak));
            }
        }
    }
    missing.retain(|pair| !RARELY_DISTINGUISHED.contains(pair));
    assert_eq!(missing, []);
}

/// Pairs of levels that only longer histories can distinguish. See [`literature`] for examples.
const RARELY_DISTINGUISHED: [(Level, Level); 2] = [
    (Level::CausalConvergence, Level::CausalMemory),
    (Level::CausalConvergence, Level::Pram),
];

#[test]
fn witness_alone_violates_level() {
    for_each_case(|seed, random| {
        let ops = generate(random);
        let report = check_history(&ops);
        let oracle = BruteForceOracle::new(&ops);
        for level in Level::CONSISTENCY {
            let LevelStatus::Violated(witness) = report.status(level) else {
                continue;
            };
            let context = format!("seed {seed}: {level:?} {witness:#?} of {ops:#?}");
            assert!(!witness.steps.is_empty(), "{context}");
            assert!(witness.subhistory.len() <= ops.len(), "{context}");
            assert_eq!(
                BruteForceOracle::new(&witness.subhistory).holds(level),
                Some(false),
                "{context}"
            );
            assert_eq!(
                holds(&check_witness(&witness.subhistory), level),
                Some(false),
                "{context}"
            );
            assert_eq!(oracle.holds(level), Some(false), "{context}");
            for step in &witness.steps {
                let name = |op: u32| format!("<{op}>");
                let message = step.message(name, name);
                assert!(
                    message.ends_with('.') && !message.contains("  "),
                    "{message}"
                );
            }
        }
    });
}

fn check_witness(ops: &[Op]) -> ConsistencyReport<u8> {
    check_history(ops)
}

#[test]
fn unread_indeterminate_operations_do_not_matter() {
    for_each_case(|seed, random| {
        let ops = generate(random);
        let expected = level_results(&check_history(&ops));
        let mut more = ops.clone();
        // Add an indeterminate write that nothing reads, and an indeterminate read.
        for (value, op) in [(200, Access::Write(200)), (201, Access::Read(201))] {
            let call = 1000 + value;
            let (session, key) = (random.random_range(0..3), random.random_range(0..2));
            let timed = crate::history::TimedOp {
                call,
                ret: NEVER,
                op,
            };
            more.push(SessionOp {
                session,
                key,
                timed,
            });
        }
        assert_eq!(
            level_results(&check_history(&more)),
            expected,
            "seed {seed}: {ops:#?}"
        );
    });
}

#[test]
fn sequential_histories_satisfy_all_implied_levels() {
    for_each_case(|seed, random| {
        let ops = generate_sequential(random);
        let report = check_history(&ops);
        for level in Level::CONSISTENCY
            .into_iter()
            .filter(|level| Level::Sequential.implies(*level))
        {
            let found = holds(&report, level);
            assert_eq!(found, Some(true), "seed {seed}: {level:?} of {ops:?}");
        }
    });
}

#[test]
fn results_are_invariant_under_relabeling_and_shuffling() {
    for_each_case(|seed, random| {
        let ops = generate(random);
        let expected = level_results(&check_history(&ops));
        let mut other = ops.clone();
        for op in &mut other {
            op.session = 17 - 3 * op.session;
            op.key = 9 - op.key;
            op.timed.call = 2 * op.timed.call + 5;
            if op.timed.ret != NEVER {
                op.timed.ret = 2 * op.timed.ret + 5;
            }
        }
        for at in (1..other.len()).rev() {
            other.swap(at, random.random_range(0..=at));
        }
        assert_eq!(
            level_results(&check_history(&other)),
            expected,
            "seed {seed}: {ops:#?}"
        );
    });
}

#[test]
fn staleness_matches_oracle() {
    for_each_case(|seed, random| {
        let ops = generate(random);
        let times: Vec<(u64, u64)> = ops
            .iter()
            .map(|op| (10 * u64::from(op.timed.call), 10 * u64::from(op.timed.ret)))
            .collect();
        let measured = measure_staleness(0, &ops, &times).expect("written values are unique");
        let expected = BruteForceOracle::new(&ops).staleness();
        let actual = measured.map(|m| {
            (
                m.reads,
                m.stale_reads,
                m.inversions,
                m.version_lag.max,
                m.time_lag_ns.max,
            )
        });
        assert_eq!(actual, expected, "seed {seed}: {ops:#?}");
        let is_regular = holds(&check_history(&ops), Level::Regular);
        let is_stale = measured.is_none_or(|m| m.stale_reads > 0);
        assert!(
            !(is_stale && is_regular == Some(true)),
            "seed {seed}: {ops:#?}"
        );
    });
}

#[test]
fn rejects_duplicate_writes() {
    let op = |key, value, call| SessionOp {
        session: 0,
        key,
        timed: crate::history::TimedOp {
            call,
            ret: call + 1,
            op: Access::Write(value),
        },
    };
    let twice = check_all(
        0,
        &[op(3, 1, 0), op(4, 1, 2), op(3, 1, 4)],
        &Budget::DEFAULT,
    );
    let expected = DuplicateWriteError {
        key: 3,
        value: 1,
        ops: [Some(0), Some(2)],
    };
    assert_eq!(twice, Err(expected));
    let initial = check_all(0, &[op(3, 0, 0)], &Budget::DEFAULT);
    assert_eq!(
        initial,
        Err(DuplicateWriteError {
            key: 3,
            value: 0,
            ops: [None, Some(0)]
        })
    );
}

#[test]
fn exhausted_budget_is_reported_as_unknown() {
    let ops = literature::stale_read_history();
    let report = Budget::DEFAULT.with_step_limit(0, |budget| check_all(0, &ops, budget));
    let report = report.expect("written values are unique");
    let status = report.status(Level::Sequential);
    assert_eq!(
        status,
        &LevelStatus::Unknown(UnknownReason::Exhausted(Exhausted::Steps))
    );
}

#[test]
fn smaller_budget_never_flips_a_result() {
    let unknown = std::cell::Cell::new(0);
    for_each_case(|seed, random| {
        let ops = generate(random);
        let expected = level_results(&check_history(&ops));
        let steps = 1 << random.random_range(0..16);
        let limited = Budget::DEFAULT.with_step_limit(steps, |budget| check_all(0, &ops, budget));
        let limited = level_results(&limited.expect("written values are unique"));
        for ((level, limited), (_, expected)) in limited.into_iter().zip(expected) {
            assert!(
                limited.is_none() || limited == expected,
                "seed {seed}: {level:?} with {steps} steps of {ops:?}"
            );
            unknown.set(unknown.get() + u32::from(limited != expected));
        }
    });
    assert!(unknown.get() > 100, "{unknown:?}");
}

#[test]
fn aborted_read_witness_includes_aborted_write() {
    let op = |key, access| SessionOp {
        session: key,
        key,
        timed: crate::history::TimedOp {
            call: 0,
            ret: 1,
            op: access,
        },
    };
    let mut ops = [
        op(1, Access::Aborted(3)),
        op(0, Access::Aborted(4)),
        op(0, Access::Aborted(3)),
        op(0, Access::Read(3)),
    ];
    for (at, op) in (0..).zip(&mut ops) {
        (op.timed.call, op.timed.ret) = (2 * at, 2 * at + 1);
    }
    let report = check_history(&ops);
    for level in Level::CONSISTENCY {
        let LevelStatus::Violated(witness) = report.status(level) else {
            panic!("{level:?} of {report:?}");
        };
        assert_eq!(
            (witness.anomaly, &witness.ops[..]),
            (AnomalyKind::AbortedRead, &[3, 2][..])
        );
        assert_eq!(witness.subhistory, ops[2..]);
    }
}

#[test]
fn names_match_documentation() {
    let levels = [
        (Level::Linearizable, "linearizable"),
        (Level::CausalConvergence, "causal-convergence"),
        (Level::Eventual, "eventual"),
    ];
    for (level, name) in levels {
        assert_eq!(level.as_str(), name);
    }
}

#[test]
fn computes_stale_fraction() {
    let session = |access, call| SessionOp {
        session: 0,
        key: 0,
        timed: crate::history::TimedOp {
            call,
            ret: call + 1,
            op: access,
        },
    };
    let mut ops = vec![session(Access::Write(1), 0)];
    let fraction = |ops: &[Op]| {
        let times = vec![(0, 0); ops.len()];
        let measured = measure_staleness(0, ops, &times).expect("written values are unique");
        measured.map(|measured| measured.stale_fraction())
    };
    assert_eq!(fraction(&ops), Some(0.0));
    ops.extend([0, 1, 1, 1].map(|found| session(Access::Read(found), 2)));
    for (at, op) in (0..).zip(&mut ops) {
        (op.timed.call, op.timed.ret) = (2 * at, 2 * at + 1);
    }
    assert_eq!(fraction(&ops), Some(0.25));
}
