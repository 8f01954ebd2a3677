//! Tests the violations, explanations and methods that each kind of object reports.

use super::{check_diagram, verdict, violation_kind};
use crate::guarantee::model_tests::explain;
use crate::history::{Val, ValueTable};
use crate::linearizability::Object;
use crate::models::{
    Containers, Counters, Discipline, FailedCas, LockState, Locks, Logs, ModelKind, Registers,
    Sets, WholeSets,
};
use crate::report::{AnomalyKind, Verdict};

#[test]
fn detects_aborted_reads() {
    for (model, diagram) in [
        (ModelKind::Kv, "0: |- cas [null,1] -x  |- read 1 -|"),
        (ModelKind::Queue, "0: |- enqueue 1 -x  |- dequeue 1 -|"),
        (ModelKind::Queue, "0: |- enqueue 1 -x  |- peek 1 -|"),
        (
            ModelKind::GSet,
            "0: |- add 1 -x  |- add 2 -|  |- read [1,2] -|",
        ),
        (ModelKind::Log, "0: |- append 1 -x  |- read [1] -|"),
        (ModelKind::Log, "0: |- append 1 -x  |- poll 0 = 1 -|"),
        (ModelKind::Set, "0: |- add 1 -x  |- contains 1 = true -|"),
        (ModelKind::Set, "0: |- add 1 -x  |- remove 1 = true -|"),
        (
            ModelKind::Set,
            "0: |- remove 2 -| |- add 1 -x  |- read [1] -|",
        ),
    ] {
        assert_eq!(
            violation_kind(model, diagram),
            AnomalyKind::AbortedRead,
            "{diagram}"
        );
    }

    // A second add of 1 succeeded, so reading 1 is not an aborted read.
    let twice = "0: |- add 1 -x  |- add 1 -|  |- read [1,2] -|";
    assert_eq!(
        violation_kind(ModelKind::GSet, twice),
        AnomalyKind::ThinAirRead
    );
    insta::assert_snapshot!(
        explain(ModelKind::GSet, "0: |- add 1 -x  |- add 2 -|  |- read [1,2] -|"), @r"
    aborted-read: Aborted read: op 2 read [1, 2], but that result depends on a failed 
      operation (op 0, which added 1).
    - A failed operation must have no effect. If op 0 may have taken effect, it must be 
      reported as indeterminate (`info`).
    ops [0, 2], proof [0, 2]
    ");
}

#[test]
fn detects_thin_air_reads_without_search() {
    for (model, diagram) in [
        (
            ModelKind::Kv,
            "0: |- write 1 -|  |- write 1 -|  |- read 7 -|",
        ),
        (
            ModelKind::Set,
            "0: |- remove 2 -|  |- add 1 -|  |- read [1,7] -|",
        ),
        (ModelKind::Set, "0: |- read [] -|  |- contains 7 = true -|"),
        (
            ModelKind::Log,
            "0: |- append 1 -|  |- append 1 -|  |- read [7] -|",
        ),
        (
            ModelKind::Log,
            "0: |- append 1 -|  |- append 1 -|  |- poll 0 = 7 -|",
        ),
    ] {
        let report = check_diagram(model, diagram).expect(diagram);
        assert_eq!(report.violations.len(), 1, "{diagram}");
        assert_eq!(report.methods.get("values"), Some(&1), "{report:?}");
    }
    insta::assert_snapshot!(explain(ModelKind::Set, "0: |- remove 2 -|  |- read [7] -|"), @r"
    thin-air-read: Unexpected value: op 1 read [7], but 7 was never added.
    ops [1], proof [1]
    ");
}

#[test]
fn counter_supports_increments_and_decrements() {
    let diagram = "0: |- inc -|  |- add 4 -|  |- dec 2 -|  |- dec -|  |- read 2 -|";
    assert_eq!(verdict(ModelKind::Counter, diagram), Verdict::Valid);
    insta::assert_snapshot!(explain(ModelKind::Counter, "
        0: |- add 5 -|  |- add 1 -|  |- read 1 -|
        1:     |- add -2 --...
    "), @r"
    missed-add: Missed updates: op 3 read 1, expected at least 4.
    - Before the read started, 2 acknowledged operations had added 6.
    - At most 2 could have been subtracted before the read completed.
    ops [3], proof [0, 1, 2, 3]
    ");
    insta::assert_snapshot!(explain(ModelKind::Counter, "
        0: |- add -2 -|  |- add -1 -|  |- read 3 -|
        1:     |- add 5 --...
    "), @r"
    phantom-add: Unexpected total: op 3 read 3, expected at most 2.
    - Before the read completed, adds totaling 5 had started.
    - Before the read started, acknowledged operations had subtracted 3.
    ops [3], proof [0, 1, 2, 3]
    ");
}

#[test]
fn explains_decreasing_fencing_token() {
    insta::assert_snapshot!(
        explain(ModelKind::Mutex, "0: |- acquire = 3 -|  |- release -|  |- acquire = 2 -|"), @r"
    token-backwards: Fencing token out of order: op 2 returned token 2, expected a token 
      greater than 3.
    - Process 0 acquired the lock with token 3 (op 0).
    - Process 0 released the lock (op 1).
    - Process 0 acquired the lock with token 2 (op 2).
    - Each acquire must return a greater token than the previous one.
    ops [0, 1, 2], proof [0, 1, 2]
    ");
}

#[test]
fn explains_log_violations() {
    let summary = |diagram| {
        let explanation = explain(ModelKind::Log, diagram);
        let (summary, _) = explanation
            .split_once("\nops")
            .expect("an `ops` line follows");
        summary.split("\n- ").next().unwrap_or_default().to_owned()
    };
    let diagrams = [
        "0: |- append 1 -|  |- read [1,7] -|",
        "0: |- append 1 = 0 -|  |- append 2 = 0 -|",
        "0: |- append 1 = 0 -|  |- append 2 = null -|  |- poll 1 = 1 -|",
        "0: |- append 1 = 5 -|",
        "0: |- read [1] -|  |- append 1 -|",
        "0: |- append 1 -|  |- append 2 -|  |- read [2,1] -|",
        "0: |- append 1 -|  |- read [] -|",
    ];
    insta::assert_snapshot!(diagrams.map(summary).join("\n"), @r"
    thin-air-read: Unexpected value: op 1 read [1, 7], but 7 was never appended.
    same-place: Duplicate offset: op 0 appended 1 at offset 0 and op 1 appended 2 at offset 
      0, which puts two values at the same offset.
    two-places: Inconsistent offsets: op 0 appended 1 at offset 0 and op 2 found 1 at offset 
      1, which puts one value at two offsets.
    too-far: Offset out of range: op 0 appended 1 at offset 5, but too few values were 
      appended to reach that offset.
    future-read: Future read: op 0 read [1], which includes a value that had not been 
      appended yet.
    out-of-order: Wrong order: op 2 read [2, 1], which contradicts the real-time order of the 
      operations.
    missed-value: Missed value: op 1 read [], but a value that was appended earlier is 
      missing.
    ");
}

#[test]
fn describes_states() {
    let mut values = ValueTable::default();
    let one = values.intern(&1.into());
    let two = values.intern(&2.into());
    let text = |state: Option<String>| state.unwrap_or_default();
    assert_eq!(
        text(Sets::default().describe_state(&true, &values)),
        "was present"
    );
    assert_eq!(
        text(Sets::default().describe_state(&false, &values)),
        "was absent"
    );
    assert_eq!(
        text(Counters::default().describe_state(&7, &values)),
        "was 7"
    );

    let sets = WholeSets::default();
    let set = sets.describe_state(&vec![one, two], &values);
    assert_eq!(text(set), "held [1, 2]");

    let stack = Containers::new(Discipline::Lifo);
    assert_eq!(
        text(stack.describe_state(&vec![two, one], &values)),
        "held 2, 1"
    );
    assert_eq!(text(stack.describe_state(&vec![], &values)), "was empty");
    assert_eq!(
        text(Logs::default().describe_state(&vec![], &values)),
        "was empty"
    );

    let held_by = |holders| LockState {
        holders,
        token: None,
    };
    assert_eq!(
        text(Locks::new(1).describe_state(&held_by(vec![]), &values)),
        "was free"
    );
    assert_eq!(
        Locks::new(1).describe_state(&held_by(vec![3]), &values),
        None
    );

    let register = Registers::new(Val::NULL, FailedCas::NoEffect);
    assert_eq!(
        text(register.describe_state(&Val::NULL, &values)),
        "held null"
    );
}

#[test]
fn report_names_object_and_method() {
    for (model, diagram, noun, method) in [
        (ModelKind::Kv, "0: |- write 1 -|", "register", "zones"),
        (ModelKind::Counter, "0: |- read 1 -|", "counter", "bounds"),
        (ModelKind::GSet, "0: |- add 1 -|", "set", "snapshots"),
        (
            ModelKind::Queue,
            "0: |- enqueue 1 -|",
            "unordered queue",
            "pairs",
        ),
        (ModelKind::FifoQueue, "0: |- enqueue 1 -|", "queue", "pairs"),
        (ModelKind::Stack, "0: |- push 1 -|", "stack", "clearing"),
        (
            ModelKind::PriorityQueue,
            "0: |- insert 1 -|",
            "priority queue",
            "clearing",
        ),
        (ModelKind::Set, "0: |- add 1 -|", "element", "phases"),
        (
            ModelKind::Set,
            "0: |- remove 1 -|  |- read [] -|",
            "set",
            "search",
        ),
        (ModelKind::Mutex, "0: |- acquire -|", "mutex", "zones"),
        (ModelKind::Log, "0: |- append 1 -|", "log", "places"),
        (
            ModelKind::LwwRegister,
            "0: |- write [1,2] -|",
            "register",
            "timestamps",
        ),
        (
            ModelKind::MvRegister,
            "0: |- write [1,[2]] -|",
            "register",
            "search",
        ),
    ] {
        let report = check_diagram(model, diagram).expect(diagram);
        let methods: Vec<&str> = report.methods.keys().copied().collect();
        assert_eq!(report.noun, noun);
        assert_eq!(methods, [method]);
    }
}

#[test]
fn indeterminate_operations_need_no_search() {
    for (model, valid, invalid) in [
        (
            ModelKind::Stack,
            "
             0: |- push 1 -|  |- push 2 -|              |- pop 1 -|
             1:                             |- pop --...",
            "
             0: |- push 1 -|  |- push 2 -|  |- push 3 -|              |- pop 1 -|
             1:                                          |- pop --...",
        ),
        (
            ModelKind::PriorityQueue,
            "
             0: |- insert 1 -|  |- insert 2 -|               |- take 1 -|
             1:                                 |- take --...",
            "
             0: |- insert 1 -|  |- insert 2 -|  |- insert 3 -|               |- take 1 -|
             1:                                                 |- take --...",
        ),
        (
            ModelKind::Queue,
            "
             0: |- enqueue 1 -|                    |- dequeue null -|
             1:                  |- dequeue --...",
            "
             0: |- enqueue 1 -|  |- enqueue 2 -|                    |- dequeue null -|
             1:                                   |- dequeue --...",
        ),
        (
            ModelKind::FifoQueue,
            "
             0: |- enqueue 1 -|  |- enqueue 2 -|  |- dequeue 2 -|  |- dequeue null -|
             1:                  |- dequeue --...",
            "
             0: |- enqueue 1 -|  |- enqueue 2 -|  |- dequeue 2 -|
             1:                                                   |- dequeue --...",
        ),
        (
            ModelKind::Log,
            "
             0:                   |- append 6 = 1 -|
             1: |- append 5 --...",
            "
             0: |- append 6 = 1 -|
             1:                    |- append 5 --...",
        ),
        (
            ModelKind::Counter,
            "
             0:              |- read 1 -|  |- add 1 -|  |- read 2 -|
             1: |- add 1 --...",
            "
             0:              |- read 1 -|  |- add 1 -|  |- read 1 -|
             1: |- add 1 --...",
        ),
    ] {
        for (diagram, verdict) in [(valid, Verdict::Valid), (invalid, Verdict::Invalid)] {
            let report = check_diagram(model, diagram).expect(diagram);
            assert_eq!(report.verdict(), verdict, "{diagram}");
            assert!(!report.methods.contains_key("search"), "{diagram}");
        }
    }
}
