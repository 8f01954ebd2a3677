//! Tests workload files with syntax or models that no built-in exercise uses. Each correct program
//! must pass under faults, and each bug must fail its expected check.

use support::test_env::TestEnv;
use support::{require, sample};

use super::{collect_failures, failed_checks, is_caught};

const CATALOG_DIR: &str = "$FIXTURES/workloads";

/// Tests the program in a row of `cases.txt`, and each of its bugs. Returns a message for each
/// unexpected result.
fn check_row(env: &TestEnv, row: &str) -> Vec<String> {
    let words: Vec<&str> = row.split_whitespace().collect();
    let [file, program, node_count, faults, rest @ ..] = &words[..] else {
        panic!("too few columns: {row}");
    };
    let (flags, bugs): (Vec<&str>, Vec<&str>) =
        rest.iter().partition(|word| word.starts_with("--"));
    let args = format!(
        "-w {CATALOG_DIR}/files/{file}.toml --node-count {node_count} --time-limit 4 --recovery 3 \
         --timeout 500 {} --bin python3 -- -BS {CATALOG_DIR}/programs/{program}.py",
        flags.join(" ")
    );

    let args_with_faults = format!("--nemesis {faults} --nemesis-interval 1 {args}");
    let mut failures = collect_failures(env, &args_with_faults);

    for (bug, check) in bugs.iter().filter_map(|word| word.split_once(':')) {
        if !is_caught(env, &format!("{args} {bug}"), check) {
            failures.push(format!("{file}: {bug} is not caught by {check}"));
        }
    }
    failures
}

#[test]
fn correct_programs_pass_and_bugs_fail_expected_checks() {
    let env = require!(TestEnv::with_exact_replay());
    let table = include_str!("../fixtures/workloads/cases.txt");
    let rows = table.lines().filter(|row| !row.starts_with('#'));

    let mut failures = Vec::new();
    for row in sample::select(rows, 3) {
        failures.extend(check_row(&env, row));
    }

    assert!(failures.is_empty(), "{failures:#?}");
}

#[test]
fn templates_work_for_http_store() {
    let env = require!(TestEnv::with_any_clock());
    let run = format!(
        "test {CATALOG_DIR}/files/quorum-kv-http.toml --seed 1 --time-limit 2 \
         --bin python3 -- {CATALOG_DIR}/programs/http_store.py"
    );

    let correct = env.run_json(&run);
    assert_eq!(correct["verdict"], "valid", "{}", correct["summary"]);

    let buggy = env.run_json(&format!("{run} own"));
    assert_eq!(failed_checks(&buggy), ["register"]);
}

#[test]
fn run_and_history_file_report_same_txn_anomaly() {
    let env = require!(TestEnv::new());

    let run = env.run_json(&format!(
        "test -w {CATALOG_DIR}/files/txn-list-append.toml --time-limit 1 --seed 1 --out run \
         --bin splitbrain -- node txn-list-append --bug own-copies"
    ));
    assert_eq!(failed_checks(&run), ["list-append"]);

    let file = env.run_json("check run/history.jsonl --model list-append");
    assert_eq!(
        file["violations"][0]["summary"],
        run["checks"][3]["anomalies"][0]["summary"]
    );
}
