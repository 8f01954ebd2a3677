//! Tests that HTTP clients find the one node that serves them.

use support::test_env::TestEnv;
use support::{Skip, require};

const SERVER: &str = include_str!("../fixtures/clusters/leader_only.py");

/// Writes a scenario for the server in `mode`. `pattern` is added to both operations.
fn set_up(mode: &str, pattern: &str, tables: &str) -> Result<TestEnv, Skip> {
    let env = TestEnv::with_exact_replay()?;
    env.write("server.py", SERVER);
    env.write(
        "counter.toml",
        &format!(
            "workload = {{ model = 'counter', level = 'linearizable' }}

            [op.add]
            invoke = {{ method = 'POST', path = '/add', body.delta = '{{value}}' }}
            {pattern}

            [op.read]
            invoke = {{ method = 'GET', path = '/total' }}
            ok = {{ body.total = '{{value}}' }}
            {pattern}"
        ),
    );
    env.write(
        "s.toml",
        &format!(
            "scenario = {{ name = 's', workload = 'counter.toml' }}
            options = {{ node_count = 3, time_limit = 2, rate = 20, timeout = 300, recovery = 1 }}

            [[process]]
            name = 'store'
            command = ['python3', 'server.py', '{mode}']
            listen = [8000]
            {tables}"
        ),
    );
    Ok(env)
}

const TEST: &str = "splitbrain test s.toml --seed 1";

#[test]
fn redirected_write_is_one_operation_and_is_never_repeated() {
    // A counter shows a write that was applied twice.
    for mode in ["redirect", "created"] {
        let env = require!(set_up(mode, "", ""));
        env.assert_prints(
            &format!("{TEST} --availability 0.3"),
            0,
            "... counter       PASS ...",
        );
    }
}

#[test]
fn refusal_needs_a_pattern_and_reveals_the_leader() {
    let env = require!(set_up("refuse", "", ""));
    env.assert_exits(TEST, 1);

    let pause = "[[fault]]\nkind = 'pause'\nnode = 'leader'\nat = 1\nfor = 0.1";
    let env = require!(set_up("refuse", "not_leader.status = 421", pause));
    env.assert_succeeds(TEST);
    env.assert_prints(
        "splitbrain log runs/latest",
        0,
        "... pause: n1 (the leader)...",
    );
}

#[test]
fn pattern_for_a_redirect_keeps_it_from_being_followed() {
    let env = require!(set_up("redirect", "info.status = 307", ""));
    env.assert_prints(TEST, 1, "... status 307 ...");
}

#[test]
fn operation_without_a_leader_fails() {
    let env = require!(set_up("loop", "", ""));
    env.assert_exits(TEST, 1);
    env.assert_succeeds("grep -q no-leader runs/latest/history.jsonl");
    env.assert_exits(
        "grep '\"info\"' runs/latest/history.jsonl | grep no-leader",
        1,
    );
}
