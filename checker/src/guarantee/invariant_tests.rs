//! Tests of the levels that correspond to Jepsen's checkers, and of model detection.

use rand::RngExt;

use super::Guarantee;
use crate::budget::Budget;
use crate::history::{EventKind, History, read_edn};
use crate::level::Level;
use crate::models::{ModelKind, Settings};
use crate::report::Verdict;
use crate::testing::oracle::for_each_case;
use crate::testing::random_history::{ObjectKind, build_history, generate_events};

/// Parses sequential operations, separated by `;`. Each is `FUNCTION ARGUMENT = RESULT` in EDN,
/// where the result may also be `info` or `fail`. A leading `!` marks a final read.
fn history(text: &str) -> History {
    let op = |(process, op): (usize, &str)| {
        let (call, result) = op.trim().split_once(" = ").expect("a result");
        let (f, argument) = call.split_once(' ').unwrap_or((call, "nil"));
        let fields = format!(
            ":process {process} :f :{} :final? {}",
            f.trim_start_matches('!'),
            f.starts_with('!')
        );
        let (kind, value) = if ["info", "fail"].contains(&result) {
            (result, "nil")
        } else {
            ("ok", result)
        };
        format!(
            "{{:type :invoke {fields} :value {argument}}}\n{{:type :{kind} {fields} :value {value}}}\n"
        )
    };
    let (history, error) = read_edn(
        text.split(';')
            .enumerate()
            .map(op)
            .collect::<String>()
            .as_bytes(),
    );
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
        let report = Guarantee { model, level }.check(&settings, &history, &Budget::DEFAULT);
        let report = report.expect("the operations are supported");
        let kind = report.violations.first().map(|it| it.kind.as_str());
        assert_eq!(
            kind.unwrap_or(report.verdict().as_str()),
            *expected,
            "{text}: {report}"
        );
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
                r#"generate = 7; generate = "7"; generate = [7]; generate = info; generate = info"#,
            ),
            ("duplicate-id", "generate = 7; generate = 7.0"),
            ("unknown", "generate = fail"),
        ],
    );
}

#[test]
fn counter_bounds_agree_with_their_definition() {
    for_each_case(|seed, random| {
        let mut history = build_history(&generate_events(ObjectKind::Counter, random));
        let is_read = |op: &crate::Op| &*history.functions[usize::from(op.function)] == "read";
        for op in history.ops.iter_mut().filter(|op| !is_read(op)) {
            op.argument = history.values.intern(&random.random_range(-1..=3).into());
        }
        let mut reads = history
            .ops
            .iter()
            .filter(|op| is_read(op) && op.outcome == EventKind::Ok);
        let is_bounded = reads.all(|read| {
            let adds = history
                .ops
                .iter()
                .filter(|op| !is_read(op) && op.outcome != EventKind::Fail && op.call < read.ret);
            let sums = adds.fold(vec![0], |sums, add| {
                let with_add = sums
                    .iter()
                    .map(|sum| sum + add.argument.as_integer().unwrap_or(0));
                with_add
                    .chain(sums.iter().copied().filter(|_| add.ret > read.call))
                    .collect()
            });
            let value = read.response.as_integer();
            sums.iter().min().copied() <= value && value <= sums.iter().max().copied()
        });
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
        let found = Guarantee::detect(&history(text));
        let found = found.map(|it| format!("{} {}", it.model.as_str(), it.level.as_str()));
        assert_eq!(found.unwrap_or_default(), expected, "{text}");
    }
}
