//! How recorded operations are parsed, and how violations are explained.

use super::*;
use crate::Verdict;
use crate::judge::tests::explain;
use crate::judge::{Judgement, ModelKind, Object, Settings, UnsupportedOp};
use crate::model::{Discipline, Held};
use crate::recorded::{Val, Values, read_notation};
use crate::search::Budget;

fn judged(named: ModelKind, picture: &str) -> Result<Judgement, UnsupportedOp> {
    let (history, error) = read_notation(picture);
    assert_eq!(error, None, "{picture}");
    named.judge(&Settings::default(), &history, &Budget::AMPLE)
}

fn verdict(named: ModelKind, picture: &str) -> Verdict {
    judged(named, picture).expect(picture).verdict()
}

/// The kind of the only violation.
fn kind(named: ModelKind, picture: &str) -> &'static str {
    let judgement = judged(named, picture).expect(picture);
    let [violation] = &judgement.violations[..] else {
        panic!("{picture}: {judgement:?}");
    };
    violation.kind
}

#[test]
fn unsupported_operations_are_refused() {
    for (named, picture, expected) in [
        (
            ModelKind::Register,
            "0: |- cas [1,2] -|",
            "the register model does not support cas. Use `--model cas-register`",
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
            ModelKind::Set,
            "0: |- read [1,1] -|",
            "a set read must not contain duplicate values",
        ),
        (
            ModelKind::Queue,
            "0: |- drain 5 -|",
            "a drain must return a list, got 5",
        ),
        (
            ModelKind::Log,
            "0: |- poll \"a\" = null -|",
            "the value of a poll must be an offset, got \"a\"",
        ),
    ] {
        let misfit = judged(named, picture).expect_err(picture);
        assert_eq!((misfit.line, &*misfit.what), (1, expected), "{picture}");
    }
}

#[test]
fn indeterminate_operations_are_judged_if_they_may_have_an_effect() {
    for (named, picture, judged_ops) in [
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
        let judgement = judged(named, picture).expect(picture);
        assert_eq!(judgement.judged, judged_ops, "{named:?}: {picture}");
    }
    let nothing = "0: |- read null -|";
    assert_eq!(verdict(ModelKind::MvRegister, nothing), Verdict::Valid);
    assert_eq!(verdict(ModelKind::LwwRegister, nothing), Verdict::Valid);
    let drained = "0: |- enqueue 1 -|  |- drain -x  |- drain [1] -|";
    assert_eq!(verdict(ModelKind::Queue, drained), Verdict::Valid);
    let whole = "0: |- read [] -|  |- contains 1 --...";
    assert_eq!(
        judged(ModelKind::Set, whole).map(|found| found.judged),
        Ok(1)
    );
}

