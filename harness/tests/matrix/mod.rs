//! Tests that features combine: whatever a user asks for either happens or is refused.
//!
//! The cells of each matrix come from the command-line definitions, the schemas and the list of
//! faults, so a new flag, option or fault cannot be left out. The gate runs every cell, except for
//! those that must wait for a limit on real time.

mod flags;
mod keys;
mod mistakes;
mod options;
mod transports;

use std::fmt::Debug;

use support::Skip;
use support::test_env::TestEnv;

/// The scenarios in `fixtures/matrix/files` that run `store.py`, one for each transport.
const TRANSPORTS: [&str; 3] = ["stdio", "http", "adapter"];

/// Returns an environment with a copy of `fixtures/matrix/files`, if runs are deterministic.
fn set_up() -> Result<TestEnv, Skip> {
    let env = TestEnv::with_exact_replay()?;
    env.assert_succeeds("cp -r $FIXTURES/matrix/files/. .");
    Ok(env)
}

/// Checks all `cells`, and panics with all errors.
///
/// If `CELL` is set, checks only the cells whose name in the output contains that text.
fn check_cells<T: Debug>(
    cells: impl IntoIterator<Item = T>,
    mut check: impl FnMut(&T) -> Result<(), String>,
) {
    let wanted = std::env::var("CELL").unwrap_or_default();
    let is_wanted = |cell: &T| format!("{cell:?}").contains(&wanted);

    let mut errors = Vec::new();
    for cell in cells.into_iter().filter(is_wanted) {
        if let Err(error) = check(&cell) {
            errors.push(format!("{cell:?}: {error}"));
        }
    }
    assert!(errors.is_empty(), "\n{}", errors.join("\n"));
}

/// Returns the Cartesian product of two lists.
fn product<A: Copy, B: Copy>(left: &[A], right: &[B]) -> Vec<(A, B)> {
    let mut pairs = Vec::new();
    for &first in left {
        for &second in right {
            pairs.push((first, second));
        }
    }
    pairs
}
