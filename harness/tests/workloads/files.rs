//! Tests workload files with syntax or models that no built-in exercise uses. Each correct program
//! must pass under faults, and each bug must fail its expected check.

use support::test_env::TestEnv;

use super::{failed_checks, is_caught};

const CATALOG_DIR: &str = "$FIXTURES/workloads";

#[test]
fn correct_programs_pass_and_bugs_fail_expected_checks() {
    let Some(env) = TestEnv::with_exact_replay() else {
        return;
    };
    let table = include_str!("../fixtures/workloads/cases.txt");
    let mut failures = Vec::new();
    for row in table.lines().filter(|row| !row.starts_with('#')) {
        let words: Vec<&str> = row.split_whitespace().collect();
        let [file, program, nodes, faults, rest @ ..] = &words[..] else {
            panic!("{row}")
        };
        let (flags, bugs): (Vec<&str>, Vec<&str>) =
            rest.iter().partition(|word| word.starts_with("--"));
        let flags = format!(
            "--node-count {nodes} --time-limit 4  --recovery 3 --timeout 500 {}",
            flags.join(" ")
        );
        let run = format!(
            "-w {CATALOG_DIR}/files/{file}.toml {flags} --bin python3 -- -BS {CATALOG_DIR}/programs/{program}.py"
        );
        failures.extend(super::collect_failures(
            &env,
            &format!("--nemesis {faults} --nemesis-interval 1 {run}"),
        ));
        for (bug, check) in bugs.iter().filter_map(|word| word.split_once(':')) {
            if !is_caught(&env, &format!("{run} {bug}"), check) {
                failures.push(format!("{file}: {bug} is not caught by {check}"));
            }
        }
    }
    assert!(failures.is_empty(), "{failures:#?}");
}

#[test]
fn templates_work_for_http_store() {
    let Some(env) = TestEnv::with_any_clock() else {
        return;
    };
    let run = format!(
        "test {CATALOG_DIR}/files/quorum-kv-http.toml --bin python3 -- {CATALOG_DIR}/programs/http_store.py"
    );
    let correct = env.run_json(&run);
    assert_eq!(correct["verdict"], "valid", "{}", correct["summary"]);
    assert_eq!(
        failed_checks(&env.run_json(&format!("{run} own"))),
        ["register"]
    );
}

#[test]
fn run_and_history_file_report_same_txn_anomaly() {
    let Some(env) = TestEnv::new() else { return };
    let run = env.run_json(&format!(
        "test -w {CATALOG_DIR}/files/txn-list-append.toml --time-limit 1 --out run --bin splitbrain -- \
         node txn-list-append --bug own-copies"
    ));
    assert_eq!(failed_checks(&run), ["list-append"]);
    let file = env.run_json("check run/history.jsonl --model list-append");
    assert_eq!(
        file["violations"][0]["summary"],
        run["checks"][3]["anomalies"][0]["summary"]
    );
}
