//! Compares the checker with brute force on small histories, and with simulated stores on large
//! ones.

mod ambiguous;
mod limits;
mod oracle;
mod scans;
mod store;
mod textbook;
mod verifier;

use std::cell::RefCell;
use std::collections::BTreeSet;

use rand::{RngExt, SeedableRng};

use super::cycle_search::find_any_cycle;
use super::view::{Isolation, Precedence, Rules, View};
use super::{DependencyGraph, Findings, Transactions, VersionOrder, direct};
use crate::budget::Budget;
use crate::history::{EventKind, History, Val};
use crate::level::Level;
use crate::models::{ModelKind, Settings};
use crate::report::{Anomaly, AnomalyKind, Report, Verdict};
use crate::testing::oracle::{SeededRng, for_every_nth_case};
use oracle::satisfied_levels;
use store::{Reads, Step, Store, Txn, small_history, to_history};
use verifier::Verifier;

fn check(model: ModelKind, level: Level, history: &History) -> Report {
    check_with_step_limit(model, level, history, 200_000_000)
}

fn check_with_step_limit(model: ModelKind, level: Level, history: &History, steps: u64) -> Report {
    Budget::DEFAULT
        .with_step_limit(steps, |budget| {
            super::check(model, level, &Settings::default(), history, budget)
        })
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

    let witness_calls: Vec<usize> = anomaly
        .witness
        .iter()
        .map(|op| history.ops[*op as usize].call as usize)
        .collect();
    let (mut witness, rest): (Vec<_>, Vec<_>) = txns
        .iter()
        .cloned()
        .map(|txn| Txn {
            scans: Vec::new(),
            ..txn
        })
        .partition(|txn| witness_calls.contains(&txn.call));

    if matches!(
        anomaly.kind,
        AnomalyKind::Internal | AnomalyKind::NonRepeatableRead
    ) {
        // Such a transaction contradicts itself, whoever wrote the values.
        for mut txn in rest {
            txn.steps.retain(|step| matches!(step, Step::Write(..)));
            witness.push(txn);
        }
    } else {
        hide_writes(&mut witness, &rest, is_list);
    }

    let levels = satisfied_levels(&witness, is_list, &[level]);
    assert_eq!(levels, [], "{anomaly:?}\n{txns:?}");
}

/// Removes the values that the `writers` wrote from the reads of `txns`.
fn hide_writes(txns: &mut [Txn], writers: &[Txn], is_list: bool) {
    let witness = txns.to_vec();
    let is_hidden = |key, value| {
        let shown = store::visible(value);
        let is_writer = |txn: &Txn| txn.writes(key).any(|other| store::visible(other) == shown);
        shown.is_some() && writers.iter().any(is_writer) && !witness.iter().any(is_writer)
    };

    for txn in txns {
        txn.steps.retain_mut(|step| match step {
            Step::Read(key, list) if is_list => {
                list.retain(|value| !is_hidden(*key, *value));
                true
            }
            Step::Read(key, list) => list.last().is_none_or(|value| !is_hidden(*key, *value)),
            Step::Write(..) => true,
        });
    }
}

/// Returns whether the oracle's definition of `level` applies to the history of a report.
fn is_defined(level: Level, report: &Report) -> bool {
    // Lists that contradict each other have no version order to speak of.
    let has_version_order = report
        .violations
        .iter()
        .all(|anomaly| anomaly.kind != AnomalyKind::IncompatibleOrder);
    has_version_order || level.implies(Level::ReadCommitted)
}

/// Asserts that the anomalies of the requested level and the weakest violated levels are explained.
fn assert_explains_all(report: &Report, txns: &[Txn], is_list: bool, history: &History) {
    let verifier = |level| Verifier {
        txns,
        is_list,
        level,
    };

    let levels = report.levels.as_ref().expect("the levels");
    for level in levels.weakest_violated() {
        if is_defined(level, report)
            && let Some(result) = levels.level(level)
            && let Some(anomaly) = &result.violation
        {
            assert_explains(anomaly, &verifier(level), history);
        }
    }

    for anomaly in &report.violations {
        assert_explains(anomaly, &verifier(report.level), history);
    }
}

