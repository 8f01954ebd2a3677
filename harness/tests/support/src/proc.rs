//! Helpers that inspect other processes through `/proc` and wait for them to change state.

use std::fs;
use std::time::{Duration, Instant};

/// Polls `probe` until it returns a value.
///
/// # Panics
///
/// Panics after two minutes, with `description` in the message.
#[expect(clippy::disallowed_methods, reason = "/proc and files must be polled")]
pub fn poll_until<T>(description: &str, mut probe: impl FnMut() -> Option<T>) -> T {
    let deadline = Instant::now() + Duration::from_secs(120);
    loop {
        if let Some(value) = probe() {
            return value;
        }
        assert!(
            Instant::now() < deadline,
            "timed out waiting for: {description}"
        );
        std::thread::sleep(Duration::from_millis(5));
    }
}

/// Like [`poll_until`], for a condition.
pub fn wait_until(description: &str, mut condition: impl FnMut() -> bool) {
    poll_until(description, || condition().then_some(()));
}

/// Returns whether `/proc` is mounted. If it is not, reports the test as skipped.
pub fn require_procfs() -> bool {
    let exists = fs::exists("/proc/self").unwrap_or_default();
    if !exists {
        crate::skip::report("there is no /proc");
    }
    exists
}

/// Returns the PIDs of the running processes that have `text` as a command-line argument.
pub fn find_pids_by_arg(text: &str) -> Vec<u32> {
    let has_arg = |pid: &u32| {
        let line = fs::read(format!("/proc/{pid}/cmdline")).unwrap_or_default();
        let mut arguments = line.split(|byte| *byte == 0);
        arguments.any(|argument| argument == text.as_bytes())
    };
    let entries = fs::read_dir("/proc").expect("/proc").flatten();
    let pids = entries.filter_map(|entry| entry.file_name().to_str()?.parse().ok());
    pids.filter(has_arg).collect()
}

/// Returns the peak resident set size (`VmHWM`) of a running process, in MiB.
pub fn peak_memory_mb(pid: u32) -> Option<u64> {
    let status = fs::read_to_string(format!("/proc/{pid}/status")).ok()?;
    let line = status.lines().find_map(|l| l.strip_prefix("VmHWM:"))?;
    let kb: u64 = line.trim().trim_end_matches(" kB").parse().ok()?;
    Some(kb / 1024)
}

/// Returns the state from `/proc/PID/stat`, such as `R` (running), `S` (sleeping) or `T` (stopped).
pub fn process_state(pid: u32) -> Option<char> {
    let stat = fs::read_to_string(format!("/proc/{pid}/stat")).ok()?;
    // Split from the right, because the command name in parentheses may contain any character.
    stat.rsplit_once(") ")?.1.chars().next()
}
