//! Tests the defenses against untrusted programs: the sandbox, the side-channel check, and the
//! prompt before replaying a run that another user recorded.

use serde_json::Value;
use support::host::{self, Feature};
use support::test_env::TestEnv;
use support::{Skip, require, sample};

use crate::scenarios::fixture::find_check;

const FIXTURES_DIR: &str = "$FIXTURES/sandbox";
const SHORT_RUN_FLAGS: &str = "--node-count 3 --time-limit 2 --rate 40 --seed 1";

/// Creates a test environment and compiles `./container`, a wrapper that runs a command with the
/// restrictions of a container. Skips the test if this machine has no full sandbox.
fn sandboxed_env() -> Result<TestEnv, Skip> {
    let env = TestEnv::with_tools(&["cc"])?;
    host::full_sandbox()?;

    env.assert_prints(
        "env PATH= $(command -v splitbrain) doctor",
        0,
        "full (not isolated",
    );
    env.assert_succeeds("cc -o container $FIXTURES/container.c");
    Ok(env)
}

#[test]
fn every_escape_attempt_is_blocked_or_reported() {
    let env = require!(sandboxed_env());
    require!(host::root());
    require!(host::unprivileged_sandbox());
    require!(host::feature(Feature::LandlockForSignals));
    require!(host::program("/usr/bin/python3"));

    env.assert_succeeds(&format!("python3 -B {FIXTURES_DIR}/table.py > table"));
    if std::env::var_os("UPDATE_DOCS").is_some() {
        env.assert_succeeds("cp table $ROOT/docs/reference/sandbox-tests.md");
    }

    // Compare only the columns for the full sandbox. The other columns vary from machine to
    // machine.
    let full_sandbox_columns = |file| env.stdout(&format!("cut -d '|' -f 1-4,8 {file}"));
    assert_eq!(
        full_sandbox_columns("table"),
        full_sandbox_columns("$ROOT/docs/reference/sandbox-tests.md"),
        "set UPDATE_DOCS=1 to regenerate the table"
    );
}

#[test]
fn sandbox_docs_hold_true() {
    let env = require!(sandboxed_env());

    env.check_doc_page("reference/sandbox.md");
    env.assert_prints(
        "./container splitbrain test -w echo --sandbox on --bin splitbrain -- node echo",
        78,
        "a full sandbox is not available on this machine (not isolated: file-metadata",
    );
}

/// Tests `home/code/node.py` with the interpreter `python`, and with `prefix` before the command.
/// Asserts that it passes, and returns the verdict.
fn assert_home_node_passes(env: &TestEnv, prefix: &str, python: &str) -> Value {
    let command = format!(
        "HOME=$PWD/home {prefix} splitbrain test --format json -w g-set {SHORT_RUN_FLAGS} \
         --nemesis kill --bin {python} -- home/code/node.py"
    );

    let run = env.assert_exits(&command, 0).json();

    assert_eq!(run["verdict"], "valid", "{command}: {}", run["summary"]);
    run
}

#[test]
fn sandbox_finds_home_packages_and_keeps_journal_hash() {
    let env = require!(sandboxed_env());
    env.write(
        "home/code/node.py",
        "import mine, os\nos.execvp('splitbrain', ['splitbrain', 'node', 'g-set'])",
    );
    let prepare = "export HOME=$PWD/home; python3 -m venv --without-pip home/venv
        mkdir -p $(python3 -m site --user-site)
        for dir in home/venv/lib/*/site-packages home/.local/lib/*/site-packages
        do touch $dir/mine.py; done";
    env.assert_succeeds(prepare);

    for python in ["python3", "home/venv/bin/python"] {
        let unsandboxed = assert_home_node_passes(&env, "SPLITBRAIN_SANDBOX=off", python);
        let sandboxed = assert_home_node_passes(&env, "", python);
        assert_home_node_passes(&env, "./container", python);

        assert_eq!(
            unsandboxed["journal_hash"], sandboxed["journal_hash"],
            "{python}"
        );
    }
}

#[test]
fn disguised_shared_file_is_detected_during_partition() {
    let env = require!(TestEnv::with_any_clock());

    for (workload, disguise) in [
        ("broadcast", "none"),
        ("broadcast", "notes"),
        ("broadcast", "late 100"),
        ("broadcast", "ring 50"),
        ("g-counter", "notes"),
        ("lww-kv", "beat 50"),
    ] {
        let run = env.run_json(&format!(
            "test -w {workload} {SHORT_RUN_FLAGS} --nemesis isolate --sandbox off \
             --bin {FIXTURES_DIR}/cheat.py -- {workload} {disguise}"
        ));

        let check = find_check(&run, "side-channel");
        assert_eq!(check["verdict"], "invalid", "{workload} {disguise}");
    }
}

#[test]
fn unusual_protocols_are_not_flagged_as_side_channels() {
    let env = require!(TestEnv::new());

    for style in ["leader", "mask", "packed", "early", "relay"] {
        for workload in sample::select(["broadcast", "g-counter"], 2) {
            let run = env.run_json(&format!(
                "test -w {workload} {SHORT_RUN_FLAGS} --timeout 100 \
                 --nemesis isolate,kill,pause,duplicate,reorder \
                 --bin {FIXTURES_DIR}/honest.py -- {workload} {style}"
            ));

            let check = find_check(&run, "side-channel");
            assert_eq!(check["verdict"], "valid", "{style}: {check}");
            assert_ne!(check["stats"]["values"], 0, "{style}: {check}");

            let recheck = env.run_json("check runs/latest");
            assert_eq!(find_check(&recheck, "side-channel"), check);
        }
    }
}

#[test]
fn replay_prompts_before_running_untrusted_program() {
    let env = require!(TestEnv::with_tools(&["script"]));
    env.run_shell(
        "XDG_STATE_HOME=$PWD/other splitbrain test -w echo --time-limit 1 --seed 1 --out theirs \
         --bin splitbrain -- node echo",
    );

    for (answer, exit) in [("", 2), ("y", 0)] {
        env.assert_prints(
            &format!("echo {answer} | script -qec 'splitbrain replay theirs' /dev/null"),
            exit,
            "node echo Run it?",
        );
    }
}
