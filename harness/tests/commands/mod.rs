//! Tests of `splitbrain test -- COMMAND`, and of the suites that grade such a command.
//!
//! - `project`: the files that a command sees.
//! - `wrappers`: commands that install before they test.
//! - `outputs`: the files that a run leaves in the project.
//! - `builds`: `go test` and `cargo test`.
//! - `linux`: the behavior of the kernel and the passage of time.
//! - `seeds`: exploration, and the table of tests.
//! - `points`: a course's own tests.
//! - `given_files`: the teacher's files in a submission.
//! - `control`: a machine that lacks what those tests need.
//! - `results`: the decision whether the tests have passed.
//! - `names`: the tests and the lines that a report names.

mod builds;
mod control;
mod given_files;
mod linux;
mod names;
mod outputs;
mod points;
mod project;
mod results;
mod seeds;
mod wrappers;

use ::results::document::{ClassDocument, Points};
use serde_json::Value;
use support::Skip;
use support::test_env::TestEnv;

const TEST: &str = "splitbrain test --seed 1";

fn has_pytest(env: &TestEnv) -> Result<(), Skip> {
    let import = env.run_shell("/usr/bin/python3 -c 'import _pytest'");
    Skip::unless(import.is_success(), "pytest is not installed")
}

/// Writes a Go module whose package `counter` has these test functions.
fn write_go_module(env: &TestEnv, functions: &str) {
    env.write("go.mod", "module example\n\ngo 1.19\n");
    let source = format!("package counter\nimport \"testing\"\n{functions}\n");
    env.write("counter/counter_test.go", &source);
}

/// Writes `lab.toml`, whose only item has these keys.
fn write_suite(env: &TestEnv, keys: &str) {
    let suite = format!(
        "suite = {{ name = 'lab', title = 'Lab' }}\n[[item]]\nid = 'a'\nkind = 'run'\n{keys}"
    );
    env.write("lab.toml", &suite);
}

/// Returns the points of each student, or `None` for one who is not graded.
fn scores(class: &Value) -> Vec<Option<u64>> {
    let class: ClassDocument = serde_json::from_value(class.clone()).expect("a class");
    let submissions = class.submissions.iter();
    submissions
        .map(|submission| submission.grade.score().map(Points::floor))
        .collect()
}
