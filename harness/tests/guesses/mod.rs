//! Tests that a verdict follows from facts, and not from names or text that resemble something
//! else. `fixtures/guesses` has inputs that once got a wrong one.

mod conclusions;
mod files;
mod phrases;

use support::test_env::TestEnv;
use support::{Skip, require};

/// The start of a command that tests one echo node briefly.
const TEST_ECHO: &str = "test -w echo --node-count 1 --time-limit 0.5 --rate 40 --seed 1";

/// Returns a directory with the files of a case.
fn set_up(case: &str) -> Result<TestEnv, Skip> {
    let env = TestEnv::with_exact_replay()?;
    env.assert_succeeds(&format!("cp -R $FIXTURES/guesses/{case}/. ."));
    Ok(env)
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

#[test]
fn workload_can_set_the_host_header() {
    let env = require!(set_up("host-header"));

    env.assert_succeeds("splitbrain test -w workload.toml --bin server.py --seed 1");
}

#[test]
fn unreadable_history_of_a_run_points_to_the_run() {
    let env = require!(TestEnv::new());
    env.assert_succeeds(
        "splitbrain test -w kafka --node-count 1 --time-limit 2 --seed 1 --out out \
         --bin splitbrain -- node kafka",
    );

    let check = "splitbrain check --model kafka out/history.jsonl 2>&1";
    env.assert_prints(check, 65, "splitbrain check out");
}
