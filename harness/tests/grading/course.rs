//! The suites and classes of `fixtures/courses`.

use serde_json::Value;
use support::Skip;
use support::test_env::TestEnv;

/// Returns an environment with a copy of `fixtures/courses`, if runs replay exactly.
pub(crate) fn set_up() -> Result<TestEnv, Skip> {
    let env = TestEnv::with_exact_replay()?;
    env.assert_succeeds("cp -r $FIXTURES/courses/. .");
    Ok(env)
}

#[track_caller]
pub(crate) fn list(value: &Value) -> &[Value] {
    value.as_array().expect("an array")
}

#[track_caller]
pub(crate) fn text(value: &Value) -> &str {
    value.as_str().expect("a string")
}

/// Returns the name and the points of each submission of a class.
pub(crate) fn scores(class: &Value) -> Vec<(&str, u64)> {
    list(&class["submissions"])
        .iter()
        .map(|submission| {
            let points = submission["grade"]["points"].as_u64().expect("points");
            (text(&submission["name"]), points)
        })
        .collect()
}
