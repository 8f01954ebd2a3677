//! Tests that the parts of a scenario combine: every transport with any workload, fault and check,
//! and nodes with different roles.

use serde_json::Value;
use support::test_env::TestEnv;

/// Returns an environment with a copy of `fixtures/scenarios`, if virtual time is available.
pub(crate) fn set_up() -> Option<TestEnv> {
    let env = TestEnv::new()?;
    env.assert_succeeds("cp -r $FIXTURES/scenarios/. .");
    Some(env)
}

/// Returns the names of the checks that did not pass.
pub(crate) fn failed_checks(verdict: &Value) -> Vec<&str> {
    let checks = verdict["checks"].as_array().expect("checks").iter();
    let failed = checks.filter(|check| check["verdict"] != "valid");
    failed.filter_map(|check| check["name"].as_str()).collect()
}

/// Runs the scenario `text`, and returns its verdict.
pub(crate) fn run(env: &TestEnv, text: &str, args: &str) -> Value {
    env.write("s.toml", &format!("[scenario]\nname = 's'\n{text}"));
    env.run_json(&format!("test s.toml --seed 1 {args}"))
}

#[test]
fn options_of_an_http_workload_apply() {
    let Some(env) = set_up() else { return };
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
    let Some(env) = set_up() else { return };
    env.assert_succeeds("sed 's/\"kill\"/\"pause\"/' overlap-kill.toml > overlap-pause.toml");
    for kind in ["kill", "pause"] {
        let verdict = env.run_json(&format!("test overlap-{kind}.toml --dir crash --seed 1"));
        assert_eq!(failed_checks(&verdict), ["the server responds"], "{kind}");
    }
}

#[test]
fn crash_after_the_last_response_costs_the_points() {
    let Some(env) = set_up() else { return };
    let item = "[[item]]\nid = 'serve'\nkind = 'run'\nscenario = 'crash.toml'\npoints = 10";
    env.write(
        "suite.toml",
        &format!("[suite]\nname = 's'\ntitle = 't'\n{item}"),
    );
    let grade = env.run_json("grade ./suite.toml --dir crash --seed 1");
    assert_eq!(failed_checks(&grade["items"][0]["runs"][0]), ["crash"]);
    assert_eq!(grade["points"], 0);
}

#[test]
fn clients_use_only_the_tier_that_serves_them() {
    let Some(env) = set_up() else { return };
    let verdict = run(
        &env,
        "workload = 'orders.toml'\n[options]\nnode_count = 2\ntime_limit = 1\n\
         [[process]]\nname = 'store'\non = ['n0']\ncommand = ['python3', '-m', 'http.server']\n\
         listen = [8000]\n\
         [[process]]\nname = 'api'\non = ['n1']\ncommand = ['python3', '-m', 'shop.api']\n\
         env = { PYTHONPATH = '{project}' }\n\
         [[client]]\nto = ['api']\n\
         [adapter]\ncommand = ['python3', 'adapter.py', '{address}']\n",
        "--without shipped",
    );
    assert_eq!(failed_checks(&verdict), [""; 0], "{verdict:#}");
    assert!(verdict["stats"]["ops"]["ok"].as_u64() > Some(5));
}

#[test]
fn stdio_nodes_take_scheduled_faults_and_final_checks() {
    let Some(env) = set_up() else { return };
    let scenario = "workload = 'g-set'\n\
                    [options]\nnodes = ['a', 'b', 'c']\ntime_limit = 2\nrecovery = 3\n\
                    [[check]]\nname = 'gossip'\ntraffic = [{ from = ['a'], to = ['b'] }]\n\
                    [[fault]]\nkind = 'cut'\nfrom = ['a', 'b']\nto = 'c'\n";
    let node = "--bin splitbrain -- node g-set";
    let healed = run(&env, &format!("{scenario}at_s = 0.5\n"), node);
    assert_eq!(failed_checks(&healed), [""; 0], "{healed:#}");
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
    let Some(env) = set_up() else { return };
    let store =
        "[[process]]\nname = 'store'\non = ['db']\ncommand = ['python3', 'store.py']\nports = 1\n";
    let options = "[options]\ntime_limit = 3\nrate = 20\nnodes = ['db'";
    let kill = "[[fault]]\nkind = 'kill'\nnode = 'db'\nat_s = 2\nfor_s = 0.2\n";
    let over_http = format!("transport = 'http'\n{options}]\n{store}");
    let over_stdio = format!(
        "{options}, 'a', 'b']\n{store}\
         [[process]]\nname = 'node'\non = ['a', 'b']\ncommand = ['python3', 'store.py', 'relay']\n"
    );
    for tables in [over_http, over_stdio] {
        let scenario = format!("workload = 'g-counter'\n{tables}");
        let verdict = run(&env, &scenario, "");
        assert_eq!(failed_checks(&verdict), [""; 0], "{verdict:#}");
        // The store keeps its total in memory.
        let verdict = run(&env, &format!("{scenario}{kill}"), "");
        assert!(failed_checks(&verdict).contains(&"counter"), "{verdict:#}");
    }
}

#[test]
fn http_workload_runs_through_an_adapter() {
    let Some(env) = set_up() else { return };
    let scenario = |bug: &str| {
        format!(
            "workload = 'quorum-kv'\n[options]\nnode_count = 3\ntime_limit = 2\n\
             [[process]]\nname = 'replica'\ncommand = ['splitbrain', 'node', 'quorum-kv'{bug}]\n\
             listen = [80]\n\
             [adapter]\ncommand = ['python3', 'http_adapter.py', '{{address}}']\n\
             [[fault]]\nkind = 'isolate'\nnode = 'n0'\nat_s = 0.5\n"
        )
    };
    let verdict = run(&env, &scenario(""), "");
    assert_eq!(failed_checks(&verdict), [""; 0], "{verdict:#}");
    let verdict = run(&env, &scenario(", '--bug', 'read-one'"), "");
    assert_eq!(failed_checks(&verdict), ["consistency"], "{verdict:#}");
}

#[test]
fn restarts_before_a_process_is_ready_end_at_its_timeout() {
    let Some(env) = set_up() else { return };
    let process = "[options]\ninit_timeout = 3000\nnode_count = 1\n\
                   [[process]]\nname = 'a'\ncommand = ['false']\non_exit = 'restart'\n";
    for scenario in [
        format!("workload = 'echo'\n{process}"),
        format!("workload = 'quorum-kv'\n{process}ports = 1\n"),
    ] {
        let verdict = run(&env, &scenario, "--wall-limit 60");
        assert_eq!(verdict["verdict"], "invalid", "{verdict:#}");
        assert_eq!(verdict["nodes"][0]["starts"], 4, "{verdict:#}");
    }
}
