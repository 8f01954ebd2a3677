//! Tests the list of skipped tests that `make test` prints.

use std::process::Command;

use support::{CommandExt, Skip, require};

const TEST_NAME: &str = "entry_names_the_skipped_test";
const CHILD_ENV: &str = "SPLITBRAIN_TEST_SKIP_CHILD";

/// Runs this same test in a subprocess, where it reports itself as skipped. The subprocess runs
/// only one test, as under nextest.
#[test]
fn entry_names_the_skipped_test() {
    if std::env::var_os(CHILD_ENV).is_some() {
        require!(Skip::unless(true, "a prerequisite that is met"));
        require!(Skip::unless(false, "reason"));
        panic!("the test continued without its prerequisite");
    }

    let list = tempfile::NamedTempFile::new().expect("a file");
    for threads in ["--test-threads=1", "--test-threads=2"] {
        let output = Command::new(std::env::current_exe().expect("the test binary"))
            .args(["--exact", TEST_NAME, "--nocapture", threads])
            .env(CHILD_ENV, "1")
            .env("SPLITBRAIN_SKIPPED", list.path())
            .capture();
        assert_eq!(output.exit_code, Some(0), "{output}");
    }

    let entries = std::fs::read_to_string(list.path()).expect("the list");
    assert_eq!(entries, format!("SKIPPED: {TEST_NAME}: reason\n").repeat(2));
}