/// Returns the weakest level that forbids every anomaly of this kind, as documented.
fn forbidding_level(kind: AnomalyKind) -> Level {
    use {AnomalyKind as Kind, Level::*};

    match kind {
        Kind::G0
        | Kind::ThinAirRead
        | Kind::FutureRead
        | Kind::DuplicateElement
        | Kind::Internal => ReadUncommitted,
        Kind::G1c
        | Kind::AbortedRead
        | Kind::IntermediateRead
        | Kind::DirtyUpdate
        | Kind::OwnFutureRead
        | Kind::IncompatibleOrder => ReadCommitted,
        Kind::FracturedRead | Kind::NonRepeatableRead => ReadAtomic,
        Kind::LostUpdate => CursorStability,
        Kind::StaleRead => TxnCausal,
        Kind::GSingle => ConsistentView,
        Kind::GNonadjacent => SnapshotIsolation,
        Kind::G2Item => RepeatableRead,
        Kind::Phantom => Serializable,
        Kind::G0Process => StrongSessionReadUncommitted,
        Kind::G1cProcess => StrongSessionReadCommitted,
        Kind::GSingleProcess | Kind::GNonadjacentProcess => StrongSessionSnapshotIsolation,
        Kind::G2ItemProcess => StrongSessionSerializable,
        Kind::G0RealTime | Kind::LostElement => StrongReadUncommitted,
        Kind::G1cRealTime => StrongReadCommitted,
        Kind::GSingleRealTime | Kind::GNonadjacentRealTime => StrongSnapshotIsolation,
        Kind::G2ItemRealTime => StrictSerializable,
        _ => panic!("{kind} is not an anomaly of transactions"),
    }
}

/// Asserts that no level holds which forbids an anomaly that the report names, and that the
/// shortest proof comes first.
fn assert_names_agree_with_levels(report: &Report) {
    let levels = &report.levels.as_ref().expect("the levels").levels;
    let of_levels = levels.iter().filter_map(|result| result.violation.as_ref());
    for anomaly in report.violations.iter().chain(of_levels) {
        for result in levels {
            let weakest = forbidding_level(anomaly.kind);
            let is_forbidden = match anomaly.kind {
                AnomalyKind::Phantom => result.level.implies(weakest),
                _ => super::findings::implies(result.level, weakest),
            };
            let holds = result.holds == Some(true);
            assert!(!(is_forbidden && holds), "{:?} {anomaly:?}", result.level);
        }
    }

    let size = |anomaly: &Anomaly<u32>| anomaly.steps.len() + anomaly.witness.len();
    assert!(report.violations.is_sorted_by_key(size), "{report}");
}

/// Makes some of the writes in a history look alike.
type Disguise = fn(&mut [Txn], &mut SeededRng);

/// Compares every level with the oracle. Returns the kinds of the anomalies that were found.
fn compare_with_oracle(model: ModelKind, disguise: Option<Disguise>) -> BTreeSet<AnomalyKind> {
    let stride = if disguise.is_some() { 16 } else { 8 };
    compare_cases(model, disguise, false, stride)
}

fn compare_cases(
    model: ModelKind,
    disguise: Option<Disguise>,
    has_scans: bool,
    stride: usize,
) -> BTreeSet<AnomalyKind> {
    let is_list = model == ModelKind::ListAppend;
    let kinds = RefCell::new(BTreeSet::new());

    for_every_nth_case(stride, |seed, random| {
        let mut txns = small_history(has_scans, random);
        if let Some(disguise) = disguise {
            disguise(&mut txns, random);
            // Each ambiguous read multiplies the work of the oracle.
            if txns.len() > 5 || oracle::count_variants(&txns, is_list) > 256 {
                return;
            }
        }

        let history = to_history(model, &txns);
        let expected = satisfied_levels(&txns, is_list, &Level::ISOLATION);
        let report = check(model, Level::StrictSerializable, &history);
        let has_reads = txns.iter().any(|txn| txn.reads_any_of(&txns));
        let has_writes = txns
            .iter()
            .filter(|txn| txn.outcome != EventKind::Fail)
            .flat_map(|txn| &txn.steps)
            .any(|step| matches!(step, Step::Write(_, value) if store::visible(*value).is_some()));

        for result in &report.levels.as_ref().expect("the levels").levels {
            let level = result.level;
            if !is_defined(level, &report) {
                continue;
            }

            let may_be_unknown =
                !has_reads || !has_writes || (level == Level::CursorStability && is_list);
            let agrees = match result.holds {
                Some(holds) => holds == expected.contains(&level),
                None => may_be_unknown,
            };
            assert!(agrees, "seed {seed}: {result:#?}\n{txns:?}");
        }

        assert_explains_all(&report, &txns, is_list, &history);
        assert_names_agree_with_levels(&report);
        for anomaly in &report.violations {
            kinds.borrow_mut().insert(anomaly.kind);
        }
    });
    kinds.into_inner()
}

