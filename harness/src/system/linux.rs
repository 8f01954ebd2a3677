//! Processes on Linux: `/proc` and prctl.

use std::fs;
use std::time::Duration;

use nix::sys::prctl;
use nix::sys::signal::Signal;
use nix::unistd::Pid;

use super::Process;

/// Whether there are `/proc`, subreapers and a signal at the death of a parent.
pub const IS_LINUX: bool = true;

/// A clock tick of `/proc`, on every Linux.
const TICK_MS: u64 = 10;

impl Process {
    /// Reads `/proc/PID/stat`.
    pub(crate) fn read(pid: Pid) -> Option<Self> {
        parse_stat(&fs::read_to_string(format!("/proc/{pid}/stat")).ok()?)
    }

    /// Reads all of `/proc`. (`/proc/PID/task/TID/children` would be less to read, but not every
    /// kernel has it.)
    pub(crate) fn read_all() -> Vec<Self> {
        let entries = fs::read_dir("/proc").into_iter().flatten().flatten();
        let pids = entries.filter_map(|entry| entry.file_name().to_str()?.parse().ok());
        pids.map(Pid::from_raw).filter_map(Self::read).collect()
    }

    /// Whether the process was started with `mark` (`NAME=value`) in its environment.
    pub(crate) fn has_mark(&self, mark: &str) -> bool {
        fs::read(format!("/proc/{}/environ", self.pid)).is_ok_and(|environment| {
            environment
                .split(|byte| *byte == 0)
                .any(|entry| entry == mark.as_bytes())
        })
    }
}

/// Makes orphaned descendants children of this process, so that they can be found and reaped.
pub(crate) fn adopt_orphans() -> nix::Result<()> {
    prctl::set_child_subreaper(true)
}

/// Has this process killed when the thread that spawned it ends. Async-signal-safe.
pub(crate) fn die_with_parent() -> nix::Result<()> {
    prctl::set_pdeathsig(Signal::SIGKILL)
}

/// Has this process get SIGTERM when its parent ends.
pub(crate) fn terminate_with_parent() -> std::io::Result<()> {
    Ok(prctl::set_pdeathsig(Signal::SIGTERM)?)
}

/// Keeps other processes of the user from the memory and the descriptors of this one.
pub(crate) fn hide_memory() -> nix::Result<()> {
    prctl::set_dumpable(false)
}

/// The line is `pid (name) state parent group session ...`; the name may contain anything.
fn parse_stat(line: &str) -> Option<Process> {
    let (pid, rest) = line.split_once(" (")?;
    let (_name, rest) = rest.rsplit_once(") ")?;
    let fields: Vec<&str> = rest.split_ascii_whitespace().collect();
    let pid_field = |index: usize| fields.get(index)?.parse().ok().map(Pid::from_raw);
    let times = fields.get(11..15)?.iter();
    let ticks: u64 = times.filter_map(|field| field.parse::<u64>().ok()).sum();
    Some(Process {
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
    fn a_name_with_spaces_and_brackets_does_not_confuse_the_reader() {
        let line = "12 (a ) (b) S 3 4 5 0 -1 4194304 101 0 0 0 7 1 2 3 20 0 1 0 135606 2998272 357";
        let process = parse_stat(line).unwrap();
        assert_eq!(process.pid, Pid::from_raw(12));
        assert_eq!(process.parent, Pid::from_raw(3));
        assert_eq!(process.group, Pid::from_raw(4));
        assert_eq!(process.session, Pid::from_raw(5));
        assert_eq!((process.state, process.start), ('S', 135_606));
        assert_eq!(process.cpu, Duration::from_millis(130));
    }
}
