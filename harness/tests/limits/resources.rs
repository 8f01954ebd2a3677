//! Tests resource limits of the machine and the harness, and node shutdown at the end of a run.

use serde_json::Value;
use support::test_env::{ECHO_ARGS, NODES_DIR, TestEnv};
use support::{Skip, require};

/// Runs the shell command `setup` and then `splitbrain`. Returns the JSON output.
fn run_with_setup(env: &TestEnv, setup: &str, args: &str) -> Value {
    let (subcommand, flags) = args.split_once(' ').expect("a subcommand with flags");
    let command = format!("{setup}; splitbrain {subcommand} --format json {flags}");
    env.run_shell(&command).json()
}

#[test]
fn low_fd_limit_does_not_fail_program() {
    let env = require!(TestEnv::new());
    let node = "--bin splitbrain -- node echo";

    for setup in ["ulimit -Sn 256", "ulimit -n 256"] {
        let run = run_with_setup(&env, setup, &format!("{ECHO_ARGS} {node}"));
        assert_eq!(run["verdict"], "valid", "{setup}: {}", run["summary"]);
    }

    for time in ["virtual", "real"] {
        let args =
            format!("test -w echo --node-count 12 --time-limit 1 --seed 1 --time {time} {node}");
        let run = run_with_setup(&env, "ulimit -n 48", &args);
        assert_eq!(run["verdict"], "unknown", "{time}: {}", run["summary"]);
        assert!(run["stop_reason"]["message"].is_string(), "{run}");
    }
}

#[test]
fn full_disk_gives_unknown_verdict() {
    let env = require!(TestEnv::new());
    // Only this mount namespace sees the small disk under the nodes' working directories.
    let mount = "dir=/tmp/splitbrain-$(id -u); mkdir -p -m 700 $dir \
                 && mount -t tmpfs -o size=1m,mode=700 none $dir";
    let unshare = "unshare --map-current-user --keep-caps --mount sh -c";
    let probe = env.run_shell(&format!("{unshare} '{mount}'"));
    require!(Skip::unless(
        probe.is_success(),
        "it needs to mount a file system"
    ));
    env.write(
        "node.sh",
        "#!/bin/sh\nhead -c 2000000 /dev/zero >data && exec splitbrain node echo",
    );
    let test = format!("splitbrain {ECHO_ARGS} --format json --time real --bin ./node.sh");

    let run = env
        .run_shell(&format!("{unshare} '{mount} && {test}'"))
        .json();

    assert_eq!(run["verdict"], "unknown", "{run}");
}

#[test]
fn services_have_a_memory_budget() {
    let env = require!(TestEnv::new());
    let args = format!(
        "test -w echo --node-count 1 --time-limit 10 --seed 1 --memory-limit 200 \
         --bin {NODES_DIR}/service_keys.py"
    );

    let run = run_with_setup(&env, "ulimit -v 2000000", &args);

    assert_eq!(run["verdict"], "unknown", "{}", run["summary"]);
    assert!(run["stop_reason"]["message"].is_string(), "{run}");
}

#[test]
fn nodes_can_write_files_when_stdin_is_closed() {
    let env = require!(TestEnv::new());

    for time in ["virtual", "real"] {
        let program = format!("{NODES_DIR}/writes-at-the-end.py");
        let run = env.run_json(&format!(
            "{ECHO_ARGS} --time {time} --out {time} --bin {program}"
        ));

        assert_eq!(run["verdict"], "valid", "{}", run["summary"]);
        let profile = env.file_path(&format!("{time}/nodes/n0/profile.txt.saved"));
        assert!(profile.exists());
    }
}

#[test]
fn grace_period_is_bounded_and_does_not_affect_verdict() {
    let env = require!(TestEnv::with_exact_replay());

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
                run["determinism"], level,
                "{shutdown_code}: {}",
                run["determinism_reasons"]
            );
            assert!(run["nodes"][0]["exit"].is_null(), "{shutdown_code}: {run}");
        }
    }
}

#[test]
fn grading_waits_out_endless_loop_only_once() {
    let env = require!(TestEnv::new());
    let mut suite = "[suite]\nname = 'loops'\ntitle = 'Loops'\n".to_owned();
    for (id, node_count) in [("first", 3), ("second", 2), ("spared", 1)] {
        suite += &format!(
            "[[item]]
            id = '{id}'
            title = '{id}'
            kind = 'run'
            workload = 'echo'
            node_count = {node_count}
            time_limit = 1
            timeout = 2000
            rate = 50
            seeds = 3
            "
        );
    }
    env.write("suite.toml", &suite);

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
