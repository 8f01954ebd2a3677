//! Checks that correct programs that pass in real time also pass in virtual time.

use serde_json::Value;
use support::require;
use support::test_env::{ECHO_ARGS, NODES_DIR, TestEnv};

/// Runs a program, asserts that it passes, and returns the verdict document.
fn assert_valid(env: &TestEnv, command: &str, program: &str) -> Value {
    let run = env.run_json(&format!("{command} --bin {NODES_DIR}/{program}"));
    assert_eq!(run["verdict"], "valid", "{program}: {}", run["summary"]);
    run
}

#[test]
fn nodes_that_seed_from_a_clock_get_different_seeds() {
    let env = require!(TestEnv::new());
    let command = "test -w unique-ids --node-count 3 --time-limit 2 --rate 20 --seed 1";

    assert_valid(&env, command, "clock_seeded_ids.py");
    assert_valid(&env, command, "clock_ids.py -- monotonic");

    let restarts = format!("{command} --nemesis kill");
    let run = assert_valid(&env, &restarts, "clock_ids.py -- ms");
    let nodes = run["nodes"].as_array().expect("nodes");
    assert!(nodes.iter().any(|node| node["starts"] != 1));
}

#[test]
fn busy_thread_does_not_starve_lock_waiter() {
    let env = require!(TestEnv::with_exact_replay());

    let run = assert_valid(&env, ECHO_ARGS, "pool.py --wall-limit 30 -- forkserver");

    assert_eq!(
        run["determinism"], "exact",
        "{}",
        run["determinism_reasons"]
    );
}

#[test]
fn thread_may_spin_while_another_reads() {
    let env = require!(TestEnv::new());
    // The idle time between requests, during which the thread spins, exceeds the CPU limit.
    let command = "test -w echo --node-count 1 --time-limit 3 --rate 1 --timeout 500 --seed 1";

    assert_valid(&env, command, "spin.py");
    if support::is_nightly() {
        assert_valid(&env, "grade gossip-glomers --item 1 --seed 1", "spin.py");
    }
}

#[test]
fn blocking_tasks_do_not_exhaust_a_pool_with_a_worker_per_cpu() {
    let env = require!(TestEnv::with_exact_replay());

    assert_valid(&env, ECHO_ARGS, "worker_per_cpu.py");
}

#[test]
fn go_gets_one_processor_by_default() {
    let env = require!(TestEnv::with_tools(&["go"]));
    env.write(
        "main.go",
        "package main; import `runtime`
        func main() { println(runtime.GOMAXPROCS(0), `of`, runtime.NumCPU()) }",
    );
    let test = format!("splitbrain {ECHO_ARGS} --time virtual --bin main.go");

    env.assert_prints(&test, 1, "1 of 4");
    env.assert_prints(
        &format!("GOMAXPROCS=3 {test} --env GOMAXPROCS"),
        1,
        "3 of 4",
    );
}

#[test]
fn signals_and_waits_respect_process_groups() {
    let env = require!(TestEnv::new());

    assert_valid(&env, ECHO_ARGS, "killpg.py");
    assert_valid(&env, ECHO_ARGS, "process_groups.py");
    assert_valid(&env, ECHO_ARGS, "process_groups.py --time real");
}

#[test]
fn node_may_compute_until_init_timeout() {
    let env = require!(TestEnv::with_exact_replay());

    // A slow machine needs more than the default of 10 s.
    let run = assert_valid(
        &env,
        ECHO_ARGS,
        "slow_start.py --timeout 500 --init-timeout 120000",
    );

    assert_eq!(
        run["determinism"], "exact",
        "{}",
        run["determinism_reasons"]
    );
}
