//! Deterministic stubs for the files in `/proc` and `/sys` that expose host state.
//!
//! Load, memory usage, CPU time and real IDs differ between runs. Programs use them to size pools
//! and to seed random number generators.

pub(crate) mod contents;
pub(crate) mod external;
#[cfg(test)]
mod tests;

/// The virtual state of the machine.
#[derive(Debug, Clone, Copy)]
pub(crate) struct MachineView {
    /// The number of CPUs visible to programs.
    pub(crate) cpus: u32,
    /// The monotonic clock, in nanoseconds.
    pub(crate) monotonic_ns: u64,
    /// See `Settings::start_date_ns`.
    pub(crate) start_date_ns: u64,
}

/// The virtual state of a process or of one of its threads. All IDs are virtual.
#[derive(Debug, Clone, Copy)]
pub(crate) struct ProcessView<'a> {
    /// The ID of the thread, or else that of the process.
    pub(crate) id: i32,
    pub(crate) process: i32,
    pub(crate) parent: i32,
    pub(crate) group: i32,
    pub(crate) session: i32,
    pub(crate) name: &'a str,
    /// The state as in `/proc/PID/status`, such as `R (running)`.
    pub(crate) state: &'static str,
    pub(crate) threads: usize,
    /// The mask of the signals that the process ignores.
    pub(crate) ignored_signals: u64,
    /// The world's time at which the process was created.
    pub(crate) started_ns: u64,
    pub(crate) cpus: u32,
}

/// Returns the components of a path, or nothing if it is not UTF-8.
pub(crate) fn split(path: &[u8]) -> Vec<&str> {
    str::from_utf8(path)
        .unwrap_or_default()
        .split('/')
        .filter(|component| !matches!(*component, "" | "."))
        .collect()
}

/// Returns the stub for an absolute `path`, if it describes the whole machine.
pub(crate) fn machine_stub(path: &[u8], view: MachineView) -> Option<String> {
    match &split(path)[..] {
        ["proc", "sys", rest @ ..] => contents::sysctl_stub(rest),
        ["proc", "pressure", _] => Some(contents::PRESSURE.to_owned()),
        ["proc", name] => contents::proc_stub(name, view),
        ["sys", "devices", "system", "cpu", rest @ ..] => contents::cpu_stub(rest, view.cpus),
        ["sys", "fs", "cgroup", groups @ .., name] => contents::cgroup_stub(groups, name, view),
        _ => None,
    }
}
