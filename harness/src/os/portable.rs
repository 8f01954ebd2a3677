//! The process backend for macOS and other systems. It uses `ps`, with options that also work on
//! Linux.
//!
//! Init adopts and reaps orphans, so zombies are omitted from the results. This backend has two
//! limitations:
//!
//! - If the harness is killed by SIGKILL, nodes keep running until they read EOF on stdin.
//! - The CPU time of a process is no longer counted once it exits.

use std::hash::{DefaultHasher, Hash, Hasher};
use std::io::{self, BufRead, BufReader};
use std::os::unix::process::CommandExt;
use std::process::{Command, Stdio};
use std::time::Duration;

use nix::sys::signal::{Signal, kill};
use nix::unistd::{Pid, getpid, getppid, getsid};

use super::{MARKER_ENV_VAR, ProcessInfo};

/// Whether the Linux backend is in use, which provides `/proc`, subreapers and parent-death
/// signals.
pub const IS_LINUX: bool = false;

/// A shell script that runs `ps` and then prints `.` as an end marker.
///
/// Waiting for EOF could hang. macOS creates a pipe and sets close-on-exec in two steps, so a node
/// that is spawned in between keeps the pipe open.
const PS_SCRIPT: &str = r#"
    ps "$@" -o pid= -o ppid= -o pgid= -o stat= -o time= -o lstart= -o command=
    echo ."#;

const PARENT_POLL_INTERVAL: Duration = Duration::from_millis(100);

/// Does nothing, because other systems have no unused limit that descendants cannot reset.
pub(crate) fn set_inherited_mark() {}

/// Returns false. See `set_inherited_mark`.
pub(crate) fn has_inherited_mark() -> bool {
    false
}

impl ProcessInfo {
    /// Reads the process with this pid. Returns `None` if it has exited.
    pub(crate) fn read(pid: Pid) -> Option<Self> {
        ps(&["eww", "-p", &pid.to_string()]).ok()?.pop()
    }

    /// Reads all processes of the current user. Returns an empty list if `ps` is unavailable.
    pub(crate) fn read_all() -> Vec<Self> {
        ps(&["xeww"]).unwrap_or_default()
    }

    /// Returns true if the process was started with `mark` (`NAME=value`) in its environment. macOS
    /// may hide the environment of system programs.
    pub(crate) fn has_marker(&self, mark: &str) -> bool {
        self.mark == Some(hash(mark))
    }
}

/// Does nothing. Without subreapers, init adopts orphans.
pub(crate) fn set_child_subreaper() -> nix::Result<()> {
    Ok(())
}

/// Does nothing, because there is no portable parent-death signal that survives `exec`.
pub(crate) fn kill_on_parent_death() -> nix::Result<()> {
    Ok(())
}

/// Spawns a thread that polls the parent pid, and sends SIGTERM to this process when the parent
/// exits.
pub(crate) fn terminate_on_parent_death() -> io::Result<()> {
    let parent = getppid();
    let watch = move || {
        while getppid() == parent {
            #[expect(clippy::disallowed_methods, reason = "the parent pid must be polled")]
            std::thread::sleep(PARENT_POLL_INTERVAL);
        }
        kill(getpid(), Signal::SIGTERM)
    };
    std::thread::Builder::new().spawn(watch).map(drop)
}

/// Does nothing. The protection is only useful with a sandbox, which this backend lacks.
pub(crate) fn set_non_dumpable() -> nix::Result<()> {
    Ok(())
}

/// Runs `ps` and parses its output. `selection` uses BSD options: `x` for all of the user's
/// processes, `e` for environments and `ww` for untruncated lines.
fn ps(selection: &[&str]) -> io::Result<Vec<ProcessInfo>> {
    let mut shell = Command::new("/bin/sh")
        .args(["-c", PS_SCRIPT, "sh"])
        .args(selection)
        .env("LC_ALL", "C")
        .stdin(Stdio::null())
        .stdout(Stdio::piped())
        .stderr(Stdio::null())
        // Use a separate process group, so that Ctrl-C cannot truncate the list.
        .process_group(0)
        .spawn()?;
    let output = shell.stdout.take().ok_or(io::ErrorKind::BrokenPipe)?;
    let lines = BufReader::new(output).split(b'\n').map_while(Result::ok);
    let processes = lines
        .take_while(|line| line != b".")
        .filter_map(|line| parse_line(&String::from_utf8_lossy(&line)))
        .filter(|process| process.state != 'Z')
        .collect();
    shell.wait()?;
    Ok(processes)
}

/// Parses one line of `ps` output. The start time consists of five words, and the environment
/// follows the command.
fn parse_line(line: &str) -> Option<ProcessInfo> {
    let words: Vec<&str> = line.split_ascii_whitespace().collect();
    let ([pid, parent, group, state, time, start @ ..], rest) = words.split_first_chunk::<10>()?;
    let id = |word: &str| word.parse().ok().map(Pid::from_raw);
    let mark = rest.iter().rfind(|word| word.starts_with(MARKER_ENV_VAR));
    Some(ProcessInfo {
        pid: id(pid)?,
        parent: id(parent)?,
        group: id(group)?,
        // `ps` on macOS has no column for the session id.
        session: getsid(id(pid)).unwrap_or(id(group)?),
        state: state.chars().next()?,
        start: hash(start),
        cpu: parse_time(time).unwrap_or_default(),
        mark: mark.map(hash),
    })
}

/// Parses a CPU time: `MINUTES:SS.HH` on macOS, or `[DAYS-]HH:MM:SS` on Linux.
fn parse_time(text: &str) -> Option<Duration> {
    const UNITS_S: [f64; 4] = [1.0, 60.0, 3600.0, 86_400.0];

    let mut total_s = 0.0;
    for (part, unit_s) in text.rsplit([':', '-']).zip(UNITS_S) {
        let count: f64 = part.parse().ok()?;
        total_s += count * unit_s;
    }
    Duration::try_from_secs_f64(total_s).ok()
}

fn hash(value: impl Hash) -> u64 {
    let mut hasher = DefaultHasher::new();
    value.hash(&mut hasher);
    hasher.finish()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parses_macos_and_linux_output() {
        let read = |columns: &str, second: u8| {
            let start = format!("Sat Dec  5 09:01:{second} 2026    ");
            parse_line(&format!(
                "{columns} {start} ./a b A=1 {MARKER_ENV_VAR}=7.0/n1 B=2"
            ))
            .unwrap()
        };
        let mac = read("  12     3     4 Ss+  123:04.50", 10);
        assert_eq!(mac.pid.as_raw(), 12);
        assert_eq!(mac.parent.as_raw(), 3);
        assert_eq!(mac.group.as_raw(), 4);
        assert_eq!(mac.state, 'S');
        assert_eq!(mac.cpu, Duration::from_millis(7_384_500));
        assert!(mac.has_marker(&format!("{MARKER_ENV_VAR}=7.0/n1")));
        assert!(!mac.has_marker(&format!("{MARKER_ENV_VAR}=7.0/n10")));

        let linux = read("12 3 4 Tl 1-02:03:04", 11);
        assert_eq!(linux.state, 'T');
        assert_eq!(linux.cpu.as_secs(), 93_784);
        assert_ne!(linux.start, mac.start);
    }
}
