//! `splitbrain check` as people and scripts use it: what it says, and how it ends.

use std::io::{Read, Write};
use std::process::{Command, Stdio};

use serde_json::Value;

/// Standard output and error, and the exit code.
fn check(history: &str, flags: &[&str]) -> (String, String, Option<i32>) {
    let mut child = Command::new(env!("CARGO_BIN_EXE_splitbrain"))
        .args(["check", "-"])
        .args(flags)
        .env("COLUMNS", "80")
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .expect("the binary starts");
    let mut stdin = child.stdin.take().expect("a pipe");
    stdin.write_all(history.as_bytes()).expect("it is read");
    drop(stdin);
    let output = child.wait_with_output().expect("it ends");
    let text = |bytes| String::from_utf8(bytes).expect("text");
    (
        text(output.stdout),
        text(output.stderr),
        output.status.code(),
    )
}

/// A line for the beginning and one for the end of each operation, one after the other.
fn history(ops: &[(&str, &str)]) -> String {
    let lines = ops.iter().map(|(f, value)| {
        let asked = if *f == "read" { "null" } else { value };
        format!(
            "{{\"process\":0,\"type\":\"invoke\",\"f\":\"{f}\",\"value\":{asked}}}\n\
             {{\"process\":0,\"type\":\"ok\",\"f\":\"{f}\",\"value\":{value}}}\n"
        )
    });
    lines.collect()
}

/// Without the last line, which says how long it took.
fn told(report: &str) -> &str {
    let lines = report.trim_end().rsplit_once('\n');
    lines.map_or(report, |(told, _)| told)
}

/// In one line, as it was before it was made to fit a terminal.
fn unwrapped(report: &str) -> String {
    report.split_whitespace().collect::<Vec<_>>().join(" ")
}

const BACK: &[(&str, &str)] = &[("write", "1"), ("write", "2"), ("read", "1")];

