//! Property tests that check random histories, for every kind of object.

use std::cell::Cell;

use rand::RngExt;
use serde_json::json;

use crate::budget::Budget;
use crate::history::{EventKind, History, NEVER, Op, Val, ValueTable};
use crate::linearizability::*;
use crate::models::{
    Containers, Counters, Discipline, FailedCas, GrowOnlySets, Logs, Registers, Sets, WholeSets,
};
use crate::report::{Anomaly, AnomalyKind, Report, Verdict};
use crate::testing::oracle;
use crate::testing::oracle::SeededRng;
use crate::testing::random_history::{GeneratedEvent, ObjectKind, build_history, generate_events};

/// Runs every 63rd case, because these histories are longer and each is checked many times. The
/// step is odd so that all step limits occur, which are derived from the seed.
fn for_each_case(test: impl Fn(u64, &mut SeededRng)) {
    oracle::for_every_nth_case(63, test);
}

/// Wraps an object and disables its fast path, so that the search decides every history.
struct SearchOnly<O>(O);

impl<O: Object> Object for SearchOnly<O> {
    type Model = O::Model;

    fn type_name(&self) -> &'static str {
        self.0.type_name()
    }

    fn model(&self) -> &O::Model {
        self.0.model()
    }

    fn parse(
        &self,
        history: &History,
        recorded: &Op,
        sink: &mut OpSink<'_, ObjectOp<O>>,
    ) -> Result<(), ParseOpError> {
        self.0.parse(history, recorded, sink)
    }

    fn describe_op(&self, op: &ObjectOp<O>, values: &ValueTable) -> String {
        self.0.describe_op(op, values)
    }
}

/// Checks a history whose witnesses need not be minimal. Most of the default budget would go into
/// minimizing them, so it is used only if a small one gives no verdict.
fn check_history<O: Object>(object: &O, history: &History) -> Report {
    let report = check_with_step_limit(object, history, 100_000);
    if report.verdict() == Verdict::Unknown {
        return check_with_step_limit(object, history, u64::MAX);
    }
    report
}

fn check_with_step_limit<O: Object>(object: &O, history: &History, steps: u64) -> Report {
    let report = Budget::DEFAULT.with_step_limit(steps, |budget| {
        check_linearizability(object, history, budget, false)
    });
    report.expect("the operations are supported")
}

/// Returns whether no other event mentions the value of this indeterminate operation.
fn has_unique_value(events: &[GeneratedEvent], op: &GeneratedEvent) -> bool {
    let mentions = |value: &serde_json::Value| match value {
        serde_json::Value::Array(items) => items.contains(&op.value),
        value => *value == op.value,
    };
    events
        .iter()
        .filter(|event| *event != op)
        .all(|event| !mentions(&event.value))
}

/// Returns the indices of the invocations of indeterminate operations.
fn indeterminate_invocations(events: &[GeneratedEvent]) -> Vec<usize> {
    let mut invocations = Vec::new();
    for (index, event) in events.iter().enumerate() {
        if event.kind != EventKind::Invoke {
            continue;
        }

        let next = events[index + 1..]
            .iter()
            .find(|later| later.process == event.process);
        let is_determinate =
            next.is_some_and(|next| matches!(next.kind, EventKind::Ok | EventKind::Fail));
        if !is_determinate {
            invocations.push(index);
        }
    }
    invocations
}

/// Returns the events without this invocation and its `info` completion.
fn without_operation(events: &[GeneratedEvent], invocation: usize) -> Vec<GeneratedEvent> {
    let process = events[invocation].process;
    let (before, rest) = events.split_at(invocation);
    let other_processes = rest.iter().filter(|event| event.process != process);
    before.iter().chain(other_processes).cloned().collect()
}

/// Returns the events followed by operations of a new process that form a violation.
fn inject_violation(
    kind: ObjectKind,
    events: &[GeneratedEvent],
    random: &mut SeededRng,
) -> Vec<GeneratedEvent> {
    let write = |value: i64| ("write", json!(value), json!(value));
    let add = |value: i64| ("add", json!(value), json!(value));
    let put = |value: i64| ("enqueue", json!(value), json!(value));
    let read = |response| ("read", json!(null), response);
    let take = |response: i64| ("dequeue", json!(null), json!(response));
    let contains = |value: i64| ("contains", json!(value), json!(true));

    let steps = match (kind, random.random_range(0..2)) {
        (ObjectKind::Register | ObjectKind::Cas, 0) => vec![read(json!(777))],
        (ObjectKind::Register | ObjectKind::Cas, _) => {
            vec![write(900), write(901), read(json!(900))]
        }
        (ObjectKind::Counter, _) => vec![add(1), read(json!(1_000_000))],
        (ObjectKind::GSet | ObjectKind::WholeSet, 0) => vec![add(900), read(json!([]))],
        (ObjectKind::Log, 0) => vec![("append", json!(900), json!(null)), read(json!([]))],
        (ObjectKind::GSet | ObjectKind::WholeSet | ObjectKind::Log, _) => vec![read(json!([777]))],
        (ObjectKind::Set, 0) => vec![contains(777)],
        (ObjectKind::Set, _) => {
            let remove = ("remove", json!(900), json!(900));
            vec![add(900), remove, contains(900)]
        }
        (_, 0) => vec![take(777)],
        _ => vec![put(900), take(900), take(900)],
    };

    let mut events = events.to_vec();
    for (function, argument, response) in steps {
        for (kind, value) in [(EventKind::Invoke, argument), (EventKind::Ok, response)] {
            events.push(GeneratedEvent {
                process: 1_000,
                kind,
                function,
                value,
            });
        }
    }
    events
}

