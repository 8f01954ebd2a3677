//! The Linux process backend, based on `/proc` and `prctl`.

use std::fs;
use std::path::Path;
use std::time::Duration;

use nix::sys::prctl;
use nix::sys::resource::{Resource, getrlimit, setrlimit};
use nix::sys::signal::Signal;
use nix::unistd::Pid;

use super::{ProcessInfo, dir_entries};

/// Whether the Linux backend is in use, which provides `/proc`, subreapers and parent-death
/// signals.
pub const IS_LINUX: bool = true;

/// The duration of a clock tick in `/proc`, where `USER_HZ` is 100.
const TICK_MS: u64 = 10;

impl ProcessInfo {
    /// Reads `/proc/PID/stat`. Returns `None` if the process does not exist.
    pub(crate) fn read(pid: Pid) -> Option<Self> {
        // A process chooses its own name, which need not be UTF-8.
        let line = fs::read(format!("/proc/{pid}/stat")).ok()?;
        parse_stat(&String::from_utf8_lossy(&line))
    }

    /// Reads every process in `/proc`. Walking `/proc/PID/task/TID/children` would be cheaper, but
    /// not every kernel provides it.
    pub(crate) fn read_all() -> Vec<Self> {
        dir_entries(Path::new("/proc"))
            .filter_map(|entry| entry.file_name().to_str()?.parse().ok())
            .map(Pid::from_raw)
            .filter_map(Self::read)
            .collect()
    }

    /// Returns true if the process was started with `marker` (`NAME=value`) in its environment.
    pub(crate) fn has_marker(&self, marker: &str) -> bool {
        fs::read(format!("/proc/{}/environ", self.pid)).is_ok_and(|environment| {
            environment
                .split(|byte| *byte == 0)
                .any(|entry| entry == marker.as_bytes())
        })
    }
}

/// Makes this process a child subreaper (`PR_SET_CHILD_SUBREAPER`), so that it can find and reap
/// orphaned descendants.
pub(crate) fn set_child_subreaper() -> nix::Result<()> {
    prctl::set_child_subreaper(true)
}

/// Requests SIGKILL when the thread that spawned this process exits (`PR_SET_PDEATHSIG`).
/// Async-signal-safe.
pub(crate) fn kill_on_parent_death() -> nix::Result<()> {
    prctl::set_pdeathsig(Signal::SIGKILL)
}

/// Requests SIGTERM when the parent of this process exits (`PR_SET_PDEATHSIG`).
pub(crate) fn terminate_on_parent_death() -> std::io::Result<()> {
    Ok(prctl::set_pdeathsig(Signal::SIGTERM)?)
}

/// Clears the dumpable flag (`PR_SET_DUMPABLE`), so that the user's other processes cannot access
/// this process's memory or descriptors.
pub(crate) fn set_non_dumpable() -> nix::Result<()> {
    prctl::set_dumpable(false)
}

/// Marks this process and all its future descendants by lowering the hard `RLIMIT_LOCKS` to zero.
/// Linux has not enforced that limit since 2.4.25, and only `CAP_SYS_RESOURCE` can raise it again.
pub(crate) fn set_inherited_mark() {
    // Callers check `has_inherited_mark`, because some container runtimes ignore this limit.
    let _ = setrlimit(Resource::RLIMIT_LOCKS, 0, 0);
}

/// Returns true if this process or an ancestor has called `set_inherited_mark`.
pub(crate) fn has_inherited_mark() -> bool {
    getrlimit(Resource::RLIMIT_LOCKS).is_ok_and(|(_, hard)| hard == 0)
}

/// Parses a `/proc/PID/stat` line: `pid (name) state parent group session ...`. The name can
/// contain spaces and parentheses.
fn parse_stat(line: &str) -> Option<ProcessInfo> {
    let (pid, rest) = line.split_once(" (")?;
    let (_name, rest) = rest.rsplit_once(") ")?;
    let fields: Vec<&str> = rest.split_ascii_whitespace().collect();
    let pid_field = |index: usize| fields.get(index)?.parse().ok().map(Pid::from_raw);

    // These are `utime`, `stime`, `cutime` and `cstime`.
    let cpu_fields = fields.get(11..15)?;
    let ticks: u64 = cpu_fields
        .iter()
        .filter_map(|field| field.parse::<u64>().ok())
        .sum();
    Some(ProcessInfo {
        pid: Pid::from_raw(pid.parse().ok()?),
        state: fields.first()?.chars().next()?,
        parent: pid_field(1)?,
        group: pid_field(2)?,
        session: pid_field(3)?,
        start: fields.get(19)?.parse().ok()?,
        cpu: Duration::from_millis(ticks * TICK_MS),
        mark: None,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parses_name_with_spaces_and_parentheses() {
        let line = "12 (a ) (b) S 3 4 5 0 -1 4194304 101 0 0 0 7 1 2 3 20 0 1 0 135606 2998272 357";
        let process = parse_stat(line).unwrap();
        assert_eq!(process.pid, Pid::from_raw(12));
        assert_eq!(process.parent, Pid::from_raw(3));
        assert_eq!(process.group, Pid::from_raw(4));
        assert_eq!(process.session, Pid::from_raw(5));
        assert_eq!(process.state, 'S');
        assert_eq!(process.start, 135_606);
        assert_eq!(process.cpu, Duration::from_millis(130));
    }
}
