//! Tests that `--explore` exposes the races that happen for real, and no others.
//!
//! - `languages`: the points at which each language switches.
//! - `nodes`: races between handlers, with their reports and grades.
//! - `timing`: stalls, the wall clock, and commands as tests.

mod languages;
mod nodes;
mod timing;

use std::ops::Range;

use support::test_env::TestEnv;
use support::{Skip, host, sample};

/// Returns an environment with a copy of `fixtures/races`, if runs replay exactly.
fn set_up() -> Result<TestEnv, Skip> {
    let env = TestEnv::with_exact_replay()?;
    env.assert_succeeds("cp -r $FIXTURES/races/. .");
    Ok(env)
}

/// Like [`set_up`], if `compiler` is installed and its machine code can be explored.
fn set_up_native(compiler: &str) -> Result<TestEnv, Skip> {
    Skip::unless(std::env::consts::ARCH == "x86_64", "it needs x86-64")?;
    host::program(compiler)?;
    set_up()
}

fn seeds() -> Range<u64> {
    2..2 + sample::count(1, 3)
}

/// Asserts that `test ARGS` has this verdict on every seed, and that each run replays.
#[track_caller]
fn assert_verdict(env: &TestEnv, args: &str, verdict: &str) {
    assert_result(env, args, verdict, "exact");
}

/// Like [`assert_verdict`], for runs with this determinism. Only exact runs must replay.
#[track_caller]
fn assert_result(env: &TestEnv, args: &str, verdict: &str, determinism: &str) {
    let is_exact = determinism == "exact";
    let verify = if is_exact { "--verify" } else { "" };
    for seed in seeds() {
        let run = env.run_json(&format!("test --seed {seed} {verify} {args}"));
        assert_eq!(
            run["verdict"], verdict,
            "{args}, seed {seed}: {}",
            run["summary"]
        );
        assert_eq!(run["determinism"], determinism, "{args}, seed {seed}");
        if !is_exact {
            continue;
        }

        let warning = &run["warnings"][0];
        assert!(warning.is_null(), "{args}: {warning}");

        let checks = run["checks"].as_array().expect("checks");
        let replay = checks
            .iter()
            .find(|check| check["name"] == "replay")
            .expect("a replay");
        assert_eq!(replay["verdict"], "valid", "{args}, seed {seed}");
    }
}
