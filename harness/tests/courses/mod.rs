//! Tests that a teacher can grade an existing assignment for a whole class.
//!
//! - `cases`: submissions that once had the wrong grade.
//! - `one_path`: a submission gets the same grade alone and in a class.
//! - `sockets`: the scenario keys for assignments that use sockets.
//! - `cost`: the work that grading avoids.
//! - `evidence`: the files and links that remain of a graded class.
//! - `feedback`: what a student and a teacher get to read.
//! - `shards`: a class that is graded in parts.

mod cases;
mod cost;
mod evidence;
mod feedback;
mod one_path;
mod shards;
mod sockets;

use serde_json::Value;
use support::Skip;
use support::test_env::TestEnv;

/// Returns an environment with a copy of `fixtures/courses`, if runs replay exactly.
fn set_up() -> Result<TestEnv, Skip> {
    let env = TestEnv::with_exact_replay()?;
    env.assert_succeeds("cp -r $FIXTURES/courses/. .");
    Ok(env)
}

#[track_caller]
fn list(value: &Value) -> &[Value] {
    value.as_array().expect("an array")
}

#[track_caller]
fn text(value: &Value) -> &str {
    value.as_str().expect("a string")
}

/// Returns the name and the points of each submission of a class.
fn scores(class: &Value) -> Vec<(&str, u64)> {
    list(&class["submissions"])
        .iter()
        .map(|submission| {
            let points = submission["grade"]["points"].as_u64().expect("points");
            (text(&submission["name"]), points)
        })
        .collect()
}
