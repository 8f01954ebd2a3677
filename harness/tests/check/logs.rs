//! Checks the logs that people write themselves. The files are in `fixtures/logs`.

use support::test_env::TestEnv;
use support::{Skip, require};

/// Runs `check` for each line of `cases`, which has the arguments, the exit code and a part of the
/// output.
fn assert_cases(cases: &str) {
    let env = require!(set_up());
    for case in cases.lines() {
        let columns: Vec<&str> = case.trim().split(" | ").collect();
        let [args, exit_code, text] = columns[..] else {
            panic!("malformed case: {case}");
        };
        env.assert_prints(
            &format!("splitbrain check {args}"),
            exit_code.parse().expect("an exit code"),
            text,
        );
    }
}

fn set_up() -> Result<TestEnv, Skip> {
    let env = TestEnv::with_any_clock()?;
    env.assert_succeeds("cp $FIXTURES/logs/* .");
    Ok(env)
}

#[test]
fn times_are_used() {
    assert_cases(
        "logged-on-return.edn | 0 | so the times were used
        logged-on-return.edn --ignore-time | 1 | Future read
        logged-on-return.edn --model register --stop-on-violation | 0 | waits for the end
        calls-then-returns.edn | 1 | Stale read: op 2 read null
        equal-times.edn | 0 | The clock is too coarse
        intervals.jsonl --model register | 1 | |- op 2: read null -|
        intervals.jsonl --ignore-time | 2 | does not apply
        set-split-brain.edn --model set-full | 0 | 2 of 4 operations were concurrent",
    );
}

#[test]
fn results_are_used_or_refused() {
    assert_cases(
        "inc-returns.edn --model counter | 65 | line 1: `inc` returned 1...`fetch-and-add`
        put-returns-previous.edn --model kv | 65 | line 2: `write` returned 10...`get-and-set`
        enqueue-false.edn --model fifo-queue | 0 | PASS
        enqueue-false.edn --model total-queue | 0 | PASS
        put-get-delete.edn --model kv | 1 | op 5 read 1
        put-get-delete.edn | 1 | --model kv",
    );
}

