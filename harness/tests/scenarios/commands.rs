//! Tests that the commands and options for ordinary runs also work for clusters.

use support::test_env::TestEnv;
use support::{host, require, sample};

use super::composition::failed_checks;

const COUNTER_WORKLOAD: &str = r#"
[workload]
title = "A counter over HTTP"
model = "counter"
level = "linearizable"

[op.add]
invoke = { method = "POST", path = "/add", body = { delta = "{value}" } }
ok = { status = 200 }

[op.read]
invoke = { method = "GET", path = "/total" }
ok = { status = 200, body = { total = "{value}" } }
"#;
const COUNTER_SCENARIO: &str = r#"
process = [
  { name = "a", command = ["true"], ports = 1 },
  { name = "b", command = ["true"], ports = 1 },
]

[scenario]
name = "counter"
workload = "counter.toml"

[options]
nemesis = ["partition"]
nemesis_interval = 1
time_limit = 4
rate = 20
"#;
const REFERENCE: &str = "--bin splitbrain -- node quorum-kv";

/// Writes a scenario for the Python counter, and returns the arguments that test it.
fn set_up_counter(env: &TestEnv, more: &str) -> &'static str {
    env.write("counter.toml", COUNTER_WORKLOAD);
    env.write("scenario.toml", &format!("{COUNTER_SCENARIO}{more}"));
    env.write(
        "src/counter.py",
        include_str!("../fixtures/clusters/counter.py"),
    );
    "test scenario.toml --seed 1 --out run --bin src/counter.py"
}

fn assert_replays(env: &TestEnv, run: &str) {
    let output = env.stdout(&format!("splitbrain replay {run}"));
    assert!(output.starts_with("The replay is identical"), "{output}");
}

#[test]
fn stale_counter_is_found_replayed_rechecked_and_shrunk() {
    let env = require!(TestEnv::with_exact_replay());
    let test = set_up_counter(&env, "");

    let correct = env.run_json(test);
    assert_eq!(correct["verdict"], "valid", "{correct:#}");

    let stale = env.run_json(&format!("{test} -- cached"));
    assert_eq!(stale["verdict"], "invalid", "{stale:#}");

    // The run directory is enough for the other commands.
    env.assert_succeeds("rm counter.toml scenario.toml");
    assert_replays(&env, "run");
    assert_eq!(env.run_json("check run")["checks"], stale["checks"]);

    let shrunk = env.run_json("shrink run --max-runs 12");
    assert_eq!(shrunk["to"]["faults"], 1, "{shrunk:#}");
    assert!(shrunk["to"]["operations"].as_u64() < shrunk["from"]["operations"].as_u64());
    assert_replays(&env, "run-shrunk");
}

#[test]
fn rules_apply_to_http_messages() {
    let env = require!(TestEnv::new());
    let rule = "
        [rule.no-errors]
        title = 'No errors'
        at_most = 0
        when = { type = 'response', status = 500 }";

    let verdict = env.run_json(set_up_counter(&env, rule));

    assert_eq!(failed_checks(&verdict), ["no-errors"]);
}

#[test]
fn every_nemesis_fault_is_deterministic() {
    let env = require!(TestEnv::with_exact_replay());
    // The reference replica keeps its data in memory, so it cannot pass with `kill`.
    let faults = "partition,loss,delay,reorder,pause,skew";
    let test = "test quorum-kv-http --seed 3 --verify --rate 20 --nemesis-interval 0.3";

    let verdict = env.run_json(&format!("{test} --nemesis {faults} {REFERENCE}"));
    assert_eq!(verdict["verdict"], "valid", "{verdict:#}");
    assert_eq!(verdict["replayable"], true, "{verdict:#}");

    let verdict = env.run_json(&format!("{test} --nemesis kill {REFERENCE}"));
    assert_eq!(verdict["replayable"], true, "{verdict:#}");
    let nodes = verdict["nodes"].as_array().expect("nodes");
    let has_restart = nodes.iter().any(|node| node["starts"].as_u64() > Some(1));
    assert!(has_restart, "{verdict:#}");
}

#[test]
fn campaign_runs_a_scenario() {
    let env = require!(TestEnv::new());
    set_up_counter(&env, "");
    let campaign = "
        [campaign]
        name = 'c'
        seeds = 2
        shrink = false

        [[program]]
        name = 'stale'
        bin = 'src/counter.py'
        args = ['cached']

        [[run]]
        workload = 'scenario.toml'";
    env.write("campaign.toml", campaign);

    let document = env.run_json("campaign campaign.toml --seed 1");

    assert_eq!(document["cells"][0]["program"], "stale");
    assert_eq!(document["verdict"], "invalid", "{document:#}");
}

#[test]
fn go_run_layout_fails_replays_and_shrinks() {
    let env = require!(TestEnv::with_tools(&["go"]));
    require!(host::exact_replay());
    env.assert_succeeds("cp -r $ROOT/nodes/programs/quorum-go work");
    let test = "test quorum-kv --dir work --seed 1 --out run";
    assert_eq!(env.run_json(test)["verdict"], "valid");

    // The client reports a wrong value.
    env.assert_succeeds("sed -i 's/\"alpha\"/\"gamma\"/' work/client/*.go");
    assert_eq!(env.run_json(test)["verdict"], "invalid");
    assert_replays(&env, "run");

    // The check assumes the scenario's cuts, so they remain.
    let shrunk = env.run_json("shrink run");
    assert_eq!(
        shrunk["to"]["faults"], shrunk["from"]["faults"],
        "{shrunk:#}"
    );
    assert_replays(&env, "run-shrunk");
}

#[test]
fn edited_scenario_is_replayed_only_with_trust() {
    let env = require!(TestEnv::new());
    env.run_json(&format!(
        "test quorum-kv-http --time-limit 0.2 --seed 1 --out run {REFERENCE}"
    ));
    env.assert_succeeds("echo '# edited' >> run/scenario.toml");

    let output = env.run_shell(&format!("splitbrain replay run {REFERENCE}"));

    assert!(output.stderr.contains("replay run --trust"));
    assert_replays(&env, "run --trust");
}

#[test]
fn repeats_of_one_seed_have_one_journal_hash() {
    let env = require!(TestEnv::with_tools(&["go"]));
    require!(host::exact_replay());
    let count = sample::count(2, 10);
    let test = "test quorum-kv-http --dir $ROOT/nodes/programs/quorum-go --seed 1 --time-limit 0.3";

    let first = env.run_json(test);
    assert_eq!(first["verdict"], "valid", "{first:#}");

    for _ in 1..count {
        assert_eq!(env.run_json(test)["journal_hash"], first["journal_hash"]);
    }
}
