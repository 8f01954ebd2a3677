//! Tests of `splitbrain test -- COMMAND`, and of the suites that grade such a command.
//!
//! - `project`: the files that a command sees.
//! - `builds`: `go test` and `cargo test`.
//! - `linux`: the behavior of the kernel and the passage of time.
//! - `seeds`: exploration, and the table of tests.
//! - `points`: a course's own tests.

mod builds;
mod linux;
mod points;
mod project;
mod seeds;

use support::test_env::TestEnv;

const TEST: &str = "splitbrain test --seed 1";

/// Writes a Go module whose package `counter` has these test functions.
fn write_go_module(env: &TestEnv, functions: &str) {
    env.write("go.mod", "module example\n\ngo 1.19\n");
    let source = format!("package counter\nimport \"testing\"\n{functions}\n");
    env.write("counter/counter_test.go", &source);
}
