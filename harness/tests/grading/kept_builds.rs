//! A class builds a submission again only if its files or its build have changed.

use support::require;
use support::test_env::TestEnv;

use super::homework::{ECHO, GRADE, SUITE, add_hostile_build, assert_scores, set_up};

/// Leaves a file whose name is new in every build, and one that is too large for the results.
const STAMPING_BUILD: &str = "import os, time
open(f'stamp-{time.time_ns()}', 'w')
open('large', 'wb').write(os.urandom(6_000_000))";

/// Grades the class with a cache of its own.
fn grade(env: &TestEnv, flags: &str, scores: &[Option<u32>]) {
    assert_scores(
        env,
        &format!("XDG_CACHE_HOME=$PWD/cache {GRADE} {flags}"),
        scores,
    );
}

/// Returns the one file in the cache that matches `pattern`, with its time.
fn find_built(env: &TestEnv, pattern: &str) -> String {
    let found = env.stdout(&format!(
        "find cache -type f -name '{pattern}' -printf '%p %T@\\n'"
    ));
    assert_eq!(found.lines().count(), 1, "{found}");
    found
}

#[test]
fn new_seed_item_or_override_builds_nothing() {
    let env = require!(set_up());
    env.write("class/cal/main.c", "int main(void) { return 0; }");
    add_hostile_build(&env, STAMPING_BUILD);
    let builds = || ["node", "stamp-*", "large"].map(|pattern| find_built(&env, pattern));
    grade(&env, "", &[Some(10), Some(0), Some(10)]);
    let first = builds();

    grade(&env, "--seed 2", &[Some(10), Some(0), Some(10)]);
    env.write("suite.toml", &SUITE.replace("rate = 10", "rate = 20"));
    grade(&env, "", &[Some(10), Some(0), Some(10)]);
    env.write(
        "overrides.toml",
        "cal.program = 'main.c'\neve.args = ['quiet']",
    );
    grade(
        &env,
        "--overrides overrides.toml",
        &[Some(10), Some(0), Some(10)],
    );

    assert_eq!(builds(), first);
    let listing = env.stdout("for file in graded/submissions/*/*.tar.gz; do tar tf $file; done");
    assert!(
        listing.contains("main.c") && listing.contains("stamp-"),
        "{listing}"
    );
    assert!(
        !listing.contains("large") && !listing.contains(".built"),
        "{listing}"
    );
}

#[test]
fn edited_submission_replaces_its_build() {
    let env = require!(set_up());
    add_hostile_build(&env, STAMPING_BUILD);
    grade(&env, "", &[Some(10), Some(10)]);
    let first = find_built(&env, "stamp-*");

    env.write("class/eve/node.py", &ECHO.replace("body.get('echo')", "0"));
    grade(&env, "", &[Some(10), Some(0)]);

    assert_ne!(find_built(&env, "stamp-*"), first);
}
