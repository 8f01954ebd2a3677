//! Tests how each kind of object interprets the arguments and responses of its operations.

use super::{check_diagram, verdict, violation_kind};
use crate::budget::Budget;
use crate::history::read_diagram;
use crate::models::{FailedCas, ModelKind, Settings};
use crate::report::{AnomalyKind, Verdict};

#[test]
fn rejects_unsupported_operations() {
    for (model, diagram, expected) in [
        (
            ModelKind::Register,
            "0: |- cas [1,2] -|",
            "the register model does not support cas. Use the cas-register model",
        ),
        (
            ModelKind::Kv,
            "0: |- cas 1 -|",
            "the value of a cas must be [from, to], got 1",
        ),
        (
            ModelKind::LwwRegister,
            "0: |- push 1 -|",
            "unknown versioned register function `push` (expected write or read)",
        ),
        (
            ModelKind::MvRegister,
            "0: |- read 5 -|",
            "a read must return a list of versions, got 5",
        ),
        (
            ModelKind::Set,
            "0: |- contains 5 = 7 -|",
            "`contains` must return true or false, got 7",
        ),
        (
            ModelKind::Set,
            "0: |- contains 5 = 7 -|  |- read [] -|",
            "`contains` must return true or false, got 7",
        ),
        (
            ModelKind::Queue,
            "0: |- drain 5 -|",
            "a drain must return a list, got 5",
        ),
        (
            ModelKind::Log,
            "0: |- append 5 = 4294967295 -|",
            "an append must return its offset or null, got 4294967295",
        ),
        (
            ModelKind::Log,
            "0: |- poll \"a\" = null -|",
            "the value of a poll must be an offset, got \"a\"",
        ),
    ] {
        let error = check_diagram(model, diagram).expect_err(diagram);
        assert_eq!(error.line, 1, "{diagram}");
        assert_eq!(error.message, expected, "{diagram}");
    }
}

#[test]
fn indeterminate_updates_are_checked_and_reads_ignored() {
    for (model, diagram, expected_ops) in [
        (ModelKind::Kv, "0: |- write 1 --...", 1),
        (ModelKind::Kv, "0: |- cas [1,2] --...", 1),
        (ModelKind::Kv, "0: |- read --...", 0),
        (ModelKind::Counter, "0: |- add 1 --...", 1),
        (ModelKind::Counter, "0: |- read --...", 0),
        (ModelKind::Set, "0: |- remove 1 --...", 1),
        (ModelKind::Set, "0: |- contains 1 --...", 0),
        (ModelKind::GSet, "0: |- read --...", 0),
        (ModelKind::Queue, "0: |- dequeue --...", 1),
        (ModelKind::Queue, "0: |- peek --...", 0),
        (ModelKind::Log, "0: |- poll 1 --...", 0),
        (ModelKind::Mutex, "0: |- acquire --...", 1),
        (ModelKind::LwwRegister, "0: |- read --...", 0),
        (ModelKind::MvRegister, "0: |- read --...", 0),
    ] {
        let report = check_diagram(model, diagram).expect(diagram);
        assert_eq!(report.checked_ops, expected_ops, "{model:?}: {diagram}");
    }

    for (model, version) in [
        (ModelKind::MvRegister, "[1,[1]]"),
        (ModelKind::LwwRegister, "[1,1]"),
    ] {
        let null_read = format!("0: |- read null -|  |- write {version} -|");
        assert_eq!(verdict(model, &null_read), Verdict::Valid);
    }

    let drained = "0: |- enqueue 1 -|  |- drain -x  |- drain [1] -|";
    assert_eq!(verdict(ModelKind::Queue, drained), Verdict::Valid);

    let whole = "0: |- read [] -|  |- contains 1 --...";
    assert_eq!(
        check_diagram(ModelKind::Set, whole).map(|report| report.checked_ops),
        Ok(1)
    );
}

#[test]
fn false_response_means_no_effect() {
    for (model, diagram) in [
        (
            ModelKind::CasRegister,
            "0: |- write 1 -|  |- cas [3,2] = false -|  |- read 1 -|",
        ),
        (
            ModelKind::Mutex,
            "0: |- acquire -|\n1:  |- acquire = false -|",
        ),
        (
            ModelKind::Mutex,
            "0: |- acquire -|  |- release = false -|  |- release -|",
        ),
    ] {
        assert_eq!(verdict(model, diagram), Verdict::Valid, "{diagram}");
    }
}

#[test]
fn priority_queue_requires_integers() {
    let verdict_for = |first: &str, second: &str, taken: &str| {
        let diagram =
            format!("0: |- insert {first} -|  |- insert {second} -|  |- take = {taken} -|");
        check_diagram(ModelKind::PriorityQueue, &diagram).map(|report| report.verdict())
    };
    assert_eq!(verdict_for("-3", "2", "2"), Ok(Verdict::Valid));
    assert_eq!(verdict_for("-3", "2", "-3"), Ok(Verdict::Invalid));

    let error = verdict_for("1.5", "2", "2").expect_err("priorities must be integers");
    insta::assert_snapshot!(
        error.message,
        @"priority queue values must be integers, got 1.5. Replace each value with its rank"
    );
}

#[test]
fn drain_must_return_all_values() {
    let verdict_for = |result: &str| {
        let diagram = format!("0: |- enqueue 1 -|  |- enqueue 2 -|  |- drain = {result} -|");
        verdict(ModelKind::Queue, &diagram)
    };
    assert_eq!(verdict_for("[2,1]"), Verdict::Valid);
    assert_eq!(verdict_for("[2]"), Verdict::Invalid);
}

