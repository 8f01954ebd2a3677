//! Reports tests that are skipped because the host lacks a prerequisite.

use std::fs;
use std::io::Write;

/// Prints that the current test was skipped, with the reason. Also appends the line to the file
/// named by `SPLITBRAIN_SKIPPED`, which `make test` prints at the end.
#[expect(
    clippy::print_stderr,
    reason = "shows the reason when the test is run directly"
)]
pub(crate) fn report(reason: &str) {
    let test = std::thread::current();
    let line = format!("SKIPPED: {}: {reason}", test.name().unwrap_or("a test"));
    eprintln!("{line}");
    if let Some(path) = std::env::var_os("SPLITBRAIN_SKIPPED") {
        let file = fs::OpenOptions::new().create(true).append(true).open(path);
        writeln!(file.expect("the list of skipped tests opens"), "{line}")
            .expect("the write succeeds");
    }
}
