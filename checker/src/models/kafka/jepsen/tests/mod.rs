//! Tests of each anomaly, and of the similar histories that are legal.

mod broker;

use crate::history::History;
use crate::models::Settings;
use crate::read;
use crate::report::AnomalyKind::{
    self, AbortedRead, DuplicateMessage, FutureRead, G1c, G1cRealTime, InconsistentOffsets,
    LostMessage, NonmonotonicPoll, NonmonotonicSend, PhantomValue, PollSkip, UnseenMessage,
};
use crate::report::{Report, Verdict};

/// Three messages, which one consumer has received. Process 1 has consumed the first.
const STARTED: &str = "0 ok [:send 1 [0 5]] [:send 1 [2 6]] [:send 1 [4 7]];
    9 ok [:poll {1 [[0 5] [2 6] [4 7]]}]; 1 ok [:poll {1 [[0 5]]}]";

/// Two messages, of which only the first was polled.
const UNPOLLED: &str = "0 ok [:send 1 [0 5]]; 0 ok [:send 1 [1 6]]; 9 ok [:poll {1 [[0 5]]}]";

/// Parses operations of the form `PROCESS OUTCOME [FUNCTION] RESULT [| FIELDS]`, separated by `;`.
/// They run in sequence, except that those with a leading `&` are invoked at the very start.
fn parse(script: &str) -> History {
    let operation = regex::Regex::new(r"(&?)(\d) (\w+) ([a-z]*)([^|;]*)\|?([^;]*)").unwrap();
    let results = regex::Regex::new(r" \{.*?\}|\[\w+ (\d+)\]").unwrap();
    let mut lines = Vec::new();
    for captures in operation.captures_iter(script) {
        let (_, [early, process, outcome, function, result, fields]) = captures.extract();
        let function = if function.is_empty() { "txn" } else { function };
        let event = |kind: &str, value: &str, fields: &str| {
            format!("{{:process {process} :type :{kind} :f :{function} :value [{value}] {fields}}}")
        };

        let position = if early.is_empty() { lines.len() } else { 0 };
        lines.insert(
            position,
            event("invoke", &results.replace_all(result, "$1"), ""),
        );
        lines.push(event(outcome, result, fields));
    }
    read(lines.join("\n").as_bytes()).unwrap()
}

fn check(history: &History) -> Report {
    let settings = Settings {
        is_complete: true,
        ..Settings::default()
    };
    super::check(history, &settings).unwrap()
}

#[track_caller]
fn assert_verdict(verdict: Verdict, script: &str) {
    let report = check(&parse(script));
    assert_eq!(report.verdict(), verdict, "{script}\n{report}");
}

/// Asserts that the first anomaly has `kind`, and that its witness alone shows that anomaly.
#[track_caller]
fn assert_finds(kind: AnomalyKind, script: &str) {
    let history = parse(script);
    let report = check(&history);
    let anomaly = report.violations.first().expect(script);
    assert_eq!(anomaly.kind, kind, "{script}\n{report}");

    let recheck = check(&history.subhistory(anomaly.witness.clone()));
    assert!(
        recheck.violations.iter().any(|other| other.kind == kind),
        "{script}\n{recheck}"
    );
}

#[test]
fn polls_count_whatever_their_outcome() {
    for outcome in ["ok", "fail", "info"] {
        for (kind, records) in [
            (DuplicateMessage, "[9 6]"),
            (InconsistentOffsets, "[2 7]"),
            (PhantomValue, "[1 8]"),
            (PollSkip, "[4 7]"),
            (NonmonotonicPoll, "[0 5]"),
            (NonmonotonicPoll, "[2 6] [2 6]"),
        ] {
            assert_finds(
                kind,
                &format!("{STARTED}; 1 {outcome} [:poll {{1 [{records}]}}]"),
            );
        }
    }
}

#[test]
fn position_survives_aborts_and_assignments_of_the_same_key() {
    for between in [
        "fail [:poll]",
        "fail [:poll {1 [[2 6]]}]",
        "info [:poll {}]",
        "ok [:poll {1 []}]",
        "ok assign 1 2",
        "fail assign 2",
    ] {
        let start = format!("{STARTED}; 1 {between}; 1 ok");
        assert_finds(NonmonotonicPoll, &format!("{start} [:poll {{1 [[0 5]]}}]"));
        assert_verdict(Verdict::Valid, &format!("{start} [:poll {{1 [[2 6]]}}]"));
        assert_finds(PollSkip, &format!("{start} [:poll {{1 [[4 7]]}}]"));
    }
}

#[test]
fn consumer_may_move_after_losing_its_position() {
    for between in [
        "ok assign 2; 1 ok assign 1",
        "ok assign 1 | :seek-to-beginning? true",
        "ok subscribe 1",
        "info crash",
    ] {
        let script = format!("{STARTED}; 1 {between}; 1 ok [:poll {{1 [[0 5]]}}]");
        assert_verdict(Verdict::Valid, &script);
    }
}