#[test]
fn timestamps_may_have_decimals_and_ties() {
    let verdict_for = |first: &str, second: &str, result: &str| {
        let diagram =
            format!("0: |- write [1,{first}] -|  |- write [2,{second}] -|  |- read {result} -|");
        verdict(ModelKind::LwwRegister, &diagram)
    };
    assert_eq!(
        verdict_for("1700000000.25", "1700000000.5", "[2,1700000000.5]"),
        Verdict::Valid
    );
    assert_eq!(
        verdict_for("1700000000.25", "1700000000.5", "[1,1700000000.25]"),
        Verdict::Invalid
    );
    assert_eq!(verdict_for("1.5", "1", "[1,1.5]"), Verdict::Valid);
    for either in ["[1,7]", "[2,7]"] {
        assert_eq!(verdict_for("7", "7", either), Verdict::Valid);
    }
}

#[test]
fn failed_cas_semantics_are_configurable() {
    let (history, _) = read_diagram("0: |- write 1 -|  |- cas [1,2] -x  |- read 1 -|");
    let verdict_for = |failed_cas| {
        let settings = Settings {
            failed_cas,
            ..Settings::default()
        };
        let report = ModelKind::CasRegister.check(&settings, &history, &Budget::DEFAULT);
        report.expect("the operations are supported").verdict()
    };
    assert_eq!(verdict_for(FailedCas::NoEffect), Verdict::Valid);
    assert_eq!(verdict_for(FailedCas::Mismatch), Verdict::Invalid);
}

#[test]
fn set_update_responses_are_checked() {
    let set_verdict = |diagram: &str| verdict(ModelKind::Set, diagram);
    // Each suffix selects a different checker: per element, grow-only set, and full set.
    for suffix in [
        "",
        "  |- read [5] -|",
        "  |- contains 5 = true -|  |- read [5] -|",
    ] {
        let verdict_for = |adds: &str| set_verdict(&format!("0: {adds}{suffix}"));
        assert_eq!(verdict_for("|- add 5 = true -|"), Verdict::Valid);
        assert_eq!(verdict_for("|- add 5 = false -|"), Verdict::Invalid);
        assert_eq!(
            verdict_for("|- add 5 = true -|  |- add 5 = false -|"),
            Verdict::Valid
        );
        assert_eq!(
            verdict_for("|- add 5 = true -|  |- add 5 = true -|"),
            Verdict::Invalid
        );
        // A response that echoes the element does not say whether the element was new.
        assert_eq!(
            verdict_for("|- add 5 = true -|  |- add 5 -|"),
            Verdict::Valid
        );
    }

    assert_eq!(
        set_verdict("0: |- add true -|  |- add true -|  |- read [true] -|"),
        Verdict::Valid
    );
    assert_eq!(
        set_verdict("0: |- add 5 -|  |- remove 5 = false -|"),
        Verdict::Invalid
    );
    let empty = "0: |- add 5 -|  |- remove 5 = false -|  |- read [] -|";
    assert_eq!(set_verdict(empty), Verdict::Invalid);
}

#[test]
fn set_elements_are_checked_independently() {
    let diagram = "
        0: |- add 1 -|  |- add 2 -|  |- remove 1 -|  |- contains 2 = true -|
        1:                |- contains 1 = true -|       |- contains 1 = false -|
    ";
    let report = check_diagram(ModelKind::Set, diagram).expect("the operations are supported");
    assert_eq!(report.verdict(), Verdict::Valid);
    assert_eq!(report.object_count, 2);
}

#[test]
fn echoed_argument_is_ignored() {
    let tokens = "0: |- acquire = 3 -|  |- release -|  |- acquire = 2 -|";
    assert_eq!(
        violation_kind(ModelKind::Mutex, tokens),
        AnomalyKind::NonMonotonicToken
    );
    let echoes = "0: |- acquire 3 -|  |- release -|  |- acquire 2 -|";
    assert_eq!(verdict(ModelKind::Mutex, echoes), Verdict::Valid);
    let echoes = "0: |- append 1 -|  |- append 2 -|  |- read [1,2] -|";
    assert_eq!(verdict(ModelKind::Log, echoes), Verdict::Valid);

    // Some responses differ from their arguments, so all responses are offsets, not echoes.
    let offsets = "0: |- append 1 = 1 -|  |- append 2 = 1 -|";
    assert_eq!(
        violation_kind(ModelKind::Log, offsets),
        AnomalyKind::DuplicateOffset
    );
    let wrong = "0: |- append 3 = 1 -|  |- append 2 = 0 -|";
    assert_eq!(verdict(ModelKind::Log, wrong), Verdict::Invalid);
}

#[test]
fn plausible_echo_is_treated_as_offset() {
    let appends = "0: |- append 0 -|\n1:   |- append 1 -|";
    // Blank space makes the read start after all appends.
    let delay = " ".repeat(40);
    let few = format!("{appends}\n2: {delay}|- read [1,0] -|");
    assert_eq!(
        violation_kind(ModelKind::Log, &few),
        AnomalyKind::ValueAtTwoOffsets
    );

    // With more than ten overlapping appends, responses that all equal their arguments are treated
    // as echoes.
    let mut many = format!("{appends}\n99: {delay}|- read [1,0,2,3,4,5,6,7,8,9,10,11,12,13] -|");
    for process in 2..14 {
        many += &format!("\n{process}: |- append {process} -|");
    }
    assert_eq!(verdict(ModelKind::Log, &many), Verdict::Valid);

    let error =
        check_diagram(ModelKind::Log, "0: |- append 1 = -1 -|").expect_err("negative offset");
    insta::assert_snapshot!(error.message, @"an append must return its offset or null, got -1");
}
