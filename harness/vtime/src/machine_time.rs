//! The host's real time, which appears in file timestamps and must be hidden from programs.

use std::time::{SystemTime, UNIX_EPOCH};

/// Returns the real time in nanoseconds since the Unix epoch, for detecting later file changes.
pub(crate) fn machine_time_ns() -> i128 {
    #[expect(clippy::disallowed_methods, reason = "files have the machine's times")]
    let now = SystemTime::now();
    since_1970_ns(now)
}

/// Converts `time` to nanoseconds since the Unix epoch.
pub(crate) fn since_1970_ns(time: SystemTime) -> i128 {
    let ns = |lasting: std::time::Duration| i128::try_from(lasting.as_nanos()).unwrap_or(0);
    match time.duration_since(UNIX_EPOCH) {
        Ok(after) => ns(after),
        Err(before) => -ns(before.duration()),
    }
}
