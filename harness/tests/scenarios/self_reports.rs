//! Tests assertions inside programs, sanitizers, and the search for thread races.

use serde_json::json;
use support::test_env::TestEnv;
use support::{Skip, require};

use super::applications::task;
use super::composition::{run, set_up};

const IDS: &str = "splitbrain test -w unique-ids --node-count 1 --concurrency 20 --rate 100 \
                   --time-limit 1 --recovery 0 --seed 1";

/// Like [`set_up`], but also skips the test unless `tool` is installed.
fn set_up_with(tool: &str) -> Result<TestEnv, Skip> {
    TestEnv::with_tools(&[tool])?;
    set_up()
}

/// Returns a shell command that evaluates an assertion.
fn assertion(kind: &str, message: &str, condition: bool) -> String {
    let line = json!({"antithesis_assert": {
        "assert_type": kind,
        "message": message,
        "condition": condition,
        "hit": true,
        "must_hit": kind != "reachability",
        "location": {"file": "src/a.rs", "begin_line": 7},
    }});
    format!("echo '{line}' >> $ANTITHESIS_SDK_LOCAL_OUTPUT;")
}

#[test]
fn assertions_decide_the_verdict() {
    let env = require!(set_up());
    let malformed =
        "echo '{\"antithesis_assert\": {}}' >> $ANTITHESIS_SDK_LOCAL_OUTPUT;".to_owned();

    for (command, verdict, text) in [
        (
            assertion("always", "a", true),
            "valid",
            "No violation of 1 assertion",
        ),
        (
            assertion("sometimes", "a", false),
            "valid",
            "Never satisfied",
        ),
        (
            assertion("always", "a", false) + &assertion("always", "a", true),
            "invalid",
            "a.rs:7",
        ),
        (
            assertion("reachability", "a", false),
            "invalid",
            "failed-assertion",
        ),
        (malformed.clone(), "unknown", "missing field `assert_type`"),
        (
            malformed + &assertion("always", "a", false),
            "invalid",
            "a.rs:7",
        ),
        (
            "mkfifo $ANTITHESIS_SDK_LOCAL_OUTPUT".to_owned(),
            "unknown",
            "not a regular file",
        ),
    ] {
        for clock in ["--time virtual", "--time real"] {
            let result = run(&env, &task("test", &format!("cd /; {command}")), clock);

            assert_eq!(result["verdict"], verdict, "{command} {result:#}");
            let checks = result["checks"].to_string();
            assert!(checks.contains(text), "{command} {result:#}");
        }
    }
}

#[test]
fn assertions_decide_a_transcript_with_the_right_output() {
    let env = require!(set_up());
    let suite = r#"
        suite = { name = 's', title = 'S' }
        item = [{ id = 'a', kind = 'transcript', input = '{"n":1}', output = '{"n":1}' }]"#;
    env.write("suite.toml", suite);

    for (condition, exit_code, expected) in [
        (true, 0, "1 of 1 item"),
        (false, 1, "Failed assertion: ... a.rs:7 ... 0 of 1 item"),
    ] {
        env.write(
            "node.sh",
            &format!("{} cat", assertion("always", "a", condition)),
        );

        env.assert_prints(
            "splitbrain grade suite.toml --bin sh -- node.sh",
            exit_code,
            expected,
        );
    }
}

#[test]
fn assertion_survives_power_loss() {
    let env = require!(set_up());
    let failing_assertion = assertion("always", "a", false);
    let final_task = task("final", "true");
    let scenario = format!(
        "[[process]]
        name = 'p'
        command = ['sh', '-c', '''sleep 90; {failing_assertion} sleep 900''']

        [[fault]]
        kind = 'power'
        at = 90.1
        for = 0.1

        {final_task}"
    );

    let verdict = run(&env, &scenario, "");

    let anomaly = &verdict["checks"][0]["anomalies"][0];
    assert_eq!(anomaly["type"], "failed-assertion");
}

#[test]
fn campaign_names_the_assertions_that_no_run_satisfied() {
    let env = require!(set_up());
    let never = assertion("sometimes", "never", false);
    let rare_miss = assertion("sometimes", "rare", false);
    let rare_hit = assertion("sometimes", "rare", true);
    let command = format!("{never} {rare_miss} if [ $(shuf -n1 -i0-1) = 0 ]; then {rare_hit} fi");
    // This also writes `s.toml`.
    run(&env, &task("test", &command), "");
    env.write(
        "c.toml",
        "campaign = { name = 'c', seeds = 12 }\nrun = [{ workload = 's.toml' }]",
    );

    let campaign = env.run_json("campaign c.toml");

    assert_eq!(campaign["cells"][0]["unsatisfied"], json!(["never"]));
}

