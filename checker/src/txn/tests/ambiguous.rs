//! Histories with deletes and repeated values.

use rand::{RngExt, SeedableRng};
use serde_json::json;

use super::oracle::{KEYS, count_variants, satisfied_levels};
use super::store::{
    Reads, Step, Store, Txn, add_deletes, add_repetitions, map_values, small_history, to_history,
};
use super::textbook::history;
use super::{check, check_with_step_limit};
use crate::budget::Budget;
use crate::history::{EventKind, History, read_json_lines};
use crate::level::Level;
use crate::models::{ModelKind, Settings};
use crate::report::{AnomalyKind, Verdict};
use crate::testing::oracle::{SeededRng, for_every_nth_case, one_in};

#[test]
fn stores_with_deletes_satisfy_their_weak_levels() {
    for (reads, level) in [
        (Reads::Unchecked, Level::ReadAtomic),
        (Reads::StaleIfReadOnly, Level::ConsistentView),
    ] {
        let store = Store {
            reads,
            txns: 500,
            keys: 8,
            processes: 10,
            max_lag: 6,
            has_scans: false,
        };
        let mut txns = store.run(&mut SeededRng::seed_from_u64(1));
        add_deletes(&mut txns, 3);
        let model = ModelKind::RwRegister;
        let report = check(model, level, &to_history(model, &txns));
        assert_eq!(report.verdict(), Verdict::Valid, "{report}");
    }
}

#[test]
fn lost_write_has_a_short_proof_after_any_number_of_deletes() {
    for count in [1, 30, 300] {
        let deletes = "0: w x nil; ".repeat(count);
        let (model, history) = history(&format!("{deletes} 0: w x 5; 0: r x nil"));
        let report = check(model, Level::TxnReadYourWrites, &history);
        assert_eq!(report.violations[0].kind, AnomalyKind::StaleRead);
        assert!(report.violations[0].steps.len() <= 8, "{report}");
    }
}

#[test]
fn inserts_are_counted_against_the_deletes_that_had_started() {
    let inserts: String = (1..=12)
        .map(|value| format!("{value}: r x nil, w x {value}; "))
        .collect();
    let deletes: String = (20..30)
        .map(|process| format!("{process}: w x nil; "))
        .collect();
    let (model, history) = history(&format!(
        "{inserts} {deletes} 0: r x nil, w x nil | 0: w x nil"
    ));
    let report = check(model, Level::Serializable, &history);
    assert_eq!(report.violations.len(), 1, "{report}");
    assert_eq!(report.violations[0].kind, AnomalyKind::LostUpdate);
    assert!(report.violations[0].steps.is_empty(), "{report}");
}

#[test]
fn repeated_appends_agree_with_brute_force() {
    let model = ModelKind::ListAppend;
    // These levels require a transaction to see its own appends, which tells them from equal ones.
    let mut levels = Level::ISOLATION.to_vec();
    levels.retain(|level| level.implies(Level::ReadAtomic));

    let mut case_count = 0;
    let mut valid_count = 0;
    let mut invalid_count = 0;
    for_every_nth_case(16, |seed, random| {
        case_count += 1;
        let mut txns = small_history(false, random);
        add_repetitions(&mut txns, random.random_range(1..=3));
        // Even counting the variants of a list takes time and memory factorial in its appends.
        let append_count = |key| txns.iter().flat_map(|txn| txn.writes(key)).count();
        if txns.len() > 5
            || (0..KEYS).any(|key| append_count(key) > 6)
            || count_variants(&txns, true) > 64
        {
            return;
        }

        let level = levels[random.random_range(0..levels.len())];
        let report = check(model, level, &to_history(model, &txns));
        let expected = satisfied_levels(&txns, true, &levels);
        if report.evidence().is_some() {
            let verdict = if expected.contains(&level) {
                valid_count += 1;
                Verdict::Valid
            } else {
                invalid_count += 1;
                Verdict::Invalid
            };
            assert_eq!(report.verdict(), verdict, "seed {seed}: {report}\n{txns:?}");
        }
        for result in report.levels.iter().flat_map(|all| &all.levels) {
            if let Some(holds) = result.holds
                && levels.contains(&result.level)
            {
                assert_eq!(
                    holds,
                    expected.contains(&result.level),
                    "seed {seed}: {result:?}\n{txns:?}"
                );
            }
        }
    });

    // Large cases and those without evidence were skipped.
    assert!(
        valid_count.min(invalid_count) > case_count / 20,
        "{valid_count} valid and {invalid_count} invalid of {case_count} cases"
    );
}

