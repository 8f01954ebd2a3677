//! Tests the search in rounds, with real processes.
//!
//! - `grades`: the mistakes that the suites of the exercises must find.
//! - `conflicts`: those that need competing requests, and workloads without convergence.
//! - `reports`: what a student reads about them.
//! - `campaigns`: default campaigns on correct and broken programs.
//! - `runs`: the option `rounds` on each transport, and the end of random loss.

mod campaigns;
mod conflicts;
mod grades;
mod reports;
mod runs;

use support::test_env::TestEnv;
use support::{Skip, fixtures_dir, host};

/// A text that occurs once in a program, and its replacement.
type Edit = (&'static str, &'static str);

const OLD_ACK_CANCELS: Edit = ("if outbox[src].get(k) == e:", "if k in outbox[src]:");

/// Returns an environment with a copy of `fixtures/rounds`, which has a correct solution of each
/// exercise.
fn set_up(tools: &[&str]) -> Result<TestEnv, Skip> {
    host::exact_replay()?;
    let env = TestEnv::with_tools(tools)?;
    env.assert_succeeds("cp -r $FIXTURES/rounds/. .");
    Ok(env)
}

/// Replaces the copy of the fixture `name` with one that has these edits.
fn edit(env: &TestEnv, name: &str, edits: &[Edit]) {
    let path = fixtures_dir().join("rounds").join(name);
    let mut text = std::fs::read_to_string(path).expect("a fixture");
    for (old, new) in edits {
        assert_eq!(text.matches(old).count(), 1, "{old}");
        text = text.replace(old, new);
    }
    env.write(name, &text);
}
