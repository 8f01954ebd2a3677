//! Tests the transaction checks. An execution at an isolation level must pass at that level, and
//! each anomaly must be found at exactly the levels that forbid it.

use std::collections::BTreeSet;

use checker::Level::{
    self, CursorStability, ReadAtomic, ReadCommitted, ReadUncommitted, Serializable,
    SnapshotIsolation, StrictSerializable,
};
use checker::ModelKind::{self, ListAppend, RwRegister};
use checker::testing::TestHistory;
use checker::{EventKind, Verdict};
use serde_json::{Value, json};
use workloads::RunOptions;
use workloads::options::{Availability, ConsistencyModels, Fault};
use workloads::random::{RandomStream, Seed};

use super::case_count;
use super::trial::{run_trial, trial_options};

/// The values written to each of two keys, in write order.
type Store = [Vec<u64>; 2];

/// A transaction on a `Store`.
#[derive(Debug, Clone)]
struct Txn {
    /// The micro-operations, as (key, value). A value of `None` denotes a read.
    steps: Vec<(usize, Option<u64>)>,
    /// The result of each read: the key's whole list. The register model exposes only the last
    /// element.
    reads: Vec<Vec<u64>>,
    outcome: EventKind,
}

fn generate_txns(random: &mut RandomStream) -> Vec<Txn> {
    let outcomes = [EventKind::Fail, EventKind::Info];
    let txn = |number: u64| Txn {
        steps: (0..random.between(1, 4))
            .map(|step| {
                (
                    random.below(2) as usize,
                    random.random_ratio(1, 2).then_some(10 * number + step),
                )
            })
            .collect(),
        reads: Vec::new(),
        outcome: *outcomes
            .get(random.below(8) as usize)
            .unwrap_or(&EventKind::Ok),
    };
    (1..=4).map(txn).collect()
}

/// Applies the writes in `steps` to `store`.
fn apply(store: &mut Store, steps: &[(usize, Option<u64>)]) {
    for (key, value) in steps {
        store[*key].extend(*value);
    }
}

/// Executes the transactions in a random interleaving that `level` permits. Writes are buffered
/// until commit.
fn execute(txns: &mut [Txn], level: Level, random: &mut RandomStream) {
    let mut store = Store::default();
    let mut snapshots: Vec<Option<Store>> = vec![None; txns.len()];
    let mut done = vec![0; txns.len()];
    let (mut pending, mut current) = ((0..txns.len()).collect::<Vec<_>>(), None);
    while let Some(&picked) = random.choose(&pending) {
        let n = *current.insert(current.filter(|_| level == Serializable).unwrap_or(picked));
        let snapshot = snapshots[n].get_or_insert_with(|| store.clone());
        let Some(&(key, write)) = txns[n].steps.get(done[n]) else {
            let txn = &mut txns[n];
            let mut written = txn.steps.iter().filter(|step| step.1.is_some());
            if level == SnapshotIsolation && written.any(|(key, _)| snapshot[*key] != store[*key]) {
                txn.outcome = EventKind::Fail;
            }
            if txn.outcome == EventKind::Ok
                || txn.outcome == EventKind::Info && random.random_ratio(1, 2)
            {
                apply(&mut store, &txn.steps);
            }
            pending.retain(|other| *other != n);
            current = None;
            continue;
        };
        let mut view = if level == SnapshotIsolation {
            &*snapshot
        } else {
            &store
        }
        .clone();
        if let Some(&other) = random
            .choose(&pending)
            .filter(|it| level == ReadUncommitted && **it != n)
        {
            apply(&mut view, &txns[other].steps[..done[other]]);
        }
        apply(&mut view, &txns[n].steps[..done[n]]);
        txns[n]
            .reads
            .extend(write.is_none().then(|| view[key].clone()));
        done[n] += 1;
    }
}

fn read_value(model: ModelKind, list: &[u64]) -> Value {
    if model == ListAppend {
        json!(list)
    } else {
        json!(list.last())
    }
}

/// Checks a history of mutually concurrent transactions, given as (request, response, outcome), and
/// returns the kinds of its anomalies.
fn check_history(
    model: ModelKind,
    level: Level,
    txns: &[(Value, Value, EventKind)],
) -> Vec<String> {
    let mut history = TestHistory::new();
    let invocations: Vec<_> = txns
        .iter()
        .map(|txn| history.invoke("n0", "txn", txn.0.clone()))
        .collect();
    for (invocation, (_, response, outcome)) in invocations.into_iter().zip(txns) {
        match outcome {
            EventKind::Ok => history.complete_ok(invocation, response.clone()),
            EventKind::Fail => history.complete_fail(invocation),
            _ => history.complete_info(invocation),
        }
    }
    let result = history.check(model, level);
    assert!(
        result.verdict != Verdict::Valid && !result.summary.starts_with("line"),
        "{result:?}"
    );
    result
        .anomalies
        .into_iter()
        .map(|it| it.kind.to_string())
        .collect()
}

