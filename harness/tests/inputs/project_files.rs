//! Tests that every command sees the same files of a project.

use support::require;

use crate::evidence::lookalikes::{TEST_ECHO, set_up};

/// Files whose names resemble results and clutter.
const AWKWARD_FILES: &str = "runs/data runs/echo/data store/latest venv/data target/debug/data \
    data/results.jsonl data/grade.json data/plan.json data/class.json data/jepsen.log";

/// Crashes unless each of the files in `NAMES` is both listed and readable.
const READ_FILES: &str = "
from pathlib import Path
root = Path(__file__).parents[1]
listed = set(root.rglob('*'))
for name in NAMES.split():
    assert root / name in listed and (root / name).read_text() == '{}', name
";

#[test]
fn failing_test_in_a_directory_named_runs_is_found() {
    let env = require!(set_up("runs-tests"));

    env.assert_prints(
        "splitbrain test --seed 1 -- python3 -m unittest",
        1,
        "tests.runs.test_runs.Runs.test_cancel_run",
    );
}

#[test]
fn awkward_names_pass_through_every_command() {
    let env = require!(set_up("runs-package"));
    for name in AWKWARD_FILES.split(' ') {
        env.write(&format!("class/ada/{name}"), "{}");
    }
    env.write(
        "class/ada/store/__init__.py",
        &format!("NAMES = '{AWKWARD_FILES}'{READ_FILES}"),
    );
    env.write("c.toml", &campaign("class/ada"));

    // These commands store their results among the project's own files in `runs`.
    for command in [
        &format!("{TEST_ECHO} --bin ."),
        "test --seed 1 -- python3 -c 'import store'",
        "replay runs/echo/*-1",
        "grade ../../suite.toml --bin . -j1",
    ] {
        env.assert_succeeds(&format!("cd class/ada && splitbrain {command}"));
    }

    env.assert_succeeds("tar czf class/bob.tgz -C class ada");
    let class = env.run_json("grade suite.toml --all class --out grades");
    for index in 0..2 {
        assert_eq!(
            class["submissions"][index]["grade"]["points"], 10,
            "{class:#}"
        );
    }
    env.assert_succeeds(&format!("splitbrain {TEST_ECHO} --bin class/bob.tgz"));
    env.assert_succeeds("splitbrain campaign c.toml");
}

#[test]
fn name_of_a_local_and_an_installed_program_is_refused() {
    let env = require!(set_up("bin-name"));
    env.write("c.toml", &campaign("echo"));

    for command in [
        &format!("{TEST_ECHO} --bin echo"),
        "grade counter --bin echo",
        "campaign c.toml",
    ] {
        env.assert_prints(&format!("splitbrain {command} 2>&1"), 2, "Write ./echo");
    }
    env.assert_succeeds(&format!("splitbrain {TEST_ECHO} --bin ./echo"));
}

/// Returns a campaign with one run of the echo node `bin`.
fn campaign(bin: &str) -> String {
    format!(
        "campaign = {{ name = 'c', seeds = 1 }}
program = [{{ name = 'p', bin = '{bin}' }}]
run = [{{ workload = 'echo', node_count = 1, time_limit = 1, rate = 10 }}]"
    )
}