#[test]
fn repeated_value_that_nobody_reads_changes_no_verdict() {
    let env = require!(set_up());
    let event =
        |kind| format!(r#"{{"process":99,"type":"{kind}","f":"txn","value":[["w",-1,1]]}}"#) + "\n";
    env.write(
        "twice.jsonl",
        &["invoke", "ok"].map(event).concat().repeat(2),
    );

    let store = "python3 $ROOT/harness/tests/fixtures/histories/store.py";
    env.assert_succeeds(&format!(
        "{store} snapshot 1000 | cat - twice.jsonl | \
         splitbrain check - --level snapshot-isolation && \
         {store} serializable 300 | cat - twice.jsonl | grep -v invoke | \
         splitbrain check - --level serializable"
    ));
}

#[test]
fn transactions_may_repeat_values_and_delete() {
    assert_cases(
        "multi-register.edn | 1 | op 7...[w 1 2, w 2 2]...[w 1 1, w 2 1]
        multi-register.edn --level serializable | 1 | violates serializable
        multi-register.edn --level read-committed | 0 | PASS
        delete-own-write-lost.edn --level read-your-writes | 1 | FAIL
        phantom.edn --model rw-register | 65 | line 1
        two-txns.edn --level parallel-snapshot-isolation | 2 | invalid value",
    );

    let env = require!(set_up());
    env.assert_succeeds(
        "python3 store.py snapshot 200 5 5 0.05 0 | splitbrain check - --level causal",
    );
    let proof = env.assert_exits(
        "splitbrain check delete-long-proof.edn --level serializable",
        1,
    );
    assert!(proof.stdout.lines().count() < 40, "{proof}");
}

#[test]
fn one_anomaly_can_be_allowed() {
    assert_cases(
        "buffered-writes.edn --level snapshot-isolation | 1 | Internal inconsistency
        buffered-writes.edn --level snapshot-isolation --allow internal | 0 | was allowed
        buffered-writes.edn --allow G0 | 2 | choose a weaker --level
        $FIXTURES/histories/write-skew.jsonl --allow internal | 1 | Write skew
        $FIXTURES/histories/kafka-rewind.edn --allow nonmonotonic-poll | 0 | was allowed
        kafka-lost-tail.edn --allow nonmonotonic-poll | 1 | was allowed
        intervals.jsonl --allow internal | 2 | does not apply",
    );
}

#[test]
fn kafka_histories_fail_as_in_jepsen() {
    assert_cases(
        "kafka-duplicate-in-aborted-poll.edn | 1 | Duplicate message
        kafka-lost-tail.edn | 1 | Lost message
        kafka-lost-without-offsets.edn | 1 | Lost message
        kafka-own-send.edn --model kafka | 1 | FAIL
        kafka-skip-after-failed-poll.edn | 1 | Skipped message
        kafka-skip-after-same-assign.edn | 1 | Skipped message
        kafka-skip-inside-txn.edn | 1 | Skipped message",
    );
}

#[test]
fn threads_get_the_same_verdict_in_every_order_of_logging() {
    let env = require!(set_up());
    env.assert_succeeds("python3 record_threads.py | splitbrain check -");

    env.assert_succeeds("python3 record_orders.py");
    for model in ["kv", "counter", "fifo-queue", "mutex"] {
        for order in ["live", "on-return", "by-thread", "operations", "reversed"] {
            env.assert_exits(
                &format!("splitbrain check {model}.correct.{order} --model {model}"),
                0,
            );
            env.assert_exits(
                &format!("splitbrain check {model}.broken.{order} --model {model}"),
                1,
            );
        }
        env.assert_exits(
            &format!("splitbrain check {model}.correct.coarse --model {model}"),
            0,
        );
    }
}

#[test]
fn part_of_an_unordered_log_gets_no_verdict() {
    let env = require!(set_up());
    env.assert_prints(
        "(cat intervals.jsonl; echo '{') | splitbrain check -",
        65,
        "line 3",
    );
}

#[test]
fn histories_that_are_easy_for_porcupine_are_decided() {
    let env = require!(set_up());
    for (history, model) in [
        ("cas-register 3000 5 0.2 100", "cas-register"),
        ("set 2000 5 0.02 30", "set"),
        ("register 2000 5 0.01 0", "./register_model.py"),
    ] {
        env.assert_succeeds(&format!(
            "python3 gen.py {history} | splitbrain check - --model {model} --timeout 600"
        ));
    }
}

#[test]
fn long_queue_with_repeated_values_is_decided() {
    let env = require!(set_up());
    env.assert_succeeds(
        "python3 gen.py fifo-queue 3000 10 0.01 30 | \
         splitbrain check - --model fifo-queue --timeout 600",
    );
}

#[test]
fn stale_read_among_repeated_values_has_a_short_witness() {
    let env = require!(set_up());
    for (model, settings) in [
        ("text", "1000 3 0 5 0.02 348"),
        ("set", "1000 3 0 20 0.02 1"),
    ] {
        let output = env.run_shell(&format!(
            "python3 gen.py {model} {settings} | splitbrain check - --model {model} --timeout 600"
        ));
        assert_eq!(output.exit_code, Some(1), "{output}");
        assert!(output.stdout.contains("every state that"), "{output}");
        assert!(!output.stdout.contains("more operations"), "{output}");
    }
}

#[test]
fn operation_that_ends_at_the_largest_time_is_indeterminate() {
    assert_cases(
        "endless-get.jsonl --model register | 0 | PASS
        endless-cas.jsonl --model cas-register | 0 | PASS
        endless-put.jsonl --model register | 0 | PASS
        endless.edn --model register | 0 | PASS",
    );
}

#[test]
fn unknown_field_that_may_be_the_time_must_agree_with_the_lines() {
    assert_cases(
        "other-time-field.jsonl --model kv | 65 | \"timestamp\" may hold the time
        other-time-field.jsonl --model kv --stop-on-violation | 65 | may hold the time
        other-time-field.jsonl --model kv --ignore-time | 0 | PASS
        other-time-field.edn --model register | 65 | \"at\" may hold the time
        other-fields.jsonl --model register | 0 | PASS",
    );
}

#[test]
fn edn_is_read_as_its_specification_says() {
    assert_cases(
        "tags.edn --model register | 1 | Unexpected value
        namespaced-map.edn --model register | 0 | PASS
        long-names.edn --model rw-register | 0 | PASS
        long-names.edn | 0 | PASS",
    );
}
