//! Tests of the levels that correspond to Jepsen's checkers, and of model detection.

use rand::RngExt;

use super::Guarantee;
use crate::budget::Budget;
use crate::history::{EventKind, History, Op, read_edn};
use crate::level::Level;
use crate::models::{ModelKind, Settings};
use crate::report::Verdict;
use crate::testing::oracle::for_every_nth_case;
use crate::testing::random_history::{ObjectKind, build_history, generate_events};

/// Parses sequential operations, separated by `;`. Each is `FUNCTION ARGUMENT = RESULT` in EDN,
/// where the result may also be `info` or `fail`. A leading `!` marks a final read.
fn history(text: &str) -> History {
    let mut events = String::new();
    for (process, op) in text.split(';').enumerate() {
        let (call, result) = op.trim().split_once(" = ").expect("a result");
        let (name, argument) = call.split_once(' ').unwrap_or((call, "nil"));
        let function = name.trim_start_matches('!');
        let is_final = name.starts_with('!');
        let fields = format!(":process {process} :f :{function} :final? {is_final}");

        events += &format!("{{:type :invoke {fields} :value {argument}}}\n");
        let completion = match result {
            "info" | "fail" => format!("{{:type :{result} {fields} :value nil}}\n"),
            _ => format!("{{:type :ok {fields} :value {result}}}\n"),
        };
        events += &completion;
    }

    let (history, error) = read_edn(events.as_bytes());
    assert_eq!(error, None);
    history
}

/// Asserts the result of each history: `valid`, `unknown`, or the kind of its first anomaly.
fn assert_results(model: ModelKind, level: Level, initial: &str, cases: &[(&str, &str)]) {
    for (expected, text) in cases {
        let mut history = history(text);
        let initial = history.values.intern_json(initial).expect("JSON");
        let settings = Settings {
            initial,
            is_complete: true,
            ..Settings::default()
        };
        let report = Guarantee { model, level }
            .check(&settings, &history, &Budget::DEFAULT)
            .expect("the operations are supported");

        let actual = match report.violations.first() {
            Some(anomaly) => anomaly.kind.as_str(),
            None => report.verdict().as_str(),
        };
        assert_eq!(actual, *expected, "{text}: {report}");
    }
}

#[test]
fn set_without_final_reads_is_judged_by_its_last_read() {
    assert_results(
        ModelKind::GSet,
        Level::Eventual,
        "null",
        &[
            (
                "valid",
                "add 1 = 1; add 2 = 2; read = nil; read = #{1}; read = #{2 1}",
            ),
            ("valid", "add 1 = 1; add 2 = info; read = [1]; add 3 = 3"),
            (
                "lost-element",
                "add 1 = 1; add 2 = 2; read = [1 2]; read = [1]",
            ),
            (
                "lost-element",
                "add 1 = 1; add 2 = info; read = [1 2]; read = [1]",
            ),
            ("phantom-element", "add 1 = 1; read = [1 2]"),
            ("phantom-element", "add 1 = 1; add 2 = fail; read = [1 2]"),
            ("unknown", "read = []; add 1 = 1"),
        ],
    );
}

#[test]
fn duplicate_in_a_set_is_an_anomaly_at_every_level() {
    for model in [ModelKind::GSet, ModelKind::Set, ModelKind::OrSet] {
        for level in Guarantee::supported_levels(model) {
            let cases = [
                ("duplicate-element", "add 1 = 1; !read = [1 1]"),
                ("valid", "read = nil; add 1 = 1; !read = [1]"),
            ];
            assert_results(model, *level, "null", &cases);
        }
    }
}

#[test]
fn queue_may_duplicate_but_not_lose_or_invent() {
    assert_results(
        ModelKind::Queue,
        Level::AtLeastOnce,
        "null",
        &[
            (
                "valid",
                "enqueue 1 = 1; enqueue 2 = 2; enqueue 3 = info; dequeue = 2; drain = [2 1]",
            ),
            ("lost-value", "enqueue 1 = 1; enqueue 2 = 2; drain = [2]"),
            (
                "lost-value",
                "enqueue 1 = 1; enqueue 1 = 1; dequeue = 1; dequeue = fail",
            ),
            ("never-put", "enqueue 1 = fail; drain = [1]"),
            ("never-put", "dequeue = 1; enqueue 1 = 1"),
            ("unknown", "enqueue 1 = 1; enqueue 2 = 2; dequeue = 1"),
            (
                "unknown",
                "enqueue 1 = 1; enqueue 2 = 2; dequeue = info; drain = [1]",
            ),
            ("unknown", "enqueue 1 = info; drain = nil"),
        ],
    );
}

