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

/// Returns the PIDs of the running processes that have `text` as a command-line argument.
pub fn find_pids_by_arg(text: &str) -> Vec<u32> {
    fs::read_dir("/proc")
        .expect("/proc")
        .flatten()
        .filter_map(|entry| entry.file_name().to_str()?.parse().ok())
        .filter(|pid| has_arg(*pid, text))
        .collect()
}

/// Returns whether the process exists and has `text` as a command-line argument.
fn has_arg(pid: u32, text: &str) -> bool {
    let command_line = fs::read(format!("/proc/{pid}/cmdline")).unwrap_or_default();
    command_line
        .split(|byte| *byte == 0)
        .any(|argument| argument == text.as_bytes())
}

/// Returns the peak resident set size (`VmHWM`) of a running process, in MiB.
pub fn peak_memory_mb(pid: u32) -> Option<u64> {
    let status = fs::read_to_string(format!("/proc/{pid}/status")).ok()?;
    let value = status
        .lines()
        .find_map(|line| line.strip_prefix("VmHWM:"))?;
    let kb: u64 = value.trim().trim_end_matches(" kB").parse().ok()?;
    Some(kb / 1024)
}

/// Returns the state from `/proc/PID/stat`, such as `R` (running), `S` (sleeping) or `T` (stopped).
pub fn process_state(pid: u32) -> Option<char> {
    let stat = fs::read_to_string(format!("/proc/{pid}/stat")).ok()?;
    // Split from the right, because the command name in parentheses may contain any character.
    let (_, fields) = stat.rsplit_once(") ")?;
    fields.chars().next()
}