#[test]
fn lists_agree_with_brute_force() {
    let kinds = compare_with_oracle(ModelKind::ListAppend, None);
    assert!(kinds.len() >= 20, "{kinds:?}");
}

#[test]
fn registers_agree_with_brute_force() {
    let kinds = compare_with_oracle(ModelKind::RwRegister, None);
    assert!(kinds.len() >= 16, "{kinds:?}");
}

#[test]
fn deletes_agree_with_brute_force() {
    let disguise: Disguise = |txns, random| store::add_deletes(txns, random.random_range(2..=3));
    let kinds = compare_with_oracle(ModelKind::RwRegister, Some(disguise));
    assert!(kinds.len() >= 14, "{kinds:?}");
}

#[test]
fn scans_agree_with_brute_force() {
    let disguise: Disguise = |txns, random| store::add_deletes(txns, random.random_range(2..=9));
    for (disguise, stride) in [(None, 16), (Some(disguise), 32)] {
        let kinds = compare_cases(ModelKind::RwRegister, disguise, true, stride);
        assert!(kinds.contains(&AnomalyKind::Phantom), "{kinds:?}");
    }
}

#[test]
fn repeated_values_agree_with_brute_force() {
    let disguise: Disguise = |txns, random| {
        store::add_repetitions(txns, random.random_range(1..=2));
        store::add_deletes(txns, random.random_range(3..=20));
    };
    let kinds = compare_with_oracle(ModelKind::RwRegister, Some(disguise));
    assert!(kinds.len() >= 14, "{kinds:?}");
}

/// A write skew after a setup transaction, which the solver once blamed on the setup.
#[test]
fn verifier_rejects_a_hypothesis_that_is_stated_as_a_fact() {
    let txn = |call, ret, steps| Txn {
        steps,
        outcome: EventKind::Ok,
        process: call,
        call,
        ret,
        commit_ts: None,
        scans: Vec::new(),
    };
    let txns = [
        txn(0, 1, vec![Step::Write(0, 1), Step::Write(1, 2)]),
        txn(2, 4, vec![Step::Read(1, vec![2]), Step::Write(0, 3)]),
        txn(3, 5, vec![Step::Read(0, vec![1]), Step::Write(1, 4)]),
    ];
    let verifier = Verifier {
        txns: &txns,
        is_list: false,
        level: Level::StrictSerializable,
    };

    let history = to_history(ModelKind::RwRegister, &txns);
    let mut report = check(ModelKind::RwRegister, verifier.level, &history);
    let mut anomaly = report.violations.remove(0);
    assert_eq!(verifier.verify(&anomaly), Ok(()));
    assert_eq!(anomaly.ops, [1, 2]);

    anomaly.steps.remove(0);
    assert!(verifier.verify(&anomaly).is_err(), "a premise is missing");

    let hypothesis = "Op 3 wrote 3 to key 0 before op 1 wrote 1.".to_owned();
    let fact = "Op 3 read 2 from key 1, which op 1 wrote.".to_owned();
    anomaly.steps = vec![hypothesis.clone().into(), fact.into()];
    assert_eq!(verifier.verify(&anomaly), Err(hypothesis));
}

fn large_history(model: ModelKind, reads: Reads, seed: u64) -> History {
    let store = Store {
        reads,
        txns: 1_000,
        keys: 8,
        processes: 10,
        max_lag: 6,
        has_scans: false,
    };
    to_history(model, &store.run(&mut SeededRng::seed_from_u64(seed)))
}

