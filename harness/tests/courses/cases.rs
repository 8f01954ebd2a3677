//! Submissions that once had the wrong grade.

use support::require;
use support::test_env::TestEnv;

use super::{list, scores, set_up, text};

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
fn submission_cannot_replace_the_checking_script() {
    let env = require!(set_up());
    let class = env.run_json("grade teacher-files/suite.toml --all teacher-files/class");
    assert_eq!(
        scores(&class),
        [("honest", 2), ("own-checker", 0), ("rewrites-checker", 0)]
    );
}

#[test]
fn message_storm_fails_only_its_item() {
    let env = require!(set_up());
    let class = env.run_json("grade gossip-glomers --all storm-class --item 1 --item 3b");
    assert_eq!(scores(&class), [("floods.py", 5)]);
    let item = &class["submissions"][0]["grade"]["items"][1];
    assert_eq!(item["verdict"], "invalid");
    assert_eq!(item["cause"], "broadcast: message-storm");
}

#[test]
fn endless_loop_fails_transcripts_by_name() {
    let env = require!(set_up());
    let node = env.stdout("cat vector_error20.py");
    let resolve = "if t == \"kv_resolve\":";
    env.write(
        "loops.py",
        &node.replace(
            resolve,
            "while t == 'kv_resolve':\n        pass\n    if False:",
        ),
    );

    let grade =
        env.run_json("grade vector-kv --bin loops.py --item siblings --item resolve --cpu-limit 3");
    assert_eq!(grade["items"][0]["verdict"], "valid", "{grade:#}");
    assert_eq!(grade["items"][1]["kind"], "endless-loop", "{grade:#}");
}

#[test]
fn unusable_layout_is_not_graded_and_described() {
    let env = require!(set_up());
    env.assert_succeeds("mv quorum-flat/peer.go quorum-flat/other.go");
    let grade = env.run_json("grade quorum-kv --dir quorum-flat");
    assert_eq!(grade["verdict"], "unknown");
    for item in list(&grade["items"]) {
        assert_eq!(item["cause"], "wrong-layout");
        assert!(
            text(&item["note"]).ends_with("client/, peer0/, peer1/, peer2/"),
            "{item:#}"
        );
    }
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