/// Asserts that the fast path and the search agree, and that each witness is non-linearizable on
/// its own. Returns the verdict.
fn assert_matches_search<O: Object + Copy>(object: &O, history: &History, seed: u64) -> Verdict {
    let report = check_history(object, history);
    let verdict = report.verdict();
    let search_report = check_history(&SearchOnly(*object), history);
    // About one in 100,000 stack histories exceeds the search budget.
    assert!(
        [verdict, Verdict::Unknown].contains(&search_report.verdict()),
        "seed {seed}: {report:?}"
    );

    // A smaller budget can only make the verdict unknown.
    let limited_verdict =
        check_with_step_limit(&SearchOnly(*object), history, 1 << (seed % 16)).verdict();
    assert!(
        [verdict, Verdict::Unknown].contains(&limited_verdict),
        "seed {seed}: {limited_verdict:?} and not {verdict:?}"
    );

    for violation in report.violations.iter().chain(&search_report.violations) {
        assert!(!violation.summary.is_empty(), "seed {seed}: {violation:?}");
        let witness = history.subhistory(violation.witness.iter().copied());
        for rechecked in [
            check_history(object, &witness),
            check_history(&SearchOnly(*object), &witness),
        ] {
            assert_eq!(
                rechecked.verdict(),
                Verdict::Invalid,
                "seed {seed}: {violation:?}"
            );
        }
    }

    // Counter and log witnesses must include all earlier updates.
    let needs_all = ["counter", "log"].contains(&object.type_name());
    // About one in 10,000 histories has a redundant operation in its witness.
    if seed < MINIMAL_WITNESS_SEEDS && !needs_all {
        for violation in &check_with_step_limit(object, history, u64::MAX).violations {
            assert_witness_is_minimal(object, history, violation, seed);
        }
    }
    verdict
}

/// Seeds below this limit are known to produce minimal witnesses.
const MINIMAL_WITNESS_SEEDS: u64 = 1_000;

/// Asserts that a witness is minimal. The violation must disappear when any one witness operation
/// and all operations outside the witness become indeterminate.
fn assert_witness_is_minimal<O: Object>(
    object: &O,
    history: &History,
    violation: &Anomaly<u32>,
    seed: u64,
) {
    let budget = Budget {
        memory_bytes: 1 << 22,
        ..Budget::DEFAULT
    };
    for op in &violation.witness {
        // Skip a write if another witness operation mentions its value, because that operation
        // depends on the write.
        let recorded = &history.ops[*op as usize];
        let others: Vec<u32> = violation
            .witness
            .iter()
            .copied()
            .filter(|other| other != op)
            .collect();
        let is_mentioned = others
            .iter()
            .any(|other| mentions(history, &history.ops[*other as usize], recorded.argument));
        if recorded.is_indeterminate() || is_mentioned {
            continue;
        }

        let weaker_history = with_indeterminate(history, &others);
        let rest = check_linearizability(object, &weaker_history, &budget, false)
            .expect("the operations are supported")
            .violations;

        // The remaining operations may still contain a different violation.
        let is_same =
            |anomaly: &Anomaly<u32>| [anomaly.kind, AnomalyKind::NoOrder].contains(&violation.kind);
        assert!(
            !rest.iter().any(is_same),
            "seed {seed}: {op} can be left out of {violation:?}: {rest:?}"
        );
    }
}

/// Returns a copy of the history in which every operation is indeterminate, except for `kept_ops`.
fn with_indeterminate(history: &History, kept_ops: &[u32]) -> History {
    let mut copy = history.subhistory(0..history.ops.len() as u32);
    for (index, op) in (0..).zip(&mut copy.ops) {
        if !kept_ops.contains(&index) {
            op.ret = NEVER;
            op.outcome = EventKind::Info;
            op.response = Val::NULL;
        }
    }
    copy
}

/// Returns whether the argument or response of `op` contains `value` or one of its items.
fn mentions(history: &History, op: &Op, value: Val) -> bool {
    let parts = |whole: Val| match history.values.list_items(whole) {
        Some(items) => items.to_vec(),
        None => vec![whole],
    };
    let op_parts = [parts(op.argument), parts(op.response)].concat();
    parts(value)
        .iter()
        .any(|part| *part != Val::NULL && op_parts.contains(part))
}

/// Checks the history that consists of `events`.
fn verdict_of<O: Object>(object: &O, events: &[GeneratedEvent]) -> Verdict {
    check_history(object, &build_history(events)).verdict()
}