fn check_txns(model: ModelKind, level: Level, txns: &[Txn]) -> Vec<String> {
    let write = if model == ListAppend { "append" } else { "w" };
    let steps = |txn: &Txn, reads: &[Vec<u64>]| -> Value {
        let mut reads = reads.iter().map(|list| read_value(model, list));
        let step = |(key, value): &(usize, Option<u64>)| match value {
            Some(value) => json!([write, key, value]),
            None => json!(["r", key, reads.next()]),
        };
        txn.steps.iter().map(step).collect()
    };
    let to_operation = |txn: &Txn| (steps(txn, &[]), steps(txn, &txn.reads), txn.outcome);
    check_history(
        model,
        level,
        &txns.iter().map(to_operation).collect::<Vec<_>>(),
    )
}

#[test]
fn executions_pass_at_their_own_isolation_level() {
    let mut random = Seed(1).stream("executions");
    for level in [
        ReadUncommitted,
        ReadCommitted,
        SnapshotIsolation,
        Serializable,
    ] {
        let mut serializable_anomalies = BTreeSet::new();
        for case in 0..case_count(1500) {
            let (mut txns, model) = (
                generate_txns(&mut random),
                [ListAppend, RwRegister][case % 2],
            );
            execute(&mut txns, level, &mut random);
            let kinds = check_txns(model, level, &txns);
            assert!(kinds.is_empty(), "{level:?} {model:?} {kinds:?} {txns:?}");
            serializable_anomalies.extend(check_txns(model, Serializable, &txns));
        }
        let expected = match level {
            ReadUncommitted => {
                "aborted-read dirty-update incompatible-order intermediate-read internal lost-update"
            }
            ReadCommitted => "incompatible-order internal lost-update",
            _ => "",
        };
        assert_eq!(
            Vec::from_iter(serializable_anomalies).join(" "),
            expected,
            "{level:?}"
        );
    }
}

/// Decides serializability by brute force, starting from `store`. Returns whether the committed
/// transactions in `rest`, plus some indeterminate ones, have a serial order that reproduces their
/// reads.
fn is_serializable(model: ModelKind, store: &Store, rest: &[&Txn]) -> bool {
    let can_be_next = |n: usize| {
        let (mut store, mut rest) = (store.clone(), rest.to_vec());
        let txn = rest.remove(n);
        let mut reads = txn.reads.iter().map(|list| read_value(model, list));
        let reads_match = txn.steps.iter().all(|step| {
            apply(&mut store, &[*step]);
            let is_checked = step.1.is_none() && txn.outcome == EventKind::Ok;
            !is_checked || reads.next() == Some(read_value(model, &store[step.0]))
        });
        txn.outcome != EventKind::Fail && reads_match && is_serializable(model, &store, &rest)
    };
    rest.iter().all(|txn| txn.outcome != EventKind::Ok) || (0..rest.len()).any(can_be_next)
}

#[test]
fn serializable_histories_have_no_anomalies() {
    let (mut random, mut counts) = (Seed(1).stream("orders"), [0; 2]);
    for case in 0..case_count(3000) {
        let (mut txns, model) = (
            generate_txns(&mut random),
            [ListAppend, RwRegister][case % 2],
        );
        execute(
            &mut txns,
            [ReadCommitted, Serializable][case / 2 % 2],
            &mut random,
        );
        for list in txns.iter_mut().flat_map(|txn| &mut txn.reads) {
            match random.below(24) {
                0 => list.reverse(),
                1 => list.truncate(list.len() / 2),
                2 => list.push(10 * random.between(1, 4) + random.below(3)),
                _ => {}
            }
        }
        let has_order = is_serializable(model, &Store::default(), &Vec::from_iter(&txns));
        let kinds = check_txns(model, Serializable, &txns);
        assert!(
            !has_order || kinds.is_empty(),
            "{model:?} {kinds:?} {txns:?}"
        );
        counts[0] += usize::from(has_order);
        counts[1] += usize::from(!kinds.is_empty());
    }
    assert!(counts.iter().all(|count| *count > 500), "{counts:?}");
}