#[test]
fn indeterminate_poll_may_advance_but_not_rewind() {
    for poll in ["[:poll]", "[:poll {1 [[2 6]]}]"] {
        let start = format!("{STARTED}; 1 info {poll}; 1 ok");
        assert_finds(NonmonotonicPoll, &format!("{start} [:poll {{1 [[0 5]]}}]"));
        assert_verdict(Verdict::Valid, &format!("{start} [:poll {{1 [[2 6]]}}]"));
        assert_verdict(Verdict::Valid, &format!("{start} [:poll {{1 [[4 7]]}}]"));
    }
}

#[test]
fn only_a_rebalance_of_the_key_allows_a_jump_within_a_transaction() {
    let jump = "2 ok subscribe 1; 2 ok [:poll {1 [[0 5]]}] [:poll {1 [[4 7]]}]";
    let script = |key: u32| format!("{STARTED}; {jump} | :rebalance-log [{{:keys #{{{key}}}}}]");
    assert_verdict(Verdict::Valid, &script(1));
    assert_finds(PollSkip, &script(2));
}

#[test]
fn sends_keep_their_order_unless_they_time_out() {
    let poll = "1 ok [:poll {1 [[0 6] [1 5]]}]";
    for sends in [
        "0 ok [:send 1 [1 5]]; 0 ok assign 2; 0 ok [:send 1 [0 6]]",
        "0 ok [:send 1 [nil 5]]; 0 info [:send 1 6]",
        "0 info [:send 1 5] [:send 1 6]",
    ] {
        assert_finds(NonmonotonicSend, &format!("{sends}; {poll}"));
    }
    assert_verdict(
        Verdict::Valid,
        &format!("0 info [:send 1 5]; 0 ok [:send 1 6]; {poll}"),
    );
}

#[test]
fn message_is_lost_once_polls_have_passed_it() {
    let later = "0 ok [:send 1 6]; 1 ok [:poll {1 [[1 6]]}]";
    for start in [
        "2 ok [:send 1 [0 5]]",
        "0 ok [:send 1 5]",
        "2 ok [:send 1 5]; 3 fail [:poll {1 [[0 5]]}]",
        "2 info [:send 1 [0 5]] [:send 2 8]; 3 ok [:poll {2 [[0 8]]}]",
    ] {
        assert_finds(LostMessage, &format!("{start}; {later}"));
    }
    for (verdict, start) in [
        (Verdict::Valid, "2 info [:send 1 [0 5]]"),
        (Verdict::Unknown, "2 ok [:send 1 5]"),
        (Verdict::Unknown, "2 ok [:send 1 [0 5]]; 3 info [:poll]"),
        (
            Verdict::Unknown,
            "2 ok [:send 1 [0 5]]; 3 info [:poll {1 [[0 5]]}]",
        ),
    ] {
        assert_verdict(verdict, &format!("{start}; {later}"));
    }
}

#[test]
fn message_is_unseen_only_if_final_polls_reach_the_end_of_its_log() {
    for end in [
        "1 ok [:poll {}] | :final true",
        "1 ok subscribe 1; 1 ok [:poll {}] | :final true",
        "1 ok assign 1 | :seek-to-beginning? true; 1 ok [:poll {}]",
    ] {
        assert_finds(UnseenMessage, &format!("{UNPOLLED}; {end}"));
    }
    for end in [
        "1 ok [:poll {}]",
        "&1 ok [:poll {}] | :final true",
        "1 fail [:poll {}] | :final true",
        "1 ok [:poll {}] | :final true; 1 ok [:poll {1 [[0 5]]}] | :final true",
        "1 ok assign 2; 1 ok [:poll {}] | :final true",
        "1 ok subscribe 1; 2 ok subscribe 1; 1 ok [:poll {}] | :final true",
    ] {
        assert_verdict(Verdict::Unknown, &format!("{UNPOLLED}; {end}"));
    }
}

#[test]
fn uncommitted_messages_are_invisible() {
    let poll = "1 ok [:poll {1 [[0 5]]}]";
    assert_finds(AbortedRead, &format!("0 fail [:send 1 [0 5]]; {poll}"));
    assert_finds(FutureRead, &format!("{poll}; 0 ok [:send 1 5]"));
    assert_finds(G1c, "0 fail [:send 1 5] [:poll {1 [[0 5]]}]");

    let slow = "&0 ok [:send 1 5] [:poll {2 [[0 6]]}]";
    assert_finds(G1c, &format!("{poll} [:send 2 6]; {slow}"));
    assert_finds(G1cRealTime, &format!("{poll}; 2 ok [:send 2 6]; {slow}"));
}
