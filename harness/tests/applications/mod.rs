//! Tests the search for bugs in applications, and the reports of their tests.
//!
//! - `search`: long outages, paused tests, and faults that follow an event.
//! - `depth`: harsh runs, the final write, commands as faults, and what a campaign has covered.
//! - `findings`: the baseline, the table of roles and faults, and the headlines of failures.
//! - `maintenance`: restarts, upgrades and wipes.
//! - `failures`: the individual test in reports, `shrink` and `debug`.
//! - `bytecode`: the cache of compiled Python files.

mod bytecode;
mod depth;
mod failures;
mod findings;
mod maintenance;
mod search;

use support::Skip;
use support::test_env::TestEnv;

/// Returns an environment with a copy of one of `fixtures/applications`.
fn set_up(application: &str) -> Result<TestEnv, Skip> {
    let env = TestEnv::with_exact_replay()?;
    env.assert_succeeds(&format!("cp -r $FIXTURES/applications/{application}/. ."));
    Ok(env)
}
