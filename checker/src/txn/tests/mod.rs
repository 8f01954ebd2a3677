//! Compares the checker with brute force on small histories, and with simulated stores on large
//! ones.

mod oracle;
mod store;
mod textbook;
mod verifier;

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
use crate::testing::oracle::{SeededRng, for_every_nth_case};
use oracle::satisfied_levels;
use store::{Reads, Store, small_history, to_history};
use store::{Step, Txn};
use verifier::Verifier;

fn check(model: ModelKind, level: Level, history: &History) -> Report {
    let run =
        |budget: &Budget<'_>| super::check((model, level), &Settings::default(), history, budget);
    Budget::DEFAULT
        .with_step_limit(200_000_000, run)
        .expect("the transactions are well-formed")
}

/// Asserts that the steps of an anomaly are true, and that brute force rejects its witness even
/// without the values that other transactions wrote.
fn assert_explains(anomaly: &Anomaly<u32>, verifier: &Verifier<'_>, history: &History) {
    let Verifier {
        txns,
        is_list,
        level,
    } = *verifier;
    assert_eq!(
        verifier.verify(anomaly),
        Ok(()),
        "{level:?} {anomaly:?}\n{txns:?}"
    );
    let is_kept = |txn: &Txn| {
        anomaly
            .witness
            .iter()
            .any(|it| history.ops[*it as usize].call as usize == txn.call)
    };
    let (mut witness, mut rest): (Vec<_>, Vec<_>) = txns.iter().cloned().partition(is_kept);
    // Such a transaction contradicts itself, whoever wrote the values.
    if anomaly.kind == AnomalyKind::Internal {
        rest.iter_mut()
            .for_each(|txn| txn.steps.retain(|it| matches!(it, Step::Write(..))));
        witness.append(&mut rest);
    }
    let is_known = |key, value: &u32| {
        store::visible(*value).is_none()
            || rest
                .iter()
                .flat_map(|it| it.writes(key))
                .all(|it| it != *value)
    };
    for txn in &mut witness {
        txn.steps.retain_mut(|step| match step {
            Step::Read(key, list) if is_list => {
                list.retain(|it| is_known(*key, it));
                true
            }
            Step::Read(key, list) => list.last().is_none_or(|it| is_known(*key, it)),
            Step::Write(..) => true,
        });
    }
    assert_eq!(
        satisfied_levels(&witness, is_list, &[level]),
        [],
        "{anomaly:?}\n{txns:?}"
    );
}

/// Compares every level with the oracle. Returns the kinds of the anomalies that were found.
fn compare_with_oracle(model: ModelKind, has_deletes: bool) -> BTreeSet<AnomalyKind> {
    let kinds = RefCell::new(BTreeSet::new());
    for_every_nth_case(if has_deletes { 4 } else { 2 }, |seed, random| {
        let (mut txns, is_list) = (small_history(random), model == ModelKind::ListAppend);
        if has_deletes {
            store::add_deletes(&mut txns);
        }
        // Each empty read multiplies the work of the oracle.
        if has_deletes && txns.len() > 5 {
            return;
        }
        let history = to_history(model, &txns);
        let expected = satisfied_levels(&txns, is_list, &Level::ISOLATION);
        let report = check(model, Level::StrictSerializable, &history);
        let has = |kind| report.violations.iter().any(|it| it.kind == kind);
        let has_reads = txns.iter().any(|txn| {
            txn.outcome == crate::EventKind::Ok
                && txn.steps.iter().any(|it| matches!(it, Step::Read(..)))
        });
        for result in report.levels.iter().flat_map(|it| &it.levels) {
            let level = result.level;
            // Lists that contradict each other have no version order to speak of.
            if !level.implies(Level::ReadCommitted) && has(AnomalyKind::IncompatibleOrder) {
                continue;
            }
            let may_be_unknown = !has_reads
                || level == Level::CursorStability
                || has_deletes && !level.implies(Level::SnapshotIsolation);
            assert!(
                result
                    .holds
                    .map_or(may_be_unknown, |holds| holds == expected.contains(&level)),
                "seed {seed}: {result:#?}\n{txns:?}"
            );
        }
        kinds
            .borrow_mut()
            .extend(report.violations.iter().map(|it| it.kind));
        let levels = report.levels.as_ref().expect("the levels");
        let weakest = levels
            .weakest_violated()
            .into_iter()
            .filter(|it| it.implies(Level::ReadCommitted) || !has(AnomalyKind::IncompatibleOrder));
        let anomalies = weakest.filter_map(|it| Some((it, levels.level(it)?.violation.as_ref()?)));
        for (level, anomaly) in
            anomalies.chain(report.violations.iter().map(|it| (report.level, it)))
        {
            assert_explains(
                anomaly,
                &Verifier {
                    txns: &txns,
                    is_list,
                    level,
                },
                &history,
            );
        }
    });
    kinds.into_inner()
}

#[test]
fn lists_agree_with_brute_force() {
    let kinds = compare_with_oracle(ModelKind::ListAppend, false);
    assert!(kinds.len() >= 20, "{kinds:?}");
}

#[test]
fn registers_agree_with_brute_force() {
    let kinds = compare_with_oracle(ModelKind::RwRegister, false);
    assert!(kinds.len() >= 16, "{kinds:?}");
}

#[test]
fn deletes_agree_with_brute_force() {
    let kinds = compare_with_oracle(ModelKind::RwRegister, true);
    assert!(kinds.len() >= 14, "{kinds:?}");
}

/// A write skew after a setup transaction, which the solver once blamed on the setup.
#[test]
fn verifier_rejects_a_hypothesis_that_is_stated_as_a_fact() {
    let txns = [
        (0, 1, [Step::Write(0, 1), Step::Write(1, 2)]),
        (2, 4, [Step::Read(1, vec![2]), Step::Write(0, 3)]),
        (3, 5, [Step::Read(0, vec![1]), Step::Write(1, 4)]),
    ];
    let txns = txns.map(|(call, ret, steps)| Txn {
        steps: steps.into(),
        outcome: crate::EventKind::Ok,
        process: call,
        call,
        ret,
        commit_ts: None,
    });
    let verifier = Verifier {
        txns: &txns,
        is_list: false,
        level: Level::StrictSerializable,
    };
    let mut anomaly = check(
        ModelKind::RwRegister,
        verifier.level,
        &to_history(ModelKind::RwRegister, &txns),
    )
    .violations
    .remove(0);
    assert_eq!(
        (verifier.verify(&anomaly), &anomaly.ops),
        (Ok(()), &vec![1, 2])
    );
    anomaly.steps.remove(0);
    assert!(verifier.verify(&anomaly).is_err(), "a premise is missing");
    let old = [
        "Op 3 wrote 3 to key 0 before op 1 wrote 1.",
        "Op 3 read 2 from key 1, which op 1 wrote.",
    ];
    anomaly.steps = old.map(|it| it.to_owned().into()).into();
    assert_eq!(verifier.verify(&anomaly), Err(old[0].to_owned()));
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
