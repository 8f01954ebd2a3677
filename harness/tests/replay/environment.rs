//! Checks that a replay is independent of the shell that starts it, and that it reports a changed
//! program.

use serde_json::Value;
use support::test_env::{ECHO_ARGS, NODES_DIR, TestEnv};

fn read_json(env: &TestEnv, name: &str) -> Value {
    serde_json::from_slice(&std::fs::read(env.file_path(name)).expect("a file")).expect("JSON")
}

/// Runs a shell command and returns its exit code and the first line of its stdout.
fn status_and_first_line(env: &TestEnv, line: &str) -> (Option<i32>, String) {
    let output = env.run_shell(line);
    let text = &output.stdout;
    let first = text.lines().next().unwrap_or_default();
    (output.exit_code, first.to_owned())
}

#[test]
fn replay_uses_recorded_environment_without_storing_secrets() {
    let Some(env) = TestEnv::new() else { return };
    env.run_shell(&format!(
        "TOKEN=hunter2 UNUSED=hunter2 splitbrain {ECHO_ARGS} --env TOKEN --out run --bin python3 -- \
         {NODES_DIR}/echo_after.py 'os.environ[\"TOKEN\"]'"
    ));
    assert_eq!(read_json(&env, "run/verdict.json")["verdict"], "valid");
    assert_eq!(env.assert_exits("grep -rl hunter2 run", 1).stdout, "");
    env.write("more/python3", "#!/bin/sh\nexit 1\n");
    let replay = "TOKEN=hunter2 PATH=$PWD/more:$PATH PYTHONHOME=/none splitbrain replay run";
    let (code, first) = status_and_first_line(&env, &format!("{replay} --out again"));
    assert_eq!(code, Some(0), "{first}");
    assert_eq!(env.assert_exits("grep -rl hunter2 again", 1).stdout, "");

    let mut environment = read_json(&env, "run/environment.json");
    environment["variables"]["PYTHONPATH"] = "/tampered".into();
    env.write("run/environment.json", &environment.to_string());
    assert_eq!(
        status_and_first_line(&env, replay).0,
        Some(2),
        "tampering must invalidate the MAC of the environment"
    );
}

#[test]
fn node_directory_is_stable_across_concurrent_runs() {
    let Some(env) = TestEnv::new() else { return };
    env.run_json(&format!(
        "{ECHO_ARGS} --out first --bin {NODES_DIR}/tells-its-directory.py"
    ));
    let both = "splitbrain replay first --out a & splitbrain replay first --out b && wait $!";
    let (code, first) = status_and_first_line(&env, both);
    assert_eq!(code, Some(0), "{first}");
}

#[test]
fn replay_records_overridden_program() {
    let Some(env) = TestEnv::new() else { return };
    for name in ["node.sh", "copy.sh"] {
        env.write(name, "#!/bin/sh\nexec splitbrain node echo\n");
    }
    env.run_json(&format!("{ECHO_ARGS} --out run --bin ./node.sh"));
    let (code, first) =
        status_and_first_line(&env, "splitbrain replay run --bin ./copy.sh --out again");
    assert_eq!(code, Some(0), "{first}");
    assert_eq!(read_json(&env, "again/verdict.json")["bin"][0], "./copy.sh");
    assert_eq!(env.assert_exits("grep -rl node.sh again", 1).stdout, "");
    let (code, first) = status_and_first_line(&env, "rm node.sh; splitbrain replay again");
    assert_eq!(code, Some(0), "{first}");
}

#[test]
fn replay_of_changed_program_reports_whether_failure_is_fixed() {
    let Some(env) = TestEnv::new() else { return };
    env.write("node.sh", "#!/bin/sh\nexit 1\n");
    env.run_json(&format!("{ECHO_ARGS} --out run --bin ./node.sh"));
    let changes = [
        "exit 1 # a comment",
        "echo junk; exec splitbrain node echo",
        "exec splitbrain node echo",
    ];
    let outcomes = changes.map(|script| {
        env.write("node.sh", &format!("#!/bin/sh\n{script}\n"));
        let (code, first) = status_and_first_line(&env, "splitbrain replay run");
        format!("exit {}: {first}", code.expect("an exit code"))
    });
    insta::assert_snapshot!(outcomes.join("\n"), @r"
    exit 1: The program changed since the run, and the failure is still there.
    exit 1: The program changed since the run, and the replay fails in a different way.
    exit 0: The program changed since the run, and the failure is gone: the replay passes.
    ");
}
