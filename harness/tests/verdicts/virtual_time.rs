//! Correct programs pass in virtual time as they do in real time.

use serde_json::Value;

use crate::PROGRAMS;
use crate::desk::Desk;

/// A short run of one echo node.
pub(crate) const ECHO: &str = "test -w echo --node-count 1 --time-limit 1 --seed 1";

/// Runs a program, asserts that it passes, and returns the verdict document.
fn assert_valid(desk: &Desk, command: &str, program: &str) -> Value {
    let run = desk.json(&format!("{command} --bin {PROGRAMS}/{program}"));
    assert_eq!(run["verdict"], "valid", "{program}: {}", run["summary"]);
    run
}

#[test]
fn nodes_that_seed_from_a_clock_get_different_seeds() {
    let Some(desk) = Desk::new() else { return };
    let command = "test -w unique-ids --node-count 3 --time-limit 2 --rate 20 --seed 1";
    assert_valid(&desk, command, "clock_seeded_ids.py");
    assert_valid(&desk, command, "clock_ids.py -- monotonic");
    let restarts = format!("{command} --nemesis kill");
    let run = assert_valid(&desk, &restarts, "clock_ids.py -- ms");
    let mut nodes = run["nodes"].as_array().expect("nodes").iter();
    assert!(nodes.any(|node| node["starts"] != 1));
}

#[test]
fn a_busy_thread_does_not_starve_one_that_waits_for_its_lock() {
    let Some(desk) = Desk::new() else { return };
    let run = assert_valid(&desk, ECHO, "pool.py --wall-limit 30 -- forkserver");
    assert_eq!(run["level"], "exact", "{}", run["level_why"]);
}

#[test]
fn a_thread_may_spin_while_another_one_reads() {
    let Some(desk) = Desk::new() else { return };
    // The idle time before a request is longer than the limit for computing.
    let command = "test -w echo --node-count 1 --time-limit 3 --rate 1 --timeout 500 --seed 1";
    assert_valid(&desk, command, "spin.py");
    if std::env::var_os("SPLITBRAIN_NIGHTLY").is_some() {
        assert_valid(&desk, "grade gossip-glomers --item 1 --seed 1", "spin.py");
    }
}

#[test]
fn signals_and_waits_respect_process_groups() {
    let Some(desk) = Desk::new() else { return };
    assert_valid(&desk, ECHO, "killpg.py");
    assert_valid(&desk, ECHO, "process_groups.py");
    assert_valid(&desk, ECHO, "process_groups.py --time real");
}

#[test]
fn a_node_may_compute_until_init_times_out() {
    let Some(desk) = Desk::new() else { return };
    let run = assert_valid(&desk, ECHO, "slow_start.py --timeout 500");
    assert_eq!(run["level"], "exact", "{}", run["level_why"]);
}