#[test]
fn repeated_values_leave_the_anomaly_its_name() {
    use AnomalyKind::{DuplicateElement, G1c, LostUpdate, ThinAirRead};
    use Level::{ReadCommitted, Serializable, SnapshotIsolation};

    for (text, level, kind) in [
        (
            "0: w x 10 | 0: r x 10, w x 11; 1: r x 10, w x 11",
            SnapshotIsolation,
            LostUpdate,
        ),
        (
            "0: r x nil, w x 1 | 1: r x nil, w x 1",
            Serializable,
            LostUpdate,
        ),
        (
            "0: w x 1; 0: w x 1 | 1: r x 1, w x 2; 2: r x 1, w x 2; 3: r x 1, w x 2",
            Serializable,
            LostUpdate,
        ),
        ("0: r y 5; 1: w x 1; 1: w x 1", Serializable, ThinAirRead),
        (
            "0: r x 1, w y 2; 1: r y 2, w x 1; 2: r y 2, w x 1",
            ReadCommitted,
            G1c,
        ),
        (
            "0: r x [], append x 1; 1: r x [], append x 1",
            SnapshotIsolation,
            LostUpdate,
        ),
        (
            "0: append x 1; 1: append x 1; 2: r x [1 1 1]",
            ReadCommitted,
            DuplicateElement,
        ),
    ] {
        let (model, history) = history(text);

        let report = check(model, level, &history);

        assert_eq!(report.violations[0].kind, kind, "{text}: {report}");
        assert!(!report.to_string().contains("real time"), "{report}");
    }
}

fn simulate(reads: Reads, txns: usize, keys: usize) -> Vec<Txn> {
    let store = Store {
        reads,
        txns,
        keys,
        processes: 8,
        max_lag: 4,
        has_scans: false,
    };
    store.run(&mut SeededRng::seed_from_u64(1))
}

/// Returns the steps of a check with this verdict. Indexing a transaction counts as one.
fn count_steps(model: ModelKind, level: Level, txns: &[Txn], verdict: Verdict) -> u64 {
    const LIMIT: u64 = 100_000_000;

    let history = to_history(model, txns);
    Budget::DEFAULT.with_step_limit(LIMIT, |budget| {
        let report = crate::txn::check(model, level, &Settings::default(), &history, budget)
            .expect("well-formed");
        assert_eq!(report.verdict(), verdict, "{model:?} {level:?}: {report}");
        LIMIT - budget.remaining_steps() + txns.len() as u64
    })
}

/// Makes a value that some read has observed equal to the one before it.
fn repeat_one_value(txns: &mut [Txn]) {
    let last_two = |step: &Step| match step {
        Step::Read(_, list) => list.last_chunk().copied(),
        Step::Write(..) => None,
    };
    let committed = txns[txns.len() / 2..]
        .iter()
        .filter(|txn| txn.outcome == EventKind::Ok);
    let [older, newer] = committed
        .flat_map(|txn| &txn.steps)
        .find_map(last_two)
        .expect("a read");
    map_values(txns, |value| if value == newer { older } else { value });
}

/// The simulated histories have timeouts already.
#[test]
fn one_repeated_value_costs_at_most_tenfold() {
    for (model, reads, level) in [
        (
            ModelKind::RwRegister,
            Reads::Latest,
            Level::StrictSerializable,
        ),
        (ModelKind::RwRegister, Reads::Unchecked, Level::ReadAtomic),
        (
            ModelKind::ListAppend,
            Reads::Snapshot,
            Level::SnapshotIsolation,
        ),
    ] {
        let mut txns = simulate(reads, 10_000, 300);
        let unique_steps = count_steps(model, level, &txns, Verdict::Valid);

        repeat_one_value(&mut txns);
        let steps = count_steps(model, level, &txns, Verdict::Valid);

        assert!(
            steps <= 10 * unique_steps,
            "{model:?} {level:?}: {unique_steps} to {steps}"
        );
    }
}

#[test]
fn stores_of_five_values_get_a_prompt_verdict() {
    for (model, reads, verdict) in [
        (ModelKind::RwRegister, Reads::Latest, Verdict::Valid),
        (ModelKind::RwRegister, Reads::Unchecked, Verdict::Invalid),
        (ModelKind::ListAppend, Reads::Latest, Verdict::Valid),
    ] {
        let mut txns = simulate(
            reads,
            if model == ModelKind::ListAppend {
                60
            } else {
                300
            },
            5,
        );
        map_values(&mut txns, |value| value / 10 % 5);

        let steps = count_steps(model, Level::StrictSerializable, &txns, verdict);

        assert!(steps < 20_000_000, "{model:?} {reads:?}: {steps}");
    }
}

/// Runs transactions one at a time, and lists them by session, without any times.
fn simulate_sessions() -> History {
    let txn_count = 1000;
    let key_count = 200;
    let session_count = 15;
    let value_count: usize = 12;

    let mut random = SeededRng::seed_from_u64(1);
    let mut registers = vec![None; key_count];
    let mut sessions = vec![String::new(); session_count];
    for _ in 0..txn_count {
        let mut steps = Vec::new();
        for _ in 0..8 {
            let key = random.random_range(0..key_count);
            if one_in(&mut random, 2) {
                steps.push(json!(["r", key, registers[key]]));
            } else {
                registers[key] = Some(random.random_range(0..value_count));
                steps.push(json!(["w", key, registers[key]]));
            }
        }

        let process = random.random_range(0..session_count);
        let event = json!({"process": process, "type": "ok", "f": "txn", "value": steps});
        sessions[process] += &(event.to_string() + "\n");
    }

    let (history, error) = read_json_lines(sessions.concat().as_bytes());
    assert_eq!(error, None);
    history
}

/// Without pruning, 100 million steps are not enough.
#[test]
fn repeated_values_need_no_real_time() {
    let history = simulate_sessions();
    let level = Level::StrongSessionSerializable;

    let report = check_with_step_limit(ModelKind::RwRegister, level, &history, 10_000_000);

    assert_eq!(report.verdict(), Verdict::Valid, "{report}");
}
