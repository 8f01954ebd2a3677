//! Platform-specific process operations. The `linux` backend uses `/proc` and `prctl`, and the
//! `portable` backend uses `ps`.
//!
//! The `portable` feature selects the portable backend on Linux too, so that it can be tested
//! there. Code elsewhere that reads `/proc` only for diagnostics does so directly, and works
//! without it.
//!
//! - `terminal`: escapes and prints everything that goes to stdout and stderr.
//! - `deadline`: announces the time limits of a worker to its parent.
//! - `tool`: runs an installed tool, and returns its answer.

mod child;
pub(crate) mod deadline;
mod real_deadline;
pub(crate) mod terminal;
pub(crate) mod tool;

use std::os::unix::process::CommandExt;
use std::path::{Component, Path, PathBuf};
use std::process::{Child, Command};
use std::sync::atomic::{AtomicBool, AtomicI32, Ordering};
use std::time::Duration;
use std::{fs, io};

use nix::sys::signal::{SigHandler, Signal, killpg};
use nix::unistd::Pid;

pub use real_deadline::Deadline;
pub(crate) use sandbox::lookup::dir_entries;

cfg_select! {
    all(target_os = "linux", not(feature = "portable")) => {
        mod linux;
        use linux as backend;
    }
    _ => {
        mod portable;
        use portable as backend;
    }
}

pub use backend::IS_LINUX;
pub(crate) use backend::{
    has_inherited_mark, kill_on_parent_death, set_child_subreaper, set_inherited_mark,
    set_non_dumpable, terminate_on_parent_death,
};
pub(crate) use child::configure_pre_exec;

/// The environment variable whose value identifies the node that a process belongs to. Descendants
/// inherit it.
pub(crate) const MARKER_ENV_VAR: &str = "SPLITBRAIN_NODE";

/// A snapshot of one process. Each backend implements `read`, `read_all` and `has_marker` for it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct ProcessInfo {
    pub(crate) pid: Pid,
    pub(crate) parent: Pid,
    pub(crate) group: Pid,
    pub(crate) session: Pid,
    /// The state code as shown by `ps`, such as `Z` for a zombie or `T` for a stopped process.
    pub(crate) state: char,
    /// An opaque value derived from the start time. Together with the pid, it identifies the
    /// process uniquely.
    pub(crate) start: u64,
    /// CPU time used. On Linux this includes the time of reaped children.
    pub(crate) cpu: Duration,
    /// A hash of the process's `MARKER_ENV_VAR` entry (`NAME=value`). Only the portable backend
    /// sets it.
    mark: Option<u64>,
}

impl ProcessInfo {
    /// Returns true if the process still exists and its pid has not been reused.
    pub(crate) fn still_exists(&self) -> bool {
        Self::read(self.pid).is_some_and(|process| process.start == self.start)
    }
}

/// Returns the resident memory of a process that no file on a disk backs, in bytes. Returns 0 if it
/// is unknown.
pub(crate) fn resident_bytes(pid: Pid) -> u64 {
    dir_entries(Path::new(&format!("/proc/{pid}/task")))
        .find_map(|thread| read_resident_bytes(&thread.path()))
        .unwrap_or(0)
}

/// Reads the directory of a thread in `/proc`. Returns `None` for a main thread that has exited.
fn read_resident_bytes(thread_dir: &Path) -> Option<u64> {
    let bytes = fs::read(thread_dir.join("status")).ok()?;
    let status = String::from_utf8_lossy(&bytes);
    let anonymous_bytes = parse_kib_field(&status, "RssAnon:")?;
    let shared_bytes = parse_kib_field(&status, "RssShmem:")?;
    Some(anonymous_bytes + shared_bytes)
}

/// Returns the sorted paths of all entries of `dir`, or the first error.
pub(crate) fn list_dir(dir: &Path) -> io::Result<Vec<PathBuf>> {
    let mut paths = Vec::new();
    for entry in fs::read_dir(dir)? {
        paths.push(entry?.path());
    }
    paths.sort_unstable();
    Ok(paths)
}

/// Reads a file that a person has written, such as a suite.
pub(crate) fn read_text(path: &Path) -> io::Result<String> {
    checker::text::read(fs::File::open(path)?)
}

/// Returns the memory of this machine or container in bytes, if it is known.
pub(crate) fn machine_memory_bytes() -> Option<u64> {
    const CGROUP_LIMIT_FILES: [&str; 2] = [
        "/sys/fs/cgroup/memory.max",
        "/sys/fs/cgroup/memory/memory.limit_in_bytes",
    ];

    let meminfo = fs::read_to_string("/proc/meminfo").ok()?;
    let mut bytes = parse_kib_field(&meminfo, "MemTotal:")?;
    for file in CGROUP_LIMIT_FILES {
        if let Ok(text) = fs::read_to_string(file)
            && let Ok(limit) = text.trim().parse()
        {
            bytes = bytes.min(limit);
        }
    }
    Some(bytes)
}

/// Returns the memory that this machine can still provide without swapping, in bytes.
pub(crate) fn available_memory_bytes() -> Option<u64> {
    let meminfo = fs::read_to_string("/proc/meminfo").ok()?;
    parse_kib_field(&meminfo, "MemAvailable:")
}

