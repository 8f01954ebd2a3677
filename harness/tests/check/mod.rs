//! End-to-end tests of the output and exit codes of `splitbrain check`.

mod coverage;
mod custom_models;
mod jepsen;

use std::io::{Read, Write};
use std::process::Stdio;

use serde_json::Value;
use support::{Output, splitbrain};

const VALID_OPS: &[(&str, &str)] = &[("write", "1"), ("read", "1")];

/// Runs `splitbrain check` with `history` on stdin, and returns its stdout, stderr and exit code.
fn check(history: &str, flags: &[&str]) -> (String, String, Option<i32>) {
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
    let output = Output::wait_for(child);
    (output.stdout, output.stderr, output.exit_code)
}

/// Builds a sequential history from `(function, JSON value)` pairs, with an invocation line and a
/// completion line for each operation.
fn history(ops: &[(&str, &str)]) -> String {
    let lines = ops.iter().map(|(f, value)| {
        let argument = if *f == "read" { "null" } else { value };
        format!(
            "{{\"process\":0,\"type\":\"invoke\",\"f\":\"{f}\",\"value\":{argument}}}\n\
             {{\"process\":0,\"type\":\"ok\",\"f\":\"{f}\",\"value\":{value}}}\n"
        )
    });
    lines.collect()
}

/// Strips the last line of a report, which contains the elapsed time.
fn strip_timing(report: &str) -> &str {
    let lines = report.trim_end().rsplit_once('\n');
    lines.map_or(report, |(body, _)| body)
}

/// Undoes line wrapping by joining all words with single spaces.
fn unwrap_lines(report: &str) -> String {
    report.split_whitespace().collect::<Vec<_>>().join(" ")
}

const STALE_READ_OPS: &[(&str, &str)] = &[("write", "1"), ("write", "2"), ("read", "1")];

