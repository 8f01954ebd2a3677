//! Files of many kinds: each right program passes under faults, and each wrong one fails by the
//! check that is named for it.

use super::desk::Desk;
use super::{failed, is_caught};

const HERE: &str = "$ROOT/harness/tests/exercises/catalogue";

#[test]
fn right_programs_pass_and_wrong_ones_fail_by_their_checks() {
    let Some(desk) = Desk::new() else { return };
    let table = desk.shell(&format!("grep -v '^#' {HERE}/cases.txt")).stdout;
    let (mut complaints, mut programs) = (Vec::new(), 0);
    for row in String::from_utf8_lossy(&table).lines() {
        let words: Vec<&str> = row.split_whitespace().collect();
        let [file, program, nodes, faults, rest @ ..] = &words[..] else {
            panic!("{row}")
        };
        let (flags, bugs): (Vec<&str>, Vec<&str>) =
            rest.iter().partition(|word| word.starts_with("--"));
        let timeout = if row.contains("--timeout") {
            ""
        } else {
            "--timeout 500"
        };
        let flags = format!(
            "--node-count {nodes} --time-limit 5 --recovery 3 {timeout} {}",
            flags.join(" ")
        );
        let run = format!(
            "-w {HERE}/files/{file}.toml {flags} --bin python3 -- -BS {HERE}/programs/{program}.py"
        );
        complaints.extend(super::complaints(
            &desk,
            &format!("--nemesis {faults} --nemesis-interval 1 {run}"),
        ));
        for (bug, check) in bugs.iter().filter_map(|word| word.split_once(':')) {
            if !is_caught(&desk, &format!("{run} {bug}"), check) {
                complaints.push(format!("{file}: {bug} is not caught by {check}"));
            }
        }
        programs += 1 + bugs.len();
    }
    assert!(complaints.is_empty(), "{complaints:#?}");
    assert_eq!(programs, 32 + 42);
}

#[test]
fn the_same_templates_serve_a_store_over_http() {
    let Some(desk) = Desk::in_any_time() else {
        return;
    };
    let run = format!(
        "cluster {HERE}/files/quorum-kv-http.toml --bin python3 -- {HERE}/programs/http_store.py"
    );
    let right = desk.json(&run);
    assert_eq!(right["verdict"], "valid", "{}", right["summary"]);
    assert_eq!(
        failed(&desk.json(&format!("{run} own"))),
        ["the replicas exchanged data", "consistency"]
    );
}

#[test]
fn transactions_are_judged_alike_in_a_run_and_in_its_history() {
    let Some(desk) = Desk::new() else { return };
    let run = desk.json(&format!(
        "test -w {HERE}/files/txn-list-append.toml --time-limit 1 --out run --bin splitbrain -- \
         node txn-list-append --bug own-copies"
    ));
    assert_eq!(failed(&run), ["list-append"]);
    let file = desk.json("check run/history.jsonl --model list-append");
    assert_eq!(
        file["violations"][0]["summary"],
        run["checks"][3]["anomalies"][0]["summary"]
    );
}
