//! The programs of `fixtures/lookalikes`, whose names or output resemble something else.

use support::Skip;
use support::test_env::TestEnv;

/// The start of a command that tests one echo node briefly.
pub(crate) const TEST_ECHO: &str =
    "test -w echo --node-count 1 --time-limit 0.5 --rate 40 --seed 1";

/// Returns a directory with the files of a case.
pub(crate) fn set_up(case: &str) -> Result<TestEnv, Skip> {
    let env = TestEnv::with_exact_replay()?;
    env.assert_succeeds(&format!("cp -R $FIXTURES/lookalikes/{case}/. ."));
    Ok(env)
}
