//! Tests mutation testing with `check-suite`. The built-in suites must catch every broken variant
//! and pass every correct one, apart from documented exceptions. A suite that is too weak or too
//! strict must be reported.

use serde_json::{Value, json};
use support::test_env::TestEnv;
use support::{CommandExt, require, sample};

/// Runs `check-suite`, asserts its exit code, and returns a map from variant name to outcome.
#[track_caller]
fn run_check_suite(env: &TestEnv, args: &str, exit_code: i32) -> Value {
    let line = format!("splitbrain check-suite --fail-fast --seeds 1 --format json {args}");
    let document = env.assert_exits(&line, exit_code).json();

    let mut outcomes = json!({});
    for variant in document["variants"].as_array().expect("variants") {
        let name = variant["name"].as_str().expect("a name");
        outcomes[name] = variant["outcome"].clone();
    }
    outcomes
}

/// Runs `check-suite` on a built-in suite and compares the outcomes with those recorded in
/// `tests/fixtures/measurements/suite_mutation`. The arguments in `program` select the correct
/// program, unless the suite has a default.
///
/// A caught variant stops at its first failed item. The others need the whole suite, so the gate
/// runs only a sample of them.
fn assert_matches_table(env: &TestEnv, suite: &str, program: &str) {
    let table = env.stdout(&format!(
        "cat $FIXTURES/measurements/suite_mutation/{suite}.jsonl"
    ));
    let (mut rows, uncaught): (Vec<Value>, Vec<Value>) = table
        .lines()
        .map(|line| line.parse::<Value>().expect("a row"))
        .partition(|row| row["outcome"] == "caught");
    // The nightly stride is 3. It shares no factor with the number of suites that take turns.
    rows.extend(sample::select(uncaught, 7));

    let variants: String = rows
        .iter()
        .map(|row| format!("--variant {} ", row["name"]))
        .collect();
    let outcomes = run_check_suite(env, &format!("{suite} {variants} {program}"), 0);

    for row in rows {
        let actual = &outcomes[row["name"].as_str().expect("a name")];
        assert_eq!(*actual, row["outcome"], "{row}: run `.ci/suite-mutation`");
    }
}

#[test]
#[ignore = "slow"]
fn counter_matches_the_mutation_table() {
    let env = require!(TestEnv::new());
    assert_matches_table(&env, "counter", "");
}

#[test]
#[ignore = "slow"]
fn other_task_suites_match_the_mutation_table() {
    let env = require!(TestEnv::with_tools(&["go"]));
    let suites = [
        ("lww-kv", ""),
        ("vector-kv", ""),
        ("anti-entropy", ""),
        ("quorum-kv", "--dir $ROOT/nodes/programs/quorum-go"),
    ];

    for (suite, program) in sample::at_most(1, suites) {
        assert_matches_table(&env, suite, program);
    }
}

/// Writes `suite.toml` with one short run of `workload`, followed by the TOML in `extra`. The suite
/// has no predefined variant exceptions.
fn write_suite(env: &TestEnv, workload: &str, extra: &str) {
    env.write(
        "task.toml",
        &format!("[workload]\nextends = '{workload}'\n"),
    );

    let text = format!(
        "[suite]\n\
         name = 's'\n\
         title = 's'\n\
         [[item]]\n\
         id = 'run'\n\
         kind = 'run'\n\
         workload = 'task.toml'\n\
         rate = 30\n\
         time_limit = 2\n\
         {extra}\n"
    );
    env.write("suite.toml", &text);
}

