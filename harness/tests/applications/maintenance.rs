//! The faults of everyday operation.

use support::require;
use support::test_env::TestEnv;

use super::set_up;

const LOG: &str = "splitbrain log run";

/// Runs the scenario with a `[[fault]]` that has these keys.
fn run_with_fault(env: &TestEnv, keys: &str) {
    let scenario = env.stdout("cat app.toml");
    env.write(
        "s.toml",
        &format!("fault = [{{ at = 1, {keys} }}]\n{scenario}"),
    );
    env.assert_prints(
        "splitbrain test s.toml --seed 1 --verify --out run",
        0,
        "PASS",
    );
}

#[test]
fn restart_waits_for_the_exit() {
    let env = require!(set_up("maintenance"));

    run_with_fault(&env, "kind = 'restart', node = 'n0'");

    env.assert_prints(
        LOG,
        0,
        "n0 received SIGTERM
        4.5...n0 exited with exit code 3
        old starts with ['config', 'data', 'saved']",
    );
}

#[test]
fn restart_kills_after_the_grace_period() {
    let env = require!(set_up("maintenance"));
    env.assert_succeeds("sed -i s/1.5/99/ app.toml");

    run_with_fault(&env, "kind = 'restart', node = 'n0'");

    env.assert_prints(
        LOG,
        0,
        "13.0...n0 killed\nold starts with ['config', 'data']",
    );
}

#[test]
fn upgrade_restarts_one_node_at_a_time() {
    let env = require!(set_up("maintenance"));

    run_with_fault(&env, "kind = 'upgrade', node = 'all'");

    env.assert_prints(
        LOG,
        0,
        "n0 received SIGTERM
        new starts with ['config', 'data', 'saved']
        n0 ready
        n1 received SIGTERM
        new starts with ['config', 'data', 'saved']
        n1 ready",
    );
}

#[test]
fn wipe_keeps_only_the_initial_files() {
    let env = require!(set_up("maintenance"));

    run_with_fault(&env, "kind = 'wipe', node = 'n0'");

    env.assert_prints(LOG, 0, "n0 killed\nold starts with ['config']");
}

#[test]
fn faults_that_cannot_apply_are_refused() {
    let env = require!(set_up("maintenance"));
    env.assert_succeeds("sed -i 's/^upgrade.*/dir = \".\"/' app.toml");
    env.assert_succeeds("cp -r $FIXTURES/applications/hung-test .");

    for (arguments, reason) in [
        ("app.toml --nemesis upgrade", "n0 has no new version"),
        (
            "app.toml --nemesis wipe",
            "needs a node with its own directory",
        ),
        (
            "app.toml --nemesis pause --nemesis-target client",
            "needs an adapter or a test",
        ),
        (
            "app.toml --nemesis loss --option nemesis_after=sync",
            "no fault that can wait for an event",
        ),
        (
            "hung-test/app.toml --nemesis restart",
            "applies only to background processes",
        ),
    ] {
        env.assert_prints(&format!("splitbrain test {arguments}"), 2, reason);
    }
}

#[test]
fn upgrade_happens_even_after_a_short_test() {
    let env = require!(set_up("maintenance"));
    env.write(
        "app.toml",
        "scenario.name = 's'
        process = [
            { name = 'server', command = ['sleep', '99'], upgrade = ['false'] },
            { name = 't', phase = 'test', command = ['sleep', '1'] },
        ]",
    );

    env.assert_prints(
        "splitbrain test app.toml --nemesis upgrade --seed 1",
        1,
        "server exited",
    );
}