/// Returns the value of a line such as `RssAnon: 12 kB`, in bytes.
fn parse_kib_field(text: &str, name: &str) -> Option<u64> {
    let value = text.lines().find_map(|line| line.strip_prefix(name))?;
    let kib: u64 = value.split_whitespace().next()?.parse().ok()?;
    Some(kib << 10)
}

/// Raises the soft `RLIMIT_NOFILE` to at least 65,536, or to the hard limit if that is lower. The
/// harness needs several descriptors per node, and programs inherit the limit.
pub(crate) fn raise_open_file_limit() {
    use nix::sys::resource::{Resource, getrlimit, setrlimit};
    const MIN_OPEN_FILES: nix::libc::rlim_t = 65_536;
    if let Ok((soft, hard)) = getrlimit(Resource::RLIMIT_NOFILE) {
        // If the limit stays too low, the run reports a host failure later.
        let _ = setrlimit(
            Resource::RLIMIT_NOFILE,
            soft.max(MIN_OPEN_FILES.min(hard)),
            hard,
        );
    }
}

/// Makes glibc's allocator return its free memory to the system, and from now on also each large
/// block as soon as it is freed. Otherwise, the buffers of the history reader and the old copies of
/// growing vectors add about a tenth to the peak memory of a check.
pub(crate) fn release_free_memory() {
    #[cfg(all(target_os = "linux", target_env = "gnu"))]
    #[expect(unsafe_code, reason = "nix has no wrappers for the allocator")]
    // SAFETY: These functions take the allocator's locks, and touch no memory that is in use.
    unsafe {
        nix::libc::mallopt(nix::libc::M_MMAP_THRESHOLD, 512 << 10);
        nix::libc::mallopt(nix::libc::M_TRIM_THRESHOLD, 4 << 20);
        nix::libc::malloc_trim(0);
    }
}

/// Lets SIGINT, SIGTERM and SIGHUP end this process at once. The kernel then kills its tracees.
pub(crate) fn restore_termination_signals() {
    for signal in [Signal::SIGINT, Signal::SIGTERM, Signal::SIGHUP] {
        set_action(signal, SigHandler::SigDfl);
    }
}

/// Starts an interactive program, which gets Ctrl-C for itself and dies with this process.
#[expect(unsafe_code, reason = "`pre_exec` is unsafe")]
pub(crate) fn spawn_in_foreground(command: &mut Command) -> std::io::Result<Child> {
    // SAFETY: the closure is async-signal-safe.
    unsafe { command.pre_exec(|| Ok(kill_on_parent_death()?)) };

    let child = command.spawn()?;
    catch_interrupts();
    Ok(child)
}

/// Lets `command` start in the cgroup whose file `cgroup.procs` is open as `members`.
#[expect(unsafe_code, reason = "`pre_exec` is unsafe")]
pub(crate) fn join_cgroup_on_spawn(command: &mut Command, members: fs::File) {
    let join = move || {
        nix::unistd::write(&members, b"0")?;
        Ok(())
    };
    // SAFETY: `write` is async-signal-safe.
    unsafe { command.pre_exec(join) };
}

static IS_INTERRUPTED: AtomicBool = AtomicBool::new(false);

/// Makes Ctrl-C do nothing but set the flag that [`take_interrupt`] returns.
pub(crate) fn catch_interrupts() {
    extern "C" fn on_signal(_: i32) {
        IS_INTERRUPTED.store(true, Ordering::Relaxed);
    }
    set_action(Signal::SIGINT, SigHandler::Handler(on_signal));
}

/// Passes Ctrl-C on to a process group that has no terminal.
pub(crate) fn forward_interrupts(group: Pid) {
    static GROUP: AtomicI32 = AtomicI32::new(0);
    extern "C" fn on_signal(_: i32) {
        let _ = killpg(Pid::from_raw(GROUP.load(Ordering::SeqCst)), Signal::SIGINT);
    }
    GROUP.store(group.as_raw(), Ordering::SeqCst);
    set_action(Signal::SIGINT, SigHandler::Handler(on_signal));
}

/// Returns whether Ctrl-C was caught since the last call.
pub(crate) fn take_interrupt() -> bool {
    IS_INTERRUPTED.swap(false, Ordering::Relaxed)
}

#[expect(unsafe_code, reason = "changing a signal action is unsafe")]
fn set_action(which: Signal, action: SigHandler) {
    // SAFETY: the handlers in this module are async-signal-safe, and the old one is not used.
    let _ = unsafe { nix::sys::signal::signal(which, action) };
}

/// Returns true if this process's disposition for `signal` is `SIG_IGN`.
#[expect(
    unsafe_code,
    reason = "nix cannot query a signal action without setting one"
)]
pub(crate) fn is_signal_ignored(signal: i32) -> bool {
    use nix::libc::{SIG_IGN, sigaction};
    // SAFETY: An all-zero `sigaction` is valid. With a null new action, the call only writes the
    // current action.
    unsafe {
        let mut action: sigaction = std::mem::zeroed();
        let result = sigaction(signal, std::ptr::null(), &raw mut action);
        result == 0 && action.sa_sigaction == SIG_IGN
    }
}

/// Removes the `.` and `..` components of `path`, as if it had no symbolic links.
pub(crate) fn normalize_path(path: &Path) -> PathBuf {
    let mut normal = PathBuf::new();
    for component in path.components() {
        match component {
            Component::CurDir => {}
            Component::ParentDir if normal.file_name().is_some() => {
                normal.pop();
            }
            other => normal.push(other),
        }
    }
    normal
}
