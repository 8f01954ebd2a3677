//! Reports tests that are skipped because this machine lacks a prerequisite.

use std::fs;
use std::io::Write;

/// Logs that the current test was skipped, both to stderr and to the file that `make test` prints
/// at the end.
pub(crate) fn report(reason: &str) {
    let test = std::thread::current();
    let line = format!("SKIPPED: {}: {reason}", test.name().unwrap_or("a test"));
    writeln!(std::io::stderr(), "{line}").expect("failed to write to stderr");
    if let Some(path) = std::env::var_os("SPLITBRAIN_SKIPPED") {
        let file = fs::OpenOptions::new().create(true).append(true).open(path);
        writeln!(file.expect("failed to open the skip list"), "{line}").expect("write failed");
    }
}