/// Example histories, as (anomaly, weakest level that forbids it, responses). A leading `!` marks
/// an aborted transaction.
#[rustfmt::skip]
const ANOMALY_EXAMPLES: &[(&str, Level, &[&str])] = &[
    ("thin-air-read", ReadUncommitted, &[r#"[["w",1,7]]"#, r#"[["r",2,7]]"#]),
    ("duplicate-element", ReadUncommitted, &[r#"[["append",1,7]]"#, r#"[["r",1,[7,7]]]"#]),
    ("aborted-read", ReadCommitted, &[r#"![["w",1,7]]"#, r#"[["r",1,7]]"#]),
    ("dirty-update", ReadCommitted, &[r#"![["append",1,7]]"#, r#"[["append",1,8],["r",1,[7,8]]]"#]),
    ("intermediate-read", ReadCommitted, &[r#"[["w",1,7],["w",1,8]]"#, r#"[["r",1,7]]"#]),
    ("intermediate-read", ReadCommitted, &[r#"[["append",1,7],["append",1,8]]"#, r#"[["r",1,[7]]]"#]),
    ("own-future-read", ReadCommitted, &[r#"[["r",1,[7]],["append",1,7]]"#]),
    ("incompatible-order", ReadCommitted, &[r#"[["append",1,7]]"#, r#"[["append",1,8]]"#, r#"[["r",1,[7]]]"#, r#"[["r",1,[8,7]]]"#]),
    ("internal", ReadAtomic, &[r#"[["append",1,7],["r",1,null]]"#]),
    ("internal", ReadAtomic, &[r#"[["w",1,7]]"#, r#"[["r",1,null],["r",1,7]]"#]),
    ("lost-update", CursorStability, &[r#"[["r",1,null],["w",1,7]]"#, r#"[["r",1,null],["w",1,8]]"#]),
    ("lost-update", CursorStability, &[r#"[["r",1,[]],["append",1,7]]"#, r#"[["r",1,null],["append",1,8]]"#]),
];

#[test]
fn anomalies_are_found_at_levels_that_forbid_them() {
    for (kind, weakest, responses) in ANOMALY_EXAMPLES {
        let txn = |text: &&str| {
            let response: Value = serde_json::from_str(text.trim_start_matches('!')).expect("JSON");
            let mut request = response.clone();
            let steps = request.as_array_mut().into_iter().flatten();
            steps
                .filter(|it| it[0] == "r")
                .for_each(|it| it[2] = Value::Null);
            (
                request,
                response,
                if text.starts_with('!') {
                    EventKind::Fail
                } else {
                    EventKind::Ok
                },
            )
        };
        let model = if responses[0].contains("append") {
            ListAppend
        } else {
            RwRegister
        };
        let txns: Vec<_> = responses.iter().map(txn).collect();
        for level in &Level::ISOLATION {
            let is_found = check_history(model, *level, &txns)
                .iter()
                .any(|it| it == kind);
            assert_eq!(is_found, level.implies(*weakest), "{kind} {level:?}");
        }
    }
}

#[test]
fn parses_comma_separated_models_and_aliases() {
    let levels = |text: &str| {
        text.parse()
            .map(|all: ConsistencyModels| all.levels().to_vec())
    };
    assert_eq!(levels("PL-2"), Ok(vec![ReadCommitted]));
    assert_eq!(
        levels("serializable , PL-SS,PL-1"),
        Ok(vec![StrictSerializable])
    );
    assert_eq!(
        levels("PL-CS,read-atomic"),
        Ok(vec![ReadAtomic, CursorStability])
    );
    let error = levels("read-comitted").expect_err("a typo");
    assert!(error.contains("did you mean read-committed"), "{error}");
}

#[test]
fn available_store_survives_partitions_but_is_not_serializable() {
    let kinds = |models: &str| {
        let options = RunOptions {
            availability: Some(Availability(1.0)),
            consistency_models: models.parse().ok(),
            ..trial_options("txn-rw-register", 2, &[Fault::Partition])
        };
        let checks = run_trial("txn-rw-register", None, 1, options)
            .checks
            .into_iter();
        BTreeSet::from_iter(
            checks
                .flat_map(|check| check.anomalies)
                .map(|it| it.kind.to_string()),
        )
    };
    assert_eq!(kinds("read-uncommitted,read-atomic"), BTreeSet::new());
    for models in ["serializable", "read-atomic,cursor-stability"] {
        assert_eq!(kinds(models), ["lost-update".to_owned()].into(), "{models}");
    }
}
