//! End-to-end tests of the output and exit codes of `splitbrain check`.

mod coverage;
mod custom_models;
mod histories;
mod isolation;
mod jepsen;
mod logs;

use std::io::{Read, Write};
use std::process::Stdio;

use histories::{event, history, repeated_writes, subset_sum_history, timed_op};
use serde_json::Value;
use support::{Output, sample, splitbrain};

const VALID_OPS: &[(&str, &str)] = &[("write", "1"), ("read", "1")];
const STALE_READ_OPS: &[(&str, &str)] = &[("write", "1"), ("write", "2"), ("read", "1")];

/// Runs `splitbrain check` with `history` on stdin.
fn check(history: &str, flags: &[&str]) -> Output {
    let mut child = splitbrain()
        .args(["check", "-"])
        .args(flags)
        .env("COLUMNS", "80")
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .expect("the binary starts");

    let mut stdin = child.stdin.take().expect("a pipe");
    stdin
        .write_all(history.as_bytes())
        .expect("stdin is writable");
    drop(stdin);

    Output::wait_for(child)
}

/// Like [`check`], and asserts the exit code.
#[track_caller]
fn check_exits(history: &str, flags: &[&str], exit_code: i32) -> Output {
    let output = check(history, flags);
    assert_eq!(output.exit_code, Some(exit_code), "{flags:?}: {output}");
    output
}

/// Strips the last line of a report, which contains the elapsed time.
fn strip_timing(report: &str) -> &str {
    match report.trim_end().rsplit_once('\n') {
        Some((body, _timing)) => body,
        None => report,
    }
}

/// Undoes line wrapping by joining all words with single spaces.
fn unwrap_lines(report: &str) -> String {
    report.split_whitespace().collect::<Vec<_>>().join(" ")
}

