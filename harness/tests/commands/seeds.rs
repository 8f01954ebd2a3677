//! Tests the exploration of a command, and the table of its failing tests.

use support::test_env::TestEnv;
use support::{Skip, require};

use super::TEST;

#[test]
fn exploration_shows_several_cpus() {
    require!(Skip::unless(
        std::env::consts::ARCH == "x86_64",
        "it needs x86-64"
    ));
    let env = require!(TestEnv::with_tools(&["c++"]));
    env.assert_succeeds("c++ -O1 -pthread $FIXTURES/commands/pool.cpp -o pool");

    env.assert_succeeds(&format!("{TEST} -- ./pool"));
    let explored = env.run_json("test --seed 1 --explore -- ./pool");
    assert_eq!(explored["verdict"], "invalid");
    assert!(!explored.to_string().contains("fails_unexplored"));
}

#[test]
fn table_has_rates_replays_and_assumptions_about_timing() {
    let env = require!(TestEnv::with_exact_replay());
    env.write("flaky.py", include_str!("../fixtures/commands/flaky.py"));

    let document = env.run_json("test --seed 18 --explore 2 --seeds 5 -- python3 flaky.py");

    let [wrong, impatient] = &document["tests"].as_array().unwrap()[..] else {
        panic!("expected two rows: {}", document["tests"]);
    };
    assert_eq!(wrong["name"], "Pool.test_wrong");
    assert_eq!([&wrong["failures"], &wrong["runs"]], [5, 5]);
    assert!(document.to_string().contains("--option max_stall=1ms"));
    assert!(wrong["needed_stall_ms"].is_null());
    assert_eq!(wrong["fails_unexplored"], true);
    assert_eq!(impatient["fails_unexplored"], false);
    assert!((8..=64).contains(&impatient["needed_stall_ms"].as_u64().unwrap()));
    env.assert_prints(
        impatient["replay"].as_str().unwrap(),
        0,
        "The replay is identical",
    );
}

#[test]
fn reports_have_the_failures_of_all_seeds_once() {
    let env = require!(TestEnv::with_exact_replay());
    env.write(
        "test_coin.py",
        "import random, unittest
is_heads = random.random() < 0.5
class Coin(unittest.TestCase):
    def test_heads(self): assert is_heads
    def test_tails(self): assert not is_heads
    def test_wrong(self): assert False
    def test_right(self): pass",
    );

    let command = format!("{TEST} --seeds 6 -j2 --junit runs/junit.xml -- python3 -m unittest");
    let report = env.stdout(&format!("{command}; test $? = 1"));

    assert_eq!(report.matches("splitbrain replay").count(), 2, "{report}");
    let xml = env.stdout("cat runs/junit.xml");
    for (text, count) in [("<failure", 3), ("splitbrain replay", 3), ("test_right", 1)] {
        assert_eq!(xml.matches(text).count(), count, "{xml}");
    }
}

#[test]
fn run_says_which_threads_it_could_not_explore() {
    let env = require!(TestEnv::with_tools(&["node", "ruby"]));

    for (command, has_note) in [
        ("node -e 'fs.stat(`.`, () => {})'", false),
        (
            "node -e 'new worker_threads.Worker(`1`, { eval: true })'",
            true,
        ),
        ("ruby -e 'Thread.new {}.join'", true),
    ] {
        let run = env.run_json(&format!("test --seed 1 --explore -- {command}"));

        assert_eq!(
            run["warnings"].to_string().contains("only at system calls"),
            has_note,
            "{command}"
        );
    }
}

#[test]
fn replay_names_its_checkout_and_tells_tests_apart() {
    let env = require!(TestEnv::with_exact_replay());
    let write_test = |dir: &str, body: &str| {
        let source = format!("import unittest\nclass T(unittest.TestCase):\n{body}: assert False");
        env.write(&format!("{dir}/test_it.py"), &source);
    };
    write_test("old", " def test_a(self)");
    env.assert_prints(
        &format!("cd old; {TEST} --explore --out ../run -- python3 -m unittest"),
        1,
        "It also fails without --explore.",
    );

    let replay = "cd new && splitbrain replay ../run 2>&1";
    write_test("new", "\n def test_a(self)");
    env.assert_prints(
        replay,
        0,
        "Using the programs in ... --dir DIR ... Both runs FAIL: ... test_it.T.test_a",
    );
    let replay_here = format!("{replay} --dir .");
    env.assert_prints(&replay_here, 1, "still there ... test_it.T.test_a");

    write_test("new", " def test_b(self)");
    env.assert_prints(
        &replay_here,
        1,
        "different way ... test_it.T.test_a ... New failure: ... test_it.T.test_b",
    );
}
