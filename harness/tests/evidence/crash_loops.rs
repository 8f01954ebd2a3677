//! Tests which crashes `on_exit = "restart"` excuses.

use support::require;

use super::{set_up, verdict_of};
use crate::scenarios::composition::run;

#[test]
fn worker_that_dies_at_every_start_fails() {
    let env = require!(set_up());
    env.assert_prints(
        "splitbrain test crash-loop/app.toml --seed 1",
        1,
        "worker never came up: ModuleNotFoundError",
    );
}

#[test]
fn only_crashes_that_end_are_excused() {
    let env = require!(set_up());
    let kill = "[[fault]]\nkind = 'kill'\nnode = 'worker'\nat = 20\nfor = 1";

    // `$start` is the number of the start, from 1.
    for (crashes_if, test_s, fault, expected) in [
        ("sleep 3", 5.5, "", "invalid"),
        (
            "bash -c \": </dev/tcp/127.0.0.1/1\"; true",
            2.5,
            "[[fault]]\nkind = 'skew'\nnode = 'worker'",
            "unknown",
        ),
        ("test $start -le 5", 0.5, "", "valid"),
        ("test $start -le 5", 30.0, "", "valid"),
        ("test $start = 1 && sleep 20", 30.0, "", "valid"),
        ("sleep 8", 60.0, "", "invalid"),
        ("test $start -gt 1 -a $start -le 6", 60.0, kill, "valid"),
        ("test $start -gt 1", 60.0, kill, "invalid"),
    ] {
        let script =
            format!("echo >>starts; start=$(wc -l <starts); {crashes_if} && exit 1; sleep 99");
        let scenario = format!(
            "[[process]]
            name = 'tests'
            phase = 'test'
            timeout = 99
            command = ['sleep', '{test_s}']

            [[process]]
            name = 'worker'
            on_exit = 'restart'
            command = ['sh', '-c', '{script}']

            {fault}"
        );

        let result = run(&env, &scenario, "");
        assert_eq!(verdict_of(&result, "crash"), expected, "{scenario}");
    }
}

#[test]
fn report_quotes_a_crash_that_no_fault_explains() {
    let env = require!(set_up());
    // One start takes a second. The crashes after the 25th follow the fault.
    let scenario = "
        [[process]]
        name = 'tests'
        phase = 'test'
        timeout = 99
        command = ['sleep', '40']

        [[process]]
        name = 'worker'
        on_exit = 'restart'
        command = ['sh', '-c', '''
            echo >>starts
            start=$(wc -l <starts)
            test $start = 1 && sleep 1
            test $start -le 25 && exit 7
            test $start -le 28 && exit 8
            sleep 99''']

        [[fault]]
        kind = 'skew'
        node = 'worker'
        at = 22
        for = 5";

    let result = run(&env, scenario, "");

    let summary = result["summary"].as_str().expect("a summary");
    assert!(summary.contains("last with exit code 7"), "{summary}");
}
