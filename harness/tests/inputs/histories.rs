//! Tests that a history from another tool is never misread, and that the hints about it work.

use support::require;
use support::test_env::TestEnv;

const CHECK: &str = "splitbrain check h --model kv";

/// Returns a history that is valid only if its write, which has the further `fields`, took effect.
fn history(fields: &str) -> String {
    format!(
        r#"{{"client":0,"f":"put","key":"x","input":1,"start":1,"end":2,{fields}}}
           {{"client":1,"f":"get","key":"x","output":1,"start":3,"end":4}}"#
    )
}

#[test]
fn field_that_may_hold_the_outcome_prevents_a_verdict() {
    let env = require!(TestEnv::with_any_clock());
    for fields in [
        r#""status":"fail""#,
        r#""httpStatus":500"#,
        r#""is_ok":false"#,
        r#""state":"TIMEOUT""#,
    ] {
        env.write("h", &history(fields));
        env.assert_prints(CHECK, 65, "line 1 ... may hold the outcome. Set `type` to");
    }

    let harmless = [
        r#""host":"n1""#,
        r#""timeout_ms":5"#,
        r#""err":null"#,
        r#""type":"ok","status":200"#,
    ];
    for fields in harmless {
        env.write("h", &history(fields));
        env.assert_succeeds(CHECK);
    }
}

#[test]
fn error_shows_a_record_that_spans_lines() {
    let env = require!(TestEnv::with_any_clock());
    env.write("h", "[\n {\n  \"ClientId\": 3,\n  \"Call\": 0\n }\n]");

    env.assert_prints(
        CHECK,
        65,
        r#"has no `f` ... Input: `{ "ClientId": 3, "Call": 0 }`"#,
    );
}

#[test]
fn registers_with_different_initial_values_get_one_hint() {
    let env = require!(TestEnv::with_any_clock());
    let reads = r#"{"client":0,"f":"get","key":"a","output":17,"start":1,"end":2}
        {"client":1,"f":"get","key":"b","output":42,"start":1,"end":2}"#;
    let hints = format!("{CHECK} | grep 'If the register'");

    env.write("h", reads);
    assert!(env.stdout(&hints).contains("begin the history with"));
    assert_eq!(env.stdout(&hints).lines().count(), 1);

    env.write("h", &reads.replace("42", "17"));
    assert!(env.stdout(&hints).contains("`--initial 17`"));
    env.assert_prints(&format!("{CHECK} --initial 17"), 3, "no update succeeded");
}

#[test]
fn edn_character_is_the_same_under_each_of_its_names() {
    let env = require!(TestEnv::with_any_clock());
    for (read, exit_code) in [(r"\u000d", 0), (r"\o15", 0), (r"\r", 1)] {
        let history = format!(
            r"{{:process 0, :type :invoke, :f :write, :value \return}}
              {{:process 0, :type :ok, :f :write, :value \return}}
              {{:process 0, :type :invoke, :f :read}}
              {{:process 0, :type :ok, :f :read, :value {read}}}"
        );
        env.write("h", &history);
        env.assert_exits("splitbrain check h --model register", exit_code);
    }
}

#[test]
fn unreadable_history_of_a_run_points_to_the_run() {
    let env = require!(TestEnv::new());
    env.assert_succeeds(
        "splitbrain test -w kafka --node-count 1 --time-limit 2 --seed 1 --out out \
         --bin splitbrain -- node kafka",
    );

    let check = "splitbrain check --model kafka out/history.jsonl 2>&1";
    env.assert_prints(check, 65, "splitbrain check out");
}
