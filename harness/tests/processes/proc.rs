//! Looking at other processes by `/proc`, and waiting for what they do.

use std::fs;
use std::time::{Duration, Instant};

/// Asks again and again until there is an answer; a test that waits two minutes has failed.
#[expect(clippy::disallowed_methods, reason = "/proc and files send no events")]
pub(crate) fn until<T>(what: &str, mut question: impl FnMut() -> Option<T>) -> T {
    let deadline = Instant::now() + Duration::from_secs(120);
    loop {
        if let Some(answer) = question() {
            return answer;
        }
        assert!(Instant::now() < deadline, "not within two minutes: {what}");
        std::thread::sleep(Duration::from_millis(5));
    }
}

/// Whether there is a `/proc`; if not, the test is noted as skipped.
pub(crate) fn is_there() -> bool {
    let is_there = fs::exists("/proc/self").unwrap_or_default();
    if !is_there {
        crate::program::note_skipped("there is no /proc");
    }
    is_there
}

/// The living processes that have this text among their arguments.
pub(crate) fn with_argument(text: &str) -> Vec<u32> {
    let is_one = |pid: &u32| {
        let line = fs::read(format!("/proc/{pid}/cmdline")).unwrap_or_default();
        let mut arguments = line.split(|byte| *byte == 0);
        arguments.any(|argument| argument == text.as_bytes())
    };
    let entries = fs::read_dir("/proc").expect("/proc").flatten();
    let numbers = entries.filter_map(|entry| entry.file_name().to_str()?.parse().ok());
    numbers.filter(is_one).collect()
}

/// The most memory that a living process has had resident, in megabytes.
pub(crate) fn peak_memory_mb(pid: u32) -> Option<u64> {
    let status = fs::read_to_string(format!("/proc/{pid}/status")).ok()?;
    let line = status.lines().find_map(|l| l.strip_prefix("VmHWM:"))?;
    let kb: u64 = line.trim().trim_end_matches(" kB").parse().ok()?;
    Some(kb / 1024)
}

/// How a process is: `R` running, `S` sleeping, `T` stopped, ...
pub(crate) fn state(pid: u32) -> Option<char> {
    let stat = fs::read_to_string(format!("/proc/{pid}/stat")).ok()?;
    // The name, in parentheses, may contain anything.
    stat.rsplit_once(") ")?.1.chars().next()
}