#[test]
fn a_violation_is_told_with_its_lines() {
    let (report, _, exit) = check(&history(BACK), &["--model", "register"]);
    assert_eq!(exit, Some(1), "{report}");
    insta::assert_snapshot!(told(&report), @r"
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

    The history is not linearizable. These weaker consistency levels hold:
    monotonic-reads (a client never sees an older value than it saw before),
    monotonic-writes and writes-follow-reads. Use `-v` to see all consistency
    levels.
    ");
    let (report, _, _) = check(&history(BACK), &["--model", "register", "-v"]);
    let levels = &report[report.find("  consistency level  ").expect("levels")..];
    insta::assert_snapshot!(told(levels), @r"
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

/// Adds that are all open, and a read that no sum of some of them explains.
fn sums() -> String {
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
fn what_cannot_be_decided_tells_what_is_known_and_what_it_would_take() {
    let (report, _, exit) = check(&sums(), &["--model", "counter", "--memory", "1"]);
    assert_eq!(exit, Some(3), "{report}");
    insta::assert_snapshot!(told(&report), @r"
    UNKNOWN: No violation was found, but the check did not finish.

    Inconclusive: the memory limit was reached (--memory). The history is consistent
    up to line 17 of 34. Every read is within the range of possible totals. The
    search stalled at a point with 16 pending operations, each of which can double
    the work. The required limit cannot be estimated. Try --memory 1024.
    ");
    let (report, _, exit) = check(&sums(), &["--model", "counter"]);
    assert_eq!(exit, Some(1), "{report}");
}

#[test]
fn a_budget_that_is_called_enough_is_enough() {
    // Values come again and again, so that no rule decides it; two processes take turns or not.
    for (count, overlap) in [(40_000, 0), (100_000, 0), (60_000, 1)] {
        let event = |n: usize, kind: &str| {
            let (process, value) = (n % 2, n / 2 % 3);
            let (f, asked) = if n % 4 < 2 {
                ("write", value.to_string())
            } else {
                ("write", "7".to_owned())
            };
            format!(
                "{{\"process\":{process},\"type\":\"{kind}\",\"f\":\"{f}\",\"value\":{asked}}}\n"
            )
        };
        let mut text = String::new();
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
        let run = |memory: &str| check(&text, &["--model", "register", "--memory", memory]);
        let (report, _, exit) = run("1");
        assert_eq!(exit, Some(3), "{report}");
        let report = report.replace('\n', " ");
        let named = report
            .split_once("--memory ")
            .and_then(|(_, rest)| rest.split_once(" should be enough"));
        let named = named.unwrap_or_else(|| panic!("{report}")).0;
        let (report, _, exit) = run(named);
        assert_eq!(exit, Some(0), "{named}: {report}");
    }
}

#[test]
fn a_pipe_that_does_not_end_is_judged_while_it_comes() {
    let mut child = Command::new(env!("CARGO_BIN_EXE_splitbrain"))
        .args(["check", "-", "--model", "register", "--stop-on-violation"])
        .env("COLUMNS", "80")
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .spawn()
        .expect("the binary starts");
    let mut stdin = child.stdin.take().expect("a pipe");
    let many: Vec<(&str, &str)> = [("write", "1"), ("read", "1")].repeat(100);
    let text = history(&many) + &history(BACK) + "{\"process\":0,";
    stdin.write_all(text.as_bytes()).expect("it is read");
    // The pipe stays open until the command has ended.
    let mut report = String::new();
    let mut stdout = child.stdout.take().expect("a pipe");
    stdout.read_to_string(&mut report).expect("text");
    let exit = child.wait().expect("it ends").code();
    drop(stdin);
    assert_eq!(exit, Some(1), "{report}");
    assert!(
        report.starts_with("FAIL: Stale read: op 405 read 1"),
        "{report}"
    );
    let stopped = "The history is not linearizable. Checking stopped at the first violation";
    assert!(unwrapped(&report).contains(stopped), "{report}");
}

#[test]
fn without_a_violation_all_is_told_at_the_end() {
    let flags = ["--model", "register", "--stop-on-violation"];
    let (report, _, exit) = check(&history(&BACK[..2]), &flags);
    assert_eq!(exit, Some(0), "{report}");
    assert!(report.starts_with("PASS: The history is linearizable.\n"));
    let (report, _, exit) = check(&history(BACK), &flags);
    assert_eq!(exit, Some(1), "{report}");
}

#[test]
fn pages_and_orders_are_written_beside() {
    let dir = tempfile::tempdir().expect("a directory");
    let file = |name: &str| dir.path().join(name).display().to_string();
    let (page, order) = (file("page.html"), file("order.jsonl"));
    let flags = ["--model", "register", "--html", &page, "--order", &order];
    let (report, _, exit) = check(&history(&BACK[..2]), &flags);
    assert_eq!(exit, Some(0), "{report}");
    let read = |file: &str| std::fs::read_to_string(file).expect("it was written");
    assert_eq!(read(&order), "{\"key\":null,\"lines\":[1,3]}\n");
    assert!(read(&page).contains("The history is linearizable."));
    let (_, _, exit) = check(&history(BACK), &flags);
    assert_eq!(exit, Some(1));
    assert_eq!(read(&order), "");
    assert!(read(&page).contains("<svg"));
    let (_, said, exit) = check(&history(BACK), &["--model", "register", "--html", "/"]);
    assert_eq!(exit, Some(73), "{said}");
}

#[test]
fn long_values_make_no_long_pages() {
    let dir = tempfile::tempdir().expect("a directory");
    let page = dir.path().join("page.html").display().to_string();
    let [old, new] = ["a", "b"].map(|letter| format!("\"{}\"", letter.repeat(30_000)));
    let back = [("write", &*old), ("write", &*new), ("read", &*old)];
    let (report, _, exit) = check(&history(&back), &["--model", "register", "--html", &page]);
    assert_eq!(exit, Some(1), "{report}");
    assert!(report.len() < 5_000, "{report}");
    let told = "op 5 read \"aaaaaaaaaaaaaaaaaaaaaaa...aaaaaaa\" (30002 characters)";
    assert!(unwrapped(&report).contains(told), "{report}");
    let length = std::fs::metadata(&page).expect("it was written").len();
    // The page has about 52,000 bytes; one value in full would add 30,000.
    assert!(length < 70_000, "{length}");
}

#[test]
fn a_linearizable_history_is_valid() {
    let ops = [("write", "1"), ("cas", "[1,2]"), ("read", "2")];
    let (report, _, exit) = check(&history(&ops), &["--model", "cas-register"]);
    assert_eq!(exit, Some(0), "{report}");
    insta::assert_snapshot!(told(&report), @r"
    PASS: The history is linearizable.

    No operations were concurrent, so this history is unlikely to reveal bugs.
    ");
}

#[test]
fn it_is_told_which_element_is_meant() {
    let again = &[("add", "7"), ("remove", "7"), ("contains", "7")];
    // What was asked stands in the first line of each operation, and what was answered in the last.
    let history = history(again).trim_end().to_owned();
    let (before, last) = history.rsplit_once('\n').expect("lines");
    let history = format!("{before}\n{}\n", last.replace("7}", "true}"));
    let (report, _, exit) = check(&history, &["--model", "set"]);
    assert_eq!(exit, Some(1), "{report}");
    let told =
        "FAIL: Read after removal (element 7): op 5 found the element after op 3 had removed it.";
    assert!(unwrapped(&report).starts_with(told), "{report}");
    assert!(unwrapped(&report).contains("element 7"), "{report}");
}

#[test]
fn keys_are_judged_by_themselves() {
    let of_key =
        |key: &str, ops| history(ops).replace("\"f\"", &format!("\"key\":\"{key}\",\"f\""));
    let both = of_key("x", &[("write", "1")]) + &of_key("y", BACK);
    let (json, _, exit) = check(&both, &["--model", "kv", "--format", "json"]);
    let document: Value = serde_json::from_str(&json).expect("JSON");
    assert_eq!(exit, Some(1));
    assert_eq!(document["objects"], 2);
    assert_eq!(document["violations"][0]["key"], "\"y\"");
    let schema = results::document::schema::schema_by_name("check").expect("a schema");
    let schema = serde_json::from_str(&schema).expect("JSON");
    assert!(jsonschema::is_valid(&schema, &document), "{document:#}");
}

#[test]
fn weaker_levels_are_told_where_the_strongest_does_not_hold() {
    // One session reads what another one has overwritten for good.
    let event = |process: u8, kind: &str, f: &str, value: &str, time: u64| {
        format!(
            "{{\"process\":{process},\"type\":\"{kind}\",\"f\":\"{f}\",\"value\":{value},\"time\":{time}}}\n"
        )
    };
    let op = |process, f, value, time| {
        let asked = if f == "read" { "null" } else { value };
        event(process, "invoke", f, asked, time) + &event(process, "ok", f, value, time + 1_000_000)
    };
    let stale = op(0, "write", "1", 0)
        + &op(0, "write", "2", 2_000_000)
        + &op(1, "read", "1", 9_000_000)
        + &op(1, "read", "2", 12_000_000);
    let (report, _, exit) = check(&stale, &["--model", "register", "-v"]);
    assert_eq!(exit, Some(1), "{report}");
    let levels = report.split_once("The strongest").expect("levels").1;
    insta::assert_snapshot!(told(levels), @r"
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
    assert!(
        report.starts_with("PASS: The history is sequentially consistent."),
        "{report}"
    );
    let (report, _, exit) = check(&stale, &["--model", "register", "--level", "regular"]);
    assert_eq!(exit, Some(1), "{report}");
    let twice = stale + &op(0, "write", "1", 20_000_000);
    let (report, _, exit) = check(&twice, &["--model", "register", "--level", "causal"]);
    assert_eq!(exit, Some(3), "{report}");
    assert!(
        unwrapped(&report).contains("1 was written more than once"),
        "{report}"
    );
    let (_, said, exit) = check("", &["--model", "stack", "--level", "causal"]);
    assert_ne!(exit, Some(0), "{said}");
}

#[test]
fn jepsen_writes_edn_and_keys_into_values() {
    let op = |process: u8, f: &str, asked: &str, answered: &str| {
        format!(
            "{{:process {process}, :type :invoke, :f :{f}, :value {asked}}}\n\
             {{:process {process}, :type :ok, :f :{f}, :value {answered}}}\n"
        )
    };
    let fits = op(0, "write", "[:x 1]", "[:x 1]") + &op(1, "read", "[:x nil]", "[:x 1]");
    let flags = ["--model", "cas-register", "--independent"];
    let (report, _, exit) = check(&fits, &flags);
    assert_eq!(exit, Some(0), "{report}");
    let (report, _, exit) = check(
        &(fits.clone() + &op(1, "read", "[:y nil]", "[:y 1]")),
        &flags,
    );
    assert_eq!(exit, Some(1), "{report}");
    assert!(
        report.contains("1 of 2 registers is not linearizable"),
        "{report}"
    );
    let (report, _, exit) = check(&(fits + &op(1, "read", "nil", "1")), &flags);
    assert_eq!(exit, Some(65), "{report}");
    assert!(
        unwrapped(&report).contains("line 5: with --independent, each value must be"),
        "{report}"
    );
}

#[test]
fn what_stands_before_a_mistake_is_judged() {
    let broken = history(BACK) + "nonsense";
    let (report, _, exit) = check(&broken, &["--model", "register"]);
    assert_eq!(exit, Some(1), "{report}");
    let mistake = "Only part of the file was checked: line 7, column 2: Invalid JSON";
    assert!(unwrapped(&report).contains(mistake), "{report}");
    let broken = history(&BACK[..2]) + "nonsense";
    let (report, _, exit) = check(&broken, &["--model", "register"]);
    assert_eq!(exit, Some(65), "{report}");
    insta::assert_snapshot!(told(&report), @r"
    UNKNOWN: line 5, column 2: Invalid JSON: expected ident. Each line must contain
    one JSON object. Input: `nonsense`.

    The history is linearizable up to line 4.
    ");
}

#[test]
fn what_cannot_be_judged_is_bad_data_and_says_where() {
    let (_, said, exit) = check(&history(&[("get", "1")]), &["--model", "register"]);
    assert_eq!(exit, Some(65), "{said}");
    assert!(
        said.contains("line 1: unknown register function `get`"),
        "{said}"
    );
    let (_, said, exit) = check(&history(&[("cas", "[1,2]")]), &["--model", "register"]);
    assert_eq!(exit, Some(65), "{said}");
    assert!(
        unwrapped(&said).contains("Use `--model cas-register`"),
        "{said}"
    );
    let (_, said, exit) = check("", &["--model", "register"]);
    assert_eq!(exit, Some(65), "{said}");
    assert!(said.contains("contains no operations"), "{said}");
}

#[test]
fn a_history_in_which_nothing_ended_is_unknown() {
    let open = r#"{"process":0,"type":"invoke","f":"read","value":null}"#;
    let (report, _, exit) = check(open, &["--model", "register"]);
    assert_eq!(exit, Some(3), "{report}");
    assert!(report.contains("no operation succeeded"), "{report}");
}

#[test]
fn a_model_that_does_not_exist_is_a_usage_error() {
    let (_, said, exit) = check("", &["--model", "regster"]);
    assert_eq!(exit, Some(2), "{said}");
    assert!(said.contains("'register'"), "{said}");
}

#[test]
fn half_a_character_is_a_value_like_others() {
    // JavaScript writes a text so that it cut inside an emoji.
    let [half, other] = [r#""\ud83d""#, r#""\ud83e""#];
    let right = history(&[("enqueue", half), ("dequeue", half)]);
    let (report, _, exit) = check(&right, &["--model", "queue"]);
    assert_eq!(exit, Some(0), "{report}");
    let wrong = history(&[("write", half), ("read", other)]);
    let (report, _, exit) = check(&wrong, &["--model", "register"]);
    assert_eq!(exit, Some(1), "{report}");
    assert!(report.contains(r#"read "\ud83e""#), "{report}");
    let deep = format!("{}{}", "[".repeat(200), "]".repeat(200));
    let (_, said, exit) = check(&history(&[("write", &deep)]), &["--model", "register"]);
    assert_eq!(exit, Some(65), "{said}");
    assert!(
        said.contains("line 1: Arrays and objects are nested"),
        "{said}"
    );
}

#[test]
fn what_was_proved_before_an_operation_that_is_refused_stays_proved() {
    let twice = history(&[("enqueue", "1"), ("dequeue", "1"), ("dequeue", "1")]);
    let drain = |kind: &str| {
        format!("{{\"process\":0,\"type\":\"{kind}\",\"f\":\"drain\",\"value\":null}}\n")
    };
    let refused = drain("invoke") + &drain("info");
    for flags in [
        &["--model", "queue"][..],
        &["--model", "queue", "--stop-on-violation"],
    ] {
        let (report, _, exit) = check(&(twice.clone() + &refused), flags);
        assert_eq!(exit, Some(1), "{report}");
        assert!(
            report.starts_with("FAIL: Duplicate removal: op 3 dequeued 1 and op 5 dequeued 1"),
            "{report}"
        );
    }
    let right = history(&[("enqueue", "1"), ("dequeue", "1")]);
    let (report, _, exit) = check(&(right + &refused), &["--model", "queue"]);
    assert_eq!(exit, Some(65), "{report}");
    insta::assert_snapshot!(told(&report), @r"
    UNKNOWN: line 5: cannot check an indeterminate drain, because it may have
    removed any number of values. Remove values one at a time instead

    The history is linearizable up to line 4.
    ");
}

#[test]
fn transactions_are_not_there_yet() {
    let (_, said, exit) = check(&history(&[("txn", "[]")]), &["--model", "kv"]);
    assert_eq!(exit, Some(65), "{said}");
    assert!(
        said.contains("line 1: this model does not support transactions"),
        "{said}"
    );
}
