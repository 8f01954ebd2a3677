//! Reports tests that are skipped because this machine lacks a prerequisite.

use std::fs::OpenOptions;
use std::io::Write;

/// Logs that the current test was skipped, both to stderr and to the file that `SPLITBRAIN_SKIPPED`
/// names. `make test` prints that file, because test runners hide the output of passing tests.
///
/// Call this on the test's own thread, which is named after the test.
pub fn report(reason: &str) {
    let test = std::thread::current();
    let line = format!("SKIPPED: {}: {reason}\n", test.name().unwrap_or("unnamed"));
    let line = line.as_bytes();
    std::io::stderr()
        .write_all(line)
        .expect("failed to write to stderr");
    if let Some(path) = std::env::var_os("SPLITBRAIN_SKIPPED") {
        // A single write in append mode keeps the lines of concurrent tests from interleaving.
        let file = OpenOptions::new().create(true).append(true).open(path);
        file.and_then(|mut file| file.write_all(line))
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
