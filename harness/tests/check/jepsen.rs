//! Checks histories in the forms that Jepsen, Maelstrom and elle-cli write. The files are in
//! `fixtures/histories`.

use support::test_env::TestEnv;
use support::{CommandExt, Output, require, splitbrain};

use super::histories::history;
use super::{check_exits, strip_timing, unwrap_lines};

const HISTORIES_DIR: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/fixtures/histories");

/// Runs `splitbrain check` in the directory of the files.
fn check(args: &str) -> Output {
    splitbrain()
        .current_dir(HISTORIES_DIR)
        .env("COLUMNS", "80")
        .arg("check")
        .args(args.split(' '))
        .capture()
}

/// Each line has the arguments, the exit code and a part of the output.
const CASES: &str = "\
txn-keywords.edn --model list-append | 1 | Lost update on key 1
txn-keywords.edn | 1 | checked with --model list-append
txn-without-f.jsonl --model list-append | 1 | no transaction wrote 4
final-with-question-mark.edn --model counter --level eventual | 1 | returned 0, expected 3
array-on-one-line.json --model register | 3 | no read succeeded
clojure-forms.edn --model register | 0 | is linearizable
keys-without-flag.edn --model register | 0 | Detected [key value] tuples
keys-without-flag.edn --model register --independent=false | 1 | FAIL
logs-one-after-another.jsonl --model register | 1 | at line 5, so the times were used
logs-one-after-another.jsonl --model register --ignore-time | 0 | is linearizable
txn-write-cycle.jsonl --model list-append --level read-uncommitted | 1 | Write cycle (G0)
write-skew.jsonl --model list-append --level serializable | 1 | Write skew (G2-item)
write-skew.jsonl --model list-append --level snapshot-isolation | 0 | satisfies snapshot-isolation
txn-stale-read.jsonl --model rw-register | 1 | Stale read (G-single-realtime)
txn-stale-read.jsonl --model rw-register --level serializable | 0 | satisfies serializable
set-last-read-unmarked.edn --model g-set --level eventual | 0 | (of which 1 stale), 0 lost
set-last-read-unmarked.edn --model set-full | 0 | (of which 1 stale), 0 lost
set-read-times-out.edn --model set | 0 | PASS
bank.edn --model bank | 1 | sum to 10, but those of op 2 sum to 6
counter-within-bounds.edn --model counter --level bounded | 0 | within its bounds
counter-within-bounds.edn --model counter | 1 | level that holds is bounded
queue-at-least-once.edn --model queue --level at-least-once | 0 | 1 duplicate
queue-at-least-once.edn --model total-queue | 0 | 1 duplicate
write-skew-after-setup.edn | 1 | Write skew (G2-item): op 3 and op 4
lost-append.edn | 1 | read [1,3], but the acknowledged 2 is missing
bank-money-vanishes.edn | 1 | op 5 read balances that sum to 98, but those of op 1 sum to 100
long-transactions.edn --level serializable | 1 | [..., r \":x\"
timed-out-writer.edn | 0 | 1 of 1 operations
initial-zero.edn --initial 0 | 0 | PASS
fractured-read.edn --level read-atomic --level cursor-stability | 1 | Fractured read
fractured-read.edn --level cursor-stability,read-atomic | 1 | satisfies cursor-stability
dequeue-refused.edn --model total-queue | 3 | UNKNOWN
no-read-succeeds.edn | 3 | no read succeeded
no-write-commits.edn | 3 | no update succeeded
no-reads.jsonl | 3 | no read succeeded
empty-bank.jsonl | 3 | no read returned an account
logs-one-after-another.jsonl --model register --stop-on-violation | 1 | the times were used
queue-at-least-once.edn --model total-queue --stop-on-violation | 2 | does not apply
consistent-view-undecided.edn --level consistent-view | 0 | satisfies consistent-view
text-lost-append.edn --model text | 1 | \"l.\" is missing
causal-violation.edn --level causal | 1 | op 9 missed a write of op 1
kafka-duplicate.edn | 1 | message 10 was sent once
kafka-skip.edn | 1 | Skipped message on key 1
kafka-skip.edn | 1 | (:index 16, 17)
kafka-rewind.edn | 1 | Non-monotonic poll on key 1
kafka-reassign.edn | 0 | Polls returned 2 messages
kafka-partial.edn | 1 | Lost message on key 2
queue-late-twin.edn --model total-queue | 3 | may still be queued
bank.edn --model kafka | 65 | unknown kafka function
retry-after-abort.edn | 0 | PASS
delete.edn | 0 | PASS
short-read.edn | 0 | PASS
own-model-stream.jsonl --model bank | 65 | line 1";

#[test]
fn files_get_the_expected_verdicts() {
    for case in CASES.lines() {
        let columns: Vec<&str> = case.split(" | ").collect();
        let [args, exit, text] = columns[..] else {
            panic!("malformed case: {case}");
        };

        let output = check(args);

        assert_eq!(output.exit_code, exit.parse().ok(), "{args}: {output}");
        let printed = unwrap_lines(&output.to_string());
        assert!(printed.contains(text), "{args}: {output}");
    }
}

#[test]
fn cycle_is_explained_edge_by_edge() {
    insta::assert_snapshot!(strip_timing(&check("txn-stale-read.jsonl").stdout));
}

#[test]
fn cycle_is_drawn_in_html_and_dot() {
    let env = require!(TestEnv::with_any_clock());
    let file = "$FIXTURES/histories/write-skew.jsonl";

    env.assert_exits(
        &format!("splitbrain check {file} --dot a.dot --html a.html"),
        1,
    );

    insta::assert_snapshot!(env.stdout("cat a.dot"), @r#"
    digraph {
        0 [ label = "op 1, process 0\l[r 1 [], append 2 10]\l" shape = box ]
        1 [ label = "op 2, process 1\l[r 2 [], append 1 20]\l" shape = box ]
        0 -> 1 [ label = "rw" ]
        1 -> 0 [ label = "rw" ]
    }
    "#);
    let edge_count = env.stdout("grep -o '>rw</abbr>' a.html | wc -l");
    assert_eq!(edge_count.trim(), "2");
}

#[test]
fn reads_a_store_directory() {
    let env = require!(TestEnv::with_any_clock());
    env.assert_succeeds(
        "mkdir -p store/bank/1; ln -s bank/1 store/latest; \
         cp $FIXTURES/histories/bank.edn store/bank/1/history.edn",
    );

    for directory in ["store", "store/latest", "store/bank/1"] {
        let document = env.run_json(&format!("check {directory}"));
        assert_eq!(document["verdict"], "invalid", "{directory}");
    }
}

#[test]
fn cycle_before_a_malformed_line_is_reported() {
    let write_skew = include_str!("../fixtures/histories/write-skew.jsonl");
    let truncated = format!("{write_skew}{{\"process\":\n");

    let output = check_exits(&truncated, &["--model", "list-append"], 1);

    assert!(output.stdout.contains("Write skew (G2-item)"), "{output}");
    assert!(output.to_string().contains("line 7"), "{output}");
}

#[test]
fn set_read_with_a_repeated_element_is_an_anomaly() {
    let repeated = history(&[("add", "1"), ("read", "[1,1]")]);

    for model in ["g-set", "set", "set-full"] {
        let report = check_exits(&repeated, &["--model", model], 1).stdout;
        assert!(report.contains("explain duplicate"), "{model}: {report}");
    }
}

#[test]
fn single_object_model_rejects_transactions() {
    let stderr = check_exits(&history(&[("txn", "[]")]), &["--model", "kv"], 65).stderr;

    insta::assert_snapshot!(
        stderr,
        @"splitbrain: -: line 1: this model does not support transactions (`txn`). Use the \
          list-append or rw-register model"
    );
}

#[test]
fn name_of_the_file_changes_no_verdict() {
    let env = require!(TestEnv::with_any_clock());

    for (file, verdict) in [("no-reads.jsonl", "unknown"), ("bank.edn", "invalid")] {
        for name in ["history.edn", "counter.jsonl", "verdict.json"] {
            env.assert_succeeds(&format!("cp $FIXTURES/histories/{file} {name}"));
            let document = env.run_json(&format!("check {name}"));
            assert_eq!(document["verdict"], verdict, "{file} as {name}");
        }
    }
}
