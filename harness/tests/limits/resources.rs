//! Tests resource limits of the machine and the harness, and node shutdown at the end of a run.

use serde_json::Value;
use support::test_env::{ECHO_ARGS, NODES_DIR, TestEnv};

/// Runs the shell command `setup` and then `splitbrain`. Returns the JSON output, if there is any.
fn run_with_setup(env: &TestEnv, setup: &str, args: &str) -> Option<Value> {
    let args = args.replacen(' ', " --format json ", 1);
    serde_json::from_str(&env.run_shell(&format!("{setup}; splitbrain {args}")).stdout).ok()
}

#[test]
fn low_fd_limit_does_not_fail_program() {
    let Some(env) = TestEnv::new() else { return };
    let node = "--bin splitbrain -- node echo";
    for setup in ["ulimit -Sn 256", "ulimit -n 256"] {
        let run = run_with_setup(&env, setup, &format!("{ECHO_ARGS} {node}")).expect("a document");
        assert_eq!(run["verdict"], "valid", "{setup}: {}", run["summary"]);
    }
    for time in ["virtual", "real"] {
        let args = format!("test -w echo --node-count 12 --time-limit 1 --time {time} {node}");
        let run = run_with_setup(&env, "ulimit -n 48", &args).expect("a document");
        assert_eq!(run["verdict"], "unknown", "{time}: {}", run["summary"]);
        assert!(run["limit"].is_string(), "{run}");
    }
}

#[test]
fn full_disk_gives_unknown_verdict() {
    let Some(env) = TestEnv::new() else { return };
    let mount = "mkdir -p small && mount -t tmpfs -o size=1m none small";
    if !env
        .run_shell(&format!("unshare -rm sh -c '{mount}'"))
        .is_success()
    {
        return support::skip::report("cannot mount a small file system");
    }
    env.write(
        "node.sh",
        "#!/bin/sh\nhead -c 2000000 /dev/zero >data && exec splitbrain node echo",
    );
    let test =
        format!("splitbrain {ECHO_ARGS} --format json --time real --out small/run --bin ./node.sh");
    let text = env
        .run_shell(&format!("unshare -rm sh -c '{mount} && {test}'"))
        .stdout;
    let run: Value = serde_json::from_str(&text).expect("a document");
    assert_eq!(run["verdict"], "unknown", "{run}");
}

#[test]
fn services_have_a_memory_budget() {
    let Some(env) = TestEnv::new() else { return };
    let args = format!(
        "test -w echo --node-count 1 --time-limit 10 --seed 1 --memory-limit 200 \
         --bin {NODES_DIR}/service_keys.py"
    );
    let run = run_with_setup(&env, "ulimit -v 2000000", &args).expect("a document");
    assert_eq!(run["verdict"], "unknown", "{}", run["summary"]);
    assert!(run["limit"].is_string(), "{run}");
}

#[test]
fn nodes_can_write_files_when_stdin_is_closed() {
    let Some(env) = TestEnv::new() else { return };
    for time in ["virtual", "real"] {
        let program = format!("{NODES_DIR}/writes-at-the-end.py");
        let run = env.run_json(&format!(
            "{ECHO_ARGS} --time {time} --out {time} --bin {program}"
        ));
        assert_eq!(run["verdict"], "valid", "{}", run["summary"]);
        assert!(
            env.file_path(&format!("{time}/nodes/n0/profile.txt"))
                .exists()
        );
    }
}

#[test]
fn grace_period_is_bounded_and_does_not_affect_verdict() {
    let Some(env) = TestEnv::with_exact_replay() else {
        return;
    };
    for shutdown_code in [
        "echo junk; echo error >&2; exit 3",
        "while :; do :; done",
        "sleep 1000",
    ] {
        env.write(
            "node.sh",
            &format!("#!/bin/sh\nsplitbrain node echo\n{shutdown_code}\n"),
        );
        for (time, level) in [("virtual", "exact"), ("real", "real")] {
            let run = env.run_json(&format!("{ECHO_ARGS} --time {time} --bin ./node.sh"));
            assert_eq!(
                run["verdict"], "valid",
                "{shutdown_code}: {}",
                run["summary"]
            );
            assert_eq!(
                run["level"], level,
                "{shutdown_code}: {}",
                run["level_reasons"]
            );
            assert!(run["nodes"][0]["exit"].is_null(), "{shutdown_code}: {run}");
        }
    }
}

#[test]
fn grading_waits_out_endless_loop_only_once() {
    let Some(env) = TestEnv::new() else { return };
    let item = |id: &str, nodes: u32| {
        format!(
            "[[item]]\nid = '{id}'\ntitle = '{id}'\nkind = 'run'\nworkload = 'echo'\n\
             node_count = {nodes}\ntime_limit = 1\ntimeout = 2000\nrate = 50\nseeds = 3\n"
        )
    };
    let items = [item("first", 3), item("second", 3), item("spared", 1)].concat();
    env.write(
        "suite.toml",
        &format!("[suite]\nname = 'loops'\ntitle = 'Loops'\n{items}"),
    );
    let grade = env.run_json(&format!(
        "grade ./suite.toml --seed 1 --bin {NODES_DIR}/echo_after.py -- pass \
         'while m[\"dest\"] != \"n0\": pass'"
    ));
    for (item, seconds) in [(0, "2 s"), (1, "0.3 s")] {
        let runs = grade["items"][item]["runs"].as_array().expect("runs");
        assert_eq!(runs.len(), 1, "the other seeds are skipped");
        let summary = runs[0]["summary"].as_str().expect("a summary");
        assert!(summary.contains(seconds), "{summary}");
    }
    assert_eq!(grade["items"][2]["verdict"], "valid", "{grade}");
}
