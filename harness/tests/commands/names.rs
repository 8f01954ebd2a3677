//! Tests that a report names each failing test, and the line at which a test hangs.

use serde_json::Value;
use support::require;
use support::test_env::TestEnv;

use super::{TEST, has_pytest, write_go_module};

fn failing_tests(document: &Value) -> Vec<&Value> {
    let tests = document["tests"].as_array().expect("an array");
    tests.iter().map(|test| &test["name"]).collect()
}

#[test]
fn go_tests_of_the_same_name_are_listed_by_package() {
    let env = require!(TestEnv::with_tools(&["go"]));
    env.write("go.mod", "module example");
    for package in ["queue", "store"] {
        let source = format!(
            "package {package}; import `testing`
            func TestRestart(t *testing.T) {{ t.Fatal(`the {package} lost an entry`) }}"
        );
        env.write(&format!("{package}/restart_test.go"), &source);
    }

    let document = env.run_json("test --seed 1 --seeds 2 --junit runs/j.xml -- go test ./...");

    assert_eq!(
        failing_tests(&document),
        ["TestRestart (queue)", "TestRestart (store)"]
    );
    env.assert_prints("cat runs/j.xml", 0, "queue lost ... store lost");
}

#[test]
fn cargo_tests_of_the_same_name_are_listed_by_executable() {
    let env = require!(TestEnv::with_tools(&["cargo"]));
    env.write("Cargo.toml", "package = { name = 'a', version = '0.1.0' }");
    env.write("src/lib.rs", "#[test] fn restarts() { panic!() }");
    env.write("tests/api.rs", "#[test] fn restarts() { panic!() }");

    let document = env.run_json("test --seed 1 --seeds 2 -- cargo test --offline --tests");

    assert_eq!(
        failing_tests(&document),
        ["restarts (src/lib.rs)", "restarts (tests/api.rs)"]
    );
}

#[test]
fn table_has_each_failing_test_of_minitest() {
    let env = require!(TestEnv::with_tools(&["ruby"]));
    env.write(
        "lease_test.rb",
        "require 'minitest/autorun'
        class LeaseTest < Minitest::Test
          def test_grants; assert_equal(1, 1); end
          def test_renews; assert_equal(2, 1); end
          def test_expires; assert_nil(:holder); end
        end",
    );

    let document = env.run_json("test --seed 1 --seeds 2 -- ruby lease_test.rb");

    assert_eq!(
        failing_tests(&document),
        ["LeaseTest#test_expires", "LeaseTest#test_renews"]
    );
}

#[test]
fn headline_has_the_line_at_which_a_test_of_pytest_waits() {
    let env = require!(TestEnv::new());
    require!(has_pytest(&env));
    env.write(
        "test_drain.py",
        "import threading
def idle(): threading.Event().wait()
def drain(): threading.Event().wait()
def test_drain():
    threading.Thread(target=idle).start()
    drain()",
    );

    env.assert_prints(
        &format!("{TEST} --time-limit 5 -- /usr/bin/python3 -m pytest"),
        1,
        "It was running test_drain.py::test_drain. It had reached test_drain.py:3.",
    );
}

#[test]
fn failure_that_a_test_of_pytest_expects_is_not_reported() {
    let env = require!(TestEnv::new());
    require!(has_pytest(&env));
    env.write("inner.py", "def test_inner(): assert False");
    env.write(
        "test_outer.py",
        "import pytest\ndef test_outer(): assert pytest.main(['inner.py']) == 1",
    );
    // The command of recent versions does not import the package `pytest` first.
    let command = "from _pytest.config import main; exit(main())";

    env.assert_prints(
        &format!("{TEST} -- /usr/bin/python3 -c '{command}'"),
        0,
        "PASS: 1 test passed",
    );
}

#[test]
fn headline_has_the_line_at_which_a_go_test_waits() {
    let env = require!(TestEnv::with_tools(&["go"]));
    write_go_module(
        &env,
        "import `time`
        func TestMain(m *testing.M) { m.Run() }
        func TestDrain(t *testing.T) {
            go func() { for { time.Sleep(time.Minute) } }()
            t.Run(`empty`, func(t *testing.T) {
                select {}
            })
        }",
    );

    // Go's own timeout is ten minutes.
    for time_limit_s in [5, 3600] {
        let command = format!("test --seed 1 --time-limit {time_limit_s} -- go test ./...");

        let summary = env.run_json(&command)["summary"].to_string();

        assert!(summary.contains("counter_test.go:8"), "{summary}");
        assert!(summary.contains("TestDrain/empty"), "{summary}");
    }
}
