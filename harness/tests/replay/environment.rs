//! Checks that a replay is independent of the shell that starts it, and that it reports a changed
//! program.

use serde_json::Value;
use support::require;
use support::test_env::{ECHO_ARGS, NODES_DIR, TestEnv};

fn read_json(env: &TestEnv, name: &str) -> Value {
    super::read_json(&env.file_path(name))
}

#[test]
fn replay_uses_recorded_environment_without_storing_secrets() {
    let env = require!(TestEnv::new());

    env.run_shell(&format!(
        "TOKEN=hunter2 UNUSED=hunter2 splitbrain {ECHO_ARGS} --env TOKEN --out run \
         --bin python3 -- {NODES_DIR}/echo_after.py 'os.environ[\"TOKEN\"]'"
    ));
    assert_eq!(read_json(&env, "run/verdict.json")["verdict"], "valid");
    assert_eq!(env.assert_exits("grep -rl hunter2 run", 1).stdout, "");

    env.write("more/python3", "#!/bin/sh\nexit 1\n");
    let replay = "TOKEN=hunter2 PATH=$PWD/more:$PATH PYTHONHOME=/none splitbrain replay run";
    env.assert_succeeds(&format!("{replay} --out again"));
    assert_eq!(env.assert_exits("grep -rl hunter2 again", 1).stdout, "");

    let mut environment = read_json(&env, "run/environment.json");
    environment["variables"]["PYTHONPATH"] = "/tampered".into();
    env.write("run/environment.json", &environment.to_string());
    assert_eq!(
        env.run_shell(replay).exit_code,
        Some(2),
        "tampering must invalidate the MAC of the environment"
    );
}

#[test]
fn node_directory_is_stable_across_concurrent_runs() {
    let env = require!(TestEnv::new());
    env.run_json(&format!(
        "{ECHO_ARGS} --out first --bin {NODES_DIR}/tells-its-directory.py"
    ));

    let both = "splitbrain replay first --out a & splitbrain replay first --out b && wait $!";
    env.assert_succeeds(both);
}

#[test]
fn replay_records_overridden_program() {
    let env = require!(TestEnv::new());
    for name in ["node.sh", "copy.sh"] {
        env.write(name, "#!/bin/sh\nexec splitbrain node echo\n");
    }
    env.run_json(&format!("{ECHO_ARGS} --out run --bin ./node.sh"));

    env.assert_succeeds("splitbrain replay run --bin ./copy.sh --out again");

    assert_eq!(read_json(&env, "again/verdict.json")["bin"][0], "./copy.sh");
    assert_eq!(env.assert_exits("grep -rl node.sh again", 1).stdout, "");

    env.assert_succeeds("rm node.sh; splitbrain replay again");
}

#[test]
fn replay_of_changed_program_reports_whether_failure_is_fixed() {
    let env = require!(TestEnv::new());
    env.write("node.sh", "#!/bin/sh\nexit 1\n");
    env.run_json(&format!("{ECHO_ARGS} --out run --bin ./node.sh"));
    let changes = [
        "exit 1 # a comment",
        "echo junk; exec splitbrain node echo",
        "exec splitbrain node echo",
    ];

    let mut outcomes = Vec::new();
    for script in changes {
        env.write("node.sh", &format!("#!/bin/sh\n{script}\n"));
        let output = env.run_shell("splitbrain replay run");
        let exit_code = output.exit_code.expect("an exit code");
        let first_line = output.stdout.lines().next().unwrap_or_default();
        outcomes.push(format!("exit {exit_code}: {first_line}"));
    }

    insta::assert_snapshot!(outcomes.join("\n"), @r"
    exit 1: The program changed since the run, and the failure is still there.
    exit 1: The program changed since the run, and the replay fails in a different way.
    exit 0: The program changed since the run, and the failure is gone: the replay passes.
    ");
}