#[test]
fn violation_is_reported_with_line_numbers() {
    let stale = history(STALE_READ_OPS);

    let report = check_exits(&stale, &["--model", "register"], 1).stdout;
    insta::assert_snapshot!(strip_timing(&report), @r"
    FAIL: Stale read: op 5 read 1, after op 3 had changed it to 2.
      Op 1 wrote 1 and completed before op 3 started, so 1 is older than 2.
      Op 3 completed before op 5 started.
      No operation wrote 1 again.
      op  process  operation
      ──────────────────────
      1   0        write 1
      3   0        write 2
      5   0        read 1

      0: |- op 1: write 1 -| |- op 3: write 2 -| |- op 5: read 1 -|

    Explain:  splitbrain explain stale-read

    The history is not linearizable. The strongest consistency levels that hold are
    monotonic-reads (a client never sees an older value than it saw before),
    monotonic-writes and writes-follow-reads. Use `-v` to see all levels.
    ");

    let report = check(&stale, &["--model", "register", "-v"]).stdout;
    let levels = &report[report.find("  consistency level  ").expect("levels")..];
    insta::assert_snapshot!(strip_timing(levels), @r"
      consistency level    result   details
      ──────────────────────────────────────────────────────────────────────────────
      linearizable         FAIL     Stale read: no ordering of 3 operations can
                                    explain the results.
      sequential           FAIL     Stale read: op 5 read 1, although it comes after
                                    a newer write (op 3 wrote 2).
      regular              FAIL     same as above
      causal-convergence   FAIL     same as above
      causal-memory        FAIL     same as above
      causal               FAIL     same as above
      pram                 FAIL     same as above
      read-your-writes     FAIL     same as above
      monotonic-reads      PASS     a client never sees an older value than it saw
                                    before
      monotonic-writes     PASS     a client that sees a write also sees the
                                    writer's earlier writes
      writes-follow-reads  PASS     a client that sees a write also sees the values
                                    its writer had read
      eventual             UNKNOWN  undecided: there are not enough reads after the
                                    last writes
    Quorum visibility: 0 of 1 reads returned the latest acknowledged write or a
    concurrent one. Stale reads were at most 1 version behind (p99: 1 version).
    ");
}

#[test]
fn inconclusive_check_reports_progress_and_next_step() {
    let flags = ["--model", "counter", "--search-memory", "1"];

    let report = check_exits(&subset_sum_history(), &flags, 3).stdout;

    insta::assert_snapshot!(strip_timing(&report), @r"
    UNKNOWN: No violation was found, but the check did not finish.

    Inconclusive: the memory limit was reached. This object is consistent up to line
    17 of 34. Every read is within the range of possible totals. The search stalled
    at a point with 16 pending operations, each of which can double the work. The
    required limit cannot be estimated. Try --search-memory 1024.
    ");

    // The whole search takes 20 s without optimization.
    if support::is_nightly() {
        check_exits(&subset_sum_history(), &["--model", "counter"], 1);
    }
}

#[test]
fn suggested_memory_limit_is_sufficient() {
    for (count, overlap) in sample::select([(40_000, 0), (100_000, 0), (60_000, 1)], 2) {
        let text = history(VALID_OPS) + &repeated_writes(count, overlap);

        let output = check_exits(&text, &["--model", "register", "--search-memory", "1"], 3);
        let report = output.stdout.replace('\n', " ");
        let (_, advice) = report.split_once("--search-memory ").expect(&report);
        let (limit, _) = advice.split_once(" should be enough").expect(&report);

        let flags = [
            "--model=register",
            "--timeout=600",
            "--search-memory",
            limit,
        ];
        check_exits(&text, &flags, 0);
    }
}

#[test]
fn checks_open_pipe_incrementally() {
    let mut child = splitbrain()
        .args(["check", "-", "--model", "register", "--stop-on-violation"])
        .env("COLUMNS", "80")
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .spawn()
        .expect("the binary starts");

    let mut stdin = child.stdin.take().expect("a pipe");
    let text = history(&VALID_OPS.repeat(100)) + &history(STALE_READ_OPS) + "{\"process\":0,";
    stdin.write_all(text.as_bytes()).expect("stdin is writable");

    // Keep stdin open until the command has exited.
    let mut report = String::new();
    let mut stdout = child.stdout.take().expect("a pipe");
    stdout.read_to_string(&mut report).expect("text");
    let exit = child.wait().expect("the process exits").code();
    drop(stdin);

    assert_eq!(exit, Some(1), "{report}");
    assert!(
        report.starts_with("FAIL: Stale read: op 405 read 1"),
        "{report}"
    );
    let stopped = "The history is not linearizable. Checking stopped at the first violation";
    assert!(unwrap_lines(&report).contains(stopped), "{report}");
}

#[test]
fn stop_on_violation_reports_verdict_at_eof() {
    let flags = ["--model", "register", "--stop-on-violation"];

    let report = check_exits(&history(VALID_OPS), &flags, 0).stdout;
    assert!(report.starts_with("PASS: The history is linearizable.\n"));

    check_exits(&history(STALE_READ_OPS), &flags, 1);
}

#[test]
fn writes_html_report_and_order_file() {
    let dir = tempfile::tempdir().expect("a directory");
    let page = dir.path().join("page.html").display().to_string();
    let order = dir.path().join("order.jsonl").display().to_string();
    let flags = ["--model", "register", "--html", &page, "--order", &order];
    let read = |file: &str| std::fs::read_to_string(file).expect("the file exists");

    check_exits(&history(VALID_OPS), &flags, 0);
    assert_eq!(read(&order), "{\"key\":null,\"lines\":[1,3]}\n");
    assert!(read(&page).contains("The history is linearizable."));

    check_exits(&history(STALE_READ_OPS), &flags, 1);
    assert_eq!(read(&order), "");
    assert!(read(&page).contains("stale-read"));

    let unwritable_page = ["--model", "register", "--html", "/"];
    check_exits(&history(STALE_READ_OPS), &unwritable_page, 73);
}

#[test]
fn long_values_are_truncated_in_reports() {
    let dir = tempfile::tempdir().expect("a directory");
    let page = dir.path().join("page.html").display().to_string();
    let old = format!("\"{}\"", "a".repeat(30_000));
    let new = format!("\"{}\"", "b".repeat(30_000));
    let stale = history(&[("write", &old), ("write", &new), ("read", &old)]);

    let report = check_exits(&stale, &["--model", "register", "--html", &page], 1).stdout;

    assert!(report.len() < 5_000, "{report}");
    let expected = "op 5 read \"aaaaaaaaaaaaaaaaaaaaaaa...aaaaaaa\" (30002 characters)";
    assert!(unwrap_lines(&report).contains(expected), "{report}");
    let length = std::fs::metadata(&page).expect("the report exists").len();
    // The HTML report is about 52,000 bytes. One untruncated value would add 30,000.
    assert!(length < 70_000, "{length}");
}

#[test]
fn linearizable_history_passes() {
    let ops = [("write", "1"), ("cas", "[1,2]"), ("read", "2")];

    let report = check_exits(&history(&ops), &["--model", "cas-register"], 0).stdout;

    insta::assert_snapshot!(strip_timing(&report), @r"
    PASS: The history is linearizable.

    Examined 2 results. No operations were concurrent, so this history is unlikely
    to reveal bugs.
    ");
}

#[test]
fn set_violation_names_element() {
    let mut text = history(&[("add", "7"), ("remove", "7")]);
    // The invocation holds the argument and the completion holds the result.
    text += &event(0, "invoke", "contains", "7");
    text += &event(0, "ok", "contains", "true");

    let report = check_exits(&text, &["--model", "set"], 1).stdout;

    insta::assert_snapshot!("read_after_removal", strip_timing(&report));
}

#[test]
fn keys_are_checked_independently() {
    let keyed_history =
        |key: &str, ops| history(ops).replace("\"f\"", &format!("\"key\":\"{key}\",\"f\""));
    let both = keyed_history("x", &[("write", "1")]) + &keyed_history("y", STALE_READ_OPS);

    let document = check_exits(&both, &["--model", "kv", "--format", "json"], 1).json();

    assert_eq!(document["objects"], 2);
    assert_eq!(document["violations"][0]["key"], "\"y\"");
    let schema_text = results::schema::schema_by_name("check").expect("a schema");
    let schema: Value = serde_json::from_str(&schema_text).expect("JSON");
    assert!(jsonschema::is_valid(&schema, &document), "{document:#}");
}

#[test]
fn reports_weaker_levels_when_not_linearizable() {
    // One client reads a value after another client's overwrite of it has completed.
    let stale = timed_op(0, "write", "1", 0)
        + &timed_op(0, "write", "2", 2_000_000)
        + &timed_op(1, "read", "1", 9_000_000)
        + &timed_op(1, "read", "2", 12_000_000);

    let report = check_exits(&stale, &["--model", "register", "-v"], 1).stdout;
    let (_, levels) = report.split_once("The strongest").expect("levels");
    insta::assert_snapshot!(strip_timing(levels), @r"
     consistency level that holds is
    sequential: all clients see operations in the same order, but reads may be
    stale.
      consistency level    result   details
      ──────────────────────────────────────────────────────────────────────────────
      linearizable         FAIL     Stale read: no ordering of 3 operations can
                                    explain the results.
      sequential           PASS     all clients see operations in the same order,
                                    but reads may be stale
      regular              FAIL     Stale read: op 5 read 1, although it comes after
                                    a newer write (op 3 wrote 2).
      causal-convergence   PASS     no client sees an effect before its cause, and
                                    all clients agree on the last write
      causal-memory        PASS     no client sees an effect before its cause or
                                    goes back to an older value
      causal               PASS     no client sees an effect before its cause
      pram                 PASS     each client's writes are seen in the order it
                                    made them
      read-your-writes     PASS     a client sees its own writes, or newer ones
      monotonic-reads      PASS     a client never sees an older value than it saw
                                    before
      monotonic-writes     PASS     a client that sees a write also sees the
                                    writer's earlier writes
      writes-follow-reads  PASS     a client that sees a write also sees the values
                                    its writer had read
      eventual             UNKNOWN  undecided: there are not enough reads after the
                                    last writes
    Quorum visibility: 1 of 2 reads returned the latest acknowledged write or a
    concurrent one. Stale reads were at most 1 version and 6.0 ms behind (p99: 1
    version and 6.0 ms).
    ");

    let report = check_exits(&stale, &["--model", "register", "--level", "sequential"], 0).stdout;
    insta::assert_snapshot!("sequential_pass", strip_timing(&report));

    check_exits(&stale, &["--model", "register", "--level", "regular"], 1);

    let twice = stale + &timed_op(0, "write", "1", 20_000_000);
    let report = check_exits(&twice, &["--model", "register", "--level", "causal"], 3).stdout;
    insta::assert_snapshot!("duplicate_writes", strip_timing(&report));

    let output = check("", &["--model", "stack", "--level", "causal"]);
    assert!(!output.is_success(), "{output}");
}

#[test]
fn reads_jepsen_edn_with_independent_keys() {
    let op = |process: u8, function: &str, argument: &str, result: &str| {
        format!(
            "{{:process {process}, :type :invoke, :f :{function}, :value {argument}}}\n\
             {{:process {process}, :type :ok, :f :{function}, :value {result}}}\n"
        )
    };
    let valid = op(0, "write", "[:x 1]", "[:x 1]") + &op(1, "read", "[:x nil]", "[:x 1]");
    let flags = ["--model", "cas-register", "--independent"];

    check_exits(&valid, &flags, 0);

    let unwritten_key = valid.clone() + &op(1, "read", "[:y nil]", "[:y 1]");
    let report = check_exits(&unwritten_key, &flags, 1).stdout;
    insta::assert_snapshot!("independent_keys", strip_timing(&report));

    let without_key = valid + &op(1, "read", "nil", "1");
    let report = check_exits(&without_key, &flags, 65).stdout;
    insta::assert_snapshot!("independent_without_key", strip_timing(&report));
}

#[test]
fn checks_prefix_before_parse_error() {
    let invalid_prefix = history(STALE_READ_OPS) + "nonsense";
    let report = check_exits(&invalid_prefix, &["--model", "register"], 1).stdout;
    insta::assert_snapshot!("partial_file", strip_timing(&report));

    let valid_prefix = history(VALID_OPS) + "nonsense";
    let report = check_exits(&valid_prefix, &["--model", "register"], 65).stdout;
    insta::assert_snapshot!(strip_timing(&report), @r"
    UNKNOWN: line 5, column 2: Invalid JSON: expected ident. Each line must contain
    one JSON object. Input: `nonsense`.

    Up to line 4: The history is linearizable.
    ");
}

#[test]
fn uncheckable_input_is_data_error_with_location() {
    let flags = ["--model", "register"];

    let stderr = check_exits(&history(&[("fetch", "1")]), &flags, 65).stderr;
    insta::assert_snapshot!(
        stderr,
        @"splitbrain: -: line 1: unknown register function `fetch` (expected read, write, cas, \
          delete or get-and-set)"
    );

    let stderr = check_exits(&history(&[("cas", "[1,2]")]), &flags, 65).stderr;
    assert!(
        unwrap_lines(&stderr).contains("Use the cas-register model"),
        "{stderr}"
    );

    let stderr = check_exits("", &flags, 65).stderr;
    assert!(stderr.contains("contains no operations"), "{stderr}");
}

#[test]
fn history_without_completions_is_unknown() {
    let pending = r#"{"process":0,"type":"invoke","f":"read","value":null}"#;

    let report = check_exits(pending, &["--model", "register"], 3).stdout;

    assert!(report.contains("no operation succeeded"), "{report}");
}

#[test]
fn unknown_model_is_usage_error() {
    let stderr = check_exits("", &["--model", "regster"], 2).stderr;

    assert!(stderr.contains("'register'"), "{stderr}");
}

#[test]
fn lone_surrogates_are_ordinary_values() {
    // JavaScript writes a lone surrogate when a string is cut in the middle of an emoji.
    let surrogate = r#""\ud83d""#;
    let other_surrogate = r#""\ud83e""#;

    let valid = history(&[("enqueue", surrogate), ("dequeue", surrogate)]);
    check_exits(&valid, &["--model", "queue"], 0);

    let invalid = history(&[("write", surrogate), ("read", other_surrogate)]);
    let report = check_exits(&invalid, &["--model", "register"], 1).stdout;
    assert!(report.contains(r#"read "\ud83e""#), "{report}");

    let deep = format!("{}{}", "[".repeat(200), "]".repeat(200));
    let stderr = check_exits(&history(&[("write", &deep)]), &["--model", "register"], 65).stderr;
    insta::assert_snapshot!(
        stderr,
        @"splitbrain: -: line 1: Arrays and objects are nested more than 127 levels deep. Input: \
          `{\"process\":0,\"type\":\"invoke\",\"f\":\"write\",\"value\":\
          [[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[...`."
    );
}

#[test]
fn violation_before_unsupported_operation_is_reported() {
    let unsupported = event(0, "invoke", "drain", "null") + &event(0, "info", "drain", "null");

    let twice = history(&[("enqueue", "1"), ("dequeue", "1"), ("dequeue", "1")]) + &unsupported;
    for flags in [
        &["--model", "queue"][..],
        &["--model", "queue", "--stop-on-violation"],
    ] {
        let report = check_exits(&twice, flags, 1).stdout;
        assert!(
            report.starts_with("FAIL: Duplicate removal: op 3 dequeued 1 and op 5 dequeued 1"),
            "{report}"
        );
    }

    let once = history(&[("enqueue", "1"), ("dequeue", "1")]) + &unsupported;
    let report = check_exits(&once, &["--model", "queue"], 65).stdout;
    insta::assert_snapshot!(strip_timing(&report), @r"
    UNKNOWN: line 5: cannot check an indeterminate drain, because it may have
    removed any number of values. Remove values one at a time instead

    Up to line 4: The history is linearizable.
    ");
}
