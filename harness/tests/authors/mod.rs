//! Tests the exercises that teachers write themselves.
//!
//! - `tasks`: five exercises, each with a workload and a script.
//! - `scripts`: the script of a rule in each command, and its failures.
//! - `handouts`: the starters and the autograder of an exercise.

mod handouts;
mod scripts;
mod tasks;

use support::test_env::TestEnv;
use support::{Skip, host};

/// Returns an environment with a copy of the exercise `name`.
fn set_up(name: &str, tools: &[&str]) -> Result<TestEnv, Skip> {
    host::exact_replay()?;
    let env = TestEnv::with_tools(tools)?;
    env.assert_succeeds(&format!("cp -r $FIXTURES/authors/{name}/. ."));
    Ok(env)
}

/// Writes a copy of `solution.py` to `path`, with one text replaced.
fn write_mistake(env: &TestEnv, path: &str, (old, new): (&str, &str)) {
    let text = env.stdout("cat solution.py");
    assert_eq!(text.matches(old).count(), 1, "{old}");
    env.write(path, &text.replace(old, new));
}
