//! Tests that times decide the order of events, however a program writes its log.

use rand::RngExt;
use rand::seq::SliceRandom;

use super::{History, TimeOrder, read_edn, read_history};
use crate::testing::oracle::for_every_nth_case;

/// Reads events of the form `(process, type, time)`, each with the `extra` fields.
fn events(events: &[(u8, &str, &str)], extra: &str) -> History {
    let mut text = String::new();
    for (process, kind, time) in events {
        text += &format!("{{:process {process} :type :{kind} :f :read :time {time} {extra}}}\n");
    }
    let (history, error) = read_edn(text.as_bytes());
    assert_eq!(error, None);
    history
}

#[test]
fn only_jepsen_keeps_its_order_despite_jitter() {
    let jitter = [
        (0, "invoke", "1"),
        (1, "invoke", "3"),
        (0, "ok", "2"),
        (1, "ok", "4"),
    ];
    assert_eq!(events(&jitter, "").time_order(), TimeOrder::Times(3));
    assert_eq!(
        events(&jitter, ":index 0").time_order(),
        TimeOrder::Jepsen(3)
    );
}

#[test]
fn numbered_log_that_is_written_on_return_is_sorted() {
    let log = [
        (0, "invoke", "2"),
        (0, "ok", "3"),
        (1, "invoke", "1"),
        (1, "ok", "4"),
    ];
    assert_eq!(events(&log, ":index 0").time_order(), TimeOrder::Times(3));
}

#[test]
fn index_breaks_ties() {
    let log = [
        (0, "invoke", "1"),
        (0, "ok", "2"),
        (1, "invoke", "2"),
        (1, "ok", "3"),
    ];
    assert_eq!(events(&log, "").time_order(), TimeOrder::Times(3));
    assert_eq!(events(&log, ":index 0").time_order(), TimeOrder::Consistent);
}

#[test]
fn times_that_order_nothing_are_reported() {
    let missing = events(&[(0, "invoke", "nil"), (0, "ok", "2")], "");
    assert_eq!(missing.time_order(), TimeOrder::MissingTime(1));

    let equal = events(&[(0, "invoke", "0"), (0, "ok", "0")], "");
    assert_eq!(equal.time_order(), TimeOrder::EqualTimes);
}

#[test]
fn clock_that_runs_backwards_is_refused() {
    let log = [
        (0, "invoke", "5"),
        (0, "ok", "6"),
        (0, "invoke", "1"),
        (0, "ok", "2"),
    ];
    let error = events(&log, "").sort_by_time().unwrap_err();
    assert_eq!(error.line, 3);
    assert_eq!(events(&log, ":index 0").time_order(), TimeOrder::Jepsen(3));
}

#[test]
fn sorted_order_matches_the_intervals() {
    for_every_nth_case(5, |seed, random| {
        let mut lines = Vec::new();
        for client in 0..3 {
            let mut end = 0;
            for _ in 0..3 {
                let start = end + random.random_range(0..3);
                end = start + random.random_range(0..3);
                lines.push(format!(
                    "{{:client {client} :f :read :start {start} :end {end}}}"
                ));
            }
        }
        lines.shuffle(random);
        let (mut history, _) = read_edn(lines.join("\n").as_bytes());
        let overlap_count = history.sort_by_time().unwrap();

        assert_eq!(history.ops.len(), lines.len());
        for (index, first) in history.ops.iter().enumerate() {
            assert!(
                lines[first.call_line as usize - 1].contains(&format!(":start {} ", first.call_ns))
            );
            for second in &history.ops[index + 1..] {
                assert!(first.call < second.call, "seed {seed}");
                let precedes = first.ret < second.call;
                if first.process != second.process {
                    assert_eq!(precedes, first.ret_ns < second.call_ns, "seed {seed}");
                } else if overlap_count == 0 {
                    assert!(precedes, "seed {seed}");
                }
            }
        }
    });
}

#[test]
fn operation_without_an_end_or_with_an_error_is_indeterminate() {
    let text = r#"{"client":0,"f":"put","input":1,"start":1}
        {"client":0,"f":"put","input":2,"start":2,"end":3,"error":"timeout"}
        {"ClientId":0,"Function":"get","Output":2,"Call":4,"Return":5,"Error":""}
        {"process":0,"type":"fail","f":"put","value":3,"start":6,"end":7}"#;
    let history = read_history(text.as_bytes()).unwrap();
    let outcomes: Vec<String> = history
        .ops
        .iter()
        .map(|op| op.outcome.to_string())
        .collect();
    assert_eq!(outcomes, ["info", "info", "ok", "fail"]);
}

#[test]
fn bad_operation_names_its_field() {
    for (line, expected) in [
        (r#"{"f":"get","start":1,"end":2}"#, "no `client`"),
        (r#"{"client":0,"start":1,"end":2}"#, "no `f`"),
        (r#"{"client":0,"f":"get","output":1,"start":1}"#, "no `end`"),
        (
            r#"{"client":0,"f":"get","start":1.5,"end":2}"#,
            "`start` must be",
        ),
        (r#"{"client":0,"f":"get","start":3,"end":2}"#, "ends at 2"),
    ] {
        let message = read_history(line.as_bytes()).unwrap_err().to_string();
        assert!(message.starts_with("line 1: "), "{message}");
        assert!(message.contains(expected), "{message}");
    }
}
