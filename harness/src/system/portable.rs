//! Processes on macOS and other systems, by `ps` with options that Linux has too.
//!
//! Orphans go to init, which reaps them, so zombies are left out. Two things do not hold: nodes
//! outlive a harness that is killed by SIGKILL until they read the end of their stdin, and the
//! processor time of a process is forgotten when it ends.

use std::hash::{DefaultHasher, Hash, Hasher};
use std::io::{self, BufRead, BufReader};
use std::os::unix::process::CommandExt;
use std::process::{Command, Stdio};
use std::time::Duration;

use nix::sys::signal::{Signal, kill};
use nix::unistd::{Pid, getpid, getppid, getsid};

use super::{MARK, Process};

/// Whether there are `/proc`, subreapers and a signal at the death of a parent.
pub const IS_LINUX: bool = false;

/// The last line is a full stop. macOS makes a pipe and marks it close-on-exec in two steps, so a
/// node that is spawned in between keeps it open, and its end would never be read.
const PS: &str = r#"ps "$@" -o pid= -o ppid= -o pgid= -o stat= -o time= -o lstart= -o command=
                    echo ."#;

const PARENT_INTERVAL: Duration = Duration::from_millis(100);

impl Process {
    /// The process with this id, unless it has ended.
    pub(crate) fn read(pid: Pid) -> Option<Self> {
        ps(&["eww", "-p", &pid.to_string()]).ok()?.pop()
    }

    /// All processes of this user; none without `ps`.
    pub(crate) fn read_all() -> Vec<Self> {
        ps(&["xeww"]).unwrap_or_default()
    }

    /// Whether the process was started with `mark` (`NAME=value`) in its environment. macOS may
    /// hide the environment of its own programs.
    pub(crate) fn has_mark(&self, mark: &str) -> bool {
        self.mark == Some(hash(mark))
    }
}

/// Init adopts them.
pub(crate) fn adopt_orphans() -> nix::Result<()> {
    Ok(())
}

/// Nothing can arrange that for a program of someone else.
pub(crate) fn die_with_parent() -> nix::Result<()> {
    Ok(())
}

/// Has this process get SIGTERM when its parent ends, from a thread that watches for that.
pub(crate) fn terminate_with_parent() -> io::Result<()> {
    let parent = getppid();
    let watch = move || {
        while getppid() == parent {
            #[expect(clippy::disallowed_methods, reason = "a new parent is no event")]
            std::thread::sleep(PARENT_INTERVAL);
        }
        kill(getpid(), Signal::SIGTERM)
    };
    std::thread::Builder::new().spawn(watch).map(drop)
}

/// It would help only with a sandbox.
pub(crate) fn hide_memory() -> nix::Result<()> {
    Ok(())
}

/// Options without a dash are BSD's: `x` all of this user, `e` with environments, `ww` whole lines.
fn ps(selection: &[&str]) -> io::Result<Vec<Process>> {
    let mut shell = Command::new("/bin/sh")
        .args(["-c", PS, "sh"])
        .args(selection)
        .env("LC_ALL", "C")
        .stdin(Stdio::null())
        .stdout(Stdio::piped())
        .stderr(Stdio::null())
        // Ctrl-C must not cut the list short.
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

/// The columns of [`PS`]. The start has five words, and the environment follows the command.
fn parse_line(line: &str) -> Option<Process> {
    let words: Vec<&str> = line.split_ascii_whitespace().collect();
    let ([pid, parent, group, state, time, start @ ..], rest) = words.split_first_chunk::<10>()?;
    let id = |word: &str| word.parse().ok().map(Pid::from_raw);
    let mark = rest.iter().rfind(|word| word.starts_with(MARK));
    Some(Process {
        pid: id(pid)?,
        parent: id(parent)?,
        group: id(group)?,
        // macOS has no column for it.
        session: getsid(id(pid)).unwrap_or(id(group)?),
        state: state.chars().next()?,
        start: hash(start),
        cpu: parse_time(time).unwrap_or_default(),
        mark: mark.map(hash),
    })
}

/// `MINUTES:SS.HH` on macOS, `[DAYS-]HH:MM:SS` on Linux.
fn parse_time(text: &str) -> Option<Duration> {
    let parts = text.rsplit([':', '-']).zip([1.0, 60.0, 3600.0, 86_400.0]);
    let seconds = parts.map(|(part, unit_s)| Some(part.parse::<f64>().ok()? * unit_s));
    Duration::try_from_secs_f64(seconds.sum::<Option<f64>>()?).ok()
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
    fn lines_of_macos_and_of_linux_are_read() {
        let read = |columns: &str, second: u8| {
            let start = format!("Sat Dec  5 09:01:{second} 2026    ");
            parse_line(&format!("{columns} {start} ./a b A=1 {MARK}=7.0/n1 B=2")).unwrap()
        };
        let mac = read("  12     3     4 Ss+  123:04.50", 10);
        let ids = [mac.pid, mac.parent, mac.group];
        assert_eq!((ids.map(Pid::as_raw), mac.state), ([12, 3, 4], 'S'));
        assert_eq!(mac.cpu, Duration::from_millis(7_384_500));
        assert!(mac.has_mark(&format!("{MARK}=7.0/n1")));
        assert!(!mac.has_mark(&format!("{MARK}=7.0/n10")));
        let linux = read("12 3 4 Tl 1-02:03:04", 11);
        assert_eq!((linux.state, linux.cpu.as_secs()), ('T', 93_784));
        assert_ne!(linux.start, mac.start);
    }
}
