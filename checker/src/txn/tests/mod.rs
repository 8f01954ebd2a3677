//! Compares the checker with brute force on small histories, and with simulated stores on large
//! ones.

mod oracle;
mod store;
mod textbook;

use std::cell::RefCell;
use std::collections::BTreeSet;

use rand::SeedableRng;

use super::cycle_search::find_any_cycle;
use super::view::{Isolation, Precedence, Rules, View};
use super::{DependencyGraph, Findings, Transactions, VersionOrder, direct};
use crate::budget::Budget;
use crate::history::History;
use crate::level::Level;
use crate::models::{ModelKind, Settings};
use crate::report::{Anomaly, AnomalyKind, Report, Verdict};
use crate::testing::oracle::{SeededRng, for_each_case};
use oracle::Oracle;
use store::{Reads, Store, small_history, to_history};

fn check(model: ModelKind, level: Level, history: &History) -> Report {
    let run =
        |budget: &Budget<'_>| super::check((model, level), &Settings::default(), history, budget);
    Budget::DEFAULT
        .with_step_limit(200_000_000, run)
        .expect("the transactions are well-formed")
}

/// Asserts that the edges of an explanation form a cycle, and that its witness violates `level` by
/// itself.
fn assert_explains(anomaly: &Anomaly<u32>, model: ModelKind, level: Level, history: &History) {
    let edges: Vec<_> = anomaly.steps.iter().filter_map(|step| step.edge).collect();
    let mut pairs = edges.iter().zip(edges.iter().cycle().skip(1));
    assert!(
        pairs.all(|(edge, next)| edge.to == next.from),
        "{anomaly:#?}"
    );
    let witness = history.subhistory(anomaly.witness.iter().copied());
    assert_eq!(
        check(model, level, &witness).verdict(),
        Verdict::Invalid,
        "{anomaly:#?}"
    );
}

/// Compares every level with the oracle. Returns the kinds of the anomalies that were found.
fn compare_with_oracle(model: ModelKind) -> BTreeSet<AnomalyKind> {
    let kinds = RefCell::new(BTreeSet::new());
    for_each_case(|seed, random| {
        let txns = small_history(random);
        let history = to_history(model, &txns);
        let expected = Oracle::new(&txns, model == ModelKind::ListAppend).levels();
        let report = check(model, Level::StrictSerializable, &history);
        let has = |kind| report.violations.iter().any(|it| it.kind == kind);
        let has_reads = txns.iter().any(|txn| {
            txn.outcome == crate::EventKind::Ok
                && txn
                    .steps
                    .iter()
                    .any(|it| matches!(it, store::Step::Read(..)))
        });
        for result in report.levels.iter().flat_map(|it| &it.levels) {
            let level = result.level;
            // Lists that contradict each other have no version order to speak of.
            if !level.implies(Level::ReadCommitted) && has(AnomalyKind::IncompatibleOrder) {
                continue;
            }
            let may_be_unknown =
                !has_reads || matches!(level, Level::ConsistentView | Level::CursorStability);
            assert!(
                result
                    .holds
                    .map_or(may_be_unknown, |holds| holds == expected.contains(&level)),
                "seed {seed}: {result:#?}\n{txns:?}"
            );
        }
        for anomaly in &report.violations {
            kinds.borrow_mut().insert(anomaly.kind);
            assert_explains(anomaly, model, Level::StrictSerializable, &history);
        }
    });
    kinds.into_inner()
}

#[test]
fn lists_agree_with_brute_force() {
    let kinds = compare_with_oracle(ModelKind::ListAppend);
    assert!(kinds.len() >= 20, "{kinds:?}");
}

#[test]
fn registers_agree_with_brute_force() {
    let kinds = compare_with_oracle(ModelKind::RwRegister);
    assert!(kinds.len() >= 16, "{kinds:?}");
}

fn large_history(model: ModelKind, reads: Reads, seed: u64) -> History {
    let store = Store {
        reads,
        txns: 1_000,
        keys: 8,
        processes: 10,
        max_lag: 6,
    };
    to_history(model, &store.run(&mut SeededRng::seed_from_u64(seed)))
}

#[test]
fn stores_satisfy_their_own_level_and_not_the_next() {
    for (reads, holds, violated) in [
        (Reads::Latest, Level::StrictSerializable, None),
        (
            Reads::StaleIfReadOnly,
            Level::Serializable,
            Some(Level::StrictSerializable),
        ),
        (
            Reads::Snapshot,
            Level::SnapshotIsolation,
            Some(Level::Serializable),
        ),
        (
            Reads::Unchecked,
            Level::ReadAtomic,
            Some(Level::SnapshotIsolation),
        ),
        (
            Reads::Committed,
            Level::StrongReadCommitted,
            Some(Level::MonotonicAtomicView),
        ),
    ] {
        for (model, seed) in [
            (ModelKind::ListAppend, 1),
            (ModelKind::RwRegister, 2),
            (ModelKind::RwRegister, 3),
        ] {
            let history = large_history(model, reads, seed);
            let report = check(model, holds, &history);
            assert_eq!(
                report.verdict(),
                Verdict::Valid,
                "{reads:?} {model:?}: {report}"
            );
            for level in violated.into_iter() {
                let report = check(model, level, &history);
                assert_eq!(
                    report.verdict(),
                    Verdict::Invalid,
                    "{reads:?} {model:?}: {report}"
                );
            }
        }
    }
}

#[test]
fn exhausted_budget_is_not_a_pass() {
    let history = large_history(ModelKind::RwRegister, Reads::Latest, 1);
    let guarantee = (ModelKind::RwRegister, Level::Serializable);
    let run = |budget: &Budget<'_>| super::check(guarantee, &Settings::default(), &history, budget);
    let report = Budget::DEFAULT
        .with_step_limit(100, run)
        .expect("the history is well-formed");
    assert_eq!(report.verdict(), Verdict::Unknown);
}

#[test]
fn components_yield_a_cycle_without_a_budget() {
    let history = large_history(ModelKind::ListAppend, Reads::Snapshot, 1);
    let mut txns = Transactions::parse(ModelKind::ListAppend, crate::history::Val::NULL, &history)
        .expect("well-formed");
    direct::resolve_reads(&mut txns, &mut Findings::default());
    let versions = VersionOrder::new(&mut txns, &mut Findings::default());
    let graph = &DependencyGraph::new(&txns, &versions);
    let kind = |isolation| {
        let cycle = find_any_cycle(View {
            graph,
            rules: Rules(isolation, Precedence::None),
        });
        cycle.map(|cycle| cycle.class().kind())
    };
    assert_eq!(kind(Isolation::Serializable), Some(AnomalyKind::G2Item));
    assert_eq!(kind(Isolation::Snapshot), None);
}