#[test]
fn stores_satisfy_their_own_level_and_not_the_next() {
    use Level::*;

    assert_store_levels(Reads::Latest, StrictSerializable, None);
    assert_store_levels(
        Reads::StaleIfReadOnly,
        Serializable,
        Some(StrictSerializable),
    );
    assert_store_levels(Reads::Snapshot, SnapshotIsolation, Some(Serializable));
    assert_store_levels(Reads::Unchecked, ReadAtomic, Some(SnapshotIsolation));
    assert_store_levels(
        Reads::Committed,
        StrongReadCommitted,
        Some(MonotonicAtomicView),
    );
}

/// Asserts that large histories of a store satisfy `own_level` and violate `next_level`.
fn assert_store_levels(reads: Reads, own_level: Level, next_level: Option<Level>) {
    for (model, seed) in [
        (ModelKind::ListAppend, 1),
        (ModelKind::RwRegister, 2),
        (ModelKind::RwRegister, 3),
    ] {
        let history = large_history(model, reads, seed);
        let assert_verdict = |level, expected: Verdict| {
            let report = check(model, level, &history);
            assert_eq!(report.verdict(), expected, "{reads:?} {model:?}: {report}");
        };

        assert_verdict(own_level, Verdict::Valid);
        if let Some(level) = next_level {
            assert_verdict(level, Verdict::Invalid);
        }
    }
}

#[test]
fn exhausted_budget_is_not_a_pass() {
    let history = large_history(ModelKind::RwRegister, Reads::Latest, 1);
    let report = check_with_step_limit(ModelKind::RwRegister, Level::Serializable, &history, 100);
    assert_eq!(report.verdict(), Verdict::Unknown);
}

#[test]
fn other_levels_take_no_steps_from_the_requested_one() {
    let model = ModelKind::RwRegister;
    let history = large_history(model, Reads::StaleIfReadOnly, 1);
    let settings = Settings {
        decides_all_levels: true,
        ..Settings::default()
    };
    for level in [Level::TxnReadYourWrites, Level::Serializable] {
        let (alone, steps) = Budget::DEFAULT.with_step_limit(u64::MAX, |budget| {
            let report = super::check(model, level, &Settings::default(), &history, budget);
            (
                report.expect("well-formed"),
                u64::MAX - budget.remaining_steps(),
            )
        });
        let together = Budget::DEFAULT.with_step_limit(steps, |budget| {
            super::check(model, level, &settings, &history, budget)
        });
        assert_eq!(together.expect("well-formed").verdict(), alone.verdict());
    }
}

fn graph_with_write_skew() -> DependencyGraph {
    let history = large_history(ModelKind::ListAppend, Reads::Snapshot, 1);
    let mut txns =
        Transactions::parse(ModelKind::ListAppend, Val::NULL, &history).expect("well-formed");
    direct::resolve_reads(&mut txns, &mut Findings::default());
    let versions = VersionOrder::new(&mut txns, &mut Findings::default());
    DependencyGraph::new(&txns, &versions)
}

#[test]
fn components_yield_a_cycle_without_a_budget() {
    let graph = &graph_with_write_skew();

    let kind = |isolation| {
        let cycle = find_any_cycle(View {
            graph,
            rules: Rules::new(isolation, Precedence::None),
        });
        cycle.map(|cycle| cycle.class().kind())
    };
    assert_eq!(kind(Isolation::Serializable), Some(AnomalyKind::G2Item));
    assert_eq!(kind(Isolation::Snapshot), None);
}

#[test]
fn predecessors_are_the_inverse_of_successors() {
    let graph = &graph_with_write_skew();

    for isolation in [Isolation::Snapshot, Isolation::Serializable] {
        let rules = Rules::new(isolation, Precedence::RealTime);
        let view = View { graph, rules };
        let mut outgoing = BTreeSet::new();
        let mut incoming = BTreeSet::new();
        for node in 0..view.node_count() as u32 {
            view.successors(node, |next, link| _ = outgoing.insert((node, link, next)));
            view.predecessors(node, |prior, link| _ = incoming.insert((prior, link, node)));
        }
        assert!(!outgoing.is_empty());
        assert_eq!(outgoing.symmetric_difference(&incoming).next(), None);
    }
}
