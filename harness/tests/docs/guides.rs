//! Runs the commands in the README, the tutorials and the guides, and compares their output.

use support::test_env::TestEnv;
use support::{host, require};

use crate::reports::html::Server;
use crate::workloads::collect_failures;

#[test]
fn readme_holds_true() {
    let env = require!(TestEnv::with_tools(&["redis-server"]));
    env.assert_succeeds("cp -r $ROOT/examples .");
    env.check_doc_page("../README.md");
}

#[test]
fn debugging_guide_holds_true() {
    let env = require!(TestEnv::new());
    env.assert_succeeds("cp -r $ROOT/examples .");
    env.check_doc_page("guides/debug-a-failure.md");
}

/// Runs the installation step of the action, with stubs for `gh` and `cargo`.
#[test]
fn action_installs_the_commit_that_it_is_pinned_to() {
    let env = require!(TestEnv::with_any_clock());
    let stubs = r#"
        command() { false; }
        cargo() { echo built > runner/bin/splitbrain; }
        gh() {
            case "$*" in
            *"commits/$TAG "* | *"commits/aaaa "*) echo aaaa ;;
            *"commits/bbbb "*) echo bbbb ;;
            "release download $TAG "*) cd runner; echo released > splitbrain; tar -cz splitbrain ;;
            *) false ;;
            esac
        }
        GITHUB_ACTION_PATH=$ROOT GITHUB_PATH=path RUNNER_TEMP=runner
    "#;
    env.write("install.sh", stubs);
    env.assert_succeeds("sed -n '/command -v/,/GITHUB_PATH/p' $ROOT/action.yml >> install.sh");

    let tag = concat!("v", env!("CARGO_PKG_VERSION"));
    for (pin, expected) in [(tag, "released"), ("bbbb", "built"), ("aaaa", "released")] {
        env.assert_succeeds(&format!("TAG={tag} REF={pin} bash -eo pipefail install.sh"));
        assert_eq!(
            env.stdout("cat $(tail -n 1 path)/splitbrain").trim(),
            expected
        );
    }
}

#[test]
fn counter_tutorial_holds_true() {
    let env = require!(TestEnv::new());
    env.check_doc_page("guides/first-node.md");
}

/// The tutorial ends with a complete Raft implementation, which must pass under faults.
#[test]
fn raft_tutorial_holds_true() {
    let env = require!(TestEnv::with_exact_replay());
    env.check_doc_page("guides/build-raft.md");

    let args = "-w raft --time-limit 8 --nemesis-interval 1 --timeout 1000 \
                --nemesis partition,kill,duplicate,reorder --bin python3 -- raft.py";
    assert_eq!(collect_failures(&env, args), [""; 0]);
}

#[test]
fn teacher_docs_hold_true() {
    let env = require!(TestEnv::new());
    env.assert_succeeds("cp -r $ROOT/examples .");
    for page in [
        "reference/how-it-works.md",
        "guides/write-an-exercise.md",
        "reference/suites.md",
        "reference/workload-files.md",
    ] {
        env.check_doc_page(page);
    }
}

#[test]
fn campaign_and_results_docs_hold_true() {
    for page in ["guides/campaigns.md", "guides/results-and-ci.md"] {
        let env = require!(TestEnv::new()).with_own_cache();
        env.check_doc_page(page);
    }
}

#[test]
fn maelstrom_guide_holds_true() {
    let env = require!(TestEnv::new());
    env.check_doc_page("guides/write-a-node.md");
}

#[test]
fn server_guide_holds_true() {
    let env = require!(TestEnv::with_tools(&["redis-server"]));
    env.assert_succeeds("cp -r $ROOT/examples .");
    env.check_doc_page("guides/test-a-server.md");
}

#[test]
fn history_guide_holds_true() {
    require!(host::exact_replay());
    let env = require!(TestEnv::with_tools(&["go", "pytest-3"]));
    env.check_doc_page("guides/check-a-history.md");

    assert_custom_model_is_used(&env);
    assert_recorders_find_bugs(&env);
}

fn assert_recorders_find_bugs(env: &TestEnv) {
    env.assert_succeeds("sed -i 's/import Queue/import LifoQueue as Queue/' test_containers.py");
    env.assert_prints("python3 -m pytest -q test_containers.py", 1, "FAIL: ");
    env.assert_succeeds("sed -i 's/Store(key, value)/Store(key, -1)/' map_test.go");
    env.assert_prints("go test history_test.go map_test.go", 1, "not linearizable");
}

fn assert_custom_model_is_used(env: &TestEnv) {
    // The guide leaves a workload, a model and a node that is correct only on its own.
    let run = env.run_json("test -w ./auction.toml --bin ./node.py --node-count 2 --seed 1");
    assert_eq!(run["verdict"], "invalid");
    assert_eq!(env.run_json("check runs/latest")["checks"], run["checks"]);
    env.assert_prints(
        "cd runs; splitbrain replay latest",
        0,
        "The replay is identical",
    );

    // Another user does not run the model that a stranger's run names.
    let output = env
        .assert_exits("XDG_STATE_HOME=$PWD/other splitbrain check runs/latest", 3)
        .stdout;
    assert!(output.contains("was not started"), "{output}");

    // A foreign run cannot even select a model that this user has approved.
    env.assert_succeeds("echo '# edited' >> runs/latest/workload.toml");
    let output = env.assert_exits("splitbrain check runs/latest", 3).stdout;
    assert!(output.contains("was not started"), "{output}");

    // No other command that reads a foreign run starts its model.
    env.write("model.py", "#!/bin/sh\ntouch \"${0%/*}/started\"");
    env.assert_succeeds("mkdir received && cp -r runs/latest/. received/run");
    env.assert_succeeds("splitbrain log received/run && splitbrain report received/run");
    env.assert_succeeds("splitbrain list runs received && rm received/run/report.html");
    let page = Server::start(env, "received").get("/run/report.html");
    assert!(page.contains("auction"), "{page}");
    assert!(!env.file_path("started").exists());

    env.assert_exits("splitbrain check bids.jsonl --model ./model.py", 3);
    assert!(env.file_path("started").exists());

    let crashes_after_init = r#"#!/usr/bin/env python3
input()
print('{"state": 0}', flush=True)
input()
1 / 0"#;
    env.write("model.py", crashes_after_init);
    let run = env.run_json("test -w ./auction.toml --bin ./node.py --seed 1");
    assert_eq!(run["verdict"], "unknown", "{run}");
}