#[test]
fn variant_survives_if_no_item_triggers_it() {
    let env = require!(TestEnv::new());
    let args = "./suite.toml --variant forget-on-restart --variant drop-peer-messages";

    write_suite(&env, "g-counter", "node_count = 1");
    let survived = json!({"forget-on-restart": "survived", "drop-peer-messages": "survived"});
    assert_eq!(run_check_suite(&env, args, 1), survived);

    let restarts = "node_count = 2\nnemesis = ['kill']\nnemesis_interval = 0.2";
    write_suite(&env, "g-counter", restarts);
    let caught = json!({"forget-on-restart": "caught", "drop-peer-messages": "caught"});
    assert_eq!(run_check_suite(&env, args, 0), caught);

    // The echo node has neither files nor peer messages, so nothing is checked.
    write_suite(&env, "echo", "node_count = 2");
    let outcomes = run_check_suite(&env, args, 3);
    assert_eq!(outcomes["forget-on-restart"], "not-applicable");
    assert_eq!(outcomes["drop-peer-messages"], "not-applicable");
}

#[test]
fn unexpected_outcome_requires_recorded_reason() {
    let env = require!(TestEnv::new());
    let args = "./suite.toml --variant stale-reads --variant slow-start";
    let item = "node_count = 1\ninit_timeout = 1000\n[variant.slow-start]\ndelay = 2000";
    write_suite(&env, "echo", item);
    let unexplained = json!({"stale-reads": "survived", "slow-start": "failed"});
    assert_eq!(run_check_suite(&env, args, 1), unexplained);

    let reasons = "forbidden = 'Must start fast.'\n[variant.stale-reads]\nallowed = 'No state.'";
    write_suite(&env, "echo", &format!("{item}\n{reasons}"));
    let explained = json!({"stale-reads": "allowed", "slow-start": "forbidden"});
    assert_eq!(run_check_suite(&env, args, 0), explained);
}

/// Returns the result of the `no-resend` variant in a suite with one scripted add and one `fault`.
fn check_no_resend(env: &TestEnv, fault: &str) -> Value {
    let script = "request = [{ to = 'n0', body = { type = 'add', delta = 1 }, at = 0.5 }]";
    let keys = format!("node_count = 2\nrecovery = 5\n{script}\nfault = [{fault}]");
    write_suite(env, "g-counter", &keys);
    env.assert_succeeds("sed -i /^rate/d suite.toml");

    let mut document = env.run_json("check-suite ./suite.toml --variant no-resend --seeds 6");
    document["variants"][0].take()
}

#[test]
fn item_that_catches_a_variant_by_luck_is_unstable() {
    let env = require!(TestEnv::new());

    let random_loss = "{ kind = 'loss', from = 'n0', to = 'n1', probability = 0.5, at = 0 }";
    let lucky = check_no_resend(&env, random_loss);
    assert_eq!(lucky["outcome"], "survived");
    assert_eq!(lucky["unstable"][0]["id"], "run");

    let scripted = check_no_resend(&env, "{ kind = 'isolate', node = 'n0' }");
    assert_eq!(scripted["outcome"], "caught");
    assert_eq!(scripted["unstable"], json!([]));
}

#[test]
fn invalid_variant_table_is_config_error() {
    let env = require!(TestEnv::new());

    for table in [
        "[variant.stale-read]\nallowed = 'Misspelled.'",
        "[variant.stale-reads]\nallowed = ' '",
        "[variant.slow-start]\nallowed = 'Not a broken variant.'",
        "[variant.slow-start]\nforbidden = 'No such item.'\nitems = ['other']",
    ] {
        write_suite(&env, "echo", table);
        let output = env.run_shell("splitbrain check-suite ./suite.toml");
        assert_eq!(output.exit_code, Some(78), "{table}");
    }
}

#[test]
fn bugs_of_the_workload_are_the_default_broken_programs() {
    let env = require!(TestEnv::new());
    write_suite(&env, "echo", "node_count = 1");

    let line = "splitbrain check-suite --fail-fast --seeds 1 --format json ./suite.toml";
    let document = env.command(line).capture().json();

    let variants = document["variants"].as_array().expect("variants");
    let bug = variants
        .iter()
        .find(|variant| variant["name"] == "skips-every-tenth");
    assert_eq!(
        bug.map(|bug| &bug["outcome"]),
        Some(&json!("caught")),
        "{document}"
    );
}
