//! Tests that the phrases in the messages of tools have no effect in a program's own text.

use support::test_env::TestEnv;
use support::{host, require};

use super::lookalikes::{TEST_ECHO, set_up};

const MESSAGES: &str = include_str!("../../src/program/diagnose/messages.toml");
const RUNNER_LOOKALIKES: &str =
    include_str!("../../src/program/diagnose/test_results/outputs/lookalikes.txt");
const SANITIZER_LOOKALIKES: &str = "WARNING: DATA RACE\nERROR: AddressSanitizer: is disabled\n";

/// Returns a line that resembles each message about one of `lacks`.
fn lookalikes(lacks: &str) -> String {
    let table: toml::Table = MESSAGES.parse().expect("a table");
    let mut text = String::new();
    for lack in lacks.split(' ') {
        for message in table[lack].as_array().expect("messages") {
            text += message["lookalike"].as_str().expect("a string");
            text.push('\n');
        }
    }
    text
}

#[test]
fn log_of_a_node_changes_no_verdict() {
    let env = require!(set_up("runs-package"));
    let grade = |flags: &str| format!("splitbrain grade suite.toml --bin class/ada {flags}");

    // Only the last lines of a log are searched.
    for lacks in [
        "processes shadow-memory",
        "library file-size system-call date",
    ] {
        let log = SANITIZER_LOOKALIKES.to_owned() + &lookalikes(lacks);
        let code = format!("import sys; sys.stderr.write({log:?})");
        env.write("class/ada/store/__init__.py", &code);
        env.assert_succeeds(&format!("splitbrain {TEST_ECHO} --bin class/ada"));

        env.write("class/ada/store/__init__.py", &format!("{code}; exit(1)"));
        env.assert_exits(&grade(""), 1);
        env.assert_exits(&grade("--time real"), 1);
    }
}

#[test]
fn log_of_a_test_does_not_decide_whether_it_ran() {
    let env = require!(set_up("skipped-tests"));
    env.write("test_log.py", &format!("print({RUNNER_LOOKALIKES:?})"));

    for clock in ["virtual", "real"] {
        let test = format!("splitbrain test --seed 1 --time {clock} -- python3");
        env.assert_prints(&format!("{test} -m unittest"), 3, "ran no tests");
        env.assert_succeeds(&format!("{test} test_log.py"));
    }

    // The records outweigh even the whole summary of another runner.
    env.write("test_log.py", "print('1 passed in 0.01s')");
    env.assert_exits("splitbrain test --seed 1 -- python3 -m unittest", 3);
}

#[test]
fn source_that_a_compiler_quotes_excuses_nothing() {
    require!(host::program("cc"));
    let env = require!(set_up("compile-error"));
    let assert_fails = |env: &TestEnv| {
        env.assert_prints(
            "splitbrain grade suite.toml --bin ./submission",
            1,
            "undeclared",
        );
    };
    assert_fails(&env);

    let mut code = "int a = Killed + SIGKILL + ECONNREFUSED + ENOTFOUND + EAI_AGAIN;\n".to_owned();
    for (number, line) in lookalikes("network space toolchain processes")
        .lines()
        .enumerate()
    {
        code += &format!("int a{number} = b{number} + sizeof({line:?});\n");
    }
    env.write("submission/Killed-ETIMEDOUT--offline.c", &code);
    assert_fails(&env);
}

#[test]
fn exhausted_pool_is_not_an_empty_queue() {
    let env = require!(set_up("pool-exhausted"));

    env.assert_exits("splitbrain check --model total-queue history.jsonl", 3);
}