#[test]
#[ignore = "downloads the SDKs: run `make nightly JOB=servers`"]
fn real_sdks_are_understood() {
    let env = require!(set_up_with("pip3"));

    env.assert_succeeds("python3 -m pip install -q --target . antithesis");
    env.assert_prints(
        "splitbrain test -w echo --time-limit 1 --bin python3 -- asserting_echo.py",
        1,
        "FAIL: Failed assertion: ... \"the books balance\" in asserting_echo.py:7.",
    );

    let manifest = "
        package = { name = 'a', edition = '2021' }
        dependencies = { antithesis_sdk = '0.2', serde_json = '1' }
        [workspace]";
    // The expected output below needs `assert_unreachable!` on line 3.
    let main = r#"use antithesis_sdk::prelude::*;
        fn main() { antithesis_init(); let details = serde_json::json!({"n": 1});
            if std::env::args().len() > 1 { assert_unreachable!("bad", &details);
                assert_reachable!("rare", &details);
            }
        }"#;
    env.write("a/Cargo.toml", manifest);
    env.write("a/src/main.rs", main);
    env.assert_succeeds("cargo install -q --debug --path a --root . && rm -r a");

    for (command, exit_code, expected) in [
        ("bin/a", 0, "PASS ... Never satisfied: \"rare\"."),
        (
            "bin/a 1",
            1,
            "FAIL ... \"bad\" in main.rs:3, with {\"n\":1}.",
        ),
    ] {
        run(&env, &task("test", command), "");
        env.assert_prints("splitbrain test s.toml", exit_code, expected);
    }
}

#[test]
fn exploration_finds_a_race_around_any_system_call() {
    let env = require!(set_up_with("cc"));

    for call in [
        "sched_yield()",
        "fsync(1)",
        "close(99)",
        "write(99, \"\", 1)",
    ] {
        env.assert_succeeds(&format!(
            "sed 's/sched_yield();/{call};/' threaded_ids.c | \
             cc -w -pthread -include unistd.h -xc -o ids -"
        ));
        env.assert_prints(
            &format!("{IDS} --explore 2 --bin ./ids -- yielding"),
            1,
            "FAIL: Duplicate ID",
        );
    }

    env.assert_prints(
        &format!("{IDS} --explore 2 --bin ./ids -- correct"),
        0,
        "PASS: all",
    );
}

#[test]
fn sanitizers_run_with_the_default_limits() {
    let env = require!(set_up_with("cc"));
    env.assert_succeeds(
        "for sanitizer in thread address; do
            cc -g -pthread -fsanitize=$sanitizer -o $sanitizer threaded_ids.c
        done
        sed 's/^    free(line);/& return *(void **)line;/' threaded_ids.c > freed.c
        cc -g -pthread -fsanitize=address -o freed freed.c",
    );

    for (program, exit_code, expected) in [
        ("./thread", 0, "PASS: all"),
        ("./address", 0, "PASS: all"),
        (
            "./thread -- unlocked",
            1,
            "FAIL: ... \"data race\" \
             (read in threaded_ids.c:25, previous write in threaded_ids.c:31)",
        ),
        (
            "./freed",
            1,
            "FAIL: ... \"heap-use-after-free\" (read in freed.c:45, freed in freed.c:45)",
        ),
        (
            "env -- ./address",
            3,
            "UNKNOWN: ... --memory-limit 200000000",
        ),
        ("env --memory-limit 200000000 -- ./thread", 0, "PASS: all"),
    ] {
        env.assert_prints(&format!("{IDS} --bin {program}"), exit_code, expected);
    }
}

#[test]
fn memory_limit_holds_under_a_sanitizer() {
    let env = require!(set_up_with("cc"));
    let program = "
        int main() {
            char *memory = __builtin_malloc(1 << 27);
            for (;;) __builtin_memset(memory, 1, 1 << 27);
        }";
    env.write("big.c", program);

    env.assert_prints(
        &format!("cc -fsanitize=address -o big big.c; {IDS} --memory-limit 64 --bin ./big"),
        3,
        "more than 64 MiB of memory",
    );
}

#[test]
#[ignore = "builds Go's standard library: run `make nightly JOB=servers`"]
fn race_detector_of_go_fails_the_run() {
    let env = require!(set_up_with("go"));
    env.assert_succeeds("go build -race -o ids racy_ids.go");

    env.assert_prints(&format!("{IDS} --bin ./ids -- correct"), 0, "PASS: all");
    env.assert_prints(
        &format!("{IDS} --explore 2 --bin ./ids -- unlocked"),
        1,
        "FAIL: ... \"data race\" (read in racy_ids.go:41",
    );
}