#[test]
fn violation_is_reported_with_line_numbers() {
    let (report, _, exit) = check(&history(STALE_READ_OPS), &["--model", "register"]);
    assert_eq!(exit, Some(1), "{report}");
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
    let (report, _, _) = check(&history(STALE_READ_OPS), &["--model", "register", "-v"]);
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

/// Builds a history of concurrent adds, and a read that matches no subset sum of them.
fn subset_sum_history() -> String {
    let number = |n: u32| 2 * 3_u64.pow(n);
    let event = |process: u32, kind: &str, f: &str, value: String| {
        format!("{{\"process\":{process},\"type\":\"{kind}\",\"f\":\"{f}\",\"value\":{value}}}\n")
    };
    let adds = |kind| (0..16).map(move |n| event(n, kind, "add", number(n).to_string()));
    let read = [
        event(16, "invoke", "read", "null".to_owned()),
        event(16, "ok", "read", (number(15) + 1).to_string()),
    ];
    adds("invoke").chain(read).chain(adds("ok")).collect()
}

#[test]
fn inconclusive_check_reports_progress_and_next_step() {
    let (report, _, exit) = check(
        &subset_sum_history(),
        &["--model", "counter", "--memory-limit", "1"],
    );
    assert_eq!(exit, Some(3), "{report}");
    insta::assert_snapshot!(strip_timing(&report), @r"
    UNKNOWN: No violation was found, but the check did not finish.

    Inconclusive: the memory limit was reached. The history is consistent up to line
    17 of 34. Every read is within the range of possible totals. The search stalled
    at a point with 16 pending operations, each of which can double the work. The
    required limit cannot be estimated. Try --memory-limit 1024.
    ");
    // The whole search takes 20 s without optimization.
    if support::is_nightly() {
        let (report, _, exit) = check(&subset_sum_history(), &["--model", "counter"]);
        assert_eq!(exit, Some(1), "{report}");
    }
}

#[test]
fn suggested_memory_limit_is_sufficient() {
    // Values repeat, so no fast path applies. The two processes either alternate or overlap.
    for (count, overlap) in [(40_000, 0), (100_000, 0), (60_000, 1)] {
        let event = |n: usize, kind: &str| {
            let (process, value) = (n % 2, n / 2 % 3);
            let (f, argument) = if n % 4 < 2 {
                ("write", value.to_string())
            } else {
                ("write", "7".to_owned())
            };
            format!(
                "{{\"process\":{process},\"type\":\"{kind}\",\"f\":\"{f}\",\"value\":{argument}}}\n"
            )
        };
        let mut text = history(VALID_OPS);
        for n in 0..count + overlap {
            text += &(if n < count {
                event(n, "invoke")
            } else {
                String::new()
            });
            text += &(if n >= overlap {
                event(n - overlap, "ok")
            } else {
                String::new()
            });
        }
        let run = |memory: &str| check(&text, &["--model", "register", "--memory-limit", memory]);
        let (report, _, exit) = run("1");
        assert_eq!(exit, Some(3), "{report}");
        let report = report.replace('\n', " ");
        let suggested = report
            .split_once("--memory-limit ")
            .and_then(|(_, rest)| rest.split_once(" should be enough"));
        let suggested = suggested.unwrap_or_else(|| panic!("{report}")).0;
        let (report, _, exit) = run(suggested);
        assert_eq!(exit, Some(0), "{suggested}: {report}");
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
    let many: Vec<(&str, &str)> = [("write", "1"), ("read", "1")].repeat(100);
    let text = history(&many) + &history(STALE_READ_OPS) + "{\"process\":0,";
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
    let (report, _, exit) = check(&history(VALID_OPS), &flags);
    assert_eq!(exit, Some(0), "{report}");
    assert!(report.starts_with("PASS: The history is linearizable.\n"));
    let (report, _, exit) = check(&history(STALE_READ_OPS), &flags);
    assert_eq!(exit, Some(1), "{report}");
}

#[test]
fn writes_html_report_and_order_file() {
    let dir = tempfile::tempdir().expect("a directory");
    let file = |name: &str| dir.path().join(name).display().to_string();
    let (page, order) = (file("page.html"), file("order.jsonl"));
    let flags = ["--model", "register", "--html", &page, "--order", &order];
    let (report, _, exit) = check(&history(VALID_OPS), &flags);
    assert_eq!(exit, Some(0), "{report}");
    let read = |file: &str| std::fs::read_to_string(file).expect("the file exists");
    assert_eq!(read(&order), "{\"key\":null,\"lines\":[1,3]}\n");
    assert!(read(&page).contains("The history is linearizable."));
    let (_, _, exit) = check(&history(STALE_READ_OPS), &flags);
    assert_eq!(exit, Some(1));
    assert_eq!(read(&order), "");
    assert!(read(&page).contains("stale-read"));
    let (_, stderr, exit) = check(
        &history(STALE_READ_OPS),
        &["--model", "register", "--html", "/"],
    );
    assert_eq!(exit, Some(73), "{stderr}");
}

#[test]
fn long_values_are_truncated_in_reports() {
    let dir = tempfile::tempdir().expect("a directory");
    let page = dir.path().join("page.html").display().to_string();
    let [old, new] = ["a", "b"].map(|letter| format!("\"{}\"", letter.repeat(30_000)));
    let stale_read_ops = [("write", &*old), ("write", &*new), ("read", &*old)];
    let (report, _, exit) = check(
        &history(&stale_read_ops),
        &["--model", "register", "--html", &page],
    );
    assert_eq!(exit, Some(1), "{report}");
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
    let (report, _, exit) = check(&history(&ops), &["--model", "cas-register"]);
    assert_eq!(exit, Some(0), "{report}");
    insta::assert_snapshot!(strip_timing(&report), @r"
    PASS: The history is linearizable.

    No operations were concurrent, so this history is unlikely to reveal bugs.
    ");
}

#[test]
fn set_violation_names_element() {
    let ops = &[("add", "7"), ("remove", "7"), ("contains", "7")];
    // The invocation holds the argument and the completion holds the result, so patch the last
    // line.
    let history = history(ops).trim_end().to_owned();
    let (before, last) = history.rsplit_once('\n').expect("lines");
    let history = format!("{before}\n{}\n", last.replace("7}", "true}"));
    let (report, _, exit) = check(&history, &["--model", "set"]);
    assert_eq!(exit, Some(1), "{report}");
    insta::assert_snapshot!("read_after_removal", strip_timing(&report));
}

#[test]
fn keys_are_checked_independently() {
    let keyed_history =
        |key: &str, ops| history(ops).replace("\"f\"", &format!("\"key\":\"{key}\",\"f\""));
    let both = keyed_history("x", &[("write", "1")]) + &keyed_history("y", STALE_READ_OPS);
    let (json, _, exit) = check(&both, &["--model", "kv", "--format", "json"]);
    let document: Value = serde_json::from_str(&json).expect("JSON");
    assert_eq!(exit, Some(1));
    assert_eq!(document["objects"], 2);
    assert_eq!(document["violations"][0]["key"], "\"y\"");
    let schema = results::schema::schema_by_name("check").expect("a schema");
    let schema = serde_json::from_str(&schema).expect("JSON");
    assert!(jsonschema::is_valid(&schema, &document), "{document:#}");
}

#[test]
fn reports_weaker_levels_when_not_linearizable() {
    // One client reads a value after another client's overwrite of it has completed.
    let event = |process: u8, kind: &str, f: &str, value: &str, time: u64| {
        format!(
            "{{\"process\":{process},\"type\":\"{kind}\",\"f\":\"{f}\",\"value\":{value},\"time\":{time}}}\n"
        )
    };
    let op = |process, f, value, time| {
        let argument = if f == "read" { "null" } else { value };
        event(process, "invoke", f, argument, time)
            + &event(process, "ok", f, value, time + 1_000_000)
    };
    let stale = op(0, "write", "1", 0)
        + &op(0, "write", "2", 2_000_000)
        + &op(1, "read", "1", 9_000_000)
        + &op(1, "read", "2", 12_000_000);
    let (report, _, exit) = check(&stale, &["--model", "register", "-v"]);
    assert_eq!(exit, Some(1), "{report}");
    let levels = report.split_once("The strongest").expect("levels").1;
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
    let (report, _, exit) = check(&stale, &["--model", "register", "--level", "sequential"]);
    assert_eq!(exit, Some(0), "{report}");
    insta::assert_snapshot!("sequential_pass", strip_timing(&report));
    let (report, _, exit) = check(&stale, &["--model", "register", "--level", "regular"]);
    assert_eq!(exit, Some(1), "{report}");
    let twice = stale + &op(0, "write", "1", 20_000_000);
    let (report, _, exit) = check(&twice, &["--model", "register", "--level", "causal"]);
    assert_eq!(exit, Some(3), "{report}");
    insta::assert_snapshot!("duplicate_writes", strip_timing(&report));
    let (_, stderr, exit) = check("", &["--model", "stack", "--level", "causal"]);
    assert_ne!(exit, Some(0), "{stderr}");
}

#[test]
fn reads_jepsen_edn_with_independent_keys() {
    let op = |process: u8, f: &str, argument: &str, result: &str| {
        format!(
            "{{:process {process}, :type :invoke, :f :{f}, :value {argument}}}\n\
             {{:process {process}, :type :ok, :f :{f}, :value {result}}}\n"
        )
    };
    let valid = op(0, "write", "[:x 1]", "[:x 1]") + &op(1, "read", "[:x nil]", "[:x 1]");
    let flags = ["--model", "cas-register", "--independent"];
    let (report, _, exit) = check(&valid, &flags);
    assert_eq!(exit, Some(0), "{report}");
    let (report, _, exit) = check(
        &(valid.clone() + &op(1, "read", "[:y nil]", "[:y 1]")),
        &flags,
    );
    assert_eq!(exit, Some(1), "{report}");
    insta::assert_snapshot!("independent_keys", strip_timing(&report));
    let (report, _, exit) = check(&(valid + &op(1, "read", "nil", "1")), &flags);
    assert_eq!(exit, Some(65), "{report}");
    insta::assert_snapshot!("independent_without_key", strip_timing(&report));
}

#[test]
fn checks_prefix_before_parse_error() {
    let broken = history(STALE_READ_OPS) + "nonsense";
    let (report, _, exit) = check(&broken, &["--model", "register"]);
    assert_eq!(exit, Some(1), "{report}");
    insta::assert_snapshot!("partial_file", strip_timing(&report));
    let broken = history(VALID_OPS) + "nonsense";
    let (report, _, exit) = check(&broken, &["--model", "register"]);
    assert_eq!(exit, Some(65), "{report}");
    insta::assert_snapshot!(strip_timing(&report), @r"
    UNKNOWN: line 5, column 2: Invalid JSON: expected ident. Each line must contain
    one JSON object. Input: `nonsense`.

    The history is linearizable up to line 4.
    ");
}

#[test]
fn uncheckable_input_is_data_error_with_location() {
    let (_, stderr, exit) = check(&history(&[("get", "1")]), &["--model", "register"]);
    assert_eq!(exit, Some(65), "{stderr}");
    insta::assert_snapshot!(
        stderr,
        @"splitbrain: -: line 1: unknown register function `get` (expected read, write or cas)"
    );
    let (_, stderr, exit) = check(&history(&[("cas", "[1,2]")]), &["--model", "register"]);
    assert_eq!(exit, Some(65), "{stderr}");
    assert!(
        unwrap_lines(&stderr).contains("Use the cas-register model"),
        "{stderr}"
    );
    let (_, stderr, exit) = check("", &["--model", "register"]);
    assert_eq!(exit, Some(65), "{stderr}");
    assert!(stderr.contains("contains no operations"), "{stderr}");
}

#[test]
fn history_without_completions_is_unknown() {
    let pending = r#"{"process":0,"type":"invoke","f":"read","value":null}"#;
    let (report, _, exit) = check(pending, &["--model", "register"]);
    assert_eq!(exit, Some(3), "{report}");
    assert!(report.contains("no operation succeeded"), "{report}");
}

#[test]
fn unknown_model_is_usage_error() {
    let (_, stderr, exit) = check("", &["--model", "regster"]);
    assert_eq!(exit, Some(2), "{stderr}");
    assert!(stderr.contains("'register'"), "{stderr}");
}

#[test]
fn lone_surrogates_are_ordinary_values() {
    // JavaScript writes a lone surrogate when a string is cut in the middle of an emoji.
    let [half, other] = [r#""\ud83d""#, r#""\ud83e""#];
    let valid = history(&[("enqueue", half), ("dequeue", half)]);
    let (report, _, exit) = check(&valid, &["--model", "queue"]);
    assert_eq!(exit, Some(0), "{report}");
    let invalid = history(&[("write", half), ("read", other)]);
    let (report, _, exit) = check(&invalid, &["--model", "register"]);
    assert_eq!(exit, Some(1), "{report}");
    assert!(report.contains(r#"read "\ud83e""#), "{report}");
    let deep = format!("{}{}", "[".repeat(200), "]".repeat(200));
    let (_, stderr, exit) = check(&history(&[("write", &deep)]), &["--model", "register"]);
    assert_eq!(exit, Some(65), "{stderr}");
    insta::assert_snapshot!(
        stderr,
        @"splitbrain: -: line 1: Arrays and objects are nested more than 127 levels deep. Input: \
          `{\"process\":0,\"type\":\"invoke\",\"f\":\"write\",\"value\":[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[...`."
    );
}

#[test]
fn violation_before_unsupported_operation_is_reported() {
    let twice = history(&[("enqueue", "1"), ("dequeue", "1"), ("dequeue", "1")]);
    let drain = |kind: &str| {
        format!("{{\"process\":0,\"type\":\"{kind}\",\"f\":\"drain\",\"value\":null}}\n")
    };
    let unsupported = drain("invoke") + &drain("info");
    for flags in [
        &["--model", "queue"][..],
        &["--model", "queue", "--stop-on-violation"],
    ] {
        let (report, _, exit) = check(&(twice.clone() + &unsupported), flags);
        assert_eq!(exit, Some(1), "{report}");
        assert!(
            report.starts_with("FAIL: Duplicate removal: op 3 dequeued 1 and op 5 dequeued 1"),
            "{report}"
        );
    }
    let valid = history(&[("enqueue", "1"), ("dequeue", "1")]);
    let (report, _, exit) = check(&(valid + &unsupported), &["--model", "queue"]);
    assert_eq!(exit, Some(65), "{report}");
    insta::assert_snapshot!(strip_timing(&report), @r"
    UNKNOWN: line 5: cannot check an indeterminate drain, because it may have
    removed any number of values. Remove values one at a time instead

    The history is linearizable up to line 4.
    ");
}