#[test]
fn bank_keeps_its_total() {
    let transfer =
        |outcome, rest| format!("transfer {{:from 0 :to 1 :amount 4}} = {outcome}; {rest}");
    assert_results(
        ModelKind::Bank,
        Level::Balanced,
        "null",
        &[
            (
                "valid",
                &transfer("nil", "read = {0 10, 1 0}; read = {0 6, 1 4}"),
            ),
            (
                "wrong-total",
                &transfer("nil", "read = {0 6, 1 0}; read = {0 6, 1 4}"),
            ),
            ("negative-balance", "read = {0 11, 1 -1}"),
            ("wrong-balance", "read = {0 10, 1 nil}"),
            ("wrong-balance", "read = {0 10}; read = {0 9, 7 1}"),
            ("unknown", &transfer("nil", "read = info")),
        ],
    );
    assert_results(
        ModelKind::Bank,
        Level::Balanced,
        "[10,0]",
        &[
            ("wrong-total", "read = [9 0]"),
            ("wrong-balance", &transfer("nil", "!read = [10 0]")),
            ("wrong-balance", &transfer("fail", "!read = [6 4]")),
            ("valid", &transfer("info", "!read = [10 0]; !read = [6 4]")),
        ],
    );
}

#[test]
fn ids_are_compared_by_value() {
    assert_results(
        ModelKind::UniqueIds,
        Level::Unique,
        "null",
        &[
            (
                "valid",
                "generate = 7; generate = \"7\"; generate = [7]; generate = info; generate = info",
            ),
            ("duplicate-id", "generate = 7; generate = 7.0"),
            ("unknown", "generate = fail"),
        ],
    );
}

/// Returns whether a read lies between the least and the greatest sum that it could have seen.
fn is_within_bounds(read: &Op, adds: &[&Op]) -> bool {
    let mut sums = vec![0];
    for add in adds {
        if add.outcome == EventKind::Fail || add.call >= read.ret {
            continue;
        }

        let delta = add.argument.as_integer().unwrap_or(0);
        let sums_with_add: Vec<i64> = sums.iter().map(|sum| sum + delta).collect();
        let may_be_missed = add.ret > read.call;
        if may_be_missed {
            sums.extend(sums_with_add);
        } else {
            sums = sums_with_add;
        }
    }

    let value = read.response.as_integer();
    sums.iter().min().copied() <= value && value <= sums.iter().max().copied()
}

#[test]
fn counter_bounds_agree_with_their_definition() {
    for_every_nth_case(5, |seed, random| {
        let mut history = build_history(&generate_events(ObjectKind::Counter, random));
        let is_read = |op: &Op| &*history.functions[usize::from(op.function)] == "read";
        for op in history.ops.iter_mut().filter(|op| !is_read(op)) {
            op.argument = history.values.intern(&random.random_range(-1..=3).into());
            op.response = op.argument;
        }

        let (reads, adds): (Vec<&Op>, Vec<&Op>) = history.ops.iter().partition(|op| is_read(op));
        let is_bounded = reads
            .iter()
            .filter(|read| read.outcome == EventKind::Ok)
            .all(|read| is_within_bounds(read, &adds));

        let guarantee = Guarantee {
            model: ModelKind::Counter,
            level: Level::Bounded,
        };
        let report = guarantee.check(&Settings::default(), &history, &Budget::DEFAULT);
        assert_eq!(
            report.expect("a counter").verdict() != Verdict::Invalid,
            is_bounded,
            "seed {seed}"
        );
    });
}

#[test]
fn model_is_detected_only_if_unambiguous() {
    for (text, expected) in [
        (
            "txn [[:r 1 nil]] = [[:r 1 nil]]; txn [[:append 1 2]] = info",
            "list-append strict-serializable",
        ),
        (
            "write [[:w 1 1]] = info; read [[:r 1 nil]] = info",
            "rw-register strict-serializable",
        ),
        ("write 1 = 1; read = 1", "register linearizable"),
        ("cas [1 2] = fail; read = 1", "cas-register linearizable"),
        ("add 1 = 1; read = nil; read = [1]", "g-set linearizable"),
        ("add 1 = 1; !read = 1", "counter eventual"),
        ("broadcast 1 = 1; !read = nil", "g-set eventual"),
        ("transfer {} = fail; read = {}", "bank balanced"),
        ("add 1 = 1; read = nil", ""),
        ("enqueue 1 = 1; dequeue = 1", ""),
    ] {
        let actual = match Guarantee::detect(&history(text)) {
            Some(Guarantee { model, level }) => format!("{} {}", model.as_str(), level.as_str()),
            None => String::new(),
        };
        assert_eq!(actual, expected, "{text}");
    }
}

#[test]
fn all_accounts_are_one_object() {
    let guarantee = Guarantee::new(ModelKind::Bank, Level::Balanced).unwrap();
    let history = history("read = {0 10, 1 0}");

    let report = guarantee.check(&Settings::default(), &history, &Budget::DEFAULT);

    assert_eq!(report.unwrap().object_count, 1);
}
