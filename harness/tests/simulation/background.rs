//! Bugs that need a late thread, or messages without latency.

use support::require;

use super::{assert_verdict, set_up};

#[test]
fn write_that_a_background_thread_applies_can_be_missed() {
    let env = require!(set_up(&[]));
    for seed in 1..=3 {
        assert_verdict(
            &env,
            &format!("test later.toml --seed {seed} --out run"),
            "invalid",
        );
    }
    env.assert_prints("splitbrain replay run", 0, "identical");
    env.assert_prints("splitbrain shrink run", 0, "a thread stalled for");

    // A request follows the write at once, even if requests are rare.
    let rare = "test later.toml --seed 1 --rate 2 --time-limit 60";
    assert_verdict(&env, rare, "invalid");
}

#[test]
fn server_that_waits_for_its_thread_passes() {
    let env = require!(set_up(&[]));
    env.assert_succeeds(
        "sed -i 's/SimpleQueue/Queue/; s/items.add(item)/&; pending.task_done()/
                 s/pending.put(.*/&; pending.join()/; s/20_000/1/' later.py",
    );
    for seed in 1..=3 {
        let run = assert_verdict(&env, &format!("test later.toml --seed {seed}"), "valid");
        let slowest_ms = run["stats"]["latency_ms"]["max"].as_f64().unwrap();
        assert!((5.0..100.0).contains(&slowest_ms), "{slowest_ms}");
    }
}

#[test]
fn no_thread_is_late_in_a_run_that_demands_availability() {
    let env = require!(set_up(&[]));
    assert_verdict(
        &env,
        "test later.toml --seed 1 --availability total",
        "valid",
    );
}

#[test]
fn max_stall_is_refused_where_no_thread_is_late() {
    let env = require!(set_up(&[]));
    let test = "splitbrain test later.toml --seed 1 --option max_stall=1";
    env.assert_prints_with_any_verdict(test, "Scenario later");
    env.assert_prints(
        &format!("{test} --availability total"),
        2,
        "`explore` is not set",
    );
}

#[test]
fn lenient_run_has_the_latency_of_maelstrom() {
    let env = require!(set_up(&[]));
    let test = "test -w broadcast --time-limit 1 --seed 1 --bin splitbrain";
    for (flags, latency) in [
        ("", None),
        ("--lenient", Some(0.0)),
        ("--lenient --latency 3", Some(3.0)),
        ("--lenient --latency-dist uniform", None),
    ] {
        let run = assert_verdict(&env, &format!("{test} {flags} -- node broadcast"), "valid");
        assert_eq!(run["options"]["latency"].as_f64(), latency, "{flags}");
    }
}

#[test]
fn lenient_item_must_pass_without_latency_too() {
    let env = require!(set_up(&[]));
    env.write(
        "suite.toml",
        r#"suite = { name = "lab", title = "Lab" }
        [[item]]
        id = "partition"
        points = 10
        kind = "run"
        workload = "broadcast"
        node_count = 3
        time_limit = 2
        rate = 50
        fault = [{ kind = "isolate", node = "n2", at = "0.5s" }]"#,
    );
    let grade = "splitbrain grade suite.toml --jobs 1 --bin shared_ack.py";
    env.assert_succeeds(grade);
    env.assert_prints(&format!("{grade} --lenient"), 1, "Lost element");
}
