//! The host's real time, which appears in file timestamps and must be hidden from programs.

use std::time::{SystemTime, UNIX_EPOCH};

/// Returns the real time in nanoseconds since the Unix epoch, for detecting later file changes.
pub(crate) fn host_time_ns() -> i128 {
    #[expect(clippy::disallowed_methods, reason = "file timestamps use real time")]
    let now = SystemTime::now();
    to_unix_ns(now)
}

/// Converts `time` to nanoseconds since the Unix epoch.
pub(crate) fn to_unix_ns(time: SystemTime) -> i128 {
    let ns = |duration: std::time::Duration| i128::try_from(duration.as_nanos()).unwrap_or(0);
    match time.duration_since(UNIX_EPOCH) {
        Ok(after) => ns(after),
        Err(before) => -ns(before.duration()),
    }
}
