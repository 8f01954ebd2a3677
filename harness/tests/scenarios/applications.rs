//! Tests scenarios in which the user's own commands are the clients and the final checks.

use support::test_env::TestEnv;
use support::{require, sample};

use super::composition::{failed_checks, run, set_up};

const API: &str = "
[[process]]
name = 'api'
listen = [8000]
command = ['python3', 'shop/api.py']
";

/// Returns the table of a task that runs a shell command. It is named after its phase.
pub(super) fn task(phase: &str, command: &str) -> String {
    format!(
        "[[process]]
        name = '{phase}'
        phase = '{phase}'
        dir = '.'
        command = ['sh', '-c', '''{command}''']
        "
    )
}

#[test]
fn faults_overlap_a_short_test_and_cut_its_link() {
    let env = require!(set_up());
    let text = API.to_owned() + &task("test", "python3 client.py");
    assert_eq!(run(&env, &text, "")["verdict"], "valid");

    for fault in ["kill", "partition"] {
        env.assert_prints(
            &format!("splitbrain test s.toml --seed 1 --nemesis {fault} --out {fault}"),
            1,
            &format!(
                "FAIL: ... in client.py:6. test exited with code 1 ... Earlier faults: \"{fault}"
            ),
        );
    }
    env.assert_prints("splitbrain replay kill", 0, "identical");
    env.assert_prints("splitbrain shrink partition", 0, "packet ... partition");

    let idle_scenario = API.to_owned() + &task("test", "true");
    let idle = run(&env, &idle_scenario, "--nemesis kill");
    assert_eq!(failed_checks(&idle), ["coverage"]);
}

#[test]
fn copies_run_at_once_and_each_must_succeed() {
    let env = require!(set_up());
    let command = "touch $NAME; sleep 1; ls prepared test-1 test-3 && [ $NAME != test-2 ]";
    let text = task("test", command) + "copies = 3\n" + &task("setup", "sleep 2; touch prepared");

    let summary = run(&env, &text, "")["summary"].to_string();

    assert!(summary.contains("test-2 exited with code 1"), "{summary}");
}

#[test]
fn runner_that_finds_no_tests_does_not_pass() {
    let env = require!(set_up());
    // Python 3.12 exits with code 5.
    let scenario = task("final", "python3 -m unittest -k typo; true");

    let verdict = run(&env, &scenario, "");

    super::coverage::assert_unknown(&verdict, "final", "final ran no tests");
}

#[test]
fn failed_setup_ends_the_run() {
    let env = require!(set_up());
    let scenario = task("setup", "echo no table; exit 3") + &task("test", "true");

    let verdict = run(&env, &scenario, "");

    assert_eq!(failed_checks(&verdict), ["start", "test"]);
    let summary = verdict["summary"].to_string();
    assert!(
        summary.contains("code 3. Last output: no table"),
        "{verdict:#}"
    );
}

#[test]
fn final_task_is_repeated_until_recovery_is_over() {
    let env = require!(set_up());
    // The first attempt hangs.
    let final_task = task("final", "mkdir tried && sleep 99; ls shipped");
    let text = format!(
        "[[process]]
        name = 'worker'
        dir = '.'
        command = ['sh', '-c', 'sleep 5; touch shipped; sleep 99']

        {final_task}
        timeout = 1"
    );

    assert_eq!(run(&env, &text, "")["verdict"], "valid");
    env.assert_prints(
        "splitbrain test s.toml --recovery 3 --seed 1",
        1,
        "FAIL: ls: ... the last of 3 attempts",
    );
}

#[test]
fn scheduled_fault_ends_before_the_final_task() {
    let env = require!(set_up());
    let fault = "[[fault]]\nkind = 'kill'\nat = 0.5\nfor = 99\n";
    let text = [
        API,
        fault,
        &task("test", "sleep 1"),
        &task("final", "python3 client.py"),
    ]
    .concat();

    assert_eq!(run(&env, &text, "")["verdict"], "valid");
}

#[test]
fn eventual_rule_waits_for_recovery() {
    let env = require!(set_up());
    let text = format!(
        "workload = 'orders.toml'

        [options]
        concurrency = 1
        time_limit = 1

        {API}

        [adapter]
        command = ['python3', 'adapter.py', '{{address}}']"
    );
    // The API has no store behind it here.
    env.assert_succeeds(
        "echo 'eventually = true' >> orders.toml; sed -i '/init\\|PEER_/d' shop/api.py",
    );

    assert_eq!(run(&env, &text, "")["verdict"], "valid");
    assert_eq!(run(&env, &text, "--recovery 0.01")["verdict"], "invalid");

    env.assert_succeeds("sed -i '/^final/d; /^share/d' orders.toml");
    assert_eq!(run(&env, &text, "")["verdict"], "unknown");
}

#[test]
#[ignore = "needs PostgreSQL and pytest: run `make nightly JOB=servers`"]
fn campaigns_find_the_bugs_of_the_shop() {
    let env = require!(TestEnv::new());
    env.assert_succeeds("cp -r $ROOT/examples/shop/. .");
    // The time budget only guards against hangs.
    env.assert_succeeds("sed -i 's/^time_budget.*/time_budget = 60/' campaign.toml");
    let bugs = [
        ("double-charge", "no_order_is_charged_twice"),
        ("oversell", "every_item_is_sold_once"),
        ("lost-event", "every_order_is_shipped"),
    ];

    for (bug, test) in sample::at_most(1, bugs) {
        env.assert_prints(
            &format!("patch < bugs/{bug}.patch && splitbrain campaign campaign.toml --fail-fast"),
            1,
            &format!("test_books.py::test_{test} failed in test_books.py"),
        );
        env.assert_succeeds(&format!("patch -R < bugs/{bug}.patch"));
    }

    env.assert_succeeds("sed -i 's/^time_budget.*/seeds = 16\\nvary = true/' campaign.toml");
    env.assert_prints(
        "splitbrain campaign campaign.toml",
        0,
        "PASS: 0 of 16 runs failed",
    );
}
