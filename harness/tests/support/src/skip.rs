//! Skips tests whose prerequisites this machine lacks.
//!
//! A prerequisite is a `Result<T, Skip>`. Helpers pass it on with `?`, and the test unwraps it with
//! [`require!`](crate::require). The macro both returns and reports, so a test cannot do one
//! without the other.

use std::fs::OpenOptions;
use std::io::Write;

/// Evaluates to the value of a `Result<T, Skip>`, or reports the test as skipped and returns.
///
/// Use it on the test's own thread, which is named after the test.
#[macro_export]
macro_rules! require {
    ($prerequisite:expr) => {
        match $prerequisite {
            Ok(value) => value,
            Err(skip) => return $crate::Skip::report(&skip),
        }
    };
}

/// The reason why a test cannot run on this machine.
#[derive(Debug)]
pub struct Skip {
    reason: String,
}

impl Skip {
    /// Creates a skip. `reason` follows the name of the test in the list of skipped tests.
    pub fn new(reason: impl Into<String>) -> Self {
        Self {
            reason: reason.into(),
        }
    }

    /// Creates a skip for a missing program.
    pub fn not_installed(program: &str) -> Self {
        Self::new(format!("{program} is not installed"))
    }

    /// Turns a condition into a prerequisite.
    pub fn unless(can_run: bool, reason: &str) -> Result<(), Self> {
        if can_run {
            Ok(())
        } else {
            Err(Self::new(reason))
        }
    }

    /// Logs the skip to stderr, and to the file that `SPLITBRAIN_SKIPPED` names. `make test` prints
    /// that file, because test runners hide the output of passing tests. Only for `require!`.
    #[doc(hidden)]
    pub fn report(&self) {
        let thread = std::thread::current();
        let test = thread.name().unwrap_or("unnamed");
        let line = format!("SKIPPED: {test}: {}\n", self.reason);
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
}
