//! Tests that single items tell a correct program from one with the mistake that they are for.

use support::require;
use support::test_env::TestEnv;

use crate::grading::course::{set_up, text};

#[test]
fn replica_that_ignores_a_lost_copy_loses_points() {
    let env = require!(TestEnv::with_tools(&["go"]));
    let grade =
        env.run_json("grade quorum-kv --item lost-copy --dir $FIXTURES/courses/quorum-ignores-ack");
    assert_eq!(grade["verdict"], "invalid", "{grade:#}");
    assert!(
        text(&grade["items"][0]["note"]).contains("peer0 acknowledged k1"),
        "{grade:#}"
    );
}

#[test]
fn missing_key_error_is_an_answer() {
    let env = require!(set_up());
    env.assert_succeeds("splitbrain grade vector-kv --bin vector_error20.py --item cluster");
}

#[test]
fn wrong_answer_is_not_a_timeout() {
    let env = require!(set_up());
    let grade = env.run_json("grade anti-entropy --bin digest_of_sum.py --item collisions");
    assert_eq!(grade["items"][0]["kind"], "wrong digest");
    assert!(
        !text(&grade["items"][0]["note"]).contains("timed out"),
        "{grade:#}"
    );
}

#[test]
fn node_that_stops_retrying_fails_long_outage() {
    let env = require!(set_up());
    for suite in ["counter", "g-counter"] {
        let grade = env.run_json(&format!(
            "grade {suite} --bin counter_gives_up.py --item long-outage"
        ));
        assert_eq!(grade["verdict"], "invalid", "{grade:#}");
    }
}

#[test]
fn default_generator_finds_rounding_and_a_small_capacity() {
    let env = require!(set_up());
    for (flaw, verdict) in [
        ("none", "valid"),
        ("rounds", "invalid"),
        ("evicts", "invalid"),
    ] {
        let run = env.run_json(&format!(
            "test -w limits/store.toml --seed 1 --bin limits/store.py -- {flaw}"
        ));
        assert_eq!(run["verdict"], verdict, "{flaw}: {}", run["summary"]);
    }
}
