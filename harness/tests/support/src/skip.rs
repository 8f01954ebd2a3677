//! Reports tests that are skipped because this machine lacks a prerequisite.

use std::fs::OpenOptions;
use std::io::Write;

/// Logs that the current test was skipped, both to stderr and to the file that `SPLITBRAIN_SKIPPED`
/// names. `make test` prints that file, because test runners hide the output of passing tests.
///
/// Call this on the test's own thread, which is named after the test.
pub fn report(reason: &str) {
    let thread = std::thread::current();
    let test = thread.name().unwrap_or("unnamed");
    let line = format!("SKIPPED: {test}: {reason}\n");
    std::io::stderr()
        .write_all(line.as_bytes())
        .expect("failed to write to stderr");

    if let Some(path) = std::env::var_os("SPLITBRAIN_SKIPPED") {
        // A single write in append mode keeps the lines of concurrent tests from interleaving.
        let mut file = OpenOptions::new()
            .create(true)
            .append(true)
            .open(path)
            .expect("failed to open the skip list");
        file.write_all(line.as_bytes())
            .expect("failed to append to the skip list");
    }
}

/// Returns `can_run`. If it is false, reports the current test as skipped.
pub fn unless(can_run: bool, reason: &str) -> bool {
    if !can_run {
        report(reason);
    }
    can_run
}
