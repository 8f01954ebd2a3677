//! Tests that the simulation neither fails a correct program nor helps a broken one.
//!
//! - `work`: the virtual time that a busy program takes.
//! - `waiting`: loops that wait without blocking.
//! - `background`: threads that are late, and the latency of Maelstrom.
//! - `servers`: the ports and the responses of servers.
//! - `patterns`: a workload's patterns that cannot be right.
//! - `silence`: convergence and message storms after the last request.

mod background;
mod patterns;
mod servers;
mod silence;
mod waiting;
mod work;

use serde_json::Value;
use support::test_env::TestEnv;
use support::{Skip, host};

/// Returns an environment with a copy of `fixtures/simulation`, if runs replay exactly.
fn set_up(tools: &[&str]) -> Result<TestEnv, Skip> {
    host::exact_replay()?;
    let env = TestEnv::with_tools(tools)?;
    env.assert_succeeds("cp -r $FIXTURES/simulation/. .");
    Ok(env)
}

/// Runs `splitbrain ARGS`, asserts that it has this verdict, and returns its document.
#[track_caller]
fn assert_verdict(env: &TestEnv, args: &str, verdict: &str) -> Value {
    let document = env.run_json(args);
    assert_eq!(document["verdict"], verdict, "{document:#}");
    document
}