#[test]
fn the_answer_false_means_no_effect() {
    for (named, picture) in [
        (
            ModelKind::CasRegister,
            "0: |- write 1 -|  |- cas [1,2] = false -|  |- read 1 -|",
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
        assert_eq!(verdict(named, picture), Verdict::Valid, "{picture}");
    }
}

#[test]
fn priority_queues_hold_integers() {
    let found = |first: &str, second: &str, taken: &str| {
        let picture =
            format!("0: |- insert {first} -|  |- insert {second} -|  |- take = {taken} -|");
        judged(ModelKind::PriorityQueue, &picture).map(|judgement| judgement.verdict())
    };
    assert_eq!(found("-3", "2", "2"), Ok(Verdict::Valid));
    assert_eq!(found("-3", "2", "-3"), Ok(Verdict::Invalid));
    let misfit = found("1.5", "2", "2").expect_err("no order");
    assert!(misfit.what.contains("values must be integers"), "{misfit}");
}

#[test]
fn a_drain_leaves_nothing() {
    let verdict = |rest: &str| {
        let picture = format!("0: |- enqueue 1 -|  |- enqueue 2 -|  |- drain = {rest} -|");
        verdict(ModelKind::Queue, &picture)
    };
    assert_eq!(verdict("[2,1]"), Verdict::Valid);
    assert_eq!(verdict("[2]"), Verdict::Invalid);
}

#[test]
fn timestamps_may_have_decimals_and_ties() {
    let verdict = |first: &str, second: &str, found: &str| {
        let picture =
            format!("0: |- write [1,{first}] -|  |- write [2,{second}] -|  |- read {found} -|");
        verdict(ModelKind::LwwRegister, &picture)
    };
    assert_eq!(
        verdict("1700000000.25", "1700000000.5", "[2,1700000000.5]"),
        Verdict::Valid
    );
    assert_eq!(
        verdict("1700000000.25", "1700000000.5", "[1,1700000000.25]"),
        Verdict::Invalid
    );
    assert_eq!(verdict("1.5", "1", "[1,1.5]"), Verdict::Valid);
    for either in ["[1,7]", "[2,7]"] {
        assert_eq!(verdict("7", "7", either), Verdict::Valid);
    }
}

#[test]
fn the_meaning_of_a_failed_compare_and_set_is_a_setting() {
    let (history, _) = read_notation("0: |- write 1 -|  |- cas [1,2] -x  |- read 1 -|");
    let verdict = |failed_cas| {
        let settings = Settings {
            failed_cas,
            ..Settings::default()
        };
        let judgement = ModelKind::CasRegister.judge(&settings, &history, &Budget::AMPLE);
        judgement.expect("a register").verdict()
    };
    assert_eq!(verdict(FailedCas::DidNothing), Verdict::Valid);
    assert_eq!(verdict(FailedCas::FoundAnother), Verdict::Invalid);
}

#[test]
fn answers_about_an_element_are_judged() {
    let verdict = |picture: &str| verdict(ModelKind::Set, picture);
    // Judged by element, as a grow-only set, and as a whole set.
    for rest in [
        "",
        "  |- read [5] -|",
        "  |- contains 5 = true -|  |- read [5] -|",
    ] {
        let set = |adds: &str| verdict(&format!("0: {adds}{rest}"));
        assert_eq!(set("|- add 5 = true -|"), Verdict::Valid);
        assert_eq!(set("|- add 5 = false -|"), Verdict::Invalid);
        assert_eq!(
            set("|- add 5 = true -|  |- add 5 = false -|"),
            Verdict::Valid
        );
        assert_eq!(
            set("|- add 5 = true -|  |- add 5 = true -|"),
            Verdict::Invalid
        );
        // An answer that repeats the element does not say whether it was new.
        assert_eq!(set("|- add 5 -|  |- add 5 -|"), Verdict::Valid);
    }
    assert_eq!(verdict("0: |- add true -|  |- add true -|"), Verdict::Valid);
    assert_eq!(
        verdict("0: |- add 5 -|  |- remove 5 = false -|"),
        Verdict::Invalid
    );
    let empty = "0: |- add 5 -|  |- remove 5 = false -|  |- read [] -|";
    assert_eq!(verdict(empty), Verdict::Invalid);
}

#[test]
fn elements_are_judged_each_by_itself() {
    let picture = "
        0: |- add 1 -|  |- add 2 -|  |- remove 1 -|  |- contains 2 = true -|
        1:                |- contains 1 = true -|       |- contains 1 = false -|
    ";
    let judgement = judged(ModelKind::Set, picture).expect("a set");
    assert_eq!(
        (judgement.verdict(), judgement.objects),
        (Verdict::Valid, 2)
    );
}

#[test]
fn an_answer_that_repeats_the_argument_is_none() {
    let tokens = "0: |- acquire = 3 -|  |- release -|  |- acquire = 2 -|";
    assert_eq!(kind(ModelKind::Mutex, tokens), "token-backwards");
    let echoes = "0: |- acquire 3 -|  |- release -|  |- acquire 2 -|";
    assert_eq!(verdict(ModelKind::Mutex, echoes), Verdict::Valid);
    let echoes = "0: |- append 1 -|  |- append 2 -|";
    assert_eq!(verdict(ModelKind::Log, echoes), Verdict::Valid);
    // Not all answers equal their values, so one that does is an offset.
    let offsets = "0: |- append 1 = 1 -|  |- append 2 = 1 -|";
    assert_eq!(kind(ModelKind::Log, offsets), "same-place");
    let wrong = "0: |- append 3 = 1 -|  |- append 2 = 0 -|";
    assert_eq!(verdict(ModelKind::Log, wrong), Verdict::Invalid);
}

#[test]
fn aborted_reads_are_found() {
    for (named, picture) in [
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
        assert_eq!(kind(named, picture), "aborted-read", "{picture}");
    }
    // Another add of the same value did not fail.
    let twice = "0: |- add 1 -x  |- add 1 -|  |- read [1,2] -|";
    assert_eq!(kind(ModelKind::GSet, twice), "thin-air-read");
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
fn thin_air_reads_are_found_without_a_search() {
    for (named, picture) in [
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
        let judgement = judged(named, picture).expect(picture);
        assert_eq!(judgement.violations.len(), 1, "{picture}");
        assert_eq!(judgement.methods.get("values"), Some(&1), "{judgement:?}");
    }
    insta::assert_snapshot!(explain(ModelKind::Set, "0: |- remove 2 -|  |- read [7] -|"), @r"
    thin-air-read: Unexpected value: op 1 read [7], but 7 was never added.
    ops [1], proof [1]
    ");
}

#[test]
fn a_counter_goes_both_ways() {
    let picture = "0: |- inc -|  |- add 4 -|  |- dec 2 -|  |- dec -|  |- read 2 -|";
    assert_eq!(verdict(ModelKind::Counter, picture), Verdict::Valid);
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
fn a_token_that_is_not_greater() {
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
fn violations_of_a_log_are_explained() {
    let summary = |picture| {
        let explanation = explain(ModelKind::Log, picture);
        let (summary, _) = explanation.split_once("\nops").expect("the operations");
        summary.split("\n- ").next().unwrap_or_default().to_owned()
    };
    let all = [
        "0: |- append 1 -|  |- read [1,7] -|",
        "0: |- append 1 = 0 -|  |- append 2 = 0 -|",
        "0: |- append 1 = 0 -|  |- append 2 = null -|  |- poll 1 = 1 -|",
        "0: |- append 1 = 5 -|",
        "0: |- read [1] -|  |- append 1 -|",
        "0: |- append 1 -|  |- append 2 -|  |- read [2,1] -|",
        "0: |- append 1 -|  |- read [] -|",
    ];
    insta::assert_snapshot!(all.map(summary).join("\n"), @r"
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
fn states_are_described() {
    let mut values = Values::default();
    let [one, two] = [1, 2].map(|n| values.number(&n.into()));
    let text = |state: Option<String>| state.unwrap_or_default();
    assert_eq!(text(Sets::default().state(&true, &values)), "was present");
    assert_eq!(text(Sets::default().state(&false, &values)), "was absent");
    assert_eq!(text(Counters::default().state(&7, &values)), "was 7");
    let sets = WholeSets::default();
    let set = sets.state(&vec![one, two], &values);
    assert_eq!(text(set), "held [1, 2]");
    let stack = Containers::new(Discipline::Last);
    assert_eq!(text(stack.state(&vec![two, one], &values)), "held 2, 1");
    assert_eq!(text(stack.state(&vec![], &values)), "was empty");
    assert_eq!(text(Logs::default().state(&vec![], &values)), "was empty");
    let held = |by| Held { by, token: None };
    assert_eq!(
        text(Locks::new(1).state(&held(vec![]), &values)),
        "was free"
    );
    assert_eq!(Locks::new(1).state(&held(vec![3]), &values), None);
    let register = Registers::new(Val::NULL, FailedCas::DidNothing);
    assert_eq!(text(register.state(&Val::NULL, &values)), "held null");
}

#[test]
fn a_judgement_names_the_object_and_the_method() {
    for (named, picture, noun, method) in [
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
        let judgement = judged(named, picture).expect(picture);
        let methods: Vec<&str> = judgement.methods.keys().copied().collect();
        assert_eq!((judgement.noun, &methods[..]), (noun, &[method][..]));
    }
}

#[test]
fn indeterminate_operations_need_no_search() {
    for (named, valid, invalid) in [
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
        for (picture, verdict) in [(valid, Verdict::Valid), (invalid, Verdict::Invalid)] {
            let judgement = judged(named, picture).expect(picture);
            assert_eq!(judgement.verdict(), verdict, "{picture}");
            assert!(!judgement.methods.contains_key("search"), "{picture}");
        }
    }
}

#[test]
fn an_answer_that_may_be_an_offset_is_one() {
    let both = |rest: &str| {
        format!(
            "0: |- append 0 -| {rest}\n1:   |- append 1 -|\n2: {:40}|- read [1,0] -|",
            ""
        )
    };
    assert_eq!(kind(ModelKind::Log, &both("")), "two-places");
    // More than ten clients cannot all have foreseen their offsets.
    let many: String = (2..14)
        .map(|n| format!("\n{n}: |- append {n} -|"))
        .collect();
    let all = "[1,0,2,3,4,5,6,7,8,9,10,11,12,13]";
    let many = both("").replace("[1,0]", all).replacen("2:", "99:", 1) + &many;
    assert_eq!(verdict(ModelKind::Log, &many), Verdict::Valid);
    let refused = judged(ModelKind::Log, "0: |- append 1 = -1 -|").expect_err("no offset");
    let expected = "an append must return its offset or null, got -1";
    assert_eq!(refused.what, expected);
}
