//! Tests that the parts of a scenario combine: every transport with any workload, fault and check,
//! and nodes with different roles.

use serde_json::Value;
use support::test_env::TestEnv;
use support::{Skip, require};

/// Returns an environment with a copy of `fixtures/scenarios`, if virtual time is available.
pub(crate) fn set_up() -> Result<TestEnv, Skip> {
    let env = TestEnv::new()?;
    env.assert_succeeds("cp -r $FIXTURES/scenarios/. .");
    Ok(env)
}

/// Returns the names of the checks that did not pass.
pub(crate) fn failed_checks(verdict: &Value) -> Vec<&str> {
    let checks = verdict["checks"].as_array().expect("checks");
    checks
        .iter()
        .filter(|check| check["verdict"] != "valid")
        .filter_map(|check| check["name"].as_str())
        .collect()
}

/// Asserts that every check of a run passed.
#[track_caller]
pub(super) fn assert_checks_pass(verdict: &Value) {
    assert!(failed_checks(verdict).is_empty(), "{verdict:#}");
}

/// Runs the scenario `text`, and returns its verdict.
pub(crate) fn run(env: &TestEnv, text: &str, args: &str) -> Value {
    env.write("s.toml", &format!("[scenario]\nname = 's'\n{text}"));
    env.run_json(&format!("test s.toml --seed 1 {args}"))
}

#[test]
fn options_of_an_http_workload_apply() {
    let env = require!(set_up());
    let node = "--bin splitbrain --seed 1 -- node quorum-kv --bug alone-when-cut";

    let verdict = env.run_json(&format!("test -w ./register.toml {node}"));

    assert_eq!(verdict["options"]["nemesis"][0], "isolate");
    assert_eq!(verdict["verdict"], "invalid", "{verdict:#}");
    assert!(
        verdict["checks"].to_string().contains("stale-read"),
        "{verdict:#}"
    );
}

#[test]
fn end_of_a_short_fault_does_not_end_a_longer_one() {
    let env = require!(set_up());
    env.assert_succeeds("sed 's/\"kill\"/\"pause\"/' overlap-kill.toml > overlap-pause.toml");

    for kind in ["kill", "pause"] {
        let verdict = env.run_json(&format!("test overlap-{kind}.toml --dir crash --seed 1"));
        assert_eq!(failed_checks(&verdict), ["the server responds"], "{kind}");
    }
}

#[test]
fn crash_after_the_last_response_costs_the_points() {
    let env = require!(set_up());
    let suite = "
        [suite]
        name = 's'
        title = 't'

        [[item]]
        id = 'serve'
        kind = 'run'
        scenario = 'crash.toml'
        points = 10";
    env.write("suite.toml", suite);

    let grade = env.run_json("grade ./suite.toml --dir crash --seed 1");

    assert_eq!(failed_checks(&grade["items"][0]["runs"][0]), ["crash"]);
    assert_eq!(grade["points"], 0);
}

#[test]
fn clients_use_only_the_tier_that_serves_them() {
    let env = require!(set_up());
    let scenario = "
        workload = 'orders.toml'

        [options]
        node_count = 2
        time_limit = 1

        [[process]]
        name = 'store'
        on = ['n0']
        command = ['python3', '-m', 'http.server']
        listen = [8000]

        [[process]]
        name = 'api'
        on = ['n1']
        command = ['python3', '-m', 'shop.api']
        env = { PYTHONPATH = '{project}' }

        [[client]]
        to = ['api']

        [adapter]
        command = ['python3', 'adapter.py', '{address}']";

    let verdict = run(&env, scenario, "--without shipped");

    assert_checks_pass(&verdict);
    assert!(verdict["stats"]["ops"]["ok"].as_u64() > Some(5));
}

#[test]
fn stdio_nodes_take_scheduled_faults_and_final_checks() {
    let env = require!(set_up());
    let scenario = "
        workload = 'g-set'

        [options]
        nodes = ['a', 'b', 'c']
        time_limit = 2
        recovery = 3

        [[check]]
        name = 'gossip'
        traffic = [{ from = ['a'], to = ['b'] }]

        [[fault]]
        kind = 'cut'
        from = ['a', 'b']
        to = 'c'
    ";
    let node = "--bin splitbrain -- node g-set";

    let healed = run(&env, &format!("{scenario}at = 0.5\n"), node);
    assert_checks_pass(&healed);

    let permanent = run(&env, scenario, node);
    assert_eq!(
        permanent["verdict"], "invalid",
        "c never learns: {permanent:#}"
    );

    let isolated = run(&env, &scenario.replace("to = 'c'", "to = ['b', 'c']"), node);
    assert!(failed_checks(&isolated).contains(&"gossip"), "{isolated:#}");
}

#[test]
fn message_workload_runs_over_http_and_over_stdio_next_to_a_server() {
    let env = require!(set_up());
    let store = "
        [[process]]
        name = 'store'
        on = ['db']
        command = ['python3', 'store.py']
        ports = 1";
    let over_http = format!(
        "transport = 'http'

        [options]
        time_limit = 3
        rate = 20
        nodes = ['db']

        {store}"
    );
    let over_stdio = format!(
        "[options]
        time_limit = 3
        rate = 20
        nodes = ['db', 'a', 'b']

        {store}

        [[process]]
        name = 'node'
        on = ['a', 'b']
        command = ['python3', 'store.py', 'relay']"
    );
    let kill = "
        [[fault]]
        kind = 'kill'
        node = 'db'
        at = 2
        for = 0.2";

    for tables in [over_http, over_stdio] {
        let scenario = format!("workload = 'g-counter'\n{tables}");
        let verdict = run(&env, &scenario, "");
        assert_checks_pass(&verdict);

        // The store keeps its total in memory.
        let verdict = run(&env, &format!("{scenario}{kill}"), "");
        assert!(failed_checks(&verdict).contains(&"counter"), "{verdict:#}");
    }
}

#[test]
fn http_workload_runs_through_an_adapter() {
    let env = require!(set_up());
    let scenario = "
        workload = 'quorum-kv'

        [options]
        node_count = 3
        time_limit = 2

        [[process]]
        name = 'replica'
        command = ['splitbrain', 'node', 'quorum-kv']
        listen = [80]

        [adapter]
        command = ['python3', 'http_adapter.py', '{address}']

        [[fault]]
        kind = 'isolate'
        node = 'n0'
        at = 0.5";

    let verdict = run(&env, scenario, "");
    assert_checks_pass(&verdict);

    let with_bug = scenario.replace("'quorum-kv']", "'quorum-kv', '--bug', 'read-one']");
    let verdict = run(&env, &with_bug, "");
    assert_eq!(failed_checks(&verdict), ["consistency"], "{verdict:#}");
}

#[test]
fn restarts_before_a_process_is_ready_end_at_its_timeout() {
    let env = require!(set_up());
    let process = "
        [options]
        init_timeout = 3000
        node_count = 1

        [[process]]
        name = 'a'
        command = ['false']
        on_exit = 'restart'
    ";

    for scenario in [
        format!("workload = 'echo'\n{process}"),
        format!("workload = 'quorum-kv'\n{process}ports = 1\n"),
    ] {
        let verdict = run(&env, &scenario, "--wall-limit 60");

        assert_eq!(verdict["verdict"], "invalid", "{verdict:#}");
        assert_eq!(verdict["nodes"][0]["starts"], 4, "{verdict:#}");
    }
}
