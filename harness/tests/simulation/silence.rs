//! The nodes must converge, and their traffic must die down, without the help of requests.

use support::require;

use super::{assert_verdict, set_up};

#[test]
fn counter_may_pull_on_a_read_but_not_flush_on_it() {
    let env = require!(set_up(&[]));
    let grade = "grade counter --seed 1 --item partition --bin counter.py --";
    assert_verdict(&env, &format!("{grade} pull-on-read"), "valid");
    assert_verdict(&env, &format!("{grade} flush-on-request"), "invalid");
}

#[test]
fn last_updates_do_not_wake_a_store_that_flushes_on_request() {
    let env = require!(set_up(&[]));
    let suite = "suite = { name = 's', title = 't' }
        [[item]]
        id = 'a'
        kind = 'run'
        workload = 'lww-kv'
        node_count = 2
        time_limit = 2\n";
    let grade = "grade s.toml --seed 1 --bin lww.py -- flush-on-request";

    env.write("s.toml", suite);
    assert_verdict(&env, grade, "valid");

    let fault = "fault = [{ kind = 'isolate', node = 'n0', at = '0.5s' }]";
    env.write("s.toml", &format!("{suite}{fault}"));
    assert_verdict(&env, grade, "invalid");
}

#[test]
fn long_recovery_takes_few_reads() {
    let env = require!(set_up(&[]));
    let args = "grade lww-kv --seed 1 --item long-outage --bin lww.py -- sends-once";

    let grade = assert_verdict(&env, args, "invalid");

    // Two nodes have 302 keys, which are read after 10, 20, 40, 80 and 150 s.
    let ops = &grade["items"][0]["runs"][0]["stats"]["ops"]["invoked"];
    assert_eq!(ops, 302 + 5 * 2 * 302);
}

#[test]
fn retries_of_a_backlog_are_not_a_storm() {
    let env = require!(set_up(&["node"]));
    assert_verdict(
        &env,
        "grade retries.toml --seed 1 --bin retry_each.js",
        "valid",
    );
}

#[test]
fn endless_exchange_is_a_storm() {
    let env = require!(set_up(&[]));
    env.assert_prints(
        "splitbrain test -w g-counter --node-count 2 --time-limit 4 --latency 100 --seed 1 \
         --bin counter.py -- endless-exchange",
        1,
        "FAIL: Message storm: the traffic never dies down. ... had type `gossip` ...",
    );
}