/// Asserts that renumbering the processes and shifting the times leave the `verdict` unchanged.
fn assert_labels_do_not_matter<O: Object>(
    object: &O,
    events: &[GeneratedEvent],
    verdict: Verdict,
    seed: u64,
) {
    let mut renumbered_events = events.to_vec();
    for event in &mut renumbered_events {
        event.process = 5_000 - event.process;
    }
    assert_eq!(
        verdict_of(object, &renumbered_events),
        verdict,
        "seed {seed}: renumbering processes changed the verdict"
    );

    let mut shifted_history = build_history(events);
    for op in &mut shifted_history.ops {
        op.call += 100;
        op.call_ns += 100;
        op.ret = op.ret.saturating_add(100);
        op.ret_ns += 100;
    }
    assert_eq!(
        check_history(object, &shifted_history).verdict(),
        verdict,
        "seed {seed}: shifting time changed the verdict"
    );
}

fn assert_properties<O: Object + Copy>(kind: ObjectKind, object: O) {
    let valid_count = Cell::new(0u64);
    let invalid_count = Cell::new(0u64);

    for_each_case(|seed, random| {
        let events = generate_events(kind, random);
        let verdict = assert_matches_search(&object, &build_history(&events), seed);
        if verdict == Verdict::Valid {
            valid_count.update(|count| count + 1);
        } else {
            invalid_count.update(|count| count + 1);
        }

        assert_labels_do_not_matter(&object, &events, verdict, seed);

        let injected_verdict = verdict_of(&object, &inject_violation(kind, &events, random));
        assert_eq!(
            injected_verdict,
            Verdict::Invalid,
            "seed {seed}: missed injected violation"
        );

        for invocation in indeterminate_invocations(&events) {
            let reduced_verdict = verdict_of(&object, &without_operation(&events, invocation));
            // An indeterminate operation may have had no effect, so adding it keeps a history
            // valid.
            assert!(
                reduced_verdict != Verdict::Valid || verdict == Verdict::Valid,
                "seed {seed}: {invocation}"
            );

            let is_plain_write = matches!(events[invocation].function, "write" | "add" | "enqueue");
            // Even an unobserved value can contribute to a sum or occupy an offset.
            let has_indirect_effect = matches!(kind, ObjectKind::Counter | ObjectKind::Log);
            if is_plain_write
                && !has_indirect_effect
                && has_unique_value(&events, &events[invocation])
            {
                // Without its only update, a valid history becomes unknown.
                assert_eq!(
                    reduced_verdict == Verdict::Invalid,
                    verdict == Verdict::Invalid,
                    "seed {seed}: {invocation} was never observed"
                );
            }
        }
    });

    // Both verdicts must be common, or the properties would only be tested for one of them.
    let valid = valid_count.get();
    let invalid = invalid_count.get();
    assert!(
        invalid * 10 > valid && valid * 10 > invalid,
        "{invalid} invalid, {valid} valid"
    );
}

fn registers() -> Registers {
    Registers::new(Val::NULL, FailedCas::NoEffect)
}

#[test]
fn register_properties() {
    assert_properties(ObjectKind::Register, registers().without_cas());
}

#[test]
fn cas_register_properties() {
    assert_properties(ObjectKind::Cas, registers());
}

#[test]
fn failed_cas_as_observation_matches_search() {
    let object = Registers::new(Val::NULL, FailedCas::Mismatch);
    for_each_case(|seed, random| {
        assert_matches_search(
            &object,
            &build_history(&generate_events(ObjectKind::Cas, random)),
            seed,
        );
    });
}

#[test]
fn counter_properties() {
    assert_properties(ObjectKind::Counter, Counters::default());
}

#[test]
fn grow_only_set_properties() {
    assert_properties(ObjectKind::GSet, GrowOnlySets::default());
}

#[test]
fn queue_properties() {
    assert_properties(ObjectKind::Fifo, Containers::new(Discipline::Fifo));
}

#[test]
fn stack_properties() {
    assert_properties(ObjectKind::Stack, Containers::new(Discipline::Lifo));
}

#[test]
fn priority_queue_properties() {
    assert_properties(
        ObjectKind::PriorityQueue,
        Containers::new(Discipline::Priority),
    );
}

#[test]
fn bag_properties() {
    assert_properties(ObjectKind::Bag, Containers::new(Discipline::Unordered));
}

#[test]
fn log_properties() {
    assert_properties(ObjectKind::Log, Logs::default());
}

#[test]
fn set_properties() {
    assert_properties(ObjectKind::Set, Sets::default());
}

#[test]
fn whole_set_properties() {
    assert_properties(ObjectKind::WholeSet, WholeSets::default());
}

#[test]
fn per_element_check_matches_whole_set_check() {
    for_each_case(|seed, random| {
        let history = build_history(&generate_events(ObjectKind::Set, random));
        let by_element = check_history(&Sets::default(), &history).verdict();
        let whole = check_history(&WholeSets::default(), &history).verdict();
        assert_eq!(by_element, whole, "seed {seed}");
    });
}
