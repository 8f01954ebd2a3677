//! Tests that runs are identical only if their programs printed the same.

use support::test_env::TestEnv;
use support::{Skip, require};

const TEST: &str = "splitbrain test app.toml --seed 1 --out runs/1";

/// Creates a scenario whose only process runs the shell `script`.
fn scenario_with(script: &str) -> Result<TestEnv, Skip> {
    let env = TestEnv::with_exact_replay()?;
    env.write(
        "app.toml",
        "scenario = { name = 'app' }
        process = [{ name = 'job', phase = 'test', command = ['sh', 'job.sh'] }]",
    );
    env.write("job.sh", script);
    Ok(env)
}

#[test]
fn different_output_is_unknown() {
    for (descriptor, log) in [(1, "stdout.log"), (2, "stderr.log")] {
        // Each run prints the size of a file that it extends, but never reads.
        let script = format!("exec >&{descriptor}; echo same; echo >>$0.n; stat -c %s $0.n");
        let env = require!(scenario_with(&script));

        env.assert_prints(
            &format!("{TEST} --sandbox off --verify --format json"),
            3,
            &format!("line 2 of ...{log} was `1` in the first run and `2` in the second"),
        );
        env.assert_prints(
            "splitbrain replay runs/1 --sandbox off",
            3,
            &format!("line 2 of ...{log} was `1` in the first run and `3` in the second"),
        );
    }
}

#[test]
fn truncated_output_is_unknown() {
    let env = require!(scenario_with("dd if=/dev/zero bs=1M count=9 status=none"));

    env.assert_prints(
        &format!("{TEST} --verify --format json"),
        3,
        "nodes/job.stdout.log is truncated",
    );
}

#[test]
fn missing_log_is_unknown() {
    let env = require!(scenario_with("true"));
    env.assert_succeeds(&format!("{TEST} --verify && rm runs/1/nodes/*.stderr.log"));

    env.assert_prints(
        "splitbrain replay runs/1",
        3,
        "nodes/job.stderr.log is missing",
    );
}

#[test]
fn paths_of_another_checkout_are_no_difference() {
    let env = require!(scenario_with(
        "echo $0 $PWD; (printf [; printf $0; echo ] $PWD) >&2"
    ));
    env.assert_succeeds(&format!(
        "mkdir first && mv *.* first && cd first && {TEST}"
    ));

    env.assert_prints(
        "mv first elsewhere && cd elsewhere && splitbrain replay runs/1 --trust",
        0,
        "The replay is identical",
    );
}
